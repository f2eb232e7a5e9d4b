//! `rollcall config export --dir`: writes the folder that `config apply` reads.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Cursor;
use std::path::Path;

use rollcall_ai::layout::is_own_group;
use rollcall_api_types::configurations::{
    Baseline, ExportConfigurations, ExportQuery, ListConfigurationVersions, VersionsQuery,
};
use rollcall_api_types::{Name, Paging};
use rollcall_configs::draft::{is_encrypted, kind_of};
use rollcall_formats::syntax;
use rollcall_transfer::import::Item;
use rollcall_transfer::import::archive::{Archive, Bounds, Entry};
use rollcall_transfer::import::folder::content::{fingerprint, md5};
use rollcall_transfer::import::folder::{FolderWriter, Layout, Written, is_flat, namespace_folders};

use super::folder_names::chosen;
use super::folder_namespaces::{FolderNamespaces, Places, applied_folders, baselines};
use super::import::ImportError;
use super::lookup;
use crate::common_flags::InGroup;
use crate::connection::{LONG_RETRY, Refusal};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::{Output, counted, note};

/// Writes all namespaces that the caller may read, or the one in `place`. With `texts`, only the configurations that they name.
pub(super) async fn run(
    call: &Invocation,
    dir: &Path,
    place: &InGroup,
    texts: &[String],
) -> Result<Outcome, CommandError> {
    let group = place.group.as_deref();
    let layout = match place.within.namespace {
        _ if group.is_some() && is_flat(dir) => Layout::Flat,
        Some(_) => Layout::Groups,
        None => Layout::Namespaces,
    };
    let (places, ids) = namespaces(call, dir, layout, place).await?;
    let writer = FolderWriter::open(dir, layout)?;
    let mut items = BTreeMap::new();
    let mut applied = BTreeMap::new();
    for id in &ids {
        if texts.is_empty() && !writer.is_empty() {
            applied.extend(if_available(baselines(call, id).await));
        }
        for item in download(call, id, group).await? {
            items.insert(Name::new(id, &item.group, &item.data_id), item);
        }
    }
    let named = chosen(
        texts,
        dir,
        &places,
        &Vec::from_iter(items.keys()),
        "configuration",
    )?;
    items.retain(|name, _| texts.is_empty() || named.contains(name));
    let mut contents = BTreeMap::new();
    let mut left_out = BTreeSet::new();
    for (name, item) in items {
        // A namespace keeps a folder that has its name for people.
        let folder = places
            .iter()
            .find(|(_, id)| **id == name.namespace)
            .map(|(folder, _)| folder);
        let levels = [folder.unwrap_or(&name.namespace), &name.group, &name.name];
        let names: Vec<_> = levels
            .into_iter()
            .skip(levels.len() - layout.depth())
            .cloned()
            .collect();
        let is_wanted = group.is_some() || !texts.is_empty() || writer.has(&names);
        let obstacle = if is_encrypted(&item.data_id, &item.attributes) {
            "it is encrypted. A zip file keeps it with its key"
        } else if folder.is_none() && places.contains_key(&name.namespace) {
            "the folder with the id of its namespace stands for another one"
        } else if is_own_group(&name.group) && !is_wanted {
            "MCP servers and agents are stored in that group. Name it to export it"
        } else if let Some(baseline) = applied.get(&name)
            && is_ahead(
                call,
                &name,
                writer.content(&names, &item.content),
                &item.content,
                baseline,
            )
            .await?
        {
            "the folder has a change that is not in effect yet. Name it to discard that change"
        } else {
            warn_of_syntax(&name, &item.content);
            contents.insert(names, item.content);
            continue;
        };
        note(format_args!("warning: {name} is left out, because {obstacle}"));
        left_out.insert(names);
    }
    let mut written = writer.write(&contents)?;
    written
        .others
        .retain(|names, _| texts.is_empty() && !left_out.contains(names));
    Ok(conclude(dir, group, contents.len(), &written))
}

/// The namespaces of the folders that exist, and the ids of those to export.
async fn namespaces(
    call: &Invocation,
    dir: &Path,
    layout: Layout,
    place: &InGroup,
) -> Result<(Places, Vec<String>), CommandError> {
    let namespaces = FolderNamespaces {
        call,
        source: None,
        known: call.namespaces().await?,
        applied: if dir.exists() {
            if_available(applied_folders(call).await)
        } else {
            Default::default()
        },
    };
    let folders = match layout {
        Layout::Namespaces if dir.exists() => namespace_folders(dir)?,
        Layout::Namespaces => Vec::new(),
        Layout::Groups | Layout::Flat => vec![place.within.namespace.clone().unwrap_or_default()],
    };
    let places = namespaces.places(&folders).await?;
    let ids = match places.values().next().filter(|_| layout != Layout::Namespaces) {
        Some(id) => lookup::check_namespace(call, id)
            .await
            .map(|()| vec![id.clone()])?,
        None => {
            let readable = namespaces.known.iter().filter(|it| it.may_configurations.read);
            readable.map(|namespace| namespace.id.clone()).collect()
        }
    };
    Ok((places, ids))
}

fn conclude(dir: &Path, group: Option<&str>, n_exported: usize, written: &Written) -> Outcome {
    for (names, path) in &written.others {
        let is_in_group = group
            .zip(names.iter().rev().nth(1))
            .is_none_or(|(group, own)| own == group);
        if is_in_group {
            note(format_args!(
                "warning: no configuration was found for {}; the file stays",
                path.display()
            ));
        }
    }
    let all = counted(n_exported, "configuration");
    let changed = counted(written.n_changed, "file");
    Output::line(format_args!(
        "exported {all} to {}; {changed} changed",
        dir.display()
    ))
    .into()
}

/// Baselines need a quorum, and an export does not.
fn if_available<T: Default>(read: Result<T, Refusal>) -> T {
    read.unwrap_or_else(|refusal| {
        note(format_args!(
            "warning: cannot read the baselines, so files that are not applied yet may be replaced: {refusal}"
        ));
        T::default()
    })
}

/// Whether the folder has changed since the last `apply`, and the cluster has not. A file with a former version is an old copy.
async fn is_ahead(
    call: &Invocation,
    name: &Name,
    file: Option<String>,
    published: &str,
    baseline: &Baseline,
) -> Result<bool, Refusal> {
    let in_cluster = Some(fingerprint(published));
    let in_folder = file.as_deref().map(fingerprint);
    if in_folder == in_cluster || ![&baseline.before, &baseline.after].contains(&&in_cluster) {
        return Ok(false);
    }
    if in_folder == baseline.after {
        return Ok(true);
    }
    let Some(saved) = file.as_deref().map(md5) else {
        return Ok(false);
    };
    let query = VersionsQuery {
        name: name.clone(),
        paging: Paging::default(),
    };
    let versions = call
        .connection
        .list::<ListConfigurationVersions, _>(&query, usize::MAX)
        .await?;
    Ok(versions.items.iter().all(|version| version.revision.md5 != saved))
}

fn warn_of_syntax(name: &Name, content: &str) {
    let kind = kind_of(&name.name);
    if let Err(mistake) = syntax::check(kind, content) {
        note(format_args!(
            "warning: {name} is no {kind}, so `config apply` cannot create it in another cluster: {mistake}"
        ));
    }
}

/// The configurations of a namespace, all from one moment.
async fn download(
    call: &Invocation,
    namespace: &str,
    group: Option<&str>,
) -> Result<Vec<Item>, CommandError> {
    let query = ExportQuery {
        namespace: namespace.into(),
        group: group.map(Into::into),
        ..ExportQuery::default()
    };
    let connection = call.connection.retrying(LONG_RETRY);
    let zip = connection.call::<ExportConfigurations>(&query, &()).await?;
    let unbounded = Bounds {
        files: usize::MAX,
        content: usize::MAX,
        metadata: usize::MAX,
        all: usize::MAX,
    };
    let source = format!("the export of namespace {namespace}");
    let damaged = |fault| ImportError::Zip(source.clone(), fault);
    let mut archive = Archive::open(Cursor::new(zip), unbounded).map_err(damaged)?;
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
