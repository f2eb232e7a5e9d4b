//! Tests of rules, batches and proposals, as the state machine applies them.

use super::closed::{ClosedProposal, Ending, MAX_CLOSED};
use super::*;
use crate::parts::configurations::rules::{MAX_RULES, Pattern, Reach, Requirement, Rule};
use crate::parts::configurations::{
    self, Action, Attributes, Audience, Authorship, Command as Plain, Condition, Kept, Outcome as Edited,
    Publication, ReleaseKey,
};
use crate::parts::{self, notices};
use crate::tables::{MemoryRows, Tables};

#[derive(Default)]
struct World {
    rows: MemoryRows,
    version: u64,
}

impl World {
    /// The configuration `a` had the texts `1`, `2` and `3` at these versions, and has a rule now.
    fn with_rule(review: bool, rollout: bool) -> World {
        let mut world = World::default();
        for text in ["1", "2", "3"] {
            world.edit(publication("a", text).into());
        }
        world.edit(Plain::SetRule(rule("a*", review, rollout)));
        world
    }

    fn apply(&mut self, command: parts::Command) -> parts::Outcome {
        let mut tables = Tables::new(&mut self.rows, self.version + 1);
        let outcome = command.apply(&mut tables);
        self.version = tables.version();
        outcome
    }

    fn edit(&mut self, command: Plain) -> Edited {
        match self.apply(parts::Command::Configurations(command)) {
            parts::Outcome::Configurations(outcome) => outcome,
            other => panic!("{other:?}"),
        }
    }

    fn run(&mut self, command: Command) -> Outcome {
        match self.apply(parts::Command::Proposals(command)) {
            parts::Outcome::Proposals(outcome) => outcome,
            other => panic!("{other:?}"),
        }
    }

    /// What an edit lacks. It is made if it lacks nothing.
    fn lacks(&mut self, edit: Edit, exempt: impl FnOnce(&mut Exemption)) -> Option<Requirement> {
        let (before, mut exemption) = (self.rows.clone(), Exemption::default());
        exempt(&mut exemption);
        let lacking = match self.edit(Plain::Batch(vec![edit], exemption)) {
            Edited::Forbidden(violation) => Some(violation.requirement),
            _ => None,
        };
        assert_eq!(before == self.rows, lacking.is_some());
        lacking
    }

    /// The same for a command that names a reach.
    fn lacks_at(&mut self, reach: Reach, edit: Edit, exempt: fn(&mut Exemption)) -> Option<Requirement> {
        let mut exemption = Exemption::default();
        exempt(&mut exemption);
        match self.edit(Plain::RuledBatch(vec![(edit, reach)], exemption, Vec::new())) {
            Edited::Forbidden(violation) => Some(violation.requirement),
            _ => None,
        }
    }

    fn undo_lacks(&mut self, edit: Edit) -> Option<Requirement> {
        self.lacks_at(Reach::Listeners, edit, |exemption| exemption.reverts = true)
    }

    fn keep(&mut self, command: Command) -> parts::Outcome {
        self.apply(closed::Command::Keep(command, Reach::Nobody).into())
    }

    fn text(&self, id: u64) -> Option<String> {
        let row = self.rows.get(&[&[11], id.to_be_bytes().as_slice()].concat());
        row.map(|row| String::from_utf8(row.clone()).unwrap())
    }

    /// The ending and the text of a closed proposal.
    fn closed(&self, id: u64) -> (Option<Ending>, Option<String>) {
        let row = self.rows.get(&[&[15], id.to_be_bytes().as_slice()].concat());
        let closed = row.map(|row| ClosedProposal::from_row(row).unwrap());
        (closed.map(|closed| closed.ending), self.text(id))
    }
}

fn removal(name: &str) -> Edit {
    plain(Action::Remove(key(name), ReleaseKey::Formal))
}

fn key(name: &str) -> Key {
    Key {
        namespace: "public".into(),
        group: "G".into(),
        data_id: name.into(),
    }
}

fn user(name: &str) -> Author {
    Author {
        user: Some(name.into()),
        ip: "10.0.0.1".into(),
    }
}

fn rule(pattern: &str, review: bool, rollout: bool) -> Box<Rule> {
    Box::new(Rule {
        pattern: Pattern(key(pattern)),
        review,
        rollout: rollout.then(|| "{}".into()),
        exempt_roles: ["dubbo".into()].into(),
    })
}

fn plain(action: Action) -> Edit {
    Edit::plain(
        action,
        Authorship {
            author: user("ann"),
            time: 7,
            kept: Kept {
                since: 0,
                bytes: 1 << 20,
            },
        },
    )
}

/// Texts with the same first byte have the same MD5.
fn publication_for(name: &str, text: &str, audience: Option<Audience>) -> Edit {
    plain(Action::Publish(Box::new(Publication {
        key: key(name),
        text: text.into(),
        md5: [text.as_bytes()[0]; 16],
        attributes: Attributes::default(),
        audience,
        condition: Condition::None,
    })))
}

fn publication(name: &str, text: &str) -> Edit {
    publication_for(name, text, None)
}

fn on_base(base: u64, edit: Edit) -> Edit {
    Edit {
        base: vec![(ReleaseKey::Formal, base)],
        ..edit
    }
}

fn opening(author: &str, text: &str, replaces: Option<u64>) -> Command {
    let file = ProposedFile {
        key: key("a"),
        base: 3,
        base_md5: Some("md5".into()),
        removes: false,
        details: "{}".into(),
        start: 0,
    };
    let proposal = Proposal {
        files: Vec1::new(file),
        author: user(author),
        maker: None,
        created: 7,
        digest: format!("{author} {text}").into(),
    };
    Command::Open {
        proposal: Box::new(proposal),
        text: text.into(),
        replaces,
    }
}

fn closing(id: u64, by: &str) -> Closing {
    Closing {
        id,
        by: user(by),
        time: 8,
        remark: Some("fine".into()),
    }
}

fn approval(id: u64, by: &str) -> Command {
    Command::Approve(
        closing(id, by),
        Effect::Edits(Vec1::new(on_base(3, publication("a", "4")))),
        Exemption::default(),
    )
}

/// Each command with its outcome, and the rows of rules and proposals.
pub(crate) fn forms() -> Vec<(&'static str, Vec<u8>)> {
    let exemption = Exemption {
        roles: ["r".into()].into(),
        override_reason: Some("why".into()),
        is_copy: true,
        ..Exemption::default()
    };
    let edits = [
        Plain::SetRule(rule("b", false, true)),
        Plain::RemoveRule(Pattern(key("c"))),
        Plain::Batch(vec![publication("b", "1")], exemption),
        publication("b", "2").into(),
    ];
    let proposals = [
        opening("ann", "4", None),
        approval(9, "bob"),
        Command::Dismiss(closing(9, "bob"), Dismissal::Expired),
        opening("ann", "5", None),
    ];
    let (mut world, mut forms) = (World::with_rule(true, false), Vec::new());
    for command in edits
        .map(parts::Command::Configurations)
        .into_iter()
        .chain(proposals.map(parts::Command::Proposals))
    {
        forms.push(("command", postcard::to_vec(&command).unwrap()));
        forms.push(("outcome", postcard::to_vec(&world.apply(command)).unwrap()));
    }
    let own = world
        .rows
        .into_iter()
        .filter(|(key, _)| [3, 10, 11].contains(&key[0]));
    forms.extend(own.map(|(key, value)| ("row", [key, value].concat())));
    forms
}

#[test]
fn a_rule_holds_for_the_commands_of_a_member_that_has_not_seen_it() {
    let mut world = World::with_rule(true, false);
    for edit in [
        publication("a", "4"),
        plain(Action::Remove(key("a"), ReleaseKey::Formal)),
        plain(Action::Promote(key("a"), ReleaseKey::Beta)),
        on_base(3, publication("a", "4")),
    ] {
        std::assert_matches!(world.edit(edit.into()), Edited::Forbidden(_));
    }
}

#[test]
fn a_role_must_be_exempt_from_each_rule_that_matches() {
    let mut world = World::with_rule(true, false);
    let dubbo = |exemption: &mut Exemption| exemption.roles = ["dubbo".into()].into();
    assert_eq!(world.lacks(publication("a", "4"), dubbo), None);
    world.edit(Plain::SetRule(Box::new(Rule {
        exempt_roles: [].into(),
        ..*rule("*", false, true)
    })));
    assert_eq!(
        world.lacks(publication("a", "5"), dubbo),
        Some(Requirement::Rollout)
    );
}

#[test]
fn only_the_content_before_the_last_change_passes_as_a_revert() {
    let mut world = World::with_rule(true, true);
    let reverts = |exemption: &mut Exemption| exemption.reverts = true;
    world.lacks(publication("a", "3"), |exemption| exemption.is_copy = true);
    for text in ["1", "2 with the same MD5", "4"] {
        assert_eq!(
            world.lacks(publication("a", text), reverts),
            Some(Requirement::Review),
            "{text}"
        );
    }
    assert_eq!(
        world.lacks(publication("a", "2"), |_| {}),
        Some(Requirement::Review)
    );
    assert_eq!(world.lacks(publication("a", "2"), reverts), None);
    world.lacks(plain(Action::Remove(key("a"), ReleaseKey::Formal)), |exemption| {
        exemption.is_approved = true
    });
    assert_eq!(world.lacks(publication("a", "2"), reverts), None);
}

#[test]
fn a_rollout_is_asked_of_each_new_content_and_a_removal_is_no_way_around_it() {
    let mut world = World::with_rule(false, true);
    let gray = || publication_for("a", "4", Some(Audience::Addresses("10.0.0.1".into())));
    world.lacks(gray(), |exemption| exemption.is_copy = true);
    for (edit, lacking) in [
        (
            publication("a", "3 with the same MD5"),
            Some(Requirement::Rollout),
        ),
        (gray(), Some(Requirement::Rollout)),
        (
            plain(Action::Promote(key("a"), ReleaseKey::Beta)),
            Some(Requirement::Rollout),
        ),
        (
            plain(Action::Remove(key("a"), ReleaseKey::Formal)),
            Some(Requirement::ReviewOfRemoval),
        ),
        (plain(Action::Remove(key("a"), ReleaseKey::Beta)), None),
        (publication("a", "3"), None),
        (publication("another", "1"), None),
    ] {
        assert_eq!(world.lacks(edit.clone(), |_| {}), lacking, "{edit:?}");
    }
}

#[test]
fn a_batch_is_applied_whole_and_in_order_or_not_at_all() {
    let mut world = World::with_rule(true, false);
    let before = world.rows.clone();
    let batch = |edits: [Edit; 2]| Plain::Batch(edits.into(), Exemption::default());
    let (first, second) = (publication("z", "first"), publication("y", "second"));
    std::assert_matches!(
        world.edit(batch([first.clone(), publication("a", "4")])),
        Edited::Forbidden(_)
    );
    assert_eq!(
        world.edit(batch([first.clone(), on_base(1, second.clone())])),
        Edited::Refused
    );
    assert_eq!(
        world.edit(batch([on_base(1, first.clone()), second.clone()])),
        Edited::Refused
    );
    assert_eq!(world.rows, before);
    assert_eq!(
        world.edit(batch([first, on_base(0, second)])),
        Edited::Published { version: 9 }
    );
    let texts = [8, 9].map(|version| configurations::text(&world.rows, version).unwrap().unwrap());
    assert_eq!(texts, ["first", "second"].map(str::as_bytes));
}

#[test]
fn of_two_proposals_on_one_base_only_one_is_published_and_only_once() {
    let mut world = World::with_rule(true, false);
    assert_eq!(world.run(opening("ann", "4", None)), Outcome::Opened(5));
    assert_eq!(world.run(opening("cat", "4", None)), Outcome::Opened(6));
    std::assert_matches!(world.run(approval(5, "ann")), Outcome::Forbidden(_));
    assert_eq!(world.run(approval(5, "bob")), Outcome::Closed(8));
    assert_eq!(world.run(approval(5, "bob")), Outcome::Missing);
    assert_eq!(world.run(approval(6, "bob")), Outcome::Conflict);
    assert_eq!([5, 6].map(|id| world.text(id)), [None, Some("4".into())]);
    assert_eq!(notices::last_in(&world.rows, 0..u64::MAX, 10).unwrap().len(), 3);
}

#[test]
fn at_a_limit_nothing_is_added_but_all_can_be_replaced() {
    let mut world = World::default();
    for n in 1..=MAX_PER_AUTHOR as u64 {
        assert_eq!(
            world.run(opening("ann", &n.to_string(), None)),
            Outcome::Opened(n)
        );
    }
    assert_eq!(world.run(opening("ann", "more", None)), Outcome::TooMany);
    assert_eq!(world.run(opening("ann", "2", None)), Outcome::Opened(2));
    assert_eq!(world.run(opening("ann", "more", Some(1))), Outcome::Opened(23));
    assert_eq!(world.run(opening("bob", "more", Some(1))), Outcome::Missing);
    assert_eq!(world.run(opening("bob", "more", None)), Outcome::Opened(25));
    for n in (0..MAX_RULES).chain([0]) {
        assert_eq!(
            world.edit(Plain::SetRule(rule(&n.to_string(), true, false))),
            Edited::Done
        );
    }
    assert_eq!(
        world.edit(Plain::SetRule(rule("more", true, false))),
        Edited::Refused
    );
}

#[test]
fn a_rollout_is_asked_of_what_reaches_listeners_whether_it_exists_or_not() {
    use Requirement::{Review, ReviewOfRemoval, Rollout};
    let gray = publication_for("a", "4", Some(Audience::Tag("t".into())));
    for (review, edit, reach, lacking) in [
        (false, publication("a-new", "1"), Reach::Listeners, Some(Rollout)),
        (false, publication("a-new", "1"), Reach::Nobody, None),
        (false, publication("a", "4"), Reach::Listeners, Some(Rollout)),
        (false, publication("a", "4"), Reach::Nobody, None),
        (false, removal("a"), Reach::Listeners, Some(ReviewOfRemoval)),
        (false, removal("a"), Reach::Nobody, None),
        (false, gray, Reach::Nobody, Some(Rollout)),
        (true, publication("a", "4"), Reach::Nobody, Some(Review)),
        (true, removal("a"), Reach::Nobody, Some(ReviewOfRemoval)),
    ] {
        let found = World::with_rule(review, true).lacks_at(reach, edit.clone(), |_| {});
        assert_eq!(found, lacking, "{review} {reach:?} {edit:?}");
    }
}

#[test]
fn undoing_an_undo_is_an_ordinary_change_however_the_undo_has_passed() {
    let ways: [fn(&mut Exemption); 3] = [
        |exemption| exemption.reverts = true,
        |exemption| exemption.override_reason = Some("outage".into()),
        |exemption| exemption.roles = ["dubbo".into()].into(),
    ];
    for way in ways {
        let mut world = World::with_rule(true, true);
        assert!(!configurations::was_undone(&world.rows, &key("a")).unwrap());
        assert_eq!(world.lacks_at(Reach::Listeners, publication("a", "2"), way), None);
        assert!(configurations::was_undone(&world.rows, &key("a")).unwrap());
        assert_eq!(world.undo_lacks(publication("a", "3")), Some(Requirement::Review));
        // A member of 0.2.0 lets this command pass, so all must.
        assert_eq!(
            world.lacks(publication("a", "3"), |exemption| exemption.reverts = true),
            None
        );
    }
}

#[test]
fn a_content_that_was_approved_or_promoted_again_can_be_undone_again() {
    let mut world = World::with_rule(true, false);
    assert_eq!(world.undo_lacks(publication("a", "2")), None);
    let mut approved = publication("a", "3");
    approved.origin.author = user("ann, approved by bob");
    world.lacks(approved, |exemption| exemption.is_approved = true);
    assert_eq!(world.undo_lacks(publication("a", "2")), None);

    let gray = publication_for("a", "3", Some(Audience::Addresses("10.0.0.1".into())));
    for edit in [gray, plain(Action::Promote(key("a"), ReleaseKey::Beta))] {
        world.lacks(edit, |exemption| exemption.is_copy = true);
    }
    assert_eq!(world.undo_lacks(publication("a", "2")), None);
}

#[test]
fn a_creation_can_be_undone_for_a_day_and_a_removal_once() {
    let mut world = World::with_rule(false, true);
    assert_eq!(world.undo_lacks(removal("a")), Some(Requirement::ReviewOfRemoval));
    world.lacks_at(Reach::Nobody, publication("a-new", "1"), |_| {});
    let mut late = removal("a-new");
    late.origin.time += 86_400_000;
    assert_eq!(world.undo_lacks(late), Some(Requirement::ReviewOfRemoval));
    assert_eq!(world.undo_lacks(removal("a-new")), None);
    assert_eq!(
        world.undo_lacks(publication("a-new", "1")),
        Some(Requirement::Rollout)
    );

    world.lacks_at(Reach::Nobody, removal("a"), |_| {});
    assert_eq!(world.undo_lacks(publication("a", "3")), None);
    assert_eq!(world.undo_lacks(removal("a")), Some(Requirement::ReviewOfRemoval));
}

#[test]
fn a_closed_proposal_keeps_its_ending_and_its_text_until_it_is_forgotten() {
    let mut world = World::with_rule(true, true);
    for command in [
        opening("ann", "first", None),
        opening("ann", "4", Some(5)),
        opening("cat", "other", None),
        Command::Dismiss(closing(7, "bob"), Dismissal::Rejected),
        approval(6, "bob"),
        opening("cat", "open", None),
    ] {
        world.keep(command);
    }
    let kept = |ending, text: &str| (Some(ending), Some(text.to_owned()));
    assert_eq!(world.closed(5), kept(Ending::Replaced(6), "first"));
    assert_eq!(world.closed(6), kept(Ending::Applied(9), "4"));
    assert_eq!(
        world.closed(7),
        kept(Ending::Dismissed(Dismissal::Rejected), "other")
    );
    world.apply(closed::Command::Forget(vec![5, 10]).into());
    assert_eq!(world.closed(5), (None, None));
    assert_eq!(world.closed(10), (None, Some("open".into())));
}

#[test]
fn of_too_many_closed_proposals_the_one_goes_that_was_closed_first() {
    let mut world = World::default();
    let withdrawal = |id, time| {
        Command::Dismiss(
            Closing {
                time,
                ..closing(id, "ann")
            },
            Dismissal::Withdrawn,
        )
    };
    for n in 0..=MAX_CLOSED as u64 {
        world.keep(opening("ann", "text", None));
        world.keep(withdrawal(2 * n + 1, if n == 1 { 1 } else { 2 }));
    }
    assert_eq!(
        [1, 3, 5].map(|id| world.closed(id).1.is_some()),
        [true, false, true]
    );
}

#[test]
fn the_commands_that_name_a_reach_have_level_6_and_their_bytes_never_change() {
    let dismissal = Command::Dismiss(closing(5, "b"), Dismissal::Rejected);
    let closing = b"\x05\x01\x01b\x0810.0.0.1\x08\x01\x04fine".as_slice();
    let keep = closed::Command::Keep(dismissal.clone(), Reach::Nobody);
    let edit = postcard::to_vec(&removal("a")).unwrap();
    let batch = Plain::RuledBatch(
        vec![(removal("a"), Reach::Listeners)],
        Exemption::default(),
        Vec::new(),
    );
    let rule = rule("a", false, true);
    let rule_bytes = postcard::to_vec(&rule).unwrap();
    let forms: [(parts::Command, Vec<u8>); 4] = [
        (keep.into(), [&[7, 0, 1], closing, &[0, 1]].concat()),
        (closed::Command::Forget(vec![5]).into(), vec![7, 1, 1, 5]),
        (batch.into(), [&[1, 9, 1], edit.as_slice(), &[0; 8]].concat()),
        (
            Plain::SetEnforcingRule(rule).into(),
            [&[1, 10], rule_bytes.as_slice()].concat(),
        ),
    ];
    for (command, bytes) in forms {
        assert_eq!(postcard::to_vec(&command).unwrap(), bytes);
    }
    let mut world = World::with_rule(true, false);
    world.keep(opening("ann", "4", None));
    let key = |table| [&[table], 5_u64.to_be_bytes().as_slice()].concat();
    let open = world.rows[&key(10)].clone();
    world.keep(dismissal);
    assert_eq!(world.rows[&key(15)], [closing, &[3, 0], &open].concat());
}

/// SF-9
#[test]
fn an_author_opens_no_more_files_than_her_share_but_can_repeat_and_replace() {
    let mut world = World::default();
    let mut open = |author, text, replaces| {
        let command = closed::Command::OpenWithinShare(opening(author, text, replaces), 2);
        world.apply(command.into()) != parts::Outcome::Proposals(Outcome::TooMany)
    };
    assert!(open("ann", "1", None) && open("ann", "2", None));
    assert!(!open("ann", "3", None));
    assert!(open("bob", "3", None) && open("ann", "2", None) && open("ann", "3", Some(1)));
    assert_eq!(world.closed(1), (Some(Ending::Replaced(6)), Some("1".into())));
}

/// SF-9
#[test]
fn the_oldest_texts_of_closed_proposals_go_by_their_size_and_the_endings_stay() {
    let mut world = World::default();
    for (id, text) in (0..).zip(["old", "older", "new", "open"]) {
        world.keep(opening("ann", text, Some(id).filter(|id| *id > 0)));
    }
    let beyond = |world: &World, budget| {
        let sizes = closed::sizes(&world.rows).unwrap();
        Vec::from_iter(
            closed::beyond(&sizes, budget, |size| size.text)
                .iter()
                .map(|size| size.id),
        )
    };
    assert_eq!(
        [11, 10, 7].map(|budget| beyond(&world, budget)),
        [vec![], vec![1], vec![2, 1]]
    );
    world.apply(closed::Command::DropTexts(vec![1, 2, 4]).into());
    assert_eq!(world.closed(2), (Some(Ending::Replaced(3)), None));
    assert_eq!((beyond(&world, 0), world.text(4)), (vec![3], Some("open".into())));
}

#[test]
fn the_oldest_notices_go_by_their_size_unless_webhooks_await_them() {
    let mut world = World::default();
    for number in 0..10 {
        world.keep(opening("ann", &number.to_string(), None));
    }
    let all = |world: &World| notices::last_in(&world.rows, 0..u64::MAX, 100).unwrap();
    let size = world
        .rows
        .values()
        .filter(|row| row.starts_with(b"\x06public"))
        .map(Vec::len)
        .min();
    let (size, before) = (size.unwrap() as u64, all(&world));
    let first_kept = |budget, spared| notices::first_kept(&world.rows, budget, spared).unwrap();
    assert_eq!(first_kept(size * 10, u64::MAX), None);
    assert_eq!(first_kept(0, before[0].0), None);
    assert_eq!(first_kept(0, before[2].0), Some(before[1].0 + 1));
    let command = notices::Command::RemoveBefore(first_kept(size * 5, u64::MAX).unwrap());
    world.apply(command.into());
    assert_eq!(all(&world), before[6..]);
}

#[test]
fn the_commands_about_sizes_have_level_13_and_their_bytes_never_change() {
    let open = opening("ann", "4", None);
    let open_bytes = postcard::to_vec(&open).unwrap();
    let forms: [(parts::Command, Vec<u8>); 3] = [
        (closed::Command::DropTexts(vec![5]).into(), vec![7, 2, 1, 5]),
        (
            closed::Command::OpenWithinShare(open, 9).into(),
            [&[7, 3], open_bytes.as_slice(), &[9]].concat(),
        ),
        (notices::Command::RemoveBefore(5).into(), vec![14, 0, 5]),
    ];
    for (command, bytes) in forms {
        assert_eq!(
            (command.level(), postcard::to_vec(&command).unwrap()),
            (13, bytes)
        );
    }
}
