//! Counts and times HTTP requests.

use std::sync::Arc;

use http::StatusCode;
use rollcall_core::Micros;
use rollcall_platform::metrics::timers::{Labels, Timers};
use rollcall_platform::metrics::{Sources, counters};
use smol_str::format_smolstr;

counters! {
    /// Counters of answers by the class of their status.
    struct Counts {
        /// HTTP responses with a status of 2xx
        success = "rollcall_http_responses_2xx",
        /// HTTP responses with a status of 3xx
        redirection = "rollcall_http_responses_3xx",
        /// HTTP responses with a status of 4xx
        client_error = "rollcall_http_responses_4xx",
        /// HTTP responses with a status of 5xx
        server_error = "rollcall_http_responses_5xx",
    }
}

/// Path of the route, method, and status of the answer.
type Kind = (&'static str, &'static str, u16);

/// Counts and times HTTP requests.
#[derive(Debug, Default)]
pub struct HttpCalls {
    counts: Counts,
    timers: Timers<Kind>,
}

impl HttpCalls {
    /// Creates the counters, and adds them to `sources`.
    pub fn start(sources: &Sources) -> Arc<Self> {
        let calls = Arc::new(HttpCalls::default());
        sources.add({
            let calls = calls.clone();
            move |now, out| {
                calls.counts.metrics(out);
                out.extend(calls.timers.families(
                    ["http_server_requests_seconds", "http_server_requests_seconds_max"],
                    ["HTTP calls", "The longest HTTP call of the last minutes"],
                    labels,
                    now,
                ));
            }
        });
        calls
    }

    /// Counts a request for the route `path` with the status of its answer.
    pub fn record(
        &self,
        path: &'static str,
        method: &'static str,
        status: StatusCode,
        began: Micros,
        now: Micros,
    ) {
        let Counts {
            success,
            redirection,
            client_error,
            server_error,
        } = &self.counts;
        match status.as_u16() / 100 {
            2 => success.add(),
            3 => redirection.add(),
            4 => client_error.add(),
            5 => server_error.add(),
            _ => {}
        }
        self.timers.record((path, method, status.as_u16()), began, now);
    }
}

fn labels((path, method, status): Kind) -> Labels {
    let outcome = match status / 100 {
        1 => "INFORMATIONAL",
        2 => "SUCCESS",
        3 => "REDIRECTION",
        4 => "CLIENT_ERROR",
        _ => "SERVER_ERROR",
    };
    vec![
        ("exception", "None".into()),
        ("method", method.into()),
        ("outcome", outcome.into()),
        ("status", format_smolstr!("{status}")),
        ("uri", path.into()),
    ]
}
