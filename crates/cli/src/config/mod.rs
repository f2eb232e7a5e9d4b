//! `rollcall config`: reads and changes configurations on the command line.
//!
//! | file | contents |
//! |---|---|
//! | `arguments.rs`, `*_arguments.rs`, `plan_flags.rs` | the arguments |
//! | `server.rs`, `clear_text.rs` | requests to this cluster outside the native API |
//! | `lookup.rs` | finds what a command names |
//! | `lists.rs`, `versions.rs`, `keys.rs`, `compare.rs`, `watch.rs` | the subcommands that read |
//! | `publish.rs`, `gray.rs`, `rollout.rs`, `clone.rs`, `take_over/` | the subcommands that write |
//! | `changes.rs` | lists, saves and undoes change sets |
//! | `change_set.rs`, `conflict_markers.rs` | submits a set in the way that the rules ask for; conflicts in an editor |
//! | `open_rollouts.rs` | warns of a change that ends a rollout |
//! | `rules.rs`, `proposals.rs`, `proposal_report.rs` | rules that ask for a review or a rollout; the review |
//! | `secrets.rs`, `reference_check.rs` | `rollcall secrets`; checks the references in a content |
//! | `apply/`, `export_folder.rs` | publishes a folder; writes one |
//! | `folder_names.rs`, `folder_namespaces.rs` | which configurations their arguments mean; which namespace a folder means |
//! | `import/` | the way of all imports into the cluster, from files and from a running Nacos server |

pub(crate) mod apply;
mod apply_arguments;
pub(crate) mod arguments;
mod change_set;
mod changes;
mod clear_text;
mod clone;
mod compare;
mod conflict_markers;
mod edit;
mod export_folder;
mod folder_names;
mod folder_namespaces;
mod gray;
pub(crate) mod import;
mod keys;
mod lists;
mod lookup;
mod open_rollouts;
mod plan_flags;
mod proposal_arguments;
mod proposal_report;
mod proposals;
mod publish;
mod reference_check;
mod rollout;
mod rollout_wording;
mod rules;
pub(crate) mod secrets;
pub(crate) mod server;
mod shared_arguments;
pub(crate) mod take_over;
mod versions;
mod watch;

use std::io::{self, Write as _};

use reqwest::Method;
use rollcall_api_types::Name;
use rollcall_api_types::configurations::{ExportConfigurations, ExportQuery};
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_core::model::service_key::DEFAULT_NAMESPACE;
use rollcall_platform::files::new_file::NewFile;
use rollcall_platform::printable::Printable;
use rollcall_transfer::import::archive::ExportTail;
use serde_json::Value;

pub(crate) use self::publish::read_file;

use self::arguments::{ConfigAction, Export, History, Import, Several, Undo};
use self::import::from_server::{self, FormerServer};
use self::server::{Server, parameters};
use crate::connection::{LONG_RETRY, author};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::naming::selection::short_name;
use crate::output::{Output, STANDARD_OUTPUT, note};
use crate::progress::Progress;

/// Runs the command.
pub(crate) async fn run(call: &Invocation, action: ConfigAction) -> Result<Outcome, CommandError> {
    Ok(match action {
        ConfigAction::List(it) => lists::list(call, it).await?,
        ConfigAction::Search(it) => lists::search(call, it).await?,
        ConfigAction::Listeners(of) => lists::listeners(call, of.name(call).await?).await?,
        ConfigAction::Watch { of, protocol } => {
            watch::run(call, of.name(call).await?, protocol.transport()).await?
        }
        ConfigAction::History(it) => history(call, it).await?,
        ConfigAction::Get(it) => versions::get(call, it).await?.into(),
        ConfigAction::Diff(it) if it.change.is_some() || it.since.is_some() => {
            changes::diff(call, &it).await?
        }
        ConfigAction::Diff(it) => {
            let name =
                lookup::checked_name(call, it.data_id.as_deref().unwrap_or_default(), &it.place).await?;
            match &it.against {
                Some(namespace) => {
                    let other =
                        lookup::counterpart(call, &name, namespace, it.against_name.as_deref()).await?;
                    compare::compare(call, &it, name, other).await?
                }
                None => versions::diff(call, &name, &it).await?,
            }
        }
        ConfigAction::Put(it) => publish::put(call, it).await?.into(),
        ConfigAction::Apply(it) => apply::run(call, it).await?,
        ConfigAction::Edit { of, how } => edit::edit(call, &of.name(call).await?, how).await?.into(),
        ConfigAction::Rollback { of, version, why } => {
            publish::roll_back(call, &of.name(call).await?, version, why.note).await?
        }
        ConfigAction::Remove { of, why } => publish::remove(call, of.name(call).await?, why.note).await?,
        ConfigAction::Undo(it) => undo(call, it).await?,
        ConfigAction::Gray(it) => gray::run(call, it).await?,
        ConfigAction::Proposal(it) => proposals::run(call, it).await?,
        ConfigAction::Rule(it) => rules::run(call, it).await?,
        ConfigAction::Rollout(it) => rollout::run(call, it).await?,
        ConfigAction::Clone(it) => clone::run(call, it).await?,
        ConfigAction::TakeOver(it) => match &it.file {
            Some(path) => Box::pin(take_over::file::into_namespace(call, path, &it)).await?,
            None => take_over::keys::run(call, it).await?,
        },
        ConfigAction::Import(it) => import(call, it).await?.into(),
        ConfigAction::Export(Export { file, dir, chosen }) => match dir {
            Some(dir) => {
                let names: Vec<_> = file.into_iter().chain(chosen.data_id).collect();
                Box::pin(export_folder::run(call, &dir, &chosen.place, &names)).await?
            }
            None => export(call, &file.unwrap_or_default(), &chosen).await?.into(),
        },
        ConfigAction::Complete => {
            Server::of(call).await?.declare_complete().await?;
            Outcome::silent()
        }
    })
}

async fn history(call: &Invocation, arguments: History) -> Result<Outcome, CommandError> {
    let Some(data_id) = &arguments.data_id else {
        return changes::history(call, &arguments).await;
    };
    let name = lookup::checked_name(call, data_id, &arguments.place).await?;
    Ok(match arguments.key {
        Some(key) => keys::history(call, &name, key).await?.into(),
        None => versions::history(call, &name).await?.into(),
    })
}

async fn undo(call: &Invocation, arguments: Undo) -> Result<Outcome, CommandError> {
    if let Some(id) = arguments.change {
        return changes::undo(call, id, &arguments).await;
    }
    let name = lookup::checked_name(call, &arguments.data_id.unwrap_or_default(), &arguments.place).await?;
    let undone = match arguments.version {
        Some(version) => changes::undo_version(call, &name, version).await?,
        None => {
            let last = changes::last_of(call, &name).await;
            let about = last.map(|change| changes::about_undone_file(&change, &name));
            lookup::with_hint(call, &name, undo_last(call, &name, about).await).await?
        }
    };
    reference_check::warn_of_published(&call.connection, &name).await;
    Ok(undone)
}

/// `about` describes the last change of the content.
async fn undo_last(
    call: &Invocation,
    name: &Name,
    about: Option<Vec<String>>,
) -> Result<Outcome, CommandError> {
    let server = Server::of(call).await?;
    let (mut form, user) = (parameters(name).to_vec(), author());
    form.extend(user.as_deref().map(|user| ("srcUser", user)));
    // A caller may have the right to write without that to read.
    let md5 = async || {
        let found = lookup::formal(&call.connection, name).await.ok()?;
        Some(found.map(|found| found.revision.md5))
    };
    let before = md5().await;
    let request = server.own_request(Method::POST, "/rollcall/configurations/undo");
    server.send::<Value>(request.form(&form)).await?;
    let after = md5().await;
    if before != after {
        about.iter().flatten().for_each(|line| note(Printable(line)));
    }
    let result = match (before, after) {
        (Some(None), Some(Some(_))) => ": it is back",
        (Some(Some(_)), Some(None)) => ": it is removed",
        (Some(before), Some(after)) if before != after => ": it has its former content",
        (Some(_), Some(_)) => ", which was one of its attributes or of a gray release",
        _ => "",
    };
    let name = short_name(&Name::new("", &name.group, &name.name));
    Ok(Output::line(format!("took back the last change of {name}{result}")).into())
}

async fn import(call: &Invocation, arguments: Import) -> Result<String, CommandError> {
    let server = &Server::of(call).await?;
    let (overwrites, is_check) = (arguments.overwrite, arguments.check);
    let Some(url) = arguments.from else {
        let policy = if overwrites {
            "overwrite"
        } else {
            &arguments.policy
        }
        .to_uppercase();
        let namespace = &call.namespace(&arguments.within).await?;
        lookup::check_namespace(call, namespace).await?;
        let file = arguments.file.unwrap_or_default();
        let spare = call.target.config.data_dir.as_deref();
        return Ok(import::file::run(server, namespace, &file, &policy, is_check, spare).await?);
    };
    if namespace_of(&arguments.within.namespace.unwrap_or_default()) != DEFAULT_NAMESPACE {
        return Err(CommandError::NamespaceWithFrom);
    }
    let login = arguments.user.zip(arguments.password_file);
    let source = FormerServer {
        url,
        login,
        overwrites,
        is_check,
    };
    Ok(from_server::run(server, &source, &call.target.config.tls.commands).await?)
}

/// Writes the zip file while it arrives.
async fn export(call: &Invocation, file: &str, chosen: &Several) -> Result<String, CommandError> {
    let names = match chosen.data_id.is_empty() && chosen.place.group.is_none() {
        true => Vec::new(),
        false => chosen.names(call).await?,
    };
    let namespace = &match names.first() {
        Some(first) => first.namespace.clone(),
        None => call.namespace(&chosen.place.within).await?,
    };
    if names.iter().any(|name| name.namespace != *namespace) {
        return Err(CommandError::Usage("a zip file holds only one namespace".into()));
    }
    lookup::check_namespace(call, namespace).await?;
    let mut query = ExportQuery {
        namespace: namespace.clone(),
        ..ExportQuery::default()
    };
    // A list of all names in a group could be too long for a URL.
    match chosen.data_id.is_empty() {
        true => query.group.clone_from(&chosen.place.group),
        false => query
            .item
            .extend(names.iter().map(|it| format!("{}/{}", it.group, it.name))),
    }
    let connection = call.connection.retrying(LONG_RETRY);
    let mut response = connection.download::<ExportConfigurations>(&query).await?;
    let unwritable = |error| CommandError::Write(file.to_owned(), error);
    let mut new = (file != STANDARD_OUTPUT)
        .then(|| NewFile::create(file))
        .transpose()
        .map_err(unwritable)?;
    let mut progress = Progress::new("Bytes exported", None);
    let mut tail = ExportTail::default();
    while let Some(chunk) = response.chunk().await.map_err(CommandError::ExportBrokeOff)? {
        let written = match &mut new {
            Some(new) => new.write_all(&chunk),
            None => io::stdout().write_all(&chunk),
        };
        written.map_err(unwritable)?;
        progress.add(chunk.len() as u64);
        tail.add(&chunk);
    }
    new.map_or_else(|| io::stdout().flush(), NewFile::finish)
        .map_err(unwritable)?;
    reference_check::warn_of_export(&call.connection, namespace, &names).await;
    match tail.warning() {
        Some(warning) if file == STANDARD_OUTPUT => note(format_args!("warning: {warning}")),
        Some(warning) => return Ok(format!("warning: {warning}\n")),
        None => {}
    }
    Ok(String::new())
}
