//! Counts and logs each request once, however it ends.

use rollcall_core::Micros;
use rollcall_node::Subject;
use rollcall_node::rights::{Access, Identity};

use super::request_record::RequestRecord;
use crate::application::Application;

/// The status of a request whose caller has left before the response, as in nginx.
const ABANDONED: i32 = 499;

/// A request that is being served. It is counted and logged when this is dropped.
pub struct Observation<'a> {
    app: &'a Application,
    began: Micros,
    response: Option<(i32, Micros)>,
    /// What is known of the request so far.
    pub record: RequestRecord<'a>,
}

impl<'a> Observation<'a> {
    /// Observes a request that has arrived at `began`.
    #[inline]
    pub fn begin(app: &'a Application, record: RequestRecord<'a>, began: Micros) -> Self {
        Observation {
            app,
            began,
            response: None,
            record,
        }
    }

    /// Notes the HTTP status of the response.
    #[inline]
    pub fn responded(&mut self, status: u16, now: Micros) {
        self.response = Some((status.into(), now));
    }

    /// A token that may read the secrets of a configuration, but not the configuration, is refused before its query is served.
    #[cold]
    fn note_refused_recipient(&self) {
        let record = &self.record;
        let vault = self.app.configurations().vault();
        let Some(key) = record
            .subject
            .configuration()
            .filter(|key| vault.has_secrets(key))
        else {
            return;
        };
        let exec = self.app.executor();
        let scope = exec.node().rights().scope(&record.identity, exec.now());
        if matches!(record.identity, Identity::Machine(..))
            && scope.may(Access::Read, Subject::secrets_of(&key))
            && !scope.may(Access::Read, &key)
        {
            vault.counts.refusals.add();
            self.app
                .refused_queries()
                .note(&key, &record.identity, record.source.from, exec.now());
        }
    }
}

impl Drop for Observation<'_> {
    fn drop(&mut self) {
        let (status, now) = self
            .response
            .unwrap_or_else(|| (ABANDONED, self.app.executor().clock().fine()));
        if status >= 400 && !self.record.is_routine {
            self.record.error = Some(status);
        }
        if self.record.error == Some(403) && self.record.reads_configurations() {
            self.note_refused_recipient();
        }
        self.app.caller_counts().count(&self.record, now);
        let log = self.app.access_log();
        if log.wants(&self.record) {
            log.add(
                &self.record,
                self.record.error.unwrap_or(status),
                now.since(self.began),
            );
        }
    }
}
