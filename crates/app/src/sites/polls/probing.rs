//! Checks the URLs, the token and the CAs of a site before it is stored.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use rollcall_api_types::sites::FailedUrl;
use rollcall_api_types::{ApiError, ErrorCode};
use rollcall_consensus::parts::sites::Site;
use rollcall_outbound::site_client::{ResponseLimits, SiteError, normalize_url};
use rollcall_platform::printable::Printable;
use rollcall_sites::error::PollError;
use rollcall_sites::reader::probe_request;

use crate::application::Application;
use crate::sites::polls::requests::{RequestFailure, Requester};

/// A probe asks for no lists, and up to 256 run at once.
const LIMITS: ResponseLimits = ResponseLimits {
    time: Duration::from_secs(6),
    n_bytes: 1 << 20,
};

/// The URL as it is stored. No setting restricts it: only administrators set sites.
pub(crate) fn check_url(text: &str) -> Result<String, ApiError> {
    normalize_url(text).map_err(|error| ApiError::invalid("urls", error))
}

/// Asks all URLs for all namespaces, and returns the URLs that have failed.
///
/// # Errors
/// A namespace has no valid response, the token or the CA is unusable, or some URL must never be polled.
pub(crate) async fn probe(app: &Application, site: &Site) -> Result<Vec<FailedUrl>, ApiError> {
    let requester = Requester::new(app, site, LIMITS)
        .await
        .map_err(|error| match error {
            SiteError::Token => ApiError::invalid("token", error),
            _ => ApiError::new(ErrorCode::Invalid, error).at("ca"),
        })?;
    check_not_member(app, &site.urls)?;
    let request = probe_request();
    let mut probes = Vec::new();
    for namespace in &site.namespaces {
        probes.push(join_all(
            site.urls
                .iter()
                .map(|url| requester.send(url, namespace, &request, false, None)),
        ));
    }
    let results = join_all(probes).await;
    let mut clusters = BTreeMap::new();
    let mut failed = Vec::new();
    for (namespace, of_urls) in site.namespaces.iter().zip(results) {
        let mut failures = Vec::new();
        for (url, result) in site.urls.iter().zip(of_urls) {
            match result {
                Ok(response) => clusters.extend(response.cluster_id.map(|id| (id, url.as_str()))),
                Err(
                    error @ (RequestFailure::Response(PollError::ThisCluster)
                    | RequestFailure::Transport(SiteError::NotAllowed(_))),
                ) => {
                    return Err(ApiError::invalid("urls", format_args!("{url}: {error}")));
                }
                Err(error) => failures.push(FailedUrl {
                    url: url.clone(),
                    error: Printable(error).to_string(),
                }),
            }
        }
        if failures.len() == site.urls.len() {
            failures.dedup_by(|a, b| a.error == b.error);
            let reasons =
                Vec::from_iter(failures.iter().map(|it| format!("{}: {}", it.url, it.error))).join(". ");
            return Err(ApiError::invalid(
                "urls",
                format_args!("none gives a valid response for the namespace {namespace}. {reasons}"),
            ));
        }
        failed.append(&mut failures);
    }
    if clusters.len() > 1 {
        let urls = Vec::from_iter(clusters.into_values()).join(" and ");
        return Err(ApiError::invalid(
            "urls",
            format_args!("{urls} lead to different clusters; set a site for each"),
        ));
    }
    failed.sort_by(|a, b| a.url.cmp(&b.url));
    failed.dedup_by(|a, b| a.url == b.url);
    Ok(failed)
}

/// True when a URL of the site is known to lead to this cluster.
pub(crate) async fn is_this_cluster(app: &Application, site: &Site) -> bool {
    if check_not_member(app, &site.urls).is_err() {
        return true;
    }
    let (Ok(requester), Some(namespace)) = (Requester::new(app, site, LIMITS).await, site.namespaces.first())
    else {
        return false;
    };
    let (request, mut probes) = (probe_request(), Vec::new());
    for url in &site.urls {
        probes.push(requester.send(url, namespace, &request, false, None));
    }
    let results = join_all(probes).await;
    results
        .iter()
        .any(|result| matches!(result, Err(RequestFailure::Response(PollError::ThisCluster))))
}

/// With logins, a member refuses the site's token before it says who it is.
fn check_not_member(app: &Application, urls: &[String]) -> Result<(), ApiError> {
    let exec = app.executor();
    let members = exec.node().reports.members(exec.now());
    let is_member = |url: &&String| {
        let authority = url.split('/').nth(2);
        members.iter().any(|member| authority == Some(&member.address))
    };
    match urls.iter().find(is_member) {
        Some(url) => Err(ApiError::invalid(
            "urls",
            format_args!("{url}: {}", PollError::ThisCluster),
        )),
        None => Ok(()),
    }
}
