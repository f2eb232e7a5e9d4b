//! Simulates a reader and three senders with cuts, restarts, cold starts and rebuilds. `ROLLCALL_SEED` repeats one run.
#![cfg(test)]

use std::collections::BTreeMap;
use std::sync::Arc;

use fastrand::Rng;
use rollcall_api_types::site_polls::{ListsResponse, ListsUnready};
use rollcall_core::registry::AnswerBudget;
use rollcall_core::{Freshness, Instance, Millis, RemoteList, ServiceKey, ServiceView};
use rollcall_sites::error::PollError;
use rollcall_sites::reader::{PollOutcome, Reader};
use rollcall_sites::response::{PollContext, Response};
use rollcall_sites::saved;
use rollcall_sites::sender::{DigestCache, Poll};

const MIN_SEEDS: u64 = 4;
const N_URLS: usize = 3;
/// So small that a first read needs several responses.
const PAGE_BYTES: usize = 400;
const DAY: Millis = Millis::secs(24 * 3600);

type Lists = BTreeMap<String, Vec<Arc<Instance>>>;

#[derive(Clone, Copy, Default, PartialEq)]
enum Link {
    #[default]
    Up,
    Cut,
    Truncating,
    Cold,
    LeadsHome,
}

struct Disk {
    bytes: Vec<u8>,
    lists: Lists,
    last_success: Millis,
}

#[derive(Default)]
struct World {
    now: Millis,
    links: [Link; N_URLS],
    caches: [DigestCache; N_URLS],
    cluster_id: u64,
    version: u64,
    registered: BTreeMap<String, Arc<ServiceView>>,
    /// What the senders had at each request of the running poll.
    offered: Vec<Lists>,
    reader: Reader,
    /// What the reader has told its node.
    shown: Lists,
    last_success: Option<Millis>,
    is_restarted: bool,
    disk: Option<Disk>,
}

impl World {
    fn change_service(&mut self, rng: &mut Rng) {
        let name = format!("s{}", rng.u8(..10));
        let instances = (0..rng.u16(..4)).map(|port| Instance {
            healthy: rng.bool(),
            ..Instance::at("10.0.0.1", port)
        });
        let rows: Vec<_> = instances.map(|it| (it.row_key(), Some(Arc::new(it)))).collect();
        let empty = ServiceView::empty(
            ServiceKey::new("prod", "g", &name),
            0,
            Arc::new(AnswerBudget::new(0)),
        );
        self.version += 1;
        self.registered
            .insert(name, Arc::new(empty.changed(self.version, &rows, None)));
    }

    fn truth(&self) -> Lists {
        let filled = self.registered.iter().filter(|(_, view)| !view.is_empty());
        filled
            .map(|(name, view)| (name.clone(), view.instances().cloned().collect()))
            .collect()
    }

    fn disturb(&mut self, rng: &mut Rng) {
        match rng.u8(..24) {
            0..4 => {
                self.links[self.reader.url()] =
                    [Link::Cut, Link::Truncating, Link::Cold, Link::LeadsHome][rng.usize(..4)]
            }
            4 => self.links = [Link::Cut; N_URLS],
            5..9 => self.links = [Link::Up; N_URLS],
            9 => {
                self.cluster_id += 1;
                self.version = 0;
                self.registered.clear();
                self.caches = Default::default();
                self.links = [Link::Cold; N_URLS];
            }
            10..13 => self.save(),
            13 | 14 => self.restart(),
            15 => self.now = self.now + Millis(rng.u64(..2 * DAY.0)),
            _ => (0..rng.u8(1..8)).for_each(|_| self.change_service(rng)),
        }
    }

    fn save(&mut self) {
        let Some(age) = self.reader.age(self.now) else {
            return;
        };
        let mut bytes = Vec::new();
        saved::encode(1, self.now.since(age), &self.reader.buckets(), &mut bytes).unwrap();
        self.disk = Some(Disk {
            bytes,
            lists: self.shown.clone(),
            last_success: self.last_success.unwrap(),
        });
    }

    fn restart(&mut self) {
        self.reader = Reader::default();
        self.reader.start(N_URLS, self.now);
        self.shown.clear();
        self.offered.clear();
        self.is_restarted = true;
        self.last_success = self.disk.as_ref().map(|disk| disk.last_success);
        if let Some(disk) = &self.disk {
            let saved = saved::decode(1, &disk.bytes, self.now).unwrap();
            apply(
                &mut self.shown,
                self.reader
                    .load(saved.buckets, saved.age, usize::MAX, self.now)
                    .unwrap(),
            );
            assert_eq!(self.shown, disk.lists);
        }
    }

    fn respond(&mut self, link: Link) -> Result<Response, PollError> {
        let mut response = ListsResponse {
            cluster_id: self.cluster_id.to_string(),
            ..ListsResponse::default()
        };
        match link {
            Link::Cut => {
                self.now = self.now + Millis::secs(5);
                return Err(PollError::Transport("silent".into()));
            }
            Link::Cold => response.unready = Some(ListsUnready::Providers),
            Link::LeadsHome => {
                response.cluster_id = "home".into();
                response.buckets = Some(Vec::new());
            }
            Link::Up | Link::Truncating => {
                let views: Vec<_> = self.registered.values().cloned().collect();
                let lists = self.caches[self.reader.url()].digest(&views, self.now);
                response = Poll::new(&self.reader.request())
                    .unwrap()
                    .respond(&lists, response, PAGE_BYTES);
            }
        }
        let mut body = serde_json::to_vec(&response).unwrap();
        body.truncate(body.len() - usize::from(link == Link::Truncating));
        Response::decode(
            200,
            &body,
            &PollContext {
                cluster_id: "home".into(),
                ..PollContext::default()
            },
        )
    }

    fn exchange(&mut self) {
        self.now = self.now.max(self.reader.due()) + Millis(100);
        self.offered.push(self.truth());
        let link = self.links[self.reader.url()];
        let response = self.respond(link);
        self.check_freshness();
        let before = self.reader.buckets();
        match self.reader.on_response(response, usize::MAX, self.now) {
            PollOutcome::More => assert_eq!(self.reader.buckets(), before),
            PollOutcome::Failure(error) => {
                assert!(
                    link != Link::Up || error == PollError::TooSlow || self.is_rebuilt(),
                    "{error}"
                );
                assert_eq!(self.reader.buckets(), before, "a failure changes nothing");
                self.offered.clear();
            }
            PollOutcome::Success(lists) => {
                assert!(link == Link::Up);
                apply(&mut self.shown, lists);
                for name in self.shown.keys().chain(self.registered.keys()) {
                    let was_offered = self
                        .offered
                        .iter()
                        .any(|lists| lists.get(name) == self.shown.get(name));
                    assert!(was_offered, "{name} is not from this poll");
                }
                self.offered.clear();
                self.last_success = Some(self.now);
                self.is_restarted = false;
            }
        }
        assert!(
            self.shown.values().flatten().all(|it| Arc::strong_count(it) > 1),
            "instances are shared"
        );
    }

    /// True while the reader prefers a former cluster.
    fn is_rebuilt(&self) -> bool {
        let known = self.reader.cluster_id();
        known.is_some_and(|id| id != self.cluster_id.to_string())
    }

    fn check_freshness(&self) {
        let expected = match self.last_success.map(|time| self.now.since(time)) {
            Some(age) if age < Millis::secs(15) && !self.is_restarted => Freshness::Current,
            Some(age) if age < DAY => Freshness::Stale,
            _ => Freshness::Missing,
        };
        assert_eq!(self.reader.freshness(self.now), expected);
        if let Some(rest) = self.reader.freshness_lasts(self.now) {
            assert_eq!(self.reader.freshness(self.now + rest - Millis(1)), expected);
            assert_ne!(self.reader.freshness(self.now + rest), expected);
        }
    }
}

fn apply(shown: &mut Lists, changed: Vec<RemoteList>) {
    shown.extend(
        changed
            .into_iter()
            .map(|list| (list.name.to_string(), list.instances)),
    );
    shown.retain(|_, instances| !instances.is_empty());
}

#[test]
fn lists_outlast_failures_and_are_right_ten_seconds_after_healing() {
    let number = |name: &str| std::env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    let all = 0..=number("ROLLCALL_SEEDS").unwrap_or(0).max(MIN_SEEDS) - 1;
    for seed in number("ROLLCALL_SEED").map_or(all, |seed| seed..=seed) {
        println!("ROLLCALL_SEED={seed}");
        let mut rng = Rng::with_seed(seed);
        let mut world = World::default();
        world.restart();
        for _ in 0..70 {
            world.disturb(&mut rng);
            world.exchange();
        }
        world.links = [Link::Up; N_URLS];
        let switch = if world.is_rebuilt() { 18 } else { 0 };
        let deadline = world.now + Millis::secs(9 + switch);
        while world.now < deadline {
            world.exchange();
        }
        assert_eq!(world.shown, world.truth());
        assert_eq!(world.reader.freshness(world.now), Freshness::Current);
        let version = world.reader.version();
        world.caches = Default::default();
        world.exchange();
        assert_eq!(world.reader.version(), version, "digests depend only on content");
    }
}
