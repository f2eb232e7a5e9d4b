//! Takes over the settings of LDAP and OIDC. As in Nacos, only those of the selected type count, and a new key counts more
//! than its old one.

use std::collections::BTreeMap;

use super::precedence::{Given, find};
use super::table::{Effect, plain};
use super::taken_over::TakenOver;
use crate::error::ConfigError;
use crate::values;

/// The old and the new start of the keys.
const LDAP: [&str; 2] = ["nacos.core.auth.ldap", "nacos.plugin.auth.ldap"];
const OIDC: [&str; 2] = ["nacos.core.auth.plugin.oidc", "nacos.plugin.auth.oidc"];

/// Settings by the rest of their keys, in the form of [`plain`].
type Selected<'a> = BTreeMap<String, &'a Given>;

pub(super) fn take(taken_over: &mut TakenOver, all: &[Given]) -> Result<(), ConfigError> {
    let kind = find(all, Effect::AuthType).or_else(|| find(all, Effect::FormerAuthType));
    let (mut ldap, mut oidc) = (select(all, LDAP), select(all, OIDC));
    if let Some(kind) = kind {
        match kind.text.to_ascii_lowercase().as_str() {
            "nacos" => {}
            "ldap" => take_ldap(taken_over, &mut ldap, kind)?,
            "oidc" => take_oidc(taken_over, &mut oidc, kind)?,
            _ => {
                return Err(kind.error(format!(
                    "{:?} is not possible: want nacos, ldap or oidc",
                    kind.text
                )));
            }
        }
    }
    let unused: Vec<_> = ldap
        .values()
        .chain(oidc.values())
        .map(|given| given.name.as_str())
        .collect();
    if !unused.is_empty() {
        taken_over.notes.push(format!(
            "settings without an effect here: {} (the selected type of authentication does not need them)",
            unused.join(", ")
        ));
    }
    Ok(())
}

/// `all` has the weakest first.
fn select<'a>(all: &'a [Given], starts: [&str; 2]) -> Selected<'a> {
    let mut selected = Selected::new();
    for start in starts.map(plain) {
        for given in all.iter().filter(|given| given.row.effect == Effect::Provider) {
            match plain(&given.name).strip_prefix(&start) {
                // The template `userdn` differs from `userDn` only in case. Nacos 2.0 binds with it, and needs no search.
                Some("userdn") if given.name.ends_with(".userdn") || given.text.contains("{0}") => {
                    selected.insert("template".into(), given)
                }
                Some("basedc") => selected.insert("basedn".into(), given),
                Some(rest) => selected.insert(rest.into(), given),
                None => None,
            };
        }
    }
    selected
}

/// Takes a setting out of those that are still unused.
fn used<'a>(selected: &mut Selected<'a>, rest: &str) -> Result<Option<&'a Given>, ConfigError> {
    selected
        .remove(rest)
        .map(|given| given.check_resolved().map(|()| given))
        .transpose()
}

/// Copies texts. Each row has the rest of a key of Nacos, the key here, and the default of Nacos if it differs.
fn copy(
    taken_over: &mut TakenOver,
    selected: &mut Selected<'_>,
    kind: &Given,
    rows: &[(&str, &str, Option<&str>)],
) -> Result<(), ConfigError> {
    for (rest, key, default) in rows {
        match (used(selected, rest)?, default) {
            (Some(given), _) => taken_over.set(key, &given.text, &given.source_name),
            (None, Some(default)) => taken_over.set(key, default, &kind.source_name),
            (None, None) => {}
        }
    }
    Ok(())
}

fn with_unit(given: &Given, unit: &str) -> Result<String, ConfigError> {
    let number = values::number(&given.text, 1, u32::MAX.into()).map_err(|rule| given.error(rule))?;
    Ok(format!("{number}{unit}"))
}

fn take_ldap(
    taken_over: &mut TakenOver,
    selected: &mut Selected<'_>,
    kind: &Given,
) -> Result<(), ConfigError> {
    let rows = [
        ("url", "ldap_urls", Some("ldap://localhost:389")),
        ("basedn", "ldap_base_dn", None),
        ("userdn", "ldap_bind_dn", None),
        ("password", "ldap_bind_password", None),
        ("filterprefix", "ldap_user_attribute", None),
    ];
    copy(taken_over, selected, kind, &rows)?;
    if let Some(template) = selected.remove("template") {
        taken_over.notes.push(format!(
            "{} has no effect here: users are searched below basedc, with the account in userDn and password",
            template.name
        ));
    }
    if let Some(given) = used(selected, "timeout")? {
        taken_over.set("ldap_timeout", &with_unit(given, "ms")?, &given.source_name);
    }
    if let Some(given) = used(selected, "casesensitive")? {
        taken_over.set(
            "ldap_lower_case",
            &(!given.truth()?).to_string(),
            &given.source_name,
        );
    }
    Ok(())
}

fn take_oidc(
    taken_over: &mut TakenOver,
    selected: &mut Selected<'_>,
    kind: &Given,
) -> Result<(), ConfigError> {
    for (rest, given) in &*selected {
        let rule = match rest.as_str() {
            "authorizationendpoint" => {
                "no other server decides about rights. Remove it, and give roles to groups"
            }
            "tokenvalidationmethod" if !given.text.eq_ignore_ascii_case("jwt") => {
                "there is no introspection, want jwt"
            }
            "strictnoncevalidation" | "strictaudiencevalidation" if !given.truth()? => {
                "nonce and audience are always checked. Set it to true; oidc_audiences can name other audiences"
            }
            "autocreateuser" if !given.truth()? => {
                "each login creates its user, without rights. Set it to true"
            }
            _ => continue,
        };
        return Err(given.error(rule));
    }
    let first = used(selected, "rolesclaim")?.map_or("roles", |given| &given.text);
    let client = selected.get("clientid").map_or("", |given| &given.text);
    let claims = format!("{first},realm_access.roles,resource_access.{client}.roles,groups");
    taken_over.set("oidc_groups_claims", &claims, &kind.source_name);
    let rows = [
        ("issueruri", "oidc_issuer", None),
        ("clientid", "oidc_client_id", None),
        ("clientsecret", "oidc_client_secret", None),
        ("scope", "oidc_scope", None),
        ("usernameclaim", "oidc_username_claim", None),
        ("adminrole", "oidc_admin_group", Some("nacos-admin")),
    ];
    copy(taken_over, selected, kind, &rows)?;
    if let Some(given) = used(selected, "jwkscachettlseconds")? {
        taken_over.set("oidc_keys_life", &with_unit(given, "s")?, &given.source_name);
    }
    let note = "unlike in Nacos, users of OIDC have only the roles of their groups (`rollcall groups`)";
    taken_over.notes.push(note.into());
    Ok(())
}
