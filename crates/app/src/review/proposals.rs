//! Opens, rejects and withdraws proposals.

use rollcall_api_types::changes::ChangeItem;
use rollcall_api_types::review::{ProposalBody, ProposalDetails, ProposalQuery};
use rollcall_api_types::rollouts::RolloutPlan;
use rollcall_api_types::{ApiError, ErrorCode, ErrorDetail, Name, U64};
use rollcall_configs::draft::{store_key, table_key};
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::rules::Exemption;
use rollcall_consensus::parts::configurations::{Author, hex};
use rollcall_consensus::parts::proposals::closed::{self, ClosedProposal, Ending, SIZES_LEVEL};
use rollcall_consensus::parts::proposals::{
    self as part, Closing, Command, Dismissal, MAX_PER_AUTHOR, MAX_PROPOSALS, Outcome,
};
use rollcall_core::ConfigurationKey;
use rollcall_rollout::Plan;
use rollcall_users::validation::UserError;
use serde_json::json;
use sha2::{Digest, Sha256};
use smol_str::{SmolStr, ToSmolStr};
use vec1::Vec1;

use super::stored_proposals::StoredProposal;
use crate::application::Application;
use crate::configs::api_values::key_of;
use crate::configs::changes::ChangeSets;
use crate::configs::changes::checks::{check_writable, readable_keys};
use crate::configs::request_error::{RequestError, check_readable};
use crate::configs::writing::edit::{Editor, remark};
use crate::request::names::configuration_name;
use crate::request::sender::Sender;
use crate::request::value_errors;
use crate::rollouts::start::check_services;
use crate::rules::rollout_rules;
use crate::store::documents::Document;
use crate::store::documents::proposal_details::StoredDetails;

/// Largest content of a proposal, in bytes.
const CONTENT: usize = 1 << 20;
/// Largest number of open files with which an author can propose a set. So one author cannot take all files of the cluster.
const SHARE: usize = MAX_PROPOSALS / 5;
/// Bytes of a digest. No author finds a second proposal with the same ones.
const DIGEST: usize = 20;

/// The proposals as one caller uses them.
#[derive(Clone, Copy)]
pub struct Proposals<'a> {
    /// The node.
    pub app: &'a Application,
    /// The caller.
    pub sender: &'a Sender,
}

impl Proposals<'_> {
    /// Opens a proposal, after all checks that its publication would have. Returns its id.
    ///
    /// # Errors
    /// Also those of a publication, a caller without a login, and too many proposals.
    pub async fn open(self, name: &Name, body: ProposalBody) -> Result<U64, RequestError> {
        key_of(name)?;
        let (author, namespace) = (self.author()?, name.namespace.as_str());
        let (plan, replaces) = (body.plan.clone(), body.replaces);
        let note = remark("note", body.note.clone())?.map(String::from);
        let items = body.into_items(name)?;
        let keys = readable_keys(self.sender, namespace, &items)?;
        let has_steps = items.iter().any(|item| item.content.is_some());
        let (mut files, mut text) = (Vec::new(), String::new());
        for (key, item) in keys.iter().zip(&items) {
            // A removal waits for the steps of the other files.
            let plan = plan.clone().filter(|_| item.content.is_some() || !has_steps);
            let file = self.proposed_file(key, item, note.clone(), plan, text.len());
            files.push(file.map_err(|error| error.in_file(&configuration_name(key), keys.len()))?);
            text.push_str(item.content.as_deref().unwrap_or_default());
        }
        if let Some(plan) = &plan {
            check_services(self.sender, namespace, plan)?;
            // Its approval uses no exempt role.
            rollout_rules::check_plan(self.app, &keys, plan, &Exemption::default(), &mut None)?;
        }
        let replaces = match replaces {
            Some(id) => self.replaceable(&keys, id).await?,
            None => None,
        };
        ChangeSets::from(self.editor())
            .prepare(&keys, items, note)
            .await?;
        let maker = match self.app.users().maker_of(&self.sender.identity).await {
            Err(UserError::Store(error)) => return Err(error.into()),
            found => found.map_err(|revoked| ApiError::new(ErrorCode::Forbidden, revoked))?,
        };
        for (key, file) in keys.iter().zip(&mut files) {
            let releases = self.app.configurations().table().releases(key);
            let base = releases.formal().filter(|formal| formal.version == file.base);
            file.base_md5 = base.map(|base| base.md5_text().into());
        }
        let proposal = part::Proposal {
            files: Vec1::try_from_vec(files).map_err(|_| value_errors::blank("items"))?,
            author,
            maker,
            created: self.app.executor().now().wall.0,
            digest: SmolStr::default(),
        };
        store(self.app, proposal, text, replaces, Some(SHARE)).await
    }

    /// One file, still without the MD5 of its base. Its content begins at `start` in the text of the proposal.
    fn proposed_file(
        self,
        key: &ConfigurationKey,
        item: &ChangeItem,
        note: Option<String>,
        plan: Option<RolloutPlan>,
        start: usize,
    ) -> Result<part::ProposedFile, RequestError> {
        let details = ProposalDetails {
            note,
            kind: item.kind,
            description: item.description.clone(),
            application: item.application.clone(),
            tags: item.tags.clone(),
            plan,
        };
        if item.remove == item.content.is_some() {
            return Err(ApiError::invalid("content", "a proposal has either a content, or `remove`").into());
        }
        check(item.content.as_deref(), &details)?;
        Ok(part::ProposedFile {
            key: store_key(key),
            base: item.base_version.0,
            base_md5: None,
            removes: item.remove,
            details: StoredDetails::from(details).encode(self.app.store())?,
            start,
        })
    }

    /// The id, unless its proposal is closed already: then the new one is a revision, or a repeated request.
    async fn replaceable(self, keys: &[ConfigurationKey], id: U64) -> Result<Option<U64>, RequestError> {
        let shares_file =
            |stored: &StoredProposal| keys_in(stored.proposal()).iter().any(|key| keys.contains(key));
        let found = self.app.proposals().find(id.0).await?.filter(shares_file);
        match found.ok_or_else(|| not_open(id, None))? {
            StoredProposal::Closed(closed) => match closed.ending {
                Ending::Applied(_) | Ending::RolledOut(_) => Err(not_open(id, Some(&closed)).into()),
                Ending::Replaced(_) | Ending::Dismissed(_) => Ok(None),
            },
            StoredProposal::Open(open) if open.author.user == self.author()?.user => Ok(Some(id)),
            StoredProposal::Open(open) if check_writable(self.sender, &keys_in(&open)).is_ok() => {
                Ok(Some(id))
            }
            StoredProposal::Open(_) => {
                Err(forbidden("replacing the proposal of another author needs the permission w").into())
            }
        }
    }

    /// Rejects a proposal. Admission control has checked the right to write.
    ///
    /// # Errors
    /// Also when the caller may not read and write all its files.
    pub async fn reject(self, query: &ProposalQuery, said: Option<String>) -> Result<(), RequestError> {
        let closing = self.closing(query.id, said)?;
        check_writable(self.sender, &keys_in(self.find(query).await?.proposal()))?;
        self.dismiss(query, closing, Dismissal::Rejected).await
    }

    /// Withdraws a proposal.
    ///
    /// # Errors
    /// Also when the caller is not its author.
    pub async fn withdraw(self, query: &ProposalQuery) -> Result<(), RequestError> {
        let stored = self.find(query).await?;
        let closing = self.closing(query.id, None)?;
        if stored.proposal().author.user != closing.by.user {
            return Err(forbidden("only its author can withdraw a proposal; others reject it").into());
        }
        self.dismiss(query, closing, Dismissal::Withdrawn).await
    }

    /// Succeeds also if the proposal has ended in this way before.
    async fn dismiss(
        self,
        query: &ProposalQuery,
        closing: Closing,
        dismissal: Dismissal,
    ) -> Result<(), RequestError> {
        if let Outcome::Closed(_) = self
            .app
            .proposals()
            .write(Command::Dismiss(closing, dismissal))
            .await?
        {
            return Ok(());
        }
        match self.find(query).await?.closed() {
            Some(closed) if closed.ending == Ending::Dismissed(dismissal) => Ok(()),
            closed => Err(not_open(query.id, closed).into()),
        }
    }

    /// The content of each file of a proposal; `None` for a removal.
    pub(super) async fn contents(
        self,
        id: U64,
        proposal: &part::Proposal,
    ) -> Result<Vec<Option<String>>, RequestError> {
        let own = proposal.clone();
        let texts = self
            .app
            .configurations()
            .history
            .read_rows(move |rows| part::contents(rows, id.0, &own));
        let texts = texts
            .await?
            .ok_or_else(|| match self.app.proposals().closed.get(&id.0) {
                Some(_) => ApiError::not_found(format_args!(
                    "proposal {id} is closed, and its content was dropped to make room"
                ))
                .because(ErrorDetail::ProposalClosed),
                None => not_open(id, None),
            })?;
        Ok(proposal
            .files
            .iter()
            .zip(texts)
            .map(|(file, text)| (!file.removes).then_some(text))
            .collect())
    }

    pub(super) fn closing(self, id: U64, said: Option<String>) -> Result<Closing, ApiError> {
        Ok(Closing {
            id: id.0,
            by: self.author()?,
            time: self.app.executor().now().wall.0,
            remark: remark("remark", said)?,
        })
    }

    pub(super) fn editor(&self) -> Editor<'_> {
        Editor {
            exec: self.app.executor(),
            configurations: self.app.configurations(),
            sender: self.sender,
        }
    }

    pub(super) async fn find(self, query: &ProposalQuery) -> Result<StoredProposal, RequestError> {
        let key = key_of(&query.name)?;
        check_readable(self.sender, &key)?;
        let found = self.app.proposals().find(query.id.0).await?;
        Ok(found
            .filter(|stored| stored.proposal().file(&store_key(&key)).is_some())
            .ok_or_else(|| not_open(query.id, None))?)
    }

    /// The caller by a proven name. Without `auth = "on"` admission control has not asked for one.
    pub(super) fn author(self) -> Result<Author, ApiError> {
        let exec = self.app.executor();
        match exec
            .node()
            .rights()
            .scope_with_login(&self.sender.identity, exec.now())
        {
            Ok(_) => Ok(Author {
                user: self.sender.author(None),
                ip: self.sender.from.to_smolstr(),
            }),
            Err(_) => Err(ApiError::conflict(
                "proposals need a login, so that author and reviewer are known",
            )
            .because(ErrorDetail::ReviewNeedsLogins)),
        }
    }
}

/// The configurations of a proposal.
pub(super) fn keys_in(proposal: &part::Proposal) -> Vec1<ConfigurationKey> {
    proposal.files.mapped_ref(|file| table_key(&file.key))
}

/// Checks what only proposals have.
pub(super) fn check(content: Option<&str>, details: &ProposalDetails) -> Result<(), ApiError> {
    let only_note = ProposalDetails {
        note: details.note.clone(),
        ..ProposalDetails::default()
    };
    match content {
        None if *details != only_note => Err(ApiError::invalid(
            "remove",
            "a removal has no attributes and no plan",
        )),
        Some(content) if content.len() > CONTENT => Err(ApiError::new(
            ErrorCode::TooLarge,
            "content: a proposal has at most 1 MiB",
        )
        .because(ErrorDetail::ByteLength { min: 0, max: CONTENT })
        .at("content")),
        _ => details.plan.iter().try_for_each(|plan| Plan::new(plan).map(drop)),
    }
}

/// Gives a proposal its digest, and opens it. Returns its id. A set must fit into the `share` of its author.
pub(super) async fn store(
    app: &Application,
    mut proposal: part::Proposal,
    text: String,
    replaces: Option<U64>,
    share: Option<usize>,
) -> Result<U64, RequestError> {
    let mut hash = Sha256::new();
    for (file, content) in proposal.contents(text.as_bytes()) {
        let mut head = json!([
            file.key,
            file.base_md5,
            proposal.author.user,
            proposal.maker,
            file.removes,
            file.details
        ]);
        // Otherwise one content could stand for the following files. A single file has the digest of 0.8.0.
        if proposal.files.len() > 1 {
            head = json!([head, content.len()]);
        }
        hash.update(head.to_string());
        hash.update(content);
    }
    let hash = hash.finalize();
    proposal.digest = hex(&hash[..DIGEST]).into();
    let has_older_members = matches!(
        app.store().check_level(SIZES_LEVEL),
        Err(StoreError::OlderMembers(_))
    );
    let share = share.filter(|_| proposal.files.len() > 1 && !has_older_members);
    let command = Command::Open {
        proposal: Box::new(proposal),
        text: text.into_bytes(),
        replaces: replaces.map(|id| id.0),
    };
    let outcome = match share {
        Some(share) => {
            app.store()
                .execute(closed::Command::OpenWithinShare(command, share))
                .await?
        }
        None => app.proposals().write(command).await?,
    };
    match outcome {
        Outcome::Opened(id) => Ok(U64(id)),
        Outcome::TooMany => {
            let limits = format!(
                "an author has at most {MAX_PER_AUTHOR} open proposals with {SHARE} files, and a cluster {MAX_PROPOSALS} files"
            );
            Err(ApiError::new(ErrorCode::TooLarge, limits)
                .because(ErrorDetail::TooManyProposals {
                    max: MAX_PER_AUTHOR,
                    files: SHARE,
                    total: MAX_PROPOSALS,
                })
                .into())
        }
        _ => Err(not_open(replaces.unwrap_or_default(), None).into()),
    }
}

pub(super) fn not_open(id: U64, closed: Option<&ClosedProposal>) -> ApiError {
    let Some(ClosedProposal { closing, ending, .. }) = closed else {
        return ApiError::not_found(format_args!(
            "this configuration has no open proposal {id}. Its events say whether one was replaced or closed"
        ))
        .because(ErrorDetail::ProposalClosed);
    };
    let by = closing
        .by
        .user
        .as_ref()
        .map(|user| format!(" by {user}"))
        .unwrap_or_default();
    let remark = closing
        .remark
        .as_ref()
        .map(|remark| format!(" ({remark})"))
        .unwrap_or_default();
    ApiError::not_found(format_args!(
        "this configuration has no open proposal {id}: it is closed as {}{by}{remark}",
        ending.word()
    ))
    .because(ErrorDetail::ProposalClosed)
}

fn forbidden(why: &str) -> ApiError {
    ApiError::new(ErrorCode::Forbidden, why)
}
