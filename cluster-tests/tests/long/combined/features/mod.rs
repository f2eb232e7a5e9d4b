//! The applications. Each feature sets itself up, tells its judge so, and then checks what it holds until the run ends.

mod access;
mod artifacts;
mod bridge;
mod change_sets;
mod configurations;
mod consistency;
mod drain;
mod entries;
mod operators;
mod providers;
mod readers;
mod refusals;
mod rollouts;

use anyhow::Result;
use futures_util::FutureExt;
use futures_util::future::LocalBoxFuture;

use super::judge::Judge;
use super::stage::Stage;

pub(super) struct Feature {
    pub(super) name: &'static str,
    pub(super) run: for<'a> fn(&'a Stage, &'a Judge<'a>) -> LocalBoxFuture<'a, Result<()>>,
}

macro_rules! feature {
    ($name:literal, $run:path $(, $argument:expr)?) => {
        Feature {
            name: $name,
            run: |stage, judge| $run(stage, judge $(, $argument)?).boxed_local(),
        }
    };
}

pub(super) const FEATURES: &[Feature] = &[
    feature!("gRPC providers", providers::ephemeral, providers::Protocol::Grpc),
    feature!("HTTP providers", providers::ephemeral, providers::Protocol::Http),
    feature!("persistent instances by host name", providers::persistent),
    feature!("two protocols at one address", entries::two_protocols),
    feature!("subscribers", readers::subscribers),
    feature!("subscriber with a cluster filter", readers::filtered),
    feature!("subscriber of a long list", readers::long_list),
    feature!("the same with gzip", readers::compressed_list),
    feature!("UDP subscriber", readers::udp),
    feature!("DNS reader", readers::dns),
    feature!("remote subscriber", readers::remote),
    feature!("drained namespace", drain::callers),
    feature!("listeners", configurations::listeners),
    feature!("listeners with a secret", configurations::listeners_with_secret),
    feature!("long polling", configurations::long_polls),
    feature!("new processes", configurations::new_processes),
    feature!("history of a key", configurations::key_history),
    feature!("bad rollout, shared addresses", rollouts::bad, rollouts::SHARED),
    feature!("the same with instances", rollouts::bad, rollouts::REGISTERED),
    feature!("the same with a supervisor", rollouts::bad, rollouts::SUPERVISED),
    feature!("the same at own addresses", rollouts::bad, rollouts::APART),
    feature!("the same under a new leader", rollouts::bad_under_new_leader),
    feature!("good rollout", rollouts::good),
    feature!("proposed set", change_sets::proposed),
    feature!("rollout of a set", change_sets::rolled_out),
    feature!(
        "subscriber of a prompt",
        artifacts::subscriber,
        artifacts::Kind::Prompt
    ),
    feature!(
        "subscriber of a skill",
        artifacts::subscriber,
        artifacts::Kind::Skill
    ),
    feature!("webhooks", operators::webhooks),
    feature!("why", operators::why),
    feature!("canary", operators::canary),
    feature!("review", operators::review),
    feature!("token of an application", access::application_token),
    feature!("auditor", access::auditor),
    feature!("signing out", access::signing_out),
    feature!("harmful publications", refusals::harmful_publications),
    feature!("linearizable reads", consistency::linearizable_reads),
    feature!("conditional writes", consistency::conditional_writes),
    feature!("TLS between members", operators::member_tls),
];

pub(super) const BRIDGE_FEATURES: &[Feature] = &[
    feature!("gRPC providers", providers::ephemeral, providers::Protocol::Grpc),
    feature!("HTTP providers", providers::ephemeral, providers::Protocol::Http),
    feature!(
        "providers at Nacos",
        providers::ephemeral,
        providers::Protocol::AtNacos
    ),
    feature!("persistent instance", bridge::persistent),
    feature!("subscribers", readers::subscribers),
    feature!("subscriber at Nacos", bridge::subscriber),
    feature!("timed overrides", bridge::overrides),
    feature!("listeners on both sides", configurations::listeners),
    feature!("publisher at Nacos", configurations::listeners_of_nacos),
];
