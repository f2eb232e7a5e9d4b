//! `ServiceQueryRequest`: the current list of a service.

use rollcall_core::registry::ReadOver;
use rollcall_core::{ClusterFilter, limits};
use rollcall_node::{Subject, Verb};
use rollcall_wire::document::Document;
use rollcall_wire::grpc::lenient_json::{Bool, Int, Text, object};
use rollcall_wire::grpc::payload::{OK_HEAD, OK_TAIL};
use rollcall_wire::gzip::Coding;
use rollcall_wire::service_info::{self, Header};

use super::{Answer, Context, Names, Request, sent};

object! {
    /// A query.
    ServiceQueryRequest<'a> {
        /// Namespace.
        namespace ("namespace"): Text<'a> = Text(None),
        /// Name.
        service ("serviceName"): Text<'a> = Text(None),
        /// Group.
        group ("groupName"): Text<'a> = Text(None),
        /// Clusters, separated by commas.
        clusters ("cluster"): Text<'a> = Text(None),
        /// Leaves unhealthy instances out.
        healthy_only ("healthyOnly"): Bool = Bool(false),
        /// Checked, but not used.
        udp_port ("udpPort"): Int = Int(0),
    }
}

impl ServiceQueryRequest<'_> {
    fn names(&self) -> Names<'_> {
        Names {
            namespace: &self.namespace,
            service: &self.service,
            group: &self.group,
        }
    }
}

impl<'a> Request<'a> for ServiceQueryRequest<'a> {
    type Done = Document;
    const VERB: Verb = Verb::Read;

    fn subject(&self) -> Subject<'_> {
        self.names().subject()
    }

    fn handle(self, context: &Context<'_>) -> Answer {
        self.handle_as(context, Coding::Plain)
    }

    /// Answers with the list. For an unknown service, or without name or group, the list is empty.
    fn handle_as(self, context: &Context<'_>, coding: Coding) -> Answer {
        let names = self.names();
        names.check()?;
        limits::check_clusters(self.clusters.as_str())?;
        limits::check_port(i64::from(self.udp_port.0))?;
        let clusters = ClusterFilter::read(self.clusters.as_str(), context.exec.node().limits())?;

        let now = context.sender.admitted;
        let lists = &context.exec.node().lists;
        let answer = names
            .service()
            .map(|service| lists.serve_query(&service, ReadOver::Grpc, context.sender.from, now))
            .transpose()?;
        let mut out = Document::default();
        out.reserve(
            answer
                .as_ref()
                .map_or(0, |answer| service_info::capacity_for(&answer.view)),
        );
        out.extend_from_slice(OK_HEAD);
        out.extend_from_slice(b",\"serviceInfo\":");
        let mut header = Header {
            name: sent(names.service).map(|_| names.plain_name()),
            group: sent(names.group),
            clusters: Some(&clusters),
            last_ref_time: now.wall,
            cache: context.exec.node().switches.push_cache(),
            generation: context.connection.generation,
        };
        match answer {
            Some(answer) => {
                header.last_ref_time = answer.last_ref_time;
                service_info::write_view(&mut out, header, &answer.view, self.healthy_only.0, coding);
            }
            None => service_info::write_empty(&mut out, header),
        }
        out.extend_from_slice(OK_TAIL);
        Ok(out)
    }
}
