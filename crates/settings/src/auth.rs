//! Settings for logins, tokens and the audit log.

use std::net::SocketAddr;
use std::path::Path;

use rollcall_net::tls::options::File;
use rollcall_node::Login;
use rollcall_platform::clock::duration;

use crate::cluster_secret;
use crate::config::TokenPlace;
use crate::data_dir_names::FileNames;
use crate::draft::Draft;
use crate::error::{ConfigError, ValueError};
use crate::features::{AuditPlace, UserSettings};
use crate::keys::access::{password, token_keys};
use crate::keys::{Key, KeyKind, Setting};
use crate::providers::{self, LdapSettings, MEMBER_FILTER, OidcCredentials, OidcSettings};

/// Name of the file in `data_dir` with the token of operators.
pub const TOKEN_FILE: &str = "operator.token";

/// Where the token of operators is. Where anybody must log in, operators on this machine need the token too.
pub(super) fn operator_token(draft: &Draft, bound: SocketAddr, data_dir: Option<&Path>) -> TokenPlace {
    let has_login = draft.login() == Login::On || draft.closed_classes().any();
    match (&draft.access.operator_token_file, data_dir) {
        (Some(file), _) => TokenPlace::File(file.into()),
        (None, _) if bound.ip().is_loopback() && !has_login => TokenPlace::NotNeeded,
        (None, Some(dir)) => TokenPlace::File(dir.join(TOKEN_FILE)),
        (None, None) => TokenPlace::Nowhere,
    }
}

/// Makes the settings about users.
pub(super) fn users(
    draft: &Draft,
    bound: SocketAddr,
    data_dir: Option<&Path>,
) -> Result<UserSettings, ConfigError> {
    let need_users = [
        ("auth", draft.login() != Login::Off),
        ("auth_admin_api", draft.access.auth_admin_api == Some(true)),
        ("auth_console_api", draft.access.auth_console_api == Some(true)),
        ("admin_password", draft.access.admin_password.is_some()),
        ("admin_password_file", draft.access.admin_password_file.is_some()),
        ("ldap_urls", draft.ldap.ldap_urls.is_some()),
        ("oidc_issuer", draft.oidc.oidc_issuer.is_some()),
    ];
    if let (None, Some((key, _))) = (data_dir, need_users.into_iter().find(|(_, is_set)| *is_set)) {
        return Err(draft.error(key, "needs a directory for the users, and data_dir is none"));
    }
    let is_open = operator_token(draft, bound, data_dir) == TokenPlace::NotNeeded;
    let context_path = &draft.ports.context_path;
    Ok(UserSettings {
        token_keys: or_file(
            draft,
            "token_keys",
            &draft.access.token_keys,
            &draft.access.token_keys_file,
            token_keys,
        )?
        .unwrap_or_default(),
        token_life: draft.access.token_life,
        sign_outs_file: data_dir.map(|dir| FileNames::new(dir, bound).sign_outs()),
        admin_password: or_file(
            draft,
            "admin_password",
            &draft.access.admin_password,
            &draft.access.admin_password_file,
            password,
        )?,
        setup_path: (!is_open).then(|| format!("{context_path}/v3/auth/user/admin")),
        closed_classes: draft.closed_classes(),
        dns_roles: draft.dns.dns_roles.iter().flatten().cloned().collect(),
        ldap: ldap(draft)?,
        oidc: oidc(draft)?,
    })
}

/// Refuses the settings of a provider that lacks its `main` one. Defaults pass, because `rollcall settings` prints them.
fn unused<T>(draft: &Draft, start: &str, main: &str) -> Result<Option<T>, ConfigError> {
    let is_default = |given: &Setting| {
        Key::named(&given.key)
            .is_some_and(|key| key.kind == KeyKind::Value && key.default == given.text.trim())
    };
    match draft
        .given
        .iter()
        .find(|given| given.key.starts_with(start) && !is_default(given))
    {
        Some(given) => Err(draft.error(&given.key, format_args!("needs {main}"))),
        None => Ok(None),
    }
}

fn ldap(draft: &Draft) -> Result<Option<LdapSettings>, ConfigError> {
    let Some(urls) = draft.ldap.ldap_urls.clone() else {
        return unused(draft, "ldap_", "ldap_urls");
    };
    let base_dn = draft.ldap.ldap_base_dn.clone().ok_or_else(|| {
        let rule = "needs ldap_base_dn, and for most servers an account for searches in ldap_bind_dn and \
                        ldap_bind_password. In the settings of Nacos, these are basedc, userDn and password";
        draft.error("ldap_urls", rule)
    })?;
    let password = or_file(
        draft,
        "ldap_bind_password",
        &draft.ldap.ldap_bind_password,
        &draft.ldap.ldap_bind_password_file,
        providers::secret,
    )?;
    let bind = match (draft.ldap.ldap_bind_dn.clone(), password) {
        (Some(_), None) => return Err(draft.error("ldap_bind_dn", "needs ldap_bind_password")),
        (None, Some(_)) => return unused(draft, "ldap_bind_", "ldap_bind_dn"),
        (dn, password) => dn.zip(password),
    };
    let group_filter = draft.ldap.ldap_group_filter.as_deref().unwrap_or(MEMBER_FILTER);
    let key = "ldap_authority";
    Ok(Some(LdapSettings {
        urls,
        start_tls: draft.ldap.ldap_start_tls,
        authority: draft.ldap.ldap_authority.clone().map(|path| File { key, path }),
        bind,
        user_attribute: draft.ldap.ldap_user_attribute.clone(),
        id_attribute: draft.ldap.ldap_id_attribute.clone(),
        user_filter: draft
            .ldap
            .ldap_user_filter
            .clone()
            .filter(|filter| filter != "none"),
        group_base_dn: draft.ldap.ldap_group_base_dn.as_ref().unwrap_or(&base_dn).clone(),
        base_dn,
        group_filter: (group_filter != "none").then(|| group_filter.into()),
        lower_case: draft.ldap.ldap_lower_case,
        timeout: duration(draft.ldap.ldap_timeout),
    }))
}

fn oidc(draft: &Draft) -> Result<Option<OidcSettings>, ConfigError> {
    let Some(issuer) = draft.oidc.oidc_issuer.clone() else {
        return unused(draft, "oidc_", "oidc_issuer");
    };
    let client_id = draft
        .oidc
        .oidc_client_id
        .clone()
        .ok_or_else(|| draft.error("oidc_issuer", "needs oidc_client_id"))?;
    let further = draft
        .oidc
        .oidc_scope
        .split([' ', ','])
        .filter(|scope| !["", "openid"].contains(scope));
    let secret = |key, value, path| or_file(draft, key, value, path, providers::secret);
    let client = OidcCredentials {
        id: client_id.clone(),
        secret: secret(
            "oidc_client_secret",
            &draft.oidc.oidc_client_secret,
            &draft.oidc.oidc_client_secret_file,
        )?,
    };
    let device_client = match (
        draft.oidc.oidc_device_client_id.clone(),
        secret(
            "oidc_device_client_secret",
            &draft.oidc.oidc_device_client_secret,
            &draft.oidc.oidc_device_client_secret_file,
        )?,
    ) {
        (Some(id), secret) => OidcCredentials { id, secret },
        (None, Some(_)) => return unused(draft, "oidc_device_", "oidc_device_client_id"),
        (None, None) => client.clone(),
    };
    let key = "oidc_authority";
    Ok(Some(OidcSettings {
        issuer,
        client,
        device_client,
        redirect_url: draft.oidc.oidc_redirect_url.clone(),
        scope: further.fold("openid".into(), |all, scope| all + " " + scope),
        audiences: draft
            .oidc
            .oidc_audiences
            .clone()
            .unwrap_or_else(|| vec![client_id]),
        username_claim: draft.oidc.oidc_username_claim.clone(),
        groups_claims: draft.oidc.oidc_groups_claims.clone(),
        admin_group: draft
            .oidc
            .oidc_admin_group
            .clone()
            .filter(|group| group != "none"),
        keys_life: duration(draft.oidc.oidc_keys_life),
        authority: draft.oidc.oidc_authority.clone().map(|path| File { key, path }),
        proxy: draft.oidc.oidc_proxy.clone(),
        timeout: draft.oidc.oidc_timeout,
    }))
}

/// The value of `key`, or the value in the file at `path`, which is that of `<key>_file`.
pub(super) fn or_file<T: Clone>(
    draft: &Draft,
    key: &str,
    value: &Option<T>,
    path: &Option<String>,
    read: fn(&str) -> Result<T, ValueError>,
) -> Result<Option<T>, ConfigError> {
    let Some(path) = path else {
        return Ok(value.clone());
    };
    let file_key = format!("{key}_file");
    if value.is_some() {
        let rule = format!("is given beside {key}, want only one of the two");
        return Err(draft.error(&file_key, rule));
    }
    read(&cluster_secret::from_file(draft, &file_key, path)?)
        .map(Some)
        .map_err(|rule| draft.error(&file_key, rule))
}

/// Where the audit log or the access log goes, with at most `size` bytes, or else `audit_size`.
pub(super) fn log_place(
    draft: &Draft,
    bound: SocketAddr,
    data_dir: Option<&Path>,
    size: Option<usize>,
) -> AuditPlace {
    let size = size.unwrap_or(draft.access.audit_size) as u64;
    match (draft.access.audit_log.as_deref(), data_dir) {
        (Some("none"), _) | (None, None) => AuditPlace::Nowhere,
        (Some("stdout"), _) => AuditPlace::Output,
        (Some(dir), _) => AuditPlace::Directory(FileNames::new(Path::new(dir), bound).audit_log(), size),
        (None, Some(dir)) => AuditPlace::Directory(FileNames::new(dir, bound).audit_log(), size),
    }
}
