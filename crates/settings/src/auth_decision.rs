//! Refuses to serve other machines until the operator has said whether callers log in.
//!
//! A node that started and then refused callers would pass its probes, so a deployment would replace working nodes by it. A node
//! that does not start stops the deployment, while the other nodes serve.

use crate::config::Config;
use crate::data_dir_names::FileNames;
use crate::draft::Draft;
use crate::error::ConfigError;
use rollcall_node::Login;

const CHOICES: &str = "Write one of these lines into the settings of each node, or set ROLLCALL_AUTH:
  auth = \"on\"     callers must log in
  auth = \"off\"    an open registry: whoever reaches it may read and change all instances and configurations";

const WITH_DATA: &str = "This node has data. `off` keeps today's behaviour. `on` must go through `warn`, or it locks running \
    applications out: see docs/operate/users.md";

const AS_NACOS_3: &str = "To close only what Nacos 3 closes, set NACOS_AUTH_ENABLE=false, NACOS_AUTH_ADMIN_ENABLE=true and \
    NACOS_AUTH_CONSOLE_ENABLE=true instead. These calls of SDKs then need a login: Go's SearchConfig, which Higress uses; Java's \
    NamingMaintainService; and in Python 1.x get_configs, get_naming_instance and modify_naming_instance";

/// Checks that somebody has decided, if other machines reach the node.
///
/// # Errors
/// Nobody has. The message gives the lines to choose from.
pub(crate) fn check(draft: &Draft, config: &Config) -> Result<(), ConfigError> {
    let has_switches = ["auth_admin_api", "auth_console_api"].map(|key| draft.given(key).is_some());
    // Nacos 3 closes both by default. Nacos 2 has the same settings, and leaves all open.
    let is_ambiguous = draft.may_be_nacos_3 && config.node.login != Login::On && has_switches != [true; 2];
    let bind = config.bind;
    let reason = match draft.access.auth {
        _ if bind.is_loopback() => return Ok(()),
        None => format!("is required, since other machines can reach this node (bind is {bind})"),
        Some(_) if is_ambiguous => {
            "does not say enough: beside a key for tokens, Nacos 3 would still ask for a login at its console and its admin API, \
             and Nacos 2 would not"
                .into()
        }
        Some(_) => return Ok(()),
    };
    let further = [(is_ambiguous, AS_NACOS_3), (has_data(config), WITH_DATA)];
    let further = further.map(|(applies, text)| {
        if applies {
            format!("\n{text}")
        } else {
            String::new()
        }
    });
    Err(draft.error("auth", format!("{reason}. {CHOICES}{}", further.concat())))
}

fn has_data(config: &Config) -> bool {
    config.data_dir.as_deref().is_some_and(|dir| {
        let names = FileNames::new(dir, config.address(config.port)).advertised_as(&config.node.self_address);
        names.operator_data().exists() || names.replicated_store().exists()
    })
}

#[cfg(test)]
mod tests {
    use crate::config::Config;
    use crate::flags::Flags;

    /// The refusal of these variables, which is empty if a node would start.
    fn refusal(variables: &[(&str, &str)]) -> String {
        let variables = variables
            .iter()
            .map(|(name, text)| ((*name).into(), (*text).into()));
        let loaded = Config::load(&Flags::default(), variables);
        loaded.err().map(|error| error.to_string()).unwrap_or_default()
    }

    fn refusal_in_image(variables: &[(&str, &str)]) -> String {
        let home = tempfile::tempdir().unwrap();
        let image = [
            ("ROLLCALL_NACOS_HOME", home.path().to_str().unwrap()),
            ("MODE", "standalone"),
        ];
        refusal(&[&image, variables].concat())
    }

    #[test]
    fn only_a_node_on_loopback_starts_without_a_decision() {
        for bind in ["127.0.0.1", "127.8.0.1", "::1"] {
            assert_eq!(refusal(&[("ROLLCALL_BIND", bind)]), "");
        }
        for bind in ["0.0.0.0", "::", "10.0.0.1"] {
            let text = refusal(&[("ROLLCALL_BIND", bind)]);
            assert!(text.starts_with("auth (default): is required"), "{text}");
            assert!(
                text.contains("auth = \"on\"") && text.contains("auth = \"off\""),
                "{text}"
            );
            assert!(!text.contains("warn") && !text.contains("NACOS"), "{text}");
            for choice in ["on", "off", "warn"] {
                assert_eq!(refusal(&[("ROLLCALL_BIND", bind), ("ROLLCALL_AUTH", choice)]), "");
            }
        }
    }

    #[test]
    fn the_switch_of_nacos_decides_with_either_value() {
        assert!(refusal_in_image(&[]).contains("is required"));
        assert!(refusal_in_image(&[("NACOS_AUTH_ENABLE", "")]).contains("is required"));
        assert_eq!(refusal_in_image(&[("NACOS_AUTH_ENABLE", "false")]), "");
        assert_eq!(refusal_in_image(&[("NACOS_AUTH_ENABLE", "true")]), "");
    }

    #[test]
    fn settings_that_nacos_2_and_3_read_differently_need_a_further_decision() {
        let key = (
            "NACOS_AUTH_TOKEN",
            "dGhpcyBrZXkgaGFzIG1vcmUgdGhhbiB0aGlydHktdHdvIGJ5dGVz",
        );
        let (open, admin) = (
            ("NACOS_AUTH_ENABLE", "false"),
            ("NACOS_AUTH_ADMIN_ENABLE", "true"),
        );
        let console = ("NACOS_AUTH_CONSOLE_ENABLE", "false");
        for asked in [
            &[key][..],
            &[key, open],
            &[key, open, admin],
            &[key, open, console],
        ] {
            let text = refusal_in_image(asked);
            assert!(
                text.contains("SearchConfig") && text.contains("auth = \"off\""),
                "{asked:?}: {text}"
            );
        }
        for decided in [
            &[key, open, admin, console][..],
            &[key, ("NACOS_AUTH_ENABLE", "true")],
            &[key, open, ("ROLLCALL_AUTH", "off")],
        ] {
            assert_eq!(refusal_in_image(decided), "", "{decided:?}");
        }
    }
}
