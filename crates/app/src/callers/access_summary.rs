//! Sums up the access log of one node. Lines that differ only in time and duration are parsed once.

use std::io::{self, BufRead, BufReader};
use std::path::Path;

use foldhash::HashMap;
use memchr::memmem::Finder;
use rollcall_api_types::administration::{AccessLogQuery, RepeatedRequest};
use rollcall_api_types::{ColdSort, Time};
use rollcall_wire::json;

use super::access_log::FILE_NAME;
use crate::support::rotating_log;

/// Largest size of the different lines in a summary.
const SUMMARY_BYTES: usize = 4 << 20;

/// Follows the time in a line that notes a new value of the switch.
const SWITCH_KEY: &[u8] = br#""accessLog":"#;

/// A time as a line has it. Such texts sort as their times do.
type TimeText = [u8; "2030-01-31T08:00:00.000Z".len()];

/// What the files of one node have for a query.
#[derive(Default)]
pub(crate) struct FileSummary {
    pub(crate) requests: Vec<RepeatedRequest>,
    /// The time of the oldest line, whether it matches or not.
    pub(crate) oldest: Option<Time>,
    /// True when there are too many different requests.
    pub(crate) is_cut: bool,
    /// The number of lines that cannot be read, and may be of the time of the query.
    pub(crate) n_unreadable: u64,
    /// From when to when the log was off, in the time of the query. The last one may have no end.
    pub(crate) pauses: Vec<(Time, Option<Time>)>,
}

/// The filters of a query, for lines that are not parsed.
struct LineFilter {
    since: String,
    until: String,
    text: Finder<'static>,
    who: Finder<'static>,
    /// One of these must follow `who`, in any case. Empty for all callers.
    callers: Vec<Vec<u8>>,
}

impl LineFilter {
    fn new(query: &AccessLogQuery) -> Self {
        let mut text = Vec::new();
        json::escaped(&mut text, query.text.as_deref().unwrap_or_default().as_bytes());
        let names = query
            .who
            .iter()
            .flat_map(|who| ["", "user ", "token "].map(|kind| format!("{kind}{who}")));
        let field = |name: String| {
            let mut field = Vec::new();
            json::string(&mut field, &name);
            field
        };
        LineFilter {
            since: query.since.unwrap_or_default().to_string(),
            until: query.until.unwrap_or(Time(u64::MAX)).to_string(),
            text: Finder::new(&text).into_owned(),
            who: Finder::new(br#""who":"#),
            callers: names.map(field).collect(),
        }
    }

    fn covers(&self, time: &[u8]) -> bool {
        (self.since.as_bytes()..=self.until.as_bytes()).contains(&time)
    }

    fn matches(&self, time: &[u8], fields: &[u8]) -> bool {
        self.covers(time)
            && self.text.find(fields).is_some()
            && (self.callers.is_empty() || self.has_caller(fields))
    }

    fn has_caller(&self, fields: &[u8]) -> bool {
        let value = self
            .who
            .find(fields)
            .and_then(|at| fields.get(at + self.who.needle().len()..));
        self.callers.iter().any(|caller| {
            value
                .and_then(|value| value.get(..caller.len()))
                .is_some_and(|name| name.eq_ignore_ascii_case(caller))
        })
    }
}

/// The time at the start of a line, and what follows it.
fn split_time(line: &[u8]) -> Option<(TimeText, &[u8])> {
    let (time, rest) = line.strip_prefix(br#"{"time":""#)?.split_first_chunk()?;
    Some((*time, rest.strip_prefix(b"\",")?))
}

/// The time of a line, and its fields between that and the last one. `None` for a line that is cut off, or has another order.
fn split(line: &[u8]) -> Option<(TimeText, &[u8])> {
    let (time, rest) = split_time(line.strip_suffix(b"}")?)?;
    let (fields, last) = rest.split_at(memchr::memrchr(b',', rest)?);
    (last.starts_with(br#","micros":"#) || fields.starts_with(SWITCH_KEY)).then_some((time, fields))
}

fn parse_time(text: TimeText) -> Option<Time> {
    str::from_utf8(&text).ok()?.parse().ok()
}

/// `switches` has the time of each change of the level, and whether that was to `off`.
fn pauses(mut switches: Vec<(Time, bool)>, query: &AccessLogQuery) -> Vec<(Time, Option<Time>)> {
    switches.cold_sort_by_key(|(time, _)| *time);
    let ends = switches.iter().skip(1).map(|(time, _)| Some(*time)).chain([None]);
    switches
        .iter()
        .zip(ends)
        .filter_map(|(&(start, is_off), end)| is_off.then_some((start, end)))
        .filter(|(start, _)| query.until.is_none_or(|until| *start <= until))
        .filter(|(_, end)| end.is_none() || *end > query.since)
        .collect()
}

/// Reads all files in `dir`.
pub(crate) fn summarize(dir: &Path, query: &AccessLogQuery) -> io::Result<FileSummary> {
    let filter = LineFilter::new(query);
    let mut groups: HashMap<Vec<u8>, (u64, TimeText, TimeText)> = HashMap::default();
    let mut oldest: Option<TimeText> = None;
    let mut switches = Vec::new();
    let mut n_bytes = 0;
    let mut is_cut = false;
    let mut n_unreadable = 0;
    let mut line = Vec::new();
    for (age, file) in rotating_log::newest_first(dir, FILE_NAME)?
        .into_iter()
        .enumerate()
    {
        let mut file = BufReader::with_capacity(256 << 10, file);
        loop {
            line.clear();
            if file.read_until(b'\n', &mut line)? == 0 {
                break;
            }
            let text = line
                .strip_prefix("\u{feff}".as_bytes())
                .unwrap_or(&line)
                .trim_ascii();
            let Some((time, fields)) = split(text) else {
                if age == 0 && !line.ends_with(b"\n") {
                    break; // The node is still writing this line.
                }
                let may_match = split_time(text).is_none_or(|(time, _)| filter.covers(&time));
                n_unreadable += u64::from(may_match && !text.is_empty());
                continue;
            };
            oldest = Some(oldest.unwrap_or(time).min(time));
            if let Some(level) = fields.strip_prefix(SWITCH_KEY) {
                switches.extend(parse_time(time).map(|time| (time, level == br#""off""#)));
                continue;
            }
            if !filter.matches(&time, fields) {
                continue;
            }
            if let Some((count, first, last)) = groups.get_mut(fields) {
                *count += 1;
                *first = time.min(*first);
                *last = time.max(*last);
            } else if n_bytes < SUMMARY_BYTES {
                n_bytes += line.len();
                groups.insert(fields.to_vec(), (1, time, time));
            } else {
                is_cut = true;
            }
        }
    }
    let mut requests = Vec::new();
    for (fields, (count, first, last)) in groups {
        let request = serde_json::from_slice(&[b"{", fields.as_slice(), b"}"].concat());
        match (request, parse_time(first), parse_time(last)) {
            (Ok(request), Some(first), Some(last)) => requests.push(RepeatedRequest {
                request,
                count,
                first,
                last,
            }),
            _ => n_unreadable += count,
        }
    }
    Ok(FileSummary {
        requests,
        n_unreadable,
        oldest: oldest.and_then(parse_time),
        is_cut,
        pauses: pauses(switches, query),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(time: u64, who: &str, subject: &str) -> String {
        let fields = r#""from":"::1","sdk":"","application":"","call":"c","status":200"#;
        format!(
            r#"{{"time":"{}","node":"n","who":"{who}","subject":"{subject}",{fields},"micros":{time}}}"#,
            Time(time)
        ) + "\n"
    }

    #[test]
    fn the_lines_of_one_caller_are_summed_over_rotated_and_damaged_files() {
        let dir = tempfile::tempdir().unwrap();
        let own = |time| line(time, "token ci", "a");
        let older = [
            own(1),
            own(2),
            own(3)[..70].to_owned() + "\n",
            line(3, "token ci2", "ci"),
        ];
        std::fs::write(dir.path().join("requests.1.jsonl"), older.concat()).unwrap();
        std::fs::write(dir.path().join("requests.jsonl"), own(4) + &own(5)).unwrap();
        let query = AccessLogQuery {
            who: Some("ci".into()),
            text: None,
            since: Some(Time(2)),
            until: Some(Time(4)),
        };
        let summary = summarize(dir.path(), &query).unwrap();
        let found: Vec<_> = summary
            .requests
            .iter()
            .map(|it| (it.count, it.first.0, it.last.0))
            .collect();
        assert_eq!(
            (found, summary.oldest, summary.is_cut),
            (vec![(2, 2, 4)], Some(Time(1)), false)
        );
    }

    #[test]
    fn each_line_is_read_or_counted_as_unreadable() {
        let good = line(5, "anonymous", "a");
        let sorted: std::collections::BTreeMap<String, serde_json::Value> =
            serde_json::from_str(&good).unwrap();
        let query = AccessLogQuery {
            since: Some(Time(2)),
            ..AccessLogQuery::default()
        };
        for (archived, n_read, n_unreadable) in [
            (
                format!("\u{feff}{good}\n{}", good.trim_end()).replace('\n', "\r\n"),
                2,
                0,
            ),
            (serde_json::to_string(&sorted).unwrap(), 0, 1),
            (good.replace("200", "?").repeat(2), 0, 2),
            (good[..70].to_owned(), 0, 1),
            (line(1, "anonymous", "a")[..70].to_owned(), 0, 0),
        ] {
            let dir = tempfile::tempdir().unwrap();
            std::fs::write(dir.path().join("requests.jsonl"), &good[..70]).unwrap();
            std::fs::write(dir.path().join("requests.1.jsonl"), &archived).unwrap();
            let summary = summarize(dir.path(), &query).unwrap();
            let n_found: u64 = summary.requests.iter().map(|it| it.count).sum();
            assert_eq!(
                (n_found, summary.n_unreadable),
                (n_read, n_unreadable),
                "{archived}"
            );
        }
    }

    #[test]
    fn a_summary_that_lacks_requests_says_so() {
        let dir = tempfile::tempdir().unwrap();
        let lines: String = (0..5_000)
            .map(|n| line(1, "anonymous", &format!("{n:800}")))
            .collect();
        std::fs::write(dir.path().join("requests.jsonl"), lines).unwrap();
        let summary = summarize(dir.path(), &AccessLogQuery::default()).unwrap();
        assert!(summary.is_cut && (4_000..5_000).contains(&summary.requests.len()));
    }
}
