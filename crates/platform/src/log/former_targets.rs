//! Keeps filters of the log working that name `rollcall_server`, `rollcall_app` or modules that have moved since.

/// The target that stands for the whole program, without `core`, `distro`, `node`, `consensus` and `client`.
pub(crate) const PROGRAM: &str = "rollcall_server";

/// The crates that [`PROGRAM`] covers beside itself.
const CRATES: [&str; 15] = [
    "rollcall_api",
    "rollcall_app",
    "rollcall_bridge",
    "rollcall_cli",
    "rollcall_dns",
    "rollcall_domain",
    "rollcall_journal",
    "rollcall_logins",
    "rollcall_net",
    "rollcall_outbound",
    "rollcall_peer",
    "rollcall_platform",
    "rollcall_runtime",
    "rollcall_settings",
    "rollcall_wire",
];

/// The modules of [`PROGRAM`] that wrote to the log, and where they are.
const MOVED: [(&str, &str); 30] = [
    ("audit", "rollcall_app::audit"),
    ("configurations", "rollcall_app::configs"),
    ("disk", "rollcall_runtime::disk"),
    ("disk::operator_token", "rollcall_settings::operator_token"),
    ("disk::private_files", "rollcall_platform::files::private_files"),
    ("executor", "rollcall_runtime::executor"),
    ("follow_store", "rollcall_app::startup::follow_store"),
    ("grpc", "rollcall_api::grpc"),
    ("http", "rollcall_api::http"),
    ("http::configuration", "rollcall_api::http::configs"),
    ("listen", "rollcall_net::listen"),
    ("log_escaping", "rollcall_platform::log::escaping"),
    ("member_discovery", "rollcall_peer::discovery::member_list"),
    ("node_reports", "rollcall_runtime::node_reports"),
    ("peer", "rollcall_peer"),
    (
        "peer::forward_transport",
        "rollcall_peer::requests::forwarded_writes",
    ),
    ("peer::inbound_links", "rollcall_peer::link::inbound"),
    (
        "peer::listed_members_only",
        "rollcall_peer::port::listed_members_only",
    ),
    ("peer::outbound_links", "rollcall_peer::link::outbound"),
    ("peer::own_address", "rollcall_peer::discovery::own_address"),
    ("peer::serve", "rollcall_peer::port::serve"),
    ("persistent", "rollcall_app::naming::persistent_instances"),
    ("replicated_store", "rollcall_peer::raft::replicated_store"),
    ("sockets", "rollcall_net::sockets"),
    ("task_wait", "rollcall_runtime::task_wait"),
    ("tls", "rollcall_net::tls"),
    ("tls::renewal", "rollcall_net::tls::reload"),
    ("udp", "rollcall_runtime::udp_push"),
    ("unusable_addresses", "rollcall_runtime::unusable_addresses"),
    ("users", "rollcall_app::auth"),
];

/// The same for `rollcall_app`.
const MOVED_FROM_APP: [(&str, &str); 9] = [
    ("bridge", "rollcall_bridge"),
    ("follow_store", "rollcall_app::startup::follow_store"),
    ("history_eviction", "rollcall_app::configs::history_eviction"),
    ("member_questions", "rollcall_app::request::member_questions"),
    ("mirror", "rollcall_bridge::mirror"),
    ("operator_retention", "rollcall_app::startup::operator_retention"),
    (
        "persistent_instances",
        "rollcall_app::naming::persistent_instances",
    ),
    ("site_polls", "rollcall_app::sites::polls"),
    ("store_gate", "rollcall_app::startup::store_gate"),
];

/// Adds the present targets of each directive that names a former one. Directives with present names count more.
pub fn with_present_targets(filter: &str) -> String {
    let directives = filter
        .split(',')
        .map(|directive| directive.split_at(directive.find(['=', '[']).unwrap_or(directive.len())));
    let mut directives: Vec<_> = directives.collect();
    // Of two directives for one target the later counts, and that must be the narrower one.
    directives.sort_by_key(|(target, _)| target.len());
    let added = directives.iter().flat_map(|(target, rest)| {
        present(target)
            .into_iter()
            .map(move |target| format!("{target}{rest},"))
    });
    added.collect::<String>() + filter
}

fn present(former: &str) -> Vec<String> {
    let (name, module) = former.split_once("::").unwrap_or((former, ""));
    let moved: &[_] = match name {
        PROGRAM if module.is_empty() => return CRATES.map(String::from).into(),
        PROGRAM => &MOVED,
        "rollcall_app" => &MOVED_FROM_APP,
        _ => return Vec::new(),
    };
    // A directive covers all targets that begin with its text. Naming those again would overrule a directive for their folder.
    let covered = moved
        .iter()
        .filter(|(from, to)| from.starts_with(module) && !to.starts_with(former))
        .map(|(_, to)| (*to).to_owned());
    let inside = moved.iter().rev().find_map(|(from, to)| {
        Some(format!(
            "{to}::{}",
            module.strip_prefix(from)?.strip_prefix("::")?
        ))
    });
    covered.chain(inside).collect()
}

#[cfg(test)]
mod tests {
    use tracing::Level;
    use tracing_subscriber::filter::Targets;

    use super::*;

    fn shows(filter: &str, target: &str) -> bool {
        let targets: Targets = with_present_targets(filter).parse().unwrap();
        targets.would_enable(target, &Level::DEBUG)
    }

    #[test]
    fn a_former_target_shows_what_it_showed() {
        for (filter, shown, hidden) in [
            (
                "info,rollcall_server=debug",
                "rollcall_api::grpc::unary",
                "rollcall_consensus::store",
            ),
            (
                "info,rollcall_server::peer=debug",
                "rollcall_peer::probe",
                "rollcall_api::grpc",
            ),
            (
                "info,rollcall_server::peer::inbound_links=debug",
                "rollcall_peer::link::inbound",
                "rollcall_peer::link::outbound",
            ),
            (
                "info,rollcall_server::grpc::unary=debug",
                "rollcall_api::grpc::unary",
                "rollcall_api::grpc::bi_stream",
            ),
            (
                "rollcall_server::udp=warn,rollcall_server=debug",
                "rollcall_runtime::executor",
                "rollcall_runtime::udp_push",
            ),
            (
                "rollcall_peer=warn,rollcall_server=debug",
                "rollcall_server::process",
                "rollcall_peer::probe",
            ),
            (
                "info,rollcall_app=debug",
                "rollcall_bridge::copier",
                "rollcall_api::grpc",
            ),
            (
                "info,rollcall_app::mirror::link=debug",
                "rollcall_bridge::mirror::link",
                "rollcall_bridge::link",
            ),
            (
                "info,rollcall_app::site_polls::polling=debug",
                "rollcall_app::sites::polls::polling",
                "rollcall_app::sites::polls::files",
            ),
            (
                "rollcall_app=debug,rollcall_app::startup=warn",
                "rollcall_app::request::member_questions",
                "rollcall_app::startup::store_gate",
            ),
        ] {
            assert!(shows(filter, shown) && !shows(filter, hidden), "{filter}");
        }
    }

    #[test]
    fn the_program_stands_for_each_crate_that_logs() {
        let crates = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        for folder in crates.read_dir().unwrap().map(Result::unwrap) {
            let manifest = std::fs::read_to_string(folder.path().join("Cargo.toml")).unwrap_or_default();
            let name = folder.file_name().to_string_lossy().replace('-', "_");
            if manifest.contains("\ntracing") && !["consensus", "client"].contains(&name.as_str()) {
                assert!(
                    shows("rollcall_server=debug", &format!("rollcall_{name}")),
                    "{name}"
                );
            }
        }
    }

    #[test]
    fn each_moved_module_exists() {
        let crates = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        for (_, target) in MOVED.into_iter().chain(MOVED_FROM_APP) {
            let (name, module) = target.split_once("::").unwrap_or((target, "lib"));
            let path = crates
                .join(&name["rollcall_".len()..])
                .join("src")
                .join(module.replace("::", "/"));
            assert!(path.is_dir() || path.with_extension("rs").is_file(), "{target}");
        }
    }
}
