//! The tables of all parts. The numbers are on disk.

use crate::tables::Table;

pub(crate) const INSTANCES: Table = Table(1);
pub(crate) const CONFIGURATIONS: Table = Table(2);
pub(crate) const CONFIGURATION_STATE: Table = Table(3);
pub(crate) const CONFIGURATION_TEXTS: Table = Table(4);
pub(crate) const CONFIGURATION_HISTORY: Table = Table(5);
pub(crate) const CONFIGURATION_HISTORY_OF: Table = Table(6);
pub(crate) const USERS: Table = Table(7);
pub(crate) const WEBHOOKS: Table = Table(8);
pub(crate) const BRIDGE: Table = Table(9);
pub(crate) const PROPOSALS: Table = Table(10);
pub(crate) const PROPOSAL_TEXTS: Table = Table(11);
pub(crate) const ROLLOUTS: Table = Table(12);
pub(crate) const NOTICES: Table = Table(14);
pub(crate) const CLOSED_PROPOSALS: Table = Table(15);
pub(crate) const BRIDGE_MARKS: Table = Table(18);
pub(crate) const BASELINES: Table = Table(20);
pub(crate) const SECRETS: Table = Table(21);

/// The tables whose rows readers learn when they begin, in order. The others are read only when somebody asks for a row.
pub(crate) const TOLD: [Table; 9] = [
    INSTANCES,
    CONFIGURATIONS,
    CONFIGURATION_STATE,
    USERS,
    BRIDGE,
    PROPOSALS,
    ROLLOUTS,
    CLOSED_PROPOSALS,
    SECRETS,
];
