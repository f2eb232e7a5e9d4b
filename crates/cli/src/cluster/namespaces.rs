//! `rollcall namespaces`.

use clap::Command;
use rollcall_api_types::Paging;
use rollcall_api_types::administration::{
    CreateNamespace, ListNamespaces, Namespace, NamespaceId, NamespaceTexts, NewNamespaceId, RemoveNamespace,
};

use crate::common_flags::{json, option, word};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::Output;
use crate::output::table::{Cell, Table, cell, maybe};

/// Describes the command.
pub(super) fn describe() -> Command {
    let id = word("id", "the id by which clients name it: letters, digits, - and _");
    let add = Command::new("add")
        .visible_alias("create")
        .about("Creates a namespace")
        .args([
            id.clone(),
            option("name", "text", "name for people [default: the id]"),
        ])
        .args([option("description", "text", "what it is for"), json()]);
    let remove = Command::new("remove")
        .visible_alias("delete")
        .about("Removes an empty namespace")
        .arg(id);
    Command::new("namespaces")
        .about("Lists or changes namespaces")
        .arg(json())
        .subcommands([
            Command::new("list").about("Lists namespaces").arg(json()),
            add,
            remove,
        ])
}

/// Runs the command. `action` has the name of its subcommand, if any.
pub(crate) async fn run(call: &Invocation<'_>, action: &[&str]) -> Result<Outcome, CommandError> {
    let (connection, id) = (&call.connection, call.given("id"));
    match action {
        ["add"] => {
            let texts = NamespaceTexts {
                name: call.text("name"),
                description: call.text("description"),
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
        ["remove"] => {
            connection
                .call::<RemoveNamespace>(
                    &NamespaceId {
                        namespace: id.clone(),
                    },
                    &(),
                )
                .await?;
            Ok(Output::line(format_args!("removed namespace {id}")).into())
        }
        _ => {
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
