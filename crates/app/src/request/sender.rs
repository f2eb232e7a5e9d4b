//! The sender of a request as handlers know it, and the way of each request through admission control.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use rollcall_api_types::May;
use rollcall_configs::risk::AllowedRisks;
use rollcall_configs::writer::{Standing, Writer};
use rollcall_core::events::Author;
use rollcall_core::{ConfigurationKey, Now, limits};
use rollcall_node::rights::{Access, Denial, Identity, Scope, access_of};
use rollcall_node::{Call, NodeError, Subject};
use rollcall_runtime::executor::Executor;
use smol_str::SmolStr;

use crate::audit::{Audit, Entry, Verdict};

/// The sender of a request that has passed admission control. The default may do nothing.
#[derive(Clone, Debug)]
pub struct Sender {
    /// Who the sender is.
    pub identity: Identity,
    /// Address of the sender.
    pub from: IpAddr,
    /// As [`Call::is_forwarded`].
    pub is_forwarded: bool,
    /// What the sender may do.
    pub scope: Scope,
    /// What the request does.
    pub access: Access,
    /// True when the sender may operate the cluster. Only the native API finds this out.
    pub may_operate: bool,
    /// The name that the sender gives for itself in the native API. Nothing proves it.
    pub said_name: Option<SmolStr>,
    /// Why the sender, an administrator, overrides the rules for configurations.
    pub override_reason: Option<SmolStr>,
    /// The risks that the sender takes.
    pub allowed: AllowedRisks,
    /// When the request was admitted. A handler that does not wait needs no other time.
    pub admitted: Now,
}

impl Default for Sender {
    fn default() -> Self {
        Sender {
            identity: Identity::default(),
            from: Ipv4Addr::UNSPECIFIED.into(),
            is_forwarded: false,
            scope: Scope::Nothing,
            access: Access::Read,
            may_operate: false,
            said_name: None,
            override_reason: None,
            allowed: AllowedRisks::default(),
            admitted: Now::default(),
        }
    }
}

impl Sender {
    /// Runs admission control, and notes in the audit log when the sender has no right. `name` names the call there.
    ///
    /// # Errors
    /// The reason why the call is not admitted.
    pub fn admit(
        exec: &Executor,
        audit: &Audit,
        call: &Call<'_>,
        from: IpAddr,
        name: impl FnOnce() -> String,
    ) -> Result<Self, NodeError> {
        let now = exec.now();
        let admitted = exec.node().admission.admit(call, now);
        let (denial, verdict) = match &admitted {
            Ok(admitted) => (admitted.warning, Verdict::WouldRefuse),
            Err(error) => (error.denial(), Verdict::Refused),
        };
        if let Some(denial) = denial {
            let entry = Entry::new(call.identity, from, name(), call.subjects.first().copied());
            audit.note(entry.because(denial), verdict);
        }
        Ok(Sender {
            scope: admitted?.scope,
            identity: call.identity.clone(),
            from,
            is_forwarded: call.is_forwarded,
            access: access_of(call.verb),
            may_operate: false,
            said_name: None,
            override_reason: None,
            allowed: AllowedRisks::default(),
            admitted: now,
        })
    }

    /// Begins an entry of the audit log for a call of this sender.
    pub fn entry(&self, call: String, subject: Option<Subject<'_>>) -> Entry {
        let mut entry = Entry::new(&self.identity, self.from, call, subject);
        let reason = self.override_reason.as_ref();
        entry
            .parameters
            .extend(reason.map(|reason| ("overrideRule".to_owned(), reason.to_string())));
        if !self.allowed.is_empty() {
            entry
                .parameters
                .insert("allow".to_owned(), self.allowed.to_string());
        }
        entry
    }

    /// What the sender may do with `subject`. Of many things, some are enough.
    pub fn may<'a>(&self, subject: impl Into<Subject<'a>>) -> May {
        let subject = subject.into();
        May {
            read: self.scope.may(Access::Read, subject),
            write: self.scope.may(Access::Write, subject),
            operate: self.may_operate,
        }
    }

    /// Checks one of the things in a request about many.
    ///
    /// # Errors
    /// [`Denial::NoRight`].
    pub fn check<'a>(&self, subject: impl Into<Subject<'a>>) -> Result<(), NodeError> {
        self.scope
            .may(self.access, subject)
            .then_some(())
            .ok_or(Denial::NoRight.into())
    }

    /// Removes the configurations that a listener may not read. A refusal of all because of one would hide all changes from
    /// the client.
    ///
    /// # Errors
    /// [`Denial::NoRight`] when this removes all.
    pub fn keep_allowed<T>(
        &self,
        items: &mut Vec<T>,
        key: impl Fn(&T) -> &ConfigurationKey,
    ) -> Result<(), NodeError> {
        let was_empty = items.is_empty();
        items.retain(|item| self.scope.shows(key(item)));
        (was_empty || !items.is_empty())
            .then_some(())
            .ok_or(Denial::NoRight.into())
    }

    /// The author for the events of what the request changes. `reason` is what the sender says about the change.
    pub fn event_author(&self, reason: Option<&str>) -> Option<Arc<Author>> {
        let user = match &self.identity {
            Identity::TokenFile => Some(self.identity.to_string().into()),
            _ => self.author(None),
        };
        let reason = reason.filter(|reason| !reason.is_empty());
        Some(Arc::new(Author {
            user,
            ip: Some(self.from),
            reason: reason.map(|reason| limits::clipped(reason).into()),
        }))
    }

    /// The sender as the author of a change of configurations, with this name and address in the history.
    pub fn writer(&self, user: Option<SmolStr>, ip: SmolStr) -> Writer {
        let standing = Standing {
            identity: self.identity.clone(),
            override_reason: self.override_reason.clone(),
            allowed: self.allowed,
            ..Standing::default()
        };
        Writer { user, ip, standing }
    }

    /// The name for the history of a configuration: the proven one, or else the one that the sender says. The token of
    /// operators names no person, so it comes last.
    pub fn author(&self, said: Option<SmolStr>) -> Option<SmolStr> {
        match &self.identity {
            Identity::User(name, _) => Some(name.clone()),
            Identity::Machine(..) => Some(self.identity.to_string().into()),
            Identity::TokenFile => said.or_else(|| Some(self.identity.to_string().into())),
            _ => said,
        }
    }
}
