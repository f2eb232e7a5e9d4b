//! The arguments that several subcommands have, and how to read arguments.

use clap::builder::ValueHint;
use clap::{Arg, ArgAction, ArgMatches};
use rollcall_settings::flags::Flags;
use rollcall_settings::keys::{KEYS, PREFIX, Setting};

/// The flags that say which nodes a command asks, and as who.
pub(crate) fn connection() -> [Arg; 3] {
    let node = "host:port or URL; several with commas [env: ROLLCALL_NODE]";
    [
        option("node", "url", node).action(ArgAction::Append),
        option(
            "user",
            "name",
            "log in as this user [env: ROLLCALL_USER, ROLLCALL_PASSWORD]",
        ),
        option(
            "profile",
            "name",
            "profile of `rollcall login` [env: ROLLCALL_PROFILE]",
        ),
    ]
}

/// One flag for each source of settings, and for each key.
pub(crate) fn settings() -> impl Iterator<Item = Arg> {
    let config = option(
        "config",
        "path",
        "TOML file with settings. Settings from the environment and from flags count more",
    );
    let nacos_home = option(
        "nacos_home",
        "path",
        "Home directory of a Nacos server. Takes over the settings in its files and in the environment variables of \
         Nacos images. All other settings count more [env: ROLLCALL_NACOS_HOME]",
    );
    let keys = KEYS.iter().map(|key| {
        let help = format!(
            "{} [default: {}] [env: {}]",
            key.help,
            key.default,
            key.variable()
        );
        Arg::new(key.name)
            .long(key.flag())
            .value_name(key.unit)
            .help(help)
            .allow_hyphen_values(true)
    });
    [config, nacos_home].into_iter().chain(keys)
}

/// Reads the flags for settings.
pub(crate) fn flags(arguments: &ArgMatches) -> Flags {
    let settings = KEYS.iter().filter_map(|key| {
        Some(Setting {
            key: key.name.to_owned(),
            text: text(arguments, key.name)?,
            source_name: format!("flag --{}", key.flag()),
        })
    });
    Flags {
        config: text(arguments, "config"),
        nacos_home: text(arguments, "nacos_home"),
        settings: settings.collect(),
    }
}

/// The value of an argument, if the command has the argument and it is given.
pub(crate) fn value<T: Clone + Send + Sync + 'static>(arguments: &ArgMatches, id: &str) -> Option<T> {
    arguments.try_get_one(id).ok().flatten().cloned()
}

/// As [`value`], for a text.
pub(crate) fn text(arguments: &ArgMatches, id: &str) -> Option<String> {
    value(arguments, id)
}

/// All values of an argument.
pub(crate) fn values<T: Clone + Send + Sync + 'static>(arguments: &ArgMatches, id: &str) -> Vec<T> {
    let all = arguments.try_get_many(id).ok().flatten();
    all.into_iter().flatten().cloned().collect()
}

/// The variable with this name after `ROLLCALL_`, unless it is empty.
pub(crate) fn variable(name: &str) -> Option<String> {
    let value = std::env::var_os(format!("{PREFIX}{}", name.to_uppercase()))?;
    Some(value.to_string_lossy().into_owned()).filter(|text| !text.is_empty())
}

/// A flag with a value. Its name is the id, with dashes.
pub(crate) fn option(id: &'static str, value: &'static str, help: &'static str) -> Arg {
    Arg::new(id)
        .long(id.replace('_', "-"))
        .value_name(value)
        .help(help)
}

/// A flag without a value.
pub(crate) fn switch(id: &'static str, help: &'static str) -> Arg {
    Arg::new(id)
        .long(id.replace('_', "-"))
        .help(help)
        .action(ArgAction::SetTrue)
}

/// A required argument.
pub(crate) fn word(id: &'static str, help: &'static str) -> Arg {
    Arg::new(id)
        .value_name(id.replace('_', " "))
        .help(help)
        .required(true)
}

/// The path of a file.
pub(crate) fn file(help: &'static str) -> Arg {
    word("file", help).required(false).value_hint(ValueHint::FilePath)
}

pub(crate) fn json() -> Arg {
    switch("json", "print JSON, for scripts")
}

pub(crate) fn namespace() -> Arg {
    option(
        "namespace",
        "id",
        "namespace [default: public] [env: ROLLCALL_NAMESPACE]",
    )
    .short('n')
}

pub(crate) fn all_namespaces() -> Arg {
    switch("all_namespaces", "look into all namespaces")
        .short('A')
        .conflicts_with("namespace")
}

pub(crate) fn group(help: &'static str) -> Arg {
    option("group", "group", help).short('g')
}

/// The largest number of items of a list.
pub(crate) fn limit(help: &'static str) -> Arg {
    option("limit", "number", help).value_parser(clap::value_parser!(u32).range(1..))
}
