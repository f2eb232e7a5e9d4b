//! `rollcall users`, `roles`, `rights`, `tokens`, `who-can` and `audit`.

mod add_app;
mod audit;
pub(crate) mod error;
mod restarts;
mod table;

use self::add_app::AddApp;
use self::audit::Audit;
use std::io::{IsTerminal, stdout};

use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use reqwest::Method;
use rollcall_api_types::Time;
use rollcall_core::Millis;

use rollcall_wire::timestamp::timestamp;
use serde_json::Value;

use self::error::UsersError;
use self::table::{Input, ROWS, Row, SET_PASSWORD, WHO_CAN};
use crate::common_flags::json;
use crate::error::CommandError;
use crate::invocation::Invocation;
use crate::output::table::{Table, cell};
use crate::output::times::exact;
use crate::output::{Output, note};
use crate::password::read_secret;

/// The subcommand that does the same as its parent.
const LIST: &str = "list";
const AUDIT: &str = "audit";
const TOKENS: &str = "tokens";
const ADD_APP: &str = "add-app";

/// Describes the commands.
pub(crate) fn describe() -> Vec<Command> {
    let one = |name, row: &Row| {
        Command::new(name)
            .about(row.about)
            .after_help(restarts::help(row.name))
            .args(row.inputs.iter().filter_map(argument))
            .args((!row.columns.is_empty()).then(json))
    };
    let add_app = AddApp::augment_args(Command::new(ADD_APP))
        .about("Creates the role and the machine token of an application, unless they exist");
    let audit = Audit::augment_args(Command::new(AUDIT))
        .about("Prints the newest entries of the audit logs of all members, as lines of JSON")
        .arg(json().hide(true));
    let with_those_below = |top: &Row| {
        let below = ROWS
            .iter()
            .filter_map(|row| Some(one(row.name.strip_prefix(top.name)?.strip_prefix(' ')?, row)));
        let below: Vec<_> = below.collect();
        let list = (!below.is_empty()).then(|| one(LIST, top).about("Lists them"));
        one(top.name, top)
            .subcommands(list)
            .subcommands(below)
            .subcommands((top.name == TOKENS).then(|| add_app.clone()))
    };
    ROWS.iter()
        .filter(|row| !row.name.contains(' '))
        .map(with_those_below)
        .chain([audit])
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

/// Runs the command that these words name.
///
/// # Errors
/// The reason why it is not done.
pub(crate) async fn run(
    call: &Invocation,
    words: &[&str],
    arguments: &ArgMatches,
) -> Result<Output, CommandError> {
    match words {
        [AUDIT] => {
            return Audit::from_arg_matches(arguments)
                .map_err(UsersError::Arguments)?
                .run(call)
                .await;
        }
        [TOKENS, ADD_APP] => {
            return AddApp::from_arg_matches(arguments)
                .map_err(UsersError::Arguments)?
                .run(call)
                .await;
        }
        _ => {}
    }
    let name = words.strip_suffix(&[LIST]).unwrap_or(words).join(" ");
    let row = ROWS
        .iter()
        .find(|row| row.name == name)
        .ok_or(UsersError::Unknown(name))?;
    let mut form = form(row, arguments)?;
    if row.name == WHO_CAN
        && let Some((_, resource)) = form.iter_mut().find(|(field, _)| *field == "resource")
        && let Some((namespace, rest)) = resource
            .split_once(':')
            .filter(|(namespace, _)| !namespace.is_empty())
    {
        *resource = format!("{}:{rest}", call.namespace_id(namespace).await?);
    }
    Ok(send(call, row, form, arguments).await?)
}

async fn send(
    call: &Invocation,
    row: &Row,
    form: Vec<(&'static str, String)>,
    arguments: &ArgMatches,
) -> Result<Output, UsersError> {
    let client = &call.connection;
    let (method, path) = row.request;
    let request = client.request(
        method.parse().unwrap_or(Method::GET),
        &format!("/rollcall/{path}"),
    );
    let request = if matches!(method, "POST" | "PUT") {
        request.form(&form)
    } else {
        request.query(&form)
    };
    let response = client.send(request).await?;
    for warning in rollcall_users::warning::read(response.headers()) {
        note(format_args!("warning: {warning}"));
    }
    if let Some(advice) = restarts::advice(row.name, arguments) {
        note(format_args!("note: {advice}"));
    }
    let text = response.text().await?;
    let output = match row.columns {
        "" => Ok(Output::line(&text)),
        columns => serde_json::from_str(&text).map(|items: Vec<Value>| match call.json {
            true => Output::json(&items),
            false => table(columns, &items),
        }),
    };
    output.map_err(UsersError::NotANode)
}

/// The parameters of the request. Says in the words of the command line which files with a password or a hash it needs.
fn form(row: &Row, arguments: &ArgMatches) -> Result<Vec<(&'static str, String)>, UsersError> {
    let is_given_file =
        |input: &&Input| matches!(input, Input::File(name, ..) if arguments.contains_id(name));
    match row.inputs.iter().filter(is_given_file).count() {
        0 if row.name == SET_PASSWORD => return Err(UsersError::NoFile),
        0 | 1 => {}
        _ => return Err(UsersError::TwoFiles),
    }
    let (mut form, text) = (Vec::new(), |name| arguments.get_one::<String>(name).cloned());
    for input in row.inputs {
        let (name, value) = match *input {
            Input::Word(name, _) | Input::Named(name, _) => (name, text(name)),
            Input::File(name, ..) => (name, text(name).as_deref().map(read_secret).transpose()?),
            Input::Flag(name, ..) => (name, arguments.get_flag(name).then(|| "false".to_owned())),
            Input::Fixed(name, value) => (name, Some(value.to_owned())),
        };
        form.extend(value.map(|value| (name, value)));
    }
    Ok(form)
}

/// Scripts read these tables, so only a terminal gets the headings and times of the other tables.
fn table(columns: &str, items: &[Value]) -> Output {
    let is_terminal = stdout().is_terminal();
    // Only users of LDAP and OIDC have these fields, and tokens whose maker is known.
    let is_further =
        |name: &&str| !columns.contains(name) && items.iter().any(|item| item.get(name).is_some());
    let further = ["provider", "roles", "groupRoles", "madeBy"]
        .into_iter()
        .filter(is_further);
    let columns = &further.fold(columns.to_owned(), |all, name| all + " " + name);
    let row = |item: &Value| {
        columns
            .split(' ')
            .map(|column| cell(in_words(&item[column], is_terminal)))
            .collect()
    };
    let in_capitals = |c: char| {
        c.is_uppercase()
            .then_some('_')
            .into_iter()
            .chain(c.to_uppercase())
    };
    let headings: String = match is_terminal {
        true => columns.chars().flat_map(in_capitals).collect(),
        false => columns.into(),
    };
    Output::Table(Table::new(&headings, items.iter().map(row)))
}

fn in_words(value: &Value, is_terminal: bool) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Bool(is_so) => if *is_so { "yes" } else { "no" }.to_owned(),
        Value::Number(time) if is_terminal => exact(Time(time.as_u64().unwrap_or_default())),
        Value::Number(time) => timestamp(Millis(time.as_u64().unwrap_or_default())),
        Value::Array(items) => items
            .iter()
            .map(|item| in_words(item, is_terminal))
            .collect::<Vec<_>>()
            .join(", "),
        Value::Object(_) => {
            let [role, group] = ["role", "group"].map(|name| in_words(&value[name], is_terminal));
            format!("{role} (group {group})")
        }
        _ => String::new(),
    }
}
