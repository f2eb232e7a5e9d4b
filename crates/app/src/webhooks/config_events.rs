//! Makes the events about configurations from the entries of their history and from notices, which all members have.

use std::collections::BTreeMap;
use std::ops::Range;

use rollcall_api_types::events::{Cause, EventAuthor};
use rollcall_api_types::webhooks::WebhookEventType;
use rollcall_api_types::{ColdSort, Time, U64};
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::{
    self as part, ChangeKind, Key, Recorded, ReleaseKey, change_sets,
};
use rollcall_consensus::parts::notices::{self, Notice, NoticeKind};
use rollcall_core::limits;
use rollcall_webhooks::payload::{self, ConfigData, ConfigVersion, Event, NoticeData, Payload, Why};
use serde_json::Map;

use tracing::warn;

use crate::application::Application;
use crate::store::documents::decode;

/// Largest number of entries in one write.
const BATCH: usize = 100;

/// The event of an entry.
pub(super) struct ConfigEvent {
    pub(super) id: String,
    pub(super) kind: WebhookEventType,
    /// Its configurations.
    pub(super) keys: Vec<Key>,
    /// Number of the write.
    pub(super) version: u64,
    pub(super) payload: Payload,
}

/// The number after that of the newest entry.
pub(super) async fn end(app: &Application) -> Result<u64, StoreError> {
    let reading = app.store().read(|rows| {
        let end = part::history_end(rows)?;
        let notice = notices::last_in(rows, end..u64::MAX, 1)?;
        Ok(notice.first().map_or(end, |(number, _)| number + 1))
    });
    reading.await
}

/// The events of the first entries with these numbers, and the number from which to go on.
pub(super) async fn read(
    app: &Application,
    numbers: Range<u64>,
) -> Result<(Vec<ConfigEvent>, u64), StoreError> {
    let cluster = app.webhooks().settings.cluster.clone();
    let reading = app.store().read(move |rows| {
        let entries = part::recorded_in(rows, numbers.clone(), BATCH)?;
        let next = entries.get(BATCH - 1).map_or(numbers.end, |(last, _)| last + 1);
        // The entry of a change has only the release before it. The next entry, or the configuration, has the one after it.
        let releases = entries.iter().map(|(_, recorded)| &recorded.entry.release);
        let known: BTreeMap<_, _> = releases.map(|release| (release.version, release.md5)).collect();
        let mut events = Vec::new();
        for (number, recorded) in entries {
            let md5 = match (known.get(&recorded.version), recorded.entry.what) {
                (_, ChangeKind::Removed) => None,
                (Some(md5), _) => Some(*md5),
                (None, _) => part::md5_after(rows, number, &recorded)?,
            };
            let set = change_sets::versions(rows, recorded.version)?;
            let set = (set.end - set.start > 1).then_some(U64(set.start));
            events.push(event(number, recorded, md5, set, &cluster));
        }
        let notices = notices::last_in(rows, numbers.start..next, usize::MAX)?;
        events.extend(
            notices
                .into_iter()
                .map(|(number, notice)| of_notice(number, notice, &cluster)),
        );
        events.cold_sort_by_key(|event| event.version);
        Ok((events, next))
    });
    reading.await
}

fn event(
    number: u64,
    Recorded { version, entry, note }: Recorded,
    md5: Option<[u8; 16]>,
    set: Option<U64>,
    cluster: &str,
) -> ConfigEvent {
    let release = |version, md5: Option<[u8; 16]>| ConfigVersion {
        version: U64(version),
        md5: md5.map(|md5| part::hex(&md5)),
    };
    let data = ConfigData {
        namespace: entry.key.namespace.to_string(),
        group: entry.key.group.to_string(),
        name: entry.key.data_id.to_string(),
        gray: match &entry.which {
            ReleaseKey::Formal => None,
            ReleaseKey::Beta => Some("beta".into()),
            ReleaseKey::Tag(tag) => Some(format!("tag:{tag}")),
        },
        before: (entry.what != ChangeKind::Created)
            .then(|| release(entry.release.version, Some(entry.release.md5))),
        after: (entry.what != ChangeKind::Removed).then(|| release(version, md5)),
        change: set,
        why: Why {
            cause: Cause::Operator,
            by: Some(author(&entry.by)),
            reason: note.as_deref().map(clipped),
        },
    };
    let (kind, event) = match entry.what {
        ChangeKind::Removed => (WebhookEventType::ConfigRemoved, Event::ConfigRemoved(data)),
        ChangeKind::Created | ChangeKind::Changed => {
            (WebhookEventType::ConfigChanged, Event::ConfigChanged(data))
        }
    };
    ConfigEvent {
        id: format!("msg_{:x}h{number:x}", entry.time),
        kind,
        keys: vec![entry.key],
        version,
        payload: Payload {
            event,
            timestamp: Time(entry.time),
            cluster: cluster.into(),
        },
    }
}

fn clipped(text: &str) -> String {
    limits::clipped(text).to_owned()
}

fn author(by: &part::Author) -> EventAuthor {
    EventAuthor {
        user: by.user.as_deref().map(clipped),
        ip: Some(clipped(&by.ip)).filter(|ip| !ip.is_empty()),
    }
}

fn of_notice(number: u64, notice: Notice, cluster: &str) -> ConfigEvent {
    let (key, several) = (
        notice.keys.first(),
        notice.keys.iter().filter(|_| notice.keys.len() > 1),
    );
    let details = match notice.details.as_str() {
        "" => Map::new(),
        // An error would hold up all later events.
        text => decode(text, format_args!("a notice about {}", key.data_id)).unwrap_or_else(|error| {
            warn!(%error, "webhooks get an event without its details");
            Map::new()
        }),
    };
    let data = NoticeData {
        namespace: key.namespace.to_string(),
        group: key.group.to_string(),
        name: key.data_id.to_string(),
        names: payload::names(several.map(|key| key.data_id.to_string())),
        id: U64(notice.id),
        by: (notice.by != part::Author::default()).then(|| author(&notice.by)),
        reason: notice.reason.as_deref().map(clipped),
        details,
    };
    let (kind, event) = match notice.kind {
        NoticeKind::ProposalOpened => (WebhookEventType::ProposalOpened, Event::ProposalOpened(data)),
        NoticeKind::ProposalClosed => (WebhookEventType::ProposalClosed, Event::ProposalClosed(data)),
        NoticeKind::RolloutAdvanced => (WebhookEventType::RolloutAdvanced, Event::RolloutAdvanced(data)),
        NoticeKind::RolloutPaused => (WebhookEventType::RolloutPaused, Event::RolloutPaused(data)),
        NoticeKind::RolloutPromoted => (WebhookEventType::RolloutPromoted, Event::RolloutPromoted(data)),
        NoticeKind::RolloutStopped => (WebhookEventType::RolloutStopped, Event::RolloutStopped(data)),
        NoticeKind::RolloutAlarm => (WebhookEventType::RolloutAlarm, Event::RolloutAlarm(data)),
    };
    ConfigEvent {
        id: format!("msg_{:x}p{number:x}", notice.time),
        kind,
        keys: notice.keys.into(),
        version: number / part::first_number(1),
        payload: Payload {
            event,
            timestamp: Time(notice.time),
            cluster: cluster.into(),
        },
    }
}
