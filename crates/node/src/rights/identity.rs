//! Who a caller is, and why a caller is refused. The server checks passwords, signatures and certificates.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use smol_str::SmolStr;

/// Who has sent a call.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Identity {
    /// The caller has shown nothing, or something wrong.
    Unknown(Denial),
    /// A user. The user may have been removed or locked meanwhile.
    User(SmolStr, Session),
    /// A machine token, with its name and the time of its creation.
    Machine(SmolStr, u64),
    /// The caller has the token in the file `operator.token`.
    TokenFile,
    /// The caller has the secret for the first administrator, from the log of this node.
    SetupSecret,
    /// Another member, which has checked the rights of its own caller.
    Member,
    /// A DNS query, which cannot prove anything. It has the roles of the setting `dns_roles`.
    Dns,
}

/// A caller who has shown nothing.
pub static ANONYMOUS: Identity = Identity::Unknown(Denial::NoUser);

impl Identity {
    /// True when both are the same caller, however each has logged in. All unknown callers count as one.
    pub(crate) fn has_account_of(&self, other: &Identity) -> bool {
        match (self, other) {
            (Identity::User(one, _), Identity::User(other, _)) => one == other,
            (Identity::Unknown(_), Identity::Unknown(_)) => true,
            _ => self == other,
        }
    }
}

impl Default for Identity {
    fn default() -> Self {
        ANONYMOUS.clone()
    }
}

impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Identity::Unknown(_) => f.write_str("anonymous"),
            Identity::User(name, _) => write!(f, "user {name}"),
            Identity::Machine(name, _) => write!(f, "token {name}"),
            Identity::TokenFile => f.write_str("operator.token"),
            Identity::SetupSecret => f.write_str("setup secret"),
            Identity::Member => f.write_str("member"),
            Identity::Dns => f.write_str("DNS"),
        }
    }
}

/// How a user has logged in. Decides whether a revocation of tokens concerns the caller.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Session {
    /// With the password, or with a token of this cluster.
    Own {
        /// The not-before time that the user had at the login. So no clocks of two nodes are compared.
        since: u64,
        /// Id of the token.
        id: Option<u64>,
    },
    /// With a token of the OIDC provider.
    Bearer {
        /// The not-before time that the user had when the token was checked.
        since: u64,
        /// The groups in the token. They count in place of those of the user's last login.
        groups: Arc<BTreeSet<SmolStr>>,
    },
    /// With a token that another server has signed with the same key. The first revocation ends all such tokens.
    Foreign,
    /// With a client certificate.
    Certificate,
}

/// Why a caller is refused. The texts are those that clients of Nacos know.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
pub enum Denial {
    /// No credentials, an unknown name, or a wrong password.
    #[error("user not found!")]
    NoUser,
    /// The text is no token.
    #[error("token invalid!")]
    Invalid,
    /// Another key has signed the token.
    #[error("Invalid signature")]
    Forged,
    /// The time of the token is over.
    #[error("token expired!")]
    Expired,
    /// The token is older than the not-before time of its user.
    #[error("token revoked!")]
    Revoked,
    /// The machine token comes from outside its networks.
    #[error("token not valid from this address!")]
    Network,
    /// The password was not checked, because too many wrong ones have come from this address.
    #[error("too many logins, please try again later!")]
    Delayed,
    /// The user is locked or removed, or the machine token has ended.
    #[error("authorization failed!")]
    NoAccount,
    /// No permission covers the call.
    #[error("authorization failed!")]
    NoRight,
    /// The credentials were not checked, because LDAP, the OIDC provider or the store does not respond.
    #[error("the login cannot be checked now, please try again later!")]
    Unavailable,
}

impl Denial {
    /// Name in the audit log.
    pub fn name(self) -> &'static str {
        match self {
            Denial::NoUser => "no or wrong credentials",
            Denial::Invalid => "invalid token",
            Denial::Forged => "wrong signature",
            Denial::Expired => "expired token",
            Denial::Revoked => "revoked token",
            Denial::Network => "wrong network",
            Denial::Delayed => "too many logins",
            Denial::NoAccount => "locked or removed",
            Denial::NoRight => "no right",
            Denial::Unavailable => "provider unavailable",
        }
    }
}
