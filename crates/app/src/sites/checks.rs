//! What a site must satisfy before it is asked.

use rollcall_api_types::ApiError;
use rollcall_api_types::sites::SiteBody;
use rollcall_core::limits::clipped;
use rollcall_node::Login;
use smol_str::SmolStr;

use crate::request::names;

/// Largest number of URLs of a site.
const MAX_URLS: usize = 16;
/// Largest number of namespaces of a site.
const MAX_NAMESPACES: usize = 16;
/// Longest token, in bytes. Proxies refuse longer headers.
const MAX_TOKEN_BYTES: usize = 8 << 10;
/// Longest text of CA certificates, in bytes. The bundle of an operating system fits.
const MAX_CA_BYTES: usize = 256 << 10;

/// Checks the numbers and sizes.
pub(super) fn check_limits(body: &SiteBody) -> Result<(), ApiError> {
    check_size("urls", body.urls.len(), MAX_URLS, "URLs")?;
    check_size("namespaces", body.namespaces.len(), MAX_NAMESPACES, "namespaces")?;
    if let Some(token) = &body.token {
        check_size("token", token.trim().len(), MAX_TOKEN_BYTES, "bytes")?;
    }
    if let Some(ca) = &body.ca {
        check_size("ca", ca.len(), MAX_CA_BYTES, "bytes of PEM certificates")?;
    }
    Ok(())
}

fn check_size(field: &str, size: usize, max: usize, unit: &str) -> Result<(), ApiError> {
    match (1..=max).contains(&size) {
        true => Ok(()),
        false => Err(ApiError::invalid(
            field,
            format_args!("want 1 to {max} {unit}, not {size}"),
        )),
    }
}

/// The id of a namespace of a site.
pub(super) fn namespace(text: &str) -> Result<SmolStr, ApiError> {
    names::namespace(text)
        .map(SmolStr::new)
        .map_err(|error| ApiError::invalid("namespaces", format_args!("{:?}: {error}", clipped(text))))
}

/// What `check` makes of each text, in order and without repetitions.
pub(super) fn distinct<T: PartialEq>(
    texts: &[String],
    check: impl Fn(&str) -> Result<T, ApiError>,
) -> Result<Vec<T>, ApiError> {
    let mut values = Vec::new();
    for text in texts {
        let value = check(text)?;
        if !values.contains(&value) {
            values.push(value);
        }
    }
    Ok(values)
}

/// Refuses to pass on to anybody what the site gives only to a token.
pub(super) fn check_open_access(body: &SiteBody, login: Login) -> Result<(), ApiError> {
    if body.token.is_none() || login == Login::On || body.allow_open_access {
        return Ok(());
    }
    let why = "this cluster has no logins, so anybody here could read what the token may read at the site. \
               Set auth = \"on\" on all nodes, or add --allow-open-access";
    Err(ApiError::conflict(why).at("allowOpenAccess"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn body(n_urls: usize, n_namespaces: usize, token: Option<&str>) -> SiteBody {
        SiteBody {
            urls: vec!["https://w1:8848".into(); n_urls],
            namespaces: vec!["prod".into(); n_namespaces],
            token: token.map(str::to_owned),
            ..SiteBody::default()
        }
    }

    #[test]
    fn a_broken_limit_names_its_field() {
        assert_eq!(check_limits(&body(16, 16, Some("t"))), Ok(()));
        for (body, field) in [
            (body(0, 1, None), "urls"),
            (body(17, 1, None), "urls"),
            (body(1, 0, None), "namespaces"),
            (body(1, 17, None), "namespaces"),
            (body(1, 1, Some("\n")), "token"),
        ] {
            assert_eq!(check_limits(&body).unwrap_err().field.as_deref(), Some(field));
        }
    }

    #[test]
    fn a_repeated_namespace_counts_once_and_a_wrong_one_is_named() {
        let texts = ["prod", "dev", " prod"].map(String::from);
        assert_eq!(distinct(&texts, namespace).unwrap(), ["prod", "dev"]);
        assert!(namespace("prod@west").unwrap_err().message.contains("prod@west"));
        assert!(namespace("").is_err());
    }

    #[test]
    fn a_token_needs_logins_or_consent() {
        let mut with_token = body(1, 1, Some("t"));
        assert!(check_open_access(&body(1, 1, None), Login::Off).is_ok());
        assert!(check_open_access(&with_token, Login::On).is_ok());
        assert!(check_open_access(&with_token, Login::Warn).is_err());
        with_token.allow_open_access = true;
        assert!(check_open_access(&with_token, Login::Off).is_ok());
    }
}
