//! Tests of the table.

use rollcall_consensus::parts::configurations::{Attributes, Author, Key};

use super::*;

fn release(id: u64, md5: u8, audience: Option<Audience>) -> Box<Release> {
    Box::new(Release {
        id,
        version: id,
        md5: [md5; 16],
        size: 1,
        created: 0,
        modified: 0,
        author: Author::default(),
        attributes: Attributes::default(),
        audience,
    })
}

fn change(name: &str, now: Option<Box<Release>>) -> Change {
    let audience = now.as_ref().and_then(|now| now.audience.clone());
    Change::Release {
        key: Key {
            namespace: "public".into(),
            group: "g".into(),
            data_id: name.into(),
        },
        which: ReleaseKey::of(audience.as_ref()),
        now,
    }
}

fn key(name: &str) -> ConfigurationKey {
    ConfigurationKey::new("", "g", name)
}

#[test]
fn readers_get_the_release_that_is_meant_for_them() {
    let table = Table::default();
    let beta = Audience::Addresses("10.0.0.1, 10.0.0.2".into());
    for (id, audience) in [
        (1, None),
        (2, Some(beta)),
        (3, Some(Audience::Tag("blue".into()))),
    ] {
        table.apply_one(change("a", Some(release(id, 0, audience))));
    }
    let got = |ip: &str, tag| {
        let reader = Reader {
            ip: ip.into(),
            tag,
            channel: Some(Channel::Http),
        };
        table.release(&key("a"), &reader).map(|release| release.id)
    };
    assert_eq!(got("10.0.0.2", Tag::None), Some(2));
    assert_eq!(got("10.0.0.2", Tag::Only("blue".into())), Some(2));
    assert_eq!(got("10.0.0.3", Tag::None), Some(1));
    assert_eq!(got("10.0.0.3", Tag::Own("blue".into())), Some(3));
    assert_eq!(got("10.0.0.3", Tag::Own("red".into())), Some(1));
    assert_eq!(got("10.0.0.3", Tag::Only("red".into())), None);
}

#[test]
fn only_another_text_or_audience_is_a_change_for_readers() {
    let table = Table::default();
    let take = |now| table.apply_one(change("a", now)).is_some();
    assert!(take(Some(release(1, 1, None))));
    assert!(!take(Some(release(1, 1, None))));
    assert!(take(Some(release(1, 2, None))));
    assert!(take(None));
    assert!(!take(None));
    assert!(table.is_empty());
}

#[test]
fn a_table_that_is_told_anew_replaces_the_former_one_at_once() {
    let table = Table::default();
    for (name, id) in [("same", 1), ("gone", 2), ("changed", 3)] {
        table.apply_one(change(name, Some(release(id, 1, None))));
    }
    table.begin_reload();
    assert_eq!(table.apply_one(change("same", Some(release(1, 1, None)))), None);
    assert_eq!(
        table.apply_one(change("changed", Some(release(3, 2, None)))),
        None
    );
    assert_eq!(table.apply_one(change("new", Some(release(4, 1, None)))), None);
    assert_eq!(table.len(), 3, "readers see the former table");
    assert!(table.release(&key("gone"), &Reader::default()).is_some());
    assert_eq!(table.complete(), ["changed", "new", "gone"].map(key));
    assert_eq!(table.release(&key("gone"), &Reader::default()), None);
    assert_eq!((table.with_id(2), table.with_id(4)), (None, Some(key("new"))));
}

#[test]
fn a_search_stays_in_its_namespace_and_keeps_the_order_of_creation() {
    let table = Table::default();
    for (id, namespace, name) in [
        (1, "b", "z"),
        (2, "b", "a"),
        (3, "b-b", "a"),
        (4, "a", "a"),
        (5, "ba", "a"),
    ] {
        let key = Key {
            namespace: namespace.into(),
            group: "g".into(),
            data_id: name.into(),
        };
        table.apply_one(Change::Release {
            key,
            which: ReleaseKey::Formal,
            now: Some(release(id, 1, None)),
        });
    }
    let found = table.find("b", |_, _| true);
    let ids: Vec<_> = found.iter().map(|(_, release)| release.id).collect();
    assert_eq!(ids, [1, 2]);
    assert_eq!(table.n_by_namespace()["b"], 2);
}

#[test]
fn a_reserved_group_is_in_no_count_and_no_scan() {
    let table = Table::default();
    for (id, namespace, group) in [(1, "a", "g"), (2, "a", "~prompts"), (3, "b", "~prompts")] {
        let key = Key {
            namespace: namespace.into(),
            group: group.into(),
            data_id: "x".into(),
        };
        table.apply_one(Change::Release {
            key,
            which: ReleaseKey::Formal,
            now: Some(release(id, 1, None)),
        });
    }
    assert_eq!((table.len(), table.n_stored()), (1, 3));
    assert_eq!(
        table.n_by_namespace(),
        BTreeMap::from([("a".into(), 1), ("b".into(), 0)])
    );
    assert_eq!(table.find("a", |_, _| true).len(), 1);
    assert_eq!(table.matching(NameRange::default(), 9, &|_| true).len(), 1);
    assert_eq!(table.with_id(2), None);
    assert_eq!(table.in_group(None, "~prompts").len(), 2);
    assert!(table.has_namespace("b"));
}

#[test]
fn watches_learn_which_names_have_come_or_gone_except_after_a_reload() {
    let table = Table::default();
    table.apply_one(change("a", Some(release(1, 1, None))));
    table.apply_one(change("a", Some(release(1, 2, None))));
    table.apply_one(change("b", Some(release(2, 1, None))));
    table.apply_one(change("a", None));
    assert_eq!(table.version(), 3);
    assert_eq!(table.changed_since(1), Some(vec![key("b"), key("a")]));
    table.begin_reload();
    table.complete();
    assert_eq!(table.changed_since(3), None);
    assert_eq!(table.changed_since(table.version()), Some(Vec::new()));
}

/// Names of which some begin with others.
const NAMESPACES: [&str; 3] = ["n", "n-1", "n1"];
const GROUPS: [&str; 4] = ["g", "g-1", "g_", "~prompts"];

/// The ids of the formal releases, by key.
type Ids = BTreeMap<ConfigurationKey, u64>;

/// A table after random changes and perhaps a reload, and what it must have.
fn random_table(random: &mut fastrand::Rng) -> (Table, Ids) {
    let (table, mut ids) = (Table::default(), Ids::new());
    let set = |key: &ConfigurationKey, id: Option<u64>| {
        table.apply_one(Change::Release {
            key: crate::draft::store_key(key),
            which: ReleaseKey::Formal,
            now: id.map(|id| release(id, 1, None)),
        });
    };
    for version in 1..random.u64(2..3_000) {
        let (namespace, group) = (NAMESPACES[random.usize(..3)], GROUPS[random.usize(..4)]);
        let key = ConfigurationKey::new(namespace, group, &random.u32(..400).to_string());
        if random.u8(..4) == 0 {
            ids.remove(&key);
            set(&key, None);
        } else {
            set(&key, Some(*ids.entry(key.clone()).or_insert(version)));
        }
    }
    if random.bool() {
        table.begin_reload();
        ids.retain(|_, id| *id > 100);
        ids.iter().for_each(|(key, id)| set(key, Some(*id)));
        table.complete();
    }
    if random.bool() {
        for (key, _) in ids.extract_if(.., |key, _| key.namespace() == "n1") {
            set(&key, None);
        }
    }
    (table, ids)
}

#[test]
fn ranges_pages_and_counts_agree_with_a_plain_scan() {
    let random = &mut fastrand::Rng::with_seed(1);
    for _ in 0..8 {
        let (table, mut ids) = random_table(random);
        let mut counts = BTreeMap::<SmolStr, usize>::new();
        for key in ids.keys() {
            *counts.entry(key.namespace().into()).or_default() += usize::from(key.group() != "~prompts");
        }
        assert_eq!(table.n_by_namespace(), counts);
        ids.retain(|key, _| key.group() != "~prompts");
        assert!(
            ids.iter()
                .all(|(key, id)| table.with_id(*id).as_ref() == Some(key))
        );
        for _ in 0..40 {
            let range = NameRange {
                namespace: NAMESPACES.get(random.usize(..4)).copied(),
                group: GROUPS.get(random.usize(..8)).copied(),
                prefix: ["", "1", "25", "399", "9", "x"][random.usize(..6)],
            };
            let after = ids.keys().nth(random.usize(..=2 * ids.len()));
            let mut visited = Vec::new();
            table.scan_range(range, after, |key, _| {
                visited.push(key.clone());
                ControlFlow::Continue(())
            });
            let wanted = ids
                .keys()
                .filter(|key| range.contains(key.parts()) && Some(*key) > after);
            assert_eq!(visited, Vec::from_iter(wanted.cloned()), "{range:?} {after:?}");

            let (start, size) = (random.usize(..40), random.usize(..20));
            let check = |found: Found, range: NameRange<'_>| {
                let within = ids.iter().filter(|(key, _)| range.contains(key.parts()));
                let all = BTreeSet::from_iter(within.map(|(_, id)| *id));
                assert_eq!(found.n_all, all.len(), "{range:?}");
                let page = Vec::from_iter(found.items.iter().map(|(_, release)| release.id));
                assert_eq!(
                    page,
                    Vec::from_iter(all.into_iter().skip(start).take(size)),
                    "{range:?}"
                );
            };
            check(table.find_page(range, start..start + size, |_, _| true), range);
            if let Some(namespace) = range.namespace {
                let whole = NameRange::around(Some(namespace), "", "");
                check(table.page(namespace, start..start + size), whole);
            }
        }
    }
}

#[test]
fn the_index_of_gray_releases_agrees_with_a_plain_scan() {
    let (random, table) = (&mut fastrand::Rng::with_seed(1), Table::default());
    let (everything, mut n_found) = (NameRange::around(None, "", ""), 0);
    for version in 1..2_000 {
        let (namespace, group) = (NAMESPACES[random.usize(..3)], GROUPS[random.usize(..4)]);
        let (which, audience) = match random.bool() {
            true => (ReleaseKey::Formal, None),
            false => (ReleaseKey::Beta, Some(Audience::Addresses("127.0.0.1".into()))),
        };
        match random.u8(..100) {
            0 => table.begin_reload(),
            1..10 => drop(table.complete()),
            _ => {}
        }
        table.apply_one(Change::Release {
            key: crate::draft::store_key(&ConfigurationKey::new(namespace, group, "a")),
            which,
            now: random.bool().then(|| release(version, 1, audience)),
        });
        let (mut indexed, mut scanned) = (Vec::new(), Vec::new());
        table.scan_gray(everything, None, |key, releases| {
            indexed.push((key.clone(), releases.clone()));
            ControlFlow::Continue(())
        });
        table.scan_range(everything, None, |key, releases| {
            scanned.extend(releases.gray().next().map(|_| (key.clone(), releases.clone())));
            ControlFlow::Continue(())
        });
        assert_eq!(indexed, scanned, "after change {version}");
        n_found += indexed.len();
    }
    assert!(n_found > 0);
}

impl Table {
    fn apply_one(&self, change: Change) -> Option<ConfigurationKey> {
        Some(self.apply_changes([change].iter()).pop()??.key)
    }
}
