//! `rollcall switches`: the settings that operators change while the nodes run.

use clap::Command;
use rollcall_api_types::Paging;
use rollcall_api_types::administration::{ListSwitches, SetSwitch, Switch, SwitchName, SwitchValue};

use crate::common_flags::{json, switch, word};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::colour::Tone;
use crate::output::table::{Cell, Table, cell};
use crate::output::{Output, note};

/// Describes the command.
pub(super) fn describe() -> Command {
    let listing = [
        switch("all", "also those that only exist for tools of Nacos"),
        json(),
    ];
    let name = word("name", "name of the switch");
    let value = word("value", "such as false or 5000").allow_hyphen_values(true);
    Command::new("switches")
        .about("Lists or sets the switches of the cluster")
        .args(&listing)
        .subcommand(Command::new("list").about("Lists the switches").args(&listing))
        .subcommand(
            Command::new("get")
                .about("Prints the value of a switch")
                .args([name.clone(), json()]),
        )
        .subcommand(
            Command::new("set")
                .about("Sets a switch on all nodes")
                .args([name, value, json()]),
        )
}

/// Runs the command. `action` has the name of its subcommand, if any.
pub(crate) async fn run(call: &Invocation<'_>, action: &[&str]) -> Result<Outcome, CommandError> {
    let name = call.given("name");
    if action == ["set"] {
        let value = SwitchValue {
            value: call.given("value"),
        };
        let set = call
            .connection
            .call::<SetSwitch>(&SwitchName { name }, &value)
            .await?;
        if !set.has_effect {
            note(format_args!("warning: {} is stored, but has no effect", set.name));
        }
        return Ok(call
            .show(&set, |set| {
                Output::line(format_args!("{} is now {}", set.name, set.value))
            })
            .into());
    }
    let mut page = call
        .connection
        .list::<ListSwitches, _>(&Paging::default(), usize::MAX)
        .await?;
    if action == ["get"] {
        let unknown = || {
            CommandError::Failed(format!(
                "there is no switch {name}. See `rollcall switches --all`"
            ))
        };
        let found = page
            .items
            .iter()
            .find(|switch| switch.name == name)
            .ok_or_else(unknown)?;
        return Ok(call.show(found, |switch| Output::line(&switch.value)).into());
    }
    page.items
        .retain(|switch| switch.has_effect || call.is_set("all"));
    Ok(call.listed(&page, "found no switches", |switches| {
        Table::new("NAME VALUE DEFAULT EFFECT", switches.iter().map(row))
            .column_if("EFFECT", call.is_set("all"))
    }))
}

fn row(switch: &Switch) -> Vec<Cell> {
    let tone = if switch.value == switch.default {
        Tone::Plain
    } else {
        Tone::Warning
    };
    let effect = if switch.has_effect { "yes" } else { "none" };
    vec![
        cell(&switch.name),
        Cell::toned(&switch.value, tone),
        cell(&switch.default),
        cell(effect),
    ]
}
