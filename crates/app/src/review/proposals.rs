//! Opens, reads, rejects and withdraws proposals.

use std::sync::Arc;

use rollcall_api_types::review::{
    Proposal, ProposalBody, ProposalDetails, ProposalQuery, ProposalWithContent, ProposalsQuery,
};
use rollcall_api_types::{ApiError, ErrorCode, Name, Page, Time, U64};
use rollcall_consensus::parts::configurations::{Author, Edit, hex};
use rollcall_consensus::parts::proposals::{
    self as part, Closing, Command, Dismissal, MAX_PER_AUTHOR, MAX_PROPOSALS, Outcome,
};
use rollcall_domain::configs::draft::{store_key, table_key};
use rollcall_domain::users::rules::UserError;
use rollcall_rollout::Plan;
use serde_json::json;
use sha2::{Digest, Sha256};
use smol_str::{SmolStr, ToSmolStr};

use super::expiry::LIFE;
use super::second_user;
use crate::application::Application;
use crate::configs::api_values::{key_of, name_of, namespace_id};
use crate::configs::edit::{Editor, remark};
use crate::configs::request_error::{RequestError, check_readable};
use crate::sender::Sender;

/// Largest content of a proposal, in bytes.
const CONTENT: usize = 1 << 20;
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
    /// A page of the open proposals that the caller may read.
    ///
    /// # Errors
    /// A wrong namespace or cursor.
    pub fn page(self, query: &ProposalsQuery) -> Result<Page<Proposal>, RequestError> {
        let namespace = query.namespace.as_deref().map(namespace_id).transpose()?;
        let fits = |wanted: Option<&str>, part: &str| wanted.is_none_or(|wanted| wanted == part);
        let mut all = self.app.proposals().rows.all();
        all.retain(|_, open| {
            fits(namespace, &open.key.namespace)
                && fits(query.group.as_deref(), &open.key.group)
                && fits(query.name.as_deref(), &open.key.data_id)
                && self.sender.scope.shows(&table_key(&open.key))
        });
        let page = Page::of(Vec::from_iter(all), &query.paging, |(id, _)| *id)?;
        Ok(page.map(|(id, open)| self.shown(id, &open)))
    }

    /// An open proposal with its content.
    ///
    /// # Errors
    /// It is not open, or an error of the store. So for all methods here.
    pub async fn get(self, query: &ProposalQuery) -> Result<ProposalWithContent, RequestError> {
        let (id, open) = (query.id.0, self.find(query).await?);
        let text = self
            .app
            .configurations()
            .read_rows(move |rows| part::text(rows, id))
            .await?;
        Ok(ProposalWithContent {
            content: Some(text.ok_or_else(|| not_open(query.id))?).filter(|_| !open.removes),
            proposal: self.shown(id, &open),
        })
    }

    /// Opens a proposal, after all checks that its publication would have.
    ///
    /// # Errors
    /// Also those of a publication, a caller without a login, and too many proposals.
    pub async fn open(self, name: &Name, body: ProposalBody) -> Result<Proposal, RequestError> {
        let (key, author) = (key_of(name)?, self.author()?);
        let ProposalBody {
            content,
            remove,
            base_version,
            note,
            kind,
            description,
            application,
            tags,
            plan,
            replaces,
        } = body;
        let note = remark("note", note)?.map(String::from);
        let details = ProposalDetails {
            note,
            kind,
            description,
            application,
            tags,
            plan,
        };
        if remove == content.is_some() {
            return Err(ApiError::invalid("content", "a proposal has either a content, or `remove`").into());
        }
        check(content.as_deref(), &details, base_version.0 > 0)?;
        if let Some(id) = replaces {
            let former = self
                .find(&ProposalQuery {
                    name: name.clone(),
                    id,
                })
                .await?;
            if former.author.user != author.user && !self.sender.may(&key).write {
                return Err(
                    forbidden("replacing the proposal of another author needs the permission w").into(),
                );
            }
        }
        self.edit(name, base_version, content.clone(), details.clone())
            .await?;
        let maker = match self.app.users().maker_of(&self.sender.identity).await {
            Err(UserError::Store(error)) => return Err(error.into()),
            found => found.map_err(|revoked| ApiError::new(ErrorCode::Forbidden, revoked))?,
        };
        let releases = self.app.configurations().table().releases(&key);
        let base = releases
            .formal()
            .filter(|formal| formal.version == base_version.0);
        let proposal = part::Proposal {
            key: store_key(&key),
            base: base_version.0,
            base_md5: base.map(|base| base.md5_text().into()),
            author,
            maker,
            created: self.app.executor().now().wall.0,
            digest: SmolStr::default(),
            removes: remove,
            details: json!(details).to_string(),
        };
        let id = store(self.app, proposal, content.unwrap_or_default(), replaces).await?;
        let open = self
            .find(&ProposalQuery {
                name: name.clone(),
                id,
            })
            .await?;
        Ok(self.shown(id.0, &open))
    }

    /// Rejects a proposal. The door has checked the right to write.
    ///
    /// # Errors
    /// Also when the caller may not read it.
    pub async fn reject(self, query: &ProposalQuery, said: Option<String>) -> Result<(), RequestError> {
        let closing = self.closing(query.id, said)?;
        self.find(query).await?;
        self.dismiss(closing, Dismissal::Rejected).await
    }

    /// Withdraws a proposal.
    ///
    /// # Errors
    /// Also when the caller is not its author.
    pub async fn withdraw(self, query: &ProposalQuery) -> Result<(), RequestError> {
        let (open, closing) = (self.find(query).await?, self.closing(query.id, None)?);
        if open.author.user != closing.by.user {
            return Err(forbidden("only its author can withdraw a proposal; others reject it").into());
        }
        self.dismiss(closing, Dismissal::Withdrawn).await
    }

    async fn dismiss(self, closing: Closing, dismissal: Dismissal) -> Result<(), RequestError> {
        let id = U64(closing.id);
        match self
            .app
            .proposals()
            .write(Command::Dismiss(closing, dismissal))
            .await?
        {
            Outcome::Closed(_) => Ok(()),
            _ => Err(not_open(id).into()),
        }
    }

    pub(super) fn closing(self, id: U64, said: Option<String>) -> Result<Closing, ApiError> {
        Ok(Closing {
            id: id.0,
            by: self.author()?,
            time: self.app.executor().now().wall.0,
            remark: remark("remark", said)?,
        })
    }

    /// The checked change that a proposal stands for.
    pub(super) async fn edit(
        self,
        name: &Name,
        base_version: U64,
        content: Option<String>,
        details: ProposalDetails,
    ) -> Result<Edit, RequestError> {
        let editor = Editor {
            exec: self.app.executor(),
            configurations: self.app.configurations(),
            sender: self.sender,
        };
        match content {
            Some(content) => {
                editor
                    .prepare(name, details.into_publication(content, base_version))
                    .await
            }
            None => editor.prepare_removal(name, base_version, details.note).await,
        }
    }

    pub(super) async fn find(self, query: &ProposalQuery) -> Result<Arc<part::Proposal>, RequestError> {
        let key = key_of(&query.name)?;
        check_readable(self.sender, &key)?;
        let found = self.app.proposals().find(query.id.0).await?;
        Ok(found
            .filter(|open| open.key == store_key(&key))
            .ok_or_else(|| not_open(query.id))?)
    }

    /// The caller by a proven name. Without `auth = "on"` the door has not asked for one.
    fn author(self) -> Result<Author, ApiError> {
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
            )),
        }
    }

    fn shown(self, id: u64, open: &part::Proposal) -> Proposal {
        let (key, caller) = (table_key(&open.key), self.author());
        let releases = self.app.configurations().table().releases(&key);
        let may_reject = caller.is_ok() && self.sender.may(&key).write;
        Proposal {
            id: U64(id),
            name: name_of(&key),
            digest: open.digest.to_string(),
            author: open.author.user.clone().unwrap_or_default().into(),
            created: Time(open.created),
            expires: Time(open.created.saturating_add(LIFE.0)),
            base_version: U64(open.base),
            outdated: releases.formal().map_or(0, |formal| formal.version) != open.base,
            remove: open.removes,
            details: serde_json::from_str(&open.details).unwrap_or_default(),
            may_approve: may_reject && second_user::check(&self.sender.identity, open).is_ok(),
            may_reject,
            may_withdraw: caller.is_ok_and(|caller| caller.user == open.author.user),
        }
    }
}

/// Checks what only proposals have.
pub(super) fn check(
    content: Option<&str>,
    details: &ProposalDetails,
    has_base: bool,
) -> Result<(), ApiError> {
    let only_note = ProposalDetails {
        note: details.note.clone(),
        ..ProposalDetails::default()
    };
    match content {
        None if *details != only_note => Err(ApiError::invalid(
            "remove",
            "a removal has no attributes and no plan",
        )),
        Some(content) if content.len() > CONTENT => {
            Err(ApiError::new(ErrorCode::TooLarge, "content: a proposal has at most 1 MiB").at("content"))
        }
        _ if details.plan.is_some() && !has_base => Err(ApiError::invalid(
            "plan",
            "a new configuration has no content to which a rollout could go back",
        )),
        _ => details.plan.as_ref().map(Plan::new).transpose().map(drop),
    }
}

/// Gives a proposal its digest, and opens it. Returns its id.
pub(super) async fn store(
    app: &Application,
    mut proposal: part::Proposal,
    text: String,
    replaces: Option<U64>,
) -> Result<U64, RequestError> {
    let head = json!([
        proposal.key,
        proposal.base_md5,
        proposal.author.user,
        proposal.maker,
        proposal.removes,
        proposal.details
    ]);
    let hash = Sha256::new()
        .chain_update(head.to_string())
        .chain_update(&text)
        .finalize();
    proposal.digest = hex(&hash[..DIGEST]).into();
    let command = Command::Open {
        proposal: Box::new(proposal),
        text: text.into_bytes(),
        replaces: replaces.map(|id| id.0),
    };
    match app.proposals().write(command).await? {
        Outcome::Opened(id) => Ok(U64(id)),
        Outcome::TooMany => {
            let limits = format!(
                "an author has at most {MAX_PER_AUTHOR} open proposals, and a cluster {MAX_PROPOSALS}"
            );
            Err(ApiError::new(ErrorCode::TooLarge, limits).into())
        }
        _ => Err(not_open(replaces.unwrap_or_default()).into()),
    }
}

pub(super) fn not_open(id: U64) -> ApiError {
    ApiError::not_found(format_args!(
        "this configuration has no open proposal {id}. Its events say whether one was replaced or closed"
    ))
}

fn forbidden(why: &str) -> ApiError {
    ApiError::new(ErrorCode::Forbidden, why)
}
