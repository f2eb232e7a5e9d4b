//! `rollcall demo`: runs a small, living shop in a cluster.
//!
//! The shop uses only `rollcall-client`, as the applications of a real shop would. All of it is in the group `DEMO`. Its instances
//! are ephemeral, so no node checks their addresses.

mod configurations;
mod process;
mod services;
mod shop;

use rollcall_api_types::administration::{CreateNamespace, NamespaceTexts, NewNamespaceId};
use rollcall_api_types::configurations::{ConfigurationQuery, GetConfiguration};
use rollcall_api_types::fallbacks::{
    FallbackBody, FallbackQuery, FallbackSource, FallbacksQuery, ListFallbacks, SetFallback,
};
use rollcall_api_types::rollouts::{GetRollout, RolloutBody, RolloutPlan, StartRollout};
use rollcall_api_types::{DEFAULT_NAMESPACE, Name, Span};
use rollcall_os::signals::Signals;
use rollcall_settings::flags::Flags;
use rollcall_settings::{Config, environment};

use crate::common_flags::InNamespace;
use crate::demo::configurations::ROLLOUTS;
use crate::demo::services::{GROUP, LAPTOP, STAGING};
use crate::demo::shop::Shop;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::library;
use crate::output::{Output, note};

/// Time for which each step of a rollout is watched.
const STEP_INTERVAL: Span = Span(5_000);

/// Runs the command.
pub(crate) async fn run(call: &Invocation, settings: &Flags) -> Result<Outcome, CommandError> {
    for (id, name) in [(STAGING, "Staging (demo)"), (LAPTOP, "Laptop (demo)")] {
        let id = NewNamespaceId {
            namespace: Some(id.into()),
        };
        let texts = NamespaceTexts {
            name: Some(name.into()),
            description: None,
            production: None,
        };
        // It may exist from an earlier run, and the shop works without it.
        let _ = call.connection.call::<CreateNamespace>(&id, &texts).await;
    }
    // With all members, the shop outlives the node beside it.
    let members = match Config::load(settings, environment::of_process()) {
        Ok(config) if call.target.is_local => config.node.members.iter().map(ToString::to_string).collect(),
        _ => Vec::new(),
    };
    let namespace = call.namespace(&InNamespace::default()).await?;
    let shop = Box::pin(Shop::open(library::builder(call, &namespace, &members).await?)).await?;
    let mut signals = Signals::listen().map_err(CommandError::Signals)?;
    if let Err(error) = fall_back(call).await {
        note(format_args!("the demo goes on without a fallback: {error}"));
    }
    for change in ROLLOUTS {
        if let Err(error) = roll_out(call, change).await {
            note(format_args!("the demo goes on without a rollout: {error}"));
        }
    }
    let _ = Output::Text(format!("{}\n", shop.summary())).print();
    tokio::select! {
        _ = signals.received() => {}
        never = Box::pin(library::renew_token(call)) => match never {},
    }
    shop.close().await?;
    Ok(Outcome::silent())
}

/// Lets the laptop borrow from staging, unless an earlier run or the user has given it a rule.
async fn fall_back(call: &Invocation) -> Result<(), CommandError> {
    let of_laptop = FallbacksQuery {
        namespace: Some(LAPTOP.into()),
        ..FallbacksQuery::default()
    };
    let present = call.connection.call::<ListFallbacks>(&of_laptop, &()).await?;
    if present.items.is_empty() {
        let query = FallbackQuery {
            namespace: LAPTOP.into(),
            group: Some(GROUP.into()),
            service: None,
            dry_run: false,
        };
        let body = FallbackBody {
            sources: vec![FallbackSource {
                namespace: STAGING.into(),
                group: None,
            }],
            min_instances: None,
            force: false,
        };
        call.connection.call::<SetFallback>(&query, &body).await?;
    }
    Ok(())
}

/// Starts the rollout of a change, unless an earlier run or the user has been at the configuration.
async fn roll_out(call: &Invocation, [data_id, old, new]: [&str; 3]) -> Result<(), CommandError> {
    let (connection, name) = (&call.connection, Name::new(DEFAULT_NAMESPACE, GROUP, data_id));
    let query = ConfigurationQuery {
        name: name.clone(),
        version: None,
    };
    let present = connection.call::<GetConfiguration>(&query, &()).await?;
    if present.content.contains(old) && connection.call::<GetRollout>(&name, &()).await.is_err() {
        let body = RolloutBody {
            content: Some(present.content.replacen(old, new, 1)),
            base_version: Some(present.revision.version),
            plan: RolloutPlan {
                steps: vec!["1".into()],
                wait: Some(STEP_INTERVAL),
                ..RolloutPlan::default()
            },
            note: Some(format!("demo: {new}")),
            ..RolloutBody::default()
        };
        connection.call::<StartRollout>(&name, &body).await?;
    }
    Ok(())
}
