//! The cookies of a session, and of a login that is under way.

use http::header::{COOKIE, ORIGIN};
use http::{HeaderMap, HeaderValue};
use rollcall_api::http::request::headers;

/// A cookie of the cluster with this name.
#[derive(Clone, Copy)]
pub(super) enum Cookie<'a> {
    /// Has no `Path`, so browsers send it to the directory of `session`, whatever prefix a proxy adds.
    Session(&'a str),
    /// The secret of a login at the OIDC provider, which may end at another path than it began.
    OidcLogin(&'a str),
}

/// Browsers do not keep the cookies of different ports apart, so the name has that of the cluster.
fn name(cookie: Cookie<'_>) -> String {
    let (start, cluster) = match cookie {
        Cookie::Session(cluster) => ("rollcall-session-", cluster),
        Cookie::OidcLogin(cluster) => ("rollcall-oidc-", cluster),
    };
    let plain = |c: char| {
        if c.is_ascii_alphanumeric() || c == '-' {
            c
        } else {
            '_'
        }
    };
    start.chars().chain(cluster.chars().map(plain)).collect()
}

/// The value of the cookie in a request.
pub(super) fn read<'a>(headers: &'a HeaderMap, cookie: Cookie<'_>) -> Option<&'a str> {
    let start = name(cookie) + "=";
    let lines = headers.get_all(COOKIE).iter();
    // Other cookies of the host may have any bytes.
    let mut cookies = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let value = cookies.find_map(|cookie| cookie.trim_ascii().strip_prefix(start.as_bytes()))?;
    str::from_utf8(value).ok().filter(|value| !value.is_empty())
}

/// The value of `Set-Cookie` that keeps `value` for `seconds`, in response to a request with these headers.
pub(super) fn set(
    cookie: Cookie<'_>,
    value: &str,
    seconds: u64,
    request: &HeaderMap,
    has_tls: bool,
) -> Option<HeaderValue> {
    // A proxy may end TLS. Whoever forges these headers only restricts a cookie of their own.
    let begins =
        |name: &str| headers::compared(request, name).is_some_and(|value| value.starts_with("https"));
    let is_secure = has_tls || begins(ORIGIN.as_str()) || begins("x-forwarded-proto");
    let secure = if is_secure { "; Secure" } else { "" };
    let name = name(cookie);
    let path = if matches!(cookie, Cookie::OidcLogin(_)) {
        "; Path=/"
    } else {
        ""
    };
    HeaderValue::try_from(format!(
        "{name}={value}; Max-Age={seconds}; HttpOnly; SameSite=Strict{secure}{path}"
    ))
    .ok()
}
