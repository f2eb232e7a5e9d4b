//! What each command changes. A row says `is_gray` before the first change of its gray releases and until after the last one,
//! so that readers know which changes belong to a rollout.

use smol_str::SmolStr;

use super::{
    Command, Effect, Interruption, Outcome, Report, Rollout, RolloutFile, RowName, Start, Update, forms,
};
use crate::parts::configurations::{
    self, Action, Audience, Authorship, Condition, Edit, Key, Outcome as Edited, Publication, ReleaseKey,
    change_sets,
};
use crate::parts::notices::{self, Notice, NoticeKind};
use crate::parts::table_numbers::CONFIGURATION_TEXTS;
use crate::tables::Tables;

impl Command {
    /// Does what the command says.
    pub(in crate::parts) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        let done = match self {
            Command::Start(mut wanted, mut exemption) => {
                exemption.is_rollout = true;
                for edit in &mut wanted.edits {
                    if let Err(violation) = configurations::rules::check(tables, edit, &exemption) {
                        return Outcome::Forbidden(violation);
                    }
                }
                start(tables, *wanted)
            }
            Command::Update(wanted) => update(tables, *wanted),
            Command::Forget(name, revision) => forget(tables, &name, revision),
        };
        done.map_or(Outcome::Conflict, |id| Outcome::Done { id })
    }
}

fn start(tables: &mut Tables<'_>, Start { edits, state, report }: Start) -> Option<u64> {
    let files = edits
        .try_mapped_ref(|edit| file_of(tables, edit).ok_or(()))
        .ok()?;
    files.iter().find(|file| file.md5.is_some())?;
    let (id, origin) = (tables.version(), &edits.first().origin);
    // The notes differ only by the rules that an edit has passed.
    let notes = edits.iter().filter_map(|edit| edit.note.as_ref());
    let rollout = Rollout {
        id,
        revision: id,
        files,
        author: origin.author.clone(),
        note: notes.max_by_key(|note| note.len()).cloned(),
        is_gray: true,
        interruption: None,
        state,
    };
    save(tables, rollout, Some(report), origin);
    let publications = edits.into_iter().map(|edit| match edit.action {
        Action::Publish(_) => Some(edit),
        Action::Remove(..) | Action::Promote(..) => None,
    });
    edit_each(tables, publications);
    Some(id)
}

/// The file of an edit with which a rollout can begin.
fn file_of(tables: &mut Tables<'_>, edit: &Edit) -> Option<RolloutFile> {
    let key = edit.action.key().clone();
    let base = match configurations::releases(tables, &key).as_slice() {
        [(ReleaseKey::Formal, formal)] => formal.version,
        [] if !edit.base.is_empty() => 0,
        _ => return None,
    };
    let md5 = match &edit.action {
        Action::Publish(it) if ReleaseKey::of(it.audience.as_ref()) == ReleaseKey::Beta => Some(it.md5),
        Action::Remove(_, ReleaseKey::Formal) if base > 0 => None,
        _ => return None,
    };
    let is_on_base = edit.base.iter().all(|seen| *seen == (ReleaseKey::Formal, base));
    (is_on_base && forms::open_set(tables, &key).is_none()).then_some(RolloutFile { key, base, md5 })
}

/// Gives each file a version of its own, also one without an edit.
fn edit_each(tables: &mut Tables<'_>, edits: impl Iterator<Item = Option<Edit>>) {
    for (index, edit) in edits.enumerate() {
        if index > 0 {
            tables.next_version();
        }
        if let Some(edit) = edit {
            configurations::edit(tables, edit);
        }
    }
}

fn update(tables: &mut Tables<'_>, update: Update) -> Option<u64> {
    let mut rollout = find(tables, &update.key).filter(|found| found.revision == update.revision)?;
    if update.effect != Effect::None {
        rollout.is_gray.then_some(())?;
        let mut edits = Vec::new();
        for file in &rollout.files {
            edits.push(step_of(tables, &rollout, file, &update)?);
        }
        if update.effect == Effect::Promote {
            change_sets::record(tables, edits.len());
        }
        edit_each(tables, edits.into_iter().map(Step::into_edit));
        rollout.is_gray = matches!(update.effect, Effect::Widen(_));
    }
    let id = rollout.id;
    rollout.state = update.state;
    save(tables, rollout, update.report, &update.origin);
    Some(id)
}

/// What an update does to one file.
enum Step {
    Edit(Box<Edit>),
    /// A removal waits for the promotion.
    Wait,
}

impl Step {
    fn into_edit(self) -> Option<Edit> {
        match self {
            Step::Edit(edit) => Some(*edit),
            Step::Wait => None,
        }
    }
}

/// `None` when the releases of the file are not as the rollout has left them.
fn step_of(tables: &mut Tables<'_>, rollout: &Rollout, file: &RolloutFile, update: &Update) -> Option<Step> {
    let key = file.key.clone();
    let gray = match file.md5 {
        Some(_) => Some(configurations::release(tables, &key, &ReleaseKey::Beta)?),
        None => None,
    };
    let mut note = rollout.note.clone();
    let action = match (&update.effect, gray) {
        (Effect::Promote, Some(_)) => Action::Promote(key, ReleaseKey::Beta),
        (Effect::Promote, None) => Action::Remove(key, ReleaseKey::Formal),
        (Effect::None, _) | (_, None) => return Some(Step::Wait),
        (Effect::Widen(addresses), Some(gray)) => widened(tables, key, gray, addresses.clone())?,
        (Effect::Withdraw, Some(_)) => {
            note = update.report.as_ref().map(|report| report.reason.clone());
            Action::Remove(key, ReleaseKey::Beta)
        }
    };
    let edit = Edit {
        action,
        base: vec![(ReleaseKey::Formal, file.base)],
        note,
        origin: Authorship {
            author: rollout.author.clone(),
            ..update.origin
        },
    };
    configurations::holds(tables, &edit).then(|| Step::Edit(Box::new(edit)))
}

/// The publication of a gray release for other addresses.
fn widened(
    tables: &mut Tables<'_>,
    key: Key,
    gray: configurations::Release,
    addresses: SmolStr,
) -> Option<Action> {
    Some(Action::Publish(Box::new(Publication {
        key,
        text: tables.get(CONFIGURATION_TEXTS, &configurations::text_key(gray.version))?,
        md5: gray.md5,
        attributes: gray.attributes,
        audience: Some(Audience::Addresses(addresses)),
        condition: Condition::None,
    })))
}

fn forget(tables: &mut Tables<'_>, name: &RowName, revision: u64) -> Option<u64> {
    let rollout = forms::get(tables, name).filter(|found| found.revision == revision && !found.is_gray)?;
    forms::remove(tables, name);
    Some(rollout.id)
}

/// Makes an ordinary change. During a rollout, one of a formal release and the removal of a gray one end the whole rollout,
/// and no gray release can be published or promoted.
pub(in crate::parts) fn edit_beside(tables: &mut Tables<'_>, edit: Edit) -> Edited {
    let Some(mut rollout) = find(tables, edit.action.key()).filter(|found| found.is_gray) else {
        return configurations::edit(tables, edit);
    };
    let (supersedes, reason) = match &edit.action {
        Action::Publish(publication) if publication.audience.is_none() => {
            (true, "superseded by another publication")
        }
        Action::Remove(_, ReleaseKey::Formal) => (true, "superseded by the removal of the configuration"),
        Action::Remove(..) => (false, "aborted by the withdrawal of its gray release"),
        Action::Publish(_) | Action::Promote(..) => return Edited::RollingOut,
    };
    let origin = edit.origin.clone();
    let outcome = configurations::edit(tables, edit);
    if matches!(outcome, Edited::Published { .. } | Edited::Removed) {
        for file in &rollout.files {
            let withdrawal = Edit {
                action: Action::Remove(file.key.clone(), ReleaseKey::Beta),
                base: Vec::new(),
                note: Some(reason.into()),
                origin: origin.clone(),
            };
            configurations::edit(tables, withdrawal);
        }
        rollout.is_gray = false;
        rollout.interruption = Some(Interruption {
            supersedes,
            by: origin.author.clone(),
            time: origin.time,
        });
        let state = if supersedes { "superseded" } else { "aborted" };
        let report = Report {
            kind: NoticeKind::RolloutStopped,
            reason: reason.into(),
            details: format!(r#"{{"state":"{state}","cause":"operator"}}"#),
        };
        save(tables, rollout, Some(report), &origin);
    }
    outcome
}

/// The open rollout of a configuration, or else the last one that it had alone.
pub(super) fn find(tables: &mut Tables<'_>, key: &Key) -> Option<Rollout> {
    forms::open_set(tables, key).or_else(|| forms::get(tables, &RowName::File(key.clone())))
}

fn save(tables: &mut Tables<'_>, mut rollout: Rollout, report: Option<Report>, origin: &Authorship) {
    rollout.revision = tables.version();
    forms::put(tables, &rollout);
    if let Some(Report {
        kind,
        reason,
        details,
    }) = report
    {
        let notice = Notice {
            keys: rollout.files.mapped(|file| file.key),
            kind,
            id: rollout.id,
            by: origin.author.clone(),
            time: origin.time,
            reason: Some(reason),
            details,
        };
        notices::add(tables, &notice);
    }
}
