//! Protects the node from web pages.
//!
//! A browser reaches nodes that the author of a page does not reach, such as one on a loopback address. So a page could
//! change the data of the node, or move its clients. Browsers say in `Origin` or `Sec-Fetch-Site` which page sends a
//! request, and in `Host` under which name they have found the node. Clients send neither `Origin` nor `Sec-Fetch-Site`.
//!
//! After DNS rebinding, the node has the origin of the page, which can then read too. Such a read has neither header, so only the name
//! in `Host` shows it.

use std::collections::BTreeSet;
use std::net::IpAddr;

use axum::body::Body;
use http::header::{
    ACCEPT_LANGUAGE, ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN,
    ACCESS_CONTROL_REQUEST_HEADERS, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HOST, ORIGIN, USER_AGENT, VARY,
    X_CONTENT_TYPE_OPTIONS,
};
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, Method, Response, StatusCode};
use rollcall_node::{Subject, Verb};

use crate::status_codes::{Code, HttpFailure};

/// Endings that only private name servers answer.
const PRIVATE_ENDINGS: [&str; 4] = [".svc", ".cluster.local", ".internal", ".home.arpa"];

/// Header in which browsers say how the page is related to the node.
const FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");
/// Browsers send it only together with [`FETCH_SITE`], and no page can set it. The `fetch` of Node sends it alone.
const FETCH_MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");
/// Other pages than the console load nothing, run nothing, and stand in no frame.
const POLICY: HeaderValue = HeaderValue::from_static(
    "default-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
);
const METHODS: HeaderValue = HeaderValue::from_static("GET, HEAD, POST, PUT, DELETE, PATCH");

/// What web pages may do.
#[derive(Clone, Debug, Default)]
pub struct BrowserPolicy {
    /// Origins of pages that may change data, such as `https://console.example.com`.
    pub origins: Vec<String>,
    /// Host in the advertised address of this node.
    pub own_host: String,
    /// The names in the hosts file of this machine, in lower case. No name server can change where they lead.
    pub local_names: BTreeSet<String>,
    /// True when operators need no token. Then their calls must name this node by a host that no page can choose.
    pub checks_hosts: bool,
}

impl BrowserPolicy {
    /// Refuses a change that a foreign page wants.
    ///
    /// # Errors
    /// 403 with the header and its value.
    pub fn check(&self, parts: &Parts, verb: Verb) -> Result<(), HttpFailure> {
        if verb == Verb::Read || self.allowed_origin(&parts.headers).is_some() {
            return Ok(());
        }
        let foreign = || hosts_of(parts).find(|host| !self.is_known(host));
        if let Some(origin) = header(&parts.headers, ORIGIN) {
            let is_own = origin
                .split_once("://")
                .is_some_and(|(_, from)| Some(from) == hosts_of(parts).next());
            if !is_own || foreign().is_some() {
                let text = format!("pages of {origin} may change nothing here (setting allowed_origins)");
                return Err(refusal(text));
            }
        } else if let Some(site @ ("cross-site" | "same-site")) = header(&parts.headers, FETCH_SITE) {
            return Err(refusal(format!(
                "pages of other servers may change nothing here (Sec-Fetch-Site: {site})"
            )));
        }
        if verb == Verb::Operate
            && self.checks_hosts
            && let Some(foreign) = foreign()
        {
            let text = format!(
                "operators must call this node localhost, {}, or by its IP address, not {foreign}",
                self.own_host
            );
            return Err(refusal(text));
        }
        Ok(())
    }

    /// The name under which a browser has found this node, if the author of a page may have let it lead here. Such a request needs
    /// credentials, unless everybody may know its subject. Applications may use any name.
    pub fn rebound_name<'a>(&self, parts: &'a Parts, subject: Option<Subject<'_>>) -> Option<&'a str> {
        if !is_browser(&parts.headers)
            || subject == Some(Subject::Public)
            || self.allowed_origin(&parts.headers).is_some()
        {
            return None;
        }
        hosts_of(parts).find(|host| !self.is_known(host) && !self.is_local(host))
    }

    /// True for a name that no public name server answers, or that the operator has named.
    fn is_local(&self, host: &str) -> bool {
        let name = name_of(host);
        let mut allowed = self.origins.iter().filter_map(|origin| origin.split_once("://"));
        !host.contains('@')
            && (!name.contains('.')
                || PRIVATE_ENDINGS
                    .iter()
                    .any(|ending| name.trim_end_matches('.').ends_with(ending))
                || self.local_names.contains(&name)
                || allowed.any(|(_, host)| name_of(host) == name))
    }

    /// The origin of a request, if its pages may change data.
    fn allowed_origin<'a>(&self, headers: &'a HeaderMap) -> Option<&'a HeaderValue> {
        let origin = headers.get(ORIGIN)?;
        let text = origin.to_str().ok()?;
        let is_allowed = self
            .origins
            .iter()
            .any(|allowed| allowed.eq_ignore_ascii_case(text));
        is_allowed.then_some(origin)
    }

    /// True for names that lead to this node whatever the DNS says. The author of a page can let his own names lead to
    /// any address.
    fn is_known(&self, host: &str) -> bool {
        let name = name_of(host);
        let is_own = name.parse::<IpAddr>().is_ok()
            || name == "localhost"
            || name.ends_with(".localhost")
            || (!name.is_empty() && name == self.own_host);
        is_own && !host.contains('@') // In `localhost:x@name`, the host is the part after the `@`.
    }

    /// The answer to a browser that asks whether a page may send a request. `None` when the page may not.
    pub fn preflight(&self, headers: &HeaderMap) -> Option<Response<Body>> {
        self.allowed_origin(headers)?;
        let mut response = Response::new(Body::empty());
        *response.status_mut() = StatusCode::NO_CONTENT;
        let answer = response.headers_mut();
        answer.insert(ACCESS_CONTROL_ALLOW_METHODS, METHODS);
        if let Some(wanted) = headers.get(ACCESS_CONTROL_REQUEST_HEADERS) {
            answer.insert(ACCESS_CONTROL_ALLOW_HEADERS, wanted.clone());
        }
        Some(response)
    }

    /// Adds the headers that tell a browser what it may do with an answer.
    pub fn protect(&self, request: &HeaderMap, answer: &mut HeaderMap) {
        answer.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        // Without a type, a browser could take a text for a page.
        let content_type = answer.get(CONTENT_TYPE);
        if content_type.is_none_or(|kind| kind.as_bytes().starts_with(b"text/html")) {
            // The page of the console brings a policy of its own.
            answer.entry(CONTENT_SECURITY_POLICY).or_insert(POLICY);
        }
        if let Some(origin) = self.allowed_origin(request) {
            answer.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
            answer.append(VARY, HeaderValue::from_static("Origin"));
        }
    }
}

/// True for the question of a browser whether a page may send a request.
pub(crate) fn is_preflight(method: &Method, headers: &HeaderMap) -> bool {
    method == Method::OPTIONS
        && headers.contains_key(ORIGIN)
        && headers.contains_key(http::header::ACCESS_CONTROL_REQUEST_METHOD)
}

/// The refusal of a request with a [`BrowserPolicy::rebound_name`].
pub fn rebinding_refusal(host: &str) -> HttpFailure {
    refusal(format!(
        "a browser without credentials may not call this node {host}, which could be DNS rebinding: sign in, use localhost or \
         the IP address, or add the origin, such as http://{host}, to the setting allowed_origins"
    ))
}

/// True when a browser may have sent the request. A page can choose the values of these headers, but cannot remove them.
fn is_browser(headers: &HeaderMap) -> bool {
    let is_mozilla = |agent: &HeaderValue| agent.as_bytes().starts_with(b"Mozilla/");
    let has_signs = headers.contains_key(ACCEPT_LANGUAGE) || headers.get(USER_AGENT).is_some_and(is_mozilla);
    has_signs && (headers.contains_key(FETCH_SITE) || !headers.contains_key(FETCH_MODE))
}

/// The name in `name:port` or `[address]:port`, in lower case.
fn name_of(host: &str) -> String {
    let name = match host.strip_prefix('[') {
        Some(rest) => rest.split(']').next(),
        None => host.split(':').next(),
    };
    name.unwrap_or_default().to_ascii_lowercase()
}

fn refusal(text: String) -> HttpFailure {
    HttpFailure::text(StatusCode::FORBIDDEN, text).with(Code::DENIED)
}

fn header(headers: &HeaderMap, name: HeaderName) -> Option<&str> {
    // A text that is not ASCII is no known origin either.
    headers
        .get(name)
        .map(|value| value.to_str().unwrap_or("an unreadable origin"))
}

/// The host and port to which the sender believes to speak. A request of HTTP/2 may name them twice: in `:authority` and
/// in `Host`.
fn hosts_of(parts: &Parts) -> impl Iterator<Item = &str> {
    let authority = parts.uri.authority().map(|authority| authority.as_str());
    let named = parts.headers.get_all(HOST).iter();
    authority
        .into_iter()
        .chain(named.map(|host| host.to_str().unwrap_or("an unreadable host")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allows(policy: &BrowserPolicy, verb: Verb, headers: &[(&str, &str)]) -> bool {
        let mut request = http::Request::builder().uri("/x");
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        policy
            .check(&request.body(()).unwrap().into_parts().0, verb)
            .is_ok()
    }

    #[test]
    fn pages_of_other_servers_change_nothing() {
        let policy = BrowserPolicy {
            origins: vec!["https://console.example.com".into()],
            own_host: "registry-1".into(),
            ..BrowserPolicy::default()
        };
        for (headers, is_allowed) in [
            (&[][..], true),
            (&[("host", "any.example.com")], true),
            (
                &[("host", "10.0.0.1:8848"), ("origin", "http://10.0.0.1:8848")],
                true,
            ),
            (
                &[("host", "registry-1:8848"), ("origin", "http://registry-1:8848")],
                true,
            ),
            (
                &[("host", "localhost:8848"), ("origin", "http://localhost:8848")],
                true,
            ),
            (&[("host", "[::1]:8848"), ("origin", "http://[::1]:8848")], true),
            (
                &[("host", "localhost:8848"), ("origin", "http://localhost:3000")],
                false,
            ),
            (
                &[("host", "localhost:8848"), ("origin", "https://evil.example.com")],
                false,
            ),
            (&[("host", "localhost:8848"), ("origin", "null")], false),
            // The author of the page lets his own name lead to this node.
            (
                &[
                    ("host", "evil.example.com:8848"),
                    ("origin", "http://evil.example.com:8848"),
                ],
                false,
            ),
            (
                &[
                    ("host", "lb.example.com"),
                    ("origin", "https://console.example.com"),
                ],
                true,
            ),
            (&[("sec-fetch-site", "cross-site")], false),
            (&[("sec-fetch-site", "same-site")], false),
            (&[("sec-fetch-site", "same-origin")], true),
            (&[("sec-fetch-site", "none")], true),
        ] {
            for verb in [Verb::Write, Verb::Remove, Verb::Renew, Verb::Operate] {
                assert_eq!(allows(&policy, verb, headers), is_allowed, "{verb:?} {headers:?}");
            }
            assert!(allows(&policy, Verb::Read, headers), "{headers:?}");
        }
    }

    #[test]
    fn only_a_browser_under_a_name_that_a_page_can_choose_is_suspected() {
        let policy = BrowserPolicy {
            origins: vec!["https://Console.example.com".into()],
            own_host: "registry.example.com".into(),
            local_names: ["nacos.test".into()].into(),
            checks_hosts: false,
        };
        let is_suspected = |host: &str, headers: &[(&str, &str)], subject| {
            let request = http::Request::builder().header(HOST, host);
            let request = headers
                .iter()
                .fold(request, |request, (name, value)| request.header(*name, *value));
            let parts = request.body(()).unwrap().into_parts().0;
            policy.rebound_name(&parts, Some(subject)).is_some()
        };
        let (chromium, language) = (("user-agent", "Mozilla/5.0 (X11)"), ("accept-language", "*"));
        let mode = ("sec-fetch-mode", "cors");
        for (headers, is_browser) in [
            (&[chromium][..], true),
            (&[("user-agent", "Nacos-Java-Client:v2.5.1"), language], true),
            (&[language, mode, ("sec-fetch-site", "same-origin")], true),
            (&[("user-agent", "node"), language, mode], false),
            (&[("user-agent", "Nacos-Go-Client:v2.3.2")], false),
            (&[], false),
        ] {
            assert_eq!(
                is_suspected("page.example:8848", headers, Subject::Cluster),
                is_browser,
                "{headers:?}"
            );
        }
        for host in [
            "10.0.0.1:8848",
            "[::1]",
            "localhost",
            "nacos:8848",
            "Nacos.test",
            // DE-20
            "rollcall.rollcall.svc:8848",
            "nacos.default.svc.cluster.local.",
            "registry.corp.internal",
            "registry.example.com",
            "console.example.com:1",
        ] {
            assert!(!is_suspected(host, &[chromium], Subject::Cluster), "{host}");
        }
        for host in [
            "a.nacos.test",
            "page.",
            "localhost.example",
            "nacos:x@page.example",
        ] {
            assert!(is_suspected(host, &[chromium], Subject::Cluster), "{host}");
            assert!(!is_suspected(host, &[chromium], Subject::Public), "{host}");
        }
    }

    #[test]
    fn without_a_token_operators_call_the_node_by_a_name_that_no_page_can_choose() {
        let policy = BrowserPolicy {
            own_host: "127.0.0.1".into(),
            checks_hosts: true,
            ..BrowserPolicy::default()
        };
        for (host, is_allowed) in [
            ("127.0.0.1:8848", true),
            ("localhost:8848", true),
            ("a.localhost", true),
            ("[::1]:8848", true),
            ("evil.example.com:8848", false),
            ("localhost.example.com", false),
            ("", false),
        ] {
            assert_eq!(
                allows(&policy, Verb::Operate, &[("host", host)]),
                is_allowed,
                "{host}"
            );
            assert!(allows(&policy, Verb::Write, &[("host", host)]), "{host}");
        }
        assert!(allows(&policy, Verb::Operate, &[]));
    }
}
