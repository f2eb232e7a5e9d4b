//! One stored version, prepared so that a query only has to add the endpoints.

use std::sync::Arc;

use rollcall_api_types::ai::{AiKind, AiTool};
use rollcall_core::ServiceKey;
use serde_json::Value;

use crate::agent::{AgentEndpoints, CardReader, RegistrationType, complete_interface};
use crate::endpoints::{Lookup, McpEndpoints};
use crate::error::SpecError;
use crate::json::{self, items, or, remove, text};
use crate::layout::{ATTACHMENTS, Location, own_service};
use crate::manifest::{Manifest, conform};
use crate::shape;

#[derive(Debug)]
enum Endpoints {
    Mcp(McpEndpoints),
    Agent(AgentEndpoints),
}

/// A version of an MCP server or an agent.
#[derive(Debug)]
pub struct Definition {
    /// The response in the form of Nacos, up to [`Definition::write_tail`].
    pub head: Arc<[u8]>,
    /// The version.
    pub version: String,
    /// Its description.
    pub description: String,
    /// The protocol, or the preferred transport.
    pub protocol: String,
    /// False for a disabled server.
    pub enabled: bool,
    /// Tools or skills.
    pub tools: Vec<AiTool>,
    endpoints: Endpoints,
}

impl Definition {
    /// Reads the contents of [`Location::parts`].
    pub fn parse(
        location: &Location,
        manifest: &Manifest,
        version: &str,
        parts: &[Option<&[u8]>],
    ) -> Result<Self, SpecError> {
        let part = |at: usize, field: &str| match parts.get(at) {
            Some(Some(stored)) => json::parse(field, stored),
            _ => Err(SpecError::Missing(field.into())),
        };
        let mut detail = part(0, "specification")?;
        conform(location.kind, "specification", &mut detail)?;
        if location.kind == AiKind::Agent {
            complete_interface(&mut detail);
        }
        let protocol = or(text(&detail["protocol"]), text(&detail["preferredTransport"])).into();
        detail["name"] = manifest.name().into();
        detail["version"] = version.into();
        let endpoints = match location.kind {
            AiKind::Mcp => {
                for (at, attachment) in ATTACHMENTS.iter().enumerate() {
                    if !text(&detail[attachment.reference]).is_empty() {
                        detail[attachment.field] = part(at + 1, attachment.parameter)?;
                        shape::ATTACHMENT.conform(attachment.parameter, &mut detail[attachment.field])?;
                    }
                    remove(&mut detail, &[attachment.reference]);
                }
                remove(&mut detail, &["backendEndpoints", "frontendEndpoints"]);
                detail["id"] = location.id.as_str().into();
                detail["namespaceId"] = location.namespace.as_str().into();
                detail["versionDetail"] = manifest.detail(version);
                detail["allVersions"] = manifest.details().into();
                let endpoints = McpEndpoints::of(&location.namespace, &detail)?;
                add_nulls(&mut detail);
                Endpoints::Mcp(endpoints)
            }
            AiKind::Agent => {
                detail["latestVersion"] = (manifest.latest() == version).into();
                let service = own_service(location.kind, &location.namespace, manifest.name(), version);
                Endpoints::Agent(AgentEndpoints::take(service, &mut detail)?)
            }
        };
        let mut head = detail.to_string().into_bytes();
        head.pop();
        Ok(Definition {
            head: head.into(),
            version: version.into(),
            description: text(&detail["description"]).into(),
            protocol,
            enabled: detail["enabled"] != false,
            tools: tools(&detail),
            endpoints,
        })
    }

    /// Appends the rest of the response.
    pub fn write_tail(&self, lookup: Lookup<'_>, reader: CardReader, out: &mut Vec<u8>) {
        match &self.endpoints {
            Endpoints::Mcp(endpoints) => {
                endpoints.write(lookup, out);
                out.push(b'}');
            }
            Endpoints::Agent(endpoints) => {
                out.push(b',');
                out.extend(endpoints.fields(lookup, reader).to_string().bytes().skip(1));
            }
        }
    }

    /// The endpoints that clients get, sorted.
    pub fn urls(&self, lookup: Lookup<'_>) -> Vec<String> {
        match &self.endpoints {
            Endpoints::Mcp(endpoints) => endpoints.urls(lookup),
            Endpoints::Agent(endpoints) => endpoints.urls(lookup),
        }
    }

    /// The services whose instances are its endpoints.
    pub fn services(&self) -> Vec<ServiceKey> {
        match &self.endpoints {
            Endpoints::Mcp(endpoints) => endpoints.services(),
            Endpoints::Agent(endpoints) => vec![endpoints.service.clone()],
        }
    }

    /// The service in which endpoints register themselves.
    pub fn target(&self) -> Option<&ServiceKey> {
        match &self.endpoints {
            Endpoints::Mcp(endpoints) => endpoints.target.as_ref(),
            Endpoints::Agent(endpoints) => Some(&endpoints.service),
        }
    }

    /// The stored type of an agent.
    pub fn registration(&self) -> Option<RegistrationType> {
        match &self.endpoints {
            Endpoints::Mcp(_) => None,
            Endpoints::Agent(endpoints) => Some(endpoints.registration),
        }
    }
}

/// The services that one version refers to. Unlike a [`Definition`], this costs the same with any number of other versions.
#[derive(Debug)]
pub struct References {
    /// The version.
    pub version: String,
    /// The name under which it was released.
    pub released_as: String,
    /// As [`Definition::services`].
    pub services: Vec<ServiceKey>,
    /// As [`Definition::target`].
    pub target: Option<ServiceKey>,
}

impl References {
    /// Reads the content of [`Location::specification`]. `name` is that in the manifest.
    pub fn parse(location: &Location, name: &str, version: &str, stored: &[u8]) -> Result<Self, SpecError> {
        let mut specification = json::parse("specification", stored)?;
        conform(location.kind, "specification", &mut specification)?;
        let (services, target) = match location.kind {
            AiKind::Mcp => {
                let endpoints = McpEndpoints::of(&location.namespace, &specification)?;
                (endpoints.services(), endpoints.target)
            }
            AiKind::Agent => {
                let service = own_service(location.kind, &location.namespace, name, version);
                (vec![service.clone()], Some(service))
            }
        };
        Ok(References {
            version: version.into(),
            released_as: text(&specification["name"]).into(),
            services,
            target,
        })
    }
}

/// Over HTTP, Nacos sends unset fields as null. The MCP router lists no server at all if one lacks any of these.
fn add_nulls(detail: &mut Value) {
    let add = |object: &mut Value, fields: &[&str]| {
        if let Some(object) = object.as_object_mut() {
            for field in fields {
                object.entry(*field).or_insert(Value::Null);
            }
        }
    };
    add(detail, &["protocol", "description", "remoteServerConfig"]);
    add(&mut detail["remoteServerConfig"], &["serviceRef", "exportPath"]);
    if let Some(Value::Array(tools)) = detail.pointer_mut("/toolSpec/tools") {
        tools
            .iter_mut()
            .for_each(|tool| add(tool, &["name", "description", "inputSchema"]));
    }
}

fn tools(detail: &Value) -> Vec<AiTool> {
    let specification = &detail["toolSpec"];
    let tool = |tool: &Value| AiTool {
        name: text(&tool["name"]).into(),
        description: text(&tool["description"]).into(),
        enabled: specification["toolsMeta"][text(&tool["name"])]["enabled"] != false,
    };
    items(&specification["tools"])
        .iter()
        .chain(items(&detail["skills"]))
        .map(tool)
        .collect()
}
