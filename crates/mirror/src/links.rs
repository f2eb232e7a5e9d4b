//! The connections to Nacos: which services use each, reconnects, and flow control.

use std::collections::{BTreeMap, BTreeSet};

use rollcall_core::{Millis, ServiceKey};
use smol_str::SmolStr;

use crate::message::{Action, LinkId, Request};

/// Rows up to which a link takes further services. Nacos replicates all rows of a connection with each change.
const ROWS: usize = 500;
/// Rows above which the services of a link are spread anew, after they have grown.
const MAX_ROWS: usize = 4 * ROWS;
/// Open requests of one link.
const WINDOW: usize = 16;
/// Pause before a reconnect. It doubles with each failure, three times.
const RECONNECT: Millis = Millis(250);
/// Pause of a link after a request that Nacos could not serve.
const RETRY_BACKOFF: Millis = Millis::secs(1);
/// Time without a served request after which subscriptions move to the next node.
const RESPONSE_TIMEOUT: Millis = Millis::secs(10);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Purpose {
    /// Subscriptions, at any node.
    Import,
    /// Registrations at this node.
    Export(usize),
}

#[derive(Debug)]
pub(crate) struct Link {
    purpose: Purpose,
    node: usize,
    namespace: SmolStr,
    /// Since when it is open.
    pub(crate) opened: Option<Millis>,
    /// Losses since it was last open.
    pub(crate) n_losses: u32,
    /// The last failure, and since when nothing has succeeded.
    pub(crate) failure: Option<(String, Millis)>,
    /// True when its services must move to other links.
    pub(crate) is_retiring: bool,
    /// Its services, with their numbers of rows.
    pub(crate) services: BTreeMap<ServiceKey, usize>,
    n_rows: usize,
    n_open: usize,
    paused_until: Millis,
    /// Services that have something to send.
    waiting: BTreeSet<ServiceKey>,
}

#[derive(Debug, Default)]
pub(crate) struct Links {
    pub(crate) n_nodes: usize,
    /// The node of the next link for subscriptions.
    import_node: usize,
    next_id: u64,
    table: BTreeMap<LinkId, Link>,
    pub(crate) actions: Vec<Action>,
    /// Services for which a link has changed.
    pub(crate) woken: Vec<ServiceKey>,
}

impl Link {
    fn connect(&self, link: LinkId, delay: Millis) -> Action {
        Action::Connect {
            link,
            node: self.node,
            namespace: self.namespace.clone(),
            delay,
        }
    }

    /// Notes a failure. Returns for how long nothing has succeeded.
    fn fail(&mut self, reason: String, now: Millis) -> Millis {
        let since = self.failure.as_ref().map_or(now, |(_, since)| *since);
        self.failure = Some((reason, since));
        now.since(since)
    }

    /// The number of requests that it may send now.
    fn room(&self, now: Millis) -> usize {
        match self.opened.is_some() && now >= self.paused_until {
            true => WINDOW.saturating_sub(self.n_open),
            false => 0,
        }
    }
}

impl Links {
    pub(crate) fn new(n_nodes: usize, seed: u64) -> Self {
        let n_nodes = n_nodes.max(1);
        Links {
            n_nodes,
            import_node: (seed % n_nodes as u64) as usize,
            ..Links::default()
        }
    }

    pub(crate) fn get(&self, id: LinkId) -> Option<&Link> {
        self.table.get(&id)
    }

    pub(crate) fn n_open(&self) -> usize {
        self.table.values().filter(|link| link.opened.is_some()).count()
    }

    /// True for a link with this purpose that keeps its services.
    pub(crate) fn serves(&self, id: LinkId, purpose: Purpose) -> bool {
        self.get(id)
            .is_some_and(|link| link.purpose == purpose && !link.is_retiring)
    }

    /// Adds a service to a link that has room for it, or to a new one.
    pub(crate) fn join(&mut self, purpose: Purpose, service: &ServiceKey, n_rows: usize) -> LinkId {
        let found = self.table.iter().find(|(_, link)| {
            link.purpose == purpose
                && !link.is_retiring
                && link.n_rows + n_rows <= ROWS
                && link.namespace == service.namespace()
        });
        let id = found
            .map(|(id, _)| *id)
            .unwrap_or_else(|| self.open(purpose, service.namespace()));
        self.resize(id, service, n_rows);
        id
    }

    fn open(&mut self, purpose: Purpose, namespace: &str) -> LinkId {
        self.next_id += 1;
        let id = LinkId(self.next_id);
        let link = Link {
            purpose,
            node: match purpose {
                Purpose::Import => self.import_node,
                Purpose::Export(node) => node,
            },
            namespace: namespace.into(),
            opened: None,
            n_losses: 0,
            failure: None,
            is_retiring: false,
            services: BTreeMap::new(),
            n_rows: 0,
            n_open: 0,
            paused_until: Millis(0),
            waiting: BTreeSet::new(),
        };
        self.actions.push(link.connect(id, Millis(0)));
        self.table.insert(id, link);
        id
    }

    /// Notes how many rows a service has on a link.
    pub(crate) fn resize(&mut self, id: LinkId, service: &ServiceKey, n_rows: usize) {
        let Some(link) = self.table.get_mut(&id) else {
            return;
        };
        link.n_rows -= link.services.insert(service.clone(), n_rows).unwrap_or(0);
        link.n_rows += n_rows;
        if link.n_rows > MAX_ROWS && link.services.len() > 1 {
            self.retire(id);
        }
    }

    /// Takes a service off a link. The last one closes it.
    pub(crate) fn leave(&mut self, id: LinkId, service: &ServiceKey) {
        let Some(link) = self.table.get_mut(&id) else {
            return;
        };
        link.n_rows -= link.services.remove(service).unwrap_or(0);
        link.waiting.remove(service);
        if link.services.is_empty() {
            self.table.remove(&id);
            self.actions.push(Action::Close(id));
        }
    }

    pub(crate) fn close_all(&mut self) -> Vec<Action> {
        self.actions
            .extend(std::mem::take(&mut self.table).into_keys().map(Action::Close));
        std::mem::take(&mut self.actions)
    }

    /// Lets the services of a link move to others.
    pub(crate) fn retire(&mut self, id: LinkId) {
        if let Some(link) = self.table.get_mut(&id).filter(|link| !link.is_retiring) {
            link.is_retiring = true;
            self.woken.extend(link.services.keys().cloned());
            if link.purpose == Purpose::Import {
                self.import_node = (link.node + 1) % self.n_nodes;
            }
        }
    }

    /// Retires all links, for a Nacos that has `n_nodes` now.
    pub(crate) fn retire_all(&mut self, n_nodes: usize) {
        self.n_nodes = n_nodes.max(1);
        for id in Vec::from_iter(self.table.keys().copied()) {
            self.retire(id);
        }
        self.import_node %= self.n_nodes;
    }

    /// Sends a request and returns true, or wakes the service when the link has room.
    pub(crate) fn send(
        &mut self,
        id: LinkId,
        service: &ServiceKey,
        now: Millis,
        request: impl FnOnce() -> Request,
    ) -> bool {
        let Some(link) = self.table.get_mut(&id) else {
            return false;
        };
        if link.room(now) == 0 {
            link.waiting.insert(service.clone());
            return false;
        }
        link.n_open += 1;
        self.actions.push(Action::Send(id, service.clone(), request()));
        true
    }

    /// Wakes as many waiting services as the links have room for.
    pub(crate) fn wake_waiting(&mut self, now: Millis) {
        for link in self.table.values_mut() {
            self.woken
                .extend((0..link.room(now)).map_while(|_| link.waiting.pop_first()));
        }
    }

    pub(crate) fn connected(&mut self, id: LinkId, now: Millis) {
        if let Some(link) = self.table.get_mut(&id) {
            (link.opened, link.n_losses, link.failure) = (Some(now), 0, None);
        }
    }

    /// Connects again. Returns the services of the link after its first loss in a row.
    pub(crate) fn lost(&mut self, id: LinkId, reason: String, now: Millis) -> Vec<ServiceKey> {
        let Some(link) = self.table.get_mut(&id) else {
            return Vec::new();
        };
        if link.purpose == Purpose::Import {
            link.node = (link.node + 1) % self.n_nodes;
        }
        self.actions
            .push(link.connect(id, Millis(RECONNECT.0 << link.n_losses.min(3))));
        link.fail(reason, now);
        (link.opened, link.n_open, link.n_losses) = (None, 0, link.n_losses.saturating_add(1));
        match link.n_losses {
            1 => link.services.keys().cloned().collect(),
            _ => Vec::new(),
        }
    }

    /// Notes a response, with the reason if Nacos is unavailable.
    pub(crate) fn responded(&mut self, id: LinkId, unavailable: Option<&String>, now: Millis) {
        let Some(link) = self.table.get_mut(&id) else {
            return;
        };
        link.n_open = link.n_open.saturating_sub(1);
        let Some(reason) = unavailable else {
            link.failure = None;
            return;
        };
        link.paused_until = now + RETRY_BACKOFF;
        if link.fail(reason.clone(), now) >= RESPONSE_TIMEOUT
            && link.purpose == Purpose::Import
            && self.n_nodes > 1
        {
            self.retire(id);
        }
    }
}
