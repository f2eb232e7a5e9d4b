//! `rollcall tokens add-app`: the role and the machine token of one application, with no more permissions than it needs.

use std::io::Write;
use std::path::{Path, PathBuf};

use clap::Args;
use rollcall_api_types::Paging;
use rollcall_api_types::administration::{
    AccountName, AddPermission, CreateToken, ListRoles, ListTokens, MachineToken, NewMachineToken,
    Permission, PermissionAction, Role,
};
use rollcall_os::files::private_options;

use super::error::UsersError;
use crate::common_flags::InNamespace;
use crate::error::CommandError;
use crate::invocation::{Invocation, api_name};
use crate::output::{Output, note};

/// The configuration that the applications of Spring share.
const SHARED: &str = "application.yml";

#[derive(Args)]
pub(super) struct AddApp {
    /// name of the application, which is also that of its service
    #[arg(value_name = "name", value_parser = one_name)]
    name: String,
    #[command(flatten)]
    within: InNamespace,
    /// data ids; the first with its secrets [default: NAME.yml,application.yml]
    #[arg(long, value_name = "ids", value_delimiter = ',', value_parser = one_name)]
    configs: Vec<String>,
    /// name of the machine token [default: NAME]
    #[arg(long, value_name = "name", value_parser = one_name)]
    token_name: Option<String>,
    /// write the token to this new, private file, and do not print it
    #[arg(long, value_name = "path")]
    save: Option<PathBuf>,
}

/// In a resource, `*` would stand for the names of others.
fn one_name(text: &str) -> Result<String, &'static str> {
    let is_odd = |c: char| c == '*' || c == ',' || c.is_whitespace() || c.is_control();
    match text.is_empty() || text.contains(is_odd) {
        true => Err("want one name, without *, commas and blanks"),
        false => Ok(text.to_owned()),
    }
}

impl AddApp {
    /// Creates what is missing. The token comes last, so that a run that has failed can be repeated.
    pub(super) async fn run(self, call: &Invocation) -> Result<Output, CommandError> {
        let (connection, all) = (&call.connection, Paging::default());
        let tokens = connection
            .list::<ListTokens, MachineToken>(&all, usize::MAX)
            .await?
            .items;
        let named = call.namespace(&self.within).await?;
        let namespace = (call.find_namespace(&named).await?).ok_or(UsersError::NoNamespace(named))?;
        let role = format!("{}.{namespace}", self.name);
        let token_name = self.token_name.as_ref().unwrap_or(&self.name).clone();
        let present = tokens.into_iter().find(|token| token.name == token_name);
        match (&present, &self.save) {
            (Some(token), _) if !token.roles.contains(&role) => {
                return Err(UsersError::OtherToken {
                    token: token_name,
                    role,
                }
                .into());
            }
            (None, Some(path)) if path.exists() => return Err(UsersError::FileExists(path.clone()).into()),
            _ => {}
        }
        if present.is_some() {
            // The first run may have named other data ids than the usual ones.
            if !self.configs.is_empty() {
                self.grant(call, &role, &namespace).await?;
            }
            note(format_args!(
                "the token {token_name} exists already, and stays. Nobody can show or save it again; for a new one, add --token-name"
            ));
            return Ok(Output::Text(String::new()));
        }
        let create = async || -> Result<String, CommandError> {
            self.grant(call, &role, &namespace).await?;
            let new = NewMachineToken {
                roles: vec![role.clone()],
                ..NewMachineToken::default()
            };
            let name = AccountName {
                name: token_name.clone(),
            };
            Ok(connection.call::<CreateToken>(&name, &new).await?.token)
        };
        match &self.save {
            None => Ok(Output::line(create().await?)),
            Some(path) => {
                save(path, create).await?;
                Ok(Output::line(format_args!(
                    "saved the token {token_name} to {}",
                    path.display()
                )))
            }
        }
    }

    /// Gives the role the permissions that it lacks.
    async fn grant(&self, call: &Invocation, role: &str, namespace: &str) -> Result<(), CommandError> {
        let (connection, all) = (&call.connection, Paging::default());
        let roles = connection.list::<ListRoles, Role>(&all, usize::MAX).await?.items;
        let granted = roles
            .into_iter()
            .find(|it| it.name == role)
            .map(|it| it.permissions);
        let mut missing = self.permissions(role, namespace);
        missing.retain(|permission| granted.as_ref().is_none_or(|all| !all.contains(permission)));
        for permission in &missing {
            connection.call::<AddPermission>(permission, &()).await?;
            note(format_args!(
                "gave the role {role} {} on {}",
                api_name(&permission.action),
                permission.resource
            ));
        }
        Ok(())
    }

    fn permissions(&self, role: &str, namespace: &str) -> Vec<Permission> {
        let usual = [format!("{}.yml", self.name), SHARED.to_owned()];
        let configs = if self.configs.is_empty() {
            &usual[..]
        } else {
            &self.configs
        };
        let read = configs.iter().map(|id| format!("config/{id}"));
        let read = read
            .chain(configs.first().map(|id| format!("secret/{id}")))
            .chain(["naming/*".to_owned()]);
        let own = (format!("naming/{}", self.name), PermissionAction::Rw);
        let mut all = Vec::new();
        for (name, action) in read.map(|name| (name, PermissionAction::R)).chain([own]) {
            let permission = Permission {
                role: role.to_owned(),
                resource: format!("{namespace}:*:{name}"),
                action,
            };
            if !all.contains(&permission) {
                all.push(permission);
            }
        }
        all
    }
}

/// Opens the file before the token is created, since nobody can show it again.
async fn save(
    path: &Path,
    create: impl AsyncFn() -> Result<String, CommandError>,
) -> Result<(), CommandError> {
    let failed = |error| CommandError::Write(path.display().to_string(), error);
    let mut file = private_options()
        .write(true)
        .create_new(true)
        .open(path)
        .map_err(failed)?;
    let token = create().await.inspect_err(|_| {
        let _ = std::fs::remove_file(path); // An empty file that stays is named by the next run.
    })?;
    file.write_all(token.as_bytes())
        .and_then(|()| file.sync_all())
        .map_err(failed)
}
