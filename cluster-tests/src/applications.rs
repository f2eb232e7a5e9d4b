//! Models of applications that subscribe through the official SDKs, with the races of those SDKs.
//!
//! It uses only the standard library, because the simulations of `crates/node` include this file.

use std::hash::{DefaultHasher, Hash, Hasher};

/// Milliseconds for which the subscribing thread is slow. The push delay of Nacos covers that much.
const DELAY: u64 = 500;

/// The instances of a list, reduced to what the rules need.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Hosts {
    len: usize,
    hash: u64,
}

impl Hosts {
    /// The same instances must always come in the same order.
    pub fn of(instances: &[impl Hash]) -> Self {
        let mut hasher = DefaultHasher::new();
        instances.hash(&mut hasher);
        Hosts {
            len: instances.len(),
            hash: hasher.finish(),
        }
    }
}

/// The instances of a response or a push, and its `lastRefTime`.
pub type Message = (Hosts, u64);

/// Which list an SDK keeps. All call listeners only when their cache changes. The periodic polls of some are left out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Sdk {
    /// The one that it handles last.
    Java14,
    /// The same, but an older time silences the listeners.
    Java22,
    /// The same, and a new listener gets the cached list.
    Java24,
    /// The one that it handles last. A new listener gets the cached list.
    Node,
    /// One with a greater time that is not empty.
    Go,
    /// The same, and it calls listeners under the lock of its cache.
    Python,
    /// One that is neither older nor empty, and never the response to a subscription.
    Rust,
}

impl Sdk {
    fn ignores(self, hosts: Hosts) -> bool {
        hosts.len == 0 && matches!(self, Sdk::Go | Sdk::Python | Sdk::Rust)
    }
}

/// The step of the subscribing thread that pushes can overtake.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum LateStep {
    StoreResponse,
    /// The application reads the list first, as Dubbo does.
    AddListener,
    CallListener,
}

#[derive(Clone, Debug)]
struct Application {
    sdk: Sdk,
    late: LateStep,
    cache: Option<Message>,
    has_listener: bool,
    /// The last argument of the listener, or else the list that the application has read.
    value: Hosts,
}

impl Application {
    fn handle(&mut self, (hosts, time): Message) {
        let cached_time = self.cache.map(|(_, time)| time);
        let is_older = Some(time) < cached_time;
        let is_accepted = match self.sdk {
            Sdk::Go | Sdk::Python => Some(time) > cached_time,
            Sdk::Rust => !is_older,
            Sdk::Java14 | Sdk::Java22 | Sdk::Java24 | Sdk::Node => true,
        };
        if !is_accepted || self.sdk.ignores(hosts) {
            return;
        }
        let has_changed = self
            .cache
            .replace((hosts, time))
            .is_none_or(|(former, _)| former != hosts);
        let is_silent = is_older && matches!(self.sdk, Sdk::Java22 | Sdk::Java24);
        if has_changed && self.has_listener && !is_silent {
            self.value = hosts;
        }
    }

    fn take_late_step(&mut self, response: Message) {
        self.has_listener = true;
        match (self.late, self.sdk, self.cache) {
            (_, Sdk::Rust, _) | (LateStep::CallListener, Sdk::Python | Sdk::Node, _) => {}
            (LateStep::StoreResponse, ..) => self.handle(response),
            (LateStep::CallListener, ..) if !self.sdk.ignores(response.0) => self.value = response.0,
            (LateStep::AddListener, Sdk::Java24 | Sdk::Node, Some((cached, _))) => self.value = cached,
            _ => {}
        }
    }
}

/// One subscription, as each SDK with each late step would handle it.
#[derive(Clone, Debug)]
pub struct Applications {
    all: Vec<Application>,
    /// The response, and the time of the late steps, until they are taken.
    starting: Option<(Message, u64)>,
}

impl Applications {
    /// Takes the response to a subscription at `now`, in milliseconds of any clock.
    pub fn subscribe(response: Message, now: u64) -> Self {
        let mut all = Vec::new();
        for sdk in [
            Sdk::Java14,
            Sdk::Java22,
            Sdk::Java24,
            Sdk::Node,
            Sdk::Go,
            Sdk::Python,
            Sdk::Rust,
        ] {
            for late in [
                LateStep::StoreResponse,
                LateStep::AddListener,
                LateStep::CallListener,
            ] {
                let mut application = Application {
                    sdk,
                    late,
                    cache: None,
                    has_listener: late != LateStep::AddListener,
                    value: response.0,
                };
                if late != LateStep::StoreResponse && sdk != Sdk::Rust {
                    application.handle(response);
                }
                all.push(application);
            }
        }
        Applications {
            all,
            starting: Some((response, now + DELAY)),
        }
    }

    /// Takes a push.
    pub fn push(&mut self, message: Message, now: u64) {
        if self.starting.is_some_and(|(_, at)| now >= at) {
            self.finish_start();
        }
        self.all
            .iter_mut()
            .for_each(|application| application.handle(message));
    }

    /// Takes the late steps now. Call this at a reconnection, since the next node cannot know of them.
    pub fn finish_start(&mut self) {
        if let Some((response, _)) = self.starting.take() {
            self.all
                .iter_mut()
                .for_each(|application| application.take_late_step(response));
        }
    }

    /// Names the applications whose cache or listener stays without the `current` list if no further push comes.
    pub fn stale(&self, current: Hosts) -> Vec<String> {
        let mut settled = self.clone();
        settled.finish_start();
        settled.all.retain(|it| {
            let is_current = it.value == current && it.cache.is_some_and(|(cached, _)| cached == current);
            !is_current && !it.sdk.ignores(current)
        });
        settled
            .all
            .iter()
            .map(|it| format!("{:?} {:?}", it.sdk, it.late))
            .collect()
    }
}
