//! Collects the groups of a user, and the groups of these groups.

use std::collections::BTreeSet;

use ldap3::ldap_escape;
use rollcall_domain::users::external::MAX_GROUPS;
use rollcall_settings::providers::LdapSettings;

use super::connection::Connection;
use super::responses::Entry;
use crate::outcome::{ProviderError, check_count};

/// The attribute in which many servers list the groups of an entry.
pub(super) const MEMBER_OF: &str = "memberOf";
/// Number of levels of groups that count.
const DEPTH: usize = 8;
/// Number of members that one search asks about.
const BATCH: usize = 50;
/// With this matching rule, Active Directory follows nested groups itself.
const IN_CHAIN: &str = ":1.2.840.113556.1.4.1941:";
/// Asks for no attributes (RFC 4511, 4.5.1.8).
const ONLY_DN: &str = "1.1";

/// The DNs of all groups of `user`.
pub(super) async fn collect(
    connection: &mut Connection,
    settings: &LdapSettings,
    user: &Entry,
    name: &str,
) -> Result<BTreeSet<String>, ProviderError> {
    let mut all: BTreeSet<_> = user.values(MEMBER_OF).map(str::to_owned).collect();
    check_count(&all)?;
    let Some(template) = &settings.group_filter else {
        return Ok(all);
    };
    let is_nested = template.contains("{dn}") && !template.contains(IN_CHAIN);
    let (mut members, mut next) = (vec![user.dn.clone()], Vec::from_iter(all.clone()));
    for _ in 0..if is_nested { DEPTH } else { 1 } {
        for batch in members.chunks(BATCH) {
            let filters: String = batch.iter().map(|dn| filled(template, dn, name)).collect();
            let filter = format!("(|{filters})");
            let found = connection
                .search(&settings.group_base_dn, &filter, &[ONLY_DN], MAX_GROUPS + 1)
                .await?;
            next.extend(
                found
                    .into_iter()
                    .map(|group| group.dn)
                    .filter(|dn| all.insert(dn.clone())),
            );
            check_count(&all)?;
        }
        members = std::mem::take(&mut next);
    }
    Ok(all)
}

fn filled(template: &str, dn: &str, name: &str) -> String {
    let parts: Vec<_> = template
        .split("{dn}")
        .map(|part| part.replace("{name}", &ldap_escape(name)))
        .collect();
    parts.join(&ldap_escape(dn))
}

#[cfg(test)]
mod tests {
    #[test]
    fn names_are_neither_filters_nor_placeholders() {
        assert_eq!(
            super::filled("(|(a={dn})(b={name}))", "cn=*{name}", "{dn})("),
            r"(|(a=cn=\2a{name})(b={dn}\29\28))"
        );
    }
}
