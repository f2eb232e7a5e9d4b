//! The registry as data: rows of services, their publishers, and operator data.
//!
//! | files | contents |
//! |---|---|
//! | `client_id`, `row`, `listing`, `overrides`, `sizes`, `write_checks`, `record`, `data_kind`, `released_forms`, `namespace_drain`, `operation`, `entry_ops`, `turn`, `selection`, `tombstone_expiry` | plain types |
//! | `tombstones`, `masks`, `further_entries`, `address_filter`, `last_reads`, `publisher_counts`, `answer_budget`, `compressed_text`, `compressed_lists`, `chunk`, `service`, `view`, `service_table`, `distinct_addresses`, `host_texts`, `list_compression`, `clients`, `catalog`, `change_counts`, `row_counts`, `listing_observer`, `digest`, `tombstone_index`, `record_table`, `beat_schedule`, `flagged_queue`, `held_lists`, `metadata_pool`, `supersessions` | the parts of the state |
//! | `state` | [`Registry`]: all parts together. It has the writes; a read that needs one part is a method of that part |
//! | `targets` | the row that an address means |
//! | `operator_tombstones` | when expired tombstones of operator data may go |
//! | `event_recording` | makes events of changes |
//! | `edit` | one change of one service; every change of rows uses this file |
//! | `publish`, `objection`, `beat_rows_and_overrides`, `mirrored_rows`, `deregistration`, `beat_expiry`, `records`, `empty_list_guard`, `masking`, `cleaning`, `abandoned_overrides` | writes of this member |
//! | `data_table` | typed access to the operator data of `released_forms` |
//! | `publish_from_members`, `connection_rows`, `orphans`, `rows_by_origin`, `apply_operation` | data from other members, and the [`Inventory`] that members compare |
//! | `changed_services` | what background work asks for |
//! | `address_search`, `publishers`, `census`, `inspection`, `operator_data` | reports for operators, and backups |
//!
//! Each file uses only files that come before it in this table.

mod abandoned_overrides;
mod address_filter;
mod address_search;
mod answer_budget;
mod apply_operation;
mod beat_expiry;
mod beat_rows_and_overrides;
mod beat_schedule;
mod catalog;
mod census;
mod change_counts;
mod changed_services;
mod chunk;
mod cleaning;
mod client_id;
mod clients;
mod compressed_lists;
mod compressed_text;
mod connection_rows;
mod data_kind;
mod data_table;
mod deregistration;
mod digest;
mod distinct_addresses;
mod edit;
mod empty_list_guard;
mod entry_ops;
mod event_recording;
mod flagged_queue;
mod further_entries;
mod held_lists;
mod host_texts;
mod inspection;
mod last_reads;
mod list_compression;
mod listing;
mod listing_observer;
mod masking;
mod masks;
mod metadata_pool;
mod mirrored_rows;
mod namespace_drain;
mod objection;
mod operation;
mod operator_data;
mod operator_tombstones;
mod orphans;
pub(crate) mod overrides;
mod persistent_rows;
mod publish;
mod publish_from_members;
mod publisher_counts;
mod publishers;
pub(crate) mod record;
mod record_table;
mod records;
mod ref_time;
mod released_forms;
mod row;
mod row_counts;
mod rows_by_origin;
mod selection;
mod service;
mod service_table;
mod sizes;
mod state;
mod supersessions;
mod targets;
mod tombstone_expiry;
mod tombstone_index;
mod tombstones;
mod turn;
mod view;
mod write_checks;

pub use crate::model::service_key::N_BUCKETS;
pub use answer_budget::AnswerBudget;
pub use beat_expiry::{Judge, KEY_NOT_JUDGED};
pub use beat_rows_and_overrides::Unwritten;
pub use catalog::Catalog;
pub use census::{Census, N_BUSIEST};
pub use chunk::HostEncoder;
pub use cleaning::{Lives, TOMBSTONE_BUDGET};
pub use client_id::ClientId;
pub use clients::Clients;
pub use compressed_lists::CompressedHosts;
pub use compressed_text::{CompressedText, HostCompressor};
pub use connection_rows::connection_rows;
pub use data_kind::DataKind;
pub use data_table::{DataEntry, DataTable};
pub use deregistration::RowHolder;
pub use digest::{Digests, root_of};
pub use distinct_addresses::needs_distinct_addresses;
pub use entry_ops::OpWithEntries;
pub use held_lists::{GUARD_MAX, HeldLists};
pub use host_texts::HostTexts;
pub use inspection::{RowDetails, RowOverride, ServiceStatus};
pub use last_reads::{LastReads, ReadOver};
pub use listing_observer::ListingObserver;
pub use masking::SilenceCriteria;
pub use mirrored_rows::{BridgedEntries, BridgedRows, FurtherByRow, MirrorWrite, NativeRow};
pub use operation::{RowOp, Versioned, VersionedKind, VersionedValue};
pub use orphans::Fleet;
pub use overrides::{Override, OverrideEdit};
pub use persistent_rows::{Kind, STORE};
pub use publish::{Superseded, UnknownClient};
pub use publish_from_members::ReceivedVia;
pub use record::{
    ClusterSettings, Guarded, HiddenRows, NamespaceSettings, OVERRIDE_LETTER, Quarantine, Record, RecordKey,
    RecordKind, RecordKindRow, ServiceSettings,
};
pub use record_table::RecordTable;
pub use ref_time::RefTime;
pub use released_forms::{
    MemberDrain, NamespaceDrain, PassedValues, TextForm, TextKind, has_reserved_clusters, stable_digest,
};
pub use row::{Heard, MirroredRow, Publication, Publisher};
pub use row_counts::RowCounts;
pub use rows_by_origin::{Inventory, Scope, versioned_rows};
pub use selection::{ClusterFilter, Selected, Selection};
pub use service::Service;
pub use service_table::ServiceTable;
pub use state::{DeregisteredHolder, Registry};
pub use tombstone_expiry::{OPERATOR_TOMBSTONE_LIFE, TombstoneExpiry};
pub use tombstone_index::IndexedTombstone;
pub use turn::{Changes, ReplicationLog, Turn};
pub use view::{EncodedHosts, ServiceView};
pub use write_checks::{Refusal, WriteChecks};

#[cfg(test)]
mod parallel_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod tombstone_tests;
