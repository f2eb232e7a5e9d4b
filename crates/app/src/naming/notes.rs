//! Author, reason and end of overrides, as operator data of their own.
//!
//! A note has a digest of the value that it is about. It no longer counts once the value has changed, for example by a call of
//! the Nacos API.

use rollcall_api_types::naming::{OverrideInfo, OverrideKey, OverrideTerm};
use rollcall_api_types::{ApiError, ErrorDetail, Span, Time};
use rollcall_core::registry::{self, DataEntry, Override, Record, TextForm, TextKind, stable_digest};
use rollcall_core::{Limit, Millis, Now};
use rollcall_node::{Node, NodeError, Turn};
use serde::{Deserialize, Serialize};

use crate::naming::aspects::Aspect;
use crate::naming::target::Target;
use crate::request::durations::check_duration;
use crate::request::sender::Sender;
use crate::request::value_errors;

/// Who sets an override, why, and until when.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Intent {
    pub(super) by: String,
    pub(super) reason: Option<String>,
    pub(super) since: Time,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) until: Option<Time>,
}

/// The intent of one override. It is stored as JSON, so add only optional fields.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Note {
    pub(super) about: OverrideKey,
    #[serde(flatten)]
    pub(super) intent: Intent,
    /// Digest of the value that was set.
    value: String,
    /// Digest of the whole override of a row, if it was made for this part alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    alone: Option<String>,
}

impl Intent {
    /// The intent of a request. Without a login, the author is the address of the sender.
    pub(super) fn read(
        node: &Node,
        sender: &Sender,
        reason: Option<&str>,
        duration: Option<Span>,
        now: Now,
    ) -> Result<Self, ApiError> {
        let reason = reason.map(str::trim).filter(|reason| !reason.is_empty());
        let length = node
            .limits()
            .check(Limit::ReasonBytes, reason.map_or(0, str::len));
        length.map_err(|above| value_errors::above_limit("reason", above))?;
        if reason.is_some_and(|reason| reason.contains(char::is_control)) {
            return Err(
                ApiError::invalid("reason", "want one line without control characters")
                    .because(ErrorDetail::OneLine),
            );
        }
        duration.map_or(Ok(()), check_duration)?;
        let user = sender.event_author(None).and_then(|author| author.user.clone());
        let since = Time(node.registry().clock().cluster_time(now).0);
        Ok(Intent {
            by: user.map_or_else(|| sender.from.to_string(), Into::into),
            reason: reason.map(str::to_owned),
            until: duration.map(|duration| Time(since.0 + duration.0)),
            since,
        })
    }

    /// The same intent, with the `kept` terms of the override that it replaces.
    pub(super) fn keeping(&self, kept: &[OverrideTerm], replaced: Option<OverrideInfo>) -> Self {
        let mut intent = self.clone();
        if let Some(replaced) = replaced {
            if kept.contains(&OverrideTerm::Until) {
                intent.until = replaced.until;
            }
            if kept.contains(&OverrideTerm::Reason) {
                intent.reason = replaced.reason;
            }
        }
        intent
    }
}

impl Note {
    /// The note about a part of the override of a row. `is_alone`: the row has no other override.
    pub(super) fn of_row(
        target: &Target,
        intent: &Intent,
        aspect: Aspect,
        over: &Override,
        is_alone: bool,
    ) -> Self {
        Note {
            alone: is_alone.then(|| whole_digest(over)),
            ..Note::new(target, intent, &aspect.value(over))
        }
    }

    /// Stores the note about a quarantine or a guard that is about to be set, if the node will take that.
    pub(super) fn store_of_record(
        node: &Node,
        target: &Target,
        intent: &Intent,
        record: &Record,
        turn: &mut Turn<'_>,
    ) -> Result<(), NodeError> {
        if let Some(key) = target.record_key() {
            node.records.check(&key, record)?;
        }
        Note::new(target, intent, &record_value(record)).store(node, turn)
    }

    fn new(target: &Target, intent: &Intent, value: &str) -> Self {
        Note {
            about: target.key(),
            intent: intent.clone(),
            value: stable_digest(value),
            alone: None,
        }
    }

    pub(super) fn fits_row(&self, aspect: Aspect, over: &Override) -> bool {
        self.value == stable_digest(&aspect.value(over))
    }

    pub(super) fn fits_record(&self, record: &Record) -> bool {
        self.value == stable_digest(&record_value(record))
    }

    /// True when the override was made for this note, and has not changed since.
    pub(super) fn is_all_of(&self, over: &Override) -> bool {
        self.alone
            .as_ref()
            .is_some_and(|alone| *alone == whole_digest(over))
    }

    /// True when so many milliseconds have passed since a time in this stored note.
    pub(super) fn has_passed(&self, node: &Node, time: Time, delay: u64, now: Now) -> bool {
        let time = Millis(time.0) + Millis(delay);
        node.registry().table::<Note>().has_come(&self.about, time, now)
    }

    /// The stored note about a target, whether it still counts or not.
    pub(super) fn stored(node: &Node, target: &Target) -> Option<Note> {
        node.registry().table::<Note>().get(&target.key())
    }

    /// The notes that may end by themselves, and the others in the buckets for which `is_meant` is true.
    pub(super) fn ending_or_in(node: &Node, is_meant: impl Fn(usize) -> bool) -> Vec<DataEntry<Note>> {
        // This runs twice a second, and a search for the name of the field costs far less than parsing each note.
        let may_end = |text: &str| text.contains("\"until\"") || text.contains("\"kind\":\"enabled\"");
        let notes = node.registry().table::<Note>();
        notes.scan_texts(|bucket, text| is_meant(bucket) || may_end(text))
    }

    pub(super) fn store(&self, node: &Node, turn: &mut Turn<'_>) -> Result<(), NodeError> {
        node.records.put::<Note>(&self.about, self, turn)
    }

    /// Removes the note about an override, if there is one.
    pub(super) fn remove(node: &Node, about: &OverrideKey, turn: &mut registry::Turn<'_>) {
        let notes = node.registry().table::<Note>();
        if notes.contains(about) {
            notes.set(about, None, turn);
        }
    }
}

impl TextKind for Note {
    const FORM: TextForm = TextForm::OverrideNote;
    type Key = OverrideKey;
    type Value = Note;

    fn key_text(about: &OverrideKey) -> String {
        let OverrideKey {
            namespace,
            group,
            name,
            ip,
            port,
            cluster,
            kind,
        } = about;
        serde_json::to_string(&(namespace, group, name, ip, port, cluster, kind)).unwrap_or_default()
    }

    fn to_text(_: &OverrideKey, note: &Note) -> String {
        serde_json::to_string(note).unwrap_or_default()
    }

    fn from_text(text: &str) -> Option<(OverrideKey, Note)> {
        let note: Note = serde_json::from_str(text).ok()?;
        Some((note.about.clone(), note))
    }
}

fn record_value(record: &Record) -> String {
    match record {
        Record::Quarantine(why) => format!("{} {}", why.until.unwrap_or_default().0, why.reason),
        Record::ListGuard(time) => time.0.to_string(),
        _ => String::new(),
    }
}

fn whole_digest(over: &Override) -> String {
    stable_digest(&Aspect::ALL.map(|aspect| aspect.value(over)).join(" "))
}

#[cfg(test)]
mod tests {
    use rollcall_core::registry::{DataKind, RecordKey};
    use rollcall_core::{Instance, RowKey, ServiceKey};

    use super::*;

    #[test]
    fn what_is_stored_never_changes() {
        let row: RowKey = Instance::at("10.0.0.7", 80).row_key();
        let target = Target::Row(ServiceKey::new("", "", "orders"), row, Aspect::Weight);
        let intent = Intent {
            by: "ann".into(),
            reason: None,
            since: Time(1_000),
            until: Some(Time(2_000)),
        };
        let note = Note::of_row(
            &target,
            &intent,
            Aspect::Weight,
            &Override::default().filled(None),
            true,
        );
        let stored = concat!(
            r#"{"about":{"namespace":"public","group":"DEFAULT_GROUP","name":"orders","#,
            r#""ip":"10.0.0.7","port":80,"cluster":"DEFAULT","kind":"weight"},"by":"ann","reason":null,"#,
            r#""since":"1970-01-01T00:00:01.000Z","until":"1970-01-01T00:00:02.000Z","#,
            r#""value":"6b86b273ff34fce19d6b804eff5a3f57","alone":"9a411739a17d6a397c47ddeeacd42bf8"}"#,
        );
        assert_eq!(Note::to_text(&note.about, &note), stored);
        assert_eq!(Note::from_text(stored).unwrap().1, note);
        let carrier = ServiceKey::new("public", "ROLLCALL_OVERRIDE_NOTES", "14");
        assert_eq!(
            Note::record_key(&note.about),
            RecordKey::Cluster(carrier, "145fd836fabd4dd18a99c5ad37f1ee62".into())
        );
    }
}
