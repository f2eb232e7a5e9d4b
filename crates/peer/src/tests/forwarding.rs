//! Which forwarded writes share a request.

use rollcall_core::Millis;
use rollcall_node::RowTarget;
use rollcall_runtime::executor::Answer;
use tokio::sync::oneshot;

use super::*;

/// Two linked members with patient time limits, and a service that B owns.
async fn linked() -> (Member, Member, ServiceKey) {
    let (for_a, a_port) = port().await;
    let (for_b, b_port) = port().await;
    let start = async |address, listener| {
        let node = NodeConfig {
            replicate_wait: Millis::secs(600),
            ..NodeConfig::new(address, &[A, B], 7)
        };
        let mut peers = PeerConfig::new("secret".into());
        peers.addresses = [(A.into(), a_port.clone()), (B.into(), b_port.clone())].into();
        peers.forward_timeout = DEADLINE;
        start_with(node, peers, listener).await.unwrap()
    };
    let a = start(A, for_a).await;
    let b = start(B, for_b).await;
    let owned_by = |owner| {
        let mut services = (0..20).map(|n| service(&format!("s{n}")));
        services.find(|key| {
            [&a, &b]
                .iter()
                .all(|at| at.node().reports.owner(key).as_deref() == Some(owner))
        })
    };
    until("both serve, and know it of each other", || {
        let serves = |member: &Member| {
            let members = member.node().reports.members(member.executor.now());
            member.node().is_ready()
                && members
                    .iter()
                    .all(|member| member.state == rollcall_node::MemberState::Up)
        };
        serves(&a) && serves(&b) && owned_by(A).is_some() && owned_by(B).is_some()
    })
    .await;
    let service = owned_by(B).unwrap();
    (a, b, service)
}

fn write(at: &Member, write: HttpWrite) -> oneshot::Receiver<Answer> {
    let (correlation_id, answer) = at.executor.expect_answer();
    at.call(|node, turn| node.writes.take(correlation_id, write, turn));
    answer
}

fn registration(service: &ServiceKey, port: u16) -> HttpWrite {
    HttpWrite::Register {
        service: service.clone(),
        instance: instance(port),
    }
}

#[tokio::test]
async fn writes_that_wait_together_share_a_request() {
    let (a, b, service) = linked().await;
    let answers: Vec<_> = (1..=20)
        .map(|port| write(&a, registration(&service, port)))
        .collect();
    for answer in answers {
        assert_eq!(answer.await.unwrap().0, Ok(WriteDone::Ok));
    }
    assert_eq!([rows(&a, &service), rows(&b, &service)], [20, 20]);
    assert_eq!(count(&b, "rollcall_peer_forwards_received_total"), 20);
    assert_eq!(count(&a, "rollcall_peer_forward_requests_total"), 1);
}

#[tokio::test]
async fn a_write_without_a_reply_holds_up_no_other_of_its_request() {
    let (a, b, service) = linked().await;
    // Without its link, B waits in vain until A has the registration.
    b.peers.0.peer(MemberId::of(A)).unwrap().gone.cancel();
    let target = RowTarget {
        ip: "10.0.0.9".into(),
        port: 9,
        cluster: None,
    };
    let heartbeat = write(
        &a,
        HttpWrite::Beat {
            service: service.clone(),
            target,
            full: None,
        },
    );
    let stuck = write(&a, registration(&service, 1));
    std::assert_matches!(heartbeat.await.unwrap().0, Ok(WriteDone::BeatUnknown { .. }));
    assert_eq!(count(&a, "rollcall_peer_forwards_failed_total"), 0);
    assert_eq!(stuck.await.unwrap().0, Ok(WriteDone::Ok), "A takes it in the end");
    assert_eq!(count(&a, "rollcall_peer_forwards_failed_total"), 1);
    assert_eq!(count(&a, "rollcall_peer_forward_requests_total"), 1);
}
