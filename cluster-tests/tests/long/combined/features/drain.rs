//! A namespace that is drained at west. During the failure, east replaces its instance, and the drain ends and begins again.

use std::cell::RefCell;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::wait::try_eventually;
use cluster_tests::{Instance, SdkClient, Service};
use futures_util::future::join_all;
use tokio::time::sleep;

use crate::combined::judge::Judge;
use crate::combined::ledger::{STALE_AFTER, usable};
use crate::combined::stage::{DRAINED, N_MEMBERS, Stage};
use crate::combined::timeline::{RECOVERY, TICK, Timeline, after, secs};

const AT_WEST: &str = "127.4.0.1";
/// The instances of east, one after the other.
const AT_EAST: [&str; 3] = ["127.4.0.2", "127.4.0.3", "127.4.0.4"];
/// Time without a drain. It is longer than the limit for the callers of east.
const PAUSE: Duration = secs(40);

/// What callers get from some change on.
struct State {
    at_east: &'static str,
    is_drained: bool,
    /// When the change was acknowledged.
    made: Option<Instant>,
}

/// Checks that a caller has a state which no change has replaced whose time is up.
fn check(timeline: &Timeline, states: &[State], is_at_east: bool, hosts: &[&str]) -> Result<()> {
    let (limit, recovery) = if is_at_east {
        (STALE_AFTER, RECOVERY)
    } else {
        (secs(1), secs(0))
    };
    let is_due = |state: &State| {
        state
            .made
            .is_some_and(|made| timeline.is_due(made, limit, recovery, Instant::now()))
    };
    let mut allowed = states.iter().skip(states.iter().rposition(is_due).unwrap_or(0));
    let is_shown = |state: &State| match (state.is_drained, is_at_east) {
        (true, _) => hosts == [state.at_east],
        (false, true) => hosts == [AT_WEST, state.at_east],
        (false, false) => hosts == [AT_WEST],
    };
    ensure!(allowed.any(is_shown), "calls {hosts:?}");
    Ok(())
}

pub(super) async fn callers(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let Stage {
        west, east, timeline, ..
    } = stage;
    let service = &Service::new("billing").namespace(DRAINED);
    let western = join_all((0..N_MEMBERS).map(|first| west.sdk_client(first, AT_WEST))).await;
    let eastern = east.sdk_client(0, AT_EAST[0]).await;
    western[stage.victim]
        .register(service, &Instance::at(AT_WEST, 8080))
        .await?;
    eastern.register(service, &Instance::at(AT_EAST[0], 8080)).await?;
    west.operate(&format!("fallbacks set -n {DRAINED} --to {DRAINED}@east"))
        .await?;
    east.operate(&format!(
        "fallbacks set -n {DRAINED} --to {DRAINED}@west --min-instances 2"
    ))
    .await?;
    let drain = format!("sites drain -n {DRAINED} --for 4h");
    west.operate(&drain).await?;
    for client in western.iter().chain([&eastern]) {
        client.subscribe(service).await?;
    }
    let states = RefCell::new(vec![State {
        at_east: AT_EAST[0],
        is_drained: true,
        made: None,
    }]);
    let is_right = |client: &SdkClient, is_at_east: bool| {
        let hosts = usable(client.latest(service));
        check(
            timeline,
            &states.borrow(),
            is_at_east,
            &Vec::from_iter(hosts.iter().map(String::as_str)),
        )
    };
    let are_all_right = || async {
        western.iter().try_for_each(|client| is_right(client, false))?;
        is_right(&eastern, true)
    };
    try_eventually(secs(30), are_all_right).await?;
    judge.is_set_up.set(true);
    judge.is_busy.set(true);

    let change = async |at_east: &'static str, is_drained: bool| {
        let was_drained = states.borrow().last().is_some_and(|state| state.is_drained);
        states.borrow_mut().push(State {
            at_east,
            is_drained,
            made: None,
        });
        match (was_drained, is_drained) {
            (true, true) => eastern.register(service, &Instance::at(at_east, 8080)).await?,
            (_, true) => drop(stage.operate_in_failure(&drain).await),
            (_, false) => drop(
                stage
                    .operate_in_failure(&format!("sites drain -n {DRAINED} --undo"))
                    .await,
            ),
        }
        if let Some(state) = states.borrow_mut().last_mut() {
            state.made = Some(Instant::now());
        }
        anyhow::Ok(())
    };
    let changes = async {
        after(&timeline.began, secs(2)).await;
        change(AT_EAST[1], true).await?;
        after(&timeline.began, secs(5)).await;
        change(AT_EAST[1], false).await?;
        sleep(PAUSE).await;
        change(AT_EAST[1], true).await?;
        after(&timeline.repaired, secs(20)).await;
        change(AT_EAST[2], true).await?;
        sleep(secs(25)).await;
        judge.is_busy.set(false);
        anyhow::Ok(())
    };
    let checks = async {
        loop {
            for (number, client) in western.iter().enumerate() {
                let name = format!("caller {number} of west");
                judge.check_unless(timeline.are_lists_lost(), &name, is_right(client, false));
            }
            judge.check("the caller of east", is_right(&eastern, true));
            sleep(TICK).await;
        }
    };
    tokio::select! {
        Err(error) = changes => Err(error),
        never = checks => never,
    }
}
