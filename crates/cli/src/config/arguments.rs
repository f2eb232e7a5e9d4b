//! The arguments of `rollcall config`.

use std::path::PathBuf;

use clap::{ArgGroup, Args, Subcommand, ValueHint};
use rollcall_api_types::configurations::ConfigurationType;
use rollcall_api_types::{Time, U64};
use rollcall_transfer::changes::file::Rename;

use super::apply_arguments::Apply;
use super::plan_flags::PlanFlags;
use super::proposal_arguments::ProposalAction;
use super::rules::RuleAction;
pub(super) use super::shared_arguments::{Attributes, OneConfiguration, Publishing, Why};
use crate::common_flags::{
    FirstOnes, InGroup, InNamespace, Scope, Sorted, allow, json, limit, override_rule,
};
use crate::library::Protocol;
use crate::naming::selection::choice;
use crate::output::times::past;

/// Keeps the many subcommands on one screen.
const COMPACT_HELP: &str = "{usage-heading} {usage}\nCommands:\n{subcommands}\n\n{options}";

/// Reads and changes the configurations of applications
#[derive(Subcommand)]
#[command(disable_help_subcommand = true, help_template = COMPACT_HELP)]
pub(crate) enum ConfigAction {
    List(List),
    Get(Get),
    Put(Put),
    Apply(Apply),
    /// Opens a configuration in $VISUAL or $EDITOR, and publishes the new text
    Edit {
        #[command(flatten)]
        of: OneConfiguration,
        #[command(flatten)]
        how: Publishing,
    },
    /// Removes a configuration, with its gray releases
    #[command(alias = "delete")]
    Remove {
        #[command(flatten)]
        of: OneConfiguration,
        #[command(flatten)]
        why: Why,
    },
    Search(Search),
    /// Prints the text now and after each change, until Ctrl-C
    #[command(arg = json().help("print one line of JSON for each version"))]
    Watch {
        #[command(flatten)]
        of: OneConfiguration,
        #[command(flatten)]
        protocol: Protocol,
    },
    Diff(Diff),
    /// Lists who listens to a configuration, and who has the present text
    #[command(arg = json())]
    Listeners(OneConfiguration),
    History(History),
    Undo(Undo),
    /// Publishes a former version anew, with its attributes; also after a removal
    #[command(arg = allow())]
    Rollback {
        #[command(flatten)]
        of: OneConfiguration,
        /// the version, as `history` shows it
        version: U64,
        #[command(flatten)]
        why: Why,
    },
    #[command(subcommand)]
    Gray(GrayAction),
    #[command(subcommand)]
    Rollout(RolloutAction),
    #[command(subcommand, alias = "proposals")]
    Proposal(ProposalAction),
    #[command(subcommand, alias = "rules")]
    Rule(RuleAction),
    #[command(alias = "copy")]
    #[command(arg = override_rule(), arg = allow())]
    Clone(Copies),
    TakeOver(TakeOver),
    #[command(arg = override_rule(), arg = allow())]
    Import(Import),
    Export(Export),
    /// Declares the import from a former server complete
    #[command(
        after_help = "With the setting awaits_import, no client hears before that a configuration does not exist."
    )]
    Complete,
}

/// Lists the configurations of a namespace, then its gray releases
#[derive(Args)]
#[command(arg = json())]
pub(crate) struct List {
    /// only those whose name, group or description has this text, or fits it with *
    pub text: Option<String>,
    #[command(flatten)]
    pub scope: Scope,
    /// only this type, such as yaml
    #[arg(long, value_parser = choice(&TYPES), hide_possible_values = true)]
    pub r#type: Option<ConfigurationType>,
    /// only this application
    #[arg(long, value_name = "name")]
    pub application: Option<String>,
    /// only those with this tag for searches
    #[arg(long)]
    pub tag: Option<String>,
    /// only those with a gray release
    #[arg(long)]
    pub gray: bool,
    /// only removed ones, each with the version that `rollback` brings back
    #[arg(long, conflicts_with_all = ["gray", "sort"])]
    pub removed: bool,
    #[command(flatten)]
    pub order: Sorted,
    #[command(flatten)]
    pub first: FirstOnes,
}

const TYPES: [ConfigurationType; 7] = {
    use ConfigurationType::{Html, Json, Properties, Text, Toml, Xml, Yaml};
    [Text, Json, Xml, Yaml, Html, Properties, Toml]
};

/// Prints the text of a configuration
#[derive(Args)]
#[command(arg = json().help("print JSON, with version, author, note and attributes"))]
pub(crate) struct Get {
    #[command(flatten)]
    pub of: OneConfiguration,
    /// a former version, as `history` and the console show it
    #[arg(long, value_name = "number")]
    pub version: Option<U64>,
    /// the text that this change has replaced
    #[arg(long, value_name = "number", conflicts_with_all = ["version", "json"], hide = true)]
    pub entry: Option<String>,
}

/// Publishes the text in a file. What no flag names stays as it is
#[derive(Args)]
pub(crate) struct Put {
    #[command(flatten)]
    pub of: OneConfiguration,
    /// the text, - for standard input; without it, only attributes change
    #[arg(value_hint = ValueHint::FilePath, required_unless_present = "Attributes")]
    pub file: Option<String>,
    #[command(flatten)]
    pub attributes: Attributes,
    /// publish only if the present text has this MD5
    #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub md5: Option<String>,
    #[command(flatten)]
    pub how: Publishing,
    /// only check the syntax, the secrets and the listeners
    #[arg(long)]
    pub dry_run: bool,
}

/// Gives another text to some clients first
#[derive(Subcommand)]
#[command(after_help = "`rollcall config list --gray` lists the gray releases.")]
pub(crate) enum GrayAction {
    /// Starts or changes a gray release
    #[command(visible_alias = "start")]
    Put {
        #[command(flatten)]
        of: OneGrayRelease,
        /// the text, - for standard input
        #[arg(value_hint = ValueHint::FilePath)]
        file: String,
        /// its clients; several with commas [default: the present ones]
        #[arg(long, value_name = "address", value_delimiter = ',', conflicts_with = "tag")]
        ip: Vec<String>,
        #[command(flatten)]
        how: Publishing,
    },
    /// Prints the text of a gray release
    #[command(arg = json())]
    Get(OneGrayRelease),
    /// Makes a gray release the text for everybody, and ends it
    #[command(arg = allow())]
    Promote {
        #[command(flatten)]
        of: OneGrayRelease,
        #[command(flatten)]
        why: Why,
    },
    /// Ends a gray release. Its clients get the text for everybody again
    #[command(visible_alias = "stop")]
    Withdraw {
        #[command(flatten)]
        of: OneGrayRelease,
        #[command(flatten)]
        why: Why,
    },
}

#[derive(Args)]
pub(crate) struct OneGrayRelease {
    #[command(flatten)]
    pub configuration: OneConfiguration,
    /// the release for this tag [default: the one by IP addresses]
    #[arg(long)]
    pub tag: Option<String>,
}

/// Publishes in steps, and takes the text back if its first clients fail
#[derive(Subcommand)]
pub(crate) enum RolloutAction {
    /// Starts a rollout and follows it; exits with 0 only for a promotion
    Start(Box<RolloutStart>),
    /// Shows the step, who has the text, and how they are
    #[command(arg = json())]
    Status {
        #[command(flatten)]
        of: OneConfiguration,
        /// print each change until the end, and exit as `start` does
        #[arg(long)]
        follow: bool,
    },
    /// Prints the text of the last rollout, also after its withdrawal
    #[command(arg = json())]
    Get(OneConfiguration),
    /// Lists the open rollouts, and those of the last 7 days
    #[command(arg = json())]
    List(Scope),
    /// Begins no further step. A bad sign still takes the text back
    #[command(arg = json())]
    Pause(OneConfiguration),
    /// Goes on after a pause
    #[command(arg = json())]
    Resume(OneConfiguration),
    /// Publishes the text for everybody now
    #[command(arg = json(), arg = override_rule())]
    Promote(OneConfiguration),
    /// Takes the text back
    #[command(arg = json())]
    Abort(OneConfiguration),
    /// Removes a rollout that has ended from the list
    #[command(arg = json())]
    Dismiss(OneConfiguration),
}

#[derive(Args)]
#[command(arg = json().help("print one line of JSON for each change"))]
#[command(mut_arg("allow", |flag| flag.hide(true)))]
pub(crate) struct RolloutStart {
    #[command(flatten)]
    pub of: OneConfiguration,
    /// the text, - for standard input
    #[arg(value_hint = ValueHint::FilePath)]
    pub file: String,
    #[command(flatten)]
    pub plan: PlanFlags,
    #[command(flatten)]
    pub how: Publishing,
    /// exit once the first step has begun
    #[arg(long)]
    pub detach: bool,
    /// abort the rollout if it has not ended after this time
    #[arg(long, value_name = "time", conflicts_with = "detach")]
    pub timeout: Option<rollcall_api_types::Span>,
    /// only check, and say whom the steps would reach
    #[arg(long)]
    pub dry_run: bool,
}

/// The configurations that a command takes from a namespace.
#[derive(Args)]
#[command(mut_arg("group", |group| group.help(GROUP_OF_MANY)))]
pub(crate) struct Several {
    /// only these; * stands for any characters [default: all]
    pub data_id: Vec<String>,
    #[command(flatten)]
    pub place: InGroup,
}

const GROUP_OF_MANY: &str = "group [default: DEFAULT_GROUP; all without a data id]";

/// Copies configurations with their attributes
#[derive(Args)]
#[command(arg = json(), group = ArgGroup::new("copy").required(true).multiple(true))]
#[command(override_usage = "rollcall config clone [OPTIONS] <--to|--to-group|--to-name> [data id]...")]
pub(crate) struct Copies {
    #[command(flatten)]
    pub originals: Several,
    /// the namespace of the copies
    #[arg(long, value_name = "namespace", group = "copy")]
    pub to: Option<String>,
    /// the group of the copies
    #[arg(long, value_name = "group", group = "copy")]
    pub to_group: Option<String>,
    /// the name of the only copy
    #[arg(long, value_name = "name", group = "copy")]
    pub to_name: Option<String>,
    /// replace what exists and differs
    #[arg(long)]
    pub overwrite: bool,
    /// only say what would happen
    #[arg(long)]
    pub dry_run: bool,
}

/// Takes over chosen keys from another namespace, or a saved change
#[derive(Args)]
#[command(arg = allow().hide(true))]
pub(crate) struct TakeOver {
    /// name of the configuration
    #[arg(required_unless_present = "file", conflicts_with = "file")]
    pub data_id: Option<String>,
    /// as `diff --against` prints them; a key that the source lacks is removed
    #[arg(required_unless_present = "file")]
    pub keys: Vec<String>,
    #[command(flatten)]
    pub place: InGroup,
    /// the namespace of the source
    #[arg(
        long,
        value_name = "namespace",
        required_unless_present = "file",
        conflicts_with = "file"
    )]
    pub from: Option<String>,
    /// the name of the source [default: the same]
    #[arg(long, value_name = "name", conflicts_with = "file")]
    pub from_name: Option<String>,
    /// merge a file of `diff --save`, and submit it as one set
    #[arg(long, value_name = "path", value_hint = ValueHint::FilePath)]
    pub file: Option<PathBuf>,
    /// leave this configuration of the file out
    #[arg(long, value_name = "name", conflicts_with = "from")]
    pub except: Vec<String>,
    /// open its merged content in the editor first
    #[arg(long, value_name = "name", conflicts_with = "from")]
    pub edit: Vec<String>,
    /// replace the end of data ids, as in -dev.yml=-prod.yml
    #[arg(
        long,
        value_name = "old=new",
        conflicts_with = "from",
        allow_hyphen_values = true
    )]
    pub rename: Vec<Rename>,
    /// also remove what the source has removed
    #[arg(long, conflicts_with = "from")]
    pub prune: bool,
    /// only change the files GROUP/DATA_ID of this checkout
    #[arg(long, value_name = "folder", conflicts_with_all = ["from", "namespace"], value_hint = ValueHint::DirPath)]
    pub dir: Option<PathBuf>,
    #[command(flatten)]
    pub why: Why,
    /// only say what would happen
    #[arg(long)]
    pub dry_run: bool,
}

/// Lists the versions of a configuration, or the changes of a namespace
#[derive(Args)]
#[command(arg = json())]
pub(crate) struct History {
    /// name of the configuration [default: all changes, with their keys]
    pub data_id: Option<String>,
    #[command(flatten)]
    pub place: InGroup,
    /// only the changes of this key, with its old and new values
    #[arg(long, value_name = "path", requires = "data_id")]
    pub key: Option<String>,
    /// without a data id: from this time on, such as 14d or 2030-01-24
    #[arg(long, value_name = "time", value_parser = past, conflicts_with = "data_id")]
    pub since: Option<Time>,
    /// without a data id: before this time
    #[arg(long, value_name = "time", value_parser = past, conflicts_with = "data_id")]
    pub until: Option<Time>,
    /// without a data id: the newest changes [default: 20; all with --since]
    #[arg(long, value_name = "number", value_parser = limit(), conflicts_with = "data_id")]
    pub limit: Option<usize>,
}

/// Takes back the last change of a file, even an undo, or a whole change set
#[derive(Args)]
#[command(arg = override_rule(), arg = allow())]
pub(crate) struct Undo {
    /// name of the configuration
    #[arg(required_unless_present = "change", conflicts_with = "change")]
    pub data_id: Option<String>,
    #[command(flatten)]
    pub place: InGroup,
    /// only if this is still its version
    #[arg(long, value_name = "number", conflicts_with = "change")]
    pub version: Option<U64>,
    /// all files of this change, as `history` shows it
    #[arg(long, value_name = "id")]
    pub change: Option<U64>,
    /// leave this file of the change as it is
    #[arg(long, value_name = "name", conflicts_with = "data_id")]
    pub except: Vec<String>,
}

/// Saves the configurations of a namespace in a zip file, or those of all in a folder
#[derive(Args)]
pub(crate) struct Export {
    /// the zip file, - for standard output; none with --dir
    #[arg(value_hint = ValueHint::FilePath, required_unless_present = "dir")]
    pub file: Option<String>,
    /// write NAMESPACE/GROUP/DATA_ID for `apply`; with -n, GROUP/DATA_ID
    #[arg(long, value_name = "folder", value_hint = ValueHint::DirPath)]
    pub dir: Option<PathBuf>,
    #[command(flatten)]
    pub chosen: Several,
}

/// Finds the lines with a text or a key path, in upper or lower case
#[derive(Args)]
#[command(arg = json())]
pub(crate) struct Search {
    /// what to look for
    pub text: String,
    #[command(flatten)]
    pub scope: Scope,
    /// only the first configurations
    #[arg(long, value_name = "number", value_parser = limit())]
    pub limit: Option<usize>,
}

/// Shows the last change, or what differs from a file or another namespace
#[derive(Args)]
#[command(arg = json().requires("against"), group = ArgGroup::new("changes").conflicts_with_all(["against", "from", "to"]))]
#[command(mut_arg("group", |group| group.help(GROUP_OF_MANY)))]
pub(crate) struct Diff {
    /// name of the configuration
    #[arg(required_unless_present_any = ["against", "changes"])]
    pub data_id: Option<String>,
    /// the text to compare with, - for standard input
    #[arg(value_hint = ValueHint::FilePath, conflicts_with = "against")]
    pub file: Option<String>,
    /// With `--change` and `--since`, all positional arguments are data ids.
    #[arg(requires = "changes", hide = true)]
    pub further: Vec<String>,
    #[command(flatten)]
    pub place: InGroup,
    /// the older version [default: the one before]
    #[arg(long, value_name = "version", conflicts_with = "against")]
    pub from: Option<U64>,
    /// the newer version [default: the present one]
    #[arg(long, value_name = "version", conflicts_with_all = ["against", "file"])]
    pub to: Option<U64>,
    /// compare with this namespace, by key where that is possible
    #[arg(long, value_name = "namespace")]
    pub against: Option<String>,
    /// the name of the configuration there [default: the same]
    #[arg(long, value_name = "name", requires_all = ["against", "data_id"])]
    pub against_name: Option<String>,
    /// all files of this change, or only the data ids
    #[arg(long, value_name = "id", group = "changes")]
    pub change: Option<U64>,
    /// all changes of the namespace from this time on, or only the data ids
    #[arg(long, value_name = "time", value_parser = past, group = "changes")]
    pub since: Option<Time>,
    /// write those changes to a file, for `take-over --file`
    #[arg(long, value_name = "path", requires = "changes", value_hint = ValueHint::FilePath)]
    pub save: Option<PathBuf>,
    /// exit with 1 if something differs, and with 2 for an error
    #[arg(long)]
    pub exit_code: bool,
}

const ABOUT_REPEATED_IMPORTS: &str = "\
A repetition goes on where the import has stopped. From a server, all namespaces come, and newer
texts replace older ones, but no text that was changed here.";

/// Imports a zip file, an SQL dump of Nacos, or a running Nacos server
#[derive(Args)]
#[command(after_help = ABOUT_REPEATED_IMPORTS)]
pub(crate) struct Import {
    #[command(flatten)]
    pub within: InNamespace,
    /// the zip file or the dump, - for standard input
    #[arg(value_hint = ValueHint::FilePath, required_unless_present = "from", conflicts_with = "from")]
    pub file: Option<String>,
    /// abort, skip or overwrite what exists
    #[arg(long, value_parser = ["abort", "skip", "overwrite"], hide_possible_values = true)]
    #[arg(default_value = "abort", conflicts_with = "from")]
    pub policy: String,
    #[arg(
        long,
        value_name = "url",
        help = "take over a Nacos server, such as http://10.0.0.1:8848/nacos"
    )]
    pub from: Option<String>,
    /// user of that server; ROLLCALL_USER names the one here
    #[arg(long, value_name = "name", requires = "password_file")]
    pub user: Option<String>,
    /// file with the password of that user
    #[arg(long, value_name = "path")]
    pub password_file: Option<String>,
    /// replace also texts that were changed here
    #[arg(long, conflicts_with = "policy")]
    pub overwrite: bool,
    /// change nothing; say what would be imported, and what would fail
    #[arg(long)]
    pub check: bool,
}

#[cfg(test)]
mod tests {
    use crate::arguments::parse;

    #[test]
    fn an_import_comes_from_a_file_or_from_a_server_and_a_diff_needs_two_sides() {
        for (arguments, is_right) in [
            ("import f --policy skip", true),
            ("import f --check --overwrite", true),
            (
                "import --from http://a:1 --user u --password-file p --check",
                true,
            ),
            ("import", false),
            ("import f --from http://a:1", false),
            ("import f --overwrite --policy skip", false),
            ("import --from http://a:1 --user u", false),
            ("diff --against prod", true),
            ("diff a --against prod --json", true),
            ("diff", false),
            ("diff a f --against prod", false),
            ("diff a f --to 3", false),
            ("put a --tags x", true),
            ("put a --note x", false),
            ("apply d --dry-run --exit-code", true),
            ("apply d --exit-code", false),
            ("export --dir d -g G", true),
            ("export --dir d f", true),
            ("export", false),
            ("clone a", false),
            ("gray put a f --tag t --ip 10.0.0.7", false),
            ("get", false),
            ("", false),
        ] {
            let words = ["rollcall", "config"]
                .into_iter()
                .chain(arguments.split_whitespace());
            assert_eq!(parse(words.map(Into::into), "1").is_ok(), is_right, "{arguments}");
        }
    }
}
