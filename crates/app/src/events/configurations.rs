//! Makes events of the changes of configurations, and of the notices about their proposals and rollouts.

use std::ops::Range;
use std::sync::Arc;

use rollcall_api_types::events::EventValues;
use rollcall_configs::draft::table_key;
use rollcall_consensus::parts::configurations::{ChangeKind, Entry, Recorded, ReleaseKey};
use rollcall_consensus::parts::notices::{Notice, NoticeKind};
use rollcall_core::events::{
    Author, Cause, Change, ConfigurationChange, ConfigurationVersion, Event, Milestone, Provenance,
};
use rollcall_core::{ConfigurationKey, MemberId, Millis, clock, limits};
use rollcall_node::Node;
use smol_str::format_smolstr;

/// Records the event of a new entry in the history. Its time comes from the entry alone, so it has the same id at all
/// members, and also when the store applies the entry again after a restart. `set` has the versions of the last set of several files.
pub(crate) fn record(node: &Node, recorded: &Recorded, set: &Range<u64>) {
    let Entry {
        key,
        which,
        what,
        release,
        by,
        time,
    } = &recorded.entry;
    let of_entry = Some(ConfigurationVersion {
        version: release.version,
        md5: Some(release.md5),
    });
    // The entry of a change has only the release before it.
    let changed = Some(ConfigurationVersion {
        version: recorded.version,
        md5: None,
    });
    let (before, after) = match what {
        ChangeKind::Created => (None, of_entry),
        ChangeKind::Changed => (of_entry, changed),
        ChangeKind::Removed => (of_entry, None),
    };
    let change = ConfigurationChange {
        key: ConfigurationKey::new(&key.namespace, &key.group, &key.data_id),
        gray: match which {
            ReleaseKey::Formal => None,
            ReleaseKey::Beta => Some("beta".into()),
            ReleaseKey::Tag(tag) => Some(format_smolstr!("tag:{tag}")),
        },
        before,
        after,
        set: set.contains(&recorded.version).then_some(set.start),
    };
    let author = Author {
        user: by.user.clone(),
        ip: by.ip.parse().ok(),
        reason: recorded.note.as_deref().map(|note| limits::clipped(note).into()),
    };
    node.registry().events().record(Event {
        change: Change::Configuration(Box::new(change)),
        provenance: Provenance {
            time: clock::event_time(Millis(*time), recorded.version),
            by: Some(Arc::new(author)),
            ..Provenance::at(MemberId::default(), Cause::Operator)
        },
    });
}

/// Records the events of the notice with this number, which have the same ids at all members too. Each file gets its own,
/// because permissions and timelines are those of one configuration.
pub(crate) fn record_notice(node: &Node, number: u64, notice: Notice) {
    let milestone = match notice.kind {
        NoticeKind::ProposalOpened => Milestone::ProposalOpened,
        NoticeKind::ProposalClosed => Milestone::ProposalClosed,
        NoticeKind::RolloutAdvanced => Milestone::RolloutAdvanced,
        NoticeKind::RolloutPaused => Milestone::RolloutPaused,
        NoticeKind::RolloutPromoted => Milestone::RolloutPromoted,
        NoticeKind::RolloutStopped => Milestone::RolloutStopped,
        NoticeKind::RolloutAlarm => Milestone::RolloutAlarm,
    };
    let author = Author {
        user: notice.by.user,
        ip: notice.by.ip.parse().ok(),
        reason: notice.reason.map(|reason| limits::clipped(&reason).into()),
    };
    let (author, codes) = (Arc::new(author), codes(&notice.details));
    for key in &notice.keys {
        node.registry().events().record(Event {
            change: Change::Notice(Box::new(table_key(key)), milestone, codes.clone()),
            provenance: Provenance {
                time: clock::event_time(Millis(notice.time), number),
                by: Some(author.clone()),
                ..Provenance::at(MemberId::default(), Cause::Operator)
            },
        });
    }
}

/// Those details of a notice that an event has as its values, as JSON; or nothing.
fn codes(details: &str) -> Box<str> {
    let Ok(values) = serde_json::from_str::<EventValues>(details) else {
        return Box::default();
    };
    let subject = values
        .subject
        .as_deref()
        .map(|subject| limits::clipped(subject).into());
    serde_json::to_string(&EventValues { subject, ..values })
        .unwrap_or_default()
        .into()
}
