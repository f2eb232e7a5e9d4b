//! Decides who may operate the cluster: change switches, log levels, connections, quarantines, guards or members.

use std::fmt;

/// Who may operate the cluster, beside users with a role for that.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum OperatorAccess {
    /// Everybody who reaches the node without a proxy. Only for a node that other machines cannot reach.
    #[default]
    Open,
    /// Callers with this token, and other members.
    Token(OperatorToken),
    /// Only other members, because no file has a token.
    Closed,
}

/// The token of operators. Its debug text does not show the token, so that no log does.
#[derive(Clone, PartialEq, Eq)]
pub struct OperatorToken(String);

impl OperatorToken {
    /// Takes the text of a token.
    pub fn new(text: impl Into<String>) -> Self {
        OperatorToken(text.into())
    }

    /// Compares in a time that does not depend on the position of the first difference.
    pub fn is(&self, text: &str) -> bool {
        let pairs = self.0.bytes().zip(text.bytes());
        self.0.len() == text.len() && pairs.fold(0, |found, (a, b)| found | (a ^ b)) == 0
    }
}

impl fmt::Debug for OperatorToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("OperatorToken")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_whole_token_counts() {
        let token = OperatorToken::new("abc");
        assert_eq!(
            ["", "ab", "abd", "abcd", "abc"].map(|text| token.is(text)),
            [false, false, false, false, true]
        );
        assert!(!format!("{token:?}").contains("abc"));
    }
}
