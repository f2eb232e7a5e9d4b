//! Tests of the commands about configurations.

use super::*;
use crate::parts::{self, table_numbers};
use crate::tables::{MemoryRows, RowChange, Tables};

const KEPT: Kept = Kept {
    since: 0,
    bytes: 1 << 20,
};

struct World {
    rows: MemoryRows,
    version: u64,
    changes: Vec<RowChange>,
}

impl World {
    fn new() -> World {
        World {
            rows: MemoryRows::new(),
            version: 0,
            changes: Vec::new(),
        }
    }

    fn run(&mut self, command: Command) -> Outcome {
        self.version += 1;
        let mut tables = Tables::new(&mut self.rows, self.version);
        let parts::Outcome::Configurations(outcome) =
            parts::Command::Configurations(command).apply(&mut tables)
        else {
            panic!("an outcome of another part");
        };
        self.changes = tables.finish().unwrap();
        outcome
    }

    fn publish(&mut self, text: &str, edit: impl FnOnce(&mut Publication)) -> Outcome {
        let time = self.version + 1;
        self.publish_at(text, time, KEPT, edit)
    }

    fn publish_at(
        &mut self,
        text: &str,
        time: u64,
        kept: Kept,
        edit: impl FnOnce(&mut Publication),
    ) -> Outcome {
        let mut publication = Publication {
            key: key("a"),
            text: text.into(),
            md5: md5(text),
            attributes: Attributes::default(),
            audience: None,
            condition: Condition::None,
        };
        edit(&mut publication);
        self.run(Command::Publish(Box::new(publication), origin(time, kept)))
    }

    /// What a reader learns from all rows, as `which=text`.
    fn seen(&self) -> Vec<String> {
        let told = self.rows.iter().filter_map(|(row, value)| {
            let (table, row) = row.split_first()?;
            parts::Change::read(&RowChange {
                table: crate::tables::Table(*table),
                key: row.to_vec(),
                value: Some(value.clone()),
            })
        });
        told.filter_map(|change| match change {
            parts::Change::Configuration(Change::Release { which, now, .. }) => {
                let text = text(&self.rows, now?.version).unwrap()?;
                Some(format!("{which:?}={}", String::from_utf8(text).unwrap()))
            }
            _ => None,
        })
        .collect()
    }

    /// The history of a configuration, the newest first, as `what=text`.
    fn history(&self, name: &str) -> Vec<String> {
        let numbers = entries(&self.rows, &key(name)).unwrap();
        let entries = numbers
            .into_iter()
            .map(|number| entry(&self.rows, number).unwrap().unwrap());
        entries
            .map(|entry| {
                let text = text(&self.rows, entry.release.version).unwrap().unwrap();
                format!("{:?}={}", entry.what, String::from_utf8(text).unwrap())
            })
            .collect()
    }

    fn n_rows(&self, table: crate::tables::Table) -> usize {
        self.rows.keys().filter(|row| row[0] == table.0).count()
    }
}

fn key(name: &str) -> Key {
    Key {
        namespace: "public".into(),
        group: "g".into(),
        data_id: name.into(),
    }
}

/// Any function of the text will do here.
fn md5(text: &str) -> [u8; 16] {
    let mut bytes = [0; 16];
    bytes[..8].copy_from_slice(&xxhash_rust::xxh3::xxh3_64(text.as_bytes()).to_be_bytes());
    bytes
}

fn origin(time: u64, kept: Kept) -> Authorship {
    Authorship {
        author: Author::default(),
        time,
        kept,
    }
}

fn beta(publication: &mut Publication) {
    publication.audience = Some(Audience::Addresses("10.0.0.1".into()));
}

#[test]
fn a_condition_is_compared_with_the_present_text() {
    let mut world = World::new();
    let with = |condition: Condition| move |p: &mut Publication| p.condition = condition;
    let of = |text: &str| Condition::Md5(hex(&md5(text)));
    assert_eq!(
        world.publish("1", with(of("x"))),
        Outcome::Published { version: 1 }
    );
    assert_eq!(world.publish("2", with(of("x"))), Outcome::Refused);
    assert_eq!(world.changes, []);
    assert_eq!(
        world.publish("2", with(of("1"))),
        Outcome::Published { version: 3 }
    );
    assert_eq!(
        world.publish("3", with(of("1"))),
        Outcome::Refused,
        "one of two writers wins"
    );
    assert_eq!(world.publish("3", with(Condition::Absent)), Outcome::Refused);
    assert_eq!(world.seen(), ["Formal=2"]);
}

#[test]
fn the_history_has_the_text_before_each_change_and_after_each_creation() {
    let mut world = World::new();
    for text in ["1", "2", "2", "3"] {
        world.publish(text, |_| {});
    }
    world.run(Command::Remove(key("a"), ReleaseKey::Formal, origin(9, KEPT)));
    world.publish("4", |_| {});
    world.publish("other", |p| p.key = key("ab"));
    assert_eq!(
        world.history("a"),
        [
            "Created=4",
            "Removed=3",
            "Changed=2",
            "Changed=2",
            "Changed=1",
            "Created=1"
        ]
    );
    assert_eq!(world.history("ab"), ["Created=other"]);
    assert_eq!(world.history("b"), [""; 0]);
}

#[test]
fn long_attributes_count_in_the_size_of_the_history() {
    let mut world = World::new();
    let kept = Kept {
        since: 0,
        bytes: 100_000,
    };
    for time in 0..10 {
        world.publish_at("1", time, kept, |p| {
            p.attributes.schema = Some("s".repeat(30_000).into())
        });
    }
    assert_eq!(world.history("a").len(), 3);
}

#[test]
fn old_entries_go_with_their_texts_and_present_texts_stay() {
    let mut world = World::new();
    for time in 0..20 {
        world.publish_at(&time.to_string(), time, KEPT, |_| {});
    }
    assert_eq!(world.n_rows(table_numbers::CONFIGURATION_TEXTS), 20);
    let by_age = Kept {
        since: 15,
        bytes: u64::MAX,
    };
    // One change removes some of the old entries only.
    for time in 20..22 {
        world.publish_at(&time.to_string(), time, by_age, |_| {});
    }
    assert_eq!(world.history("a").last().unwrap(), "Changed=14");
    let n_texts = world.history("a").len() + 1;
    assert_eq!(world.n_rows(table_numbers::CONFIGURATION_TEXTS), n_texts);
    assert_eq!(world.n_rows(table_numbers::CONFIGURATION_HISTORY_OF), n_texts - 1);
    let nothing = Kept { since: 0, bytes: 0 };
    world.publish_at("last", 22, nothing, |_| {});
    assert_eq!(world.history("a"), [""; 0]);
    assert_eq!(world.seen(), ["Formal=last"]);
    assert_eq!(world.n_rows(table_numbers::CONFIGURATION_TEXTS), 1);
}

#[test]
fn application_and_tags_stay_when_a_change_does_not_mention_them() {
    let mut world = World::new();
    world.publish("1", |p| {
        p.attributes = Attributes {
            app: Some("shop".into()),
            tags: Some("t1,t2".into()),
            kind: Some("json".into()),
            description: Some("d".into()),
            ..Attributes::default()
        };
    });
    world.publish("2", |p| p.attributes.tags = Some("".into()));
    let row = world.rows.get(&crate::tables::full_key(
        table_numbers::CONFIGURATIONS,
        &publish::row_key(&key("a"), &ReleaseKey::Formal),
    ));
    let release: Release = postcard::from_bytes(row.unwrap()).unwrap();
    let expected = Attributes {
        app: Some("shop".into()),
        tags: Some("".into()),
        ..Attributes::default()
    };
    assert_eq!(release.attributes, expected);
    assert_eq!(
        (release.id, release.version, release.created, release.modified),
        (1, 2, 1, 2)
    );
}

#[test]
fn a_gray_release_is_promoted_or_ends_with_its_configuration() {
    let mut world = World::new();
    world.publish("formal", |_| {});
    world.publish("beta", beta);
    world.publish("blue", |p| p.audience = Some(Audience::Tag("blue".into())));
    assert_eq!(world.seen(), ["Formal=formal", "Beta=beta", "Tag(\"blue\")=blue"]);
    let promote = |which| Command::Promote(key("a"), which, origin(9, KEPT));
    assert_eq!(
        world.run(promote(ReleaseKey::Tag("red".into()))),
        Outcome::Missing
    );
    assert_eq!(world.run(promote(ReleaseKey::Formal)), Outcome::Missing);
    assert_eq!(
        world.run(promote(ReleaseKey::Beta)),
        Outcome::Published { version: 6 }
    );
    assert_eq!(world.seen(), ["Formal=beta", "Tag(\"blue\")=blue"]);
    let remove = || Command::Remove(key("a"), ReleaseKey::Formal, origin(10, KEPT));
    assert_eq!(world.run(remove()), Outcome::Removed);
    assert_eq!(world.run(remove()), Outcome::Missing);
    assert_eq!(world.seen(), [""; 0]);
    assert_eq!(world.history("a").len(), 7);
}

impl World {
    fn edit(&mut self, action: Action, base: &[(ReleaseKey, u64)]) -> Outcome {
        self.run(Command::Edit(Box::new(Edit {
            action,
            base: base.to_vec(),
            note: Some(format!("note {}", self.version + 1).into()),
            origin: origin(1, KEPT),
        })))
    }

    fn edit_text(&mut self, text: &str, base: u64) -> Outcome {
        let publication = Publication {
            key: key("a"),
            text: text.into(),
            md5: md5(text),
            attributes: Attributes::default(),
            audience: None,
            condition: Condition::None,
        };
        self.edit(
            Action::Publish(Box::new(publication)),
            &[(ReleaseKey::Formal, base)],
        )
    }
}

#[test]
fn a_base_version_notices_attributes_removal_and_creation() {
    let mut world = World::new();
    assert_eq!(world.edit_text("one", 0), Outcome::Published { version: 1 });
    world.publish("one", |same| same.attributes.description = Some("new".into()));
    for old in [0, 1] {
        assert_eq!(world.edit_text("two", old), Outcome::Refused);
    }
    let remove = Action::Remove(key("a"), ReleaseKey::Formal);
    assert_eq!(
        world.edit(remove.clone(), &[(ReleaseKey::Formal, 1)]),
        Outcome::Refused
    );
    assert_eq!(world.edit(remove, &[(ReleaseKey::Formal, 2)]), Outcome::Removed);
    assert_eq!(world.edit_text("two", 2), Outcome::Refused);
    world.publish("one", |_| {});
    assert_eq!(world.edit_text("two", 2), Outcome::Refused);
    assert_eq!(world.changes, []);
    assert_eq!(world.edit_text("two", 8), Outcome::Published { version: 10 });
}

#[test]
fn a_promotion_needs_both_versions_and_tells_its_note() {
    let mut world = World::new();
    world.publish("one", |_| {});
    world.publish("gray", beta);
    for (formal, gray, outcome) in [
        (1, 1, Outcome::Refused),
        (0, 2, Outcome::Refused),
        (1, 2, Outcome::Published { version: 5 }),
    ] {
        let base = [(ReleaseKey::Formal, formal), (ReleaseKey::Beta, gray)];
        assert_eq!(
            world.edit(Action::Promote(key("a"), ReleaseKey::Beta), &base),
            outcome
        );
    }
    let told = world
        .changes
        .iter()
        .filter_map(|row| match parts::Change::read(row)? {
            parts::Change::Configuration(Change::Recorded(told)) => {
                Some((told.version, told.entry.what, told.note))
            }
            _ => None,
        });
    let note = Some(SmolStr::new("note 5"));
    assert_eq!(
        told.collect::<Vec<_>>(),
        [
            (5, ChangeKind::Changed, note.clone()),
            (5, ChangeKind::Removed, note.clone())
        ]
    );
    let mut older = Vec::new();
    recorded_before(&world.rows, first_number(5) + 1, |_, recorded| {
        older.push((recorded.version, recorded.note));
        std::ops::ControlFlow::Continue(())
    })
    .unwrap();
    assert_eq!(older, [(5, note), (2, None), (1, None)]);
}

#[test]
fn a_note_goes_with_its_entry_and_leaves_no_bytes_behind() {
    let (mut noted, mut plain) = (World::new(), World::new());
    noted.edit_text("one", 0);
    plain.publish_at("one", 1, KEPT, |_| {});
    assert_ne!(noted.rows, plain.rows);
    for world in [&mut noted, &mut plain] {
        world.publish_at("two", 9, Kept { since: 5, ..KEPT }, |_| {});
    }
    assert_eq!(noted.rows, plain.rows);
}

#[test]
fn the_history_is_read_forward_in_batches_with_the_md5_after_each_change() {
    let mut world = World::new();
    let texts: Vec<_> = (1..=300).map(|number| number.to_string()).collect();
    for text in &texts {
        world.publish(text, |_| {});
        world.version += 2; // Writes of other parts.
    }
    let (mut next, mut found) = (0, Vec::new());
    loop {
        let batch = recorded_in(&world.rows, next..first_number(world.version), 100).unwrap();
        let Some((last, _)) = batch.last() else { break };
        assert_eq!(batch.len(), 100);
        next = last + 1;
        let md5s = batch
            .iter()
            .map(|(number, recorded)| md5_after(&world.rows, *number, recorded));
        found.extend(md5s.map(Result::unwrap));
    }
    assert_eq!(found, Vec::from_iter(texts.iter().map(|text| Some(md5(text)))));
}

impl World {
    fn publish_often(&mut self, name: &str, n_times: usize) {
        for number in 0..n_times {
            self.publish(&number.to_string(), |it| it.key = key(name));
        }
    }

    fn evict_to(&mut self, budget: u64) {
        let command = Command::Evict(eviction::plan(&self.rows, budget, u64::MAX).unwrap());
        self.run(command.clone());
        assert!(eviction::history_bytes(&self.rows).unwrap() <= budget);
        self.run(command);
        assert_eq!(self.changes, [], "two members may have the same plan");
    }
}

#[test]
fn a_late_mark_of_a_missing_name_changes_nothing_and_marks_keep_their_bytes() {
    use marks::Mark::{Had, Missing};
    let mut world = World::new();
    world.publish("text", |it| it.key = key("there"));
    for (name, mark, is_set) in [
        ("there", Missing(1), false),
        ("a", Missing(1), true),
        ("a", Missing(2), false),
        ("a", Had, true),
        ("a", Missing(3), false),
    ] {
        world.run(Command::Mark(vec![(key(name), mark)]));
        let told = Vec::from_iter(world.changes.iter().filter_map(Change::read));
        assert_eq!(
            told,
            Vec::from_iter(is_set.then(|| Change::Marked(key(name), mark)))
        );
    }
    let command = parts::Command::from(Command::Mark(vec![(key("b"), Missing(7))]));
    let name = postcard::to_vec(&key("b")).unwrap();
    let bytes = postcard::to_vec(&command).unwrap();
    assert_eq!(bytes, [&[1, 12, 1], &name[..], &[0, 7]].concat());
    world.run(Command::Mark(vec![(key("b"), Missing(7))]));
    assert_eq!(world.changes[0].key, [b"mark", &name[..]].concat());
    assert_eq!(world.changes[0].value, Some(vec![0, 7]));
}

#[test]
fn the_configurations_with_the_most_entries_give_way_first() {
    let mut world = World::new();
    for (name, n_times) in [("quiet", 2), ("lively", 30), ("busy", 200)] {
        world.publish_often(name, n_times);
    }
    let lengths = |world: &World| ["quiet", "lively", "busy"].map(|name| world.history(name).len());
    world.evict_to(eviction::history_bytes(&world.rows).unwrap());
    assert_eq!(lengths(&world), [2, 30, 200]);
    world.evict_to(100 * 260);
    assert_eq!(lengths(&world), [2, 30, 58]);
    world.evict_to(10 * 260);
    assert_eq!(lengths(&world), [2, 3, 4]);
    assert_eq!(
        world.history("lively"),
        ["Changed=28", "Changed=27", "Changed=26"]
    );
    world.evict_to(0);
    assert_eq!(world.n_rows(table_numbers::CONFIGURATION_HISTORY_OF), 0);
    assert_eq!(world.n_rows(table_numbers::CONFIGURATION_TEXTS), 3);
    assert_eq!(world.seen().len(), 3);
}

#[test]
fn up_to_ten_entries_of_the_last_change_outlast_older_ones_of_others() {
    for (n_repeats, n_kept) in [(0, 2), (8, 10), (9, 1)] {
        let mut world = World::new();
        (0..100).for_each(|name| world.publish_often(&name.to_string(), 1));
        world.publish("good", |_| {});
        world.publish("bad", beta);
        world.run(Command::Promote(key("a"), ReleaseKey::Beta, origin(1, KEPT)));
        for _ in 0..n_repeats {
            world.publish("bad", |_| {});
        }
        (100..120).for_each(|name| world.publish_often(&name.to_string(), 1));
        world.evict_to(100 * 256);
        let history = world.history("a");
        assert_eq!(history.len(), n_kept, "{history:?}");
        assert_eq!(history[n_kept - 1] == "Changed=good", n_kept > 1);
        assert!(world.history("0").is_empty());
    }
}

#[test]
fn spared_entries_stay_also_above_the_budget() {
    let mut world = World::new();
    (0..100).for_each(|name| world.publish_often(&name.to_string(), 1));
    let spared = first_number(world.version + 1);
    world.publish_often("new", 4);
    world.run(Command::Evict(eviction::plan(&world.rows, 0, spared).unwrap()));
    assert_eq!(
        ["0", "99", "new"].map(|name| world.history(name).len()),
        [0, 0, 4]
    );
}

#[test]
fn an_eviction_keeps_its_bytes() {
    let command = parts::Command::from(Command::Evict(vec![256, 513]));
    assert_eq!(hex(&postcard::to_vec(&command).unwrap()), "010b0280028104");
}

#[test]
fn a_reserved_group_keeps_no_former_text_and_gives_way_first() {
    let (mut world, reserved) = (
        World::new(),
        Key {
            group: "~skills".into(),
            ..key("pdf")
        },
    );
    world.publish_often("busy", 50);
    for digit in 0..5 {
        world.publish(&digit.to_string().repeat(1 << 20), |it| it.key = reserved.clone());
    }
    world.publish_often("busy", 5);
    assert_eq!(world.n_rows(table_numbers::CONFIGURATION_TEXTS), 55 + 1);
    world.evict_to(59 * 258);
    assert!(entries(&world.rows, &reserved).unwrap().is_empty() && world.history("busy").len() > 50);
}
