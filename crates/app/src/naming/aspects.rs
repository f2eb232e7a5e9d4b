//! The parts of the override of a row, which operators set and end one by one.
//!
//! A part that nobody has set follows the registration. The Nacos API and the previous release set all parts at once, so a part that
//! has the registered value counts only with a note.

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
        let plain = Override::default().filled(registered);
        let is_registered =
            |key: &str, value: &str| registered.is_some_and(|i| i.metadata.get(key) == Some(value));
        match self {
            Aspect::Disabled => (over.enabled, plain.enabled) == (Some(false), Some(true)),
            Aspect::Enabled => (over.enabled, plain.enabled) == (Some(true), Some(false)),
            Aspect::Weight => over.weight.is_some() && over.weight != plain.weight,
            Aspect::Metadata => over
                .metadata
                .iter()
                .any(|(key, value)| !is_registered(key, value)),
        }
    }

    /// The value of this part as a text, to notice a later change.
    pub(super) fn value(self, over: &Override) -> String {
        match self {
            Aspect::Disabled | Aspect::Enabled => over.enabled.map(|it| it.to_string()).unwrap_or_default(),
            Aspect::Weight => over.weight.map(|it| it.to_string()).unwrap_or_default(),
            Aspect::Metadata => {
                let mut pairs: Vec<_> = over.metadata.iter().collect();
                pairs.sort_unstable();
                serde_json::to_string(&pairs).unwrap_or_default()
            }
        }
    }

    /// The override without this part.
    pub(super) fn unset(self, over: &Override) -> Override {
        let mut over = over.clone();
        match self {
            Aspect::Disabled | Aspect::Enabled => over.enabled = None,
            Aspect::Weight => over.weight = None,
            Aspect::Metadata => over.metadata = Metadata::default(),
        }
        over
    }
}
