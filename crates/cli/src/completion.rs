//! `rollcall completion`: the script with which a shell completes commands and flags.

use clap::{ArgMatches, Command};
use clap_complete::Shell;

use crate::common_flags::{value, word};
use crate::output::Output;

/// Describes the command.
pub(crate) fn describe() -> Command {
    Command::new("completion")
        .about("Prints the script with which a shell completes commands and flags")
        .arg(word("shell", "the shell").value_parser(clap::value_parser!(Shell)))
        .after_help("Example, for ~/.bashrc:\n  source <(rollcall completion bash)")
}

/// The script for the commands in `tree`.
pub(crate) fn script(arguments: &ArgMatches, mut tree: Command) -> Output {
    let (shell, mut script) = (value(arguments, "shell").unwrap_or(Shell::Bash), Vec::new());
    clap_complete::generate(shell, &mut tree, "rollcall", &mut script);
    Output::Text(String::from_utf8_lossy(&script).into_owned())
}
