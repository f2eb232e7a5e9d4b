//! Long polls of 1.x clients. An answered one is kept for a while, so that its client is listed between two polls.

use std::collections::{BTreeMap, BTreeSet};

use rollcall_core::Millis;
use smol_str::SmolStr;

use crate::action::CorrelationId;
use crate::clients::ApplicationName;
use crate::configurations::listener::{ByKey, Heard};
use crate::rights::Identity;

/// Time for which an answered poll is kept.
const ANSWERED_POLL_TTL: Millis = Millis(60_000);
/// Largest weight of all answered polls. Then the oldest ones go.
const WEIGHT: usize = 100_000;
/// Weight of a poll beside its configurations, each of which has 1.
const OWN_WEIGHT: usize = 10;
/// Number of the newest answered polls from an address among which a new poll looks for the one before it.
const SEARCHED: usize = 64;
/// A poll that comes within this time after the one before it at this node continues its series.
pub const POLL_SERIES_GAP: Millis = Millis(5_000);

/// What a client that listens says about itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListeningClient {
    /// IP address.
    pub ip: SmolStr,
    /// Tag for gray releases.
    pub tag: Option<SmolStr>,
    /// Application.
    pub app: Option<SmolStr>,
    /// Name and version of the library.
    pub sdk: Option<SmolStr>,
    /// Who it has proven to be.
    pub identity: Identity,
}

impl ListeningClient {
    /// The name of its application.
    pub fn application(&self) -> Option<ApplicationName> {
        ApplicationName::of(self.app.as_deref().unwrap_or_default(), &self.identity)
    }
}

/// A request that waits for a change, or has waited.
#[derive(Debug)]
pub(super) struct Poll {
    pub(super) client: ListeningClient,
    pub(super) heard: ByKey<Heard>,
    pub(super) began: Millis,
    /// When the client was told of a change, or else first said that it has these contents.
    pub(super) since: Millis,
    /// When the first poll of its series began, unless this is the first.
    pub(super) series_began: Option<Millis>,
}

/// Polls that are answered, until their clients poll again.
#[derive(Debug, Default)]
pub(super) struct AnsweredPolls {
    /// Each with the time of its answer, by IP address.
    polls: BTreeMap<(SmolStr, CorrelationId), (Millis, Poll)>,
    by_age: BTreeSet<(Millis, CorrelationId, SmolStr)>,
    weight: usize,
}

impl AnsweredPolls {
    /// A new poll. It takes the place of an answered one from the same address about the same configurations.
    pub(super) fn follow(&mut self, client: ListeningClient, heard: ByKey<Heard>, now: Millis) -> Poll {
        let at_ip = (client.ip.clone(), CorrelationId(0))..=(client.ip.clone(), CorrelationId(u64::MAX));
        let newest = self.polls.range(at_ip).rev().take(SEARCHED);
        let alike = newest.filter(|(_, (_, poll))| {
            poll.heard.len() == heard.len() && heard.keys().all(|key| poll.heard.contains_key(key))
        });
        let last = alike.max_by_key(|(_, (at, _))| *at).map(|(id, _)| id.clone());
        let former = last.and_then(|id| self.remove(&id));
        let unchanged = former.as_ref().filter(|(_, former)| former.heard == heard);
        let continued = former
            .as_ref()
            .filter(|(at, _)| now.since(*at) <= POLL_SERIES_GAP);
        Poll {
            since: unchanged.map_or(now, |(_, former)| former.since),
            series_began: continued.map(|(_, former)| former.series_began.unwrap_or(former.began)),
            began: now,
            client,
            heard,
        }
    }

    /// Keeps a poll that is answered now.
    pub(super) fn add(&mut self, correlation_id: CorrelationId, poll: Poll, now: Millis) {
        let ip = poll.client.ip.clone();
        self.weight += OWN_WEIGHT + poll.heard.len();
        self.by_age.insert((now, correlation_id, ip.clone()));
        self.polls.insert((ip, correlation_id), (now, poll));
        self.expire(now);
    }

    /// Removes the polls that are too old or too many. Returns when the next one is too old.
    pub(super) fn expire(&mut self, now: Millis) -> Option<Millis> {
        loop {
            let (at, correlation_id, ip) = self.by_age.first()?.clone();
            if now.since(at) < ANSWERED_POLL_TTL && self.weight <= WEIGHT {
                return Some(at + ANSWERED_POLL_TTL);
            }
            self.by_age.pop_first();
            self.remove(&(ip, correlation_id));
        }
    }

    /// All polls, each with the time of its answer.
    pub(super) fn all(&self) -> impl ExactSizeIterator<Item = (CorrelationId, Millis, &Poll)> {
        self.polls
            .iter()
            .map(|((_, correlation_id), (at, poll))| (*correlation_id, *at, poll))
    }

    fn remove(&mut self, id: &(SmolStr, CorrelationId)) -> Option<(Millis, Poll)> {
        let (at, poll) = self.polls.remove(id)?;
        self.by_age.remove(&(at, id.1, id.0.clone()));
        self.weight -= OWN_WEIGHT + poll.heard.len();
        Some((at, poll))
    }
}
