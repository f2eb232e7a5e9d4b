//! Sites: other clusters whose lists this one reads, as sources of fallback rules.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{ApiError, Json, MissingMember, NoQuery, Nothing, Time};

crate::endpoints! {
    /// Lists the sites with the state of their lists at each member, and who reads this cluster.
    ListSites: GET "sites" (NoQuery, Nothing) -> Json<SitesReport>;
    /// Adds a site, or replaces the one with this name. Only for administrators.
    ///
    /// Nothing is stored unless some URL gives a valid response for each namespace. The response waits up to 10 s for the first
    /// poll of every member.
    SetSite: PUT "site" (SiteQuery, Json<SiteBody>) -> Json<SiteChange>;
    /// Removes a site that no fallback rule names. Only for administrators.
    RemoveSite: DELETE "site" (SiteQuery, Nothing) -> Nothing;
}

/// Checks the name of a site in this field.
///
/// # Errors
/// It does not match `[a-z][a-z0-9-]{0,31}`.
pub fn check_site_name(field: &str, name: &str) -> Result<(), ApiError> {
    let is_valid = name.len() <= 32
        && name.starts_with(|first: char| first.is_ascii_lowercase())
        && name
            .bytes()
            .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'));
    match is_valid {
        true => Ok(()),
        false => Err(ApiError::invalid(
            field,
            "the name of a site must match [a-z][a-z0-9-]{0,31}, as west does",
        )),
    }
}

/// The site that is changed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SiteQuery {
    /// Its name: `[a-z][a-z0-9-]{0,31}`.
    pub name: String,
}

/// How to read a site.
#[derive(Clone, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SiteBody {
    /// 1 to 16 URLs of its nodes or load balancers, such as `https://w1:8848`.
    pub urls: Vec<String>,
    /// The ids of 1 to 16 of its namespaces.
    pub namespaces: Vec<String>,
    /// A token of the site that may read their services. No response shows it.
    pub token: Option<String>,
    /// The certificates of the site's CAs, as PEM. Without them, those of the system are trusted.
    pub ca: Option<String>,
    /// Allows a token although this cluster has no logins, so that anybody here can read what it may read.
    #[serde(default)]
    pub allow_open_access: bool,
}

/// A site that was set.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct SiteChange {
    /// The site after the first polls.
    pub site: Site,
    /// The URLs that gave no valid response. They are stored too.
    pub failed_urls: Vec<FailedUrl>,
    /// The members that have not reported.
    pub missing: Vec<MissingMember>,
}

/// A URL that gave no valid response.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct FailedUrl {
    /// The URL.
    pub url: String,
    /// The reason.
    pub error: String,
}

/// Whom this cluster reads, and who reads it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct SitesReport {
    /// The sites, by name.
    pub sites: Vec<Site>,
    /// Who has polled this cluster within ten minutes. Each member remembers 256.
    pub readers: Vec<SiteReader>,
    /// The members that have not reported.
    pub missing: Vec<MissingMember>,
}

/// Another cluster.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Site {
    /// Its name in fallback rules.
    pub name: String,
    /// Its URLs.
    pub urls: Vec<String>,
    /// The namespaces that are read.
    pub namespaces: Vec<String>,
    /// Those that no fallback rule names, so that no caller gets their instances.
    pub unused: Vec<String>,
    /// True when polls carry a token.
    pub has_token: bool,
    /// True when it has CAs of its own.
    pub has_ca: bool,
    /// What each member has of each namespace.
    pub lists: Vec<SiteLists>,
}

/// What one member has of one namespace of a site.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct SiteLists {
    /// The id of the namespace at the site.
    pub namespace: String,
    /// The address of the member.
    pub node: String,
    /// How the lists count.
    pub state: SiteState,
    /// Seconds since lists have last arrived, also stale ones; null without any.
    pub age_seconds: Option<u64>,
    /// The number of instances.
    pub instances: usize,
    /// Why the last poll has failed, with its URL; null after a success.
    pub last_error: Option<String>,
    /// The first ten services and instances that are left out, each with the reason.
    pub skipped: Vec<String>,
    /// The number of all that are left out.
    pub skipped_count: usize,
}

/// How the lists of a site count.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum SiteState {
    /// Read within 15 s, from a node that vouches for them. They count like those of a local source.
    Current,
    /// Read within 24 hours. They are used only if callers would have nothing to call.
    Stale,
    /// Read earlier, or never. They add nothing.
    Missing,
}

impl fmt::Display for SiteState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            SiteState::Current => "current",
            SiteState::Stale => "stale",
            SiteState::Missing => "missing",
        })
    }
}

/// A node of another cluster that polls this one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct SiteReader {
    /// Its account; null without a login.
    pub account: Option<String>,
    /// Its IP address.
    pub address: String,
    /// The namespaces that it polls.
    pub namespaces: Vec<String>,
    /// Its last poll.
    pub last_poll: Time,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_a_short_lower_case_label() {
        for name in ["w", "eu-west-1", &"w".repeat(32)] {
            assert_eq!(check_site_name("name", name), Ok(()));
        }
        for name in [
            "",
            "West",
            "1w",
            "-w",
            "w_1",
            "w@e",
            "../w",
            "wé",
            &"w".repeat(33),
        ] {
            assert!(check_site_name("name", name).is_err(), "{name}");
        }
    }
}
