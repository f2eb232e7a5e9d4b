//! `rollcall namespaces`.

use clap::{Args, Subcommand};
use rollcall_api_types::Paging;
use rollcall_api_types::administration::{
    CreateNamespace, ListNamespaces, Namespace, NamespaceId, NamespaceTexts, NewNamespaceId, RemoveNamespace,
};

use crate::common_flags::{allow, json};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::table::{Cell, Table, cell, maybe};
use crate::output::{Output, note};

/// Lists or changes namespaces
#[derive(Args)]
#[command(arg = json())]
pub(crate) struct Namespaces {
    #[command(subcommand)]
    action: Option<NamespaceAction>,
}

#[derive(Subcommand)]
enum NamespaceAction {
    /// Lists namespaces
    #[command(arg = json())]
    List,
    /// Creates a namespace
    #[command(visible_alias = "create", arg = json(), arg = allow())]
    Add {
        /// the id by which clients name it: letters, digits, - and _
        id: String,
        /// name for people [default: the id]
        #[arg(long, value_name = "text")]
        name: Option<String>,
        /// what it is for
        #[arg(long, value_name = "text")]
        description: Option<String>,
        /// marks it as production, so that the console warns before each change
        #[arg(long)]
        production: bool,
    },
    /// Removes an empty namespace
    #[command(visible_alias = "delete")]
    Remove {
        /// its id, or its name
        id: String,
    },
}

/// Runs the command.
pub(crate) async fn run(call: &Invocation, arguments: Namespaces) -> Result<Outcome, CommandError> {
    let connection = &call.connection;
    match arguments.action.unwrap_or(NamespaceAction::List) {
        NamespaceAction::Add {
            id,
            name,
            description,
            production,
        } => {
            if let Ok(Some(other)) = call.find_namespace(&id).await
                && other != id
            {
                note(format_args!(
                    "warning: {id} is also the name of namespace {other}; from now on, -n {id} means the new one"
                ));
            }
            let texts = NamespaceTexts {
                name,
                description,
                production: production.then_some(true),
            };
            let created = connection
                .call::<CreateNamespace>(&NewNamespaceId { namespace: Some(id) }, &texts)
                .await?;
            Ok(call
                .show(&created, |created| {
                    Output::line(format_args!("created namespace {}", created.id))
                })
                .into())
        }
        NamespaceAction::Remove { id } => {
            let id = call.namespace_id(&id).await?;
            let done = Output::line(format_args!("removed namespace {id}"));
            let query = NamespaceId { namespace: id };
            connection
                .call::<RemoveNamespace>(&query.clone().into(), &())
                .await?;
            note(format_args!(
                "the permissions, history and proposals of {} stay, so give the next namespace another id",
                query.namespace
            ));
            Ok(done.into())
        }
        NamespaceAction::List => {
            let page = connection
                .list::<ListNamespaces, _>(&Paging::default(), usize::MAX)
                .await?;
            Ok(
                call.listed(&page, "found no namespace that you may use", |namespaces| {
                    Table::new(
                        "ID SERVICES CONFIGURATIONS NAME DESCRIPTION",
                        namespaces.iter().map(row),
                    )
                }),
            )
        }
    }
}

fn row(namespace: &Namespace) -> Vec<Cell> {
    vec![
        cell(&namespace.id),
        maybe(namespace.services),
        maybe(namespace.configurations),
        cell(&namespace.name),
        cell(if namespace.created {
            &namespace.description
        } else {
            "in use, but never created"
        }),
    ]
}
