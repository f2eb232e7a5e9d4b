//! The problems and notes about proxies before this node.

use rollcall_api_types::naming::{Problem, ProblemKind as Kind};
use rollcall_runtime::executor::Executor;

pub(crate) fn findings(exec: &Executor) -> impl Iterator<Item = Problem> {
    let faults = exec.proxy_faults();
    let kinds = [
        (
            &faults.headers,
            Kind::ProxyHeaderRefused,
            Kind::ProxyProtocolFailing,
        ),
        (&faults.grpc, Kind::GrpcProxySuspected, Kind::GrpcProxyFailing),
    ];
    kinds.into_iter().filter_map(|(recent, note, problem)| {
        let summary = recent.summary(exec.now().mono)?;
        Some(Problem {
            message: Some(summary.message),
            ..Problem::new(if summary.is_problem { problem } else { note })
        })
    })
}
