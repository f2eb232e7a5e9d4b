//! One change that readers see. Events share their data with the registry, so making one formats and copies no text.

use std::sync::Arc;

use smol_str::SmolStr;

use crate::clock::Millis;
use crate::events::provenance::{Author, Provenance};
use crate::member_id::MemberId;
use crate::model::configuration_key::ConfigurationKey;
use crate::model::instance::{Instance, RowKey};
use crate::model::service_key::ServiceKey;
use crate::registry::overrides::Override;
use crate::registry::record::{Guarded, HiddenRows, Quarantine};

/// One change with its provenance.
#[derive(Clone, PartialEq, Debug)]
pub struct Event {
    /// What has changed.
    pub change: Change,
    /// Why, when, where and by whom. The times of the events of one instance rise.
    pub provenance: Provenance,
}

/// What has changed.
#[derive(Clone, PartialEq, Debug)]
pub enum Change {
    /// An instance has come, gone or changed.
    Instance {
        /// Its service.
        service: ServiceKey,
        /// The instance before; `None` when it comes.
        before: Option<InstanceView>,
        /// The instance afterwards; `None` when it goes.
        after: Option<InstanceView>,
    },
    /// A service has lost its last usable instance, or has one again.
    Service {
        /// The service.
        service: ServiceKey,
        /// True when it has no usable instance from now on.
        is_empty: bool,
    },
    /// Something that an operator has set begins, changes or ends.
    Override(Box<OverrideChange>),
    /// A configuration was published or removed.
    Configuration(Box<ConfigurationChange>),
    /// Another member has come or gone.
    Member(MemberId, MemberChange),
    /// Something has happened to a proposal or a rollout of a configuration. The text has its values, in a form of the caller.
    Notice(Box<ConfigurationKey>, Milestone, Box<str>),
}

/// An instance with the values of its override.
#[derive(Clone, PartialEq, Debug)]
pub struct InstanceView {
    /// The instance.
    pub instance: Arc<Instance>,
    /// True while a quarantine hides it.
    pub is_quarantined: bool,
}

impl InstanceView {
    /// The instance, unless it is in quarantine.
    pub fn listed(&self) -> Option<&Arc<Instance>> {
        (!self.is_quarantined).then_some(&self.instance)
    }

    /// True when clients may call the instance.
    pub fn is_usable(&self) -> bool {
        self.instance.is_usable() && !self.is_quarantined
    }

    /// True when both are the same for readers and operators.
    pub(crate) fn reads_like(&self, other: &InstanceView) -> bool {
        self.is_quarantined == other.is_quarantined && self.instance.reads_like(&other.instance)
    }

    /// What decides whether clients call the instance.
    pub(crate) fn state(&self) -> [bool; 4] {
        let instance = &self.instance;
        let has_weight = instance.weight > 0.0;
        [
            instance.healthy,
            instance.enabled,
            has_weight,
            self.is_quarantined,
        ]
    }
}

/// A change of something that an operator has set, with the values before and afterwards.
#[derive(Clone, PartialEq, Debug)]
pub enum OverrideChange {
    /// Weight, `enabled` and metadata of a row.
    Values(ServiceKey, RowKey, [Option<Arc<Override>>; 2]),
    /// A quarantine, or the [drain of a namespace](OverrideChange::drained_namespace).
    Quarantine(ServiceKey, HiddenRows, [Option<Arc<Quarantine>>; 2]),
    /// A guard against empty lists.
    Guard(Guarded, [Option<Millis>; 2]),
}

/// A change of a configuration. Never has its content.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConfigurationChange {
    /// The configuration.
    pub key: ConfigurationKey,
    /// The name of a gray release; `None` for the content that all others read.
    pub gray: Option<SmolStr>,
    /// The release before; `None` for a new one.
    pub before: Option<ConfigurationVersion>,
    /// The release afterwards; `None` for a removal.
    pub after: Option<ConfigurationVersion>,
    /// The id of its set, if that has several files.
    pub set: Option<u64>,
}

/// Names the content of a configuration.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConfigurationVersion {
    /// The version.
    pub version: u64,
    /// MD5 of the content, if it is known.
    pub md5: Option<[u8; 16]>,
}

/// What has become of a proposal or a rollout. The kinds of events of the API describe the variants.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)]
pub enum Milestone {
    ProposalOpened,
    ProposalClosed,
    RolloutAdvanced,
    RolloutPaused,
    RolloutPromoted,
    RolloutStopped,
    RolloutAlarm,
}

/// What has become of a member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MemberChange {
    /// It responds again.
    Up,
    /// It counts as dead.
    Down,
    /// It was added to the member list.
    Joined,
    /// It was removed from the member list.
    Left,
}

impl Event {
    /// Memory that the event takes or keeps from being freed, in bytes. Leaves out small instances: the registry has
    /// them too, or had them a moment ago.
    pub(crate) fn weight(&self) -> usize {
        const BOXED: usize = 512;
        let large = |size: usize| if size > BOXED { size } else { 0 };
        let held = match &self.change {
            Change::Instance { before, .. } => before.as_ref().map_or(0, |view| large(view.instance.size())),
            Change::Override(change) => match &**change {
                OverrideChange::Values(_, _, [Some(before), _]) => BOXED + before.metadata.size(),
                _ => BOXED,
            },
            Change::Configuration(_) | Change::Notice(..) => BOXED,
            Change::Service { .. } | Change::Member(..) => 0,
        };
        let author = self.provenance.by.as_ref().map_or(0, |_| size_of::<Author>());
        size_of::<Event>() + held + author
    }
}
