//! The bounded queue of one webhook.

use std::ops::ControlFlow;

use super::rows::{Kind, Message, Progress, number_in, read, write};
use super::{MAX_QUEUED, MAX_QUEUED_BYTES};
use crate::parts::table_numbers::WEBHOOKS;
use crate::tables::Tables;

/// The queue of a webhook, while a command changes it.
pub(super) struct Queue {
    id: u64,
    pub(super) progress: Progress,
}

impl Queue {
    /// `None` when no webhook has this id.
    pub(super) fn open(tables: &mut Tables<'_>, id: u64) -> Option<Queue> {
        let progress = read(tables, &Kind::Progress.key_of(id, &[]))?;
        Some(Queue { id, progress })
    }

    pub(super) fn empty(id: u64) -> Queue {
        let progress = Progress::default();
        Queue { id, progress }
    }

    pub(super) fn save(&self, tables: &mut Tables<'_>) {
        write(tables, &Kind::Progress.key_of(self.id, &[]), &self.progress);
    }

    /// Adds a message at the end. Returns the number of old ones that it has dropped to make room.
    pub(super) fn push(&mut self, tables: &mut Tables<'_>, message: &Message) -> u64 {
        let number = self.progress.next;
        if let Some(topic) = &message.topic {
            let key = Kind::Topic.key_of(self.id, topic);
            if let Some(former) = read(tables, &key) {
                self.remove(tables, former);
            }
            write(tables, &key, &number);
        }
        write(tables, &self.key(number), message);
        self.progress.next += 1;
        self.progress.n_queued += 1;
        self.progress.n_bytes += message.body.len() as u64;
        let (mut n_queued, mut n_bytes) = (self.progress.n_queued, self.progress.n_bytes);
        if n_queued <= MAX_QUEUED && n_bytes <= MAX_QUEUED_BYTES {
            return 0;
        }
        self.drop_while(tables, message.time, |_, oldest| {
            let is_full = n_queued > MAX_QUEUED || n_bytes > MAX_QUEUED_BYTES;
            n_queued = n_queued.saturating_sub(1);
            n_bytes = n_bytes.saturating_sub(oldest.body.len() as u64);
            is_full
        })
    }

    /// Drops the oldest messages for which `goes` holds, and returns their number.
    pub(super) fn drop_while(
        &mut self,
        tables: &mut Tables<'_>,
        time: u64,
        goes: impl FnMut(u64, &Message) -> bool,
    ) -> u64 {
        let n_dropped = self.remove_while(tables, goes);
        if n_dropped > 0 {
            self.progress.n_dropped += n_dropped;
            self.progress.dropped_at = time;
        }
        n_dropped
    }

    /// Removes the oldest messages for which `goes` holds, and returns their number.
    pub(super) fn remove_while(
        &mut self,
        tables: &mut Tables<'_>,
        mut goes: impl FnMut(u64, &Message) -> bool,
    ) -> u64 {
        let mut numbers = Vec::new();
        tables.scan_queue(WEBHOOKS, &Kind::Message.key_of(self.id, &[]), |key, row| {
            if postcard::from_bytes(row).is_ok_and(|message| !goes(number_in(key), &message)) {
                return ControlFlow::Break(());
            }
            numbers.push(number_in(key));
            ControlFlow::Continue(())
        });
        for number in &numbers {
            self.remove(tables, *number);
        }
        numbers.len() as u64
    }

    fn remove(&mut self, tables: &mut Tables<'_>, number: u64) {
        if let Some(Message { topic, body, .. }) = read(tables, &self.key(number)) {
            self.progress.n_bytes = self.progress.n_bytes.saturating_sub(body.len() as u64);
            if let Some(topic) = topic {
                tables.remove(WEBHOOKS, &Kind::Topic.key_of(self.id, &topic));
            }
        }
        tables.remove(WEBHOOKS, &self.key(number));
        self.progress.n_queued = self.progress.n_queued.saturating_sub(1);
    }

    fn key(&self, number: u64) -> Vec<u8> {
        Kind::Message.key_of(self.id, &number.to_be_bytes())
    }
}
