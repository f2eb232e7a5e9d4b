//! The names of users and groups that come from LDAP or OIDC.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use rollcall_consensus::parts::users::Provider;
use smol_str::SmolStr;

/// Largest number of groups of one user.
pub const MAX_GROUPS: usize = 1_024;
/// Longest name of a group, in bytes.
const LONGEST_GROUP: usize = 512;

/// The start of the names of a provider's users. That of LDAP is the one of Nacos.
pub const fn prefix(provider: Provider) -> &'static str {
    match provider {
        Provider::Ldap => "LDAP_",
        Provider::Oidc => "OIDC_",
    }
}

/// The name in the store. What no name may have is percent-encoded, so different names stay different.
pub fn user_name(provider: Provider, name: &str) -> SmolStr {
    let mut stored = prefix(provider).to_owned();
    for c in name.chars() {
        match c.is_control() || c.is_whitespace() || ",%".contains(c) {
            true => stored.extend(utf8_percent_encode(&c.to_string(), NON_ALPHANUMERIC)),
            false => stored.push(c),
        }
    }
    stored.into()
}

/// The form in which groups are compared; `None` for a text that cannot get a role.
///
/// A group of LDAP is its whole DN: whoever may create groups in some branch could give one any common name.
pub fn group_name(provider: Provider, text: &str) -> Option<SmolStr> {
    let name = match provider {
        Provider::Ldap => normal_dn(text)?,
        Provider::Oidc => text.to_owned(),
    };
    ((1..=LONGEST_GROUP).contains(&name.len()) && !name.contains(char::is_control)).then(|| name.into())
}

/// A DN with ASCII in lower case, without blanks around its separators, and with all escapes in hexadecimal.
fn normal_dn(text: &str) -> Option<String> {
    let (mut escaped, mut rest) = (String::new(), text.chars().peekable());
    while let Some(c) = rest.next() {
        escaped.push(c.to_ascii_lowercase());
        if let Some(special) = rest.next_if(|next| c == '\\' && (next.is_ascii_punctuation() || *next == ' '))
        {
            escaped += &format!("{:02x}", u32::from(special));
        }
    }
    let parts = escaped.split(',').map(|part| {
        let (attribute, value) = part.split_once('=')?;
        Some(format!(
            "{}={}",
            attribute.trim_matches(' '),
            value.trim_matches(' ')
        ))
    });
    Some(parts.collect::<Option<Vec<_>>>()?.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_dn_are_one_group() {
        for text in [r"CN=Shop\, East, OU = Groups", r"cn=shop\2C east,ou=groups"] {
            assert_eq!(
                group_name(Provider::Ldap, text).unwrap(),
                r"cn=shop\2c east,ou=groups"
            );
        }
        assert_eq!(group_name(Provider::Ldap, "shop"), None);
        assert_eq!(group_name(Provider::Oidc, "/Shop").unwrap(), "/Shop");
    }

    #[test]
    fn different_names_stay_different() {
        assert_eq!(user_name(Provider::Oidc, "李 a,b"), "OIDC_李%20a%2Cb");
        assert_eq!(user_name(Provider::Oidc, "李%20a"), "OIDC_李%2520a");
    }
}
