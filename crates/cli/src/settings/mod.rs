//! `rollcall settings`: lists the settings with which a node runs, and the source of each.

mod start_files;

use std::fmt::Write;

use clap::Command;
use rollcall_platform::printable::Printable;
use rollcall_settings::flags::Flags;
use rollcall_settings::keys::{KEYS, is_secret};
use rollcall_settings::{Config, ConfigError, defaults_and_checks};

use crate::common_flags::with_settings;

/// Describes the command.
pub(crate) fn describe() -> Command {
    with_settings(Command::new("settings").about(
        "Prints each setting with which a node would run, and where the setting comes from. Takes the same flags, \
         checks the files that they name, and writes nothing. Exit code: 64 for wrong settings",
    ))
}

/// Lists all settings in the form of a settings file. Comments name the sources. Defaults that are no value, such as
/// `none`, stand in comments.
///
/// # Errors
/// The first setting that is refused, or that names a file with which a node would not start.
pub(crate) fn list(
    flags: &Flags,
    environment: impl IntoIterator<Item = (String, String)>,
) -> Result<String, ConfigError> {
    let (draft, notes) = rollcall_settings::given(flags, environment)?;
    let config = defaults_and_checks::config(draft.clone())?;
    start_files::check(&config).map_err(|(key, rule)| ConfigError::new(key, draft.source(key), rule))?;
    let mut list = String::new();
    for note in notes {
        let _ = writeln!(list, "# {}", Printable(note));
    }
    for key in KEYS {
        let source = Printable(draft.source(key.name));
        let given = draft.given(key.name).map(|given| given.text.trim().to_owned());
        let _ = match given.or_else(|| derived(key.name, &config)) {
            Some(_) if is_secret(key.name) => {
                writeln!(list, "# {} is set  # {source}", key.name)
            }
            Some(text) => writeln!(list, "{} = {}  # {source}", key.name, toml::Value::String(text)),
            None if key.default.starts_with(|c: char| c.is_ascii_digit()) || key.default.starts_with('/') => {
                let default = toml::Value::String(key.default.to_owned());
                writeln!(list, "{} = {default}  # {source}", key.name)
            }
            None => writeln!(list, "# {}: {}  # {source}", key.name, key.default),
        };
    }
    Ok(list)
}

/// The value of a key whose default depends on other settings or on the machine.
fn derived(key: &str, config: &Config) -> Option<String> {
    match key {
        "grpc_port" | "peer_port" | "advertise" if config.port == 0 => None,
        "grpc_port" => Some(config.grpc_port.to_string()),
        "peer_port" => Some(config.peer_port.to_string()),
        "advertise" => Some(config.member_rules.advertise.to_string()),
        "worker_threads" => Some(config.worker_threads.to_string()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_setting_is_listed_with_its_source_and_no_secret_is_shown() {
        let variables = [
            ("ROLLCALL_PORT", "8850"),
            ("ROLLCALL_CLUSTER_SECRET", "a long secret of the cluster"),
        ];
        let variables = variables.map(|(name, text)| (name.to_owned(), text.to_owned()));
        let list = list(&Flags::default(), variables).unwrap();
        for line in [
            "port = \"8850\"  # environment variable ROLLCALL_PORT",
            "grpc_port = \"9850\"  # default",
            "advertise = \"127.0.0.1:8850\"  # default",
            "gate_limit = \"20s\"  # default",
            "# members: none  # default",
            "# cluster_secret is set  # environment variable ROLLCALL_CLUSTER_SECRET",
        ] {
            assert!(list.lines().any(|found| found == line), "{line}\n{list}");
        }
        assert!(!list.contains("a long secret"));
        // The list can be used as a settings file.
        let table: toml::Table = list.parse().unwrap();
        assert_eq!(table.get("port").and_then(toml::Value::as_str), Some("8850"));
    }
}
