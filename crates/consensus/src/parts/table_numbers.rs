//! The parts of the store, and their tables. The numbers are on disk.

use std::collections::BTreeSet;

use crate::tables::Table;

/// One kind of data in the store. Match it without a wildcard, so that a new kind does not compile until readers, backups and
/// digests know it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// Persistent instances.
    Instances,
    /// The releases of configurations, and the rules for them.
    Configurations,
    /// Former releases.
    History,
    /// Users, permissions and tokens.
    Users,
    /// Webhooks and their queues.
    Webhooks,
    /// The bridge to Nacos, its agreements, and its copy of persistent instances.
    Bridge,
    /// Open proposals.
    Proposals,
    /// The last rollout of each configuration.
    Rollouts,
    /// What events and webhooks say about proposals and rollouts.
    Notices,
    /// Closed proposals.
    ClosedProposals,
    /// What `config apply` remembers.
    Baselines,
    /// The versions of secrets.
    Secrets,
    /// Fallback rules.
    Fallbacks,
    /// Other clusters whose lists are read.
    Sites,
    /// The backups that were restored.
    Restores,
}

/// What the readers of [`Changes`](crate::Changes) learn of a table.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FeedMode {
    /// All rows when they begin, and then each change.
    All,
    /// Only the changes.
    Changes,
    /// Nothing. A row is read when somebody asks for it.
    Nothing,
}

macro_rules! tables {
    ($($name:ident = $number:literal, $part:expr, $mode:expr;)*) => {
        $(pub(crate) const $name: Table = Table($number);)*

        #[deny(unreachable_patterns)] // A number is used twice.
        fn declaration(table: Table) -> Option<(Part, FeedMode)> {
            match table {
                $($name => Some(($part, $mode)),)*
                _ => None,
            }
        }
    };
}

tables! {
    INSTANCES = 1, Part::Instances, FeedMode::All;
    CONFIGURATIONS = 2, Part::Configurations, FeedMode::All;
    CONFIGURATION_STATE = 3, Part::Configurations, FeedMode::All;
    CONFIGURATION_TEXTS = 4, Part::Configurations, FeedMode::Nothing;
    CONFIGURATION_HISTORY = 5, Part::History, FeedMode::Changes;
    CONFIGURATION_HISTORY_OF = 6, Part::History, FeedMode::Nothing;
    USERS = 7, Part::Users, FeedMode::All;
    WEBHOOKS = 8, Part::Webhooks, FeedMode::Nothing;
    BRIDGE = 9, Part::Bridge, FeedMode::All;
    PROPOSALS = 10, Part::Proposals, FeedMode::All;
    PROPOSAL_TEXTS = 11, Part::Proposals, FeedMode::Nothing;
    ROLLOUTS = 12, Part::Rollouts, FeedMode::All;
    NOTICES = 14, Part::Notices, FeedMode::Changes;
    CLOSED_PROPOSALS = 15, Part::ClosedProposals, FeedMode::All;
    BRIDGE_AGREEMENTS = 18, Part::Bridge, FeedMode::Nothing;
    BASELINES = 20, Part::Baselines, FeedMode::Nothing;
    SECRETS = 21, Part::Secrets, FeedMode::All;
    FALLBACKS = 22, Part::Fallbacks, FeedMode::All;
    SITES = 23, Part::Sites, FeedMode::All;
    MIRRORED_INSTANCES = 24, Part::Bridge, FeedMode::Nothing;
    CHANGE_SETS = 25, Part::History, FeedMode::Changes;
    ROLLOUTS_OF_SETS = 26, Part::Rollouts, FeedMode::All;
    OPEN_ROLLOUT_OF = 27, Part::Rollouts, FeedMode::Nothing;
    RESTORES = 28, Part::Restores, FeedMode::Nothing;
}

impl Part {
    /// All parts.
    pub fn all() -> BTreeSet<Part> {
        (0..=u8::MAX).map(Table).filter_map(Part::of).collect()
    }

    /// The part of a table.
    pub(crate) fn of(table: Table) -> Option<Part> {
        declaration(table).map(|(part, _)| part)
    }

    /// The name for operators.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Part::Instances => "persistent instances",
            Part::Configurations => "configurations",
            Part::History => "history",
            Part::Users => "users",
            Part::Webhooks => "webhooks",
            Part::Bridge => "bridge",
            Part::Proposals => "proposals",
            Part::Rollouts => "rollouts",
            Part::Notices => "notices",
            Part::ClosedProposals => "closed proposals",
            Part::Baselines => "baselines",
            Part::Secrets => "secrets",
            Part::Fallbacks => "fallback rules",
            Part::Sites => "sites",
            Part::Restores => "restores",
        }
    }

    /// The part of a table, if readers learn its changes.
    pub(crate) fn followed_in(table: Table) -> Option<Part> {
        let (part, mode) = declaration(table)?;
        (mode != FeedMode::Nothing).then_some(part)
    }
}

/// The tables whose rows readers learn when they begin, in order.
pub(crate) fn feed_tables() -> impl Iterator<Item = Table> {
    (0..=u8::MAX)
        .map(Table)
        .filter(|table| matches!(declaration(*table), Some((_, FeedMode::All))))
}
