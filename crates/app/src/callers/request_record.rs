//! What is noted of a request. There is no room in it for a query, credentials or a body.

use std::net::IpAddr;

use rollcall_node::rights::Identity;
use rollcall_node::{Subject, Verb};
use smol_str::SmolStr;

use super::packed_names::PackedSubject;

/// Where a request comes from. Only the address is proven. What a client does not say is empty.
#[derive(Clone, Copy)]
pub struct RequestSource<'a> {
    /// The address of the caller.
    pub from: IpAddr,
    /// Name and version of the client.
    pub sdk: &'a [u8],
    /// The name of its application.
    pub application: &'a str,
    /// The address that a gRPC client gives for itself.
    pub client_ip: &'a str,
    /// The id of its gRPC connection.
    pub connection: Option<&'a SmolStr>,
}

impl RequestSource<'_> {
    /// A caller of which only the address is known.
    #[inline]
    pub fn at(from: IpAddr) -> Self {
        RequestSource {
            from,
            sdk: b"",
            application: "",
            client_ip: "",
            connection: None,
        }
    }
}

/// A request, as far as it has been read and served.
pub struct RequestRecord<'a> {
    /// Where it comes from.
    pub source: RequestSource<'a>,
    /// The path of the route, or the type of a gRPC request.
    pub route: &'static str,
    /// The HTTP status or the error code of Nacos, if the request has failed.
    pub error: Option<i32>,
    /// True when the status of an error is how the protocol goes on, so that the request has not failed.
    pub is_routine: bool,
    pub(super) method: &'static str,
    pub(super) identity: Identity,
    pub(super) subject: PackedSubject,
    verb: Option<Verb>,
    is_about_configurations: bool,
}

impl<'a> RequestRecord<'a> {
    /// `method` is empty for gRPC.
    #[inline]
    pub fn new(source: RequestSource<'a>, method: &'static str, route: &'static str) -> Self {
        RequestRecord {
            source,
            route,
            error: None,
            is_routine: false,
            method,
            identity: Identity::default(),
            subject: PackedSubject::default(),
            verb: None,
            is_about_configurations: false,
        }
    }

    /// Notes what admission control is asked.
    pub fn describe(&mut self, identity: &Identity, verb: Verb, subject: Option<Subject<'_>>) {
        self.identity = identity.clone();
        self.verb = Some(verb);
        if let Some(subject) = subject {
            self.subject.set(subject);
            // MCP servers and agents are stored as configurations.
            self.is_about_configurations = matches!(
                subject,
                Subject::Configuration { .. }
                    | Subject::Configurations(_)
                    | Subject::AiResource { .. }
                    | Subject::AiResources(_)
            );
        }
    }

    /// Who has sent the request.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// What the request does, once that is known.
    pub fn verb(&self) -> Option<Verb> {
        self.verb
    }

    pub(super) fn reads_configurations(&self) -> bool {
        match self.verb {
            Some(Verb::Read) => self.is_about_configurations,
            Some(Verb::Operate) => self.method == "GET" && self.route.ends_with("/backup"),
            _ => false,
        }
    }

    pub(super) fn is_successful_heartbeat(&self) -> bool {
        self.verb == Some(Verb::Renew) && self.error.is_none()
    }
}

/// Names a call as the audit log does.
pub(super) fn call_name(method: &str, route: &str) -> String {
    match (method, route) {
        ("", _) => route.to_owned(),
        (_, "") => [method, "/"].join(" "),
        _ => [method, route].join(" "),
    }
}
