//! Finds what is valid in a text, but probably not what its author meant.

use super::differences::{Keys, Typed};
use super::syntax::{self, SyntaxError};

/// As [`syntax::warning`], and also a key that a later line of its document overrides.
pub fn first_warning(kind: &str, text: &str) -> Option<SyntaxError> {
    // YAML can repeat a key only by writing it with a dot. Reading the keys costs as much as the check of the syntax.
    let has_dotted_key = |line: &str| line.split_once(':').is_some_and(|(key, _)| key.contains('.'));
    let may_repeat = kind == "properties" || (kind == "yaml" && text.lines().any(has_dotted_key));
    let repeated = || may_repeat.then(|| Keys::of(Typed { kind, text }).ok()?.repeated_key())?;
    syntax::warning(kind, text).or_else(repeated)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_that_its_own_document_sets_again_gets_a_warning() {
        let expected = "line 2: the key \"a.b\" has no effect here, because line 3 sets it again";
        for (kind, text, is_repeated) in [
            ("properties", "k=0\na.b=1\na.b=2", true),
            ("properties", "k=0\na.b=1\n#---\na.b=2", false),
            ("yaml", "a:\n  b: 1\na.b: 2", true),
            ("yaml", "a:\n  b: 1\n---\na.b: 2", false),
        ] {
            let warning = first_warning(kind, text).map(|warning| warning.to_string());
            assert_eq!(warning.as_deref(), is_repeated.then_some(expected), "{text}");
        }
    }
}
