//! `rollcall config export --dir`: writes the folder that `config apply` reads.

use std::collections::BTreeMap;
use std::io::Cursor;
use std::path::Path;

use reqwest::Method;
use rollcall_api_types::Endpoint;
use rollcall_api_types::configurations::ExportConfigurations;
use rollcall_domain::configs::draft::{is_encrypted, kind_of};
use rollcall_domain::configs::syntax;
use rollcall_domain::import::Item;
use rollcall_domain::import::archive::{Archive, Bounds, Entry};
use rollcall_domain::import::folder::{FolderWriter, Layout};

use super::import::ImportError;
use super::server::Server;
use super::{apply, lookup};
use crate::common_flags::InGroup;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::{Output, counted, note};

/// Writes all namespaces that the caller may read, or the one in `place`.
pub(super) async fn run(
    call: &Invocation,
    server: &Server,
    dir: &Path,
    place: &InGroup,
) -> Result<Outcome, CommandError> {
    let (named, group) = (place.within.namespace.as_deref(), place.group.as_deref());
    let ids = match call.namespace_if_named(named).await? {
        Some(id) => lookup::check_namespace(call, &id).await.map(|()| vec![id])?,
        None => {
            let readable = call
                .namespaces()
                .await?
                .into_iter()
                .filter(|it| it.may_configurations.read);
            readable.map(|namespace| namespace.id).collect()
        }
    };
    let layout = apply::layout(named);
    let writer = FolderWriter::open(dir, layout)?;
    // A namespace keeps a folder that has its name for people.
    let mut folders = BTreeMap::new();
    for name in writer.first_level().filter(|_| layout == Layout::Namespaces) {
        folders.insert(call.namespace_id(name).await?, name.clone());
    }
    let mut contents = BTreeMap::new();
    for id in &ids {
        let folder = (layout == Layout::Namespaces).then(|| folders.get(id).unwrap_or(id));
        for item in download(server, id, group).await? {
            if is_encrypted(&item.data_id, &item.attributes) {
                note(format_args!(
                    "warning: {id}/{}/{} is left out, because it is encrypted. A zip file keeps it with its key",
                    item.group, item.data_id
                ));
                continue;
            }
            let kind = kind_of(&item.data_id);
            if let Err(mistake) = syntax::check(kind, &item.content) {
                note(format_args!(
                    "warning: {id}/{}/{} is no {kind}, so `config apply` cannot create it in another cluster: {mistake}",
                    item.group, item.data_id
                ));
            }
            let names = folder.cloned().into_iter().chain([item.group, item.data_id]);
            contents.insert(names.collect::<Vec<_>>(), item.content);
        }
    }
    let written = writer.write(&contents)?;
    for (names, path) in &written.others {
        if group.is_none_or(|group| names.iter().rev().nth(1).is_some_and(|own| own == group)) {
            note(format_args!(
                "warning: no configuration was found for {}; the file stays",
                path.display()
            ));
        }
    }
    let (all, n_changed) = (counted(contents.len(), "configuration"), written.n_changed);
    Ok(Output::line(format_args!(
        "exported {all} to {}; {} changed",
        dir.display(),
        counted(n_changed, "file")
    ))
    .into())
}

/// The configurations of a namespace, all from one moment.
async fn download(server: &Server, namespace: &str, group: Option<&str>) -> Result<Vec<Item>, CommandError> {
    let request = server.request(Method::GET, ExportConfigurations::PATH);
    let request = request.query(&[("namespace", Some(namespace)), ("group", group)]);
    let unbounded = Bounds {
        files: usize::MAX,
        content: usize::MAX,
        metadata: usize::MAX,
        all: usize::MAX,
    };
    let source = format!("the export of namespace {namespace}");
    let damaged = |fault| ImportError::Zip(source.clone(), fault);
    let mut archive = Archive::open(Cursor::new(server.fetch(request).await?), unbounded).map_err(damaged)?;
    let mut items = Vec::new();
    for entry in archive.entries().map_err(damaged)? {
        match entry.map_err(damaged)? {
            Entry::Configuration(item) => items.push(*item),
            Entry::Unknown(unknown) => {
                return Err(CommandError::Failed(format!("cannot read {source}: {unknown}")));
            }
        }
    }
    Ok(items)
}
