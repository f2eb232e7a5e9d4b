//! Feeds the machine of the mirror, and carries out its actions.

use std::collections::{BTreeSet, HashMap};
use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use rollcall_app::application::Application;
use rollcall_app::naming::followed_values;
use rollcall_core::events::Author;
use rollcall_core::{Instance, MemberId, Millis, Registry, RowKey, ServiceKey};
use rollcall_mirror::{Action, Failure, LinkEvent, LinkId, Machine, Member, Request, Role, TICK};
use rollcall_node::Node;
use rollcall_node::mirroring::{OwnershipView, Stage};
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use crate::attached::Attached;
use crate::mirror::admin_requests::{AdminRequests, Response};
use crate::mirror::link::Link;
use crate::mirror::state::{MirroredNacos, Running};
use crate::mirror::{durable_copy, majority, members, names, reach, removals, stored_copies};

/// Events that wait for the machine. Then the links stop reading.
const MAX_EVENTS: usize = 64;
/// Shortest time between two warnings in the log.
const WARNING_INTERVAL: Millis = Millis::secs(30);

/// Mirrors instances in both directions from the first of `sources` on, and moves to each later one without a gap. When the
/// future is dropped, exported instances go, and mirrored ones stay.
pub(crate) async fn run(app: Application, mut sources: mpsc::Receiver<MirroredNacos>) -> ! {
    let Some(source) = sources.recv().await else {
        pending::<!>().await
    };
    let seed = fastrand::u16(..);
    let running = Arc::new(Running {
        machine: Mutex::new(Machine::new(source.nacos.nodes().len(), seed.into())),
        source: Mutex::new(Arc::new(source)),
        names: Mutex::default(),
        reach: Mutex::default(),
        without_nacos: Mutex::default(),
        yields_exports: AtomicBool::new(false),
    });
    let (events, received) = mpsc::channel(MAX_EVENTS);
    let driver = Driver {
        app: &app,
        running: &running,
        events,
        links: HashMap::new(),
        admin_requests: AdminRequests::new(),
        next_warning: Millis(0),
    };
    *app.mirror().running.lock() = Arc::downgrade(&running);
    tokio::select! {
        never = driver.run(received) => never,
        never = follow(&running, sources) => never,
        never = Box::pin(names::poll(&app, &running)) => never,
        never = Box::pin(members::confirm_views(&app, &running)) => never,
        never = Box::pin(members::tell_awaited(&app)) => never,
        never = Box::pin(removals::judge_instances(&app, &running)) => never,
        never = Box::pin(removals::judge_unwitnessed(&app, &running)) => never,
        never = Box::pin(stored_copies::release(&app)) => never,
        never = Box::pin(durable_copy::keep(&app)) => never,
        never = Box::pin(reach::probe(&app, &running)) => never,
        never = Box::pin(reach::compare(&app, &running)) => never,
        never = Box::pin(majority::watch(&app, &running)) => never,
    }
}

async fn follow(running: &Running, mut sources: mpsc::Receiver<MirroredNacos>) -> ! {
    while let Some(source) = sources.recv().await {
        running.machine.lock().reconnect(source.nacos.nodes().len());
        *running.source.lock() = Arc::new(source);
    }
    pending().await
}

struct ThisMember<'a> {
    node: &'a Node,
    ownership: Arc<OwnershipView>,
    without_nacos: BTreeSet<MemberId>,
    yields_exports: bool,
}

impl Member for ThisMember<'_> {
    fn registry(&self) -> &Registry {
        self.node.registry()
    }

    fn view(&self) -> u64 {
        let lost = self.without_nacos.iter().map(|member| member.0);
        lost.fold(self.ownership.number(), u64::wrapping_add) ^ u64::from(self.yields_exports)
    }

    fn role(&self, service: &ServiceKey) -> Option<Role> {
        let has_lost = |member: &MemberId| self.without_nacos.contains(member);
        let have_all_lost = self.ownership.ranked(service).all(|member| has_lost(&member));
        let ranked = self.ownership.ranked(service);
        Role::among(
            &self.registry().me(),
            ranked.filter(|member| have_all_lost || !has_lost(member)),
        )
    }

    fn exports(&self) -> bool {
        !self.yields_exports
    }

    fn refusal(&self, service: &ServiceKey, instance: &Instance, is_new: bool) -> Option<String> {
        Some(
            self.node
                .mirroring
                .check(service, instance, is_new)
                .err()?
                .to_string(),
        )
    }

    fn is_disabled_by_nacos(&self, service: &ServiceKey, row: &RowKey) -> bool {
        followed_values::is_disabled(self.node, service, row)
    }
}

struct LinkTask {
    requests: mpsc::UnboundedSender<(ServiceKey, Request)>,
    _task: AbortOnDropHandle<()>,
}

struct Driver<'a> {
    app: &'a Application,
    running: &'a Running,
    events: mpsc::Sender<(LinkId, LinkEvent)>,
    links: HashMap<LinkId, LinkTask>,
    admin_requests: AdminRequests,
    next_warning: Millis,
}

impl Driver<'_> {
    async fn run(mut self, mut received: mpsc::Receiver<(LinkId, LinkEvent)>) -> ! {
        let mut ticks = interval(Duration::from_millis(TICK.0));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (mut events, mut has_work) = (Vec::new(), false);
        loop {
            let is_tick = tokio::select! {
                biased;
                _ = ticks.tick() => true,
                _ = received.recv_many(&mut events, MAX_EVENTS) => false,
                Some(Ok(response)) = self.admin_requests.open.join_next() => {
                    self.take_response(response);
                    false
                }
                () = std::future::ready(()), if has_work => false,
            };
            for (link, event) in events.drain(..) {
                self.take(link, event);
            }
            has_work = self.work(is_tick);
            tokio::task::yield_now().await;
        }
    }

    fn take(&mut self, link: LinkId, event: LinkEvent) {
        let (mirror, now) = (self.app.mirror(), self.app.executor().now().mono);
        match &event {
            LinkEvent::Push(..) | LinkEvent::Response(_, Ok(Some(_))) => mirror.n_lists.add(),
            LinkEvent::Lost(reason)
            | LinkEvent::Response(_, Err(Failure::Refused(reason) | Failure::Unavailable(reason))) => {
                mirror.n_failures.add();
                if now >= self.next_warning {
                    self.next_warning = now + WARNING_INTERVAL;
                    warn!(
                        reason,
                        "a request of the bridge to Nacos has failed; see `rollcall bridge status`"
                    );
                }
            }
            LinkEvent::Connected | LinkEvent::Reset | LinkEvent::Response(_, Ok(None)) => {}
        }
        self.running.machine.lock().take(link, event, now);
    }

    fn take_response(&self, (service, request, result): Response) {
        if result.is_err() {
            self.app.mirror().n_failures.add();
        }
        let now = self.app.executor().now().mono;
        self.running
            .machine
            .lock()
            .responded(service, request, result, now);
    }

    /// Returns true when there is more to do at once.
    fn work(&mut self, is_tick: bool) -> bool {
        let (exec, mut machine) = (self.app.executor(), self.running.machine.lock());
        let actions = match exec.node().mirroring.stage(exec.now()) {
            Stage::Starting | Stage::CatchingUp => return false,
            // No member tells this one of changes, so its copies would turn into ghosts.
            Stage::Unlisted { .. } => machine.withdraw(),
            Stage::Serving | Stage::Leaving => exec.with_node(|node, turn| {
                if is_tick {
                    machine.tick(node.registry(), turn.now.mono);
                }
                machine.work(
                    &ThisMember {
                        node,
                        ownership: node.mirroring.ownership(),
                        without_nacos: self.running.without_nacos.lock().clone(),
                        yields_exports: self.running.yields_exports.load(Ordering::Relaxed),
                    },
                    turn,
                )
            }),
        };
        for action in actions {
            self.carry_out(action);
        }
        machine.has_work()
    }

    fn carry_out(&mut self, action: Action) {
        match action {
            Action::Connect {
                link: id,
                node,
                namespace,
                delay,
            } => {
                let source = self.running.source();
                let link = Link {
                    id,
                    nacos: source.nacos.clone(),
                    node,
                    url: source
                        .nacos
                        .nodes()
                        .get(node)
                        .map(|admin| admin.url().into())
                        .unwrap_or_default(),
                    namespace,
                    events: self.events.clone(),
                };
                let (requests, queue) = mpsc::unbounded_channel();
                let task = tokio::spawn(link.run(Duration::from_millis(delay.0), queue));
                self.links.insert(
                    id,
                    LinkTask {
                        requests,
                        _task: AbortOnDropHandle::new(task),
                    },
                );
            }
            Action::Ask(service, request) => {
                self.admin_requests
                    .send(self.running.source().nacos.clone(), service, request);
            }
            Action::Follow(service, instance, fields) => {
                let by = Author {
                    user: Some(followed_values::AUTHOR.into()),
                    ..Author::default()
                };
                let followed = self.app.executor().with_node_as(Some(by.into()), |node, turn| {
                    followed_values::follow(node, &service, &instance, &fields, turn)
                });
                // The status names the instance, whose values still differ.
                if followed.is_err() {
                    self.app.mirror().n_failures.add();
                }
            }
            Action::Close(id) => drop(self.links.remove(&id)),
            Action::Send(id, service, request) => {
                if matches!(request, Request::Register(_)) {
                    self.app.mirror().n_batches.add();
                }
                if let Some(link) = self.links.get(&id) {
                    // A link that has ended reports its loss.
                    link.requests.send((service, request)).ok();
                }
            }
        }
    }
}
