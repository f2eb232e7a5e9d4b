//! Reads what the cluster has of the configurations of a folder. An equal MD5 in the list saves reading the content.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use futures_util::stream::{self, TryStreamExt};
use rollcall_api_types::configurations::{
    BaselinesQuery, Configuration, ConfigurationsQuery, ListBaselines, ListConfigurations, NamedBaseline,
};
use rollcall_api_types::review::{
    GetProposal, ListProposals, Proposal, ProposalLookup, ProposalQuery, ProposalsQuery,
};
use rollcall_api_types::rollouts::{ListRollouts, Rollout, RolloutsQuery};
use rollcall_api_types::{ErrorCode, Name, Paging};
use rollcall_domain::import::folder::content::{fingerprint, in_style_of, md5};
use rollcall_domain::import::folder::{Cause, Fault, Faults, Folder, NamespaceFolder};

use super::decision::{Facts, OpenChange};
use crate::config::lookup;
use crate::connection::CONCURRENT_REQUESTS;
use crate::error::CommandError;
use crate::invocation::Invocation;
use crate::output::note;

/// A configuration that has a file, or that an earlier run has applied in one of the folder's groups.
#[derive(Debug, Default)]
pub(super) struct Target {
    pub path: Option<PathBuf>,
    /// What a publication would have.
    pub content: Option<String>,
    /// The published configuration, unless its MD5 has shown that it equals the file.
    pub present: Option<Box<Configuration>>,
    pub facts: Facts,
}

pub(super) type Targets = BTreeMap<Name, Target>;

/// `given` is the id of the only namespace, if the folder does not name it.
pub(super) async fn targets(
    call: &Invocation,
    folder: Folder,
    given: Option<String>,
) -> Result<Targets, CommandError> {
    let mut by_id = BTreeMap::<String, NamespaceFolder>::new();
    for namespace in folder.namespaces {
        let id = match &given {
            Some(id) => id.clone(),
            None => id_of(call, &namespace).await?,
        };
        if let Some(first) = by_id.get(&id) {
            return Err(Faults::from(Fault::new(&namespace.path, Cause::Twice(first.path.clone()))).into());
        }
        by_id.insert(id, namespace);
    }
    let mut all = Targets::new();
    for (id, namespace) in by_id {
        let mut targets = with_baselines(call, &id, namespace).await?;
        // A change passes these in this order, so it is seen also if it moves on meanwhile.
        add_proposals(call, &id, &mut targets).await?;
        let rollouts = rollouts(call, &id).await?;
        add_published(call, &id, &mut targets).await?;
        add_rollouts(rollouts, &mut targets);
        all.extend(targets);
    }
    Ok(all)
}

async fn id_of(call: &Invocation, folder: &NamespaceFolder) -> Result<String, CommandError> {
    if let Some(id) = call.find_namespace(&folder.name).await? {
        return Ok(id);
    }
    folder.check_id(&folder.name).map_err(Faults::from)?;
    note(format_args!("warning: there is no namespace {} yet", folder.name));
    Ok(folder.name.clone())
}

/// Call this first: the node catches up with the leader for it, so that no later list is older than the run.
async fn with_baselines(
    call: &Invocation,
    id: &str,
    folder: NamespaceFolder,
) -> Result<Targets, CommandError> {
    let query = BaselinesQuery {
        namespace: id.into(),
        paging: Paging::default(),
    };
    let baselines = call
        .connection
        .list::<ListBaselines, _>(&query, usize::MAX)
        .await?;
    let mut targets = Targets::new();
    for file in folder.files {
        let target = targets
            .entry(Name::new(id, file.group, file.data_id))
            .or_default();
        target.facts.file = Some(fingerprint(&file.content));
        (target.path, target.content) = (Some(file.path), Some(file.content));
    }
    for NamedBaseline {
        group,
        name,
        baseline,
    } in baselines.items
    {
        if folder.groups.contains(&group) {
            targets
                .entry(Name::new(id, group, name))
                .or_default()
                .facts
                .baseline = baseline;
        }
    }
    Ok(targets)
}

async fn add_published(call: &Invocation, id: &str, targets: &mut Targets) -> Result<(), CommandError> {
    let query = ConfigurationsQuery {
        namespace: Some(id.into()),
        ..ConfigurationsQuery::default()
    };
    let listed = call
        .connection
        .list::<ListConfigurations, _>(&query, usize::MAX)
        .await?;
    let mut to_read = BTreeSet::new();
    for summary in listed.items {
        let Some(Target { content, facts, .. }) = targets.get_mut(&summary.name) else {
            continue;
        };
        facts.has_gray_release = !summary.gray.is_empty();
        let listed_md5 = Some(summary.revision.md5);
        if facts.file == listed_md5 || content.as_deref().map(md5) == listed_md5 {
            facts.published.clone_from(&facts.file);
        } else {
            to_read.insert(summary.name);
        }
    }
    let differing = targets.iter_mut().filter(|(name, _)| to_read.contains(*name));
    stream::iter(differing.map(Ok))
        .try_for_each_concurrent(CONCURRENT_REQUESTS, |(name, target)| read(call, name, target))
        .await
}

async fn read(call: &Invocation, name: &Name, target: &mut Target) -> Result<(), CommandError> {
    let (version, present) = lookup::present(call, name).await?;
    if let Some(present) = present.filter(|_| version.0 > 0) {
        target.facts.published = Some(fingerprint(&present.content));
        target.content = target
            .content
            .as_deref()
            .map(|content| in_style_of(&present.content, content));
        target.present = Some(Box::new(present));
    }
    Ok(())
}

async fn rollouts(call: &Invocation, id: &str) -> Result<Vec<Rollout>, CommandError> {
    let query = RolloutsQuery {
        namespace: Some(id.into()),
        ..RolloutsQuery::default()
    };
    let rollouts = call
        .connection
        .list::<ListRollouts, _>(&query, usize::MAX)
        .await?;
    Ok(rollouts.items)
}

/// Needs the contents in the style of the published ones.
fn add_rollouts(rollouts: Vec<Rollout>, targets: &mut Targets) {
    for rollout in rollouts.into_iter().filter(|rollout| rollout.state.is_gray()) {
        if let Some(Target { content, facts, .. }) = targets.get_mut(&rollout.name) {
            let has_file = [content.as_deref().map(md5), facts.file.clone()].contains(&Some(rollout.md5));
            facts.rollout = Some((rollout.id, has_file));
        }
    }
}

async fn add_proposals(call: &Invocation, id: &str, targets: &mut Targets) -> Result<(), CommandError> {
    let query = ProposalsQuery {
        namespace: Some(id.into()),
        ..ProposalsQuery::default()
    };
    let proposals = call
        .connection
        .list::<ListProposals, _>(&query, usize::MAX)
        .await?;
    for Proposal {
        name,
        id,
        outdated,
        may_withdraw,
        ..
    } in proposals.items
    {
        let Some(target) = targets.get_mut(&name) else {
            continue;
        };
        let query = ProposalLookup {
            proposal: ProposalQuery { name, id },
            include_closed: false,
        };
        let content = match call.connection.call::<GetProposal>(&query, &()).await {
            Ok(found) => found.content,
            Err(refusal) if refusal.code == Some(ErrorCode::NotFound) => continue,
            Err(refusal) => return Err(refusal.into()),
        };
        target.facts.proposals.push(OpenChange {
            id,
            content: content.as_deref().map(fingerprint),
            is_outdated: outdated,
            is_own: may_withdraw,
        });
    }
    Ok(())
}
