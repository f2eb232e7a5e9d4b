//! `rollcall groups`: the roles that groups of LDAP and OIDC give.

use clap::{Args, Subcommand};
use rollcall_api_types::Paging;
use rollcall_api_types::administration::{
    AddGroupRole, GroupRole, IdentityProvider, ListGroupRoles, ListedGroupRole, RemoveGroupRole,
};

use crate::common_flags::json;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::table::{Table, cell};
use crate::output::{Output, note};

/// Lists or changes the roles that groups of LDAP and OIDC give
#[derive(Args)]
#[command(arg = json())]
pub(crate) struct Groups {
    #[command(subcommand)]
    action: Option<GroupAction>,
}

#[derive(Subcommand)]
enum GroupAction {
    /// Lists them
    #[command(arg = json())]
    List,
    /// Gives a role to the members of a group
    Add(Mapping),
    /// Takes a role from a group
    Remove(Mapping),
}

#[derive(Args)]
struct Mapping {
    /// ldap or oidc
    #[arg(value_parser = provider)]
    provider: IdentityProvider,
    /// the DN of the group, or its text in the token
    group: String,
    /// name of the role
    role: String,
}

fn provider(text: &str) -> Result<IdentityProvider, &'static str> {
    serde_json::from_value(text.to_lowercase().into()).map_err(|_| "want ldap or oidc")
}

impl From<Mapping> for GroupRole {
    fn from(
        Mapping {
            provider,
            group,
            role,
        }: Mapping,
    ) -> Self {
        GroupRole {
            provider,
            group,
            role,
        }
    }
}

pub(crate) async fn run(call: &Invocation, arguments: Groups) -> Result<Outcome, CommandError> {
    let connection = &call.connection;
    match arguments.action.unwrap_or(GroupAction::List) {
        GroupAction::List => {
            let page = connection
                .list::<ListGroupRoles, _>(&Paging::default(), usize::MAX)
                .await?;
            let table = Table::new(
                "PROVIDER GROUP ROLE USERS",
                page.items.iter().map(|listed: &ListedGroupRole| {
                    let GroupRole {
                        provider,
                        group,
                        role,
                    } = &listed.mapping;
                    let source = if listed.from_settings {
                        " (oidc_admin_group)"
                    } else {
                        ""
                    };
                    vec![
                        cell(provider.name()),
                        cell(group),
                        cell(format_args!("{role}{source}")),
                        cell(listed.users.join(", ")),
                    ]
                }),
            );
            return Ok(call.show(&page.items, |_| Output::Table(table)).into());
        }
        GroupAction::Add(mapping) => {
            for warning in connection
                .call::<AddGroupRole>(&mapping.into(), &())
                .await?
                .warnings
            {
                note(format_args!("warning: {warning}"));
            }
        }
        GroupAction::Remove(mapping) => connection.call::<RemoveGroupRole>(&mapping.into(), &()).await?,
    }
    Ok(Output::line("ok").into())
}
