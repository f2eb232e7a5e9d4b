//! What is wrong with a specification.

/// A broken rule, with the path of the field.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SpecError {
    /// The field is absent or blank.
    #[error("{0} is missing")]
    Missing(String),
    /// The field breaks this rule.
    #[error("{0}: {1}")]
    Invalid(String, String),
}

impl SpecError {
    /// `field` breaks `rule`.
    pub fn invalid(field: &str, rule: impl ToString) -> Self {
        SpecError::Invalid(field.into(), rule.to_string())
    }
}
