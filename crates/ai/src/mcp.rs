//! Checks the specifications of an MCP server.

use rollcall_api_types::ai::AiKind;
use rollcall_core::Instance;
use serde_json::{Value, json};

use crate::endpoints::{self, McpEndpoints};
use crate::error::SpecError;
use crate::json::{fill, or, remove, text, without_nulls};
use crate::layout::{self, ATTACHMENTS};
use crate::release::NewVersion;
use crate::shape;

/// The fields that responses add. Some callers send a whole response back.
const COMPUTED: [&str; 5] = [
    "capabilities",
    "namespaceId",
    "allVersions",
    "backendEndpoints",
    "frontendEndpoints",
];

/// The specifications as sent; null for a missing one.
#[derive(Debug, Default)]
pub struct Specifications {
    /// `serverSpecification`.
    pub server: Value,
    /// In the order of [`ATTACHMENTS`].
    pub attachments: [Value; 2],
    /// `endpointSpecification`.
    pub endpoint: Value,
    /// False if a missing `endpoint` means that endpoints will register themselves.
    pub needs_endpoint: bool,
}

impl Specifications {
    /// Checks all rules. `name` counts if the specification has none.
    pub fn check(self, namespace: &str, name: &str) -> Result<NewVersion, SpecError> {
        let mut server = self.server;
        remove(&mut server, &COMPUTED);
        shape::SERVER.conform("serverSpecification", &mut server)?;
        let mut new = NewVersion {
            kind: AiKind::Mcp,
            namespace: layout::namespace(namespace)?.into(),
            name: or(text(&server["name"]), name).into(),
            id: text(&server["id"]).into(),
            version: or(
                text(&server["versionDetail"]["version"]),
                text(&server["version"]),
            )
            .into(),
            // SDKs leave the flag out, and callers who name no version expect the one that runs now.
            as_latest: server["versionDetail"]["is_latest"] != false,
            ..NewVersion::default()
        };
        layout::check_name(new.kind, "serverSpecification.name", &new.name)?;
        layout::check_version("serverSpecification.versionDetail.version", &new.version)?;
        server["name"] = new.name.as_str().into();
        fill(&mut server["enabled"], true);
        for (attachment, mut sent) in ATTACHMENTS.iter().zip(self.attachments) {
            remove(&mut server, &[attachment.field, attachment.reference]);
            fill(&mut sent, json!({}));
            shape::ATTACHMENT.conform(attachment.parameter, &mut sent)?;
            let has_content = attachment.contents.iter().any(|field| !sent[field].is_null());
            if sent["tools"].is_array() {
                fill(&mut sent["toolsMeta"], json!({}));
            }
            new.attachments.push(has_content.then(|| sent.to_string()));
        }
        if !endpoints::is_local(&server) {
            let sent = Some(self.endpoint).filter(|sent| self.needs_endpoint || !sent.is_null());
            server["remoteServerConfig"]["serviceRef"] = service_ref(sent, &mut new)?;
        }
        new.services = McpEndpoints::of(&new.namespace, &server)?.services();
        new.specification = server;
        Ok(new)
    }
}

/// The reference to the service of an endpoint specification. Notes a fixed address in `new`.
fn service_ref(sent: Option<Value>, new: &mut NewVersion) -> Result<Value, SpecError> {
    const DATA: &str = "endpointSpecification.data";
    let mut service = layout::own_service(new.kind, &new.namespace, &new.name, &new.version);
    let mut protocol = Value::Null;
    if let Some(mut sent) = sent {
        shape::ENDPOINT.conform("endpointSpecification", &mut sent)?;
        let data = &sent["data"];
        protocol = data["transportProtocol"].clone();
        match text(&sent["type"]).to_ascii_uppercase().as_str() {
            "REF" => service = endpoints::service(DATA, &new.namespace, data)?,
            "DIRECT" => {
                let port = data["port"].as_i64().or_else(|| text(&data["port"]).parse().ok());
                let instance = endpoints::instance(DATA, text(&data["address"]), port.unwrap_or_default())?;
                new.direct = Some((
                    service.clone(),
                    Instance {
                        is_persistent: true,
                        ..instance
                    },
                ));
            }
            _ => {
                return Err(SpecError::invalid(
                    "endpointSpecification.type",
                    "want REF or DIRECT",
                ));
            }
        }
    }
    Ok(without_nulls(json!({
        "namespaceId": service.namespace(),
        "groupName": service.group(),
        "serviceName": service.name(),
        "transportProtocol": protocol,
    })))
}
