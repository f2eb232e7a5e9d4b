//! Finds a page of entries in the files of one node, the newest first.

use rollcall_core::model::configuration_key::namespace_of;
use rollcall_node::Subject;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::ops::ControlFlow;
use std::path::Path;

use md5::{Digest, Md5};
use memchr::memmem::Finder;
use rollcall_api_types::Time;
use rollcall_api_types::administration::{AuditChange, AuditEntry, AuditQuery, AuditVerdict};
use rollcall_core::Millis;
use rollcall_users::audit_entry::{Entry, Verdict};
use rollcall_wire::timestamp::timestamp;
use serde::{Deserialize, Serialize};

use super::files::{self, Kind};

/// The place of an entry among those of all members. The hash of its line orders the entries of one millisecond.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct EntryPosition(u64, [u8; 8]);

/// The time of a line, without parsing all of it.
fn time_of(line: &[u8]) -> Option<Time> {
    let rest = line.strip_prefix(br#"{"time":""#)?;
    str::from_utf8(rest.get(..memchr::memchr(b'"', rest)?)?)
        .ok()?
        .parse()
        .ok()
}

/// How a line of this time begins. All times have one format, so earlier lines sort before this text.
fn start_of_line(time: Time) -> String {
    format!(r#"{{"time":"{}"#, timestamp(Millis(time.0)))
}

/// The time of the first line that has one.
fn first_time(file: &File) -> io::Result<Option<Time>> {
    let mut lines = BufReader::new(file).split(b'\n');
    let first = lines.find_map(|line| line.map(|line| time_of(&line)).transpose());
    first.transpose()
}

fn place(time: Time, line: &[u8]) -> EntryPosition {
    EntryPosition(
        time.0,
        Md5::digest(line).first_chunk().copied().unwrap_or_default(),
    )
}

/// The newest entries before `before` that match `query`: one more than its limit, if there are so many.
pub(super) fn newest(
    dir: &Path,
    query: &AuditQuery,
    before: Option<EntryPosition>,
) -> io::Result<Vec<(EntryPosition, AuditEntry)>> {
    let n_wanted = query.paging.limit.get() + 1;
    // A text may also span fields, as in `"verdict":"done"`.
    let forms = |text: &String| [&as_in_json(text), text].map(|form| Finder::new(form).into_owned());
    let texts = Vec::from_iter([&query.text, &query.who].into_iter().flatten().map(forms));
    let (since, until) = (
        query.since.unwrap_or_default(),
        query.until.unwrap_or(Time(u64::MAX)),
    );
    let until = before.map_or(until, |EntryPosition(time, _)| until.min(Time(time)));
    let mut found = BTreeMap::new();
    // The page needs no entry before this time. It rises once the page is full.
    let (mut needed, mut least_line) = (since, start_of_line(since));
    for kind in [Kind::Changes, Kind::Access] {
        for file in files::newest_first(dir, kind)? {
            let begins = first_time(&file)?;
            // An old line does not end the file, because its clock may have been set back. But it costs only one comparison.
            files::lines_backwards(&file, |line| {
                if line >= least_line.as_bytes()
                    && texts.iter().all(|[escaped, plain]| {
                        escaped.find(line).is_some()
                            || (plain.needle() != escaped.needle() && plain.find(line).is_some())
                    })
                    && let Some(time) = time_of(line).filter(|time| (needed..=until).contains(time))
                    && let Ok(entry) = serde_json::from_slice(line)
                {
                    let (place, entry) = (place(time, line), shown(time, entry));
                    if before.is_none_or(|before| place < before) && matches(query, &entry) {
                        found.insert(place, entry);
                    }
                    if found.len() > n_wanted {
                        found.pop_first();
                    }
                    if found.len() == n_wanted
                        && let Some((EntryPosition(oldest, _), _)) = found.first_key_value()
                    {
                        needed = Time(*oldest);
                        least_line = start_of_line(needed);
                    }
                }
                ControlFlow::Continue(())
            })?;
            // Only the first line speaks for the older files. Later ones may be from a clock that was set back.
            if begins.is_some_and(|begins| begins < needed) {
                break;
            }
        }
    }
    Ok(found.into_iter().rev().collect())
}

/// A text as it stands within a string of a line.
fn as_in_json(text: &str) -> String {
    text.replace('\\', r"\\").replace('"', r#"\""#)
}

fn matches(query: &AuditQuery, entry: &AuditEntry) -> bool {
    let name = entry.who.split_once(' ').map(|(_, name)| name);
    query.verdict.is_none_or(|verdict| verdict == entry.verdict)
        && is_in(query.namespace.as_deref(), entry)
        && query
            .who
            .as_ref()
            .is_none_or(|who| *who == entry.who || name == Some(who))
}

/// True when the subject of an entry is this namespace, or a resource in it or in all namespaces.
fn is_in(namespace: Option<&str>, entry: &AuditEntry) -> bool {
    namespace.map(namespace_of).is_none_or(|id| {
        let own = entry.subject.split_once(':').map(|(own, _)| own);
        own == Some(id) || own == Some("*") || entry.subject == Subject::Namespace(id).to_string()
    })
}

fn shown(time: Time, entry: Entry) -> AuditEntry {
    let changes = entry.changes.into_iter().map(|changed| AuditChange {
        before: changed.before,
        after: changed.after,
    });
    AuditEntry {
        time,
        node: entry.node,
        who: entry.who,
        from: entry.from.map(|ip| ip.to_string()),
        call: entry.call,
        subject: entry.subject,
        verdict: match entry.verdict {
            Verdict::Unknown => AuditVerdict::Unknown,
            Verdict::Done => AuditVerdict::Done,
            Verdict::Failed => AuditVerdict::Failed,
            Verdict::Refused => AuditVerdict::Refused,
            Verdict::WouldRefuse => AuditVerdict::WouldRefuse,
        },
        reason: entry.reason,
        parameters: entry.parameters,
        changes: changes.collect(),
        repetitions: entry.repetitions,
    }
}

#[cfg(test)]
mod tests {
    use rollcall_api_types::Limit;

    use super::*;

    #[test]
    fn a_page_has_the_newest_entries_of_a_file_in_whatever_order_they_stand() {
        for seed in 0..50 {
            let (mut random, dir) = (fastrand::Rng::with_seed(seed), tempfile::tempdir().unwrap());
            let mut times = Vec::from_iter((0..40).map(|_| random.u64(..20) * 250));
            let lines = times.iter().enumerate().map(|(number, time)| {
                let entry = Entry {
                    time: timestamp(Millis(*time)),
                    call: number.to_string(),
                    ..Entry::default()
                };
                entry.line() + "\n"
            });
            std::fs::write(dir.path().join("changes.jsonl"), lines.collect::<String>()).unwrap();
            let (since, until) = (random.u64(..12) * 250, random.u64(8..20) * 250);
            let mut query = AuditQuery {
                since: Some(Time(since)),
                until: Some(Time(until)),
                ..AuditQuery::default()
            };
            query.paging.limit = Limit::near(9);
            let page = newest(dir.path(), &query, None).unwrap();
            times.retain(|time| (since..=until).contains(time));
            times.sort_unstable();
            let wanted = Vec::from_iter(times.into_iter().rev().take(10));
            let found = Vec::from_iter(page.iter().map(|(_, entry)| entry.time.0));
            assert_eq!(found, wanted, "seed {seed}");
        }
    }

    #[test]
    fn an_entry_from_a_clock_that_was_set_back_hides_no_older_file() {
        let dir = tempfile::tempdir().unwrap();
        for (name, times) in [("changes.1", [100, 101]), ("changes", [102, 1])] {
            let entry = |time| Entry {
                time: timestamp(Millis(time)),
                ..Entry::default()
            };
            let lines = times.map(|time| entry(time).line() + "\n");
            std::fs::write(dir.path().join(format!("{name}.jsonl")), lines.concat()).unwrap();
        }
        let query = AuditQuery {
            since: Some(Time(100)),
            ..AuditQuery::default()
        };
        assert_eq!(newest(dir.path(), &query, None).unwrap().len(), 3);
    }

    #[test]
    fn pages_have_each_entry_once_also_within_one_millisecond_and_over_rotated_and_damaged_files() {
        let dir = tempfile::tempdir().unwrap();
        for (name, numbers) in [("changes.1", 0..8), ("changes", 8..20), ("access", 20..24)] {
            let line = |number: u64| {
                let (time, call) = (timestamp(Millis(number % 20 / 5)), number.to_string());
                Entry {
                    time,
                    call,
                    ..Entry::default()
                }
                .line()
                    + "\n{\"time\":\"cut\n"
            };
            std::fs::write(
                dir.path().join(format!("{name}.jsonl")),
                numbers.map(line).collect::<String>(),
            )
            .unwrap();
        }
        let mut query = AuditQuery::default();
        query.paging.limit = Limit::near(3);
        let (mut seen, mut before) = (Vec::new(), None);
        while let page @ [_, ..] = &newest(dir.path(), &query, before).unwrap()[..] {
            let page = &page[..page.len().min(3)];
            seen.extend(
                page.iter()
                    .map(|(_, entry)| (entry.time, entry.call.parse::<u64>().unwrap())),
            );
            before = page.last().map(|(place, _)| *place);
        }
        assert!(seen.is_sorted_by(|a, b| a.0 >= b.0), "{seen:?}");
        let mut numbers: Vec<_> = seen.into_iter().map(|(_, number)| number).collect();
        numbers.sort_unstable();
        assert_eq!(numbers, Vec::from_iter(0..24));
    }
}
