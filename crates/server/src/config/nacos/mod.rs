//! Takes over the settings of a Nacos server, so that its manifests work unchanged.
//!
//! `nacos_home` switches this on. The settings come from the environment variables of the Nacos images, and from the
//! files `conf/application.properties`, `init.d/custom.properties` and `conf/cluster.conf` below that directory. All
//! settings of Rollcall count more.
//!
//! | file | contents |
//! |---|---|
//! | `table.rs` | each setting of Nacos, and its effect here |
//! | `properties.rs` | the form of `application.properties` |
//! | `tls.rs` | the settings of TLS |
//! | `own_address.rs` | finds this node in the list of members |

pub mod own_address;
pub mod properties;
pub mod table;
mod tls;

use std::collections::BTreeMap;
use std::path::Path;

use self::own_address::Machine;
use self::table::{Effect, PodPart, Row};
use super::ConfigError;
use super::cluster_conf::{self, Entry};
use super::cluster_secret;
use super::defaults_and_checks::DEFAULT_PORT;
use super::keys::Setting;
use crate::log_times;
use crate::users::tokens::TokenKey;

/// Files with properties, below the home directory. A later one counts more.
const PROPERTY_FILES: [&str; 2] = ["conf/application.properties", "init.d/custom.properties"];
/// File with the members, below the home directory.
const MEMBER_FILE: &str = "conf/cluster.conf";
/// Directory for data, below the home directory. It lies in the volume that manifests for Nacos have. The data of
/// Nacos in this volume stay as they are.
const DATA_DIR: &str = "data/rollcall";
/// Names of the data of Nacos in its volume.
const OLD_DATA: [&str; 3] = ["loader", "naming", "protocol"];
/// Names of the data of Nacos in its volume that show that it had configurations, or may have had them.
const OLD_CONFIGURATIONS: [&str; 3] = ["config-data", "derby-data", "tenant-config-data"];
/// Values of the platform of a database that stand for none.
const NO_DATABASE: [&str; 4] = ["derby", "embedded", "empty", "none"];
/// Source of the settings that every Nacos image has. Nobody has asked for them.
pub const IMAGE_DEFAULT: &str = "the default of Nacos images";

const AWAITS_IMPORT: &str = "awaits_import";

const CLUSTER_WITHOUT_MEMBERS: &str =
    "is cluster, but no member is listed. Set NACOS_SERVERS to all members, or set the mode to standalone";
const UNKNOWN_MODE_WITHOUT_MEMBERS: &str = "is no mode, and no member is listed. Set the mode to standalone for a single node, or set NACOS_SERVERS to all \
     members of the cluster";
const NEITHER_MODE_NOR_MEMBERS: &str = "is not set, and no member is listed. Set it to standalone for a single node, or set NACOS_SERVERS to all members of \
     the cluster";

/// The settings of a Nacos server, as settings of Rollcall.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TakenOver {
    /// The settings.
    pub settings: Vec<Setting>,
    /// What the log has to say about settings without an effect.
    pub notes: Vec<String>,
    /// The error for a node that should have members, unless a setting of Rollcall names them.
    pub lacks_members: Option<ConfigError>,
}

/// A setting of Nacos with its value.
#[derive(Clone, Debug)]
struct Given {
    row: &'static Row,
    name: String,
    text: String,
    source_name: String,
    /// True when this value replaces an earlier one. Other values must agree with it.
    replaces: bool,
}

impl Given {
    fn error(&self, rule: impl Into<String>) -> ConfigError {
        ConfigError::new(&self.name, &self.source_name, rule)
    }

    /// True when both values mean the same.
    fn agrees_with(&self, other: &Given) -> bool {
        match self.row.effect {
            Effect::Members => members(&self.text) == members(&other.text),
            Effect::Mode => is_standalone(&self.text) == is_standalone(&other.text),
            _ => self.text == other.text,
        }
    }
}

/// Reads the settings below `home` and in `variables`.
///
/// # Errors
/// A file that cannot be read, a setting that asks for something that is not there, or settings that contradict each
/// other.
pub fn read(
    home: &Path,
    variables: &BTreeMap<String, String>,
    machine: &Machine,
) -> Result<TakenOver, ConfigError> {
    let mut taken_over = TakenOver::default();
    let given = strongest(all(home, variables)?, &mut taken_over.notes)?;
    let data_dir = home.join(DATA_DIR);
    for (key, text) in [
        ("bind", "0.0.0.0"),
        ("console_port", "8080"),
        ("data_dir", &data_dir.to_string_lossy()),
        ("trust_listed_members", "true"),
    ] {
        taken_over.set(key, text, IMAGE_DEFAULT);
    }
    if let Some(file) = machine.time_zone_file {
        taken_over.take_time_zone(file, file, &format!("file {file}"));
    }
    for given in &given {
        taken_over.take(given)?;
    }
    taken_over.take_members(home, &given, machine)?;
    tls::take(&mut taken_over, home, &given);
    taken_over.notes.extend(without_effect(&given));
    taken_over.take_old_data(&home.join("data"));
    Ok(taken_over)
}

impl TakenOver {
    fn set(&mut self, key: &str, text: &str, source_name: &str) {
        self.settings.push(Setting {
            key: key.to_owned(),
            text: text.to_owned(),
            source_name: source_name.to_owned(),
        });
    }

    /// Takes over one setting, unless it is about the members.
    fn take(&mut self, given: &Given) -> Result<(), ConfigError> {
        match given.row.effect {
            Effect::Secret => match cluster_secret::weakness(&given.text) {
                None => self.set("cluster_secret", &given.text, &given.source_name),
                Some(weakness) => {
                    let note = format!(
                        "{} has no effect here. As a cluster secret it {weakness}",
                        given.name
                    );
                    self.notes.push(note);
                }
            },
            Effect::Login(key) => self.set(key, &given.text.to_ascii_lowercase(), &given.source_name),
            Effect::TokenLife => self.set("token_life", &format!("{}s", given.text), &given.source_name),
            Effect::TokenKey => match TokenKey::read(&given.text) {
                Ok(_) => self.set("token_keys", &given.text, &given.source_name),
                // Many manifests have a sample key. Clients need no certain key, so the cluster makes its own.
                Err(rule) => self
                    .notes
                    .push(format!("{} is not used: the key {rule}", given.name)),
            },
            Effect::Sets(key) => self.set(key, &given.text, &given.source_name),
            Effect::Database if !NO_DATABASE.contains(&given.text.as_str()) => {
                self.await_import(&given.source_name);
            }
            Effect::TimeZone => self.take_time_zone(&given.text, &given.name, &given.source_name),
            Effect::RefusesTrue(rule) if given.text.eq_ignore_ascii_case("true") => {
                return Err(given.error(rule));
            }
            Effect::OneOf(accepted, rule)
                if !accepted.iter().any(|one| given.text.eq_ignore_ascii_case(one)) =>
            {
                return Err(given.error(format!("{:?} is not possible: {rule}", given.text)));
            }
            _ => {}
        }
        Ok(())
    }

    /// Takes over the time zone of the log. Nacos starts with any text, so a wrong one stops nobody here.
    fn take_time_zone(&mut self, text: &str, name: &str, source_name: &str) {
        match log_times::time_zone(text) {
            Ok(_) => self.set("time_zone", text, source_name),
            Err(rule) => self.notes.push(format!("{name} has no effect: {rule}")),
        }
    }

    /// Clients must not hear that a configuration does not exist while it is only on the former server.
    fn await_import(&mut self, source_name: &str) {
        if !self.settings.iter().any(|setting| setting.key == AWAITS_IMPORT) {
            self.set(AWAITS_IMPORT, "true", source_name);
            self.notes.push(format!(
                "the former server may have configurations, as {source_name} shows. Until `rollcall config import` or \
                 `rollcall config complete`, clients get an error for those that are not here"
            ));
        }
    }

    /// Takes into account that there are data of Nacos in the directory `data`.
    fn take_old_data(&mut self, data: &Path) {
        let entries = std::fs::read_dir(data).into_iter().flatten().flatten();
        let names = entries.map(|entry| entry.file_name().to_string_lossy().into_owned());
        let (mut names, dir): (Vec<_>, _) = (names.collect(), data.display());
        if names
            .iter()
            .any(|name| OLD_CONFIGURATIONS.contains(&name.as_str()))
        {
            self.await_import(&format!("directory {dir}"));
        }
        names.retain(|name| {
            [&OLD_DATA[..], &OLD_CONFIGURATIONS]
                .concat()
                .contains(&name.as_str())
        });
        names.sort();
        if !names.is_empty() {
            let names = names.join(", ");
            self.notes.push(format!(
                "data of Nacos in {dir} stay as they are, and are not used: {names}"
            ));
        }
    }

    /// Takes over the list of members, and finds this node in it.
    fn take_members(&mut self, home: &Path, given: &[Given], machine: &Machine) -> Result<(), ConfigError> {
        let find = |effect: Effect| given.iter().find(|given| given.row.effect == effect);
        // The rule of the key refuses what is no port.
        let port =
            find(Effect::Sets("port")).map_or(DEFAULT_PORT, |given| given.text.parse().unwrap_or_default());
        let own_host = find(Effect::OwnHost);
        let mode = find(Effect::Mode);
        let Some(list) = member_list(home, given, &machine.host_name)? else {
            if let Some(host) = own_host {
                self.set("advertise", &host.text, &host.source_name);
            }
            self.lacks_members = match mode {
                Some(mode) if is_standalone(&mode.text) => None,
                Some(mode) if is_cluster(&mode.text) => Some(mode.error(CLUSTER_WITHOUT_MEMBERS)),
                Some(mode) => Some(mode.error(format!("{:?} {UNKNOWN_MODE_WITHOUT_MEMBERS}", mode.text))),
                None => Some(ConfigError::new("MODE", "default", NEITHER_MODE_NOR_MEMBERS)),
            };
            return Ok(());
        };
        let n_members = list.entries.len();
        if let Some(mode) = mode.filter(|mode| is_standalone(&mode.text) && n_members > 1) {
            return Err(mode.error(format!(
                "is standalone, but {} lists {n_members} members. Set it to cluster, or remove {}",
                list.name, list.name
            )));
        }
        let own_host = own_host.map(|given| given.text.as_str());
        let own = own_address::find(&list.entries, own_host, port, machine)
            .map_err(|rule| ConfigError::new(&list.name, &list.source_name, rule))?;
        let source_name = format!("found in the members, {}", list.source_name);
        self.set("advertise", &own, &source_name);
        self.set(list.key, &list.text, &list.source_name);
        Ok(())
    }
}

/// All known settings that are not blank, the weakest first: variables of the images, files, and properties in variables.
fn all(home: &Path, variables: &BTreeMap<String, String>) -> Result<Vec<Given>, ConfigError> {
    let mut found = Vec::new();
    let mut add = |row: Option<&'static Row>, name: &str, text: &str, source_name: String, replaces| {
        if let Some(row) = row.filter(|_| !text.trim().is_empty()) {
            let (name, text) = (name.to_owned(), text.trim().to_owned());
            found.push(Given {
                row,
                name,
                text,
                source_name,
                replaces,
            });
        }
    };
    for (name, text) in variables {
        // Kubernetes sets variables such as `NACOS_SERVER_PORT=tcp://10.0.0.1:8848` for a service `nacos-server`.
        if !text.contains("://") || text.starts_with("file:") {
            add(
                Row::of_variable(name),
                name,
                text,
                format!("environment variable {name}"),
                false,
            );
        }
    }
    let mut given = Vec::new();
    for file in PROPERTY_FILES {
        let path = home.join(file);
        let pairs =
            properties::read(&path).map_err(|rule| ConfigError::new(file, path.to_string_lossy(), rule))?;
        given.extend(
            pairs
                .into_iter()
                .map(|pair| (format!("file {}", path.display()), pair)),
        );
    }
    given.extend(
        properties::in_variables(variables)
            .map(|(name, pair)| (format!("environment variable {name}"), pair)),
    );
    let values = given
        .iter()
        .map(|(_, pair)| pair.clone())
        .chain(variables.clone())
        .collect();
    for (source_name, (key, text)) in given {
        add(
            Row::of_property(&key),
            &key,
            &properties::fill_in(&text, &values),
            source_name,
            true,
        );
    }
    Ok(found)
}

/// Keeps one value for each effect. A later property counts more. Two variables of the images for one thing must agree.
fn strongest(all: Vec<Given>, notes: &mut Vec<String>) -> Result<Vec<Given>, ConfigError> {
    let mut kept: Vec<Given> = Vec::new();
    for given in all {
        let is_one_thing = !matches!(
            given.row.effect,
            Effect::Nothing(_) | Effect::Database | Effect::Tls
        );
        let other = kept.iter_mut().find(|kept| {
            is_one_thing && kept.row.effect == given.row.effect && std::ptr::eq(kept.row, given.row)
        });
        let Some(other) = other else {
            kept.push(given);
            continue;
        };
        if !other.agrees_with(&given) {
            if !given.replaces {
                let rule = match given.row.effect {
                    Effect::Secret | Effect::TokenKey => {
                        format!("contradicts {}. Keep one of the two", other.name)
                    }
                    _ => format!(
                        "{:?} contradicts {}, {:?}. Keep one of the two",
                        given.text, other.name, other.text
                    ),
                };
                return Err(given.error(rule));
            }
            notes.push(format!(
                "{} ({}) counts more than {} ({})",
                given.name, given.source_name, other.name, other.source_name
            ));
        }
        *other = given;
    }
    Ok(kept)
}

/// The list of members, with the key that takes it over.
struct MemberList {
    key: &'static str,
    /// Name of the setting of Nacos.
    name: String,
    text: String,
    source_name: String,
    entries: Vec<Entry>,
}

fn member_list(home: &Path, given: &[Given], host_name: &str) -> Result<Option<MemberList>, ConfigError> {
    let path = home.join(MEMBER_FILE);
    if path.exists() {
        let path = path.to_string_lossy().into_owned();
        let source_name = format!("file {path}");
        let text =
            cluster_conf::read(&path).map_err(|rule| ConfigError::new(MEMBER_FILE, &source_name, rule))?;
        let entries = cluster_conf::parse(&text);
        // Images of Nacos have such a file with comments only.
        if !entries.is_empty() {
            return Ok(Some(MemberList {
                key: "member_file",
                name: MEMBER_FILE.to_owned(),
                text: path,
                source_name,
                entries,
            }));
        }
    }
    if let Some(given) = given.iter().find(|given| given.row.effect == Effect::Members) {
        let text = members(&given.text).join(",");
        return Ok(Some(MemberList {
            key: "members",
            name: given.name.clone(),
            entries: cluster_conf::parse(&text),
            text,
            source_name: given.source_name.clone(),
        }));
    }
    pods(given, host_name)
}

/// The pods of a StatefulSet, by their stable names.
fn pods(given: &[Given], host_name: &str) -> Result<Option<MemberList>, ConfigError> {
    let find = |part| given.iter().find(|given| given.row.effect == Effect::Pods(part));
    let (Some(service), Some(replicas)) = (find(PodPart::Service), find(PodPart::Replicas)) else {
        return Ok(None);
    };
    let number = super::values::number(&replicas.text, 1, rollcall_distro::MAX_MEMBERS as u64);
    let number = number.map_err(|rule| replicas.error(rule))?;
    let namespace = find(PodPart::Namespace).map_or("default", |given| &given.text);
    let domain = find(PodPart::Domain).map_or("cluster.local", |given| &given.text);
    // Pods of a StatefulSet have the name of the set and a number.
    let Some((set, _)) = host_name.rsplit_once('-') else {
        let rule =
            format!("the host name {host_name:?} is not the name of a pod of a StatefulSet, such as nacos-0");
        return Err(replicas.error(rule));
    };
    let names: Vec<_> = (0..number)
        .map(|at| format!("{set}-{at}.{}.{namespace}.svc.{domain}", service.text))
        .collect();
    let text = names.join(",");
    Ok(Some(MemberList {
        key: "members",
        name: replicas.name.clone(),
        entries: cluster_conf::parse(&text),
        text,
        source_name: replicas.source_name.clone(),
    }))
}

/// The members in a text, separated by blanks or commas, without parameters such as `?raft_port=7848`.
fn members(text: &str) -> Vec<&str> {
    text.split(|c: char| c.is_whitespace() || c == ',')
        .map(|entry| entry.split('?').next().unwrap_or_default())
        .filter(|entry| !entry.is_empty())
        .collect()
}

fn is_standalone(text: &str) -> bool {
    text.eq_ignore_ascii_case("standalone") || text.eq_ignore_ascii_case("true")
}

fn is_cluster(text: &str) -> bool {
    text.eq_ignore_ascii_case("cluster") || text.eq_ignore_ascii_case("false")
}

/// One line for each reason why settings have no effect.
fn without_effect(given: &[Given]) -> Vec<String> {
    let mut by_reason: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for given in given {
        if let Effect::Nothing(reason) = given.row.effect {
            by_reason.entry(reason).or_default().push(&given.name);
        }
    }
    by_reason
        .into_iter()
        .map(|(reason, names)| format!("settings without an effect here: {} ({reason})", names.join(", ")))
        .collect()
}

#[cfg(test)]
mod tests;
