//! The flows of OIDC, the roles of groups, and the check of LDAP and OIDC.

use http::header::SET_COOKIE;
use rollcall_api_types::administration::{
    AddGroupRole, BeginDeviceLogin, BeginOidcLogin, CheckLogin, DeviceLogin, DeviceProgress, ListGroupRoles,
    ListedGroupRole, LoginCheck, OidcRedirect, PollDeviceLogin, RemoveGroupRole, Warnings,
};
use rollcall_api_types::{ApiError, Page};
use rollcall_node::{Subject, Verb};

use super::redirect_url;
use super::users::warned;
use crate::cookie::{self, Cookie};
use crate::{Failure, Request, Row, row};

/// Time that a user has at the provider, in seconds.
const LOGIN_LIFE: u64 = 600;

pub(super) fn rows() -> Vec<Row> {
    let rows = [
        row::<BeginOidcLogin, _>(Verb::Connect, |_| Subject::Public, begin_in_browser),
        row::<BeginDeviceLogin, _>(Verb::Connect, |_| Subject::Public, begin_on_device),
        row::<PollDeviceLogin, _>(Verb::Connect, |_| Subject::Public, poll),
        row::<ListGroupRoles, _>(Verb::Read, |_| Subject::Users, list),
        row::<AddGroupRole, _>(Verb::Operate, |_| Subject::Users, add),
        row::<RemoveGroupRole, _>(Verb::Operate, |_| Subject::Users, remove),
        row::<CheckLogin, _>(Verb::Operate, |_| Subject::Users, check),
    ];
    rows.map(Row::in_every_state).into()
}

async fn begin_in_browser(request: Request<BeginOidcLogin>) -> Result<OidcRedirect, Failure> {
    let redirect_url = redirect_url::of(&request.app, &request.headers)?;
    let (url, secret) = request.app.users().begin_browser_login(&redirect_url).await?;
    let cookie = Cookie::OidcLogin(&request.app.settings().cluster_name);
    if let Some(cookie) = cookie::set(cookie, &secret, LOGIN_LIFE, &request.headers, request.has_tls) {
        request.notes.header(SET_COOKIE, cookie);
    }
    Ok(OidcRedirect { url })
}

async fn begin_on_device(request: Request<BeginDeviceLogin>) -> Result<DeviceLogin, Failure> {
    Ok(request.app.users().begin_device_login().await?)
}

async fn poll(request: Request<PollDeviceLogin>) -> Result<DeviceProgress, Failure> {
    let (users, audit) = (request.app.users(), request.app.application().audit());
    Ok(users
        .poll_device_login(&request.body.device_code, request.sender.from, audit)
        .await?)
}

async fn list(request: Request<ListGroupRoles>) -> Result<Page<ListedGroupRole>, Failure> {
    Ok(Page::of(
        request.app.users().group_roles(),
        &request.query,
        |listed| listed.mapping.clone(),
    )?)
}

async fn add(request: Request<AddGroupRole>) -> Result<Warnings, Failure> {
    Ok(warned(
        &request.notes,
        request.app.users().add_group_role(&request.query).await?,
    ))
}

async fn remove(request: Request<RemoveGroupRole>) -> Result<(), Failure> {
    request
        .notes
        .changed([request.app.users().remove_group_role(&request.query).await?]);
    Ok(())
}

async fn check(request: Request<CheckLogin>) -> Result<LoginCheck, Failure> {
    let (users, body) = (request.app.users(), &request.body);
    for (field, value, is_possible, needed) in [
        (
            "username",
            &body.username,
            users.settings.ldap.is_some(),
            "the setting ldap_urls",
        ),
        ("password", &body.password, body.username.is_some(), "username"),
        (
            "token",
            &body.token,
            users.settings.oidc.is_some(),
            "the setting oidc_issuer",
        ),
    ] {
        if value.is_some() && !is_possible {
            return Err(ApiError::invalid(field, format_args!("it needs {needed}")).into());
        }
    }
    if let Some(name) = &body.username {
        request.notes.parameter("username", name);
    }
    Ok(users.check_providers(body).await)
}
