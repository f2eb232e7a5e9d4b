//! The times at which the machine sends its periodic requests, against a server that responds at once.

use std::collections::VecDeque;
use std::time::Duration;

use anyhow::Result;
use rollcall_client::machine::{
    Action, CallId, Command, Input, LinkId, LocalCopies, Machine, RegistrationId, Request, Response, Server,
    Settings, Topic,
};
use rollcall_client::{EmptyProtection, Error, Instance, Transport};

use crate::cluster::Cluster;

/// The requests of five minutes, each with its time in seconds.
fn requests(transport: Transport, command: Command) -> Result<Vec<(f64, Request)>> {
    requests_with(transport, vec![command], |_| None)
}

/// As [`requests`], with `respond` in the place of the server where it has a response.
fn requests_with(
    transport: Transport,
    commands: Vec<Command>,
    respond: impl Fn(&Request) -> Option<Result<Response, Error>>,
) -> Result<Vec<(f64, Request)>> {
    let mut machine = Machine::new(Settings {
        transport,
        servers: Server::parse_list("s0")?,
        request_timeout: Duration::from_secs(3),
        call_timeout: Duration::from_secs(10),
        empty_protection: EmptyProtection::default(),
        has_failover: false,
        seed: 1,
    });
    let mut cluster = Cluster::new(transport == Transport::Grpc);
    cluster.open(LinkId(1), 0);
    let (mut inputs, mut sent) = (
        commands.into_iter().map(Input::Command).collect::<VecDeque<_>>(),
        Vec::new(),
    );
    while cluster.now < Duration::from_mins(5) {
        if inputs.is_empty() {
            cluster.now = machine.next_timeout().unwrap_or(Duration::MAX / 2);
        }
        machine.handle(cluster.now, inputs.pop_front().unwrap_or(Input::Timeout));
        while let Some(action) = machine.poll_action() {
            match action {
                Action::Connect(link, _) => inputs.push_back(Input::Connected(link)),
                Action::Send(link, id, request) => {
                    sent.push((cluster.now.as_secs_f64(), request.clone()));
                    match respond(&request) {
                        Some(response) => inputs.push_back(Input::Response(id, response)),
                        None => cluster.serve(link, 0, id, request),
                    }
                    inputs.extend(cluster.outbox.drain(..));
                }
                _ => {}
            }
        }
    }
    sent.retain(|(_, request)| *request != Request::HealthCheck);
    Ok(sent)
}

/// Jitter takes up to a fifth off each interval.
fn assert_intervals(sent: &[(f64, Request)], expected: &[f64]) {
    let intervals: Vec<_> = sent.windows(2).map(|pair| pair[1].0 - pair[0].0).collect();
    let fits = |(interval, expected): (&f64, &f64)| (expected * 0.8..=*expected + 1e-6).contains(interval);
    assert!(
        intervals.len() >= expected.len() && intervals.iter().zip(expected).all(fits),
        "{intervals:?}"
    );
}

fn watch(topic: Topic) -> Command {
    Command::Watch(CallId(1), topic, LocalCopies::default())
}

#[test]
fn checks_over_grpc_come_after_a_second_and_back_off_from_six_to_sixty() -> Result<()> {
    let expected = [1.0, 6.0, 12.0, 24.0, 48.0, 60.0, 60.0];
    assert_intervals(
        &requests(Transport::Grpc, watch(Topic::Service("a".into())))?,
        &expected,
    );
    assert_intervals(
        &requests(Transport::Grpc, watch(Topic::Config("a".into())))?[1..],
        &expected,
    );
    Ok(())
}

#[test]
fn polls_over_http_come_as_often_as_the_server_says() -> Result<()> {
    assert_intervals(
        &requests(Transport::Http, watch(Topic::Service("a".into())))?,
        &[1.0, 10.0, 10.0, 10.0],
    );
    Ok(())
}

#[test]
fn heartbeats_come_every_five_seconds_and_are_light_after_the_first() -> Result<()> {
    let instances = vec![Instance::new("10.0.0.1", 80)];
    let register = Command::Register {
        call: CallId(1),
        id: RegistrationId(1),
        service: "a".into(),
        instances,
        is_patient: false,
    };
    let sent = requests(Transport::Http, register.clone())?;
    assert_intervals(&sent, &[5.0; 20]);
    std::assert_matches!(sent[1].1, Request::Heartbeat { is_light: false, .. });
    assert!(
        sent[2..]
            .iter()
            .all(|(_, request)| matches!(request, Request::Heartbeat { is_light: true, .. }))
    );
    assert_eq!(requests(Transport::Grpc, register)?.len(), 1);
    Ok(())
}

fn watch_two_configurations() -> Vec<Command> {
    let watch = |(n, name): (u64, &str)| {
        Command::Watch(CallId(n), Topic::Config(name.into()), LocalCopies::default())
    };
    [(1, "a"), (2, "b")].map(watch).into()
}

fn listens_to(request: &Request, data_id: &str) -> bool {
    matches!(request, Request::Listen(known) if known.iter().any(|(name, _)| name.data_id() == data_id))
}

#[test]
fn refused_listening_backs_off_to_a_minute_and_fetches_go_on() -> Result<()> {
    for transport in [Transport::Grpc, Transport::Http] {
        let refuse = |request: &Request| {
            matches!(request, Request::Listen(_)).then(|| {
                Err(Error::Denied {
                    message: String::new(),
                })
            })
        };
        let (listens, fetches): (Vec<_>, Vec<_>) =
            requests_with(transport, watch_two_configurations(), refuse)?
                .into_iter()
                .partition(|(_, request)| matches!(request, Request::Listen(_)));
        assert_intervals(
            &listens,
            &[0.1, 0.2, 0.4, 0.8, 1.6, 3.2, 6.4, 12.8, 25.6, 51.2, 60.0, 60.0],
        );
        assert_eq!(fetches.len(), 2 * (listens.len() + 1));
    }
    Ok(())
}

#[test]
fn a_change_that_is_reported_in_vain_backs_off_and_the_other_configurations_are_listened_to() -> Result<()> {
    for transport in [Transport::Grpc, Transport::Http] {
        let report =
            |request: &Request| listens_to(request, "a").then(|| Ok(Response::Changed(vec!["a".into()])));
        let sent = requests_with(transport, watch_two_configurations(), report)?;
        let n_late = |data_id| {
            let is_late = |(time, request): &&(f64, Request)| *time > 120.0 && listens_to(request, data_id);
            sent.iter().filter(is_late).count()
        };
        assert!((3..=5).contains(&n_late("a")), "{sent:?}");
        assert!(n_late("b") > n_late("a"), "{sent:?}");
    }
    Ok(())
}
