//! Changes overrides at the owner of their service.
//!
//! Suppose that one operator disables an instance at node A, while another sets its weight at node B. An override is replicated as a
//! whole, so if each node changed its own copy, the later write would undo the other. So **one member reads and writes the overrides of a
//! service, one change at a time**: the owner, which also applies the calls of the Nacos API. When it is silent, older, or behind, the
//! asked node writes by itself, because no action may wait for a member.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use rollcall_api_types::naming::{InstanceChange, InstanceKey, OverrideInfo, OverrideKey};
use rollcall_api_types::{ApiError, MissingMember, Time};
use rollcall_core::events::Author;
use rollcall_core::{Millis, ServiceKey};
use rollcall_node::rights::Scope;
use rollcall_node::{Node, NodeError};
use rollcall_peer::Unanswered;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::application::Application;
use crate::naming::confirmations::{comes_within, unconfirmed};
use crate::naming::instance_action::Action;
use crate::naming::instance_selection::{Row, key_of, known_row};
use crate::naming::notes::Intent;
use crate::naming::override_changes::end_target;
use crate::naming::overrides::Overrides;
use crate::naming::service_changes::metadata_limit;
use crate::naming::target::Target;
use crate::request::member_questions::{Question, answer_of};
use crate::request::sender::Sender;

/// Number of instances in one question, which must stay below 32 KiB.
const ROWS_AT_A_TIME: usize = 100;
/// Largest number of questions of one request in flight.
const QUESTIONS_AT_A_TIME: usize = 8;
/// Time after which an owner leaves a write alone. The asking node gives up later, so no late write undoes what follows it.
const VALID_FOR: Millis = Millis(1_500);
/// Longest wait of the owner for the earlier writes of the asking node.
const CATCH_UP_TIMEOUT: Duration = Duration::from_millis(500);

/// What an action has done with its instances, or would do.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Effect {
    /// For each changed instance, when its override ends.
    pub(super) ends: Vec<Option<Time>>,
    /// The overrides that last longer, and stay.
    pub(super) kept: Vec<OverrideInfo>,
    /// The limit that has stopped the action.
    pub(super) failure: Option<String>,
    /// The members that have not confirmed the writes of an owner.
    pub(super) missing: Vec<MissingMember>,
}

impl Effect {
    fn and(mut self, other: Effect) -> Effect {
        self.ends.extend(other.ends);
        self.kept.extend(other.kept);
        self.failure = self.failure.or(other.failure);
        self.missing.extend(other.missing);
        self
    }
}

/// A change whose sender has the rights for it.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum OverrideWrite {
    Act {
        change: Box<InstanceChange>,
        intent: Intent,
        instances: Vec<InstanceKey>,
    },
    End(OverrideKey),
}

/// Does a checked action with these instances.
///
/// # Errors
/// A value of the action is wrong.
pub(super) async fn act(
    app: &Application,
    sender: &Sender,
    (change, intent): (&InstanceChange, &Intent),
    rows: &[Row],
) -> Result<Effect, ApiError> {
    let change = Box::new(InstanceChange {
        instances: Vec::new(),
        ..change.clone()
    });
    let mut by_owner: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for row in rows {
        let owner = other_owner(app, &row.0).filter(|_| !change.dry_run);
        by_owner.entry(owner).or_default().push(key_of(row));
    }
    let mut writing = Vec::new();
    for (owner, all) in &by_owner {
        for instances in all.chunks(ROWS_AT_A_TIME) {
            let write = OverrideWrite::Act {
                change: change.clone(),
                intent: intent.clone(),
                instances: instances.to_vec(),
            };
            writing.push(write.at(app, sender, owner.clone()));
        }
    }
    let effects: Vec<_> = stream::iter(writing)
        .buffered(QUESTIONS_AT_A_TIME)
        .collect()
        .await;
    let mut effects = effects.into_iter();
    effects.try_fold(Effect::default(), |all, effect| Ok(all.and(effect?)))
}

/// Ends an override. Returns false when it was not set.
///
/// # Errors
/// The instance would then break a limit.
pub(super) async fn end(app: &Application, sender: &Sender, target: &Target) -> Result<bool, ApiError> {
    let owner = target.place().1.and_then(|service| other_owner(app, service));
    let (node, now) = (app.executor().node(), app.executor().now());
    // An owner may end it without a response.
    let was_set = Overrides { node, sender, now }.get(target).is_some();
    let effect = OverrideWrite::End(target.key()).at(app, sender, owner).await?;
    match effect.failure {
        Some(failure) => Err(ApiError::conflict(failure)),
        None => Ok(was_set || !effect.ends.is_empty()),
    }
}

/// The member that writes the overrides of a service, unless that is this node.
pub(super) fn other_owner(app: &Application, service: &ServiceKey) -> Option<SmolStr> {
    app.executor().node().writes.other_owner(service)
}

impl OverrideWrite {
    /// Lets `owner` write, or else this node.
    async fn at(
        self,
        app: &Application,
        sender: &Sender,
        owner: Option<SmolStr>,
    ) -> Result<Effect, ApiError> {
        let (node, now) = (app.executor().node(), app.executor().now());
        let user = sender.event_author(None).and_then(|author| author.user.clone());
        let mut of_owner = None;
        if let Some(owner) = owner {
            let question = WriteOverrides {
                write: self.clone(),
                user: user.clone(),
                from: sender.from,
                may_operate: sender.may_operate,
                member: node.address().into(),
                position: node.peers.log_position(),
                n_registered: self.n_registered(node),
                valid_until: Time((node.registry().clock().cluster_time(now) + VALID_FOR).0),
            };
            match answer_of(app, sender, &owner, question).await {
                // The next read at this node must show the change.
                Ok(Some(effect)) if effect.missing.iter().all(|it| it.node != node.address()) => {
                    return Ok(effect);
                }
                Ok(Some(effect)) => of_owner = Some(effect),
                Err(Unanswered::NotKnown) => {}
                Ok(None) | Err(Unanswered::Failed(_)) => node.writes.count_failed_forward(),
            }
        }
        let (application, sender) = (app.clone(), sender.clone());
        let own = app
            .scans()
            .run(move |_| self.apply(&application, &sender, user))
            .await?;
        Ok(of_owner.unwrap_or(own))
    }

    /// The number of its instances that this node has.
    fn n_registered(&self, node: &Node) -> usize {
        let OverrideWrite::Act { instances, .. } = self else {
            return 0;
        };
        let rows = instances.iter().map(known_row);
        rows.filter_map(|(service, row)| node.registry().service(&service)?.details(&row))
            .count()
    }

    fn apply(&self, app: &Application, sender: &Sender, user: Option<SmolStr>) -> Result<Effect, ApiError> {
        let exec = app.executor();
        let reader = Overrides {
            node: exec.node(),
            sender,
            now: exec.now(),
        };
        let by = |intent: Option<&Intent>| {
            Some(Arc::new(Author {
                user: user.clone(),
                ip: Some(sender.from),
                reason: intent.and_then(|intent| intent.reason.as_deref()).map(Into::into),
            }))
        };
        let mut effect = Effect::default();
        let done = match self {
            OverrideWrite::End(key) => {
                let (target, _alone) = (Target::read(key)?, app.override_lock());
                effect.ends.extend(reader.get(&target).map(|found| found.until));
                match effect.ends.is_empty() {
                    true => Ok(()),
                    false => exec.with_node_as(by(None), |node, turn| end_target(node, &target, turn)),
                }
            }
            OverrideWrite::Act {
                change,
                intent,
                instances,
            } => {
                let action = Action::read(change, metadata_limit(app))?;
                let rows = Vec::from_iter(instances.iter().map(known_row));
                rows.iter().try_for_each(|row| -> Result<(), NodeError> {
                    let _alone = app.override_lock();
                    let replaced = action.replaced(row);
                    let intent =
                        intent.keeping(&change.keep, replaced.as_ref().and_then(|it| reader.get(it)));
                    let outlasting = action.outlasting(&reader, row, intent.until);
                    if !change.shorten && !outlasting.is_empty() {
                        effect
                            .kept
                            .extend(outlasting.into_iter().map(|(_, longer)| longer));
                        return Ok(());
                    }
                    if !change.dry_run {
                        exec.with_node_as(by(Some(&intent)), |node, turn| {
                            action.apply(node, sender, row, &intent, turn)?;
                            // The quarantine of all clusters is a record of its own.
                            let mut others =
                                outlasting.iter().filter(|(it, _)| Some(it) != replaced.as_ref());
                            others.try_for_each(|(target, _)| end_target(node, target, turn))
                        })?;
                    }
                    effect.ends.push(intent.until);
                    Ok(())
                })
            }
        };
        effect.failure = done.err().map(|error| error.to_string());
        Ok(effect)
    }
}

/// Asks an owner to change overrides.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct WriteOverrides {
    write: OverrideWrite,
    user: Option<SmolStr>,
    from: IpAddr,
    may_operate: bool,
    /// The asking member.
    member: SmolStr,
    /// The position of its last write.
    position: u64,
    /// How many of the instances it has.
    n_registered: usize,
    valid_until: Time,
}

impl Question for WriteOverrides {
    const NAME: &'static str = "writeOverrides";
    /// `None` when the member has written nothing, because it lacks what the asking one has seen, or because it is too late.
    type Answer = Option<Effect>;

    async fn answer(self, app: &Application, scope: Scope) -> Option<Effect> {
        let peers = &app.executor().node().peers;
        if !comes_within(CATCH_UP_TIMEOUT, || {
            peers.has_applied(&self.member, self.position)
        })
        .await
        {
            return None;
        }
        let sender = Sender {
            from: self.from,
            scope,
            may_operate: self.may_operate,
            ..Sender::default()
        };
        let application = app.clone();
        let writing = app.scans().run(move |node| {
            let time = node.registry().clock().cluster_time(application.executor().now());
            let may_write = node.is_ready()
                && time.0 <= self.valid_until.0
                && self.write.n_registered(node) >= self.n_registered;
            may_write.then(|| self.write.apply(&application, &sender, self.user))
        });
        let effect = writing.await?.ok()?;
        Some(Effect {
            missing: unconfirmed(app).await,
            ..effect
        })
    }
}
