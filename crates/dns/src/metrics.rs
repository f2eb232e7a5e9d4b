//! Counts responses, and messages that get none.

use std::sync::atomic::{AtomicUsize, Ordering};

use hickory_proto::op::ResponseCode;
use rollcall_core::metrics::{Family, Sample, Value};
use rollcall_core::{Count, Metrics};

/// The way by which a query has come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Transport {
    /// In a datagram.
    Udp,
    /// On a connection.
    Tcp,
}

const TRANSPORTS: [&str; 2] = ["udp", "tcp"];

/// The codes of responses, each with whether the response has answers, and its label.
const RESULTS: [(ResponseCode, bool, &str); 8] = [
    (ResponseCode::NoError, true, "noerror"),
    (ResponseCode::NoError, false, "nodata"),
    (ResponseCode::NXDomain, false, "nxdomain"),
    (ResponseCode::ServFail, false, "servfail"),
    (ResponseCode::Refused, false, "refused"),
    (ResponseCode::FormErr, false, "formerr"),
    (ResponseCode::NotImp, false, "notimp"),
    (ResponseCode::BADVERS, false, "badvers"),
];

/// Why a message or a connection gets no response.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Dropped {
    /// Its source is outside `dns_networks`.
    Network,
    /// It is no query, or too long.
    Malformed,
    /// The system has not taken the response, or making it has panicked.
    Failed,
}

const REASONS: [&str; 3] = ["network", "malformed", "failed"];

#[derive(Debug, Default)]
pub(crate) struct DnsMetrics {
    responses: [[Count; RESULTS.len()]; TRANSPORTS.len()],
    dropped: [Count; REASONS.len()],
    pub(crate) truncated: Count,
    pub(crate) n_connections: AtomicUsize,
}

impl DnsMetrics {
    pub(crate) fn note_response(&self, transport: Transport, code: ResponseCode, has_answers: bool) {
        let mut counts = RESULTS.iter().zip(&self.responses[transport as usize]);
        if let Some((_, count)) = counts.find(|(result, _)| (result.0, result.1) == (code, has_answers)) {
            count.add();
        }
    }

    pub(crate) fn note_dropped(&self, reason: Dropped) {
        self.dropped[reason as usize].add();
    }

    pub(crate) fn write(&self, out: &mut Metrics) {
        let of_transport = |(transport, counts): (&'static str, &[Count; RESULTS.len()])| {
            let sample = |((_, _, result), count): (&(_, _, &str), &Count)| Sample {
                labels: vec![("transport", transport.into()), ("result", (*result).into())],
                value: Value::Counter(count.get()),
            };
            RESULTS.iter().zip(counts).map(sample).collect::<Vec<_>>()
        };
        out.extend([Family {
            name: "rollcall_dns_responses",
            help: "DNS responses, by transport (udp, tcp) and result (noerror, nodata, nxdomain, servfail, \
             refused, formerr, notimp, badvers)",
            samples: TRANSPORTS
                .into_iter()
                .zip(&self.responses)
                .flat_map(of_transport)
                .collect(),
        }]);
        out.counter(
            "rollcall_dns_truncated",
            "DNS responses that ask for TCP, because of their size or of dns_rate_limit",
            &self.truncated,
        );
        let dropped = REASONS.into_iter().zip(&self.dropped);
        out.labelled(
            "rollcall_dns_dropped",
            "DNS messages and connections without a response, by reason: network (outside dns_networks), \
             malformed, or failed to send",
            "reason",
            dropped.map(|(reason, count)| (reason.into(), Value::Counter(count.get()))),
        );
        out.gauge(
            "rollcall_dns_connections",
            "Open TCP connections of the DNS port",
            self.n_connections.load(Ordering::Relaxed),
        );
    }
}
