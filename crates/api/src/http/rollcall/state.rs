//! `/rollcall/state`: this node, its members, and digests of its data.

use rollcall_outbound::compare_members::digests::Hex;
use serde::Serialize;
use smol_str::SmolStr;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    GET: now get -> Json, "Returns the state of this node and its members, with digests of the data";
}

#[derive(Serialize)]
struct NodeState<'a> {
    address: &'a str,
    ready: bool,
    #[serde(rename = "unreadyReasons")]
    unready_reasons: Vec<Reason>,
    minority: bool,
    epoch: u64,
    members: Vec<Member<'a>>,
    /// The address of each member, and the digest of the rows that it wrote.
    digests: Vec<(SmolStr, Hex)>,
    connections: u64,
    services: u64,
    instances: u64,
}

#[derive(Serialize)]
struct Reason {
    code: &'static str,
    message: &'static str,
}

#[derive(Serialize)]
struct Member<'a> {
    address: &'a str,
    state: String,
    ready: bool,
    epoch: u64,
    #[serde(rename = "self")]
    is_self: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    trouble: Option<String>,
}

fn get(app: &HttpApp, _params: &Params) -> Result<Reply, HttpFailure> {
    let (node, now, peers) = (app.exec().node(), app.exec().now(), app.application().peers());
    let (members, metrics) = (node.reports.members(now), node.metrics(now));
    let metric = |name| metrics.get(name).unwrap_or_default();
    let this = members.iter().find(|member| member.is_self);
    let members = members.iter().map(|member| Member {
        address: &member.address,
        state: member.state.to_string(),
        ready: member.ready,
        epoch: member.epoch,
        is_self: member.is_self,
        trouble: peers.and_then(|peers| peers.trouble(&member.address)),
    });
    let reasons = node.unready_reasons().into_iter().map(|reason| Reason {
        code: reason.code(),
        message: reason.message(),
    });
    let digests = node.reports.digests().into_iter();
    Ok(Reply::bare(&NodeState {
        address: this.map_or("", |member| &member.address),
        ready: node.is_ready() && !node.store_lag.is_outdated(),
        unready_reasons: reasons.collect(),
        minority: node.minority.is_here(),
        epoch: this.map_or(0, |member| member.epoch),
        members: members.collect(),
        digests: digests.map(|origin| (origin.address, Hex(origin.root))).collect(),
        connections: metric("rollcall_connections"),
        services: metric("rollcall_services"),
        instances: metric("rollcall_instances"),
    }))
}
