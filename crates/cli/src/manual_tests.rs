//! Generates the sections of commands in `cli.md` from their help. The page only decides where each first word has its sections.

#[path = "../../../cluster-tests/tests/cluster/manual/generated_tables.rs"]
mod generated_tables;

use std::collections::BTreeMap;

use clap::{Arg, Command};

use crate::arguments::for_completion;

/// Flags of many commands. The page explains them once, so sections only name them.
const COMMON: [&str; 4] = ["namespace", "all-namespaces", "group", "json"];

/// The sections of a command and of all below it. One that only groups others has none.
fn sections(command: &mut Command) -> String {
    let usage = command.render_usage().to_string().replace(" [OPTIONS]", "");
    let usage = usage
        .lines()
        .next()
        .unwrap()
        .trim_start_matches("Usage: rollcall ");
    let mut text = String::new();
    if !command.is_subcommand_required_set() {
        let name = command.get_bin_name().unwrap();
        let meaning = meaning(command);
        text = format!("\n### {name}\n\n`{usage}`: {meaning}.\n{}", arguments(command));
    }
    text.extend(subcommands(command).map(sections));
    text
}

fn subcommands(command: &mut Command) -> impl Iterator<Item = &mut Command> {
    command
        .get_subcommands_mut()
        .filter(|below| below.get_name() != "help")
}

/// The first line of the help, and its closing remarks without the examples.
fn meaning(command: &Command) -> String {
    let about = command.get_about().unwrap();
    let remarks = command
        .get_after_help()
        .map(ToString::to_string)
        .unwrap_or_default();
    let remarks = remarks.split("Example").next().unwrap();
    escaped(format!("{about}. {remarks}").trim_end().trim_end_matches('.'))
}

fn arguments(command: &Command) -> String {
    let is_own =
        |argument: &&Arg| !argument.is_global_set() && !argument.is_hide_set() && argument.get_id() != "help";
    let (mut lines, mut common) = (Vec::new(), Vec::new());
    for argument in command.get_arguments().filter(is_own) {
        if let Some(long) = argument.get_long().filter(|long| COMMON.contains(long)) {
            common.push(
                argument
                    .get_short()
                    .map_or(format!("`--{long}`"), |short| format!("`-{short}`")),
            );
        } else if let Some(help) = argument.get_help() {
            let mut line = format!("`{argument}` {}", escaped(&help.to_string()));
            if let [default] = argument.get_default_values()
                && argument.get_action().takes_values()
                && !argument.is_hide_default_value_set()
            {
                line += &format!(" [default: {}]", default.to_string_lossy());
            }
            lines.push(line);
        }
    }
    lines.extend((!common.is_empty()).then(|| common.join(", ")));
    if lines.is_empty() {
        return String::new();
    }
    format!("\n- {}\n", lines.join("\n- "))
}

/// Escapes a help text for one line of Markdown.
fn escaped(text: &str) -> String {
    text.replace('\n', " ").replace('*', "\\*")
}

#[test]
fn the_tables_of_the_manual_are_those_of_the_commands() {
    let mut program = for_completion();
    program.build();
    let mut by_name: BTreeMap<_, _> = subcommands(&mut program)
        .map(|command| (command.get_name().to_owned(), sections(command)))
        .collect();
    let generate = |old: &str| -> String {
        let names = old
            .lines()
            .filter_map(|line| line.strip_prefix("### rollcall ")?.split(' ').next());
        names.filter_map(|name| by_name.remove(name)).collect()
    };
    generated_tables::check("../../docs/reference/cli.md", generate).unwrap();
    let missing: String = by_name.into_values().collect();
    assert!(
        missing.is_empty(),
        "add these sections to a generated part of cli.md:\n{missing}"
    );
}
