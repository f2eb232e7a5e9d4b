//! Decides whether a starting node that lacks encryption keys may serve.
//!
//! Clients do not turn to another node after a 503, and Spring then starts without the configuration. So the node leaves its
//! clients to a member that can decrypt more. Without one it serves, so that lost keys never stop service discovery.

use std::collections::BTreeSet;
use std::time::Duration;

use parking_lot::Mutex;
use rollcall_configs::secrets::KeyId;
use rollcall_consensus::parts::configurations::hex;
use smol_str::SmolStr;

use crate::store::vault::Vault;

/// Longest wait for a member that does not tell its keys. One that is down may be about to start.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);
/// Longest wait for a member that starts too. In a cold start, that one waits 30 s for the disk snapshot of this node.
const START_TIMEOUT: Duration = Duration::from_mins(1);

pub(crate) type KeySet = BTreeSet<KeyId>;

/// The keys that the present releases need, by whether this node has them. Releases with the same keys count as one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct KeyNeeds {
    met: BTreeSet<KeySet>,
    unmet: BTreeSet<KeySet>,
}

/// Another member.
pub(crate) struct KeyHolder {
    pub(crate) address: SmolStr,
    pub(crate) is_ready: bool,
    /// `None` while it has not answered, or is down.
    pub(crate) keys: Option<KeySet>,
}

impl KeyNeeds {
    /// `None` when this node has all keys.
    pub(crate) fn if_unmet(vault: &Vault) -> Option<Self> {
        let mut needs = BTreeSet::new();
        vault.of_all(|all| {
            for secrets in all.values() {
                for release in secrets.releases.values().flatten() {
                    let versions = release.names.iter().filter_map(|name| secrets.versions.get(name));
                    needs.insert(KeySet::from_iter(
                        versions.filter_map(|it| Some(it.stored.ciphertext.as_ref()?.key_id)),
                    ));
                }
            }
        });
        let own = KeySet::from_iter(vault.keys.ids());
        let (met, unmet) = needs.into_iter().partition(|keys| keys.is_subset(&own));
        Some(KeyNeeds { met, unmet }).filter(|needs| !needs.unmet.is_empty())
    }

    /// True when this node, which has `waited` so far, must leave its clients to `other`.
    pub(crate) fn yields_to(&self, other: &KeyHolder, waited: Duration) -> bool {
        let Some(keys) = &other.keys else {
            return waited < RESPONSE_TIMEOUT;
        };
        let has = |needed: &KeySet| needed.is_subset(keys);
        // A starting member must be better in every way, so that no two wait for each other.
        self.unmet.iter().any(has) && (other.is_ready || (waited < START_TIMEOUT && self.met.iter().all(has)))
    }
}

/// What a starting node has last found out.
#[derive(Default)]
pub(crate) enum KeyVerdict {
    #[default]
    Unknown,
    /// It leaves its clients to this member.
    Yields(SmolStr),
    /// No member does better for these needs.
    Serves(KeyNeeds),
    /// The node has become ready, which is final.
    Started,
}

/// The last verdict.
#[derive(Default)]
pub(crate) struct KeyGate(pub(crate) Mutex<KeyVerdict>);

impl KeyVerdict {
    pub(crate) fn admits(&self, vault: &Vault) -> bool {
        KeyNeeds::if_unmet(vault)
            .is_none_or(|needs| matches!(self, KeyVerdict::Serves(judged) if *judged == needs))
    }
}

impl KeyGate {
    pub(crate) fn set(&self, new: KeyVerdict) {
        let mut verdict = self.0.lock();
        if !matches!(*verdict, KeyVerdict::Started) {
            *verdict = new;
        }
    }

    /// What `rollcall store` says while this node, at `address`, cannot decrypt a present release.
    pub(crate) fn problem(&self, address: &str, vault: &Vault) -> Option<String> {
        let needed = KeySet::from_iter(KeyNeeds::if_unmet(vault)?.unmet.into_iter().flatten());
        let own = KeySet::from_iter(vault.keys.ids());
        let missing = Vec::from_iter(needed.difference(&own).map(|id| hex(id))).join(" and ");
        let effect = match &*self.0.lock() {
            KeyVerdict::Yields(member) => format!("stays unready and leaves its clients to {member}"),
            _ => "refuses the configurations that need it".into(),
        };
        Some(format!(
            "{address} lacks the encryption key {missing}, so it {effect}. Add the key to encryption_keys_file, and restart the node"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_ready_member_that_decrypts_more_holds_a_node_for_ever() {
        let set = |ids: &[u8]| KeySet::from_iter(ids.iter().map(|id| [*id; 8]));
        let needs = KeyNeeds {
            met: [set(&[1])].into(),
            unmet: [set(&[2, 3])].into(),
        };
        for (keys, is_ready, at_first_and_later) in [
            (Some(set(&[2, 3])), true, [true, true]),
            (Some(set(&[1, 2])), true, [false, false]),
            (Some(set(&[1, 2, 3])), false, [true, false]),
            (Some(set(&[2, 3])), false, [false, false]),
            (None, true, [true, false]),
        ] {
            let other = KeyHolder {
                address: "b:1".into(),
                is_ready,
                keys,
            };
            let found = [Duration::ZERO, START_TIMEOUT].map(|waited| needs.yields_to(&other, waited));
            assert_eq!(found, at_first_and_later, "{:?}, ready: {is_ready}", other.keys);
        }
    }
}
