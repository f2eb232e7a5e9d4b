//! `rollcall demo`: runs the shop of `rollcall-demo` in a cluster.

use rollcall_api_types::administration::{CreateNamespace, NamespaceTexts, NewNamespaceId};
use rollcall_api_types::configurations::{ConfigurationQuery, GetConfiguration};
use rollcall_api_types::rollouts::{GetRollout, RolloutBody, RolloutPlan, StartRollout};
use rollcall_api_types::{DEFAULT_NAMESPACE, Name, Span};
use rollcall_demo::{GROUP, ROLLOUTS, STAGING, Shop};
use rollcall_os::signals::Signals;

use crate::common_flags::InNamespace;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::library;
use crate::output::{Output, note};

/// Time for which each step of a rollout is watched.
const WAIT: Span = Span(5_000);

/// Runs the command.
pub(crate) async fn run(call: &Invocation) -> Result<Outcome, CommandError> {
    let id = NewNamespaceId {
        namespace: Some(STAGING.into()),
    };
    let texts = NamespaceTexts {
        name: Some("Staging (demo)".into()),
        description: None,
        production: None,
    };
    // It may exist from an earlier run, and the shop works without it.
    let _ = call.connection.call::<CreateNamespace>(&id, &texts).await;
    // With all members, the shop outlives the node beside it.
    let members = call.target.config.node.members.iter().map(ToString::to_string);
    let members: Vec<_> = members.filter(|_| call.target.is_local).collect();
    let namespace = call.namespace(&InNamespace::default()).await?;
    let shop = Box::pin(Shop::open(library::builder(call, &namespace, &members).await?)).await?;
    let mut signals = Signals::listen().map_err(CommandError::Signals)?;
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
            content: present.content.replacen(old, new, 1),
            base_version: present.revision.version,
            plan: RolloutPlan {
                steps: vec!["1".into()],
                wait: Some(WAIT),
                ..RolloutPlan::default()
            },
            note: Some(format!("demo: {new}")),
            ..RolloutBody::default()
        };
        connection.call::<StartRollout>(&name, &body).await?;
    }
    Ok(())
}
