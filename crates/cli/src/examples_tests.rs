//! Reads the examples from the help of all commands, and parses them as the program does.

use std::ffi::OsString;

use clap::{ArgMatches, Command};

use crate::arguments::{for_completion, parse};
use crate::examples::EXAMPLES;

/// The help of one command.
struct Help {
    /// The words that name the command, such as `rollcall config put`.
    path: String,
    examples: Vec<String>,
}

/// Reads the help of `command` and of all commands below it.
fn read_help(command: &Command, path: &str) -> Vec<Help> {
    let arguments = path.split(' ').chain(["--help"]).map(OsString::from);
    let text = parse(arguments, "1").unwrap_err().to_string();
    let examples = text
        .lines()
        .skip_while(|line| !line.starts_with("Example"))
        .skip(1)
        .map_while(|line| line.strip_prefix("  "))
        .map(String::from)
        .collect();
    let mut all = vec![Help {
        path: path.to_owned(),
        examples,
    }];
    for below in command.get_subcommands() {
        all.extend(read_help(below, &format!("{path} {}", below.get_name())));
    }
    all
}

fn all_help() -> Vec<Help> {
    read_help(&for_completion(), "rollcall")
}

/// The words that a shell passes to the program: up to a pipe or a redirection, and without quotes. Panics at a character that
/// the shell would expand.
fn shell_words(line: &str) -> Vec<String> {
    let line = match line.strip_prefix("source <(") {
        Some(inner) => inner.trim_end_matches(')'),
        None => line,
    };
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut is_quoted = false;
    for character in line.chars() {
        match character {
            '\'' => is_quoted = !is_quoted,
            ' ' if !is_quoted => words.extend(word.take()),
            '|' | '<' | '>' if !is_quoted => break,
            _ => {
                let is_special = "\"\\$`*?[]{}()&;#~!".contains(character);
                assert!(is_quoted || !is_special, "{character} needs quotes: {line}");
                word.get_or_insert_default().push(character);
            }
        }
    }
    assert!(!is_quoted, "a quote is not closed: {line}");
    words.extend(word);
    words
}

/// The words that name the command which the arguments have chosen.
fn chosen_path(mut matches: &ArgMatches) -> String {
    let mut path = vec!["rollcall"];
    while let Some((name, below)) = matches.subcommand() {
        path.push(name);
        matches = below;
    }
    path.join(" ")
}

#[test]
fn each_example_parses_as_the_command_whose_help_shows_it() {
    for help in all_help() {
        for example in &help.examples {
            let words = shell_words(example);
            assert_eq!(words[0], "rollcall", "{example}");
            let matches = match parse(words.into_iter().map(OsString::from), "1") {
                Ok(matches) => matches,
                Err(error) => panic!("{example}\n{error}"),
            };
            // The overview has examples of several commands.
            if help.path != "rollcall" {
                assert_eq!(chosen_path(&matches), help.path, "{example}");
            }
        }
    }
}

#[test]
fn at_least_thirty_commands_have_an_example() {
    let all = all_help();
    let n_commands = all.iter().skip(1).filter(|it| !it.examples.is_empty()).count();
    assert!(n_commands >= 30, "only {n_commands}");
}

#[test]
fn each_listed_example_is_in_the_help_of_a_command() {
    let shown: Vec<String> = all_help()
        .into_iter()
        .skip(1)
        .flat_map(|it| it.examples)
        .collect();
    for example in EXAMPLES {
        assert!(shown.contains(&String::from(*example)), "{example}");
    }
}

#[test]
fn an_example_is_split_as_by_a_shell() {
    assert_eq!(shell_words("a  'b *' c'd' | e"), ["a", "b *", "cd"]);
    assert_eq!(shell_words("source <(a b)"), ["a", "b"]);
}
