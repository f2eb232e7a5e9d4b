//! Clients compute the MD5 of what they get. It is translated to that of the stored content as soon as it arrives, so that
//! listeners and rollouts know nothing of secrets. The MD5 of an expanded content allows guesses, and is never shown.

use rollcall_configs::table::Reader;
use rollcall_consensus::parts::configurations::Release;
use rollcall_core::ConfigurationKey;
use rollcall_node::Md5;
use rollcall_node::rights::Identity;

use crate::application::Application;
use crate::configs::Configurations;
use crate::store::vault::Secrets;

/// Stands for an MD5 that fits no present release.
const UNKNOWN_MD5: [u8; 16] = [0; 16];

/// A client that listens.
#[derive(Clone, Copy)]
pub struct Listener<'a> {
    /// The node.
    pub app: &'a Application,
    /// Which releases the client gets.
    pub reader: &'a Reader,
    /// Who the client has proven to be.
    pub identity: &'a Identity,
}

impl Listener<'_> {
    /// The stored MD5 of the release that the client would get as a content with the MD5 `said`, or zeros. `None` for a
    /// configuration without secrets.
    pub fn stored_md5(self, key: &ConfigurationKey, said: Md5) -> Option<[u8; 16]> {
        let configurations = self.app.configurations();
        let said = said.filter(|_| configurations.vault().has_secrets(key))?;
        let releases = configurations.table().releases(key);
        let is_recipient = self.is_recipient(key);
        configurations.vault().of(key, |secrets| {
            // After an extraction, two releases are served alike.
            let mut all = releases.for_reader(self.reader).into_iter().chain(releases.all());
            let found = all.find(|release| served_md5(secrets, release, is_recipient) == Some(said));
            found.map_or(UNKNOWN_MD5, |release| release.md5)
        })
    }

    /// True while a query of the client would be refused. It must not hear of a change then: it would ask, fail and listen
    /// again without a pause.
    pub fn is_withheld(self, key: &ConfigurationKey) -> bool {
        let configurations = self.app.configurations();
        let is_refused = || {
            let release = configurations.table().release(key, self.reader)?;
            let is_recipient = self.is_recipient(key);
            configurations.vault().of(key, |secrets| {
                served_md5(secrets, &release, is_recipient).is_none()
            })
        };
        configurations.vault().has_secrets(key) && is_refused() == Some(true)
    }

    /// True when a query of the client would give it another content than that with the stored MD5 `said`, which is empty for none.
    pub fn differs(self, key: &ConfigurationKey, said: Option<&str>) -> bool {
        let configurations = self.app.configurations();
        match configurations.table().release(key, self.reader) {
            Some(release) => !said.is_some_and(|said| spells(said, release.md5)) && !self.is_withheld(key),
            // A content that is only on the former server, or only at the clients, has not changed.
            None => said != Some("") && configurations.copies.check_not_awaited(key).is_ok(),
        }
    }

    fn is_recipient(self, key: &ConfigurationKey) -> bool {
        let exec = self.app.executor();
        exec.node()
            .rights()
            .receives_secrets(self.identity, key, exec.now())
    }
}

/// Whether a text is the MD5 as responses write it. A listener asks this for thousands of keys, so it allocates nothing.
fn spells(text: &str, md5: [u8; 16]) -> bool {
    let digit = |value: u8| value + if value < 10 { b'0' } else { b'a' - 10 };
    text.as_bytes()
        == md5
            .map(|byte| [digit(byte >> 4), digit(byte & 15)])
            .as_flattened()
}

/// The MD5 of what a client gets of a release; `None` if it gets nothing.
fn served_md5(secrets: &Secrets, release: &Release, is_recipient: bool) -> Option<[u8; 16]> {
    match secrets.prepared(release.version) {
        None => Some(release.md5),
        Some(prepared) if is_recipient => prepared.expansion.as_ref().ok().map(|it| it.md5),
        Some(_) => None,
    }
}

impl Configurations {
    /// What others may see of the MD5 that a listener has. It may be from before this node knew of the secret.
    pub fn shown_md5(&self, key: &ConfigurationKey, md5: [u8; 16]) -> [u8; 16] {
        let is_stored = || self.table().releases(key).all().any(|release| release.md5 == md5);
        match !self.vault().is_in_use() || is_stored() {
            true => md5,
            false => UNKNOWN_MD5,
        }
    }
}

#[cfg(test)]
mod tests {
    use rollcall_consensus::parts::configurations::hex;

    use super::*;

    #[test]
    fn only_its_own_text_spells_an_md5() {
        for byte in 0..=u8::MAX {
            let md5 = [byte; 16];
            assert!(spells(&hex(&md5), md5));
            assert!(!spells(&hex(&md5), [byte ^ 1; 16]));
        }
        for text in ["", "ab", &"AB".repeat(16), &"ab".repeat(17)] {
            assert!(!spells(text, [0xab; 16]), "{text}");
        }
    }
}
