//! Tests of the commands about rollouts.

use super::*;
use crate::parts::configurations::{
    self as configs, Action, Audience, Condition, Kept, Publication, ReleaseKey,
};
use crate::parts::{self, notices};
use crate::tables::{MemoryRows, Tables};

fn key() -> Key {
    Key {
        namespace: "n".into(),
        group: "g".into(),
        data_id: "d".into(),
    }
}

fn origin() -> Authorship {
    Authorship {
        author: Author::default(),
        time: 5,
        kept: Kept {
            since: 0,
            bytes: 1 << 20,
        },
    }
}

fn publish(text: u8, addresses: Option<&str>) -> Action {
    Action::Publish(Box::new(Publication {
        key: key(),
        text: vec![text],
        md5: [text; 16],
        attributes: configs::Attributes::default(),
        audience: addresses.map(|addresses| Audience::Addresses(addresses.into())),
        condition: Condition::None,
    }))
}

fn edit(action: Action, base: u64) -> Edit {
    Edit {
        action,
        base: vec![(ReleaseKey::Formal, base)],
        note: None,
        origin: origin(),
    }
}

fn ordinary(action: Action, base: u64) -> parts::Command {
    parts::Command::Configurations(configs::Command::Edit(Box::new(edit(action, base))))
}

fn report() -> Report {
    Report {
        kind: NoticeKind::RolloutAdvanced,
        reason: "r".into(),
        details: "{}".into(),
    }
}

fn start(base: u64) -> parts::Command {
    let edit = edit(publish(2, Some("a")), base);
    parts::Command::Rollouts(Command::Start(
        Box::new(Start {
            edits: Vec1::new(edit),
            state: "s".into(),
            report: report(),
        }),
        Exemption::default(),
    ))
}

fn update(revision: u64, effect: Effect) -> parts::Command {
    let update = Update {
        key: key(),
        revision,
        state: "t".into(),
        effect,
        report: Some(report()),
        origin: origin(),
    };
    parts::Command::Rollouts(Command::Update(Box::new(update)))
}

fn forget(revision: u64) -> parts::Command {
    parts::Command::Rollouts(Command::Forget(RowName::File(key()), revision))
}

const CONFLICT: parts::Outcome = parts::Outcome::Rollouts(Outcome::Conflict);

/// The rows, and the number of the last write.
#[derive(Default)]
struct Store(MemoryRows, u64);

impl Store {
    /// Has the content 1 in version 1, and a rollout of the content 2 in revision 2.
    fn rolling() -> Self {
        let mut store = Store::default();
        store.write(ordinary(publish(1, None), 0));
        store.write(start(1));
        store
    }

    fn write(&mut self, command: parts::Command) -> parts::Outcome {
        self.1 += 1;
        command.apply(&mut Tables::new(&mut self.0, self.1))
    }

    /// The contents of all releases, the formal one first.
    fn contents(&mut self) -> Vec<u8> {
        let releases = configs::releases(&mut Tables::new(&mut self.0, 0), &key());
        releases
            .iter()
            .flat_map(|(_, release)| configs::text(&self.0, release.version).unwrap().unwrap())
            .collect()
    }

    fn rollout(&mut self) -> Option<Rollout> {
        apply::find(&mut Tables::new(&mut self.0, 0), &key())
    }
}

/// The commands with their outcomes, and the rows that they leave.
pub(crate) fn forms() -> Vec<(&'static str, Vec<u8>)> {
    let (mut store, mut forms) = (Store::rolling(), Vec::new());
    store.write(ordinary(publish(3, None), 1));
    let effects = [
        Effect::None,
        Effect::Widen("b".into()),
        Effect::Promote,
        Effect::Withdraw,
    ];
    for command in effects
        .map(|effect| update(3, effect))
        .into_iter()
        .chain([start(1), forget(1)])
    {
        forms.push(("command", postcard::to_vec(&command).unwrap()));
        forms.push(("outcome", postcard::to_vec(&store.write(command)).unwrap()));
    }
    let own = store.0.split_off(&vec![parts::table_numbers::ROLLOUTS.0]);
    forms.extend(own.into_iter().map(|(key, value)| ("row", [key, value].concat())));
    forms
}

#[test]
fn of_two_decisions_about_one_revision_only_the_first_counts() {
    for (first, second, content) in [
        (Effect::Promote, Effect::Withdraw, 2),
        (Effect::Withdraw, Effect::Promote, 1),
    ] {
        let mut store = Store::rolling();
        store.write(update(2, Effect::Widen("a,b".into())));
        assert_eq!(store.write(update(2, second.clone())), CONFLICT);
        assert_eq!(store.write(forget(3)), CONFLICT);
        assert_eq!(store.contents(), [1, 2]);
        store.write(update(3, first));
        assert_eq!(store.write(update(6, second)), CONFLICT);
        assert_eq!(store.contents(), [content]);
        store.write(forget(6));
        assert_eq!(store.rollout(), None);
    }
}

#[test]
fn a_rollout_needs_its_base_and_has_the_only_gray_release() {
    assert_eq!(Store::default().write(start(1)), CONFLICT);
    let mut store = Store::rolling();
    assert_eq!(store.write(start(1)), CONFLICT);
    store.write(ordinary(publish(3, Some("b")), 1));
    store.write(ordinary(Action::Promote(key(), ReleaseKey::Beta), 1));
    store.write(ordinary(publish(3, None), 9));
    assert_eq!(store.contents(), [1, 2]);
    store.write(update(2, Effect::Withdraw));
    assert_eq!(store.write(start(9)), CONFLICT);
    assert_eq!(store.contents(), [1]);
}

#[test]
fn a_new_configuration_is_absent_after_a_withdrawal_and_there_after_a_promotion() {
    for (end, left) in [
        (update(1, Effect::Withdraw), vec![]),
        (update(1, Effect::Promote), vec![2]),
        (ordinary(publish(3, None), 0), vec![3]),
    ] {
        let mut store = Store::default();
        store.write(start(0));
        assert_eq!(store.write(start(0)), CONFLICT);
        store.write(end);
        assert_eq!(store.contents(), left);
        assert!(!store.rollout().unwrap().is_gray);
    }
}

#[test]
fn an_ordinary_write_ends_the_rollout_and_says_so() {
    for (action, supersedes, left) in [
        (publish(3, None), true, vec![3]),
        (Action::Remove(key(), ReleaseKey::Formal), true, vec![]),
        (Action::Remove(key(), ReleaseKey::Beta), false, vec![1]),
    ] {
        let mut store = Store::rolling();
        store.write(ordinary(action, 1));
        assert_eq!(store.write(update(3, Effect::Promote)), CONFLICT);
        assert_eq!(store.contents(), left);
        assert_eq!(
            store.rollout().unwrap().interruption.unwrap().supersedes,
            supersedes
        );
        assert_eq!(
            notices::last_in(&store.0, 0..u64::MAX, 1).unwrap()[0].1.kind,
            NoticeKind::RolloutStopped
        );
    }
}

#[test]
fn the_text_of_a_rollout_outlasts_each_end_and_later_gray_releases() {
    for end in [
        update(3, Effect::None),
        update(3, Effect::Withdraw),
        update(3, Effect::Promote),
        ordinary(publish(3, None), 1),
        ordinary(Action::Remove(key(), ReleaseKey::Formal), 1),
    ] {
        let mut store = Store::rolling();
        store.write(update(2, Effect::Widen("a,b".into())));
        store.write(end);
        store.write(ordinary(publish(9, Some("c")), 1));
        assert_eq!(text(&store.0, &key(), 2).unwrap().unwrap(), [2]);
        assert_eq!(text(&store.0, &key(), 1).unwrap(), None);
    }
}

#[test]
fn only_the_newest_notices_are_kept() {
    let mut store = Store::rolling();
    for revision in 2..2 + notices::MAX_NOTICES {
        store.write(update(revision, Effect::None));
    }
    let kept = notices::last_in(&store.0, 0..u64::MAX, usize::MAX).unwrap();
    assert_eq!(
        (kept.len() as u64, kept[0].0),
        (notices::MAX_NOTICES, configs::first_number(3))
    );
}

#[test]
fn of_a_rollout_and_a_bridge_the_second_is_refused() {
    use parts::bridge::{Command as Bridge, Outcome as Bridged};
    // Whoever starts a bridge has seen version 1, and no gray release.
    let bridge = parts::Command::Bridge(Bridge::Set {
        base: 0,
        bridge: Some(Box::default()),
        compared: Some(1),
    });
    let refused = Store::rolling().write(bridge.clone());
    assert_eq!(refused, parts::Outcome::Bridge(Bridged::Outdated));

    let mut store = Store::default();
    store.write(ordinary(publish(1, None), 0));
    assert_eq!(store.write(bridge), parts::Outcome::Bridge(Bridged::Done));
    assert_eq!(store.write(start(1)), parts::Outcome::Bridge(Bridged::Running));
}
