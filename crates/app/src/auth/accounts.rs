//! Lists users, roles and machine tokens.

use std::collections::BTreeMap;

use rollcall_api_types::administration as shown;
use rollcall_api_types::administration::{
    Account, AccountKind, IdentityProvider, MachineToken, Permission, PermissionAction, Role,
};
use rollcall_api_types::{Etag, Time};
use rollcall_consensus::parts::users::{Grant, GroupRole, Provider, User};
use rollcall_core::ConfigurationKey;
use rollcall_node::Subject;
use rollcall_node::rights::{Access, subject_of};
use rollcall_users::validation::{self, RANKS};
use smol_str::SmolStr;

use crate::auth::Users;
use crate::auth::directory::Directory;

/// What [`Users::who_can`] takes as a resource.
pub const ONE_RESOURCE: &str =
    "namespace:group:naming/service or namespace:group:config/dataId without *, cluster, users, or audit";

pub(super) fn texts<'a>(all: impl IntoIterator<Item = &'a SmolStr>) -> Vec<String> {
    all.into_iter().map(SmolStr::to_string).collect()
}

pub(super) fn permission(grant: &Grant) -> Permission {
    Permission {
        role: grant.role.to_string(),
        resource: grant.resource.to_string(),
        action: match grant.action.as_str() {
            "r" => PermissionAction::R,
            "w" => PermissionAction::W,
            _ => PermissionAction::Rw,
        },
    }
}

/// A permission as the store keeps it.
pub fn grant(permission: &Permission) -> Grant {
    let action = match permission.action {
        PermissionAction::R => "r",
        PermissionAction::W => "w",
        PermissionAction::Rw => "rw",
    };
    Grant {
        role: permission.role.as_str().into(),
        resource: permission.resource.as_str().into(),
        action: action.into(),
    }
}

pub(super) fn shown_provider(provider: Provider) -> IdentityProvider {
    match provider {
        Provider::Ldap => IdentityProvider::Ldap,
        Provider::Oidc => IdentityProvider::Oidc,
    }
}

pub(super) fn shown_mapping(mapping: &GroupRole) -> shown::GroupRole {
    shown::GroupRole {
        provider: shown_provider(mapping.provider),
        group: mapping.group.to_string(),
        role: mapping.role.to_string(),
    }
}

/// An account, with the origin of its roles if it is a user of a provider.
fn shown_account(directory: &Directory, kind: AccountKind, name: &str) -> Account {
    let user = directory
        .user(name)
        .filter(|_| kind == AccountKind::User && directory.external(name).is_some());
    let user = user.map(|user| shown_user(directory, user));
    let (provider, roles, group_roles) = user
        .map(|user| (user.provider, user.roles, user.group_roles))
        .unwrap_or_default();
    Account {
        kind,
        name: name.to_owned(),
        provider,
        roles,
        group_roles,
    }
}

/// A user without secrets.
pub fn shown_user(directory: &Directory, user: &User) -> shown::User {
    let external = directory.external(&user.name);
    shown::User {
        name: user.name.to_string(),
        roles: texts(&user.roles),
        locked: user.is_locked,
        has_password: user.hash.is_some(),
        created_at: Time(user.created),
        provider: external.map(|user| shown_provider(user.provider)),
        groups: texts(external.iter().flat_map(|user| &user.groups)),
        group_roles: external
            .iter()
            .flat_map(|user| directory.mappings(user))
            .map(shown_mapping)
            .collect(),
        etag: Some(Etag::of(&(user.created, &user.roles, user.is_locked))),
    }
}

impl Users {
    /// All machine tokens, without their texts.
    pub fn machine_tokens(&self) -> Vec<MachineToken> {
        let directory = self.directory();
        let all = directory.machines().map(|machine| MachineToken {
            name: machine.name.to_string(),
            roles: texts(&machine.roles),
            networks: texts(&machine.networks),
            created_at: Time(machine.created),
            expires_at: machine.expires.map(Time),
            made_by: machine.maker.as_ref().map(SmolStr::to_string),
            etag: Some(Etag::of(&(machine.created, &machine.roles))),
        });
        all.collect()
    }

    /// All roles by name, with their users, machine tokens and permissions.
    pub fn roles(&self) -> Vec<Role> {
        fn role<'a>(all: &'a mut BTreeMap<String, Role>, name: &str) -> &'a mut Role {
            all.entry(name.to_owned()).or_insert_with(|| Role {
                name: name.to_owned(),
                built_in: validation::is_built_in(name),
                users: Vec::new(),
                tokens: Vec::new(),
                permissions: Vec::new(),
            })
        }
        let (directory, mut all) = (self.directory(), BTreeMap::new());
        for (name, _) in RANKS {
            role(&mut all, name);
        }
        for mapping in &directory.group_roles {
            role(&mut all, &mapping.role);
        }
        for user in directory.users() {
            for name in &directory.roles_of(user) {
                role(&mut all, name).users.push(user.name.to_string());
            }
        }
        for machine in directory.machines() {
            for name in &machine.roles {
                role(&mut all, name).tokens.push(machine.name.to_string());
            }
        }
        for grant in &directory.grants {
            role(&mut all, &grant.role).permissions.push(permission(grant));
        }
        all.into_values().collect()
    }

    /// The users, and then the machine tokens, that have all these accesses. `None` unless `resource` is [`ONE_RESOURCE`].
    pub fn who_can(&self, accesses: &[Access], resource: &str) -> Option<Vec<Account>> {
        let subject = match resource {
            "cluster" => Subject::Cluster,
            "users" => Subject::Users,
            "audit" => Subject::AuditLog,
            _ => subject_of(resource).filter(|_| !resource.contains('*'))?,
        };
        let directory = self.directory();
        let (accounts, now) = (&directory.accounts, self.exec.now().earliest());
        let mut found = Vec::new();
        for (kind, all) in [
            (AccountKind::User, &accounts.users),
            (AccountKind::Token, &accounts.machines),
        ] {
            let may = |account: &rollcall_node::rights::Account, access| match (subject, access) {
                (
                    Subject::Secrets {
                        namespace,
                        group,
                        data_id,
                    },
                    Access::Read,
                ) => {
                    kind == AccountKind::Token
                        && account.receives_secrets(&ConfigurationKey::new(namespace, group, data_id))
                }
                _ => account.may(access, subject),
            };
            let able = all.iter().filter(|(_, account)| {
                account.lasts(now) && accesses.iter().all(|access| may(account, *access))
            });
            found.extend(able.map(|(name, _)| shown_account(&directory, kind, name)));
        }
        Some(found)
    }
}
