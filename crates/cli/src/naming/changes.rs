//! `rollcall disable`, `enable`, `quarantine` and `weight`: one instance, all at one address, or all with some metadata.

use clap::{ArgAction, Args, Subcommand};
use rollcall_api_types::naming::{
    ChangeInstances, InstanceAction, InstanceChange, InstanceSelector, InstancesQuery, ListInstances,
    OverrideInfo, OverrideKind, RemainingInstances, TouchedInstances,
};
use rollcall_api_types::{DEFAULT_GROUP, ErrorCode, Name, Span};
use rollcall_core::model::host_port::join;
use rollcall_core::sdk::is_key_of_dubbo;
use rollcall_platform::printable::Printable;

use super::selection::{Address, Selection, short_name};
use super::{acknowledgements, borrowed, lending};
use crate::common_flags::{Scope, json};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::times::exact;
use crate::output::{Output, counted, note};
use crate::site_remarks::warn_of_readers;
use crate::terminal::{agrees, has_terminal};

/// Instances at one address among which `weight` looks for those of Dubbo.
const N_INSPECTED: usize = 1_000;

#[derive(Subcommand)]
pub(crate) enum Change {
    /// Hides instances from clients, until they are enabled or deregister
    #[command(override_usage = "rollcall disable [OPTIONS] [service] <ip or ip:port>")]
    Disable(Hiding),
    /// Hides instances from clients, however often they register again
    #[command(override_usage = "rollcall quarantine [OPTIONS] [service] <ip or ip:port>")]
    Quarantine(Hiding),
    /// Shows disabled and quarantined instances again
    #[command(override_usage = "rollcall enable [OPTIONS] [service] <ip or ip:port>")]
    Enable(AtAddress),
    /// Overrides the weight of instances, from 0 to 10000. Dubbo ignores it
    #[command(override_usage = "rollcall weight [OPTIONS] [service] <ip or ip:port> <weight or reset>")]
    Weight(ForAWhile),
}

#[derive(Args)]
#[command(arg = json(), after_help = "Without a service, it touches all instances at the address, in all namespaces.\n\
                                      With --metadata it needs no address, and then looks in one namespace, unless -A.")]
pub(crate) struct AtAddress {
    #[arg(num_args = 1..=3, action = ArgAction::Append, hide = true)]
    words: Vec<String>,
    /// the address, in place of the argument
    #[arg(long, value_name = "address")]
    ip: Option<String>,
    #[command(flatten)]
    scope: Scope,
    /// only this cluster
    #[arg(long, value_name = "name")]
    cluster: Option<String>,
    /// only the instances that have this metadata now
    #[arg(short, long, value_name = "key=value")]
    metadata: Vec<String>,
    /// wait for the subscribers to acknowledge, up to 30s or this time
    #[arg(long, value_name = "time", num_args = 0..=1, default_missing_value = "30s", conflicts_with = "dry_run")]
    wait: Option<Span>,
    /// only list the instances that would be touched
    #[arg(long)]
    dry_run: bool,
}

#[derive(Args)]
pub(crate) struct ForAWhile {
    #[command(flatten)]
    instances: AtAddress,
    /// end it after this time, such as 10m
    #[arg(long = "for", value_name = "time")]
    duration: Option<Span>,
    /// why, for your colleagues
    #[arg(long, value_name = "text")]
    reason: Option<String>,
}

#[derive(Args)]
pub(crate) struct Hiding {
    #[command(flatten)]
    terms: ForAWhile,
    /// also replace one that would last longer
    #[arg(long)]
    shorten: bool,
}

impl ForAWhile {
    fn of(self, action: InstanceAction, shorten: bool) -> (AtAddress, InstanceChange) {
        let change = InstanceChange {
            action,
            duration: self.duration,
            reason: self.reason,
            shorten,
            ..InstanceChange::default()
        };
        (self.instances, change)
    }
}

/// Runs the command.
pub(crate) async fn run(call: &Invocation, change: Change) -> Result<Outcome, CommandError> {
    let (name, verb, (arguments, mut change)) = match change {
        Change::Disable(it) => (
            "disable",
            "disabled".to_owned(),
            it.terms.of(InstanceAction::Disable, it.shorten),
        ),
        Change::Quarantine(it) => (
            "quarantine",
            "quarantined".into(),
            it.terms.of(InstanceAction::Quarantine, it.shorten),
        ),
        Change::Enable(instances) => ("enable", "enabled".into(), (instances, InstanceChange::default())),
        Change::Weight(it) => {
            let (mut instances, mut change) = it.of(InstanceAction::ResetWeight, false);
            let verb = match instances.words.pop().unwrap_or_default().as_str() {
                "reset" => "reset the weight of".into(),
                text => {
                    (change.action, change.weight) = (InstanceAction::Weight, Some(weight(text)?));
                    format!("gave the weight {text} to")
                }
            };
            ("weight", verb, (instances, change))
        }
    };
    change.dry_run = arguments.dry_run;
    let selection = selection(call, name, &arguments).await?;
    let selector = InstanceSelector {
        services: selection.services.clone(),
        ip: selection.host(),
        port: selection.port(),
        cluster: arguments.cluster,
        metadata: arguments.metadata,
    };
    if has_terminal() && !change.dry_run {
        let preview = InstanceChange {
            dry_run: true,
            ..change.clone()
        };
        confirm(&send(call, &selection, &selector, &preview).await?.remaining)?;
    }
    let touched = send(call, &selection, &selector, &change).await?;
    warn(call, &change, &touched).await;
    warn_of_dubbo(call, &change, &selector).await;
    let output = call.show(&touched, |touched| summary(&verb, touched, change.dry_run));
    match arguments.wait {
        Some(patience) => acknowledgements::wait(call, output, &touched, patience).await,
        None => Ok(output.into()),
    }
}

fn weight(text: &str) -> Result<f64, CommandError> {
    let weight = text
        .parse()
        .ok()
        .filter(|weight| (0.0..=10_000.0).contains(weight));
    weight.ok_or_else(|| CommandError::Usage(format!("{text:?} is no weight, want 0 to 10000, or reset")))
}

async fn selection(call: &Invocation, name: &str, arguments: &AtAddress) -> Result<Selection, CommandError> {
    let words = Vec::from_iter(arguments.words.iter().chain(&arguments.ip).map(String::as_str));
    let has_metadata = !arguments.metadata.is_empty();
    let (service, address) = match words[..] {
        [] if has_metadata => (None, None),
        [word] if has_metadata && arguments.ip.is_none() && !Address::from(word).is_numeric() => {
            (Some(word), None)
        }
        [address] => (None, Some(address)),
        [service, address] => (Some(service), Some(address)),
        _ => {
            return Err(CommandError::Usage(format!(
                "{name} needs an address or --metadata, perhaps after a service"
            )));
        }
    };
    Selection::new(call, &arguments.scope, service, address).await
}

async fn send(
    call: &Invocation,
    selection: &Selection,
    selector: &InstanceSelector,
    change: &InstanceChange,
) -> Result<TouchedInstances, CommandError> {
    match call.connection.call::<ChangeInstances>(selector, change).await {
        Err(refusal) if refusal.code == Some(ErrorCode::NotFound) => {}
        other => return Ok(other?),
    }
    let namespaces = call.namespaces().await.unwrap_or_default();
    let named = namespaces
        .iter()
        .find(|it| Some(&it.id) == selection.services.namespace.as_ref());
    if let Some(unread) = named.filter(|it| !it.may_services.read) {
        return Err(CommandError::Failed(format!(
            "nothing has changed: to find instances in namespace {}, this command needs the permission r",
            unread.id
        )));
    }
    let advice = match (&selection.services.name, &selection.address) {
        (None, Some(word)) if !word.is_numeric() && word.port.is_none() => {
            format!(". If {word} is a service, add an address or --metadata")
        }
        _ => selection.elsewhere(call).await,
    };
    let with = match selector.metadata.is_empty() {
        true => String::new(),
        false => format!(" with {}", selector.metadata.join(" and ")),
    };
    Err(CommandError::Failed(format!(
        "there is no instance{selection}{with}, so nothing has changed{advice}"
    )))
}

/// Asks before a change hides the last usable instance of a service.
pub(super) fn confirm(remaining: &[RemainingInstances]) -> Result<(), CommandError> {
    let mut emptied = remaining
        .iter()
        .filter(|it| it.before > 0 && it.usable == 0)
        .peekable();
    if emptied.peek().is_none() {
        return Ok(());
    }
    emptied.map(|counts| remaining_line(counts, true)).for_each(note);
    match agrees("Go on?") {
        true => Ok(()),
        false => Err(CommandError::Failed(
            "nothing has changed: you have not agreed".into(),
        )),
    }
}

async fn warn_of_dubbo(call: &Invocation, change: &InstanceChange, selector: &InstanceSelector) {
    if change.weight.is_some() && has_dubbo(call, selector).await {
        note(
            "warning: Dubbo ignores this weight, also 0, so its consumers go on calling. `rollcall disable` stops them",
        );
    }
}

/// True when Dubbo has registered one of the instances.
async fn has_dubbo(call: &Invocation, selector: &InstanceSelector) -> bool {
    let query = InstancesQuery {
        services: selector.services.clone(),
        ip: selector.ip.clone(),
        port: selector.port,
        cluster: selector.cluster.clone(),
        metadata: selector.metadata.clone(),
        ..InstancesQuery::default()
    };
    let page = call
        .connection
        .list::<ListInstances, _>(&query, N_INSPECTED)
        .await;
    let instances = page.map(|page| page.items).unwrap_or_default();
    let mut keys = instances.iter().flat_map(|it| it.registered.metadata.keys());
    keys.any(|key| is_key_of_dubbo(key))
}

/// Says whose calls the change affects through fallbacks.
async fn warn(call: &Invocation, change: &InstanceChange, touched: &TouchedInstances) {
    touched.fallbacks.iter().map(borrowed::warning).for_each(note);
    touched.lending.iter().map(lending::warning).for_each(note);
    if matches!(
        change.action,
        InstanceAction::Disable | InstanceAction::Quarantine
    ) || change.weight == Some(0.0)
    {
        warn_of_readers(call, |id| {
            touched.instances.iter().any(|it| it.service.namespace == id)
        })
        .await;
    }
}

fn summary(verb: &str, touched: &TouchedInstances, is_dry_run: bool) -> Output {
    let verb = if is_dry_run { "would touch" } else { verb };
    let until = touched.until.map(|until| format!(" until {}", exact(until)));
    let mut text = format!(
        "{verb} {}{}:\n",
        counted(touched.touched, "instance"),
        until.unwrap_or_default()
    );
    for key in &touched.instances {
        let (service, address) = (short_name(&key.service), join(&key.ip, key.port));
        let line = format_args!("{service} at {address} in namespace {}", key.service.namespace);
        text += &format!("  {}\n", Printable(line));
    }
    let remaining = touched
        .remaining
        .iter()
        .map(|counts| remaining_line(counts, is_dry_run));
    for line in touched.kept.iter().map(kept_line).chain(remaining) {
        text += &format!("{}\n", Printable(line));
    }
    Output::Text(text)
}

fn kept_line(longer: &OverrideInfo) -> String {
    let key = &longer.key;
    let group = key.group.as_deref().unwrap_or(DEFAULT_GROUP);
    let service = short_name(&Name::new(
        &key.namespace,
        group,
        key.name.as_deref().unwrap_or_default(),
    ));
    let address = join(
        key.ip.as_deref().unwrap_or_default(),
        key.port.unwrap_or_default(),
    );
    let state = match key.kind {
        OverrideKind::Quarantine => "quarantined",
        _ => "disabled",
    };
    let end = longer
        .until
        .map_or("without an end".into(), |until| format!("until {}", exact(until)));
    let by = longer.by.iter().map(|by| format!(", by {by}"));
    let terms = String::from_iter(by.chain(longer.reason.iter().map(|reason| format!(", \"{reason}\""))));
    format!("{service} at {address} stays {state} {end}{terms}; --shorten replaces that")
}

pub(super) fn remaining_line(counts: &RemainingInstances, is_dry_run: bool) -> String {
    let verb = if is_dry_run { "would have" } else { "has" };
    let usable = match counts.usable {
        0 => "no usable instance left".into(),
        n => counted(n, "usable instance"),
    };
    let (name, namespace) = (short_name(&counts.service), &counts.service.namespace);
    format!("{name} in namespace {namespace} {verb} {usable}")
}
