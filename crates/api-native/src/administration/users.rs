//! Users, roles, permissions and machine tokens.

use std::num::NonZeroU32;

use rollcall_api::http::app::HttpApp;
use rollcall_api_types::administration::{
    Account, AccountKind, AccountName, AddPermission, CreateToken, CreateUser, CreatedToken, ListRoles,
    ListTokens, ListUsers, MachineToken, PermissionAction, RemovePermission, RemoveToken, RemoveUser, Role,
    RotateTokenKey, UpdateUser, User, Warnings, WhoCan,
};
use rollcall_api_types::{ApiError, Conditional, ErrorCode, ErrorDetail, Page, Span};
use rollcall_app::auth::accounts::{self, ONE_RESOURCE};
use rollcall_app::auth::administration::{UserChange, WarnedChange};
use rollcall_app::request::conditions::{HeldCondition, Replication, hold};
use rollcall_consensus::parts::conditions;
use rollcall_consensus::parts::users::Key;
use rollcall_consensus::parts::users::Secret;
use rollcall_node::rights::Access;
use rollcall_node::{Subject, Verb};
use rollcall_users::validation;
use rollcall_users::warning::Warning;
use smol_str::SmolStr;

use crate::request::Notes;
use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    let rows = [
        row::<ListUsers, _>(Verb::Read, |_| Subject::Users, list),
        row::<CreateUser, _>(Verb::Operate, |_| Subject::Users, create),
        row::<UpdateUser, _>(Verb::Operate, |_| Subject::Users, update),
        row::<RemoveUser, _>(Verb::Operate, |_| Subject::Users, remove),
        row::<ListRoles, _>(Verb::Read, |_| Subject::Users, roles),
        row::<AddPermission, _>(Verb::Operate, |_| Subject::Users, add_permission),
        row::<RemovePermission, _>(Verb::Operate, |_| Subject::Users, remove_permission),
        row::<WhoCan, _>(Verb::Read, |_| Subject::Users, who_can),
        row::<ListTokens, _>(Verb::Read, |_| Subject::Users, tokens),
        row::<CreateToken, _>(Verb::Operate, |_| Subject::Users, create_token),
        row::<RemoveToken, _>(Verb::Operate, |_| Subject::Users, remove_token),
        row::<RotateTokenKey, _>(Verb::Operate, |_| Subject::Users, rotate_key),
    ];
    rows.map(Row::in_every_state).into()
}

/// The hash for one of the fields `password` and `passwordHash`.
async fn hash(app: &HttpApp, password: Option<&str>, hash: Option<&str>) -> Result<Option<Secret>, Failure> {
    match (password, hash) {
        (Some(_), Some(_)) => Err(ApiError::invalid("passwordHash", "send either this or password").into()),
        (Some(password), None) => Ok(Some(app.users().hash(password).await?)),
        (None, hash) => Ok(hash.map(validation::hash).transpose()?),
    }
}

fn in_words(warnings: &[Warning]) -> Vec<String> {
    warnings.iter().map(Warning::to_string).collect()
}

/// Notes a change for the audit log, and returns its warnings.
pub(super) fn warned(notes: &Notes, (changed, warnings): WarnedChange) -> Warnings {
    notes.changed([changed]);
    Warnings {
        warnings: in_words(&warnings),
    }
}

async fn list(request: Request<ListUsers>) -> Result<Page<User>, Failure> {
    let directory = request.app.users().directory();
    let after = request.query.after::<String>()?.unwrap_or_default();
    let rest = directory.users_from(&after).skip_while(|user| user.name == after);
    let page = Page::first(rest, request.query.limit, |user| user.name.to_string());
    Ok(Page {
        total: Some(directory.users_by_age.len()),
        ..page.map(|user| accounts::shown_user(&directory, user))
    })
}

async fn create(request: Request<CreateUser>) -> Result<Warnings, Failure> {
    let Request {
        app,
        query,
        body,
        notes,
        ..
    } = request;
    let hash = hash(&app, body.password.as_deref(), body.password_hash.as_deref()).await?;
    let roles = body.roles.iter().map(SmolStr::new).collect();
    Ok(warned(
        &notes,
        app.users().add_user(&query.name, hash, roles).await?,
    ))
}

fn account(key: Key) -> Replication {
    Replication::Raft(conditions::Subject::Account(key))
}

async fn unchanged<'a>(
    app: &'a HttpApp,
    query: &Conditional<AccountName>,
) -> Result<HeldCondition<'a>, Failure> {
    let present = async {
        let directory = app.users().directory();
        let user = directory.user(&query.target.name);
        Ok(user.and_then(|user| accounts::shown_user(&directory, user).etag))
    };
    hold(
        app.application(),
        (account(Key::User(query.target.name.as_str().into())), "the user"),
        query.if_match.as_ref(),
        present,
    )
    .await
}

async fn update(request: Request<UpdateUser>) -> Result<Warnings, Failure> {
    let Request {
        app,
        query,
        body,
        notes,
        ..
    } = request;
    let hash = hash(&app, body.password.as_deref(), body.password_hash.as_deref()).await?;
    if hash.is_some() {
        notes.parameter("password", "(hidden)");
    }
    let change = UserChange {
        hash,
        revokes_tokens: body.revoke_tokens,
        is_locked: body.locked,
        roles: body.roles,
    };
    if change.is_empty() {
        let text = "send one of password, passwordHash, roles, locked and revokeTokens";
        return Err(ApiError::new(ErrorCode::Invalid, text).into());
    }
    let held = unchanged(&app, &query).await?;
    Ok(warned(
        &notes,
        held.write(app.users().change_user(&query.target.name, change))
            .await??,
    ))
}

async fn remove(request: Request<RemoveUser>) -> Result<(), Failure> {
    let held = unchanged(&request.app, &request.query).await?;
    let changed = held
        .write(request.app.users().remove_user(&request.query.target.name))
        .await??;
    request.notes.changed([changed]);
    Ok(())
}

async fn roles(request: Request<ListRoles>) -> Result<Page<Role>, Failure> {
    Ok(Page::of(request.app.users().roles(), &request.query, |role| {
        role.name.clone()
    })?)
}

async fn add_permission(request: Request<AddPermission>) -> Result<Warnings, Failure> {
    let (app, grant) = (&request.app, accounts::grant(&request.query));
    let adding = app.users().add_permission(grant, app.configurations().table());
    Ok(warned(&request.notes, adding.await?))
}

async fn remove_permission(request: Request<RemovePermission>) -> Result<(), Failure> {
    let grant = accounts::grant(&request.query);
    request
        .notes
        .changed([request.app.users().remove_permission(grant).await?]);
    Ok(())
}

async fn who_can(request: Request<WhoCan>) -> Result<Page<Account>, Failure> {
    let accesses: &[Access] = match request.query.action {
        PermissionAction::R => &[Access::Read],
        PermissionAction::W => &[Access::Write],
        PermissionAction::Rw => &[Access::Read, Access::Write],
    };
    let found = request.app.users().who_can(accesses, &request.query.resource);
    let found = found.ok_or_else(|| {
        ApiError::invalid("resource", format_args!("want {ONE_RESOURCE}"))
            .because(ErrorDetail::form("prod:DEFAULT_GROUP:config/orders.yaml"))
    })?;
    let key = |account: &Account| (account.kind == AccountKind::Token, account.name.clone());
    Ok(Page::of(found, &request.query.paging, key)?)
}

async fn tokens(request: Request<ListTokens>) -> Result<Page<MachineToken>, Failure> {
    Ok(Page::of(
        request.app.users().machine_tokens(),
        &request.query,
        |token| token.name.clone(),
    )?)
}

async fn create_token(request: Request<CreateToken>) -> Result<CreatedToken, Failure> {
    let Request {
        app,
        query,
        body,
        notes,
        sender,
        ..
    } = request;
    if body.roles.is_empty() {
        return Err(ApiError::invalid("roles", "want at least one")
            .because(ErrorDetail::Required)
            .into());
    }
    let seconds = body.life.map(|Span(millis)| {
        let seconds = u32::try_from(millis / 1_000).ok().and_then(NonZeroU32::new);
        seconds.ok_or_else(|| {
            ApiError::invalid("life", "want at least 1s").because(ErrorDetail::out_of_range("1s", "36500d"))
        })
    });
    let roles = body.roles.iter().map(SmolStr::new).collect();
    let networks = body.networks.iter().map(SmolStr::new).collect();
    let creating = app.users().create_machine_token(
        &sender.identity,
        query.name.into(),
        roles,
        networks,
        seconds.transpose()?,
    );
    let created = creating.await?;
    notes.changed([created.changed]);
    Ok(CreatedToken {
        token: created.token,
        warnings: in_words(&created.warnings),
    })
}

async fn remove_token(request: Request<RemoveToken>) -> Result<(), Failure> {
    let (app, name) = (&request.app, &request.query.target.name);
    let present = async {
        let mut all = app.users().machine_tokens().into_iter();
        Ok::<_, Failure>(all.find(|token| token.name == *name).and_then(|token| token.etag))
    };
    let expected = request.query.if_match.as_ref();
    let held = hold(
        app.application(),
        (account(Key::Machine(name.into())), "the token"),
        expected,
        present,
    )
    .await?;
    let changed = held.write(app.users().remove_machine_token(name)).await??;
    request.notes.changed([changed]);
    Ok(())
}

async fn rotate_key(request: Request<RotateTokenKey>) -> Result<(), Failure> {
    Ok(request.app.users().rotate_key().await?)
}
