//! Reads server-sent events from a response.

use std::marker::PhantomData;

use reqwest::Response;
use rollcall_platform::root_cause::root_cause;
use serde::de::DeserializeOwned;

use super::refusal::Refusal;

/// Longest event, in bytes.
const MAX_EVENT: usize = 16 << 20;

/// A stream whose events have a `T` as their data.
pub(crate) struct EventReader<T> {
    response: Response,
    /// What has arrived after the last whole line.
    unread: Vec<u8>,
    /// The id of the last event that had one.
    pub last_id: Option<String>,
    data: PhantomData<T>,
}

impl<T: DeserializeOwned> EventReader<T> {
    pub(super) fn new(response: Response) -> Self {
        EventReader {
            response,
            unread: Vec::new(),
            last_id: None,
            data: PhantomData,
        }
    }

    /// The data of the next event. Skips heartbeats, and events that only a newer release knows.
    ///
    /// # Errors
    /// The stream has ended.
    pub(crate) async fn next(&mut self) -> Result<T, Refusal> {
        let (mut data, mut id) = (String::new(), None);
        loop {
            let line = self.line(MAX_EVENT.saturating_sub(data.len())).await?;
            match line.split_once(':') {
                Some(("data", value)) => data.push_str(value),
                Some(("id", value)) => id = Some(value.trim().to_owned()),
                None if line.is_empty() => {
                    self.last_id = id.take().or(self.last_id.take());
                    if let Ok(event) = serde_json::from_str(&std::mem::take(&mut data)) {
                        return Ok(event);
                    }
                }
                _ => {}
            }
        }
    }

    async fn line(&mut self, max_bytes: usize) -> Result<String, Refusal> {
        loop {
            if let Some(end) = self.unread.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = self.unread.drain(..=end).collect();
                return Ok(String::from_utf8_lossy(&line).trim_end().to_owned());
            }
            match self.response.chunk().await {
                _ if self.unread.len() > max_bytes => return Err(Refusal::new("an event is above 16 MiB")),
                Ok(Some(bytes)) => self.unread.extend_from_slice(&bytes),
                Ok(None) => return Err(Refusal::new("the node has ended the stream")),
                Err(error) => return Err(Refusal::new(root_cause(&error))),
            }
        }
    }
}
