//! Changes configurations, in one way.
//!
//! Each writer makes edits, has each checked once with `Writes::checked`, and hands them to `Writes::submit`. A publication is a set of
//! one file. Proposals and rollouts prepare their edits in the same way, and the store applies them later.
//!
//! | files | contents |
//! |---|---|
//! | `submit.rs` | the way into the store, or to an upstream server |
//! | `content_checks.rs`, `syntax_check.rs`, `harms.rs` | refuse a text with a wrong syntax; one that cuts off listeners, or undoes an encryption |
//! | [`rule_checks`], `listener_census.rs` | what the store must know to decide on rules, and what a refused writer is told |
//! | `publication.rs`, `releases.rs`, [`metadata`], [`batch`] | writers without a base version, such as the APIs of Nacos |
//! | [`edit`], `check.rs` | native API: changes on a base version; what a publication would meet |
//! | `undo.rs`, `unchanged.rs` | takes changes back; finds publications that change nothing |
//! | `delivery_warnings.rs` | who would not get a content because of its secrets |

pub mod batch;
mod check;
pub(crate) mod content_checks;
pub(crate) mod delivery_warnings;
pub mod edit;
mod harms;
pub(crate) mod listener_census;
pub mod metadata;
mod publication;
mod releases;
pub mod rule_checks;
pub(crate) mod submit;
mod syntax_check;
mod unchanged;
mod undo;

use std::sync::Arc;

use rollcall_configs::table::Table;
use rollcall_consensus::Store;

use self::content_checks::ContentChecks;
use self::rule_checks::RuleChecks;
use super::copies::ClientCopies;
use super::history::History;
use super::reading::Reads;
use super::rollout_releases::RolloutReleases;
use super::upstream::UpstreamSlot;

/// All changes of configurations.
#[derive(Debug)]
pub struct Writes {
    pub(super) store: Store,
    pub(super) table: Arc<Table>,
    pub(super) reads: Arc<Reads>,
    pub(super) history: Arc<History>,
    pub(super) copies: Arc<ClientCopies>,
    pub(super) upstream: UpstreamSlot,
    pub(super) rollouts: Arc<dyn RolloutReleases>,
    pub(crate) contents: ContentChecks,
    /// The checks against rules.
    pub rules: RuleChecks,
}
