//! Finds changes of users and rights that are valid, but probably a slip.

use std::collections::BTreeSet;

use rollcall_configs::table::Table;
use rollcall_core::Millis;
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_node::Node;
use rollcall_users::validation::is_built_in;
use rollcall_users::warning::Warning;
use smol_str::SmolStr;

use crate::auth::directory::Directory;

/// Largest number of roles that one change is warned about.
const ROLES_NAMED: usize = 8;
/// The same for machine tokens.
const TOKENS_NAMED: usize = 20;

/// Warns of the roles that allow nothing.
pub(super) fn about_roles(directory: &Directory, roles: &BTreeSet<SmolStr>) -> Vec<Warning> {
    let granted: BTreeSet<&SmolStr> = directory.grants.iter().map(|grant| &grant.role).collect();
    let empty = roles
        .iter()
        .filter(|role| !is_built_in(role) && !granted.contains(role));
    empty.take(ROLES_NAMED).cloned().map(Warning::EmptyRole).collect()
}

/// Warns of the machine tokens that a user has made, who loses access.
pub(super) fn about_tokens_of(directory: &Directory, user: &str, now: Millis) -> Option<Warning> {
    let made = directory.machines().filter(|machine| {
        machine.maker.as_deref() == Some(user) && machine.expires.is_none_or(|end| now.0 < end)
    });
    let mut names: Vec<_> = made.map(|machine| machine.name.as_str()).collect();
    if names.len() > TOKENS_NAMED {
        names.truncate(TOKENS_NAMED);
        names.push("and more that `rollcall tokens` lists");
    }
    (!names.is_empty()).then(|| Warning::MadeTokens(user.into(), names.join(", ")))
}

/// Warns of a permission for a built-in role, whose name is an ordinary one in Nacos.
pub(super) fn about_grantee(role: &str) -> Option<Warning> {
    is_built_in(role).then(|| Warning::BuiltInRole(role.into()))
}

/// Warns of a resource in a namespace that nobody has created, and that has no data.
pub(super) fn about_resource(node: &Node, configurations: &Table, resource: &str) -> Option<Warning> {
    let id = namespace_of(resource.split_once(':')?.0);
    if id.contains('*') || configurations.has_namespace(id) {
        return None;
    }
    let all = node.records.namespaces();
    if all.iter().any(|namespace| namespace.id == id) {
        return None;
    }
    let named = all.into_iter().find(|namespace| {
        namespace
            .settings
            .as_ref()
            .is_some_and(|settings| settings.name == id)
    });
    Some(match named {
        Some(namespace) => Warning::NameForId {
            name: id.into(),
            id: namespace.id,
        },
        None => Warning::NoNamespace(id.into()),
    })
}
