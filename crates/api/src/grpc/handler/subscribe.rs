//! `SubscribeServiceRequest`: starts or ends a subscription and answers with the current list.

use rollcall_core::{ClusterFilter, limits};
use rollcall_node::{Subject, Verb};
use rollcall_wire::document::Document;
use rollcall_wire::grpc::lenient_json::{Bool, Text, object};
use rollcall_wire::grpc::payload::{OK_HEAD, OK_TAIL};
use rollcall_wire::gzip::Coding;
use rollcall_wire::service_info::{self, Header};

use super::{Answer, Context, Names, Request, sent};

object! {
    /// A subscription.
    SubscribeServiceRequest<'a> {
        /// Namespace.
        namespace ("namespace"): Text<'a> = Text(None),
        /// Name.
        service ("serviceName"): Text<'a> = Text(None),
        /// Group.
        group ("groupName"): Text<'a> = Text(None),
        /// Clusters, separated by commas. The answer repeats this text if it was sent.
        clusters ("clusters"): Text<'a> = Text(None),
        /// True to start the subscription, false to end it.
        subscribe ("subscribe"): Bool = Bool(false),
    }
}

impl SubscribeServiceRequest<'_> {
    fn names(&self) -> Names<'_> {
        Names {
            namespace: &self.namespace,
            service: &self.service,
            group: &self.group,
        }
    }
}

impl<'a> Request<'a> for SubscribeServiceRequest<'a> {
    type Done = Document;
    const VERB: Verb = Verb::Subscribe;

    fn verb(&self) -> Verb {
        match self.subscribe.0 {
            true => Verb::Subscribe,
            false => Verb::Unsubscribe,
        }
    }

    fn subject(&self) -> Subject<'_> {
        self.names().subject()
    }

    fn handle(self, context: &Context<'_>) -> Answer {
        self.handle_as(context, Coding::Plain)
    }

    /// Starts or ends the subscription, and answers with the list.
    fn handle_as(self, context: &Context<'_>, coding: Coding) -> Answer {
        let names = self.names();
        names.check()?;
        limits::check_clusters(self.clusters.as_str())?;
        let service = names.require_service()?;
        let limits = context.exec.node().limits();
        let clusters = sent(&self.clusters).map(|text| ClusterFilter::read(text, limits));
        let clusters = clusters.transpose()?;
        let id = context.connection.id;
        let answer = context.exec.with_node(|node, turn| {
            if self.subscribe.0 {
                node.pushes.subscribe(id, &service, clusters.clone(), turn)
            } else {
                node.pushes.unsubscribe(id, &service, clusters.clone(), turn)
            }
        })?;
        let mut out = Document::default();
        out.reserve(512);
        out.extend_from_slice(OK_HEAD);
        out.extend_from_slice(b",\"message\":\"success\",\"serviceInfo\":");
        let header = Header {
            name: Some(service.name()),
            group: Some(service.group()),
            clusters: clusters.as_ref(),
            last_ref_time: answer.last_ref_time,
            cache: answer.cache,
            generation: context.connection.generation,
        };
        service_info::write_view(&mut out, header, &answer.view, false, coding);
        out.extend_from_slice(OK_TAIL);
        Ok(out)
    }
}
