//! `rollcall dns`.

use clap::Command;
use rollcall_api_types::naming::GetService;
use rollcall_core::model::dns_label;

use crate::common_flags::{group, json, namespace, option, switch, word};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::Output;

/// Describes the command.
pub(super) fn describe() -> Command {
    let name = Command::new("name")
        .about("Prints the DNS name of a service")
        .arg(word("service", "name of the service, or group@@name"))
        .args([namespace(), group("group of the service")])
        .arg(option("cluster", "name", "only this cluster"))
        .arg(switch("hashed", "the name that never stands for another service"))
        .arg(json());
    Command::new("dns")
        .about("Shows how programs find services by DNS")
        .subcommand_required(true)
        .subcommand(name)
}

/// Runs `rollcall dns name`.
pub(crate) async fn name(call: &Invocation<'_>) -> Result<Outcome, CommandError> {
    let service = call
        .connection
        .call::<GetService>(&call.name("service"), &())
        .await?;
    let off = || CommandError::Failed("this node answers no DNS queries. Start it with --dns-port".into());
    let mut names = service.dns.ok_or_else(off)?;
    if let Some(cluster) = call.text("cluster") {
        let label = dns_label::folded(&cluster);
        for name in [&mut names.name, &mut names.hashed_name] {
            *name = format!("{label}._c.{name}");
        }
    }
    let output = call.show(&names, |names| match call.is_set("hashed") {
        true => Output::line(&names.hashed_name),
        false => Output::line(&names.name),
    });
    Ok(output.into())
}
