//! Reads the member list from a file, an address server or a DNS name, regularly while the node runs.
//!
//! If a list cannot be read, breaks a rule or lacks this node, the node keeps the former list. The log has a line when
//! such a problem begins and when it ends. A metric counts the failures.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::BoxFuture;
use rollcall_consensus::{ConfiguredMembers, Store};
use rollcall_net::sockets::Dialer;
use rollcall_node::{MemberState, MemberStatus};
use rollcall_outbound::address_server::{AddressServer, AskError};
use rollcall_platform::metrics::{Sources, counters};
use rollcall_runtime::executor::Executor;
use rollcall_settings::member_checks::{ListError, MemberChecks};
use rollcall_settings::{Config, ConfigError, MemberSource, cluster_conf};
use smol_str::SmolStr;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::dual_stack::drop_second_family;
use crate::discovery::last_member_list::LastMemberList;

/// Time between two reads of the file.
const FILE_INTERVAL: Duration = Duration::from_secs(1);
/// Time between two lookups of a DNS name.
const NAME_INTERVAL: Duration = Duration::from_secs(5);
/// Time for which a changed list must stay the same before the node uses it. An editor may write a file in parts, and
/// DNS servers may differ for a while.
const REST: Duration = Duration::from_secs(3);
/// Longest wait for the addresses of a name.
const ANSWER_LIMIT: Duration = Duration::from_secs(3);
/// Number of requests to the address server at the start.
const FIRST_TRIES: u32 = 5;
/// Number of lookups of a DNS name at the start. DNS servers may keep an answer without this member for a minute.
const FIRST_LOOK_UPS: u32 = 120;
/// Pause between two tries at the start.
const FIRST_PAUSE: Duration = Duration::from_millis(500);

counters! {
    /// Counters of readings.
    struct Counts {
        /// Changes of the member list since the process started
        changes = "rollcall_member_list_changes",
        /// Attempts to read the member list that found no usable list
        failures = "rollcall_member_list_failures",
    }
}

/// Counts member lists that were used or refused.
#[derive(Debug, Default)]
pub struct DiscoveryCounts {
    counts: Counts,
    /// True when the last read found no usable list.
    is_stale: AtomicBool,
}

impl DiscoveryCounts {
    /// Creates the counters, and adds them to `sources`.
    pub fn start(sources: &Sources) -> Arc<Self> {
        let counts = Arc::new(DiscoveryCounts::default());
        sources.add({
            let counts = counts.clone();
            move |_, out| {
                counts.counts.metrics(out);
                out.flag(
                    "rollcall_member_list_stale",
                    "1 while the file or address server has a member list that this node cannot use",
                    counts.is_stale.load(Ordering::Relaxed),
                );
            }
        });
        counts
    }
}

/// Reason why there is no list.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The file cannot be read.
    #[error("{0}")]
    File(String),
    /// The address server has no list.
    #[error(transparent)]
    Server(#[from] AskError),
    /// The DNS name has no address, or cannot be looked up.
    #[error("cannot look {name} up: {error}")]
    Name {
        /// The name, with the port of the members.
        name: SmolStr,
        /// The cause.
        error: String,
    },
    /// The list breaks a rule.
    #[error("{place}: {error}")]
    List {
        /// The file, the server or the name.
        place: String,
        /// The rule.
        error: ListError,
    },
}

/// Source of the list.
enum ListSource {
    File(String),
    Server(Box<AddressServer>),
    Name { name: SmolStr, network: Arc<dyn Dialer> },
}

/// The member list of one node, and its source.
pub struct MemberList {
    place: ListSource,
    source: MemberSource,
    interval: Duration,
    checks: MemberChecks,
    members: Vec<SmolStr>,
    last: Option<LastMemberList>,
    /// Why the source has no usable list at the moment.
    trouble: Option<String>,
}

impl MemberList {
    /// Reads the first list from the address server or the DNS name, if there is one. `None` for a list in the
    /// settings, which never changes.
    ///
    /// # Errors
    /// The address server or the name has no usable list, and the node has kept none.
    #[inline(never)]
    pub fn start<'a>(
        config: &'a Config,
        network: &'a Arc<dyn Dialer>,
    ) -> BoxFuture<'a, Result<Option<MemberList>, ConfigError>> {
        Box::pin(async move {
            let error = |key, error: String| ConfigError::new(key, "at the start", error);
            let (key, place, interval) = match &config.member_source {
                MemberSource::Fixed => return Ok(None),
                MemberSource::File(path) => ("member_file", ListSource::File(path.clone()), FILE_INTERVAL),
                MemberSource::AddressServer { url, interval } => {
                    let key = "address_server";
                    let server = AddressServer::new(url).map_err(|e| error(key, e.to_string()))?;
                    (key, ListSource::Server(Box::new(server)), *interval)
                }
                MemberSource::Name(name) => {
                    let (name, network) = (name.clone(), Arc::clone(network));
                    ("member_dns", ListSource::Name { name, network }, NAME_INTERVAL)
                }
            };
            let mut list = MemberList {
                place,
                source: config.member_source.clone(),
                interval,
                checks: config.member_checks.clone(),
                members: config.node.members.clone(),
                last: LastMemberList::of(config),
                trouble: None,
            };
            if !matches!(list.place, ListSource::File(_)) {
                match list.first().await {
                    Ok(members) => {
                        list.members = members;
                        list.keep().await;
                    }
                    Err(trouble) => list.use_last(trouble).map_err(|e| error(key, e.to_string()))?,
                }
            }
            Ok(Some(list))
        })
    }

    /// The members in the last usable list.
    pub fn members(&self) -> &[SmolStr] {
        &self.members
    }

    async fn first(&self) -> Result<Vec<SmolStr>, ReadError> {
        let mut n_tries = 1;
        loop {
            match self.place.read().await.and_then(|text| self.check(&text)) {
                Err(error) if n_tries < self.place.tries_after(&error) => {
                    info!(%error, n_tries, "no member list yet");
                    n_tries += 1;
                    sleep(FIRST_PAUSE).await;
                }
                result => return result,
            }
        }
    }

    /// Starts with the list of the last run, unless the address server has answered that this node is no member.
    fn use_last(&mut self, trouble: ReadError) -> Result<(), ReadError> {
        let is_removed = matches!(&trouble, ReadError::List { error, .. } if error.lacks_self);
        let Some(last) = self.last.as_ref().filter(|_| !is_removed) else {
            return Err(trouble);
        };
        let file = last.path.display();
        let Some(text) = last
            .read()
            .map_err(|error| ReadError::File(format!("{trouble}, and {error}")))?
        else {
            return Err(trouble);
        };
        let members = self.checks.check(&cluster_conf::parse(&text));
        self.members =
            members.map_err(|error| ReadError::File(format!("{trouble}, and the file {file}: {error}")))?;
        warn!(error = %trouble, %file, members = %self.members.join(", "), "starting with the last member list, and asking on");
        self.trouble = Some(trouble.to_string());
        Ok(())
    }

    async fn keep(&self) {
        if let Some(last) = &self.last {
            last.write(&self.members).await;
        }
    }

    fn check(&self, text: &str) -> Result<Vec<SmolStr>, ReadError> {
        let mut entries = cluster_conf::parse(text);
        if let ListSource::Name { .. } = self.place {
            drop_second_family(&mut entries, &self.checks.advertise);
            // Remove the line numbers, because [`look_up`] made this text.
            entries.iter_mut().for_each(|entry| entry.line = None);
        }
        let checked = self.checks.check(&entries);
        checked.map_err(|error| ReadError::List {
            place: self.place.to_string(),
            error,
        })
    }

    /// Reads the list regularly until the process ends, and passes changes to the node.
    #[inline(never)]
    pub fn follow(
        mut self,
        exec: Executor,
        store: Store,
        counts: Arc<DiscoveryCounts>,
    ) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let mut trouble = self.trouble.take();
            counts.is_stale.store(trouble.is_some(), Ordering::Relaxed);
            let (mut resting, mut was_dropped) = (Resting::default(), false);
            loop {
                sleep(self.interval).await;
                let read = match self.place.read().await {
                    Ok(text) if !self.is_whole(&text, &mut resting) => continue,
                    Ok(text) => self.check(&text),
                    Err(error) => Err(error),
                };
                counts.is_stale.store(read.is_err(), Ordering::Relaxed);
                let without_self = match &read {
                    Err(ReadError::List { error, .. }) if error.lacks_self => {
                        Some(error.others.iter().map(SmolStr::to_string).collect())
                    }
                    _ => None,
                };
                was_dropped |= without_self.is_some();
                match read {
                    Ok(members) => {
                        if trouble.take().is_some() {
                            info!(place = %self.place, "the member list can be used again");
                        }
                        if self.take(members, &exec) {
                            counts.counts.changes.add();
                            self.keep().await;
                        }
                        if std::mem::take(&mut was_dropped) {
                            exec.with_node(|node, turn| node.peers.note_listed_anew(turn));
                        }
                    }
                    Err(error) => {
                        counts.counts.failures.add();
                        let text = error.to_string();
                        if trouble.as_ref() != Some(&text) {
                            warn!(error = %text, "cannot use the member list, the former one stays in force");
                            trouble = Some(text);
                        }
                    }
                }
                store.set_listed(ConfiguredMembers {
                    without_self,
                    ..listed(&self.members, &self.source)
                });
            }
        })
    }

    /// True for a complete list. The answer of a server is always complete. A file or the addresses of a name must
    /// stay the same for a while.
    fn is_whole(&self, text: &str, resting: &mut Resting) -> bool {
        matches!(self.place, ListSource::Server(_)) || resting.since_change(text, self.interval) >= REST
    }

    /// Passes a new list to the node. Returns false when the list has not changed.
    fn take(&mut self, members: Vec<SmolStr>, exec: &Executor) -> bool {
        let members = match self.place {
            ListSource::Name { .. } => {
                with_living(members, &self.members, &exec.node().reports.members(exec.now()))
            }
            ListSource::File(_) | ListSource::Server(_) => members,
        };
        if members == self.members {
            return false;
        }
        let taken = exec.with_node(|node, turn| node.peers.set_members(&members, turn));
        if taken.is_ok() {
            info!(members = %members.join(", "), place = %self.place, "member list changed");
            self.members = members;
        }
        taken.is_ok()
    }
}

/// The member list for the store. Only a file or a setting says how many members vote: a name server may forget one for a
/// while, or keep one that has stopped.
pub(crate) fn listed(members: &[SmolStr], source: &MemberSource) -> ConfiguredMembers {
    ConfiguredMembers {
        members: members.iter().map(SmolStr::to_string).collect(),
        is_binding: matches!(source, MemberSource::Fixed | MemberSource::File(_)),
        without_self: None,
    }
}

/// Longest time until a node has read a change at this source.
pub(crate) fn lag(source: &MemberSource) -> Duration {
    match source {
        MemberSource::Fixed => Duration::ZERO,
        MemberSource::File(_) => FILE_INTERVAL + REST,
        MemberSource::AddressServer { interval, .. } => *interval,
        MemberSource::Name(_) => 2 * NAME_INTERVAL,
    }
}

/// The addresses of a DNS name, and the members of the former list that still answer. DNS servers may leave out a
/// member for a while. If only some members removed it, the cluster would split. A member that has stopped is removed.
fn with_living(told: Vec<SmolStr>, former: &[SmolStr], members: &[MemberStatus]) -> Vec<SmolStr> {
    let answers = |state| {
        matches!(
            state,
            MemberState::Up | MemberState::Suspicious | MemberState::Starting
        )
    };
    let lives = |m: &MemberStatus| m.last_seen.is_some() && answers(m.state);
    let lives = |address: &&SmolStr| members.iter().any(|m| m.address == **address && lives(m));
    let mut all = told;
    all.extend(former.iter().filter(lives).cloned());
    all.sort();
    all.dedup();
    all
}

/// Measures the time for which a text has stayed the same.
#[derive(Debug, Default)]
struct Resting {
    text: Option<String>,
    since: Duration,
}

impl Resting {
    fn since_change(&mut self, text: &str, step: Duration) -> Duration {
        match &self.text {
            // The first text is from before the start, so it counts as complete.
            None => self.since = REST,
            Some(former) if former == text => self.since = (self.since + step).min(REST),
            Some(_) => self.since = Duration::ZERO,
        }
        if self.text.as_deref() != Some(text) {
            self.text = Some(text.to_owned());
        }
        self.since
    }
}

impl fmt::Display for ListSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ListSource::File(path) => write!(f, "the file {path}"),
            ListSource::Server(server) => write!(f, "the address server {}", server.url()),
            ListSource::Name { name, .. } => write!(f, "the addresses of {name}"),
        }
    }
}

impl ListSource {
    async fn read(&self) -> Result<String, ReadError> {
        match self {
            ListSource::File(path) => {
                let path = path.clone();
                let read = tokio::task::spawn_blocking(move || cluster_conf::read(&path)).await;
                let read = read.map_err(|error| ReadError::File(error.to_string()))?;
                read.map_err(|error| ReadError::File(error.to_string()))
            }
            ListSource::Server(server) => Ok(server.ask().await?),
            ListSource::Name { name, network } => look_up(&**network, name).await,
        }
    }

    /// Number of tries for the first list after this error.
    fn tries_after(&self, error: &ReadError) -> u32 {
        match (self, error) {
            (ListSource::Name { .. }, ReadError::Name { .. }) => FIRST_LOOK_UPS,
            (ListSource::Name { .. }, ReadError::List { error, .. }) if error.lacks_self => FIRST_LOOK_UPS,
            (_, ReadError::Server(AskError::Server { .. } | AskError::Status { .. })) => FIRST_TRIES,
            _ => 1,
        }
    }
}

/// The addresses of a name as text, one in each line, sorted.
async fn look_up(network: &dyn Dialer, name: &SmolStr) -> Result<String, ReadError> {
    let failed = |error: String| ReadError::Name {
        name: name.clone(),
        error,
    };
    let found = timeout(ANSWER_LIMIT, network.look_up(name)).await;
    let found = found.map_err(|_| failed(format!("no answer within {} s", ANSWER_LIMIT.as_secs())))?;
    let addresses: BTreeSet<_> = found.map_err(|e| failed(e.to_string()))?.into_iter().collect();
    if addresses.is_empty() {
        return Err(failed("it has no address".to_owned()));
    }
    Ok(addresses.iter().map(|address| format!("{address}\n")).collect())
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::net::SocketAddr;

    use rollcall_core::Millis;
    use rollcall_net::sockets::{Dialed, Dialing};

    use super::*;

    /// A network with the addresses of one name.
    struct Names(&'static [&'static str]);

    impl Dialer for Names {
        fn look_up<'a>(&'a self, target: &'a str) -> Dialing<'a, Vec<SocketAddr>> {
            Box::pin(async move {
                assert_eq!(target, "registry.test:8848");
                Ok(self.0.iter().map(|address| address.parse().unwrap()).collect())
            })
        }

        fn connect(&self, _: SocketAddr) -> Dialing<'_, Dialed> {
            Box::pin(async { Err(io::Error::from(io::ErrorKind::Unsupported)) })
        }
    }

    async fn members_of(addresses: &'static [&'static str]) -> Result<Vec<SmolStr>, ReadError> {
        let place = ListSource::Name {
            name: "registry.test:8848".into(),
            network: Arc::new(Names(addresses)),
        };
        let checks = MemberChecks {
            advertise: "10.0.0.2:8848".into(),
            port: 8848,
            distances: [0, 1000, 1001],
        };
        let list = MemberList {
            place,
            source: MemberSource::Name("registry.test:8848".into()),
            interval: NAME_INTERVAL,
            checks,
            members: Vec::new(),
            last: None,
            trouble: None,
        };
        let text = list.place.read().await;
        text.and_then(|text| list.check(&text))
    }

    #[tokio::test]
    async fn each_address_of_a_name_is_a_member_in_whatever_order_and_family() {
        let answers: [&[&str]; 2] = [
            &[
                "10.0.0.2:8848",
                "[2001:db8::3]:8848",
                "10.0.0.1:8848",
                "10.0.0.2:8848",
            ],
            &["[2001:db8::3]:8848", "10.0.0.1:8848", "10.0.0.2:8848"],
        ];
        for answer in answers {
            let members = members_of(answer).await.unwrap();
            assert_eq!(members, ["10.0.0.1:8848", "10.0.0.2:8848", "[2001:db8::3]:8848"]);
        }
        let error = members_of(&["10.0.0.1:8848"]).await.unwrap_err().to_string();
        assert_eq!(
            error,
            "the addresses of registry.test:8848: the advertised address 10.0.0.2:8848 is not in the member list \
             (10.0.0.1:8848); members must list it exactly so"
        );
        let error = members_of(&["0.0.0.0:8848", "10.0.0.2:8848"])
            .await
            .unwrap_err()
            .to_string();
        assert_eq!(
            error,
            "the addresses of registry.test:8848: \"0.0.0.0:8848\" leads to no single machine, want its own address"
        );
        let error = members_of(&[]).await.unwrap_err().to_string();
        assert_eq!(error, "cannot look registry.test:8848 up: it has no address");
    }

    #[test]
    fn a_member_that_answers_stays_when_a_name_leaves_it_out() {
        let status = |address: &str, state| MemberStatus {
            is_recovering: false,
            address: address.into(),
            state,
            is_self: false,
            ready: true,
            epoch: 1,
            last_seen: Some(Millis(0)),
        };
        let unheard = MemberStatus {
            last_seen: None,
            ..status("h:1", MemberState::Starting)
        };
        let members = [
            unheard,
            status("a:1", MemberState::Up),
            status("b:1", MemberState::Up),
            status("c:1", MemberState::Starting),
            status("d:1", MemberState::Down),
            status("e:1", MemberState::Isolated),
            status("g:1", MemberState::Up),
        ];
        let former = ["a:1", "b:1", "c:1", "d:1", "e:1", "h:1"].map(SmolStr::from);
        let told = vec!["a:1".into(), "f:1".into()];
        let taken = with_living(told, &former, &members);
        assert_eq!(taken, ["a:1", "b:1", "c:1", "f:1"]);
    }

    #[test]
    fn a_file_is_taken_once_it_has_not_changed_for_a_while() {
        let mut resting = Resting::default();
        let mut look = |text| resting.since_change(text, FILE_INTERVAL) >= REST;
        assert!(look("a"), "it was there before");
        let looks = ["a,", "a,b", "a,b", "a,b"].map(&mut look);
        assert_eq!(looks, [false; 4]);
        assert!(look("a,b"));
        assert!(look("a,b"));
    }
}
