//! Finds the route of a path in the table.

use std::collections::HashMap;
use std::sync::LazyLock;

use foldhash::fast::RandomState;

use crate::http::route::{CONSOLE_STATE, Route};
use crate::http::route_table::{OWN_PATHS, PATHS};

/// Start of paths for consoles. Consoles of 3.x call these paths without a context path, on a port of their own
/// (`console_port`). The main port has them in both forms.
const CONSOLE: &str = "/v3/console/";
/// Further paths on the port for consoles: the page at the root, and logins.
const ALSO_FOR_CONSOLES: [&str; 3] = ["", "/index.html", USERS];

/// Start of paths about users, which consoles call in the same way.
const USERS: &str = "/v3/auth/";

type Table = HashMap<&'static str, &'static Route, RandomState>;

static TABLE: LazyLock<Table> = LazyLock::new(|| PATHS.iter().map(|route| (route.path, route)).collect());

/// A route, and the parameters in the path, still escaped.
pub(crate) type RouteMatch<'a> = (&'static Route, Vec<(&'static str, &'a str)>);

/// The route of a path below the context path.
pub(crate) fn below_context(path: &str) -> Option<RouteMatch<'_>> {
    if let Some(route) = TABLE.get(path) {
        return (!route.is_template()).then_some((*route, Vec::new()));
    }
    let mut templates = PATHS.iter().filter(|route| route.is_template());
    templates.find_map(|route| Some((route, route.read(path)?)))
}

/// The route of a path below the context path of the main port.
pub(crate) fn for_clients(path: &str) -> Option<RouteMatch<'_>> {
    below_context(path).filter(|(route, _)| route.path != CONSOLE_STATE)
}

/// The route of a path outside the context path.
pub(crate) fn outside(path: &str) -> Option<RouteMatch<'_>> {
    if path.starts_with(CONSOLE) || path.starts_with(USERS) {
        return below_context(path);
    }
    OWN_PATHS
        .iter()
        .find(|route| route.path == path)
        .map(|route| (route, Vec::new()))
}

/// The route of a path below the context path of the port for consoles.
pub(crate) fn for_consoles(path: &str) -> Option<RouteMatch<'_>> {
    let is_theirs = |known: &&str| match known.ends_with('/') {
        true => path.starts_with(*known),
        false => path == *known,
    };
    let mut known = [CONSOLE].into_iter().chain(ALSO_FOR_CONSOLES);
    known.find(is_theirs).and_then(|_| below_context(path))
}

#[cfg(test)]
mod tests {
    use rollcall_node::{Surface, Verb};
    use rollcall_wire::api_version::Api;

    use super::*;
    use crate::http::route::Operation;

    fn path(found: Option<RouteMatch<'_>>) -> Option<(&'static str, String)> {
        let texts = |params: Vec<(&str, &str)>| {
            let texts: Vec<_> = params
                .iter()
                .map(|(name, text)| format!("{name}={text}"))
                .collect();
            texts.join(" ")
        };
        found.map(|(route, params)| (route.path, texts(params)))
    }

    #[test]
    fn each_path_has_its_methods() {
        let methods = |path| below_context(path).map(|(route, _)| route.methods());
        assert_eq!(
            methods("/v1/ns/instance").as_deref(),
            Some("GET, HEAD, POST, PUT, DELETE, PATCH")
        );
        assert_eq!(methods("/v1/ns/instance/list").as_deref(), Some("GET, HEAD"));
        assert_eq!(methods("/v1/ns/instance/beat").as_deref(), Some("PUT"));
    }

    #[test]
    fn no_path_is_there_twice_and_each_is_of_its_generation() {
        assert_eq!(TABLE.len(), PATHS.len());
        for route in PATHS
            .iter()
            .filter(|route| route.path != "/v2/ns/catalog/instances")
        {
            assert_eq!(route.api, Api::of(route.path), "{}", route.path);
        }
    }

    #[test]
    fn unknown_paths_mean_nothing() {
        for unknown in [
            "/",
            "/v1/ns/nope",
            "/v2/ns/instance/",
            "/v2/ns/instance/statuses",
            "/v2/ns/instance/statuses/",
            "/v2/ns/instance/statuses/a/b",
            "/prometheus/namespaceId",
            "/prometheus/namespaceId//service/s",
            "/prometheus/namespaceId/dev/services/s",
            "/rollcall/state",
        ] {
            assert_eq!(path(below_context(unknown)), None, "{unknown}");
        }
        assert_eq!(path(outside("/v1/ns/instance")), None);
    }

    #[test]
    fn parameters_may_stand_in_the_path() {
        for (asked, template, params) in [
            (
                "/v2/ns/instance/statuses/g@@s",
                "/v2/ns/instance/statuses/{key}",
                "key=g@@s",
            ),
            ("/prometheus", "/prometheus", ""),
            (
                "/prometheus/namespaceId/dev",
                "/prometheus/namespaceId/{namespaceId}",
                "namespaceId=dev",
            ),
            (
                "/prometheus/namespaceId/dev/service/g@@s",
                "/prometheus/namespaceId/{namespaceId}/service/{serviceName}",
                "namespaceId=dev serviceName=g@@s",
            ),
        ] {
            assert_eq!(
                path(below_context(asked)),
                Some((template, params.into())),
                "{asked}"
            );
        }
    }

    /// True for requests that a node refuses while it is too far behind.
    fn is_work(path: &str, method: &str) -> bool {
        let (route, _) = below_context(path).or_else(|| outside(path)).unwrap();
        let is_for_clients = matches!(route.surface, Surface::Clients | Surface::ClientsV1(_));
        let verbs = route.operation(method).unwrap().verb.verbs();
        is_for_clients && matches!(verbs[0], Verb::Read | Verb::Write)
    }

    #[test]
    fn beats_and_removals_are_no_work_to_be_turned_away() {
        assert!(is_work("/v1/ns/instance", "POST") && is_work("/v1/ns/instance/list", "GET"));
        assert!(is_work("/v3/client/ns/instance/list", "GET"));
        for (path, method) in [
            ("/v1/ns/instance", "DELETE"),
            ("/v1/ns/instance/beat", "PUT"),
            ("/v2/ns/instance/beat", "PUT"),
            ("/rollcall/quarantine", "POST"),
            ("/v1/console/health/readiness", "GET"),
            ("/actuator/prometheus", "GET"),
        ] {
            assert!(!is_work(path, method), "{path}");
        }
    }

    /// Paths that do more than read although their method is `GET`. A backup has all data, so only operators get it.
    const MORE_THAN_READ: [&str; 7] = [
        "/v3/auth/user/login",
        "/rollcall/backup",
        "/v1/auth/login",
        "/v1/auth/users/login",
        "/v2/core/loader/reloadClient",
        "/v2/core/loader/reloadCurrent",
        "/v2/core/loader/smartReloadCluster",
    ];

    /// Paths that create the first administrator. Once there is one, they only say so.
    const CREATE_OR_ASK: [&str; 3] = ["/v1/auth/admin", "/v1/auth/users/admin", "/v3/auth/user/admin"];

    #[test]
    fn each_verb_fits_its_method() {
        for route in PATHS.iter().chain(OWN_PATHS) {
            for Operation { method, verb, .. } in route.operations {
                let fits = |verb: &Verb| match *method {
                    "GET" if MORE_THAN_READ.contains(&route.path) => {
                        matches!(verb, Verb::Connect | Verb::Operate)
                    }
                    "POST" if CREATE_OR_ASK.contains(&route.path) => {
                        matches!(verb, Verb::Operate | Verb::Read)
                    }
                    "GET" => *verb == Verb::Read,
                    "DELETE" => matches!(verb, Verb::Remove | Verb::Operate),
                    "PATCH" => *verb == Verb::Write,
                    _ => !matches!(verb, Verb::Read | Verb::Remove),
                };
                assert!(verb.verbs().iter().all(fits), "{method} {}", route.path);
                assert!(!verb.verbs().is_empty(), "{method} {}", route.path);
            }
        }
    }

    #[test]
    fn only_v1_heeds_the_switches_of_its_clients() {
        for route in PATHS.iter().chain(OWN_PATHS) {
            let is_v1 = matches!(route.surface, Surface::ClientsV1(_));
            assert_eq!(is_v1, route.path.starts_with("/v1/ns/"), "{}", route.path);
        }
    }

    #[test]
    fn consoles_need_no_context_path() {
        let state = "/v3/console/server/state";
        assert_eq!(path(outside(state)), path(below_context(state)));
        assert!(path(outside("/rollcall/state")).is_some());
    }

    #[test]
    fn the_port_for_consoles_has_only_their_paths() {
        for known in [
            "",
            "/index.html",
            "/v3/console/server/state",
            "/v3/console/health/readiness",
        ] {
            assert_eq!(path(for_consoles(known)), path(below_context(known)), "{known}");
            assert!(path(for_consoles(known)).is_some(), "{known}");
        }
        for other in [
            "/v1/ns/instance",
            "/v3/client/ns/instance",
            "/actuator/prometheus",
            "/v3/console",
        ] {
            assert_eq!(path(for_consoles(other)), None, "{other}");
        }
    }
}
