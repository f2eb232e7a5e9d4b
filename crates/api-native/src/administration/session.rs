//! `session`: who the caller is, signing in and out, one's own password, and the first administrator.

use std::sync::LazyLock;

use http::HeaderMap;
use http::header::SET_COOKIE;
use rollcall_api::http::app::HttpApp;
use rollcall_api_types::administration::{
    AuthMode, ChangePassword, CreateFirstAdministrator, GetOpenApi, GetSession, IssueToken, IssuedTokens,
    Session, SignIn, SignOut, User,
};
use rollcall_api_types::{ApiError, ErrorCode, ErrorDetail, May, openapi};
use rollcall_app::auth::accounts::shown_user;
use rollcall_app::auth::first_administrator::FIRST_ADMINISTRATOR;
use rollcall_app::auth::login::LoginError;
use rollcall_app::auth::sign_out;
use rollcall_app::request::Sender;
use rollcall_node::rights::{Access, Denial, Identity};
use rollcall_node::{Login, Subject, Verb};
use rollcall_users::validation::{self, UserError};
use rollcall_wire::credentials::Credentials;
use serde_json::Value;

use super::redirect_url;
use crate::cookie::Cookie;
use crate::request::Notes;
use crate::{Failure, Request, Row, cookie, identity, row};

pub(super) fn rows() -> Vec<Row> {
    let rows = [
        row::<GetSession, _>(Verb::Read, |_| Subject::Public, get),
        row::<SignIn, _>(Verb::Connect, |_| Subject::Public, sign_in),
        row::<SignOut, _>(Verb::Connect, |_| Subject::Public, sign_out),
        row::<IssueToken, _>(Verb::Connect, |_| Subject::Public, issue_token),
        row::<ChangePassword, _>(
            Verb::Write,
            |query| Subject::Password(&query.name),
            change_password,
        ),
        row::<CreateFirstAdministrator, _>(Verb::Operate, |_| Subject::FirstAdministrator, create_first),
        row::<GetOpenApi, _>(Verb::Read, |_| Subject::Public, document),
    ];
    rows.map(Row::in_every_state).into()
}

impl From<LoginError> for Failure {
    fn from(error: LoginError) -> Self {
        match error {
            LoginError::Denied(Denial::NoUser) => Failure::from(Denial::NoUser)
                .reworded("the name or the password is wrong", ErrorDetail::WrongLogin),
            LoginError::Denied(denial) => denial.into(),
            LoginError::Provider(_) => ApiError::new(ErrorCode::Unauthenticated, error).into(),
            LoginError::NotSetUp(_) => ApiError::conflict(error).into(),
            LoginError::NotReady => ApiError::unavailable(error).into(),
            LoginError::Key(error) => error.into(),
        }
    }
}

fn session(app: &HttpApp, sender: &Sender, identity: &Identity) -> Session {
    let (node, rights) = (app.exec().node(), app.exec().node().rights());
    let mode = match rights.login() {
        Login::Off if !app.consoles_need_login() => AuthMode::Off,
        Login::Warn if !app.consoles_need_login() => AuthMode::Warn,
        _ => AuthMode::On,
    };
    let proven = rights
        .scope_with_login(identity, app.exec().now())
        .unwrap_or_default();
    let (is_open, operates) = (mode != AuthMode::On, proven.may(Access::Write, Subject::Cluster));
    Session {
        caller: app.users().caller(identity),
        mode,
        may: May {
            read: is_open || proven.may(Access::Read, Subject::Cluster),
            write: is_open || operates,
            operate: app.is_open_to(sender) || operates,
        },
        may_administer: app.is_open_to(sender) || proven.may(Access::Write, Subject::Users),
        may_audit: app.is_open_to(sender) || proven.may(Access::Read, Subject::AuditLog),
        needs_administrator: rights.has_accounts() && !app.users().directory().has_administrator(),
        cluster: app.settings().cluster_name.clone(),
        node: node.address().to_owned(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        context_path: app.settings().context_path.clone(),
        console_build: app.console_build().map(str::to_owned),
        providers: app.users().browser_providers(),
    }
}

fn set_cookie(
    cookie: Cookie<'_>,
    value: &str,
    seconds: u64,
    headers: &HeaderMap,
    has_tls: bool,
    notes: &Notes,
) {
    if let Some(cookie) = cookie::set(cookie, value, seconds, headers, has_tls) {
        notes.header(SET_COOKIE, cookie);
    }
}

async fn get(request: Request<GetSession>) -> Result<Session, Failure> {
    Ok(session(&request.app, &request.sender, &request.sender.identity))
}

async fn sign_in(request: Request<SignIn>) -> Result<Session, Failure> {
    let Request {
        app,
        sender,
        body,
        headers,
        has_tls,
        notes,
        ..
    } = request;
    let (users, audit, cluster) = (
        app.users(),
        app.application().audit(),
        &app.settings().cluster_name,
    );
    let with = |credentials| users.sign_in(credentials, sender.from, audit);
    let begun = match (&body.username, &body.password, &body.token, &body.oidc) {
        (Some(name), Some(password), None, None) => with(Credentials::Password(name, password)).await?,
        (None, None, Some(token), None) => with(Credentials::Token(token.trim())).await?,
        (None, None, None, Some(callback)) => {
            let redirect_url = redirect_url::of(&app, &headers)?;
            let secret = cookie::read(&headers, Cookie::OidcLogin(cluster));
            set_cookie(Cookie::OidcLogin(cluster), "", 0, &headers, has_tls, &notes);
            users
                .end_browser_login((callback, secret), &redirect_url, sender.from, audit)
                .await?
        }
        _ => {
            return Err(ApiError::new(
                ErrorCode::Invalid,
                "send username and password, or else token or oidc",
            )
            .into());
        }
    };
    set_cookie(
        Cookie::Session(cluster),
        &begun.text,
        begun.life,
        &headers,
        has_tls,
        &notes,
    );
    Ok(session(&app, &sender, &begun.identity))
}

async fn sign_out(request: Request<SignOut>) -> Result<(), Failure> {
    if let Some(session) = identity::session_in(&request.app, &request.headers) {
        sign_out::sign_out(request.app.application(), session).await;
    }
    set_cookie(
        Cookie::Session(&request.app.settings().cluster_name),
        "",
        0,
        &request.headers,
        request.has_tls,
        &request.notes,
    );
    Ok(())
}

async fn issue_token(request: Request<IssueToken>) -> Result<IssuedTokens, Failure> {
    let (app, body, from) = (&request.app, &request.body, request.sender.from);
    Ok(match (&body.username, &body.password, &body.refresh_token) {
        (Some(name), Some(password), None) => {
            app.users()
                .issue_tokens((name, password), from, app.application().audit())
                .await?
        }
        (None, None, Some(token)) => {
            app.users()
                .refresh(token, from, app.application().audit())
                .await?
        }
        _ => {
            let message = "send username and password, or else refreshToken";
            return Err(ApiError::new(ErrorCode::Invalid, message).into());
        }
    })
}

async fn change_password(request: Request<ChangePassword>) -> Result<(), Failure> {
    let Request {
        app,
        sender,
        query,
        body,
        notes,
        ..
    } = request;
    validation::password(&body.new_password).map_err(|error| Failure::from(error).at("newPassword"))?;
    let passwords = [body.current_password.as_str(), &body.new_password];
    match app
        .users()
        .change_password(
            &query.name,
            passwords,
            (&sender.identity, sender.from),
            app.application().audit(),
        )
        .await
    {
        // Not 401, because the session is as good as before.
        Err(LoginError::Denied(Denial::NoUser)) => Err(ApiError::invalid("currentPassword", "it is wrong")
            .because(ErrorDetail::WrongPassword)
            .into()),
        changed => {
            notes.changed([changed?]);
            Ok(())
        }
    }
}

async fn create_first(request: Request<CreateFirstAdministrator>) -> Result<User, Failure> {
    let users = request.app.users();
    let (changed, _) = match users
        .create_first_administrator(Some(&request.body.password))
        .await
    {
        Err(UserError::Exists(_)) => {
            return Err(ApiError::conflict("there is an administrator already").into());
        }
        created => created?,
    };
    request.notes.changed([changed]);
    let directory = users.directory();
    let user = directory
        .user(FIRST_ADMINISTRATOR)
        .map(|user| shown_user(&directory, user));
    Ok(user.ok_or_else(|| ApiError::conflict("somebody has removed the new administrator"))?)
}

async fn document(_: Request<GetOpenApi>) -> Result<Value, Failure> {
    static DOCUMENT: LazyLock<serde_json::Result<Value>> =
        LazyLock::new(|| serde_json::from_str(openapi::DOCUMENT));
    let document = DOCUMENT
        .as_ref()
        .map_err(|error| ApiError::new(ErrorCode::Internal, error))?;
    Ok(document.clone())
}
