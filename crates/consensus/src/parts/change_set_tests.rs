//! Tests of the commands about several files, as the state machine applies them.

use vec1::{Vec1, vec1};

use super::configurations::rules::{Exemption, Reach};
use super::configurations::{
    self, Action, Attributes, Audience, Author, Authorship, Condition, Edit, Kept, Key, Publication,
    ReleaseKey, change_sets,
};
use super::notices::NoticeKind;
use super::proposals::{self, Closing, Effect, Proposal, ProposedFile};
use super::rollouts::{self, Report, RowName, Start, Update};
use super::table_numbers::{
    CHANGE_SETS, CLOSED_PROPOSALS, NOTICES, OPEN_ROLLOUT_OF, PROPOSALS, ROLLOUTS_OF_SETS,
};
use super::{Command, Outcome};
use crate::tables::{MemoryRows, Tables};

/// The rows, and the number of the last write.
#[derive(Default)]
struct Store(MemoryRows, u64);

impl Store {
    /// Has `a` and `b` in the versions 1 and 2.
    fn with_set() -> Self {
        let mut store = Store::default();
        store.write(set([edit("a", 0, None), edit("b", 0, None)]));
        store
    }

    /// Applies the command as a member that has read it from the log.
    fn write(&mut self, command: Command) -> Outcome {
        let read: Command = postcard::from_bytes(&postcard::to_vec(&command).unwrap()).unwrap();
        assert_eq!(read, command);
        let mut tables = Tables::new(&mut self.0, self.1 + 1);
        let outcome = read.apply(&mut tables);
        self.1 = tables.version();
        outcome
    }

    fn changes_nothing(&mut self, command: Command) -> bool {
        let before = self.0.clone();
        self.write(command);
        self.0 == before
    }
}

fn key(name: &str) -> Key {
    Key {
        namespace: "n".into(),
        group: "g".into(),
        data_id: name.into(),
    }
}

fn origin(time: u64) -> Authorship {
    Authorship {
        author: Author::default(),
        time,
        kept: Kept {
            since: time,
            bytes: u64::MAX,
        },
    }
}

fn on_base(action: Action, base: u64) -> Edit {
    Edit {
        base: vec![(ReleaseKey::Formal, base)],
        ..Edit::plain(action, origin(5))
    }
}

fn edit(name: &str, base: u64, addresses: Option<&str>) -> Edit {
    let publication = Publication {
        key: key(name),
        text: name.into(),
        md5: [1; 16],
        attributes: Attributes::default(),
        audience: addresses.map(|addresses| Audience::Addresses(addresses.into())),
        condition: Condition::None,
    };
    on_base(Action::Publish(Box::new(publication)), base)
}

fn removal(name: &str, base: u64) -> Edit {
    on_base(Action::Remove(key(name), ReleaseKey::Formal), base)
}

fn set(edits: impl IntoIterator<Item = Edit>) -> Command {
    let edits = edits.into_iter().map(|edit| (edit, Reach::Listeners));
    configurations::Command::change_set(edits.collect(), Exemption::default()).into()
}

fn kept(command: proposals::Command) -> Command {
    proposals::ClosedCommand::Keep(command, Reach::Listeners).into()
}

fn opening() -> Command {
    let file = |name, base, start| ProposedFile {
        key: key(name),
        base,
        base_md5: None,
        removes: false,
        details: "{}".into(),
        start,
    };
    let proposal = Proposal {
        files: vec1![file("a", 1, 0), file("b", 2, 1)],
        author: Author::default(),
        maker: None,
        created: 5,
        digest: "d".into(),
    };
    kept(proposals::Command::Open {
        proposal: Box::new(proposal),
        text: "ab".into(),
        replaces: None,
    })
}

fn approval(id: u64, effect: Effect) -> Command {
    let closing = Closing {
        id,
        by: Author::default(),
        time: 6,
        remark: None,
    };
    kept(proposals::Command::Approve(closing, effect, Exemption::default()))
}

fn start(edits: Vec1<Edit>) -> Box<Start> {
    let report = Report {
        kind: NoticeKind::RolloutAdvanced,
        reason: "r".into(),
        details: "{}".into(),
    };
    Box::new(Start {
        edits,
        state: "s".into(),
        report,
    })
}

fn rollout(edits: Vec1<Edit>) -> Command {
    rollouts::Command::Start(start(edits), Exemption::default()).into()
}

fn update(name: &str, revision: u64, effect: rollouts::Effect) -> Command {
    let update = Update {
        key: key(name),
        revision,
        state: "t".into(),
        effect,
        report: None,
        origin: origin(5),
    };
    rollouts::Command::Update(Box::new(update)).into()
}

/// Each command about several files with its outcome, and the rows that only such commands write.
pub(crate) fn forms() -> Vec<(&'static str, Vec<u8>)> {
    let (mut store, mut forms) = (Store::default(), Vec::new());
    let in_steps = || vec1![edit("a", 4, Some("x")), removal("b", 5)];
    for command in [
        set([edit("a", 0, None), edit("b", 0, None)]),
        opening(),
        approval(3, Effect::Edits(vec1![edit("a", 1, None), edit("b", 2, None)])),
        opening(),
        rollout(in_steps()),
        approval(6, Effect::Rollout(start(in_steps()))),
        rollouts::Command::Forget(RowName::Set(7), 7).into(),
    ] {
        forms.push(("command", postcard::to_vec(&command).unwrap()));
        forms.push(("outcome", postcard::to_vec(&store.write(command)).unwrap()));
    }
    let tables = [
        CHANGE_SETS,
        PROPOSALS,
        CLOSED_PROPOSALS,
        NOTICES,
        ROLLOUTS_OF_SETS,
        OPEN_ROLLOUT_OF,
    ];
    let own = store
        .0
        .into_iter()
        .filter(|(key, _)| tables.iter().any(|table| table.0 == key[0]));
    forms.extend(own.map(|(key, value)| ("row", [key, value].concat())));
    forms
}

#[test]
fn one_file_on_another_version_keeps_all_from_changing() {
    let mut store = Store::with_set();
    store.write(opening());
    for [a, b] in [[1, 9], [9, 2]] {
        let edits = vec1![edit("a", a, None), removal("b", b)];
        assert!(store.changes_nothing(set(edits.clone())));
        assert!(store.changes_nothing(approval(3, Effect::Edits(edits))));
        assert!(store.changes_nothing(rollout(vec1![edit("a", a, Some("x")), removal("b", b)])));
    }
    assert!(store.changes_nothing(approval(3, Effect::Edits(vec1![edit("a", 1, None)]))));
    assert!(!store.changes_nothing(approval(
        3,
        Effect::Edits(vec1![edit("a", 1, None), edit("b", 2, None)])
    )));
}

#[test]
fn a_set_of_one_file_has_no_row_and_that_of_several_goes_after_its_history() {
    let mut store = Store::with_set();
    let later = |name, base| Edit {
        origin: origin(9),
        ..edit(name, base, None)
    };
    let single = set([later("a", 1)]);
    store.write(single);
    let versions =
        |store: &Store| [1, 2, 3, 5].map(|version| change_sets::versions(&store.0, version).unwrap());
    assert_eq!(versions(&store), [1..3, 1..3, 3..4, 5..6]);
    store.write(set([later("a", 3), later("b", 2)]));
    assert_eq!(versions(&store), [1..2, 2..3, 3..4, 4..6]);
}

#[test]
fn a_file_that_waits_for_its_removal_has_no_other_rollout_and_the_promotion_is_one_set() {
    let mut store = Store::with_set();
    store.write(rollout(vec1![removal("b", 2), edit("a", 1, Some("x"))]));
    assert!(store.changes_nothing(rollout(vec1![edit("b", 2, Some("x"))])));
    assert!(store.changes_nothing(set([edit("b", 2, Some("x"))])));
    assert_eq!(
        [3, 4].map(|id| rollouts::has_made(&store.0, &key("a"), id).unwrap()),
        [false, true]
    );
    let first = store.1 + 1;
    store.write(update("b", 3, rollouts::Effect::Promote));
    assert_eq!(change_sets::versions(&store.0, first).unwrap(), first..first + 2);
    assert!(!rollouts::is_open(&store.0, &key("b")).unwrap());
    assert!(!store.changes_nothing(set([edit("a", first + 1, None), edit("b", 0, None)])));
}

/// SF-9
#[test]
fn a_set_with_a_removal_adds_data_if_its_new_contents_are_larger_than_those_that_go() {
    let store = Store::with_set();
    let adds_data = |edits: Vec<Edit>| {
        let command = set(edits);
        assert!(command.adds_data());
        command
            .as_exchange()
            .is_none_or(|it| it.adds_data(&store.0).unwrap())
    };
    assert!(adds_data(vec![
        edit("large", 0, None),
        removal("a", 1),
        removal("b", 2)
    ]));
    assert!(adds_data(vec![edit("c", 0, None), removal("missing", 0)]));
    assert!(adds_data(vec![edit("a", 1, None), edit("b", 2, None)]));
    assert!(!adds_data(vec![edit("a", 1, None), removal("b", 2)]));
    assert!(!set([removal("a", 1), removal("b", 2)]).adds_data());
}

#[test]
fn the_proposal_behind_a_rollout_is_not_dropped_for_its_size_while_that_is_open() {
    let mut store = Store::with_set();
    store.write(opening());
    let in_steps = vec1![edit("a", 1, Some("x")), edit("b", 2, Some("x"))];
    store.write(approval(3, Effect::Rollout(start(in_steps))));
    let n_droppable = |store: &Store| proposals::closed::sizes(&store.0).unwrap().len();
    assert_eq!(n_droppable(&store), 0);
    store.write(update("a", 4, rollouts::Effect::Promote));
    assert_eq!(n_droppable(&store), 1);
}
