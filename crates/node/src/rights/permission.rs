//! One permission: a resource such as `dev:*:naming/orders-*`, and an action.
//!
//! Namespace, group and name are compared one by one. Names may have colons, so a pattern over the whole text would let a
//! caller choose a name that looks like another group.

use rollcall_core::model::configuration_key::namespace_of;
use rollcall_core::model::glob;
use rollcall_core::model::service_key::{DEFAULT_GROUP, DEFAULT_NAMESPACE, GROUP_SEPARATOR};
use smol_str::SmolStr;

use crate::call::Subject;

/// Longest resource, in bytes.
const LONGEST: usize = 1 << 10;

/// What a caller does with data. Neither includes the other, as in Nacos.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Access {
    /// Reads or subscribes.
    #[default]
    Read,
    /// Registers, changes or removes.
    Write,
}

/// A permission in a wrong form.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum PermissionError {
    /// The resource is wrong.
    #[error(
        "Param 'resource' is illegal, it must be namespace:group:naming/service, namespace:group:config/dataId, \
         namespace:group:secret/dataId, namespace:*:ai/name or namespace:group:*, with * for any characters, \
         without blanks, in at most {LONGEST} bytes."
    )]
    Resource,
    /// The action is wrong.
    #[error("Param 'action' is illegal, it must be r, w or rw.")]
    Action,
}

/// Allows to read or to write some services and configurations.
#[derive(Clone, Debug)]
pub struct Permission {
    namespace: SmolStr,
    group: SmolStr,
    name: SmolStr,
    has_services: bool,
    has_configurations: bool,
    has_ai: bool,
    has_secrets: bool,
    accesses: &'static [Access],
}

impl Permission {
    /// The id of its namespace, or a pattern of ids.
    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    /// Reads a permission in the form of Nacos.
    ///
    /// # Errors
    /// The part that is wrong.
    pub fn read(resource: &str, action: &str) -> Result<Self, PermissionError> {
        let [namespace, group, kind, name] = split(resource).ok_or(PermissionError::Resource)?;
        Ok(Permission {
            namespace: or_default(namespace, DEFAULT_NAMESPACE).into(),
            group: group.into(),
            name: name.into(),
            has_services: matches!(kind, "naming" | "*"),
            has_configurations: matches!(kind, "config" | "*"),
            has_ai: matches!(kind, "ai" | "*") && glob::matches(group, DEFAULT_GROUP),
            // No pattern stands for this kind.
            has_secrets: kind == "secret",
            accesses: match action {
                "r" => &[Access::Read],
                "w" => &[Access::Write],
                "rw" => &[Access::Read, Access::Write],
                _ => return Err(PermissionError::Action),
            },
        })
    }

    /// The patterns of namespace, group and data id, unless the permission is only for services.
    pub fn configurations(&self) -> Option<[&str; 3]> {
        self.has_configurations
            .then_some([&self.namespace, &self.group, &self.name])
    }

    /// True when it allows to write services, and none of `all` allows to read each of them.
    pub(super) fn writes_unread_services<'a>(&self, mut all: impl Iterator<Item = &'a Permission>) -> bool {
        let has = |permission: &Permission, access| {
            permission.has_services && permission.accesses.contains(&access)
        };
        // Only a `*` matches a `*`, so a pattern that matches another one also matches all its names.
        let reads_them = |other: &Permission| {
            has(other, Access::Read)
                && glob::matches(&other.namespace, &self.namespace)
                && glob::matches(&other.group, &self.group)
                && glob::matches(&other.name, &self.name)
        };
        has(self, Access::Write) && !has(self, Access::Read) && !all.any(reads_them)
    }

    /// True when the permission covers the subject. Of a list, it must cover some part.
    pub fn covers(&self, access: Access, subject: Subject<'_>) -> bool {
        let is_in =
            |namespace: &str| glob::matches(&self.namespace, or_default(namespace.trim(), DEFAULT_NAMESPACE));
        let is_named = |group, name| {
            glob::matches(&self.group, or_default(group, DEFAULT_GROUP)) && glob::matches(&self.name, name)
        };
        let is_covered = match subject {
            Subject::Service {
                namespace,
                group,
                name,
            } => {
                let (group, name) = name.split_once(GROUP_SEPARATOR).unwrap_or((group, name));
                self.has_services && is_in(namespace) && is_named(group, name)
            }
            Subject::Configuration {
                namespace,
                group,
                data_id,
            } => self.has_configurations && is_in(namespace_of(namespace)) && is_named(group, data_id),
            Subject::Secrets {
                namespace,
                group,
                data_id,
            } => self.has_secrets && is_in(namespace_of(namespace)) && is_named(group, data_id),
            Subject::Services(namespace) => self.has_services && namespace.is_none_or(is_in),
            Subject::Configurations(namespace) => {
                self.has_configurations && namespace.map(namespace_of).is_none_or(is_in)
            }
            Subject::AiResource { namespace, name } => {
                self.has_ai && is_in(namespace_of(namespace)) && is_named(DEFAULT_GROUP, name)
            }
            Subject::AiResources(namespace) => self.has_ai && is_in(namespace_of(namespace)),
            // Whoever may do anything in a namespace sees its name.
            Subject::Namespace(namespace) => return access == Access::Read && is_in(namespace),
            _ => false,
        };
        is_covered && self.accesses.contains(&access)
    }
}

/// The service, configuration, secrets, MCP server or agent that a resource names.
pub fn subject_of(resource: &str) -> Option<Subject<'_>> {
    match split(resource)? {
        [namespace, group, "naming", name] => Some(Subject::Service {
            namespace,
            group,
            name,
        }),
        [namespace, group, "config", data_id] => Some(Subject::Configuration {
            namespace,
            group,
            data_id,
        }),
        [namespace, group, "secret", data_id] => Some(Subject::Secrets {
            namespace,
            group,
            data_id,
        }),
        [namespace, DEFAULT_GROUP, "ai", name] => Some(Subject::AiResource { namespace, name }),
        _ => None,
    }
}

/// Namespace, group, kind and name. A `*` at the end also stands for all missing parts.
fn split(resource: &str) -> Option<[&str; 4]> {
    if resource.len() > LONGEST || resource.contains(|c: char| c.is_whitespace() || c.is_control()) {
        return None;
    }
    let (head, name) = match resource.split_once('/') {
        Some(parts) => parts,
        None if resource == "*" => return Some(["*"; 4]),
        None if resource.ends_with(":*") => (resource, "*"),
        None => return None,
    };
    let (namespace, rest) = head.split_once(':')?;
    let (group, kind) = match rest {
        "*" => ("*", "*"),
        rest => rest.rsplit_once(':')?,
    };
    let is_whole =
        ["naming", "config", "secret", "ai", "*"].contains(&kind) && !group.is_empty() && !name.is_empty();
    is_whole.then_some([namespace, group, kind, name])
}

fn or_default<'a>(text: &'a str, default: &'a str) -> &'a str {
    if text.trim().is_empty() { default } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_resource_covers_what_each_of_its_parts_says() {
        for (resource, asked, is_covered) in [
            ("*", "dev:G:config/a", true),
            (":*:*", "public:G:naming/a", true),
            ("public:*:*", ":G:naming/a", true),
            (":*:*", "dev:G:naming/a", false),
            ("dev:*", "dev:G:naming/a", true),
            ("dev:*:*", "dev2:G:naming/a", false),
            ("dev*:*:*", "dev2:G:naming/a", true),
            ("dev:*:naming/*", "dev:G:config/a", false),
            ("dev:*:config/*", "dev:G:naming/a", false),
            ("dev:G:*/a", "dev:G:config/a", true),
            ("dev:G:naming/providers:*", "dev:G:naming/providers:a.B::", true),
            ("dev:*:secret/*", "dev:G:secret/a", true),
            ("dev:*:secret/*", "dev:G:config/a", false),
            ("*", "dev:G:secret/a", false),
            ("dev:G:*/a", "dev:G:secret/a", false),
            // A dot is a dot, and no name passes for another group or namespace.
            ("dev:G:config/a.yaml", "dev:G:config/a-yaml", false),
            ("*:G:naming/*", "dev:H:naming/x:G:naming/a", false),
            ("dev:G:*", "dev:G:x:naming/a", false),
            ("dev:G:naming/*", "dev:G:naming/H@@a", false),
            ("dev:G:naming/a", "dev:H:naming/G@@a", true),
            // Configurations have more names for the default namespace.
            ("n*:*:*", "null:G:config/a", false),
            (":*:*", "PUBLIC:G:config/a", true),
            (":*:*", "PUBLIC:G:naming/a", false),
        ] {
            let (permission, subject) = (
                Permission::read(resource, "r").unwrap(),
                subject_of(asked).unwrap(),
            );
            assert_eq!(
                permission.covers(Access::Read, subject),
                is_covered,
                "{resource} {asked}"
            );
            assert!(!permission.covers(Access::Write, subject));
        }
    }

    #[test]
    fn a_wrong_form_is_refused() {
        for resource in [
            "",
            "dev",
            "dev:G",
            "dev::*",
            "dev:G:orders",
            "dev:G:other/a",
            "dev:G:naming/",
            "a b:*:*",
            "console/users",
        ] {
            assert_eq!(
                Permission::read(resource, "r").err(),
                Some(PermissionError::Resource),
                "{resource}"
            );
        }
        assert_eq!(Permission::read("*", "read").err(), Some(PermissionError::Action));
    }
}
