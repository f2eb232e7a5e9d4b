//! `PersistentInstanceRequest`: registers or removes an instance in the replicated store. The instance does not end with
//! the connection.

use rollcall_app::naming::persistent_instances;
use rollcall_core::limits;
use rollcall_node::error::NodeError;
use rollcall_node::{Subject, Verb};
use serde::{Deserialize, Deserializer};

use super::instance::{DEREGISTER, DEREGISTERED, InstanceRequest, REGISTER, REGISTERED, unsupported};
use super::{Context, Later, Request};
use crate::status_codes::GrpcFailure;

/// The request. Its fields are the same as for an ephemeral instance.
pub struct PersistentInstanceRequest<'a>(InstanceRequest<'a>);

impl<'de> Deserialize<'de> for PersistentInstanceRequest<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        InstanceRequest::deserialize(deserializer).map(PersistentInstanceRequest)
    }
}

impl<'a> Request<'a> for PersistentInstanceRequest<'a> {
    type Done = Later;

    const VERB: Verb = InstanceRequest::VERB;
    const IS_AUDITED: bool = true;
    const REGISTERS: bool = true;

    fn address(&self) -> Option<(&str, u16)> {
        self.0.address()
    }

    fn verb(&self) -> Verb {
        self.0.verb()
    }

    fn subject(&self) -> Subject<'_> {
        self.0.subject()
    }

    fn handle(self, context: &Context<'_>) -> Result<Later, GrpcFailure> {
        let PersistentInstanceRequest(mut request) = self;
        let port = request.check(context.metadata_limit)?;
        let service = request.names().require_service()?;
        let instance = request
            .instance
            .0
            .take()
            .ok_or_else(|| GrpcFailure::invalid("Instance can not be null."))?;
        let instance = instance.into_instance(&service, port);
        let (app, by) = (context.app.clone(), context.sender.event_author(None));
        match request.operation.0.as_deref() {
            Some(REGISTER) => {
                limits::check_instance(&instance).map_err(NodeError::from)?;
                Ok(Box::pin(async move {
                    persistent_instances::register(&app, &service, instance, by).await?;
                    Ok(REGISTERED.into())
                }))
            }
            Some(DEREGISTER) => Ok(Box::pin(async move {
                persistent_instances::deregister(&app, &service, &instance.ip, instance.port, by).await?;
                Ok(DEREGISTERED.into())
            })),
            other => Err(unsupported(other)),
        }
    }
}
