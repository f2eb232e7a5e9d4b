//! The values of an instance that operators set on either side.

use std::sync::Arc;

use rollcall_core::Instance;

/// One such value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Field {
    /// Whether callers get the instance.
    Enabled,
    /// Its weight.
    Weight,
    /// All its metadata.
    Metadata,
}

/// The fields in which two instances differ.
pub(crate) fn differing(a: &Instance, b: &Instance) -> Vec<Field> {
    let differs = |field: &Field| match field {
        Field::Enabled => a.enabled != b.enabled,
        Field::Weight => a.weight != b.weight,
        Field::Metadata => !a.metadata.has_same_pairs(&b.metadata),
    };
    [Field::Enabled, Field::Weight, Field::Metadata]
        .into_iter()
        .filter(differs)
        .collect()
}

pub(crate) fn are_same(a: &Instance, b: &Instance) -> bool {
    differing(a, b).is_empty()
}

/// `base` with these fields of `source`.
pub(crate) fn with(base: &Arc<Instance>, source: &Instance, fields: &[Field]) -> Arc<Instance> {
    let mut result = base.clone();
    for field in fields {
        let result = Arc::make_mut(&mut result);
        match field {
            Field::Enabled => result.enabled = source.enabled,
            Field::Weight => result.weight = source.weight,
            Field::Metadata => result.metadata = source.metadata.clone(),
        }
    }
    result
}
