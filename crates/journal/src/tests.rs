//! The journal as a whole, in virtual time, with real files.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rollcall_api_types::events::EventKind;
use rollcall_core::events::{Cause, Change, Event, InstanceView, Provenance, Recorder};
use rollcall_core::{Instance, MemberId, Metadata, Millis, Now, ServiceKey};

use crate::segment::{OpenSegment, entries};
use crate::*;

const SECOND: u64 = 1_000 << 16;
const START: u64 = 1_700_000_000 * SECOND;
const EVENT_TTL: Millis = Millis::secs(7 * 24 * 3600);

/// A journal with its queue and its clock.
struct Fixture {
    journal: Journal,
    recorder: Recorder,
    now: u64,
    /// The steady time, while it differs from `now`.
    steady: Option<u64>,
}

fn view(instance: Instance) -> Option<InstanceView> {
    Some(InstanceView {
        instance: Arc::new(instance),
        is_quarantined: false,
    })
}

fn ip(n: usize) -> String {
    format!("10.{}.{}.{}", n >> 16, n >> 8 & 255, n & 255)
}

impl Fixture {
    /// A process that begins to serve at `now`.
    fn start(dir: Option<&Path>, size: usize, now: u64) -> Self {
        let recorder = Recorder::default();
        recorder.note_member(&"a:1".into());
        let dir = dir.map(Path::to_owned);
        let journal = Journal::open(
            JournalSettings {
                dir,
                size,
                life: EVENT_TTL,
            },
            &recorder,
        );
        recorder.set_serving(true, now);
        let fixture = Fixture {
            journal,
            recorder,
            now,
            steady: None,
        };
        fixture.settle();
        fixture
    }

    fn change(&mut self, service: &str, before: Option<InstanceView>, after: Option<InstanceView>) {
        self.now += SECOND / 1000;
        let service = ServiceKey::new("", "", service);
        self.recorder.record(Event {
            change: Change::Instance {
                service,
                before,
                after,
            },
            provenance: Provenance {
                time: self.now,
                ..Provenance::at(MemberId::of("a:1"), Cause::Registered)
            },
        });
    }

    /// Registers instances with these numbers, one each millisecond, in a thousand services.
    fn register(&mut self, numbers: std::ops::Range<usize>) {
        for n in numbers {
            self.change(
                &format!("service-{}", n % 1000),
                None,
                view(Instance::at(&ip(n), 80)),
            );
            if n % 200 == 0 {
                self.settle();
            }
        }
        self.settle();
    }

    /// The present time, in a process that has run for long.
    fn moment(&self) -> Moment {
        let (time, wall) = (self.now, Millis(self.now >> 16));
        let clocks = Now {
            steady: self.steady.map_or(wall, |steady| Millis(steady >> 16)),
            ..Now::at(EVENT_TTL, wall)
        };
        Moment { time, clocks }
    }

    fn settle(&self) {
        self.journal.take_in(&self.recorder, self.moment());
        self.journal.write(self.now);
    }

    fn close(self) -> u64 {
        self.journal.close(&self.recorder, self.moment());
        self.now
    }

    fn page(&self, filter: &Filter, before: Option<EventId>, limit: usize, is_late: bool) -> Found {
        let search = Search {
            filter,
            times: std::slice::from_ref(&(0..=u64::MAX)),
            before,
            limit,
            accepts: &mut |_| true,
            is_late: &|| is_late,
        };
        self.journal.search(search, self.moment())
    }

    fn all(&self) -> Found {
        self.page(&Filter::default(), None, usize::MAX, false)
    }
}

fn reasons(found: &Found) -> Vec<GapReason> {
    found.gaps.iter().map(|gap| gap.reason).collect()
}

/// Each of the first `n` events of [`Fixture::register`] is found or lies in a gap.
fn assert_found_or_marked(found: &Found, n: u64) {
    let times: std::collections::BTreeSet<_> = found.records.iter().map(|record| record.id.time).collect();
    for time in (1..=n).map(|n| START + n * (SECOND / 1000)) {
        let is_marked = found.gaps.iter().any(|gap| (gap.from..=gap.to).contains(&time));
        assert!(times.contains(&time) || is_marked, "{time} of {:?}", found.gaps);
    }
}

fn segments(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut paths: Vec<_> = paths
        .filter(|path| path.extension().is_some_and(|e| e == "events"))
        .collect();
    paths.sort();
    paths
}

#[test]
fn events_survive_a_restart_and_the_time_between_is_a_gap() {
    for is_orderly in [true, false] {
        let dir = tempfile::tempdir().unwrap();
        let mut first = Fixture::start(Some(dir.path()), 1 << 20, START);
        first.register(0..1000);
        let (before, ended) = (first.all(), first.now);
        assert_eq!(
            (before.records.len(), reasons(&before)),
            (1000, vec![GapReason::NotKept])
        );
        if is_orderly {
            first.close();
        }
        let second = Fixture::start(Some(dir.path()), 1 << 20, ended + 90 * SECOND);
        let after = second.all();
        assert_eq!(after.records, before.records);
        assert_eq!(reasons(&after), [GapReason::NotKept, GapReason::NodeDown]);
        let began = if is_orderly { ended } else { START };
        assert_eq!((after.gaps[1].from, after.gaps[1].to), (began, second.now));
        let third = Fixture::start(Some(dir.path()), 1 << 20, second.close() + 90 * SECOND);
        assert!(!reasons(&third.all()).contains(&GapReason::Damaged));
    }
}

#[test]
fn a_short_jump_ahead_deletes_nothing_and_spoils_no_later_gap() {
    let dir = tempfile::tempdir().unwrap();
    let mut first = Fixture::start(Some(dir.path()), 1 << 20, START);
    first.register(0..10);
    let right = first.now;
    (first.now, first.steady) = (right + 30 * 86_400 * SECOND, Some(right));
    (0..20).for_each(|_| first.register(10..11));
    (first.now, first.steady) = (right + 3 * SECOND, None);
    first.settle();
    first.now += 20 * SECOND;
    first.settle();
    let streamed = first.journal.live().after(0).unwrap();
    assert_eq!(streamed.iter().map(|record| record.repetitions).sum::<u32>(), 30);
    let ended = first.close();
    let found = Fixture::start(Some(dir.path()), 1 << 20, ended + 90 * SECOND).all();
    assert_eq!(
        found
            .records
            .iter()
            .filter(|record| record.id.time <= right)
            .count(),
        10
    );
    assert_eq!(
        (found.gaps[1].from, found.gaps[1].to),
        (ended, ended + 90 * SECOND)
    );
}

#[test]
fn the_gap_of_a_start_with_a_fast_clock_ends_with_the_correction() {
    let dir = tempfile::tempdir().unwrap();
    let ended = Fixture::start(Some(dir.path()), 1 << 20, START).close();
    let mut second = Fixture::start(Some(dir.path()), 1 << 20, ended + 8 * 3_600 * SECOND);
    second.now = ended + 600 * SECOND;
    second.settle();
    let gap = second.all().gaps[1];
    assert!(gap.from == ended && gap.to < second.now + 10 * SECOND, "{gap:?}");
}

#[test]
fn pages_have_each_event_once_also_when_each_search_is_late() {
    let mut fixture = Fixture::start(None, 1 << 20, START);
    fixture.register(0..4000);
    let of_service = Filter {
        name: Some("service-7".into()),
        ..Filter::default()
    };
    for (filter, n_events) in [(Filter::default(), 4000), (of_service, 4)] {
        for (limit, is_late) in [(333, false), (3000, true)] {
            let (mut ids, mut before) = (Vec::new(), None);
            loop {
                let page = fixture.page(&filter, before, limit, is_late);
                ids.extend(page.records.iter().map(|record| record.id));
                before = page.reached;
                if before.is_none() {
                    break;
                }
            }
            assert_eq!(ids.len(), n_events);
            assert!(ids.is_sorted_by(|newer, older| newer > older));
        }
    }
}

#[test]
fn size_age_and_memory_bound_the_history_and_move_its_begin() {
    let dir = tempfile::tempdir().unwrap();
    for (dir, size, n, most) in [
        (Some(dir.path()), 1 << 20, 12_000, 1 << 20),
        (None, 256 << 20, 40_000, 4 << 20),
    ] {
        let mut fixture = Fixture::start(dir, size, START);
        fixture.register(0..n);
        let found = fixture.all();
        assert!(
            (n / 2..n).contains(&found.records.len()),
            "{}",
            found.records.len()
        );
        assert_eq!(reasons(&found), [GapReason::NotKept]);
        assert_found_or_marked(&found, n as u64);
        let mut metrics = rollcall_core::Metrics::default();
        fixture.journal.metrics(&mut metrics);
        assert!(metrics.get("rollcall_events_bytes").unwrap() <= most);
        let on_disk = || {
            dir.into_iter()
                .flat_map(segments)
                .map(|path| path.metadata().unwrap().len())
                .sum::<u64>()
        };
        assert!(on_disk() <= most);
        fixture.now += (EVENT_TTL.0 << 16) + SECOND;
        fixture.settle();
        assert_eq!((fixture.all().records.len(), on_disk()), (0, 0));
        if dir.is_some() {
            let again = Fixture::start(dir, size, fixture.close() + SECOND);
            assert!(!reasons(&again.all()).contains(&GapReason::Damaged));
        }
    }
}

#[test]
fn each_kind_of_damage_is_a_marked_gap_and_the_rest_is_found() {
    fn flip(path: &Path, at: impl Fn(usize) -> usize) {
        let mut bytes = fs::read(path).unwrap();
        let at = at(bytes.len());
        bytes[at] ^= 0x40;
        fs::write(path, bytes).unwrap();
    }
    let damages: [fn(&Path); 7] = [
        |path| flip(path, |_| 0),
        |path| flip(path, |_| 15),
        |path| flip(path, |_| 2000),
        |path| fs::write(path, &fs::read(path).unwrap()[..1000]).unwrap(),
        |path| fs::write(path, []).unwrap(),
        |path| fs::remove_file(path).unwrap(),
        |path| flip(&path.with_file_name("state"), |len| len - 1),
    ];
    for (n, damage) in damages.into_iter().enumerate() {
        for which in [0, 1, 3] {
            let dir = tempfile::tempdir().unwrap();
            let mut first = Fixture::start(Some(dir.path()), 1 << 20, START);
            first.register(0..1000);
            let ended = first.close();
            let paths = segments(dir.path());
            assert_eq!(paths.len(), 4);
            damage(&paths[which]);
            let found = Fixture::start(Some(dir.path()), 1 << 20, ended + 90 * SECOND).all();
            assert!(
                reasons(&found).contains(&GapReason::Damaged),
                "damage {n} of segment {which}"
            );
            assert!(found.records.len() > 650);
            assert_found_or_marked(&found, 1000);
        }
    }
}

#[test]
fn a_disk_that_fails_loses_only_what_does_not_fit_into_memory() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path().join("events");
    fs::write(&dir, "a file is in the way").unwrap();
    let mut first = Fixture::start(Some(&dir), 256 << 20, START);
    first.register(0..40_000);
    let before = first.all();
    assert_eq!(reasons(&before), [GapReason::NotKept, GapReason::DiskFailed]);
    assert!(before.records.len() > 20_000);
    assert_found_or_marked(&before, 40_000);
    fs::remove_file(&dir).unwrap();
    let after = Fixture::start(Some(&dir), 256 << 20, first.close()).all();
    assert!(after.records.len() > 20_000);
    assert_found_or_marked(&after, 40_000);
}

#[test]
fn a_full_queue_is_a_gap_and_resets_readers() {
    let mut fixture = Fixture::start(None, 256 << 20, START);
    fixture.recorder.set_capacity(10_000);
    let position = fixture.journal.live().head();
    fixture.register(1..200);
    let found = fixture.all();
    assert_eq!(reasons(&found), [GapReason::NotKept, GapReason::Overflow]);
    assert_found_or_marked(&found, 199);
    let head = fixture.journal.live().head();
    assert_eq!(fixture.journal.live().after(position), Err(Behind(head)));
}

#[test]
fn a_reader_may_be_a_thousand_events_behind() {
    let mut fixture = Fixture::start(None, 1 << 20, START);
    fixture.register(0..1001);
    let live = fixture.journal.live();
    assert_eq!(live.after(1).unwrap().len(), 1000);
    assert_eq!(live.after(1001), Ok(Vec::new()));
    assert_eq!(
        (live.after(0), live.after(1002)),
        (Err(Behind(1001)), Err(Behind(1001)))
    );
}

#[test]
fn an_instance_that_flaps_a_thousand_times_a_second_takes_few_events_and_keeps_its_last_state() {
    let dir = tempfile::tempdir().unwrap();
    let mut fixture = Fixture::start(Some(dir.path()), 1 << 20, START);
    let instance = view(Instance::at("10.0.0.7", 80));
    for n in 0..15_000 {
        fixture.change("orders", None, instance.clone());
        fixture.change("orders", instance.clone(), None);
        if n % 25 == 0 {
            fixture.settle();
        }
    }
    fixture.settle();
    assert!(fixture.journal.live().head() <= 10 + 30);
    let (before, ended) = (fixture.all(), fixture.close());
    let after = Fixture::start(Some(dir.path()), 1 << 20, ended).all();
    for Found { records, .. } in [before, after] {
        assert!(records.len() <= 10 + 5, "{}", records.len());
        assert_eq!(
            records.iter().map(|record| record.repetitions).sum::<u32>(),
            30_000
        );
        assert_eq!((records[0].kind, records[0].id.time), (EventKind::Down, ended));
    }
}

#[test]
fn an_event_keeps_only_the_metadata_that_have_changed_and_few_of_them() {
    let mut fixture = Fixture::start(None, 1 << 20, START);
    let with = |value: &str| {
        let changing = (0..100).map(|n| (format!("key-{n}").into(), value.repeat(1000).into()));
        view(Instance {
            metadata: Metadata::from_pairs([("zone".into(), "b".into())].into_iter().chain(changing)),
            ..Instance::at("10.0.0.7", 80)
        })
    };
    fixture.change("orders", with("a"), with("说"));
    fixture.settle();
    let Some(Values::Instance { metadata, .. }) = fixture.all().records.remove(0).after else {
        panic!("no instance");
    };
    assert_eq!(
        (metadata.len(), &metadata[0]),
        (3, &("key-0".into(), "说".repeat(42).into()))
    );
}

#[test]
fn the_bytes_of_format_1_never_change() {
    let mut fixture = Fixture::start(None, 1 << 20, START);
    fixture.register(7..8);
    let (record, mut segment) = (fixture.all().records.remove(0), OpenSegment::default());
    segment.append(&record);
    let hex: String = segment.bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(hex, include_str!("segment_v1.txt").trim());
    assert_eq!(entries(&segment.bytes).next().unwrap().record(), Some(record));
    assert_eq!(
        xxhash_rust::xxh3::xxh3_64(&segment.summary.to_bytes()),
        8_926_224_047_334_471_202
    );
}

/// Fills a journal of the default size, and times what `why` asks of it.
#[test]
#[ignore = "run by scripts/test.sh soak"]
fn searches_in_a_full_journal_take_less_than_200_ms() {
    let (dir, clock) = (
        tempfile::tempdir().unwrap(),
        rollcall_platform::clock::Clock::start(),
    );
    let mut fixture = Fixture::start(Some(dir.path()), 256 << 20, START);
    fixture.register(0..2_600_000);
    println!("2,600,000 events taken and written in {}", clock.now().mono);
    let (ended, began) = (fixture.close(), clock.now().mono);
    let fixture = Fixture::start(Some(dir.path()), 256 << 20, ended);
    println!(
        "{} segments opened in {}",
        segments(dir.path()).len(),
        clock.now().mono.since(began)
    );
    let filter = |name: Option<&str>, ip: Option<String>| Filter {
        name: name.map(Into::into),
        ip: ip.map(Into::into),
        ..Filter::default()
    };
    for (what, filter) in [
        ("an address in one old segment", filter(None, Some(ip(500_000)))),
        ("a service in every segment", filter(Some("service-7"), None)),
        ("a service in none", filter(Some("absent"), None)),
    ] {
        let began = clock.now().mono;
        let n_found = fixture.page(&filter, None, 5000, false).records.len();
        let time = clock.now().mono.since(began);
        println!("{what}: {n_found} events in {time}");
        assert!(time < Millis(200));
    }
}

/// Segments have these numbers, in the head of each event and in its record.
#[test]
fn each_kind_keeps_its_number_in_files() {
    let released = "Up Down Healthy Unhealthy Changed ServiceEmpty ServiceRecovered Override Configuration MemberUp \
        MemberDown MemberJoined MemberLeft";
    for (number, name) in (0..).zip(released.split(' ')) {
        let kind: EventKind = postcard::from_bytes(&[number]).unwrap();
        assert_eq!((format!("{kind:?}").as_str(), kind as u8), (name, number));
    }
    assert!((0..EventKind::Other as u8).eq(EventKind::ALL.map(|kind| kind as u8)));
}

#[test]
fn the_codes_of_a_notice_follow_its_record_where_an_earlier_release_does_not_look() {
    let plain = Record {
        id: EventId::first_at(7),
        kind: EventKind::ProposalClosed,
        subject: Subject::Namespace("n".into()),
        cause: 0,
        by: None,
        node: None,
        before: None,
        after: None,
        repetitions: 1,
        first_time: None,
        codes: None,
        set: None,
    };
    let coded = Record {
        codes: Some("{}".into()),
        ..plain.clone()
    };
    let mut segment = OpenSegment::default();
    segment.append(&plain);
    segment.append(&coded);
    let ending = [postcard::to_vec(&plain).unwrap(), b"\x02{}".to_vec()].concat();
    assert!(segment.bytes.ends_with(&ending));
    let read: Vec<_> = entries(&segment.bytes)
        .filter_map(|entry| entry.record())
        .collect();
    assert_eq!(read, [plain, coded]);
}
