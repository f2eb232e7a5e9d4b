//! The keys for LDAP.

use rollcall_consensus::parts::users::Secret;
use rollcall_core::Millis;
use url::Url;

use crate::keys::topic::topic;
use crate::values::{filled, truth};
use crate::{providers, tls};

topic! {
    "LDAP";
    ldap_urls: Vec<Url> = optional "none", "list of URLs", providers::ldap_urls,
        "LDAP servers with the same data, such as `ldaps://host`";
    ldap_start_tls: bool = value "false", "true or false", truth, "require StartTLS at `ldap://` servers";
    ldap_authority: String = optional "none", "path", tls::path, "PEM file with further CA certificates for LDAP";
    ldap_bind_dn: String = optional "none", "DN", filled, "account that searches for users and groups; else anonymous";
    ldap_bind_password: Secret = secret "none", "text", providers::secret, "password of `ldap_bind_dn`";
    ldap_bind_password_file: String = optional "none", "path", filled, "file with `ldap_bind_password`";
    ldap_base_dn: String = optional "none", "DN", filled, "entry below which the users are";
    ldap_user_attribute: String = value "uid", "text", providers::attribute, "attribute with the name of a user";
    ldap_id_attribute: String = optional "the id of the entry", "text", providers::attribute,
        "attribute that tells a user from a later one with the same name";
    ldap_user_filter: String = optional "none", "filter", filled,
        "further condition for users, such as `(objectClass=person)`";
    ldap_group_base_dn: String = optional "as ldap_base_dn", "DN", filled, "entry below which groups are searched";
    ldap_group_filter: String = optional "{dn} in member or uniqueMember", "filter", providers::group_filter,
        "finds the groups of `{dn}` or `{name}`. With `none`, only `memberOf` counts";
    ldap_lower_case: bool = value "false", "true or false", truth, "turn the names of LDAP users into lower case";
    ldap_timeout: Millis = value "3s", "time", providers::timeout, "longest time for one login at one LDAP server";
}
