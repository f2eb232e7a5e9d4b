//! Converts rules and open proposals to the lines of a backup, and back.

use rollcall_api_types::ApiError;
use rollcall_api_types::review::{ProposalDetails, RuleBody};
use rollcall_configs::draft::{self, store_key};
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::Author;
use rollcall_consensus::parts::configurations::rules::Rule;
use rollcall_consensus::parts::proposals::{Proposal, ProposedFile};
use rollcall_transfer::backup::item::Item;
use rollcall_transfer::backup::review_items::{ProposalItem, ProposedFileItem, RuleItem};
use serde::Deserialize;
use serde_json::json;
use smol_str::SmolStr;
use vec1::Vec1;

use super::proposals;
use crate::application::Application;
use crate::configs::changes::checks::check_distinct;
use crate::configs::request_error::RequestError;
use crate::rules::administration as rules;
use crate::store::documents::Document;
use crate::store::documents::proposal_details::StoredDetails;

/// The base of a restored proposal whose configuration has another content. No release has this version.
const UNKNOWN_BASE: u64 = u64::MAX;

pub(crate) fn saved_rule(rule: &Rule) -> Result<Item, StoreError> {
    let rule = rules::shown(rule)?;
    Ok(Item::Rule(RuleItem {
        pattern: rule.pattern,
        review: rule.review,
        rollout: json!(rule.rollout),
        exempt_roles: rule.exempt_roles,
        enforce_plan: rule.enforce_plan,
    }))
}

pub(crate) fn restorable_rule(app: &Application, item: &RuleItem) -> Result<Rule, RequestError> {
    let body = RuleBody {
        review: item.review,
        rollout: Option::deserialize(&item.rollout).map_err(|error| ApiError::invalid("rollout", error))?,
        exempt_roles: item.exempt_roles.clone(),
        enforce_plan: item.enforce_plan,
    };
    rules::checked(app, rules::literal_pattern(&item.pattern)?, body)
}

pub(crate) fn saved_proposal(id: u64, proposal: Proposal, contents: Vec<String>) -> Result<Item, StoreError> {
    let mut contents = contents.into_iter();
    let files = proposal.files.try_mapped_ref(|file| {
        Ok::<_, StoreError>(ProposedFileItem {
            group: file.key.group.clone(),
            data_id: file.key.data_id.clone(),
            base_md5: file.base_md5.clone(),
            details: json!(StoredDetails::of(id, file)?),
            content: contents.next().unwrap_or_default(),
        })
    });
    let (first, further) = files?.split_off_first();
    Ok(Item::Proposal(Box::new(ProposalItem {
        namespace: proposal.files.first().key.namespace.clone(),
        group: first.group,
        data_id: first.data_id,
        author: proposal.author.user.unwrap_or_default(),
        maker: proposal.maker,
        created: proposal.created,
        base_md5: first.base_md5,
        details: first.details,
        content: first.content,
        further,
    })))
}

/// The proposal of a line, and its text. Each base is the present version, if that has the content that the author has seen.
pub(crate) fn restorable_proposal(
    app: &Application,
    item: &ProposalItem,
) -> Result<(Proposal, String), RequestError> {
    let (mut files, mut text) = (Vec::new(), String::new());
    for file in item.files() {
        let key = draft::key(&item.namespace, &file.group, &file.data_id)?;
        let details = StoredDetails::deserialize(&file.details)
            .map(ProposalDetails::from)
            .map_err(|error| ApiError::invalid("details", error))?;
        let content = Some(file.content.as_str()).filter(|content| !content.is_empty());
        proposals::check(content, &details)?;
        let base = match (
            &file.base_md5,
            app.configurations().table().releases(&key).formal(),
        ) {
            (None, _) => 0,
            (Some(md5), Some(present)) if *md5 == present.md5_text() => present.version,
            (Some(_), _) => UNKNOWN_BASE,
        };
        files.push(ProposedFile {
            key: store_key(&key),
            base,
            removes: content.is_none(),
            base_md5: file.base_md5,
            details: StoredDetails::from(details).encode(app.store())?,
            start: text.len(),
        });
        text.push_str(&file.content);
    }
    check_distinct(files.iter().map(|file| &file.key))?;
    let proposal = Proposal {
        files: Vec1::try_from_vec(files).map_err(|error| ApiError::invalid("further", error))?,
        author: Author {
            user: Some(item.author.clone()),
            ip: SmolStr::default(),
        },
        maker: item.maker.clone(),
        created: item.created.min(app.executor().now().wall.0),
        digest: SmolStr::default(),
    };
    Ok((proposal, text))
}

/// Opens the proposal of a line. Restore its configurations first.
pub(crate) async fn restore_proposal(app: &Application, item: &ProposalItem) -> Result<(), RequestError> {
    app.store().catch_up().await?;
    let (proposal, text) = restorable_proposal(app, item)?;
    proposals::store(app, proposal, text, None, None).await.map(drop)
}
