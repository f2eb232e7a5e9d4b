//! The list of recorded cases that this server answers differently: on purpose (`differences`), or because a function
//! is missing (`later`). Every entry must be needed, and every difference has the answer of this server.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;

use crate::compare::{ABSENT, Comparison, Mismatch};
use crate::files;
use crate::report::shown;

/// The functions that `later` entries may name.
const NEEDS: [&str; 1] = ["users and tokens"];

/// Means any value in an entry.
pub(crate) const ANY: &str = "<any>";

/// Means all cases of a file that are not answered as recorded.
const ALL: &str = "<all>";

/// Stands for any one step in the pointers of an entry, such as each item of a list.
const EACH: &str = "*";

/// File and name of a case.
pub(crate) type Key = (String, String);

/// The entry of one case.
#[derive(Clone, Debug, Default)]
pub(crate) struct Entry {
    /// Pointers, with the answer of this server there.
    pub(crate) ours: BTreeMap<String, Value>,
    /// The missing function that the case needs.
    pub(crate) later: Option<String>,
}

/// The whole list.
#[derive(Debug, Default)]
pub(crate) struct KnownDifferences {
    entries: BTreeMap<Key, Entry>,
    /// Files in which most cases need a missing function. This covers all their cases that are not answered as recorded
    /// and not listed by name.
    whole: BTreeMap<String, String>,
}

/// The result of a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Outcome {
    /// The answer is as recorded.
    Pass,
    /// The answer differs as listed.
    Difference,
    /// The answer differs because a listed function is missing.
    Later,
}

impl KnownDifferences {
    /// The list in `golden/differences.json`.
    ///
    /// # Errors
    /// The file cannot be read, an entry has no reason, or two entries name the same place.
    pub(crate) fn load() -> Result<Self> {
        let path = files::folder().join("differences.json");
        let text =
            std::fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
        KnownDifferences::parse(&text).with_context(|| format!("in {}", path.display()))
    }

    /// Reads the text of a list.
    ///
    /// # Errors
    /// As [`KnownDifferences::load`].
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let list: Value = serde_json::from_str(text)?;
        let mut differences = KnownDifferences::default();
        for raw in list["differences"].as_array().context("no array `differences`")? {
            let ours = raw["ours"]
                .as_object()
                .with_context(|| format!("no object `ours` in {raw}"))?;
            ensure!(!ours.is_empty(), "nothing in `ours` of {raw}");
            ensure!(
                raw["reason"].as_str().is_some_and(|r| r.len() > 5),
                "no `reason` in {raw}"
            );
            for key in keys(raw)? {
                let entry = differences.entries.entry(key.clone()).or_default();
                for (pointer, value) in ours {
                    ensure!(pointer.starts_with('/'), "{pointer:?} in {raw} is no pointer");
                    if entry.ours.insert(pointer.clone(), value.clone()).is_some() {
                        bail!("{key:?} has {pointer} twice");
                    }
                }
            }
        }
        for raw in list["later"].as_array().context("no array `later`")? {
            let needs = raw["needs"]
                .as_str()
                .with_context(|| format!("no `needs` in {raw}"))?;
            ensure!(
                NEEDS.contains(&needs),
                "{needs:?} in {raw} is not one of {NEEDS:?}"
            );
            if raw["cases"] == ALL {
                let files = files_of(raw)?.into_iter();
                let whole = files.map(|file| (file.to_owned(), needs.to_owned()));
                differences.whole.extend(whole);
                continue;
            }
            for key in keys(raw)? {
                let entry = differences.entries.entry(key.clone()).or_default();
                ensure!(
                    entry.ours.is_empty() && entry.later.is_none(),
                    "{key:?} is listed twice"
                );
                entry.later = Some(needs.to_owned());
            }
        }
        Ok(differences)
    }

    /// Checks one case.
    ///
    /// # Errors
    /// The problems, one line each: a difference that is not listed or differs from its entry, or an entry that is not
    /// needed.
    pub(crate) fn check(&self, key: &Key, comparison: &Comparison) -> Result<Outcome, Vec<String>> {
        let Some(entry) = self.entries.get(key) else {
            return match comparison.mismatches.as_slice() {
                [] => Ok(Outcome::Pass),
                _ if self.is_whole(&key.0) => Ok(Outcome::Later),
                mismatches => Err(mismatches.iter().map(unlisted).collect()),
            };
        };
        let mut wrong = Vec::new();
        if let Some(needs) = entry.later.as_ref().filter(|_| comparison.mismatches.is_empty()) {
            wrong.push(format!(
                "listed as later ({needs}), but the answer is as recorded: remove the entry"
            ));
        }
        for (pointer, expected) in &entry.ours {
            let places = comparison.mismatches.iter().filter_map(|m| covered(m, pointer));
            let places: BTreeSet<String> = places.collect();
            if places.is_empty() {
                wrong.push(format!(
                    "{pointer} is listed as a difference, but the answer is as recorded: remove the entry"
                ));
            }
            for place in places {
                let ours = comparison.ours.pointer(&place);
                if !matches(expected, ours) {
                    wrong.push(format!("{place} should be {expected}, but is {}", shown(ours)));
                }
            }
        }
        if entry.later.is_none() {
            for m in &comparison.mismatches {
                if !entry.ours.keys().any(|pointer| covered(m, pointer).is_some()) {
                    wrong.push(unlisted(m));
                }
            }
        }
        match (wrong.is_empty(), &entry.later) {
            (false, _) => Err(wrong),
            (true, Some(_)) => Ok(Outcome::Later),
            (true, None) => Ok(Outcome::Difference),
        }
    }

    /// True for a case that need not be answered as recorded.
    pub(crate) fn covers(&self, key: &Key) -> bool {
        self.entries.contains_key(key) || self.is_whole(&key.0)
    }

    /// Entries for cases that do not exist.
    pub(crate) fn unknown(&self, known: &BTreeSet<Key>) -> Vec<Key> {
        self.entries
            .keys()
            .filter(|key| !known.contains(*key))
            .cloned()
            .collect()
    }

    /// The missing function that a `later` case needs.
    pub(crate) fn needs(&self, key: &Key) -> &str {
        let entry = self.entries.get(key).and_then(|entry| entry.later.as_deref());
        let needs = entry.or_else(|| self.whole.get(&key.0).map(String::as_str));
        needs.unwrap_or_default()
    }

    /// True for a file in which all cases may be `later`.
    pub(crate) fn is_whole(&self, file: &str) -> bool {
        self.whole.contains_key(file)
    }
}

fn unlisted(m: &Mismatch) -> String {
    let (recorded, ours) = (shown(m.recorded.as_ref()), shown(m.ours.as_ref()));
    format!("{} was recorded as {recorded}, but is {ours}", m.pointer)
}

/// The files of an entry: one, or a list of files with the same cases.
fn files_of(raw: &Value) -> Result<Vec<&str>> {
    let files = match &raw["file"] {
        Value::Array(files) => files.as_slice(),
        file => std::slice::from_ref(file),
    };
    ensure!(!files.is_empty(), "no file in {raw}");
    let names: Option<Vec<&str>> = files.iter().map(Value::as_str).collect();
    names.with_context(|| format!("no `file` in {raw}"))
}

fn keys(raw: &Value) -> Result<Vec<Key>> {
    let cases = raw["cases"]
        .as_array()
        .with_context(|| format!("no array `cases` in {raw}"))?;
    ensure!(!cases.is_empty(), "no case in {raw}");
    let mut keys = Vec::new();
    for file in files_of(raw)? {
        for name in cases {
            let name = name
                .as_str()
                .with_context(|| format!("{name} in {raw} is no name"))?;
            keys.push((file.to_owned(), name.to_owned()));
        }
    }
    Ok(keys)
}

/// The place that an entry at `pointer` describes, if it covers this mismatch: one of the two places is inside the other.
fn covered(mismatch: &Mismatch, pointer: &str) -> Option<String> {
    let mut actual = mismatch.pointer.split('/');
    let mut place = Vec::new();
    for step in pointer.split('/') {
        match actual.next() {
            Some(found) if step == found || step == EACH => place.push(found),
            None if step != EACH => place.push(step),
            _ => return None,
        }
    }
    Some(place.join("/"))
}

/// Compares our answer with an entry. Object fields that the entry does not name may have any value.
fn matches(expected: &Value, ours: Option<&Value>) -> bool {
    match (expected, ours) {
        (Value::String(text), None) => text == ABSENT,
        (_, None) => false,
        (Value::String(text), Some(_)) if text == ANY => true,
        (Value::Object(fields), Some(ours)) => {
            ours.is_object() && fields.iter().all(|(key, value)| matches(value, ours.get(key)))
        }
        (Value::Array(items), Some(Value::Array(ours))) => {
            items.len() == ours.len()
                && items
                    .iter()
                    .zip(ours)
                    .all(|(item, ours)| matches(item, Some(ours)))
        }
        (expected, Some(ours)) => expected == ours,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn differences(ours: Value) -> KnownDifferences {
        let list = json!({
            "differences": [{"file": "f", "cases": ["d"], "reason": "reasons", "ours": ours}],
            "later": [{"file": "f", "cases": ["l"], "needs": "users and tokens"}],
        });
        KnownDifferences::parse(&list.to_string()).unwrap()
    }

    fn key(name: &str) -> Key {
        ("f".into(), name.into())
    }

    fn comparison(ours: Value, places: &[&str]) -> Comparison {
        let mismatch = |place: &&str| Mismatch {
            pointer: place.to_string(),
            recorded: Some(json!("recorded")),
            ours: ours.pointer(place).cloned(),
        };
        Comparison {
            mismatches: places.iter().map(mismatch).collect(),
            ours,
        }
    }

    #[test]
    fn a_difference_must_be_listed_and_as_listed() {
        let differences = differences(json!({"/a": 404}));
        assert_eq!(
            differences.check(&key("d"), &comparison(json!({"a": 404}), &["/a"])),
            Ok(Outcome::Difference)
        );
        assert!(
            differences
                .check(&key("d"), &comparison(json!({"a": 405}), &["/a"]))
                .is_err()
        );
        assert!(
            differences
                .check(&key("d"), &comparison(json!({"a": 404, "b": 1}), &["/a", "/b"]))
                .is_err()
        );
        assert!(
            differences
                .check(&key("other"), &comparison(json!({"a": 404}), &["/a"]))
                .is_err()
        );
        assert_eq!(
            differences.check(&key("other"), &comparison(json!({}), &[])),
            Ok(Outcome::Pass)
        );
    }

    #[test]
    fn an_entry_that_is_not_needed_is_wrong() {
        let differences = differences(json!({"/a": 404}));
        assert!(
            differences
                .check(&key("d"), &comparison(json!({"a": 404}), &[]))
                .is_err()
        );
        assert!(differences.check(&key("l"), &comparison(json!({}), &[])).is_err());
        assert_eq!(
            differences.check(&key("l"), &comparison(json!({"z": 1}), &["/z"])),
            Ok(Outcome::Later)
        );
        assert_eq!(differences.unknown(&BTreeSet::from([key("d")])), [key("l")]);
    }

    #[test]
    fn an_entry_may_name_part_of_an_object() {
        let differences = differences(json!({"/extra": {"0": {"hosts": [], "t": ANY, "gone": ABSENT}}}));
        let ours = |message: Value| comparison(json!({"extra": {"0": message}}), &["/extra"]);
        assert!(
            differences
                .check(&key("d"), &ours(json!({"hosts": [], "t": 5, "more": 1})))
                .is_ok()
        );
        assert!(
            differences
                .check(&key("d"), &ours(json!({"hosts": [1], "t": 5})))
                .is_err()
        );
        assert!(differences.check(&key("d"), &ours(json!({"hosts": []}))).is_err());
        assert!(
            differences
                .check(&key("d"), &ours(json!({"hosts": [], "t": 5, "gone": null})))
                .is_err()
        );
    }

    #[test]
    fn an_entry_may_stand_for_all_items_of_a_list_and_for_several_files() {
        let list = json!({"later": [], "differences": [
            {"file": ["f", "g"], "cases": ["d"], "reason": "reasons", "ours": {"/list/*/id": 1}},
        ]});
        let differences = KnownDifferences::parse(&list.to_string()).unwrap();
        let ours = |second: u8| json!({"list": [{"id": 1, "a": 1}, {"id": second}]});
        let check = |file: &str, second, places: &[&str]| {
            differences.check(&(file.into(), "d".into()), &comparison(ours(second), places))
        };
        for file in ["f", "g"] {
            assert!(check(file, 1, &["/list/0/id", "/list/1/id"]).is_ok());
        }
        assert!(check("f", 2, &["/list/0/id", "/list/1/id"]).is_err());
        assert!(check("f", 1, &["/list/0/id", "/list/0/a"]).is_err());
        assert!(check("f", 1, &["/list"]).is_err());
        assert!(check("f", 1, &[]).is_err());
    }

    #[test]
    fn a_list_with_a_fault_is_refused() {
        let good = json!({"file": "f", "cases": ["d"], "reason": "reasons", "ours": {"/a": 1}});
        let list = |differences: Value, later: Value| {
            json!({"differences": differences, "later": later}).to_string()
        };
        assert!(KnownDifferences::parse(&list(json!([good]), json!([]))).is_ok());
        assert!(KnownDifferences::parse(&list(json!([good, good]), json!([]))).is_err());
        let also_later = json!([{"file": "f", "cases": ["d"], "needs": "users and tokens"}]);
        assert!(KnownDifferences::parse(&list(json!([good]), also_later)).is_err());
        for field in ["file", "cases", "reason", "ours"] {
            let mut bad = good.clone();
            bad[field] = Value::Null;
            assert!(
                KnownDifferences::parse(&list(json!([bad]), json!([]))).is_err(),
                "without {field}"
            );
        }
    }
}
