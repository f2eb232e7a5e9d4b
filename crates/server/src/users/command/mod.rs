//! `rollcall users`, `roles`, `rights`, `tokens`, `who-can` and `audit`.

mod table;

use std::io::Write;

use clap::{Arg, ArgAction, ArgMatches};
use reqwest::Method;
use rollcall_core::Millis;
use serde_json::Value;

use self::table::{Input, ROWS, Row};
use crate::ask_as_operator::OperatorClient;
use crate::config::Config;
use crate::configurations::command::arguments;
use crate::http::rollcall::audit::Found;
use crate::http::timestamp::timestamp;

/// A command with its arguments.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Command {
    row: &'static Row,
    given: Vec<(Input, String)>,
    node: Option<String>,
}

/// Describes the commands. `with_settings` adds the flags that find the node on this machine.
pub fn describe(with_settings: fn(clap::Command) -> clap::Command) -> Vec<clap::Command> {
    let one = |name, row: &Row| {
        let settings = with_settings(clap::Command::new(name)).mut_args(|arg| {
            let is_usual =
                ["config", "port", "data_dir", "operator_token_file"].contains(&arg.get_id().as_str());
            arg.hide(!is_usual)
        });
        settings
            .about(row.about)
            .args(row.inputs.iter().filter_map(argument))
            .arg(arguments::node())
    };
    let with_those_below = |top: &Row| {
        let below = ROWS
            .iter()
            .filter_map(|row| Some(one(row.name.strip_prefix(top.name)?.strip_prefix(' ')?, row)));
        one(top.name, top)
            .args_conflicts_with_subcommands(true)
            .subcommands(below)
    };
    ROWS.iter()
        .filter(|row| !row.name.contains(' '))
        .map(with_those_below)
        .collect()
}

fn argument(input: &Input) -> Option<Arg> {
    Some(match *input {
        Input::Word(name, help) => Arg::new(name).help(help).required(true),
        Input::Named(name, help) => Arg::new(name).long(name).help(help),
        Input::File(name, long, help) => Arg::new(name).long(long).value_name("path").help(help),
        Input::Flag(name, long, help) => Arg::new(name).long(long).help(help).action(ArgAction::SetTrue),
        Input::Fixed(..) => return None,
    })
}

/// Reads the command line. Returns the command, and the arguments that have its settings. `None` for other commands.
pub fn read(matches: &ArgMatches) -> Option<(Command, &ArgMatches)> {
    let (first, matches) = matches.subcommand()?;
    let (name, matches) = match matches.subcommand() {
        Some((second, matches)) => (format!("{first} {second}"), matches),
        None => (first.to_owned(), matches),
    };
    let row = ROWS.iter().find(|row| row.name == name)?;
    let text = |name| matches.get_one::<String>(name).cloned();
    let given = row.inputs.iter().filter_map(|input| {
        let value = match *input {
            Input::Word(name, _) | Input::Named(name, _) | Input::File(name, ..) => text(name)?,
            Input::Flag(name, ..) => matches.get_flag(name).then(|| "false".to_owned())?,
            Input::Fixed(_, value) => value.to_owned(),
        };
        Some((*input, value))
    });
    Some((
        Command {
            row,
            given: given.collect(),
            node: text("node"),
        },
        matches,
    ))
}

/// Does what the command says. Returns what to print.
///
/// # Errors
/// The reason why it is not done.
pub async fn run(config: &Config, command: &Command) -> Result<String, String> {
    let mut form = Vec::new();
    for (input, value) in &command.given {
        form.push(match *input {
            Input::File(name, ..) => (name, first_line(value)?),
            Input::Word(name, _) | Input::Named(name, _) | Input::Flag(name, ..) | Input::Fixed(name, _) => {
                (name, value.clone())
            }
        });
    }
    let (client, (method, path)) = (
        OperatorClient::to(config, command.node.as_deref())?,
        command.row.request,
    );
    let request = client.request(
        method.parse().unwrap_or(Method::GET),
        &format!("/rollcall/{path}"),
    );
    let request = if matches!(method, "POST" | "PUT") {
        request.form(&form)
    } else {
        request.query(&form)
    };
    let text = client
        .send(request)
        .await?
        .text()
        .await
        .map_err(|error| error.to_string())?;
    let printed = match (path, command.row.columns) {
        ("audit", _) => serde_json::from_str(&text).and_then(audit_lines),
        (_, "") => Ok(text + "\n"),
        (_, columns) => serde_json::from_str(&text).map(|items: Vec<Value>| table(columns, &items)),
    };
    printed.map_err(|error| format!("not an answer of a node: {error}"))
}

fn first_line(file: &str) -> Result<String, String> {
    let text = match file {
        "-" => std::io::stdin().lines().next().unwrap_or(Ok(String::new())),
        _ => std::fs::read_to_string(file),
    };
    let text = text.map_err(|error| format!("cannot read {file}: {error}"))?;
    Ok(text
        .trim_start_matches('\u{feff}')
        .lines()
        .next()
        .unwrap_or_default()
        .to_owned())
}

fn audit_lines(found: Found) -> serde_json::Result<String> {
    for member in found.missing {
        let _ = writeln!(
            std::io::stderr(),
            "rollcall: {member} has not answered, so its entries are missing"
        );
    }
    found
        .entries
        .iter()
        .map(|entry| Ok(serde_json::to_string(entry)? + "\n"))
        .collect()
}

fn table(columns: &str, items: &[Value]) -> String {
    let mut lines = vec![String::new(); items.len() + 1];
    for column in columns.split(' ') {
        let cells: Vec<_> = [column.to_owned()]
            .into_iter()
            .chain(items.iter().map(|item| cell(&item[column])))
            .collect();
        let width = cells
            .iter()
            .map(|cell| cell.chars().count())
            .max()
            .unwrap_or_default()
            .min(60);
        for (line, cell) in lines.iter_mut().zip(cells) {
            line.push_str(&format!("{cell:width$}  "));
        }
    }
    lines
        .iter()
        .map(|line| line.trim_end().to_owned() + "\n")
        .collect()
}

fn cell(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Bool(is_so) => if *is_so { "yes" } else { "no" }.to_owned(),
        Value::Number(time) => timestamp(Millis(time.as_u64().unwrap_or_default())),
        Value::Array(items) if !items.is_empty() => items.iter().map(cell).collect::<Vec<_>>().join(", "),
        _ => "-".to_owned(),
    }
}
