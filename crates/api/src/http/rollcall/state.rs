//! `/rollcall/state`: this node, its members, and digests of its data.

use rollcall_wire::json;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    GET: now get -> Json, "Returns the state of this node and its members, with digests of the data";
}

/// GET: this node, its members, and one digest for the rows that each member wrote.
fn get(app: &HttpApp, _params: &Params) -> Result<Reply, HttpFailure> {
    let node = app.exec().node();
    let members = node.reports.members(app.exec().now());
    let this = members.iter().find(|member| member.is_self);
    let metrics = node.metrics(app.exec().now());
    let mut out = b"{\"address\":".to_vec();
    json::string(
        &mut out,
        this.map(|member| member.address.as_str()).unwrap_or_default(),
    );
    out.extend_from_slice(b",\"ready\":");
    json::boolean(&mut out, node.is_ready());
    out.extend_from_slice(b",\"minority\":");
    json::boolean(&mut out, node.minority.is_here());
    out.extend_from_slice(b",\"epoch\":");
    json::unsigned(&mut out, this.map_or(0, |member| member.epoch));
    out.extend_from_slice(b",\"members\":[");
    for (at, member) in members.iter().enumerate() {
        if at > 0 {
            out.push(b',');
        }
        out.extend_from_slice(b"{\"address\":");
        json::string(&mut out, &member.address);
        out.extend_from_slice(b",\"state\":");
        json::string(&mut out, &member.state.to_string());
        out.extend_from_slice(b",\"ready\":");
        json::boolean(&mut out, member.ready);
        out.extend_from_slice(b",\"epoch\":");
        json::unsigned(&mut out, member.epoch);
        out.extend_from_slice(b",\"self\":");
        json::boolean(&mut out, member.is_self);
        let peers = app.application().peers();
        if let Some(trouble) = peers.and_then(|peers| peers.trouble(&member.address)) {
            out.extend_from_slice(b",\"trouble\":");
            json::string(&mut out, &trouble);
        }
        out.push(b'}');
    }
    out.extend_from_slice(b"],\"digests\":[");
    for (at, origin) in node.reports.digests().iter().enumerate() {
        if at > 0 {
            out.push(b',');
        }
        out.push(b'[');
        json::string(&mut out, &origin.address);
        out.extend_from_slice(format!(",\"{:016x}\"]", origin.root).as_bytes());
    }
    out.extend_from_slice(b"]");
    let members = [
        ("connections", "rollcall_connections"),
        ("services", "rollcall_services"),
        ("instances", "rollcall_instances"),
    ];
    for (name, metric) in members {
        json::member(&mut out, name);
        json::unsigned(&mut out, metrics.get(metric).unwrap_or_default());
    }
    out.push(b'}');
    Ok(Reply::json(out))
}
