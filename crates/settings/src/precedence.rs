//! Loads the settings from all sources. A later source wins: defaults, the settings of a Nacos server, the TOML file, the
//! environment, flags.

use std::collections::BTreeMap;
use std::path::Path;

use crate::config::Config;
use crate::draft::{Draft, MEMBER_SOURCES};
use crate::error::ConfigError;
use crate::flags::Flags;
use crate::nacos;
use crate::nacos::own_address::{self, Machine};
use crate::setting::Setting;
use crate::{defaults_and_checks, environment, file};

/// What the settings are read for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A node starts, and may wait for its record in DNS.
    Start,
    /// All is checked as for a start, without waiting.
    Check,
    /// A command asks a node, and does not look for the members.
    Command,
}

impl Config {
    /// Reads the settings from all sources.
    ///
    /// # Errors
    /// The first setting that is refused.
    pub fn load(
        flags: &Flags,
        environment: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Self, ConfigError> {
        Config::checked(given(flags, environment)?)
    }

    /// As [`Config::load`], for a node that is about to start. Waits up to a minute for its own address in `member_dns`.
    ///
    /// # Errors
    /// The first setting that is refused.
    pub fn load_for_start(
        flags: &Flags,
        environment: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Self, ConfigError> {
        Config::checked(read(flags, environment.into_iter().collect(), Purpose::Start)?)
    }

    fn checked((draft, mut notes): (Draft, Vec<String>)) -> Result<Self, ConfigError> {
        let config = defaults_and_checks::config(draft)?;
        notes.extend(config.notes);
        Ok(Config { notes, ..config })
    }

    /// The same settings with this port in place of the port 0, and all that follows from it.
    ///
    /// # Errors
    /// The port does not fit the other settings.
    pub fn on_port(&self, port: u16) -> Result<Self, ConfigError> {
        let Some(draft) = &self.awaits_port else {
            return Ok(self.clone());
        };
        let mut draft = Draft::clone(draft);
        draft.values.ports.port = port;
        let config = defaults_and_checks::config(draft)?;
        Ok(Config {
            notes: self.notes.clone(),
            ..config
        })
    }
}

/// The home directory of a Nacos server, if its settings are taken over.
fn nacos_home<'a>(
    flags: &'a Flags,
    environment: &'a environment::Environment,
) -> Result<Option<&'a Path>, ConfigError> {
    let (home, source_name) = match (&flags.nacos_home, &environment.nacos_home) {
        (Some(home), _) => (home, "flag --nacos-home"),
        (None, Some(home)) => (home, "environment variable ROLLCALL_NACOS_HOME"),
        (None, None) => return Ok(None),
    };
    let path = Path::new(home);
    if path.is_dir() {
        return Ok(Some(path));
    }
    let rule = format!("{home:?} is no directory, want the home directory of a Nacos server");
    Err(ConfigError::new("nacos_home", source_name, rule))
}

/// The given settings of all sources, and notes for the log.
pub fn given(
    flags: &Flags,
    environment: impl IntoIterator<Item = (String, String)>,
) -> Result<(Draft, Vec<String>), ConfigError> {
    read(flags, environment.into_iter().collect(), Purpose::Check)
}

pub(crate) fn read(
    flags: &Flags,
    variables: BTreeMap<String, String>,
    purpose: Purpose,
) -> Result<(Draft, Vec<String>), ConfigError> {
    let environment = environment::settings(&variables)?;
    let mut draft = Draft::defaults()?;
    let mut notes = Vec::new();
    let (mut nacos_secret, mut lacks_members, machine) = (None, None, Machine::this());
    let mut own = match flags.config.as_ref().or(environment.config.as_ref()) {
        Some(path) => file::read(path)?,
        None => Vec::new(),
    };
    own.extend(environment.settings.iter().chain(&flags.settings).cloned());
    if let Some(home) = nacos_home(flags, &environment)? {
        draft.has_nacos_home = true;
        let needs_members = purpose != Purpose::Command;
        let mut taken_over = nacos::read(home, &variables, &machine, needs_members)?;
        let names_members = |setting: &Setting| MEMBER_SOURCES.contains(&setting.key.as_str());
        if own.iter().any(names_members) {
            taken_over.settings.retain(|setting| !names_members(setting));
        }
        if own.iter().any(|setting| setting.key == "override_life") {
            taken_over
                .settings
                .retain(|setting| setting.key != "nacos_override_life");
        }
        for setting in &taken_over.settings {
            draft.set(setting)?;
        }
        draft.has_nacos_database = taken_over.has_database;
        draft.may_be_nacos_3 = taken_over.has_token_key && !own.iter().any(|setting| setting.key == "auth");
        nacos_secret = { taken_over.settings.into_iter() }.find(|setting| setting.key == "cluster_secret");
        (notes, lacks_members) = (taken_over.notes, taken_over.lacks_members);
    }
    for setting in &own {
        draft.set(setting)?;
    }
    if let Some(error) = lacks_members.filter(|_| !draft.has_members()) {
        return Err(error);
    }
    let machine = match purpose {
        Purpose::Start => machine.for_start(),
        Purpose::Check => machine,
        Purpose::Command => return Ok((draft, notes)),
    };
    if let Some(own) = own_address::in_dns(&draft, &machine)? {
        draft.set(&own)?;
    }
    draft.has_nacos_secret =
        nacos_secret.is_some_and(|setting| setting.source_name == draft.source("cluster_secret"));
    Ok((draft, notes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_home_of_a_nacos_server_must_exist() {
        let home = tempfile::tempdir().unwrap();
        let missing = home.path().join("missing");
        let flags = |home: &Path| Flags {
            nacos_home: Some(home.to_string_lossy().into_owned()),
            ..Flags::default()
        };
        let variables =
            [("MODE", "standalone"), ("ROLLCALL_AUTH", "off")].map(|(name, text)| (name.into(), text.into()));
        let error = Config::load(&flags(&missing), variables.clone()).unwrap_err();
        assert_eq!(
            error.to_string(),
            format!(
                "nacos_home (flag --nacos-home): {missing:?} is no directory, want the home directory of a Nacos server"
            )
        );
        assert!(!missing.exists());
        assert!(Config::load(&flags(home.path()), variables).is_ok());
    }
}
