//! The parts of the override of a row, which operators set and end one by one.
//!
//! The registry keeps one override for a row, and that always has a weight and `enabled`, as in Nacos. A part that nobody
//! has set has the registered value.

use rollcall_api_types::naming::OverrideKind;
use rollcall_core::registry::Override;
use rollcall_core::{Instance, Metadata};

/// A part of the override of a row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Aspect {
    Disabled,
    Enabled,
    Weight,
    Metadata,
}

impl Aspect {
    pub(super) const ALL: [Aspect; 4] = [
        Aspect::Disabled,
        Aspect::Enabled,
        Aspect::Weight,
        Aspect::Metadata,
    ];

    pub(super) fn kind(self) -> OverrideKind {
        match self {
            Aspect::Disabled => OverrideKind::Disabled,
            Aspect::Enabled => OverrideKind::Enabled,
            Aspect::Weight => OverrideKind::Weight,
            Aspect::Metadata => OverrideKind::Metadata,
        }
    }

    /// True when this part makes readers see another value than the registered one. `registered` is `None` while the row
    /// is gone.
    pub(super) fn differs(self, over: &Override, registered: Option<&Instance>) -> bool {
        let plain = neutral(registered);
        let is_registered =
            |key: &str, value: &str| registered.is_some_and(|i| i.metadata.get(key) == Some(value));
        match self {
            Aspect::Disabled => !over.enabled && plain.enabled,
            Aspect::Enabled => over.enabled && !plain.enabled,
            Aspect::Weight => over.weight.to_bits() != plain.weight.to_bits(),
            Aspect::Metadata => over
                .metadata
                .iter()
                .any(|(key, value)| !is_registered(key, value)),
        }
    }

    /// The value of this part as a text, to notice a later change.
    pub(super) fn value(self, over: &Override) -> String {
        match self {
            Aspect::Disabled | Aspect::Enabled => over.enabled.to_string(),
            Aspect::Weight => over.weight.to_string(),
            Aspect::Metadata => {
                let mut pairs: Vec<_> = over.metadata.iter().collect();
                pairs.sort_unstable();
                serde_json::to_string(&pairs).unwrap_or_default()
            }
        }
    }

    /// The override with the registered value in this part.
    pub(super) fn reset(self, over: &Override, registered: Option<&Instance>) -> Override {
        let (plain, mut over) = (neutral(registered), over.clone());
        match self {
            Aspect::Disabled | Aspect::Enabled => over.enabled = plain.enabled,
            Aspect::Weight => over.weight = plain.weight,
            Aspect::Metadata => over.metadata = plain.metadata,
        }
        over
    }
}

/// The override that changes nothing.
pub(super) fn neutral(registered: Option<&Instance>) -> Override {
    Override {
        weight: registered.map_or(1.0, |instance| instance.weight),
        enabled: registered.is_none_or(|instance| instance.enabled),
        metadata: Metadata::default(),
    }
}
