//! Overrides: values that operators set for one row, and changes of them.

use std::collections::BTreeSet;

use smol_str::SmolStr;

use crate::model::instance::Instance;
use crate::model::metadata::Metadata;

/// Values that an operator sets for a row. They replace the values of every publisher of the row. A part that nobody has set follows
/// the registration.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Override {
    /// Weight that clients see.
    pub weight: Option<f64>,
    /// Whether clients see the row.
    pub enabled: Option<bool>,
    /// Metadata that clients see in addition to the published metadata. If both have a key, the value of the override
    /// counts.
    pub metadata: Metadata,
}

impl Override {
    /// The instance that clients see in place of the registered one.
    pub fn laid_over(&self, registered: &Instance) -> Instance {
        Instance {
            weight: self.weight.unwrap_or(registered.weight),
            enabled: self.enabled.unwrap_or(registered.enabled),
            metadata: registered.metadata.overlaid(&self.metadata),
            ..registered.clone()
        }
    }

    /// True when the weight or `enabled` follows the registration. The previous release has no such overrides.
    pub fn is_partial(&self) -> bool {
        self.weight.is_none() || self.enabled.is_none()
    }

    /// The same with the registered values in place of the unset parts, or the defaults while the row is gone.
    #[must_use]
    pub fn filled(self, registered: Option<&Instance>) -> Override {
        Override {
            weight: self.weight.or(Some(registered.map_or(1.0, |it| it.weight))),
            enabled: self.enabled.or(Some(registered.is_none_or(|it| it.enabled))),
            ..self
        }
    }
}

/// A change of an override by a call of the Nacos API, which sets more than it names, as Nacos does. The owner of the service applies
/// the change, so two changes at the same moment do not undo each other.
#[derive(Clone, PartialEq, Debug)]
pub enum OverrideEdit {
    /// Sets all parts.
    Replace {
        /// Weight that clients see.
        weight: f64,
        /// Whether clients see the row.
        enabled: bool,
        /// All pairs of the override.
        metadata: Metadata,
    },
    /// Sets only the given values. Without an earlier override, the other values become weight 1 and enabled, even if
    /// the row has different ones.
    Patch {
        /// Weight that clients see.
        weight: Option<f64>,
        /// Whether clients see the row.
        enabled: Option<bool>,
        /// All pairs of the override.
        metadata: Option<Metadata>,
    },
    /// Adds pairs. Weight and `enabled` stay as clients see them.
    Lay(Metadata),
    /// Removes the pairs with these keys from the override. All other values stay as clients see them, including the
    /// metadata from the registration.
    TakeAway(Vec<SmolStr>),
}

impl OverrideEdit {
    /// The pairs that this change sets.
    pub fn pairs(&self) -> Option<&Metadata> {
        match self {
            OverrideEdit::Replace { metadata, .. } => Some(metadata),
            OverrideEdit::Patch { metadata, .. } => metadata.as_ref(),
            OverrideEdit::Lay(pairs) => Some(pairs),
            OverrideEdit::TakeAway(_) => None,
        }
    }

    /// The new override. `former` is the old override, and `shown` is the row that clients see. `None` when nothing
    /// changes.
    pub fn applied(self, former: Option<&Override>, shown: &Instance) -> Option<Override> {
        let as_shown = |edit: &dyn Fn(&Metadata) -> Metadata| {
            let former = former.map(|over| &over.metadata);
            let metadata = edit(former.unwrap_or(&Metadata::default()));
            let changes = former.map_or(!metadata.is_empty(), |former| *former != metadata);
            changes.then_some(Override {
                weight: Some(shown.weight),
                enabled: Some(shown.enabled),
                metadata,
            })
        };
        match self {
            OverrideEdit::Replace {
                weight,
                enabled,
                metadata,
            } => Some(Override {
                weight: Some(weight),
                enabled: Some(enabled),
                metadata,
            }),
            OverrideEdit::Patch {
                weight,
                enabled,
                metadata,
            } => {
                let former = former
                    .cloned()
                    .unwrap_or_else(|| Override::default().filled(None));
                Some(Override {
                    weight: weight.or(former.weight),
                    enabled: enabled.or(former.enabled),
                    metadata: metadata.unwrap_or(former.metadata),
                })
            }
            OverrideEdit::Lay(pairs) => as_shown(&|former| former.overlaid(&pairs)),
            OverrideEdit::TakeAway(keys) => as_shown(&|former| {
                let keys: BTreeSet<_> = keys.iter().collect();
                let kept = former.iter().filter(|(key, _)| !keys.contains(key));
                Metadata::from_pairs(kept.cloned())
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn metadata(pairs: &[(&str, &str)]) -> Metadata {
        Metadata::from_pairs(pairs.iter().map(|(k, v)| (SmolStr::new(k), SmolStr::new(v))))
    }

    fn over(weight: f64, pairs: &[(&str, &str)]) -> Override {
        Override {
            weight: Some(weight),
            enabled: Some(false),
            metadata: metadata(pairs),
        }
    }

    fn shown() -> Instance {
        Instance {
            ip: "10.0.0.1".into(),
            port: 1,
            cluster: "DEFAULT".into(),
            weight: 7.0,
            enabled: false,
            healthy: true,
            metadata: metadata(&[("registered", "1")]),
            instance_id: None,
            is_persistent: false,
        }
    }

    #[test]
    fn a_patch_changes_what_it_names_and_begins_from_weight_one_and_enabled() {
        let patch = |weight, metadata| OverrideEdit::Patch {
            weight,
            enabled: None,
            metadata,
        };
        let made = patch(Some(2.0), None).applied(None, &shown());
        let wanted = Override {
            weight: Some(2.0),
            enabled: Some(true),
            metadata: Metadata::default(),
        };
        assert_eq!(made, Some(wanted));

        let former = over(3.0, &[("a", "1")]);
        let made = patch(None, Some(metadata(&[("b", "2")]))).applied(Some(&former), &shown());
        assert_eq!(made, Some(over(3.0, &[("b", "2")])));
        assert_eq!(patch(None, None).applied(Some(&former), &shown()), Some(former));
    }

    /// DI-3
    #[test]
    fn an_unset_part_follows_the_registration_until_it_is_filled() {
        let canary = Override {
            weight: Some(0.1),
            ..Override::default()
        };
        let filled = canary.clone().filled(Some(&shown()));
        let ready = Instance {
            enabled: true,
            ..shown()
        };
        let seen =
            [&canary, &filled].map(|over| (over.laid_over(&ready).weight, over.laid_over(&ready).enabled));
        assert_eq!(seen, [(0.1, true), (0.1, false)]);
        assert_eq!((canary.is_partial(), filled.is_partial()), (true, false));
    }

    #[test]
    fn pairs_are_laid_over_and_taken_away_and_the_rest_stays_as_it_is_shown() {
        let lay = OverrideEdit::Lay(metadata(&[("a", "2"), ("b", "3")]));
        assert_eq!(
            lay.clone().applied(None, &shown()),
            Some(over(7.0, &[("a", "2"), ("b", "3")]))
        );
        let former = over(7.0, &[("a", "1"), ("c", "4")]);
        let laid = over(7.0, &[("a", "2"), ("c", "4"), ("b", "3")]);
        assert_eq!(lay.clone().applied(Some(&former), &shown()), Some(laid.clone()));
        assert_eq!(lay.applied(Some(&laid), &shown()), None, "nothing changes");

        let take = OverrideEdit::TakeAway(vec!["a".into(), "registered".into()]);
        assert_eq!(
            take.clone().applied(Some(&former), &shown()),
            Some(over(7.0, &[("c", "4")]))
        );
        assert_eq!(take.applied(None, &shown()), None, "nothing was laid over");
    }
}
