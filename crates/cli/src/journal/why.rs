//! `rollcall why`: the state of each instance, its cause, and what to do about it, in sentences.

use clap::Args;
use rollcall_api_types::events::{
    EventKind, ExplainedState, Explanation, FetchedConfiguration, InstanceExplanation, RefusalInfo,
    RefusedRequest, ServiceExplanation, WaitingSubscriber, Why, WhyQuery,
};
use rollcall_api_types::{DEFAULT_NAMESPACE, Limit, Name, Time};
use rollcall_core::model::host_port::join;
use rollcall_core::model::service_key::DEFAULT_CLUSTER;
use rollcall_platform::printable::Printable;

use super::{causes, wording};
use crate::cluster::unconfirmed;
use crate::common_flags::{json, limit};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::naming::selection::{Selection, Subject, short_name, suggestion};
use crate::naming::{borrowed, lending};
use crate::output::colour::Tone;
use crate::output::times::{age, exact};
use crate::output::{Output, counted};
use crate::site_remarks::SiteRemarks;

/// The number of events below an instance that clients cannot call, or could not call before.
const EVENTS_SHOWN: usize = 3;
/// The number of subscribers that are named.
const SUBSCRIBERS_SHOWN: usize = 3;
/// The number of refusals below a service.
const REFUSALS_SHOWN: usize = 3;
/// The number of gaps that are named.
const GAPS_SHOWN: usize = 3;

/// Explains the state of the instances of a service or at an address, also if they are gone
#[derive(Args)]
#[command(arg = json())]
#[command(mut_arg("subject", |subject| subject.required_unless_present("ip")))]
#[command(mut_arg("ip", |ip| ip.help("only this IP address or host name")))]
pub(crate) struct WhyArguments {
    #[command(flatten)]
    about: Subject,
    /// the most instances; those in trouble come first
    #[arg(long, value_name = "number", value_parser = limit(), default_value = "20")]
    limit: usize,
}

/// Runs the command.
pub(crate) async fn run(call: &Invocation, arguments: WhyArguments) -> Result<Outcome, CommandError> {
    let selection = Selection::of(call, &arguments.about).await?;
    let query = WhyQuery {
        subject: selection.subject_filter(),
        limit: Limit::near(arguments.limit),
    };
    let found = call.connection.call::<Why>(&query, &()).await?;
    if found.items.is_empty()
        && found.refusals.is_empty()
        && (found.services.is_empty() || query.subject.ip.is_some())
    {
        let since = exact(found.searched_since);
        let elsewhere = match found.similar.is_empty() {
            true => selection.elsewhere(call).await,
            false => suggestion(&found.similar),
        };
        let gaps: String = found
            .gaps
            .iter()
            .take(GAPS_SHOWN)
            .map(wording::gap)
            .chain(doubt(&found))
            .map(|remark| format!("; {remark}"))
            .collect();
        let text = format!(
            "there is no instance{selection}, and the history since {since} has none{gaps}{elsewhere}"
        );
        return Err(CommandError::Failed(text));
    }
    let sites = SiteRemarks::fetch(call).await;
    Ok(Outcome::without(
        call.show(&found, |found| lines(found, &sites)),
        &found.missing,
    ))
}

/// Says that other members may list something else.
fn doubt(found: &Explanation) -> Option<String> {
    let state = unconfirmed::describe(found.unconfirmed.as_ref()?);
    Some(format!("this node's {state}. Ask another node too"))
}

fn lines(found: &Explanation, sites: &SiteRemarks) -> Output {
    let mut lines = Vec::from_iter(doubt(found).map(|doubt| (Tone::Warning, format!("Note: {doubt}."))));
    for service in &found.services {
        let refusals = found
            .refusals
            .iter()
            .filter(|refusal| refusal.service == service.service);
        let refusals: Vec<_> = refusals.take(REFUSALS_SHOWN).collect();
        let is_refused = refusals
            .iter()
            .any(|refusal| refusal.request == RefusedRequest::Registration);
        lines.push(about_service(service, is_refused, found.searched_since));
        let fallback = service.fallback.iter().filter(|_| service.alias_of.is_none());
        let below = fallback
            .flat_map(|fallback| borrowed::explanation(fallback, service.usable))
            .chain(service.lending.iter().flat_map(lending::explanation))
            .chain(service.called_by_dubbo.map(about_dubbo))
            .chain(sites.about(service))
            .chain(who_waits(service))
            .chain(refusals.iter().map(|refusal| about_refusal(refusal)))
            .chain(remedy(service, refusals.first().copied()))
            .chain(elsewhere(&found.similar).filter(|_| service.usable + service.n_borrowed() == 0));
        lines.extend(below.map(|line| (Tone::Plain, format!("  {line}"))));
    }
    for instance in &found.items {
        lines.push((Tone::Plain, String::new()));
        lines.extend(about_instance(instance, found.unconfirmed.is_none()));
    }
    let n_more = found.total.saturating_sub(found.items.len());
    let mut remarks: Vec<_> = found.gaps.iter().take(GAPS_SHOWN).map(wording::gap).collect();
    remarks.extend((n_more > 0).then(|| format!("{n_more} more are not shown; see --limit")));
    if found.has_older {
        remarks.push(format!(
            "`rollcall events` has what happened before {}",
            exact(found.searched_since)
        ));
    }
    lines.extend((!remarks.is_empty()).then(|| (Tone::Plain, String::new())));
    lines.extend(
        remarks
            .into_iter()
            .map(|remark| (Tone::Warning, format!("Note: {remark}."))),
    );
    Output::Lines(
        lines
            .into_iter()
            .map(|(tone, line)| (tone, Printable(line).to_string()))
            .collect(),
    )
}

/// Sentences that name the first subscribers whose lists have nothing to call.
fn who_waits(service: &ServiceExplanation) -> Option<String> {
    let name = |WaitingSubscriber { identity, clusters }: &WaitingSubscriber| {
        let application = identity.application.as_ref().map(|name| format!("{name} at "));
        let clusters = (!clusters.is_empty()).then(|| format!(" in cluster \"{clusters}\""));
        format!(
            "{}{}{}",
            application.unwrap_or_default(),
            identity.ip,
            clusters.unwrap_or_default()
        )
    };
    let mut names: Vec<_> = service.waiting.iter().map(name).collect();
    names.dedup();
    let more = if names.len() > SUBSCRIBERS_SHOWN {
        ", and others"
    } else {
        ""
    };
    names.truncate(SUBSCRIBERS_SHOWN);
    let subscribers = counted(service.waiting.len(), "subscriber");
    (!names.is_empty()).then(|| format!("Waiting for it: {subscribers} ({}{more}).", names.join(", ")))
}

fn about_refusal(refusal: &RefusalInfo) -> String {
    let request = match refusal.request {
        RefusedRequest::Registration => "a registration",
        RefusedRequest::Heartbeat => "a heartbeat",
        RefusedRequest::Other => "a request",
    };
    let address = refusal
        .ip
        .as_ref()
        .zip(refusal.port)
        .map(|(ip, port)| format!(" of {}", join(ip, port)));
    let account = refusal.account.as_ref().map(|account| format!(" by {account}"));
    let repeated = (refusal.repetitions > 1).then(|| {
        format!(
            ", {} times since {}",
            refusal.repetitions,
            exact(refusal.first_time)
        )
    });
    format!(
        "Node {} has refused {request}{}{} from {} at {} ({} ago){}: {}.",
        refusal.node,
        address.unwrap_or_default(),
        account.unwrap_or_default(),
        refusal.from,
        exact(refusal.time),
        age(refusal.time),
        repeated.unwrap_or_default(),
        refusal.reason.trim_end_matches(['.', '!', ';']),
    )
}

/// What helps with a service, where the advice for its instances does not say it.
fn remedy(service: &ServiceExplanation, last_refusal: Option<&RefusalInfo>) -> Option<String> {
    let advice = match last_refusal {
        Some(refusal) if refusal.denied => {
            let Name {
                namespace,
                group,
                name,
            } = &service.service;
            format!(
                "check the login of the client at {}. It needs the permission w on {namespace}:{group}:naming/{name}.",
                refusal.from
            )
        }
        Some(refusal) => format!(
            "mend that reason, at the node or in the client at {}.",
            refusal.from
        ),
        None if service.alias_of.is_some() => "nothing.".into(),
        None if service.unregistered && service.n_borrowed() == 0 => {
            "start its provider, or check the namespace, group and name on both sides.".into()
        }
        None if service.clusters.is_empty() => return None,
        None => format!(
            "check the clusters on both sides; their case counts. Instances to call are only in {}.",
            service.clusters.join(", ")
        ),
    };
    Some(format!("What to do: {advice}"))
}

/// The services that may be meant.
fn elsewhere(similar: &[Name]) -> Option<String> {
    let place = |name: &Name| {
        format!(
            "{} in group {} of namespace {}",
            name.name, name.group, name.namespace
        )
    };
    let places: Vec<_> = similar.iter().map(place).collect();
    (!places.is_empty()).then(|| format!("Registered are: {}.", places.join("; ")))
}

fn about_dubbo(n_further: usize) -> String {
    let further = counted(n_further, "further instance");
    format!("Dubbo ignores health and weights, and calls {further}. `rollcall disable` stops that.")
}

fn about_service(found: &ServiceExplanation, is_refused: bool, searched_since: Time) -> (Tone, String) {
    let (name, registered) = (
        full_name(&found.service),
        counted(found.registered, "registered instance"),
    );
    if let Some(full) = &found.alias_of {
        let what = "Dubbo also subscribes to this older spelling of";
        return (
            Tone::Heading,
            format!("{name}: {what} {}, which is registered.", full.name),
        );
    }
    if found.n_borrowed() > 0 {
        let borrowed = counted(found.n_borrowed(), "borrowed instance");
        let n_own = found.called.saturating_sub(found.n_borrowed());
        let own = (found.registered > 0).then(|| format!(", and {n_own} of {registered}"));
        let doubt = found.protect_threshold.map_or(
            "",
            |_| " None is healthy: the protection threshold of the source is the last resort.",
        );
        return (
            Tone::Warning,
            format!(
                "{name}: clients can call {borrowed}{}.{doubt}",
                own.unwrap_or_default()
            ),
        );
    }
    if found.unregistered {
        let since = exact(searched_since);
        let what = if is_refused {
            "each registration was refused"
        } else {
            "nobody has registered it"
        };
        return (
            Tone::Bad,
            format!("{name}: {what}, in the history since {since}."),
        );
    }
    if let Some(threshold) = found
        .protect_threshold
        .filter(|_| found.called > found.usable && found.kept_until.is_none())
    {
        let (called, n_unhealthy) = (found.called, found.called - found.usable);
        return (
            Tone::Bad,
            format!(
                "{name}: clients call {called} of {registered}, {n_unhealthy} of them unhealthy, because the protection threshold {threshold} is reached."
            ),
        );
    }
    if found.usable > 0 {
        let (tone, clients) = match found.waiting.is_empty() {
            true => (Tone::Heading, "clients"),
            false => (
                Tone::Warning,
                "some subscribers have no instance to call; other clients",
            ),
        };
        return (
            tone,
            format!("{name}: {clients} can call {} of {registered}.", found.usable),
        );
    }
    // The time is that of the own instances. Clients may have had borrowed ones for longer.
    let has_sources = found
        .fallback
        .as_ref()
        .is_some_and(|fallback| !fallback.rule.sources.is_empty());
    let since = since(found.empty_since.filter(|_| !has_sources));
    let sentences = match found.kept_until {
        Some(until) => format!(
            "it has no instance to call{since}. A guard shows clients the last list until {}.",
            exact(until)
        ),
        None => format!("clients have no instance to call{since}. It has {registered}."),
    };
    (Tone::Bad, format!("{name}: {sentences}"))
}

fn about_instance(instance: &InstanceExplanation, is_confirmed: bool) -> Vec<(Tone, String)> {
    let (tone, state) = match instance.state {
        ExplainedState::Gone => (Tone::Bad, "is gone"),
        ExplainedState::Quarantined => (Tone::Warning, "is in quarantine"),
        ExplainedState::Disabled => (Tone::Warning, "is disabled"),
        ExplainedState::Unhealthy => (Tone::Bad, "is unhealthy"),
        ExplainedState::Weightless => (Tone::Warning, "has the weight 0"),
        ExplainedState::Orphaned => (Tone::Warning, "is listed, but without its client"),
        ExplainedState::Up => (Tone::Good, "is up"),
        ExplainedState::Other => (Tone::Plain, "is in a state that only a newer release knows"),
    };
    let (address, name) = (join(&instance.ip, instance.port), full_name(&instance.service));
    let cluster = (instance.cluster != DEFAULT_CLUSTER).then(|| format!(" in cluster {}", instance.cluster));
    let heading = format!(
        "{address} of {name}{} {state}{}.",
        cluster.unwrap_or_default(),
        since(instance.since)
    );
    let mut lines = vec![(tone, heading)];
    let end = instance
        .until
        .map(|until| format!(" This ends at {}.", exact(until)));
    let is_called_anyway =
        instance.called && !matches!(instance.state, ExplainedState::Up | ExplainedState::Orphaned);
    let called = if is_called_anyway {
        " Clients call it all the same."
    } else {
        ""
    };
    let fate = match instance.state {
        ExplainedState::Orphaned if is_confirmed => " It goes soon, unless the client registers again.",
        ExplainedState::Orphaned => " Its client may be well at a member that this node does not hear.",
        _ => "",
    };
    let mut below = vec![format!(
        "{}{fate}{}{called}",
        causes::cause(instance),
        end.unwrap_or_default()
    )];
    below.extend(instance.fetched.iter().map(about_fetch));
    let outage = (instance.events.iter())
        .position(|event| matches!(event.kind, EventKind::Down | EventKind::Unhealthy));
    // An instance that is up again shows its last outage, with what came before and after.
    let (heading, n_skipped) = match (causes::advice(instance), outage) {
        (Some(advice), _) => (Some(format!("What to do: {advice}")), 0),
        (None, Some(place)) => (Some("It was out before:".to_owned()), place.saturating_sub(1)),
        (None, None) => (None, 0),
    };
    if let Some(heading) = heading {
        below.push(heading);
        let shown = instance.events.iter().skip(n_skipped).take(EVENTS_SHOWN).rev();
        below
            .extend(shown.map(|event| format!("  {}  {}", exact(event.time), wording::what_happened(event))));
    }
    lines.extend(below.into_iter().map(|line| (Tone::Plain, format!("  {line}"))));
    lines
}

fn about_fetch(fetch: &FetchedConfiguration) -> String {
    let gray = if fetch.gray { "the gray " } else { "" };
    format!(
        "Shortly before its failure, at {}, its address fetched {gray}version {} of {}.",
        exact(fetch.time),
        fetch.version,
        full_name(&fetch.name)
    )
}

/// Such as ` since 2030-01-31 03:12:00 CET (5h ago)`.
fn since(time: Option<Time>) -> String {
    time.map(|time| format!(" since {} ({} ago)", exact(time), age(time)))
        .unwrap_or_default()
}

fn full_name(service: &Name) -> String {
    match service.namespace.as_str() {
        DEFAULT_NAMESPACE => short_name(service),
        namespace => format!("{} (namespace {namespace})", short_name(service)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn sentences(state: &str, cause: &str) -> String {
        let instance = json!({
            "service": {"namespace": "dev", "name": "a;b"}, "ip": "10.0.0.7", "port": 80, "cluster": "DEFAULT",
            "state": state, "cause": cause, "by": {"user": "ann"}, "node": "n1:1", "events": [],
        });
        let lines = about_instance(&serde_json::from_value(instance).unwrap(), true);
        lines.into_iter().map(|(_, line)| line + "\n").collect()
    }

    #[test]
    fn each_cause_of_trouble_has_its_own_sentence_and_a_remedy() {
        for (state, cause, why, remedy) in [
            (
                "gone",
                "deregistered",
                "deregistered by ann",
                "start the application at 10.0.0.7",
            ),
            (
                "gone",
                "connectionClosed",
                "to node n1:1 was closed",
                "crashed or was killed",
            ),
            ("gone", "connectionSilent", "stopped answering", "hangs"),
            ("gone", "cutOff", "cut off by node n1:1", "log of node n1:1"),
            ("gone", "beatsStopped", "heartbeats have stopped", "over HTTP"),
            (
                "gone",
                "nodeLost",
                "node n1:1, which was lost",
                "addresses of all nodes",
            ),
            ("gone", "replaced", "has replaced it", "one batch"),
            ("gone", "accountRemoved", "which was removed", "`rollcall audit`"),
            (
                "gone",
                "tokenExpired",
                "which has expired",
                "`rollcall tokens add`",
            ),
            (
                "gone",
                "moveFailed",
                "left node n1:1 on request",
                "addresses of all nodes",
            ),
            ("gone", "operator", "removed by ann", "register it again"),
            ("gone", "repair", "repaired", "`rollcall verify`"),
            ("gone", "ofALaterRelease", "not recorded", "look at the log"),
            (
                "unhealthy",
                "probe",
                "health check from node n1:1 fails",
                "10.0.0.7:80 listens",
            ),
            ("orphaned", "nodeLost", "It goes soon", "`rollcall members`"),
            (
                "disabled",
                "operator",
                "disabled by ann",
                "`rollcall enable -n dev 'a;b' 10.0.0.7:80`",
            ),
            (
                "disabled",
                "registered",
                "Its own client",
                "wait for the application",
            ),
            (
                "quarantined",
                "operator",
                "hidden from clients by ann",
                "`rollcall enable ",
            ),
            ("weightless", "operator", "set by ann", "10.0.0.7:80 reset`"),
        ] {
            let text = sentences(state, cause);
            let (first, second) = text.split_once("What to do: ").unwrap();
            assert!(first.contains(why) && second.contains(remedy), "{text}");
        }
    }

    #[test]
    fn a_failed_check_of_a_host_name_may_be_a_failed_lookup() {
        for (ip, names_lookup) in [("db.example", true), ("10.0.0.7", false), ("::1", false)] {
            let instance = json!({
                "service": {"name": "db"}, "ip": ip, "port": 80, "cluster": "DEFAULT",
                "state": "unhealthy", "cause": "probe", "events": [],
            });
            let lines = about_instance(&serde_json::from_value(instance).unwrap(), true);
            let text: String = lines.into_iter().map(|(_, line)| line).collect();
            assert_eq!(text.contains("look up the name"), names_lookup, "{text}");
        }
    }

    #[test]
    fn an_instance_that_is_up_again_shows_its_last_outage() {
        let event = |(kind, cause)| {
            json!({
                "id": "1", "time": "2030-01-31T03:12:05Z", "kind": kind, "cause": cause, "repetitions": 1,
                "subject": {
                    "type": "instance", "namespace": "dev", "group": "G", "name": "a", "ip": "10.0.0.7", "port": 80,
                    "cluster": "DEFAULT",
                },
            })
        };
        let changed = ("changed", "operator");
        let events = [
            changed,
            changed,
            changed,
            ("up", "registered"),
            ("down", "beatsStopped"),
        ]
        .map(event);
        let instance = json!({
            "service": {"namespace": "dev", "name": "a"}, "ip": "10.0.0.7", "port": 80, "cluster": "DEFAULT",
            "state": "up", "cause": "registered", "events": events,
        });
        let instance: InstanceExplanation = serde_json::from_value(instance).unwrap();
        let lines: Vec<_> = about_instance(&instance, true)
            .into_iter()
            .map(|(_, line)| line)
            .collect();
        assert_eq!(lines[2], "  It was out before:");
        assert!(
            lines[3].ends_with(&wording::what_happened(&instance.events[4])),
            "{lines:?}"
        );
        assert_eq!(lines.len(), 5);
    }

    #[test]
    fn an_instance_that_is_up_needs_no_remedy() {
        assert_eq!(
            sentences("up", "registered"),
            "10.0.0.7:80 of a;b (namespace dev) is up.\n  It was registered by ann at node n1:1.\n"
        );
    }
}
