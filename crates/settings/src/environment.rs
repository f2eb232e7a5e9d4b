//! Settings from environment variables.

use std::collections::BTreeMap;
use std::ffi::OsString;

use crate::error::ConfigError;
use crate::keys::{KEYS, PREFIX};
use crate::setting::Setting;

/// The variables that only commands read, without their prefix.
const FOR_COMMANDS: [&str; 6] = ["NAMESPACE", "NODE", "PASSWORD", "PROFILE", "TOKEN", "USER"];

/// The settings in the environment.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Environment {
    /// Path of the settings file.
    pub config: Option<String>,
    /// Home directory of a Nacos server, to take over its settings.
    pub nacos_home: Option<String>,
    /// The keys that are set.
    pub settings: Vec<Setting>,
}

/// Finds the settings among all variables.
///
/// # Errors
/// A variable with the prefix of settings, but without a known key or with a value that is not UTF-8.
pub fn settings(variables: &BTreeMap<String, String>) -> Result<Environment, ConfigError> {
    let mut environment = Environment::default();
    for (variable, text) in variables {
        let Some(name) = variable.strip_prefix(PREFIX) else {
            continue;
        };
        let source_name = format!("environment variable {variable}");
        let error = |rule| Err(ConfigError::new(name.to_lowercase(), &source_name, rule));
        let key = KEYS.iter().find(|key| key.name.to_uppercase() == name);
        let place = match (name, key) {
            ("CONFIG", _) => Some(&mut environment.config),
            ("NACOS_HOME", _) => Some(&mut environment.nacos_home),
            (_, Some(_)) if name.ends_with("PORT") && is_service_link(text) => continue,
            (_, Some(_)) => None,
            (_, None) if FOR_COMMANDS.contains(&name) => continue,
            (_, None) if is_from_orchestrator(name, text) || is_for_tests(name) => continue,
            (_, None) => return error("there is no such key"),
        };
        if text.contains(char::REPLACEMENT_CHARACTER) {
            return error("is not UTF-8");
        }
        match place {
            // Orchestrators cannot remove a variable of an image, only empty it.
            Some(place) => *place = Some(text.clone()).filter(|text| !text.is_empty()),
            None => environment.settings.push(Setting {
                key: name.to_lowercase(),
                text: text.clone(),
                source_name,
            }),
        }
    }
    Ok(environment)
}

/// All variables of this process. Bytes that are not UTF-8 become U+FFFD, which a setting refuses. Leaving such a variable
/// out would make it count as not set.
pub fn of_process() -> impl Iterator<Item = (String, String)> {
    let text = |text: OsString| text.to_string_lossy().into_owned();
    std::env::vars_os().map(move |(name, value)| (text(name), text(value)))
}

/// True for values such as `tcp://10.0.0.1:8848`, which orchestrators set as `NAME_PORT` for each service.
pub(super) fn is_service_link(text: &str) -> bool {
    ["tcp://", "udp://", "sctp://"]
        .iter()
        .any(|scheme| text.starts_with(scheme))
}

/// True for the variables that orchestrators set for a service whose name begins with `rollcall`.
fn is_from_orchestrator(name: &str, text: &str) -> bool {
    let has_number = |(_, rest): (&str, &str)| rest.starts_with(|c: char| c.is_ascii_digit());
    is_service_link(text)
        || name.ends_with("SERVICE_HOST")
        || name.contains("SERVICE_PORT")
        || name.rsplit_once("PORT_").is_some_and(has_number)
}

/// True for the variables that steer the tests of this project.
fn is_for_tests(name: &str) -> bool {
    let first_word = name.split('_').next().unwrap_or_default();
    ["BIN", "FUZZ", "GOLDEN", "RING", "SEED", "SEEDS", "SIM", "TEST"].contains(&first_word)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(variables: &[(&str, &str)]) -> Result<Environment, ConfigError> {
        let variables = variables
            .iter()
            .map(|(name, text)| ((*name).to_owned(), (*text).to_owned()));
        settings(&variables.collect())
    }

    #[test]
    fn only_variables_with_the_prefix_count() {
        let read = read(&[
            ("PATH", "/bin"),
            ("ROLLCALL_GRPC_PORT", "9000"),
            ("ROLLCALL_CONFIG", "/x"),
        ])
        .unwrap_or_default();
        assert_eq!(read.config.as_deref(), Some("/x"));
        assert_eq!(
            read.settings.iter().map(|s| s.key.as_str()).collect::<Vec<_>>(),
            ["grpc_port"]
        );
    }

    #[test]
    fn an_unknown_variable_is_an_error_and_an_orchestrators_is_not() {
        let error = read(&[("ROLLCALL_COLOUR", "red")])
            .err()
            .map(|error| error.to_string());
        assert_eq!(
            error.as_deref(),
            Some("colour (environment variable ROLLCALL_COLOUR): there is no such key")
        );
        for (name, text) in [
            ("ROLLCALL_PORT", "tcp://10.0.0.1:8848"),
            ("ROLLCALL_SERVICE_HOST", "10.0.0.1"),
            ("ROLLCALL_PORT_8848_TCP_ADDR", "10.0.0.1"),
            ("ROLLCALL_WEB_SERVICE_HOST", "10.0.0.1"),
            ("ROLLCALL_BIN", "target/debug/rollcall"),
            ("ROLLCALL_SIM_SEED", "1"),
            ("ROLLCALL_NODE", "10.0.0.1:8848"),
            ("ROLLCALL_NACOS_HOME", ""),
            ("ROLLCALL_CONFIG", ""),
        ] {
            assert_eq!(read(&[(name, text)]), Ok(Environment::default()), "{name}");
        }
    }
}
