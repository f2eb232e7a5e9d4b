//! Where each entry of the log is. The newest entries are in memory, because every entry is read soon after it is written.

use std::collections::VecDeque;
use std::io;

use openraft::LogIdOptionExt;

use super::files::{LogFile, Place};
use super::record::{Record, ReplayError, position};
use crate::raft_types::{Entry, Position, Vote, no_vote};

/// Memory for the newest entries, in bytes.
const CACHE: usize = 8 << 20;

/// Where an entry is.
#[derive(Clone, Copy, Debug)]
struct Slot {
    place: Place,
    position: Position,
}

/// What the log holds. All fields but `unsynced` say what is on disk.
#[derive(Debug, Default)]
pub(super) struct Index {
    pub(super) vote: Option<Vote>,
    pub(super) purged: Option<Position>,
    pub(super) files: Vec<LogFile>,
    /// The last entry that is known to be committed. Those up to it are final.
    committed: Option<Position>,
    /// All entries, the oldest first.
    slots: VecDeque<Slot>,
    /// The newest entries, each with its size.
    cache: VecDeque<(Entry, usize)>,
    cache_size: usize,
    /// The entries that wait for the disk.
    unsynced: VecDeque<Entry>,
}

/// Entries that are to be read from files.
pub(super) struct Reading {
    files: Vec<LogFile>,
    slots: Vec<Slot>,
    /// Those that follow them, and are in no file yet.
    unsynced: Vec<Entry>,
}

impl Index {
    /// Takes in a record that was read from a file.
    pub(super) fn replay(&mut self, place: Place, record: Record) -> Result<(), ReplayError> {
        match record {
            Record::Vote(vote) => self.vote = Some(vote),
            Record::Entries(entries) => {
                for entry in entries {
                    let position = position(&entry);
                    let last = self.slots.back().map(|last| last.position.index);
                    if last.is_some_and(|last| last + 1 != position.index) {
                        return Err(ReplayError::OutOfOrder(position));
                    }
                    self.slots.push_back(Slot { place, position });
                }
            }
            Record::Truncate(since) => self.truncate(since),
            Record::Purge(upto) => self.purge(upto),
        }
        Ok(())
    }

    /// Checks after the last record that no entry is missing.
    pub(super) fn check(&self) -> Result<(), ReplayError> {
        let next = self.purged.map_or(0, |purged| purged.index + 1);
        match self.slots.front() {
            Some(first) if first.position.index != next => Err(ReplayError::Missing(next)),
            _ => Ok(()),
        }
    }

    /// What each new file begins with.
    pub(super) fn head(&self) -> (Vote, Option<Position>) {
        (self.vote.unwrap_or_else(no_vote), self.purged)
    }

    /// True when the next frame belongs into a new file.
    pub(super) fn needs_new_file(&self) -> bool {
        self.files.last().is_none_or(LogFile::is_full)
    }

    /// Position of the last entry, also if it is removed.
    pub(super) fn last(&self) -> Option<Position> {
        self.unsynced.back().map(position).or_else(|| self.last_synced())
    }

    /// The same for the entries on disk.
    pub(super) fn last_synced(&self) -> Option<Position> {
        self.slots.back().map(|slot| slot.position).or(self.purged)
    }

    /// Position of the entry with this index, unless it is removed.
    fn position_at(&self, index: u64) -> Option<Position> {
        let offset = index.checked_sub(self.slots.front()?.position.index)?;
        Some(self.slots.get(usize::try_from(offset).ok()?)?.position)
    }

    /// Position of the last committed entry, also if it is removed.
    pub(super) fn committed(&self) -> Option<Position> {
        self.committed.max(self.purged)
    }

    /// Notes a committed entry, if the log has it. While a snapshot is installed, the log may have stale ones before it.
    pub(super) fn note_committed(&mut self, position: Position) {
        if self.position_at(position.index) == Some(position) {
            self.committed = self.committed.max(Some(position));
        }
    }

    /// True when no log can have both an entry at `other` and all entries that are committed here.
    pub(super) fn contradicts(&self, other: Position) -> bool {
        let nearest = match self.committed() {
            Some(last) if other.index < last.index => self.position_at(other.index).or(self.purged),
            last => last,
        };
        // Terms never fall within a log.
        nearest.is_some_and(|own| {
            (other.index <= own.index && other.leader_id > own.leader_id)
                || (other.index >= own.index && other.leader_id < own.leader_id)
        })
    }

    /// Adds entries that wait for the disk.
    pub(super) fn append(&mut self, entries: &[Entry]) {
        self.unsynced.extend(entries.iter().cloned());
    }

    /// Takes in the oldest record that has waited. It has `size` bytes.
    pub(super) fn note_synced(&mut self, place: Place, record: &Record, size: usize) {
        match record {
            Record::Vote(vote) => self.vote = Some(*vote),
            Record::Entries(entries) => self.place(place, entries.len(), size),
            Record::Truncate(since) => self.truncate(*since),
            Record::Purge(upto) => self.purge(*upto),
        }
    }

    fn place(&mut self, place: Place, n_entries: usize, size: usize) {
        let share = size / n_entries.max(1);
        for entry in self.unsynced.drain(..n_entries) {
            let position = position(&entry);
            self.slots.push_back(Slot { place, position });
            self.cache.push_back((entry, share));
            self.cache_size += share;
        }
        while self.cache_size > CACHE
            && let Some((_, share)) = self.cache.pop_front()
        {
            self.cache_size -= share;
        }
    }

    /// Removes the entries from `since` on.
    fn truncate(&mut self, since: u64) {
        while self
            .slots
            .pop_back_if(|slot| slot.position.index >= since)
            .is_some()
        {}
        while let Some((_, share)) = self.cache.pop_back_if(|(entry, _)| entry.log_id.index >= since) {
            self.cache_size -= share;
        }
    }

    /// Removes the entries up to `upto`.
    fn purge(&mut self, upto: Position) {
        self.purged = self.purged.max(Some(upto));
        while self
            .slots
            .pop_front_if(|slot| slot.position.index <= upto.index)
            .is_some()
        {}
        while let Some((_, share)) = self
            .cache
            .pop_front_if(|(entry, _)| entry.log_id.index <= upto.index)
        {
            self.cache_size -= share;
        }
    }

    /// The number of entries that begin before the last `n_bytes` of the files.
    pub(super) fn n_entries_before_last(&self, n_bytes: u64) -> u64 {
        let is_before = |slot: &Slot| {
            let files = self.files.iter().filter(|file| file.number >= slot.place.file);
            files.map(|file| file.length).sum::<u64>() > slot.place.offset + n_bytes
        };
        self.purged.next_index() + self.slots.partition_point(is_before) as u64
    }

    /// The oldest file with an entry that is needed.
    pub(super) fn first_needed_file(&self) -> u64 {
        self.slots.front().map_or(u64::MAX, |first| first.place.file)
    }

    /// The entries with an index in `[start, end)`, if all of them are in memory; else what is needed to read them.
    pub(super) fn entries(&self, start: u64, end: u64) -> Result<Vec<Entry>, Reading> {
        let unsynced = self
            .unsynced
            .iter()
            .skip_while(|entry| entry.log_id.index < start);
        let unsynced = unsynced.take_while(|entry| entry.log_id.index < end).cloned();
        if start >= self.last_synced().next_index() {
            return Ok(unsynced.collect());
        }
        let first = self.cache.front().map(|(entry, _)| entry.log_id.index);
        if let Some(first) = first
            && first <= start
        {
            let n_skipped = usize::try_from(start - first).unwrap_or(usize::MAX);
            let cached = self.cache.iter().skip(n_skipped).map(|(entry, _)| entry);
            return Ok(cached
                .take_while(|entry| entry.log_id.index < end)
                .cloned()
                .chain(unsynced)
                .collect());
        }
        let first = self.slots.front().map_or(0, |slot| slot.position.index);
        let n_skipped = usize::try_from(start.saturating_sub(first)).unwrap_or(usize::MAX);
        let slots = self.slots.iter().skip(n_skipped);
        let slots: Vec<Slot> = slots
            .take_while(|slot| slot.position.index < end)
            .copied()
            .collect();
        let first = slots.first().map_or(u64::MAX, |slot| slot.place.file);
        let last = slots.last().map_or(0, |slot| slot.place.file);
        let files = self
            .files
            .iter()
            .filter(|file| (first..=last).contains(&file.number));
        Err(Reading {
            files: files.cloned().collect(),
            slots,
            unsynced: unsynced.collect(),
        })
    }
}

impl Reading {
    /// Reads the entries. Stops after the frame in which they reach `limit` bytes. Blocks.
    pub(super) fn read(self, limit: usize) -> io::Result<Vec<Entry>> {
        let (mut found, mut size) = (Vec::new(), 0);
        let mut frame: Option<(Place, std::vec::IntoIter<Entry>)> = None;
        for slot in self.slots {
            if frame.as_ref().is_none_or(|(place, _)| *place != slot.place) {
                if size >= limit {
                    return Ok(found);
                }
                let file = self.files.iter().find(|file| file.number == slot.place.file);
                let body = file.ok_or_else(|| io::Error::other("a file of the log is gone"))?;
                let body = body.read(slot.place.offset)?;
                size += body.len();
                let Ok(Record::Entries(entries)) = postcard::from_bytes(&body) else {
                    return Err(io::Error::other("a record of the log has no entries"));
                };
                frame = Some((slot.place, entries.into_iter()));
            }
            let mut entries = frame.iter_mut().flat_map(|(_, entries)| entries);
            let entry = entries.find(|entry| position(entry) == slot.position);
            found.push(entry.ok_or_else(|| io::Error::other("an entry of the log is gone"))?);
        }
        found.extend(self.unsynced);
        Ok(found)
    }
}
