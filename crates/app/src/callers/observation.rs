//! Counts and logs each request once, however it ends.

use rollcall_core::Micros;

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
}

impl Drop for Observation<'_> {
    fn drop(&mut self) {
        let (status, now) = self
            .response
            .unwrap_or_else(|| (ABANDONED, self.app.executor().clock().fine()));
        if status >= 400 {
            self.record.error = Some(status);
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
