//! A namespace that is drained at west. The callers of both sites stay with the instance of east.

use anyhow::{Result, ensure};
use cluster_tests::wait::try_eventually;
use cluster_tests::{Instance, SdkClient, Service};
use futures_util::future::join_all;
use tokio::time::sleep;

use crate::combined::judge::Judge;
use crate::combined::ledger::usable;
use crate::combined::stage::{DRAINED, N_MEMBERS, Stage};
use crate::combined::timeline::{TICK, secs};

const AT_WEST: &str = "127.4.0.1";
const AT_EAST: &str = "127.4.0.2";

pub(super) async fn callers(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let Stage {
        west, east, timeline, ..
    } = stage;
    let service = &Service::new("billing").namespace(DRAINED);
    let western = join_all((0..N_MEMBERS).map(|first| west.sdk_client(first, AT_WEST))).await;
    let eastern = east.sdk_client(0, AT_EAST).await;
    let all = || western.iter().chain([&eastern]);
    western[stage.victim]
        .register(service, &Instance::at(AT_WEST, 8080))
        .await?;
    eastern.register(service, &Instance::at(AT_EAST, 8080)).await?;
    west.operate(&format!("fallbacks set -n {DRAINED} --to {DRAINED}@east"))
        .await?;
    east.operate(&format!(
        "fallbacks set -n {DRAINED} --to {DRAINED}@west --min-instances 2"
    ))
    .await?;
    let drain = format!("sites drain -n {DRAINED} --for 4h");
    west.operate(&drain).await?;
    for client in all() {
        client.subscribe(service).await?;
    }
    let calls_east = |client: &SdkClient| {
        let hosts = usable(client.latest(service));
        ensure!(hosts.iter().eq([AT_EAST]), "calls {hosts:?}");
        Ok(())
    };
    try_eventually(secs(30), || async { all().try_for_each(calls_east) }).await?;
    judge.is_set_up.set(true);
    // Backups omit a drain.
    let mut must_repeat = timeline.limits.loses_lists;
    loop {
        if timeline.repaired.get().is_some() && std::mem::take(&mut must_repeat) {
            west.operate(&drain).await?;
        }
        for (number, client) in western.iter().enumerate() {
            judge.check_unless(
                timeline.are_lists_lost(),
                &format!("caller {number} of west"),
                calls_east(client),
            );
        }
        judge.check("the caller of east", calls_east(&eastern));
        sleep(TICK).await;
    }
}
