//! The two promises: programs written against a release keep working, and what a release has stored opens whole.
//!
//! Each release has a folder, named after its commit, that `record` has written with the program of that release.

mod bridged_data;
mod guarded_data;
mod level_11;
mod level_12;
mod level_7;
mod level_8;
mod native_api;
#[cfg(feature = "all")]
mod refused_release;
#[cfg(feature = "all")]
mod rolling_upgrade;
mod sites;
mod stored_data;
mod surface;
mod three_nodes;

use cluster_tests::recording::recorded;

/// The first release with a `data_dir`.
const FIRST: &str = "3f39ca0";
/// The first release with the replicated store and backups.
const WITH_STORE: &str = "9fd9bf0";
/// The first release with the native API, the journal and profiles.
const WITH_NATIVE_API: &str = "15fc371";
/// The first release with webhooks.
const WITH_WEBHOOKS: &str = "77b7ab1";
/// 0.2.0, the first release with users of LDAP and OIDC, MCP servers, agents, proposals, rollouts and the bridge.
const WITH_BRIDGE: &str = "e44712b";
/// The first release with secrets, baselines, closed proposals, bound users of LDAP, and a bridge that stores what it holds back.
const WITH_SECRETS: &str = "7d551c8";
/// The first release with fallbacks, classes of secrets, owners of baselines, and the access log.
const WITH_LEVEL_7: &str = "4f144aa";
/// The first release with evictions, the second escaping of secrets, snapshot markers, checkpoints and tenures.
const WITH_LEVEL_8: &str = "9cdebdb";
/// The first release with sites, their saved lists, and backups of version 2.
const WITH_LEVEL_9: &str = "05d504f";
/// 0.7.0, the first release with drains of namespaces, and the id of a site beside its saved lists.
const WITH_LEVEL_10: &str = "c73b2d3";
/// 0.8.0, the first release with prompts, skills, further entries of a batch, passed overrides and the bridge's copy.
const WITH_LEVEL_11: &str = "266a281";
/// 0.9.0, the first release with change sets, missing names, signed-out sessions, and backups of version 3.
const WITH_LEVEL_12: &str = "121cf9a";
const RELEASES: [&str; 15] = [
    FIRST,
    WITH_STORE,
    "fb899b3",
    WITH_NATIVE_API,
    WITH_WEBHOOKS,
    "ad8f487",
    "9b1b697",
    WITH_BRIDGE,
    WITH_SECRETS,
    WITH_LEVEL_7,
    WITH_LEVEL_8,
    WITH_LEVEL_9,
    WITH_LEVEL_10,
    WITH_LEVEL_11,
    WITH_LEVEL_12,
];
/// Only this release keeps its `surface.txt` and its `openapi.json`.
const NEWEST: &str = RELEASES[RELEASES.len() - 1];

/// This release and all later ones. The default run has only the newest.
fn since(first: &'static str) -> impl Iterator<Item = &'static str> {
    let later = RELEASES.into_iter().skip_while(move |release| *release != first);
    later.filter(|release| cfg!(feature = "extended") || *release == NEWEST)
}
