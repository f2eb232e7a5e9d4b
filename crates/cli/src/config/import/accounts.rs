//! Creates the users, roles and permissions of a dump or a server.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use reqwest::Method;
use rollcall_api_types::administration::{AtNode, GetNodeSettings};
use rollcall_configs::risk::{Risk, way_to_insist};
use rollcall_consensus::parts::users::{ADMINISTRATOR, Secret};
use rollcall_core::Limit;
use rollcall_node::rights::Permission;
use rollcall_transfer::import::dump::Record;
use rollcall_transfer::import::permissions::regular_expression_rule;
use rollcall_transfer::import::protocol::{Options, Policy};
use rollcall_users::validation;

use super::ImportError;
use super::pipeline::Pipeline;
use super::present_accounts::{PresentAccounts, PresentUser};
use crate::config::server::Server;
use crate::progress::Progress;

/// Nacos gives each user who logs in through LDAP a row with this prefix, and with [`DEFAULT_PASSWORD`].
pub(crate) const LDAP_PREFIX: &str = "LDAP_";
/// The password of the first administrator in the schema of Nacos before 2.4, and in most dumps that projects ship.
const DEFAULT_PASSWORD: &str = "nacos";

/// A user as the source has it.
#[derive(Default)]
struct Wanted<'a> {
    /// False if only `roles` names the user.
    has_row: bool,
    hash: Option<&'a Secret>,
    is_locked: bool,
    roles: BTreeSet<&'a str>,
}

struct Accounts<'a, 'b> {
    pipeline: &'a mut Pipeline<'b>,
    takes_default_password: bool,
}

/// Refuses the whole import if its accounts would open this cluster, or give rights by accident. Call it before the first write.
/// A check goes on instead, and reports the same among its failures.
pub(crate) async fn check_risks(
    here: &Server,
    options: Options,
    records: &[Record],
) -> Result<(), ImportError> {
    if options.check
        || records
            .iter()
            .all(|record| matches!(record, Record::Namespace { .. }))
    {
        return Ok(());
    }
    // A caller who may not read the accounts cannot write any, but still brings the configurations.
    let Ok(present) = PresentAccounts::read(here).await else {
        return Ok(());
    };
    // An import from a server is made to be repeated, so it only leaves these roles out.
    if options.policy != Policy::Update
        && !merges_roles(here, options)
        && let Some((role, clash)) = present.clashing_roles(records, can_come).pop_first()
    {
        return Err(ImportError::Risk(clash_of_role(role, &clash)));
    }
    // Where there is an administrator, such a user comes without the password, and gets one from there.
    if present.has_administrator() || takes_default_password(here, &present).await {
        return Ok(());
    }
    for record in records {
        if let Record::User {
            name,
            hash: Some(hash),
            ..
        } = record
            && !name.starts_with(LDAP_PREFIX)
            && (options.policy == Policy::Overwrite || !present.users.contains_key(name))
            && validation::hash(&hash.0).is_ok()
            && is_default_password(hash)
        {
            return Err(ImportError::Risk(format!(
                "user {name} has the well-known default password of Nacos, so anybody who reaches this cluster could log in. Create \
                 the administrator first, as with the setting admin_password. {}",
                way_to_insist(Risk::DefaultPassword.name())
            )));
        }
    }
    Ok(())
}

/// False for a permission that fails in any case, and so gives nobody anything.
fn can_come(record: &Record) -> bool {
    !matches!(record, Record::Permission { resource, action, .. } if broken_permission_rule(resource, action).is_some())
}

fn merges_roles(here: &Server, options: Options) -> bool {
    options.policy == Policy::Overwrite || here.client.allowed.has(Risk::MergedRoles)
}

fn clash_of_role(role: &str, clash: &str) -> String {
    let way = way_to_insist(Risk::MergedRoles.name());
    format!("role {role}: {clash}. Rename one of the two roles. {way}")
}

/// By itself, the default password comes only to a node that nobody has set up, and that no other machine reaches.
async fn takes_default_password(here: &Server, present: &PresentAccounts) -> bool {
    here.client.allowed.has(Risk::DefaultPassword)
        || (!present.has_administrator() && is_on_loopback(here).await)
}

async fn is_on_loopback(here: &Server) -> bool {
    let node = here.client.call::<GetNodeSettings>(&AtNode::default(), &()).await;
    let mut settings = node.into_iter().flat_map(|node| node.settings);
    let bind = settings.find(|setting| setting.key == "bind");
    bind.and_then(|bind| bind.value.unwrap_or(bind.default).trim().parse::<IpAddr>().ok())
        .is_some_and(|address| address.is_loopback())
}

/// Imports the accounts among the records.
pub(crate) async fn import(pipeline: &mut Pipeline<'_>, records: &[Record]) -> Result<(), ImportError> {
    let (mut users, mut grants) = (BTreeMap::<&str, Wanted<'_>>::new(), BTreeSet::new());
    for record in records {
        match record {
            Record::User {
                name,
                hash,
                is_enabled,
            } => {
                let user = users.entry(name).or_default();
                (user.has_row, user.hash, user.is_locked) = (true, hash.as_ref(), !is_enabled);
            }
            Record::Role { user, role } => match broken_role_rule(role) {
                Some(rule) => pipeline
                    .report
                    .fail(format_args!("role {role} of user {user}: {rule}")),
                None => users.entry(user).or_default().roles.extend([role.as_str()]),
            },
            Record::Permission {
                role,
                resource,
                action,
            } => grants.extend([[role, resource, action].map(String::as_str)]),
            Record::Namespace { .. } => {}
        }
    }
    if users.is_empty() && grants.is_empty() {
        return Ok(());
    }
    let present = PresentAccounts::read(pipeline.here).await?;
    let takes_default_password = takes_default_password(pipeline.here, &present).await;
    for (role, clash) in present.clashing_roles(records, can_come) {
        if merges_roles(pipeline.here, pipeline.options) {
            pipeline
                .report
                .detail(format_args!("role {role} is merged: {clash}"));
            continue;
        }
        pipeline.report.fail(clash_of_role(role, &clash));
        users.values_mut().for_each(|user| _ = user.roles.remove(role));
        grants.retain(|grant| grant[0] != role);
    }
    grants.retain(|grant| !present.has_permission(*grant));
    let mut accounts = Accounts {
        pipeline,
        takes_default_password,
    };
    let mut progress = Progress::new("Users and permissions", Some((users.len() + grants.len()) as u64));
    let (mut n_users, mut n_grants) = (0, 0);
    for (name, user) in &users {
        n_users += usize::from(accounts.user(name, user, present.users.get(*name)).await?);
        progress.add(1);
    }
    for grant in grants {
        n_grants += usize::from(accounts.permission(grant).await?);
        progress.add(1);
    }
    let done = if pipeline.options.check {
        "would be imported"
    } else {
        "imported"
    };
    pipeline.report.detail(format_args!(
        "{n_users} users with their roles and {n_grants} permissions {done}"
    ));
    Ok(())
}

/// The warning for roles that Nacos has kept of a deleted user.
pub(crate) fn orphaned_roles(user: &str, roles: &str) -> String {
    format!("there is no user {user}, so these roles of that name are left out: {roles}")
}

/// Why a permission cannot come.
pub(crate) fn broken_permission_rule(resource: &str, action: &str) -> Option<String> {
    let broken = Permission::read(resource, action)
        .err()
        .map(|error| error.to_string());
    broken.or_else(|| regular_expression_rule(resource).map(Into::into))
}

/// Why a role with this name cannot come.
pub(crate) fn broken_role_rule(role: &str) -> Option<String> {
    if role != ADMINISTRATOR && validation::is_built_in(role) {
        return Some("here this name gives rights in all namespaces. Rename the role".to_owned());
    }
    validation::name("role", role)
        .err()
        .map(|error| error.to_string())
}

/// Whether it is the hash of [`DEFAULT_PASSWORD`]. Check its cost first.
pub(crate) fn is_default_password(hash: &Secret) -> bool {
    bcrypt::verify(DEFAULT_PASSWORD, &hash.0).unwrap_or(false)
}

impl Accounts<'_, '_> {
    fn fail(&mut self, name: &str, reason: impl std::fmt::Display) -> bool {
        self.pipeline.report.fail(format_args!("user {name}: {reason}"));
        false
    }

    /// Returns whether the user is written.
    async fn user(
        &mut self,
        name: &str,
        user: &Wanted<'_>,
        present: Option<&PresentUser>,
    ) -> Result<bool, ImportError> {
        if let Err(error) = validation::name("username", name) {
            return Ok(self.fail(name, error));
        }
        if user.roles.len() > Limit::Roles.row().default {
            return Ok(self.fail(
                name,
                format_args!("it has more than {} roles", Limit::Roles.row().default),
            ));
        }
        let is_missing = |role: &&str| present.is_none_or(|present| !present.roles.contains(*role));
        let missing: Vec<&str> = user.roles.iter().copied().filter(is_missing).collect();
        // The same name may be another person here, so a user who exists gets nothing unless the operator says so.
        match (present, self.pipeline.options.policy) {
            (None, _) if !user.has_row => {
                let roles = missing.join(", ");
                self.pipeline.report.warn(orphaned_roles(name, &roles));
                return Ok(false);
            }
            (None, _) | (Some(_), Policy::Overwrite) => {}
            (Some(_), Policy::Abort) if !missing.is_empty() => {
                let roles = missing.join(", ");
                return Ok(self.fail(
                    name,
                    format_args!("exists already, without the roles {roles}. Say with --policy what to do"),
                ));
            }
            (Some(present), _) => {
                let note = if present.has_password {
                    ""
                } else {
                    ", without a password"
                };
                self.pipeline
                    .report
                    .detail(format_args!("exists already, left as it is: user {name}{note}"));
                return Ok(false);
            }
        }
        let hash = user
            .hash
            .filter(|hash| self.takes_password(name, hash))
            .map(|hash| hash.0.as_str());
        let (what, roles) = (format!("user {name}"), missing.join(","));
        let mut form = vec![("username", name)];
        if present.is_none() {
            let mut new = vec![("username", name), ("roles", roles.as_str())];
            // A locked user gets the password together with the lock.
            new.extend(
                hash.filter(|_| !user.is_locked)
                    .map(|hash| ("passwordHash", hash)),
            );
            if !self.write(&what, Method::POST, "/rollcall/users", &new).await? {
                return Ok(false);
            }
        }
        form.extend(
            hash.filter(|_| user.is_locked || present.is_some())
                .map(|hash| ("passwordHash", hash)),
        );
        form.extend(user.is_locked.then_some(("locked", "true")));
        let mut is_written =
            form.len() == 1 || self.write(&what, Method::PUT, "/rollcall/users", &form).await?;
        for role in missing.into_iter().filter(|_| present.is_some()) {
            let form = [("username", name), ("role", role)];
            is_written = is_written && self.write(&what, Method::POST, "/rollcall/roles", &form).await?;
        }
        Ok(is_written)
    }

    /// Says why, if the password must not come, or must be changed.
    fn takes_password(&mut self, name: &str, hash: &Secret) -> bool {
        let change = format!("`rollcall users password {name} --password-file FILE`");
        let reason = if name.starts_with(LDAP_PREFIX) {
            let reason = "Nacos gives all users of LDAP the same well-known one";
            self.pipeline
                .report
                .warn(format_args!("user {name} gets no local password: {reason}"));
            return false;
        } else if validation::hash(&hash.0).is_err() {
            format!("it is no bcrypt hash with a cost from 4 to 13. Set one with {change}")
        } else if !is_default_password(hash) {
            return true;
        } else if !self.takes_default_password {
            let way = way_to_insist(Risk::DefaultPassword.name());
            format!(
                "it is the well-known default password, which would open this cluster. Set one with {change}. {way}"
            )
        } else {
            self.pipeline.report.warn(format_args!(
                "user {name} has the well-known default password of Nacos, so ANYBODY can log in with it. Change it now: {change}"
            ));
            return true;
        };
        self.fail(name, format_args!("the password is refused: {reason}"))
    }

    /// Returns whether the permission is written.
    async fn permission(&mut self, [role, resource, action]: [&str; 3]) -> Result<bool, ImportError> {
        let what = format!("permission {resource} {action} of role {role}");
        let form = [("role", role), ("resource", resource), ("action", action)];
        match broken_role_rule(role).or_else(|| broken_permission_rule(resource, action)) {
            None => self.write(&what, Method::POST, "/rollcall/rights", &form).await,
            Some(rule) => {
                self.pipeline.report.fail(format_args!("{what}: {rule}"));
                Ok(false)
            }
        }
    }

    /// Returns false if the node refuses this one change.
    async fn write(
        &mut self,
        what: &str,
        method: Method,
        path: &str,
        form: &[(&str, &str)],
    ) -> Result<bool, ImportError> {
        let here = self.pipeline.here;
        if self.pipeline.options.check {
            return Ok(true);
        }
        let is_creation = method == Method::POST;
        match here.fetch(here.own_request(method, path).form(form)).await {
            Ok(_) => Ok(true),
            // The lists before the import did not have it.
            Err(refusal) if is_creation && refusal.is_own_conflict() => Ok(true),
            Err(refusal) if refusal.status.is_some_and(|status| status.is_client_error()) => {
                self.pipeline.report.fail(format_args!("{what}: {refusal}"));
                Ok(false)
            }
            Err(refusal) => Err(refusal.into()),
        }
    }
}
