//! One file for each type of request: the fields of the body, verb and subject, and the answer.

pub mod ai;
pub mod batch_instance;
pub mod configuration;
pub mod fuzzy_watch;
pub mod health_check;
pub mod instance;
pub mod persistent_instance;
pub mod server_check;
pub mod service_list;
pub mod service_query;
pub mod setup;
pub mod subscribe;

use std::borrow::Cow;
use std::pin::Pin;

use rollcall_app::application::Application;
use rollcall_app::request::Sender;
use rollcall_core::model::service_key::{DEFAULT_NAMESPACE, GROUP_SEPARATOR};
use rollcall_core::{Instance, RowKey, ServiceKey, Violation, limits};
use rollcall_net::client_connection::Established;
use rollcall_node::clients::PendingRemoval;
use rollcall_node::{NodeError, Subject, Verb};
use rollcall_runtime::executor::Executor;
use rollcall_wire::document::Document;
use rollcall_wire::grpc::lenient_json::Text;
use rollcall_wire::gzip::Coding;
use serde::Deserialize;

use crate::status_codes::GrpcFailure;

/// Data for all handlers.
pub struct Context<'a> {
    /// The node.
    pub exec: &'a Executor,
    /// The features on the node.
    pub app: &'a Application,
    /// Who asks, and what the sender may do.
    pub sender: Sender,
    /// The connection that asks.
    pub connection: Established,
    /// The body as sent, for what is too costly to read before the request is admitted.
    pub body: &'a [u8],
    /// Largest sum of the lengths of all metadata keys and values.
    pub metadata_limit: usize,
}

impl Context<'_> {
    /// Replaces the instances that the connection publishes for a service.
    ///
    /// # Errors
    /// The refusal of the node.
    pub fn register(&self, service: &ServiceKey, instances: Vec<Instance>) -> Result<(), NodeError> {
        self.note_addresses(service, &instances);
        let (id, by) = (self.connection.id, self.sender.event_author(None));
        self.exec.with_node_as(by, |node, turn| {
            node.clients.register(id, service, instances, turn)
        })
    }

    /// Does the same for a batch. Returns the deregistration of the instances that it leaves out, if that is not complete.
    ///
    /// # Errors
    /// The refusal of the node.
    pub fn register_batch(
        &self,
        service: &ServiceKey,
        instances: Vec<Instance>,
    ) -> Result<Option<PendingRemoval>, NodeError> {
        self.note_addresses(service, &instances);
        let (id, by) = (self.connection.id, self.sender.event_author(None));
        self.exec.with_node_as(by, |node, turn| {
            node.clients.register_batch(id, service, instances, turn)
        })
    }

    /// Deregisters an instance. Returns the deregistration, if that is not complete.
    ///
    /// # Errors
    /// The refusal of the node.
    pub fn deregister(
        &self,
        service: &ServiceKey,
        row: &RowKey,
    ) -> Result<Option<PendingRemoval>, NodeError> {
        let (id, by) = (self.connection.id, self.sender.event_author(None));
        self.exec.with_node_as(by, |node, turn| {
            node.clients.begin_deregistration(id, service, row, turn)
        })
    }

    fn note_addresses(&self, service: &ServiceKey, instances: &[Instance]) {
        for instance in instances {
            self.exec.unusable_addresses().note(service, instance);
        }
    }
}

/// The body of an answer, or the refusal.
pub type Answer = Result<Document, GrpcFailure>;

/// An answer that comes when some work is done.
pub type Later = Pin<Box<dyn Future<Output = Answer> + Send>>;

/// A served request: the body of its answer, or the work that is left to do until then.
pub enum Reply {
    /// The body of the answer.
    Body(Document),
    /// Work with the replicated store, or a wait for other members.
    Later(Later),
}

impl Reply {
    /// Waits for the body of the answer.
    ///
    /// # Errors
    /// The refusal for the client.
    pub async fn answer(self) -> Answer {
        match self {
            Reply::Body(body) => Ok(body),
            Reply::Later(answer) => answer.await,
        }
    }
}

impl From<Document> for Reply {
    fn from(body: Document) -> Self {
        Reply::Body(body)
    }
}

impl From<Later> for Reply {
    fn from(answer: Later) -> Self {
        Reply::Later(answer)
    }
}

/// A type of unary request with a JSON body.
///
/// `Admission::admit` uses `VERB` and `subject` to decide whether to serve a request. Every type must have them.
pub trait Request<'a>: Deserialize<'a> + Send {
    /// The body of the answer, or the work that is left to do until then.
    type Done: Into<Reply>;

    /// Verb of this type of request, unless [`Request::verb`] returns another. Also used for a body that cannot be
    /// read.
    const VERB: Verb;

    /// True for requests about configurations. For these, the usual code of a node that does not serve means something else.
    const IS_CONFIGURATION: bool = false;

    /// True for changes that stand in the audit log: all but those of ephemeral instances.
    const IS_AUDITED: bool = false;

    /// True for requests that register instances. `why` names their refusals.
    const REGISTERS: bool = false;

    /// Address of the instance that this request changes, or of the first one.
    fn address(&self) -> Option<(&str, u16)> {
        None
    }

    /// Verb of this request.
    fn verb(&self) -> Verb {
        Self::VERB
    }

    /// Subject of this request.
    fn subject(&self) -> Subject<'_>;

    /// The service for which `why` names a refusal.
    fn subject_of_refusal(&self) -> Subject<'_> {
        self.subject()
    }

    /// Serves the request.
    ///
    /// # Errors
    /// The refusal for the client.
    fn handle(self, context: &Context<'_>) -> Result<Self::Done, GrpcFailure>;

    /// Serves the request for a call that takes lists in this coding. Only requests for lists depend on it.
    ///
    /// # Errors
    /// The refusal for the client.
    fn handle_as(self, context: &Context<'_>, _coding: Coding) -> Result<Self::Done, GrpcFailure> {
        self.handle(context)
    }
}

/// Namespace, name and group of a request, as sent.
#[derive(Clone, Copy, Debug)]
pub struct Names<'a> {
    /// `namespace`; blank for the default one.
    pub namespace: &'a Text<'a>,
    /// `serviceName`.
    pub service: &'a Text<'a>,
    /// `groupName`.
    pub group: &'a Text<'a>,
}

impl<'a> Names<'a> {
    /// The plain name. Clients may also send the name in the grouped form, with the same group.
    pub fn plain_name(&self) -> &'a str {
        let name = self.service.as_str();
        let group = self.group.as_str();
        if group.is_empty() {
            return name;
        }
        name.strip_prefix(group)
            .and_then(|rest| rest.strip_prefix(GROUP_SEPARATOR))
            .filter(|plain| !plain.is_empty())
            .unwrap_or(name)
    }

    /// The subject for `Admission::admit`, with the names as sent.
    pub fn subject(&self) -> Subject<'a> {
        Subject::Service {
            namespace: self.namespace.as_str(),
            group: self.group.as_str(),
            name: self.service.as_str(),
        }
    }

    /// Checks all three names. Accepts blank ones.
    pub fn check(&self) -> Result<(), Violation> {
        limits::check_namespace(self.namespace.as_str())?;
        limits::check_service_name(self.plain_name())?;
        limits::check_group(self.group.as_str())
    }

    /// The service, if name and group are not blank.
    pub fn service(&self) -> Option<ServiceKey> {
        let (group, name) = (self.group.as_str(), self.plain_name());
        let is_named = !group.trim().is_empty() && !name.trim().is_empty();
        is_named.then(|| ServiceKey::new(self.namespace.as_str(), group, name))
    }

    /// The service. Refuses a blank name or group.
    pub fn require_service(&self) -> Result<ServiceKey, Violation> {
        self.service().ok_or_else(|| {
            if self.plain_name().trim().is_empty() {
                Violation::Blank { param: "serviceName" }
            } else {
                Violation::Blank { param: "groupName" }
            }
        })
    }
}

/// The namespace of a request; the default one for a blank text.
fn namespace_or_default<'a>(namespace: &'a Text<'_>) -> &'a str {
    match namespace.as_str().trim() {
        "" => DEFAULT_NAMESPACE,
        namespace => namespace,
    }
}

/// A text as sent; `None` for a missing one.
fn sent<'a>(text: &'a Text<'_>) -> Option<&'a str> {
    text.0.as_ref().map(Cow::as_ref)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(text: &str) -> Text<'_> {
        Text(Some(Cow::Borrowed(text)))
    }

    #[test]
    fn the_grouped_form_is_taken_when_its_group_is_the_named_one() {
        let (namespace, group) = (Text(None), text("G1"));
        let grouped = text("G1@@svc");
        let names = Names {
            namespace: &namespace,
            service: &grouped,
            group: &group,
        };
        assert_eq!(names.check(), Ok(()));
        assert_eq!(
            names.require_service(),
            Ok(ServiceKey::new("public", "G1", "svc"))
        );

        let other = text("G2@@svc");
        assert!(
            Names {
                service: &other,
                ..names
            }
            .check()
            .is_err()
        );
    }

    #[test]
    fn a_blank_name_or_group_is_refused_by_name() {
        let (namespace, group, blank) = (text(""), text("G1"), Text(None));
        let names = Names {
            namespace: &namespace,
            service: &blank,
            group: &group,
        };
        assert_eq!(
            names.require_service(),
            Err(Violation::Blank { param: "serviceName" })
        );
        let service = text("svc");
        let names = Names {
            namespace: &namespace,
            service: &service,
            group: &blank,
        };
        assert_eq!(
            names.require_service(),
            Err(Violation::Blank { param: "groupName" })
        );
        assert_eq!(names.service(), None);
    }
}
