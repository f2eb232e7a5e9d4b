//! The log against a list in memory, with a new start at any moment.

use std::path::Path;
use std::time::Duration;

use futures_util::{FutureExt, TryStreamExt};
use openraft::storage::{IOFlushed, RaftLogStorage, RaftLogStorageExt};
use openraft::vote::leader_id_adv::CommittedLeaderId;
use openraft::{EntryPayload, RaftLogReader};
use proptest::prelude::*;

use super::RaftLog;
use super::files::Files;
use super::record::Record;
use crate::local_faults::LocalFaults;
use crate::raft_types::{Entry, Piece, Position, Proposal, Vote, WriteId, no_vote};

/// What happens to the log.
#[derive(Clone, Debug)]
enum Step {
    Append { n_entries: u64, size: usize },
    Truncate(prop::sample::Index),
    Purge(prop::sample::Index),
    Vote(u64),
    Restart,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (1..20_u64, 1..100_000_usize).prop_map(|(n_entries, size)| Step::Append { n_entries, size }),
        1 => any::<prop::sample::Index>().prop_map(Step::Truncate),
        1 => any::<prop::sample::Index>().prop_map(Step::Purge),
        1 => (1..9_u64).prop_map(Step::Vote),
        2 => Just(Step::Restart),
    ]
}

fn position(index: u64) -> Position {
    Position::new(CommittedLeaderId { term: 1, node_id: 1 }, index)
}

fn entry(index: u64, size: usize) -> Entry {
    let id = WriteId {
        process: 0,
        number: index,
    };
    let piece = Piece {
        write: id,
        parcel: id,
        number: 0,
        n_pieces: 2,
        bytes: vec![index as u8; size].into(),
    };
    Entry {
        log_id: position(index),
        payload: EntryPayload::Normal(Proposal::Piece(piece)),
    }
}

fn open(dir: &Path) -> RaftLog {
    RaftLog::open(
        dir,
        tokio::sync::watch::channel(u64::MAX).1,
        LocalFaults::default(),
    )
    .unwrap()
}

async fn until_synced(log: &RaftLog) {
    while log.queued_bytes() > 0 {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

async fn run(steps: Vec<Step>) {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path());
    let (mut entries, mut next, mut vote): (Vec<Entry>, u64, Option<Vote>) = (Vec::new(), 0, None);
    for step in steps {
        match step {
            Step::Append { n_entries, size } => {
                let new: Vec<Entry> = (next..next + n_entries).map(|index| entry(index, size)).collect();
                log.append(new.clone(), IOFlushed::noop()).await.unwrap();
                entries.extend(new);
                next += n_entries;
            }
            Step::Truncate(at) if !entries.is_empty() => {
                let at = at.index(entries.len());
                next = entries[at].log_id.index;
                let kept = next.checked_sub(1).map(|index| entry(index, 0).log_id);
                log.truncate_after(kept).await.unwrap();
                entries.truncate(at);
            }
            Step::Purge(at) if !entries.is_empty() => {
                let at = at.index(entries.len());
                log.purge(entries[at].log_id).await.unwrap();
                until_synced(&log).await;
                entries.drain(..=at);
            }
            Step::Truncate(_) | Step::Purge(_) => {}
            Step::Vote(term) => {
                vote = Some(Vote::new(term, 1));
                log.save_vote(&Vote::new(term, 1)).await.unwrap();
            }
            Step::Restart => {
                until_synced(&log).await;
                log = open(dir.path());
            }
        }
        assert_eq!(
            log.read_vote().await.unwrap().unwrap_or_else(no_vote),
            vote.unwrap_or_else(no_vote)
        );
        assert_eq!(log.last().map_or(0, |last| last.index + 1), next);
        assert!(log.try_get_log_entries(..).await.unwrap() == entries);
        if let (Some(first), Some(last)) = (entries.first(), entries.last()) {
            let (start, end) = (first.log_id.index, last.log_id.index + 1);
            let some = log.limited_get_log_entries(start, end).await.unwrap();
            assert!(!some.is_empty() && some == entries[..some.len()]);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]
    #[test]
    fn the_log_holds_what_was_written_also_after_a_restart(steps in proptest::collection::vec(step(), 1..24)) {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(run(steps));
    }
}

#[tokio::test]
async fn only_entries_that_exclude_committed_ones_are_a_conflict() {
    let at = |term, index| Position::new(CommittedLeaderId { term, node_id: 1 }, index);
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path());
    let entries = [1, 2, 2, 4, 4, 5]
        .into_iter()
        .zip(0..)
        .map(|(term, index)| Entry {
            log_id: at(term, index),
            payload: EntryPayload::Blank,
        });
    log.save_vote(&Vote::new_committed(5, 1)).await.unwrap();
    log.blocking_append(entries).await.unwrap();
    log.save_committed(Some(at(4, 4))).await.unwrap();
    log.purge(at(2, 1)).await.unwrap();
    until_synced(&log).await;
    for log in [log, open(dir.path())] {
        for fitting in [
            at(1, 0),
            at(2, 1),
            at(2, 2),
            at(4, 4),
            at(4, 5),
            at(6, 5),
            at(6, 9),
        ] {
            assert!(!log.contradicts(fitting, None), "{fitting}");
        }
        for other in [at(3, 0), at(1, 1), at(3, 2), at(3, 3), at(6, 4), at(3, 9)] {
            let by = |term| log.contradicts(other, Some(Vote::new_committed(term, 1)));
            assert!(log.contradicts(other, None) && by(6) && !by(4), "{other}");
        }
    }
}

/// OA6-3. The writer cannot run before this task waits.
#[tokio::test]
async fn entries_can_be_sent_before_their_sync_but_are_neither_applied_nor_noted_as_committed() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path());
    let entries = Vec::from_iter((0..3).map(|index| entry(index, 10)));
    for entry in entries.clone() {
        let appended = log.append([entry], IOFlushed::noop()).now_or_never();
        appended.unwrap().unwrap();
    }
    let sent = log.limited_get_log_entries(0, 3).now_or_never();
    assert_eq!(sent.unwrap().unwrap(), entries);
    log.save_committed(Some(position(1))).await.unwrap();
    assert_eq!(log.read_committed().await.unwrap(), None);
    assert!(log.entries_stream(0..2).now_or_never().is_none());

    let applied: Vec<_> = log.entries_stream(0..2).await.try_collect().await.unwrap();
    assert_eq!(applied, entries[..2]);
    assert_eq!(
        open(dir.path()).read_committed().await.unwrap(),
        Some(position(1))
    );
}

/// OA6-3
#[tokio::test]
async fn waiting_entries_share_a_frame_and_other_records_keep_their_place() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path());
    for index in 0..5 {
        log.append([entry(index, 10)], IOFlushed::noop()).await.unwrap();
        if index == 2 {
            log.purge(position(0)).await.unwrap();
        }
    }
    log.truncate_after(Some(position(3))).await.unwrap();
    let mut frames = Vec::new();
    let read = Files::open(dir.path(), |_, body| {
        frames.push(match postcard::from_bytes(body)? {
            Record::Vote(_) => "vote".into(),
            Record::Entries(entries) => format!("{} entries", entries.len()),
            Record::Truncate(_) => "truncation".into(),
            Record::Purge(_) => "purge".into(),
        });
        Ok(())
    });
    read.unwrap();
    assert_eq!(frames, ["vote", "3 entries", "purge", "2 entries", "truncation"]);
}

#[tokio::test]
async fn an_append_waits_while_the_queue_is_full() {
    let dir = tempfile::tempdir().unwrap();
    let (mut log, mut large) = (open(dir.path()), entry(0, 1 << 20));
    let mut is_taken = |index| {
        large.log_id = position(index);
        let appended = log.append([large.clone()], IOFlushed::noop());
        appended.now_or_never().is_some()
    };
    assert_eq!((0..100).take_while(|index| is_taken(*index)).count(), 63);
    assert_eq!(log.last(), Some(position(62)));
}
