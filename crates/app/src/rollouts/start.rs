//! Starts a rollout.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;

use rollcall_api_types::rollouts::{self as api, RolloutBody, RolloutPlan, RolloutState};
use rollcall_api_types::{ApiError, ErrorDetail, Name};
use rollcall_configs::draft::{store_key, table_key};
use rollcall_configs::harm::Harm;
use rollcall_configs::refusal::Refusal;
use rollcall_configs::risk::Risk;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::rules::Exemption;
use rollcall_consensus::parts::configurations::{Action, Audience, Edit, Release, ReleaseKey};
use rollcall_consensus::parts::rollouts::{self as part, Command, Start};
use rollcall_core::ConfigurationKey;
use rollcall_formats::differences::{Differences, Typed};
use rollcall_rollout::{Plan, Rollout, WatchedServices};
use vec1::Vec1;

use crate::application::Application;
use crate::configs::api_values::{author_of, key_of};
use crate::configs::changes::ChangeSets;
use crate::configs::changes::checks::{check_writable, keys_of, readable_keys};
use crate::configs::request_error::{RequestError, check_readable};
use crate::configs::writing::edit::Editor;
use crate::configs::writing::rule_checks::exemption;
use crate::request::names::configuration_name;
use crate::request::scans::PAGE_TIME;
use crate::request::sender::Sender;
use crate::rollouts::limits::OpenRollouts;
use crate::rollouts::state::{StoredRollout, clocks};
use crate::rollouts::survey::{self, Probing};
use crate::rollouts::{status, transition};
use crate::rules::plans::default_plan;
use crate::rules::rollout_rules;
use crate::store::documents::Document;

/// Largest number of added keys that are named.
const MAX_ADDED_KEYS: usize = 10;

/// What makes a start needless, as when a job runs again.
pub(super) enum Repetition {
    /// These formal releases have the contents and the attributes.
    Published(Vec<Arc<Release>>),
    /// This rollout has them, and the same plan.
    Open(Arc<StoredRollout>),
}

/// A rollout before its first step.
pub(super) fn planned(
    app: &Application,
    keys: &[ConfigurationKey],
    wanted: &RolloutPlan,
) -> Result<Rollout, RequestError> {
    let plan = Plan::with_defaults(wanted, &default_plan(app, keys)?)?;
    Ok(Rollout::new(plan, clocks(app.executor().now()).wall))
}

/// Checks that the author of a plan may read the services that it names.
pub(crate) fn check_services(
    sender: &Sender,
    namespace: &str,
    plan: &RolloutPlan,
) -> Result<(), RequestError> {
    let services = WatchedServices::new(namespace, &plan.services);
    services
        .named()
        .iter()
        .try_for_each(|service| check_readable(sender, service))
}

/// The changes with which a rollout would end, and its plan. Its author must be able to read them: a rollout tells who listens,
/// and whether a content is the present one.
pub(super) async fn checked(
    app: &Application,
    sender: &Sender,
    name: &Name,
    body: RolloutBody,
) -> Result<(Vec1<Edit>, RolloutPlan), RequestError> {
    let key = key_of(name)?;
    check_readable(sender, &key)?;
    let (plan, note) = (body.plan.clone(), body.note.clone());
    let items = body.into_items(name)?;
    check_services(sender, key.namespace(), &plan)?;
    let editor = Editor {
        exec: app.executor(),
        configurations: app.configurations(),
        sender,
    };
    let keys = readable_keys(sender, key.namespace(), &items)?;
    Ok((ChangeSets::from(editor).prepare(&keys, items, note).await?, plan))
}

/// Starts a rollout.
///
/// # Errors
/// As for a publication; a wrong plan; a conflict when the plan cannot work, or there is a gray release.
pub async fn start(
    app: &Application,
    sender: &Sender,
    name: &Name,
    body: RolloutBody,
) -> Result<api::Rollout, RequestError> {
    let key = key_of(name)?;
    let (mut edits, plan) = checked(app, sender, name, body).await?;
    let keys = keys_of(&edits);
    check_writable(sender, &keys)?;
    let rollout = planned(app, &keys, &plan)?;
    match repetition(app, &edits, &rollout.plan).await? {
        Some(Repetition::Published(formal)) => {
            return Ok(status::shown(&unchanged(keys, &formal, &rollout), &key, sender));
        }
        Some(Repetition::Open(stored)) => return Ok(status::shown(&stored, &key, sender)),
        None => {}
    }
    let mut exemption = exemption(&author_of(sender), app.executor());
    exemption.is_rollout = true;
    // A rule must be named before all other obstacles. But the store decides, and adds an override to the note.
    for edit in &edits {
        app.configurations()
            .writes
            .rules
            .check_rules(edit.clone(), exemption.clone())
            .await?;
    }
    check_plan(app, &mut edits, &plan, &exemption)?;
    check_not_withdrawn(app, sender, &edits).await?;
    let start = prepare(app, edits, &plan).await?;

    let _starting = app.rollouts().starting.lock().await;
    if let Some(limit) = OpenRollouts::count(app.rollouts()).reached_limit(key.namespace()) {
        return Err(refusal(&key, limit).into());
    }
    if !transition::write(app, Command::Start(Box::new(start), exemption)).await? {
        return Err(refusal(&key, "it has just been changed; try again").into());
    }
    Ok(status::shown(&*status::find(app, &key)?, &key, sender))
}

/// Refuses a plan that is less careful than one that a rule enforces on any file. An override is added to the notes.
pub(crate) fn check_plan(
    app: &Application,
    edits: &mut Vec1<Edit>,
    plan: &RolloutPlan,
    exemption: &Exemption,
) -> Result<(), RequestError> {
    let mut note = edits.first().note.clone();
    rollout_rules::check_plan(app, &keys_of(edits), plan, exemption, &mut note)?;
    edits.iter_mut().for_each(|edit| edit.note.clone_from(&note));
    Ok(())
}

/// The files that get a content, each with the MD5 of that.
pub(super) fn contents(edits: &[Edit]) -> Vec<(ConfigurationKey, [u8; 16])> {
    let of_edit = |edit: &Edit| match &edit.action {
        Action::Publish(publication) => Some((table_key(&publication.key), publication.md5)),
        Action::Remove(..) | Action::Promote(..) => None,
    };
    edits.iter().filter_map(of_edit).collect()
}

/// True when a rollout has just these files, with these contents.
fn has_same_files(stored: &StoredRollout, edits: &Vec1<Edit>) -> bool {
    BTreeSet::from_iter(&stored.keys) == BTreeSet::from_iter(&keys_of(edits))
        && BTreeSet::from_iter(stored.contents()) == BTreeSet::from_iter(contents(edits))
}

/// Refuses the contents that the last rollout has withdrawn. A job that retries would try them on one process after the other,
/// until none is left to show the harm.
pub(crate) async fn check_not_withdrawn(
    app: &Application,
    sender: &Sender,
    edits: &Vec1<Edit>,
) -> Result<(), Refusal> {
    app.store().catch_up().await?;
    let key = table_key(edits.first().action.key());
    match app.rollouts().get(&key) {
        Some(last)
            if last.rollout.state == RolloutState::Withdrawn
                && has_same_files(&last, edits)
                && !sender.allowed.has(Risk::WithdrawnContent) =>
        {
            Err(Harm::WithdrawnContent(status::shown(&last, &key, sender).summary).into())
        }
        _ => Ok(()),
    }
}

/// Whether all edits are published or rolled out already.
pub(super) async fn repetition(
    app: &Application,
    edits: &Vec1<Edit>,
    plan: &Plan,
) -> Result<Option<Repetition>, RequestError> {
    app.store().catch_up().await?;
    let mut last = keys_of(edits)
        .into_iter()
        .filter_map(|key| app.rollouts().get(&key));
    let open = last.find(|stored| stored.row.is_gray);
    let which = match &open {
        Some(stored) if stored.rollout.plan != *plan || !has_same_files(stored, edits) => return Ok(None),
        Some(_) => ReleaseKey::Beta,
        None => ReleaseKey::Formal,
    };
    let mut repeated = Vec::new();
    for edit in edits {
        let releases = app
            .configurations()
            .table()
            .releases(&table_key(edit.action.key()));
        match releases.get(&which) {
            None if open.is_some() && matches!(edit.action, Action::Remove(..)) => {}
            Some(release) if app.configurations().writes.repeats(edit, release).await? => {
                repeated.push(release.clone())
            }
            _ => return Ok(None),
        }
    }
    Ok(Some(
        open.map_or(Repetition::Published(repeated), Repetition::Open),
    ))
}

/// What stands for the rollout of contents that are published already. It is never stored.
fn unchanged(keys: Vec1<ConfigurationKey>, formal: &[Arc<Release>], rollout: &Rollout) -> StoredRollout {
    let mut releases = formal.iter();
    let files = keys.mapped_ref(|key| {
        let release = releases.next();
        part::RolloutFile {
            key: store_key(key),
            base: release.map_or(0, |release| release.version),
            md5: release.map(|release| release.md5),
        }
    });
    let row = part::Rollout {
        id: 0,
        revision: 0,
        files,
        author: formal
            .first()
            .map(|first| first.author.clone())
            .unwrap_or_default(),
        note: None,
        is_gray: false,
        interruption: None,
        state: String::new(),
    };
    let rollout = rollout.turned(RolloutState::Promoted, None, rollout.started);
    StoredRollout { keys, row, rollout }
}

/// Makes the start of a rollout from changes of formal releases, and chooses the listeners of the first step.
pub(crate) async fn prepare(
    app: &Application,
    edits: Vec1<Edit>,
    plan: &RolloutPlan,
) -> Result<Start, RequestError> {
    let (keys, contents) = (keys_of(&edits), contents(&edits));
    let key = keys.first();
    if contents.is_empty() {
        return Err(refusal(key, "a removal has no steps").into());
    }
    let mut rollout = planned(app, &keys, plan)?;
    app.configurations().upstream.check_none("a rollout")?;
    if let Some(Repetition::Published(_)) = repetition(app, &edits, &rollout.plan).await? {
        return Err(refusal(key, "it has this content already")
            .because(ErrorDetail::SameContent)
            .into());
    }
    if let Some((key, obstacle)) = obstacle(app, &keys) {
        return Err(refusal_for(key, obstacle).into());
    }
    rollout.added_keys = added_keys(app, &edits).await?;
    let survey = survey::take(app, &contents, &rollout, Probing::Ahead).await;
    let now = clocks(app.executor().now()).wall;
    let started = app.scans().run(move |_| rollout.start(&survey, now)).await;
    Ok(command(
        app,
        edits,
        &started.map_err(|obstacle| refusal_for(key, obstacle.into()))?,
    )?)
}

/// The first keys of these publications that the formal releases lack.
pub(super) async fn added_keys(app: &Application, edits: &[Edit]) -> Result<Vec<String>, StoreError> {
    let mut all = Vec::new();
    for edit in edits {
        if all.len() < MAX_ADDED_KEYS {
            all.extend(added_keys_of(app, edit).await?);
        }
    }
    all.truncate(MAX_ADDED_KEYS);
    Ok(all)
}

async fn added_keys_of(app: &Application, edit: &Edit) -> Result<Vec<String>, StoreError> {
    let releases = app
        .configurations()
        .table()
        .releases(&table_key(edit.action.key()));
    let (Action::Publish(publication), Some(formal)) = (&edit.action, releases.formal()) else {
        return Ok(Vec::new());
    };
    let former = app
        .configurations()
        .texts
        .read(formal.version)
        .await?
        .unwrap_or_default();
    let kind = publication.attributes.kind.clone().unwrap_or_default();
    let text = publication.text.clone();
    let compare = move || {
        let deadline = tokio::time::Instant::now() + PAGE_TIME;
        let texts = [&former[..], &text[..]].map(String::from_utf8_lossy);
        let [left, right] = texts.each_ref().map(|text| Typed { kind: &kind, text });
        let differences = Differences::between(left, right, deadline.into_std())
            .listed
            .into_iter();
        let added = differences.filter(|difference| difference.left.is_none());
        added
            .filter_map(|difference| difference.path)
            .take(MAX_ADDED_KEYS)
            .collect()
    };
    Ok(app.scans().compare(compare).await)
}

/// The start of a rollout in this state.
pub(super) fn command(
    app: &Application,
    mut edits: Vec1<Edit>,
    rollout: &Rollout,
) -> Result<Start, StoreError> {
    for edit in &mut edits {
        if let Action::Publish(publication) = &mut edit.action {
            publication.audience = Some(Audience::Addresses(rollout.audience()));
        }
    }
    Ok(Start {
        edits,
        state: rollout.encode(app.store())?,
        report: transition::report(rollout),
    })
}

/// What keeps any rollout of these files from starting, and the file that it is about.
pub(super) fn obstacle<'a>(
    app: &Application,
    keys: &'a Vec1<ConfigurationKey>,
) -> Option<(&'a ConfigurationKey, ApiError)> {
    let rollouts = app.rollouts();
    for key in keys {
        let (why, detail) = if rollouts.get(key).is_some_and(|stored| stored.row.is_gray) {
            (
                "it has a rollout already; abort or promote that first",
                ErrorDetail::HasRollout,
            )
        } else if app.configurations().table().releases(key).gray().next().is_some() {
            (
                "it has a gray release; withdraw or promote that first",
                ErrorDetail::HasGrayRelease,
            )
        } else {
            continue;
        };
        return Some((key, ApiError::conflict(why).because(detail)));
    }
    let obstacle = if !app.events().is_on() {
        ApiError::conflict("a rollout needs the event journal, which the setting events_size switches off")
    } else if let Some(limit) = OpenRollouts::count(rollouts).reached_limit(keys.first().namespace()) {
        ApiError::conflict(limit)
    } else {
        ApiError::conflict(app.configurations().upstream.check_none("a rollout").err()?)
    };
    Some((keys.first(), obstacle))
}

fn refusal(key: &ConfigurationKey, reason: impl Display) -> ApiError {
    ApiError::conflict(format!("cannot roll out {}: {reason}", configuration_name(key)))
}

/// As [`refusal`], with the detail of the obstacle.
fn refusal_for(key: &ConfigurationKey, obstacle: ApiError) -> ApiError {
    ApiError {
        detail: obstacle.detail,
        ..refusal(key, obstacle.message)
    }
}
