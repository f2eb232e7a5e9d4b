//! The changes of a namespace: `config history` without a data id, and `diff` and `undo` with `--change`.

use std::io::Write as _;
use std::path::Path;

use rollcall_api_types::changes::{
    Change, ChangeFile, ChangeQuery, ChangedFile, ChangesQuery, ExportChanges, ExportChangesQuery, FileName,
    GetChange, ListChanges, UndoBody, UndoChange,
};
use rollcall_api_types::configurations::{ListConfigurationVersions, VersionChange, VersionsQuery};
use rollcall_api_types::{Name, Paging, U64};
use rollcall_formats::differences::Typed;
use rollcall_formats::line_diff;
use rollcall_platform::files::new_file::NewFile;
use rollcall_platform::printable::Printable;

use super::arguments::{Diff, History, Undo};
use super::change_set::named;
use super::keys;
use crate::error::CommandError;
use crate::exit_code::FAILURE;
use crate::invocation::{Invocation, Outcome, api_name};
use crate::naming::selection::short_name;
use crate::output::times::exact;
use crate::output::{Output, STANDARD_OUTPUT, counted, note};

/// The number of changes in a history without a time. A node parses two contents for the keys of each file.
const USUAL_CHANGES: usize = 20;

/// `config history` without a data id.
pub(super) async fn history(call: &Invocation, arguments: &History) -> Result<Outcome, CommandError> {
    let query = ChangesQuery {
        namespace: call.namespace(&arguments.place.within).await?,
        group: arguments.place.group.clone(),
        since: arguments.since,
        until: arguments.until,
        paging: Paging::default(),
    };
    let usual = arguments.since.map_or(USUAL_CHANGES, |_| usize::MAX);
    let (mut begins, limit) = (None, arguments.limit.unwrap_or(usual));
    let listing = call
        .connection
        .list_with::<ListChanges, Change>(&query, limit, |page| {
            begins = page.begins;
            page.page
        });
    let page = listing.await?;
    if page.items.is_empty() {
        call.check_namespace(Some(&query.namespace)).await?;
        note(format_args!("no changes in namespace {}", query.namespace));
    }
    if page.next.is_some() && arguments.limit.is_none() {
        note(format_args!(
            "these are the newest {USUAL_CHANGES} changes; --since or --limit shows more"
        ));
    }
    if let Some(begins) =
        begins.filter(|begins| page.next.is_none() && query.since.is_none_or(|since| since < *begins))
    {
        note(format_args!("the kept history begins at {}", exact(begins)));
    }
    Ok(call
        .show(&page.items, |all| Output::plain_lines(all.iter().flat_map(lines)))
        .into())
}

fn headline(change: &Change) -> String {
    let author = change.author.as_deref().unwrap_or("anonymous");
    let approver = change
        .approver
        .as_ref()
        .map(|name| format!(", approved by {name}"));
    let note = change.note.as_ref().map(|note| format!("  {note}"));
    format!(
        "change {}  {}  by {author}{}{}",
        change.id,
        exact(change.time),
        approver.unwrap_or_default(),
        note.unwrap_or_default()
    )
}

fn name_of(change: &Change, file: &ChangedFile) -> Name {
    Name::new(&change.namespace, &file.group, &file.name)
}

fn lines(change: &Change) -> Vec<String> {
    let line = |file: &ChangedFile| {
        let name = format!(
            "  {} {}",
            api_name(&file.change),
            short_name(&name_of(change, file))
        );
        match file
            .key_count
            .filter(|n| *n > 0 && file.change == VersionChange::Changed)
        {
            None => name,
            Some(n) if n == file.keys.len() => format!("{name}: {}", file.keys.join(", ")),
            Some(n) => format!(
                "{name}: {} and {} more",
                file.keys.join(", "),
                n.saturating_sub(file.keys.len())
            ),
        }
    };
    let hidden = (change.hidden_files > 0).then(|| {
        let more = counted(change.hidden_files, "further file");
        format!("  and {more} that you may not read, or that the history has dropped")
    });
    [headline(change)]
        .into_iter()
        .chain(change.files.iter().map(line))
        .chain(hidden)
        .collect()
}

/// With a `namespace`, a change of another one is refused.
async fn read(call: &Invocation, id: U64, namespace: Option<String>) -> Result<Change, CommandError> {
    let query = ChangeQuery { id, namespace };
    Ok(call.connection.call::<GetChange>(&query, &()).await?)
}

/// `config diff` with `--change` or `--since`.
pub(super) async fn diff(call: &Invocation, arguments: &Diff) -> Result<Outcome, CommandError> {
    let names = arguments
        .data_id
        .iter()
        .chain(&arguments.file)
        .chain(&arguments.further);
    let within = &arguments.place.within;
    let namespace = match arguments.change {
        Some(_) => call.namespace_if_named(within.namespace.as_deref()).await?,
        None => {
            let namespace = call.namespace(within).await?;
            super::lookup::check_namespace(call, &namespace).await?;
            Some(namespace)
        }
    };
    let mut query = ExportChangesQuery {
        id: arguments.change,
        since: arguments.since,
        namespace,
        group: arguments.place.group.clone(),
        name: names.cloned().collect(),
    };
    let mut parts = Vec::new();
    if let (Some(id), None) = (arguments.change, &arguments.save) {
        let change = read(call, id, query.namespace.clone()).await?;
        if query.name.is_empty() && change.hidden_files > 0 {
            note(format_args!(
                "{} of this change cannot be shown",
                counted(change.hidden_files, "file")
            ));
            query.name = change.files.iter().map(|file| file.name.clone()).collect();
        }
        parts.push(Output::line(headline(&change)));
    }
    let file = call.connection.call::<ExportChanges>(&query, &()).await?;
    if let Some(path) = &arguments.save {
        return Ok(save(&file, path)?.into());
    }
    for item in &file.items {
        let (name, kind) = (
            short_name(&Name::new("", &item.group, &item.name)),
            &api_name(&item.kind),
        );
        let [before, after] = [&item.before, &item.after].map(|text| text.as_deref().unwrap_or_default());
        let label = |side: &Option<String>| {
            side.as_ref()
                .map_or("nothing".into(), |_| Printable(&name).to_string())
        };
        let [old, new] = [before, after].map(|text| Typed { kind, text });
        parts.push(Output::plain_lines(
            [String::new(), name.clone()]
                .into_iter()
                .chain(keys::summary(old, new)),
        ));
        parts.push(Output::Diff(line_diff::unified(
            (&label(&item.before), before),
            (&label(&item.after), after),
        )));
    }
    let outcome = Outcome::from(Output::Sequence(parts));
    Ok(match arguments.exit_code {
        true => Outcome {
            code: FAILURE,
            ..outcome
        },
        false => outcome,
    })
}

fn save(file: &ChangeFile, path: &Path) -> Result<Output, CommandError> {
    if path == Path::new(STANDARD_OUTPUT) {
        return Ok(Output::json(file));
    }
    let write = || {
        let mut new = NewFile::create(path)?;
        serde_json::to_writer_pretty(&mut new, file)?;
        new.write_all(b"\n")?;
        new.finish()
    };
    write().map_err(|error| CommandError::Write(path.display().to_string(), error))?;
    let names = Vec::from_iter(
        file.items
            .iter()
            .map(|it| short_name(&Name::new("", &it.group, &it.name))),
    );
    Ok(Output::line(format_args!(
        "saved the changes of {} to {}: {}",
        counted(names.len(), "configuration"),
        path.display(),
        names.join(", ")
    )))
}

/// `config undo --change`.
pub(super) async fn undo(call: &Invocation, id: U64, arguments: &Undo) -> Result<Outcome, CommandError> {
    let namespace = call.namespace_if_named(arguments.place.within.namespace.as_deref());
    let change = read(call, id, namespace.await?).await?;
    let all = Vec::from_iter(change.files.iter().map(|file| name_of(&change, file)));
    take_back(
        call,
        &change,
        named(&arguments.except, &all, &format!("change {}", change.id))?,
    )
    .await
}

/// `config undo NAME --version`.
pub(super) async fn undo_version(
    call: &Invocation,
    name: &Name,
    version: U64,
) -> Result<Outcome, CommandError> {
    let change = read(call, version, None).await?;
    let (own, others): (Vec<_>, Vec<_>) = change.files.iter().partition(|file| file.version == version);
    if !own.iter().any(|file| name_of(&change, file) == *name) {
        return Err(CommandError::Failed(format!(
            "{} has no version {version}",
            short_name(name)
        )));
    }
    take_back(
        call,
        &change,
        others.into_iter().map(|file| name_of(&change, file)).collect(),
    )
    .await
}

async fn take_back(call: &Invocation, change: &Change, except: Vec<Name>) -> Result<Outcome, CommandError> {
    let except = except
        .into_iter()
        .map(|Name { group, name, .. }| FileName { group, name });
    let body = UndoBody {
        except: except.collect(),
        note: None,
    };
    let undone = call
        .connection
        .call::<UndoChange>(
            &ChangeQuery {
                id: change.id,
                namespace: Some(change.namespace.clone()),
            },
            &body,
        )
        .await?;
    let was_created = |name: &Name| {
        let mut files = change.files.iter();
        files.any(|file| file.base_version.0 == 0 && name_of(change, file) == *name)
    };
    let shown = |name| short_name(name) + if was_created(name) { " (removed)" } else { "" };
    let names = Vec::from_iter(undone.files.iter().map(shown)).join(", ");
    let result = match undone.id {
        Some(id) => format!("took it back as change {id} of {}: {names}", change.namespace),
        None => format!(
            "nothing to take back in {}; the change was about {}",
            change.namespace,
            Vec::from_iter(change.files.iter().map(|file| file.name.as_str())).join(", ")
        ),
    };
    Ok(Output::plain_lines([headline(change), result].into_iter()).into())
}

/// The change that has made the present version of a configuration, if the caller may read it.
pub(super) async fn last_of(call: &Invocation, name: &Name) -> Option<Change> {
    let query = VersionsQuery {
        name: name.clone(),
        paging: Paging::default(),
    };
    let versions = call
        .connection
        .list::<ListConfigurationVersions, _>(&query, 1)
        .await
        .ok()?;
    read(call, versions.items.first()?.revision.version, None)
        .await
        .ok()
}

/// Says of which set of several files one was taken back, and which stay.
pub(super) fn about_undone_file(change: &Change, name: &Name) -> Vec<String> {
    let others = change
        .files
        .iter()
        .map(|file| name_of(change, file))
        .filter(|other| other != name);
    let hidden = (change.hidden_files > 0).then(|| counted(change.hidden_files, "further file"));
    let rest = Vec::from_iter(others.map(|other| short_name(&other)).chain(hidden));
    if rest.is_empty() {
        return Vec::new();
    }
    vec![
        format!("that was {}", headline(change)),
        format!(
            "it has also changed {}; `rollcall config undo --change {}` takes back the rest",
            rest.join(", "),
            change.id
        ),
    ]
}
