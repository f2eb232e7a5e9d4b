//! Turns a release into what a client gets. Only the four queries of clients come here; all else shows the stored content.

use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use rollcall_configs::secrets::SecretError;
use rollcall_configs::table::Reader;
use rollcall_consensus::parts::configurations::{Release, hex};
use rollcall_core::ConfigurationKey;
use rollcall_node::Subject;
use rollcall_node::rights::{Denial, Identity};
use rollcall_wire::document::Document;
use smol_str::SmolStr;

use crate::application::Application;
use crate::audit::{Entry, Verdict};
use crate::configs::{Refusal, ReleaseContent};

/// The name of a delivery in the audit log, whatever its protocol.
const CALL: &str = "read secrets";

/// A content for one client. It may have secrets, so it has neither `Debug` nor `Serialize`.
pub struct ServedContent {
    /// The release. Its MD5 is that of the stored content.
    pub release: Arc<Release>,
    /// The content, with values in place of its references.
    pub text: Bytes,
    /// Its form.
    pub kind: SmolStr,
    md5: [u8; 16],
    has_secrets: bool,
}

impl ServedContent {
    /// The MD5 of `text`, as clients know it.
    pub fn md5_text(&self) -> String {
        hex(&self.md5)
    }

    /// Appends `text` as a JSON string. The values of secrets never enter the cache.
    pub fn write_text(&self, app: &Application, out: &mut Document) {
        if !self.has_secrets
            && let Some(escaped) = app.configurations().texts.escaped(self.release.version)
        {
            out.escaped_string(escaped);
        } else {
            out.string(self.text.clone());
        }
    }
}

/// A client's query for one configuration.
#[derive(Clone, Copy)]
pub struct Query<'a> {
    /// The configuration.
    pub key: &'a ConfigurationKey,
    /// Which release the client gets.
    pub reader: &'a Reader,
    /// Who the client has proven to be.
    pub identity: &'a Identity,
    /// The address of its socket.
    pub from: IpAddr,
}

impl Query<'_> {
    /// Inserts the secrets, and notes the fetch for a rollout.
    ///
    /// # Errors
    /// The content has references, and the client is no recipient, or this node lacks a key.
    pub fn serve(self, app: &Application, found: ReleaseContent) -> Result<ServedContent, Refusal> {
        let ReleaseContent { release, text, kind } = found;
        let mut served = ServedContent {
            md5: release.md5,
            has_secrets: false,
            release,
            text,
            kind,
        };
        if app.configurations().vault().has_any() {
            self.expand(app, &mut served).inspect_err(|_| {
                app.refused_queries()
                    .note(self.key, self.identity, self.from, app.executor().now());
            })?;
        }
        // A rollout must also know of a process that fails before it listens.
        if let Some(channel) = self.reader.channel.filter(|_| served.release.audience.is_some()) {
            let exec = app.executor();
            let listeners = &exec.node().configurations;
            listeners.gray_served(
                self.key,
                served.release.md5,
                (&self.reader.ip, channel),
                exec.now(),
            );
        }
        Ok(served)
    }

    fn expand(self, app: &Application, served: &mut ServedContent) -> Result<(), SecretError> {
        let (exec, vault) = (app.executor(), app.configurations().vault());
        let Some(prepared) = vault.for_content(self.key, &served.release, &served.text) else {
            return Ok(());
        };
        let mut entry = Entry::new(
            self.identity,
            self.from,
            CALL.into(),
            Some(Subject::secrets_of(self.key)),
        );
        if !exec
            .node()
            .rights()
            .receives_secrets(self.identity, self.key, exec.now())
        {
            vault.counts.refusals.add();
            app.audit().note(entry.because(Denial::NoRight), Verdict::Refused);
            return Err(SecretError::NoRecipient(self.key.clone()));
        }
        let expansion = prepared.expansion.as_ref().map_err(|error| {
            vault.counts.refusals.add();
            error.clone()
        })?;
        served.text = expansion.apply(&served.text).into();
        served.md5 = expansion.md5;
        served.has_secrets = true;
        vault.counts.deliveries.add();
        entry
            .parameters
            .insert("versions".into(), prepared.listed.clone());
        app.audit().note(entry, Verdict::Done);
        Ok(())
    }
}

/// Refuses to ask clients for what they hold, where that may have values in it.
///
/// # Errors
/// [`SecretError::HeldContents`].
pub fn check_may_ask_clients(app: &Application) -> Result<(), Refusal> {
    match app.configurations().vault().is_in_use() {
        true => Err(SecretError::HeldContents.into()),
        false => Ok(()),
    }
}
