//! The bridge to a Nacos server: one row, which all members follow. While it runs, only copies change configurations.

use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};

use crate::parts::bridge_agreements::{self, Agreement, Removals};
use crate::parts::configurations::{self, Edit, Key, Release, first_number};
use crate::parts::instances;
use crate::parts::table_numbers::{BRIDGE, CONFIGURATION_HISTORY_OF, CONFIGURATIONS};
use crate::parts::users::Secret;
use crate::tables::Tables;

const KEY: &[u8] = b"state";

/// The way to a Nacos cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NacosAccess {
    /// The URL of each node.
    pub nodes: Vec<String>,
    /// User and password.
    pub login: Option<(String, Secret)>,
    /// Namespaces beside those that Nacos lists.
    pub namespaces: Vec<String>,
}

/// A running bridge.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bridge {
    /// The other side.
    pub source: NacosAccess,
    /// Time of the start, in milliseconds since 1970.
    pub started: u64,
    /// The configurations that Nacos lacked at the start, each with its version here, sorted. Nacos has not removed these.
    pub only_here: Vec<(Key, u64)>,
}

/// The row. There is none before the first bridge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// Number of the last write.
    pub version: u64,
    /// `None` after the end.
    pub bridge: Option<Bridge>,
}

/// A change of the bridge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Starts, changes or ends the bridge.
    Set {
        /// The version that the state must have; 0 if there must be none.
        base: u64,
        /// `None` ends it.
        bridge: Option<Box<Bridge>>,
        /// The newest version of a release that was compared with Nacos. There must be no newer one.
        compared: Option<u64>,
    },
    /// Applies what Nacos has, whatever the rules say. After the end, the configuration must be unchanged since then.
    Copy(Box<Edit>),
    /// Replaces the agreements of configurations.
    Agree(Vec<(Key, Agreement)>),
    /// Notes that both sides have these persistent instances.
    AgreeOnInstances(Vec<instances::Key>),
    /// Counts removals at Nacos. The outcome is [`Outcome::Refused`] when there have been too many.
    Count(Removals),
}

/// What a command has done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The state is set.
    Done,
    /// The state has another version, or there have been too many removals.
    Refused,
    /// The state is not set, because a release is newer than the comparison.
    Outdated,
    /// What the edit of a copy has done.
    Copied(configurations::Outcome),
    /// Nothing is copied, because the configuration has changed since the end of the bridge.
    Ended,
    /// A command of another part is not applied, because it would change a configuration behind the back of Nacos.
    Running,
}

impl State {
    pub(super) fn read(row: &[u8]) -> Option<Self> {
        postcard::from_bytes(row).ok()
    }
}

/// The version of the row, and whether a bridge runs. Does not decode the bridge.
fn head(tables: &mut Tables<'_>) -> (u64, bool) {
    let row = tables.get(BRIDGE, KEY).unwrap_or_default();
    postcard::from_bytes::<(u64, Option<()>)>(&row)
        .map_or((0, false), |(version, bridge)| (version, bridge.is_some()))
}

pub(super) fn is_running(tables: &mut Tables<'_>) -> bool {
    head(tables).1
}

/// Nacos gets nothing of the reserved groups, so no comparison covers them.
fn has_release_after(tables: &mut Tables<'_>, version: u64) -> bool {
    let mut has_newer = false;
    tables.scan(CONFIGURATIONS, &[], |key, row| {
        has_newer |= postcard::from_bytes::<Release>(row).is_ok_and(|release| release.version > version)
            && !postcard::from_bytes::<Key>(key).is_ok_and(|key| key.is_reserved());
        ControlFlow::Continue(())
    });
    has_newer
}

/// Only the history knows of a removal.
fn has_changed_after(tables: &mut Tables<'_>, key: &Key, version: u64) -> bool {
    let releases = configurations::releases(tables, key);
    let mut has_changed = releases.iter().any(|(_, release)| release.version > version);
    let prefix = postcard::to_vec(key).unwrap_or_default();
    tables.scan(CONFIGURATION_HISTORY_OF, &prefix, |row, _| {
        has_changed |= row.last_chunk().copied().map(u64::from_be_bytes) > Some(first_number(version));
        ControlFlow::Continue(())
    });
    has_changed
}

impl Command {
    pub(super) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        let (version, is_running) = head(tables);
        match self {
            Command::Set { base, .. } if base != version => Outcome::Refused,
            Command::Set { bridge, compared, .. } => {
                if compared.is_some_and(|compared| has_release_after(tables, compared)) {
                    return Outcome::Outdated;
                }
                if !is_running {
                    bridge_agreements::clear(tables);
                }
                let state = State {
                    version: tables.version(),
                    bridge: bridge.map(|bridge| *bridge),
                };
                tables.put(BRIDGE, KEY, postcard::to_vec(&state).unwrap_or_default());
                Outcome::Done
            }
            Command::Copy(edit) if !is_running && has_changed_after(tables, edit.action.key(), version) => {
                Outcome::Ended
            }
            Command::Copy(edit) => Outcome::Copied(configurations::edit(tables, *edit)),
            Command::Agree(agreements) => {
                bridge_agreements::put(tables, &agreements);
                Outcome::Done
            }
            Command::AgreeOnInstances(keys) => {
                bridge_agreements::put_instances(tables, &keys);
                Outcome::Done
            }
            Command::Count(removals) => match removals.count(tables) {
                true => Outcome::Done,
                false => Outcome::Refused,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parts;
    use crate::parts::configurations::rules::Exemption;
    use crate::parts::configurations::{
        Action, Attributes, Author, Authorship, Condition, Kept, Outcome as Edited, Publication, ReleaseKey,
    };
    use crate::tables::MemoryRows;

    fn key(data_id: &str) -> Key {
        Key {
            namespace: "n".into(),
            group: "g".into(),
            data_id: data_id.into(),
        }
    }

    fn set(base: u64, bridge: Option<Bridge>, compared: Option<u64>) -> Command {
        Command::Set {
            base,
            bridge: bridge.map(Box::new),
            compared,
        }
    }

    fn edit(action: Action) -> Edit {
        let origin = Authorship {
            author: Author::default(),
            time: 1,
            kept: Kept {
                since: 0,
                bytes: u64::MAX,
            },
        };
        Edit::plain(action, origin)
    }

    fn publication(data_id: &str) -> Edit {
        edit(Action::Publish(Box::new(Publication {
            key: key(data_id),
            text: b"text".into(),
            md5: [0; 16],
            attributes: Attributes::default(),
            audience: None,
            condition: Condition::None,
        })))
    }

    fn removal(data_id: &str, which: ReleaseKey) -> Edit {
        edit(Action::Remove(key(data_id), which))
    }

    fn local(edit: Edit) -> parts::Command {
        parts::Command::Configurations(edit.into())
    }

    fn copy(edit: Edit) -> parts::Command {
        parts::Command::Bridge(Command::Copy(Box::new(edit)))
    }

    /// Applies the commands with the versions 1, 2 and so on.
    fn expect(steps: Vec<(parts::Command, parts::Outcome)>) {
        let mut rows = MemoryRows::new();
        for (version, (command, outcome)) in (1..).zip(steps) {
            let found = command.apply(&mut Tables::new(&mut rows, version));
            assert_eq!(found, outcome, "command {version}");
        }
    }

    #[test]
    fn a_state_is_set_only_on_its_base_and_its_bytes_never_change() {
        let source = NacosAccess {
            nodes: vec!["h".into()],
            login: Some(("u".into(), Secret("p".into()))),
            namespaces: vec!["x".into()],
        };
        let bridge = Bridge {
            source,
            started: 2,
            only_here: vec![(key("d"), 3)],
        };
        let start = set(0, Some(bridge), Some(4));
        let bytes = b"\x01\x01\x01h\x01\x01u\x01p\x01\x01x\x02\x01\x01n\x01g\x01d\x03".as_slice();
        assert_eq!(
            postcard::to_vec(&start).unwrap(),
            [&[0, 0], bytes, &[1, 4]].concat()
        );
        let (mut rows, running) = (MemoryRows::new(), [&[7], bytes].concat());
        for (version, command, outcome, row) in [
            (7, start.clone(), Outcome::Done, running.clone()),
            (8, start, Outcome::Refused, running),
            (9, set(7, None, None), Outcome::Done, vec![9, 0]),
        ] {
            let mut tables = Tables::new(&mut rows, version);
            assert_eq!(
                (command.apply(&mut tables), tables.get(BRIDGE, KEY)),
                (outcome, Some(row))
            );
        }
    }

    #[test]
    fn a_local_write_comes_before_the_comparison_or_is_refused() {
        use parts::Outcome::{Bridge as Of, Configurations as Local};
        let start = |compared| parts::Command::Bridge(set(0, Some(Bridge::default()), Some(compared)));
        let restored = Exemption {
            is_copy: true,
            ..Exemption::default()
        };
        let batch = configurations::Command::Batch(vec![publication("a")], restored);
        expect(vec![
            (local(publication("a")), Local(Edited::Published { version: 1 })),
            (start(0), Of(Outcome::Outdated)),
            (start(1), Of(Outcome::Done)),
            (local(publication("a")), Of(Outcome::Running)),
            (local(removal("a", ReleaseKey::Formal)), Of(Outcome::Running)),
            (parts::Command::Configurations(batch), Of(Outcome::Running)),
            (local(removal("a", ReleaseKey::Beta)), Local(Edited::Missing)),
            (
                copy(removal("a", ReleaseKey::Formal)),
                Of(Outcome::Copied(Edited::Removed)),
            ),
        ]);
    }

    #[test]
    fn agreements_outlive_the_end_but_not_the_next_start_and_their_bytes_never_change() {
        let agreement = Agreement {
            version: 2,
            md5: [7; 16],
            modified: 3,
            hold: Some(bridge_agreements::Hold::Content(4)),
        };
        let agreeing = Command::Agree(vec![(key("d"), agreement)]);
        let bytes = [b"\x02\x01\x01n\x01g\x01d\x02".as_slice(), &[7; 16], &[3, 1, 1, 4]].concat();
        assert_eq!(postcard::to_vec(&agreeing).unwrap(), bytes);
        let mut rows = MemoryRows::new();
        let steps = [
            (set(0, Some(Bridge::default()), None), None),
            (agreeing, Some(agreement)),
            (set(1, Some(Bridge::default()), None), Some(agreement)),
            (set(3, None, None), Some(agreement)),
            (set(4, Some(Bridge::default()), None), None),
        ];
        for (version, (command, expected)) in (1..).zip(steps) {
            assert_eq!(command.apply(&mut Tables::new(&mut rows, version)), Outcome::Done);
            assert_eq!(
                bridge_agreements::of_configuration(&rows, &key("d")).unwrap(),
                expected
            );
            assert_eq!(
                bridge_agreements::all(&rows).unwrap().len(),
                expected.iter().len()
            );
        }
    }

    #[test]
    fn removals_add_up_by_kind_until_they_are_old() {
        use bridge_agreements::Removed::{Configurations, Instances};
        let step = |kind, n_new, time: u64, outcome| {
            let removals = Removals {
                kind,
                n_new,
                time,
                since: time.saturating_sub(10),
                allowed: 3,
            };
            (
                parts::Command::Bridge(Command::Count(removals)),
                parts::Outcome::Bridge(outcome),
            )
        };
        expect(vec![
            step(Configurations, 2, 1, Outcome::Done),
            step(Instances, 3, 1, Outcome::Done),
            step(Configurations, 1, 5, Outcome::Done),
            step(Configurations, 1, 9, Outcome::Refused),
            step(Configurations, 1, 12, Outcome::Done),
            step(Instances, 4, 99, Outcome::Refused),
            step(Instances, 1, 100, Outcome::Refused),
        ]);
    }

    #[test]
    fn a_late_copy_undoes_no_write_from_after_the_end() {
        use parts::Outcome::{Bridge as Of, Configurations as Local};
        let copied = |version| Of(Outcome::Copied(Edited::Published { version }));
        let set = |base, bridge| (parts::Command::Bridge(set(base, bridge, None)), Of(Outcome::Done));
        expect(vec![
            set(0, Some(Bridge::default())),
            (copy(publication("kept")), copied(2)),
            (copy(publication("removed")), copied(3)),
            set(1, None),
            (
                local(removal("removed", ReleaseKey::Formal)),
                Local(Edited::Removed),
            ),
            (local(publication("new")), Local(Edited::Published { version: 6 })),
            (copy(publication("removed")), Of(Outcome::Ended)),
            (copy(removal("new", ReleaseKey::Formal)), Of(Outcome::Ended)),
            (copy(publication("kept")), copied(9)),
        ]);
    }
}
