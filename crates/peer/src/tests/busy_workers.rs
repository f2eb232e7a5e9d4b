//! What a member sees of another whose workers are busy or hang.

use std::future::poll_fn;
use std::task::Poll;

use rollcall_core::Millis;
use rollcall_net::priority::Placement;
use rollcall_node::MemberState;
use rollcall_runtime::task_wait;
use tokio::runtime::{Builder, Runtime};

use super::*;

/// Two linked members, each with one worker of its own.
struct Pair {
    a: Member,
    b: Member,
    workers_of_a: Runtime,
    workers_of_b: Runtime,
}

impl Drop for Pair {
    fn drop(&mut self) {
        self.a.peers.0.priority.retire_reserve();
    }
}

impl Pair {
    fn start() -> Self {
        let workers = || {
            Builder::new_multi_thread()
                .worker_threads(1)
                .enable_all()
                .build()
                .unwrap()
        };
        let workers_of_a = workers();
        let workers_of_b = workers();
        let (for_a, a_port) = workers_of_a.block_on(port());
        let (for_b, b_port) = workers_of_b.block_on(port());
        let a = workers_of_a.block_on(start(A, for_a, &a_port, &b_port, "secret"));
        let b = workers_of_b.block_on(start(B, for_b, &a_port, &b_port, "secret"));
        workers_of_a.block_on(async { task_wait::watch(a.executor.clone(), a.shutdown.clone()) });
        let pair = Pair {
            a,
            b,
            workers_of_a,
            workers_of_b,
        };
        pair.until("both serve", || {
            pair.state_of_a() == MemberState::Up && pair.b.node().is_ready()
        });
        pair
    }

    fn until(&self, what: &str, is_true: impl FnMut() -> bool) {
        self.workers_of_b.block_on(until(what, is_true));
    }

    /// What B thinks of A.
    fn state_of_a(&self) -> MemberState {
        let members = self.b.node().reports.members(self.b.executor.now());
        members.into_iter().find(|member| !member.is_self).unwrap().state
    }

    /// Keeps 10 ms of work waiting at A for each task, without using the processor.
    fn flood_a(&self, n_tasks: usize) {
        for _ in 0..n_tasks {
            let stop = self.a.shutdown.clone();
            self.workers_of_a.spawn(poll_fn(move |context| {
                if stop.is_cancelled() {
                    return Poll::Ready(());
                }
                std::thread::sleep(Duration::from_millis(10));
                context.waker().wake_by_ref();
                Poll::Pending
            }));
        }
        self.a.executor.in_flight().traffic().notify();
        self.until("A uses its reserve", || {
            self.a.peers.0.priority.placement() == Placement::Reserve
        });
    }
}

#[test]
fn a_member_with_a_long_queue_probes_answers_and_links() {
    let pair = Pair::start();
    pair.flood_a(200);
    pair.until("the queue is long", || {
        pair.a.node().overload.wait() > Millis(1_000)
    });
    // Behind that queue, neither a handshake nor a probe would end within its timeout.
    let counts = |name| [count(&pair.a, name), count(&pair.b, name)];
    let links = counts("rollcall_peer_links_opened");
    let probes = counts("rollcall_peer_probes_answered");
    pair.b.peers.0.end_links(MemberId::of(A));
    for side in 0..2 {
        pair.until("a new link is up", || {
            counts("rollcall_peer_links_opened")[side] > links[side]
        });
        pair.until("probes are answered", || {
            counts("rollcall_peer_probes_answered")[side] > probes[side] + 1
        });
    }
    pair.until("A serves", || pair.state_of_a() == MemberState::Up);
}

#[test]
fn a_member_whose_workers_hang_stops_its_ticks_and_counts_as_dead() {
    let pair = Pair::start();
    pair.flood_a(20);
    let (release, released) = std::sync::mpsc::channel::<()>();
    let (report, reported) = std::sync::mpsc::channel();
    let executor = pair.a.executor.clone();
    pair.workers_of_a.spawn(async move {
        report.send(executor.now().mono).unwrap();
        let _ = released.recv();
    });
    let blocked: Millis = reported.recv().unwrap();
    let elapsed = || pair.a.executor.now().mono.since(blocked);

    pair.until("B doubts A", || pair.state_of_a() != MemberState::Up);
    assert!(elapsed() < Millis(5_000), "{:?}", elapsed());
    pair.until("A counts as dead", || pair.state_of_a() == MemberState::Down);
    println!("dead after {:?}", elapsed());
    // Only a tick expires anybody.
    assert!(pair.a.node().last_tick() < blocked + Millis(2_900));

    drop(release);
    pair.until("A is back", || pair.state_of_a() != MemberState::Down);
}

#[test]
fn no_task_with_priority_outlives_the_workers() {
    let workers = Builder::new_current_thread().build().unwrap();
    let tasks = workers.block_on(async { PriorityTasks::with_reserve().unwrap() });
    assert!(tasks.move_to(Placement::Reserve));
    let (alive, ended) = std::sync::mpsc::channel::<()>();
    tasks.spawn(async move {
        std::future::pending::<()>().await;
        drop(alive);
    });
    tasks.retire_reserve();
    assert!(!tasks.move_to(Placement::Reserve));
    drop(workers);
    assert_eq!(
        ended.recv_timeout(DEADLINE),
        Err(std::sync::mpsc::RecvTimeoutError::Disconnected)
    );
}

#[tokio::test]
async fn a_doubted_link_stays_while_it_carries_data_of_the_present_epoch() {
    let (a, b) = cluster(["secret", "secret"]).await;
    until("both are ready", || a.node().is_ready() && b.node().is_ready()).await;
    let peer = a.peers.0.peer(MemberId::of(B)).unwrap();
    until("the link has brought a reply", || {
        peer.last_reply.lock().is_some()
    })
    .await;
    tokio::time::pause();
    let is_redialed = |last_reply: Millis| {
        let requests = peer.redial.subscribe();
        *peer.last_reply.lock() = Some(last_reply);
        a.peers.redial(peer.member);
        requests.has_changed().unwrap()
    };
    let replied = a.executor.now().mono;
    assert!(!is_redialed(replied));

    let at_least = a.node().peers.hello().epoch + 1;
    a.call(|node, turn| {
        node.peers
            .link_refused(peer.member, &LinkRefusal::EpochUsed { at_least }, turn)
    });
    assert!(is_redialed(replied), "the link has the former epoch");

    peer.link_epoch
        .store(a.node().peers.hello().epoch, std::sync::atomic::Ordering::SeqCst);
    tokio::time::advance(Duration::from_millis(1_100)).await;
    assert!(is_redialed(replied), "the link is silent");
}
