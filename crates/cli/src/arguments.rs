//! The tree of subcommands, and its help.

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, Subcommand};
use rollcall_settings::secret_slips;

use crate::ai::AiArguments;
use crate::artifacts::{PromptsArguments, SkillsArguments};
use crate::cluster::{access_log, drain, namespaces, status, switches};
use crate::common_flags::{self, GlobalFlags, json};
use crate::examples::with_examples;
use crate::journal::{events, why};
use crate::naming::{changes, clients, dns, fallbacks, instances, overrides, services};
use crate::{
    backup, completion, config, groups, login, migrate, register, restore, settings, sites, store, users,
    verify, webhooks,
};

/// The help of the program itself. The list that clap makes would fill three screens.
const OVERVIEW: &str = "\
Service discovery and configuration for clients of Nacos

Usage: rollcall [SETTINGS]   runs a node. --config FILE has settings, --port 0 takes free ports
       rollcall COMMAND      asks the node on this machine, or --node URL, or that of a login

What is registered      status, services, instances, subscribers, clients, overrides, dns
AI registry             mcp, agents, prompts, skills
What has happened       why, events, watch, webhooks, dismiss
Steer traffic           disable, enable, quarantine, weight, fallbacks, sites
Register a program      register, deregister
Configurations          config, secrets, namespaces
The cluster             members, health, drain, switches, store, verify, backup, restore, settings
Users                   users, groups, roles, rights, tokens, who-can, audit, access-log
Move from Nacos         migrate, bridge
This machine            login, logout, whoami, completion, demo

Examples:
  rollcall instances orders
  rollcall why 10.0.0.7
  rollcall login --node https://n1:8848 --user ann

`rollcall COMMAND --help` explains a command, --help-all lists all settings, --version the version.
Exit codes: 0 done, 1 failed or different, 2 incomplete, 64 wrong arguments or settings.
";

/// The settings that commands need most. Completion offers only these.
const USUAL_SETTINGS: [&str; 6] = [
    "config",
    "port",
    "operator_token_file",
    "tls_authority",
    "tls_certificate",
    "tls_key",
];

/// The commands, but for those that the table in `users` makes. Doc comments are their help.
#[derive(Subcommand)]
pub(crate) enum Action {
    Services(services::Services),
    Overrides(overrides::Overrides),
    #[command(subcommand, arg_required_else_help = false)]
    Dns(dns::Dns),
    #[command(subcommand, arg_required_else_help = false)]
    Fallbacks(fallbacks::FallbackAction),
    Sites(sites::Sites),
    Instances(instances::Instances),
    Deregister(instances::Deregister),
    Subscribers(clients::Subscribers),
    Clients(clients::Clients),
    #[command(flatten)]
    Change(changes::Change),
    Events(events::Events),
    Watch(events::Watch),
    Why(why::WhyArguments),
    /// Lists, shows or removes MCP servers
    Mcp(AiArguments),
    /// Lists, shows or removes A2A agents
    Agents(AiArguments),
    /// Lists, shows, publishes, labels or removes prompts
    Prompts(PromptsArguments),
    /// Lists, shows, downloads, labels or removes skills
    Skills(SkillsArguments),
    Webhooks(webhooks::Webhooks),
    #[command(subcommand)]
    Bridge(crate::bridge::BridgeAction),
    Register(register::Register),
    #[command(subcommand)]
    Config(config::arguments::ConfigAction),
    #[command(subcommand)]
    Secrets(config::secrets::SecretAction),
    #[command(subcommand)]
    Migrate(migrate::Migrate),
    Status(status::Status),
    Dismiss(status::Dismiss),
    Namespaces(namespaces::Namespaces),
    Switches(switches::Switches),
    /// Lists the members of the cluster, with state, load and version
    #[command(arg = json())]
    Members,
    Drain(drain::MemberDrainArguments),
    /// Succeeds if the node serves; with several nodes, if all do
    Health,
    Store(store::Store),
    Verify(verify::Verify),
    Backup(backup::Backup),
    Restore(restore::Restore),
    /// Prints each setting with which a node would run, and where it comes from
    #[command(after_help = settings::AFTER_HELP)]
    Settings,
    AccessLog(access_log::AccessLog),
    Groups(groups::Groups),
    Login(login::Login),
    /// Removes the profile, with its tokens
    Logout,
    /// Shows which cluster commands ask, and as who
    #[command(arg = json())]
    Whoami,
    Completion(completion::Completion),
    /// Fills the cluster with a small, living shop as demo data, until Ctrl-C
    Demo,
}

/// The commands, with these flags for settings. Each command takes all global flags, before or after its name.
fn commands(settings: impl Iterator<Item = Arg>) -> Command {
    let help_all = Arg::new("help_all")
        .long("help-all")
        .help("Print help with all settings, such as --tls-authority")
        .action(ArgAction::Help);
    let mut order = 100..;
    let program = GlobalFlags::augment_args(Command::new("rollcall"))
        .arg(help_all)
        .args(settings)
        .mut_args(|flag| flag.global(true).display_order(order.next()));
    Action::augment_subcommands(program)
        .mut_subcommands(with_lower_case_values)
        .subcommands(users::describe())
        .mut_subcommands(|command| with_examples(command, "rollcall"))
        .about("Service discovery and configuration for clients of Nacos")
}

/// Writes `<data id>` where clap writes `<DATA_ID>`.
fn with_lower_case_values(command: Command) -> Command {
    let lowered = |argument: Arg| match argument.get_value_names() {
        Some([name]) => {
            let name = name.to_lowercase().replace('_', " ");
            argument.value_name(name)
        }
        _ => argument,
    };
    command.mut_args(lowered).mut_subcommands(with_lower_case_values)
}

/// The tree from which scripts for completion are made.
pub(crate) fn for_completion() -> Command {
    commands(common_flags::settings().filter(|flag| USUAL_SETTINGS.contains(&flag.get_id().as_str())))
}

/// Reads the command line. The first argument is the program name, after which `--version` prints `version`.
///
/// # Errors
/// A text to print: an error, or the help.
pub(crate) fn parse(
    arguments: impl IntoIterator<Item = OsString>,
    version: &str,
) -> Result<ArgMatches, clap::Error> {
    let arguments: Vec<_> = arguments.into_iter().collect();
    let wants_all = arguments.iter().any(|argument| argument == "--help-all");
    let read_with = |has_flag: &dyn Fn(&Arg) -> bool| {
        let settings = common_flags::settings().filter(has_flag);
        let tree = match wants_all {
            true => commands(settings),
            false => commands(settings.map(|flag| flag.hide(true))).override_help(OVERVIEW),
        };
        let mut tree = tree.version(version.to_owned());
        (tree.try_get_matches_from_mut(&arguments), tree)
    };
    // clap copies each global flag to each command, which for all settings takes longer than most commands do.
    let (matches, mut tree) = match read_with(&|flag: &Arg| wants_all || is_named(flag, &arguments)) {
        // The message suggests a similar flag, so it needs all of them.
        (Err(error), _) if error.use_stderr() => read_with(&|_: &Arg| true),
        read => read,
    };
    let matches = matches.map_err(|error| secret_slips::without_secrets(error, &arguments))?;
    let is_given = |id: &&str| matches.contains_id(id);
    match ["node", "user", "profile"].into_iter().find(is_given) {
        Some(id) if matches.subcommand().is_none() => {
            let text =
                format!("--{id} needs a command, such as `services`. Without one, rollcall runs a node");
            Err(tree.error(ErrorKind::MissingSubcommand, text))
        }
        _ => Ok(matches),
    }
}

/// True when an argument is this flag, with or without `=value`.
fn is_named(flag: &Arg, arguments: &[OsString]) -> bool {
    arguments.iter().any(|argument| {
        let argument = argument.to_string_lossy();
        let name = argument.split('=').next().unwrap_or_default();
        name.strip_prefix("--") == flag.get_long()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(arguments: &[&str]) -> Result<ArgMatches, clap::Error> {
        parse(["rollcall"].iter().chain(arguments).map(Into::into), "1")
    }

    /// The words that name each command, from the program itself downward.
    fn paths(command: &Command) -> Vec<Vec<&str>> {
        let below = command.get_subcommands().flat_map(|below| {
            paths(below)
                .into_iter()
                .map(|path| [vec![below.get_name()], path].concat())
        });
        [Vec::new()].into_iter().chain(below).collect()
    }

    #[test]
    fn every_key_has_a_flag() {
        commands(common_flags::settings()).debug_assert();
        let matches = read(&["--grpc-port", "9000", "--config", "f", "--members=a:1,b:2"]).unwrap();
        let flags = GlobalFlags::read(&matches).unwrap().settings;
        assert_eq!(flags.config.as_deref(), Some("f"));
        let settings: Vec<_> = flags
            .settings
            .iter()
            .map(|s| (s.key.as_str(), s.text.as_str()))
            .collect();
        assert_eq!(settings, [("grpc_port", "9000"), ("members", "a:1,b:2")]);
    }

    #[test]
    fn the_help_of_each_command_fits_one_screen_and_names_the_flag_for_nodes() {
        let mut faults = Vec::new();
        for path in paths(&for_completion()) {
            let help = read(&[&path[..], &["--help"]].concat()).unwrap_err();
            assert_eq!(help.kind(), ErrorKind::DisplayHelp, "{path:?}");
            let help = help.to_string();
            let widest = help.lines().map(str::len).max().unwrap();
            if help.lines().count() > 30 || widest > 100 || !help.contains("--node") {
                faults.push(format!(
                    "{path:?}: {} lines, {widest} columns",
                    help.lines().count()
                ));
            }
        }
        assert_eq!(faults, [""; 0]);
    }

    #[test]
    fn the_overview_names_each_command() {
        let words: Vec<_> = OVERVIEW.split([' ', ',', '\n']).collect();
        for path in paths(&for_completion()).iter().skip(1) {
            assert!(words.contains(&path[0]), "{path:?}");
        }
    }

    #[test]
    fn all_settings_have_help_on_request() {
        let help = read(&["backup", "--help-all"]).unwrap_err().to_string();
        assert!(
            help.contains("--with-hashes") && help.contains("--gate-limit"),
            "{help}"
        );
    }

    #[test]
    fn global_flags_stand_before_or_after_the_command() {
        for arguments in [
            ["--profile", "p", "store", "remove", "1f"],
            ["store", "remove", "1f", "--profile", "p"],
        ] {
            let matches = read(&arguments).unwrap();
            let remove = matches.subcommand().unwrap().1.subcommand().unwrap().1;
            assert_eq!(GlobalFlags::read(remove).unwrap().profile.as_deref(), Some("p"));
        }
        assert!(read(&["--node", "a:1"]).is_err_and(|error| error.to_string().contains("needs a command")));
    }

    #[test]
    fn no_command_refers_to_the_flag_of_a_setting() {
        commands(std::iter::empty()).debug_assert();
    }

    #[test]
    fn settings_stand_before_between_or_after_the_words_of_a_command() {
        let matches = read(&[
            "--port",
            "1",
            "store",
            "--data-dir=d=e",
            "remove",
            "1f",
            "--config",
            "f",
        ])
        .unwrap();
        let remove = matches.subcommand().unwrap().1.subcommand().unwrap().1;
        let flags = GlobalFlags::read(remove).unwrap();
        let values = ["port", "data_dir", "config", "bind"].map(|name| flags.get(name).unwrap_or_default());
        assert_eq!(values, ["1", "d=e", "f", ""]);
    }

    #[test]
    fn a_mistake_gets_the_message_of_the_tree_with_all_settings() {
        for arguments in [&["--grpc-prot", "1"][..], &["members", "--data-dri", "d"]] {
            let whole = commands(common_flags::settings().map(|flag| flag.hide(true)));
            let wanted = whole.try_get_matches_from([&["rollcall"][..], arguments].concat());
            let found = read(arguments).unwrap_err().to_string();
            assert!(found.contains("similar argument"), "{found}");
            assert_eq!(found, wanted.unwrap_err().to_string());
        }
    }

    #[test]
    fn a_site_and_this_cluster_have_separate_credentials() {
        let line = "sites set west https://w1:8848 https://w2:8848 --namespace prod --token-file west.token \
                    --ca-file west.pem --operator-token-file east.token --tls-authority east.pem";
        let matches = read(&Vec::from_iter(line.split(' '))).unwrap();
        let set = matches.subcommand().unwrap().1.subcommand().unwrap().1;
        let flags = GlobalFlags::read(set).unwrap();
        assert_eq!(set.get_one::<String>("token_file").unwrap(), "west.token");
        assert_eq!(flags.get("operator_token_file").unwrap(), "east.token");
        assert_eq!(flags.get("tls_authority").unwrap(), "east.pem");
    }

    #[test]
    fn a_missing_argument_and_an_unknown_flag_are_named() {
        for (arguments, named) in [
            (&["backup"][..], "<file>"),
            (&["restore"], "<file>"),
            (&["store", "remove"], "<id>"),
            (&["--colour", "red"], "--colour"),
        ] {
            assert!(
                read(arguments).is_err_and(|error| error.to_string().contains(named)),
                "{arguments:?}"
            );
        }
    }
}
