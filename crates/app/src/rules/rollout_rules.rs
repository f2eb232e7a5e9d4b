//! What rules ask of a rollout beyond its start: a plan as careful as theirs, and no skipping of steps. Plans are opaque to the
//! store, so the receiving member decides.

use std::slice;

use rollcall_api_types::rollouts::RolloutPlan;
use rollcall_configs::draft::store_key;
use rollcall_configs::rule_refusal::{Demand, RuleRefusal};
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::rules::{Exemption, Pattern, override_note};
use rollcall_consensus::parts::rollouts::Rollout;
use rollcall_core::ConfigurationKey;
use rollcall_rollout::{Plan, StepSize};
use smol_str::{SmolStr, format_smolstr};

use super::{plans, second_user};
use crate::application::Application;
use crate::configs::api_values::author_of;
use crate::configs::request_error::RequestError;
use crate::configs::writing::rule_checks::exemption;
use crate::request::sender::Sender;

/// Refuses a plan that is less careful than one that a rule enforces. An override is added to the note of the change.
pub(crate) fn check_plan(
    app: &Application,
    keys: &[ConfigurationKey],
    wanted: &RolloutPlan,
    exemption: &Exemption,
    note: &mut Option<SmolStr>,
) -> Result<(), RequestError> {
    for key in keys {
        let Some((pattern, enforced)) = plans::enforced_plan(app, slice::from_ref(key), &exemption.roles)?
        else {
            continue;
        };
        let plan = Plan::with_defaults(wanted, &plans::default_plan(app, keys)?)?;
        let Some(lack) = lack(&plan, &Plan::new(&enforced)?) else {
            continue;
        };
        let passes = overridden(app, key, pattern, Demand::Plan(lack), exemption)?;
        *note = Some(match note.take() {
            Some(note) => format_smolstr!("{passes}; {note}"),
            None => passes,
        });
        break;
    }
    Ok(())
}

/// The sender as the author of a promotion, which skips steps. An override is added to the name, so that the timeline has it.
pub(crate) fn check_promotion(
    app: &Application,
    sender: &Sender,
    keys: &[ConfigurationKey],
    rollout: &Rollout,
) -> Result<Writer, RequestError> {
    let mut writer = author_of(sender);
    let exemption = exemption(&writer, app.executor());
    for key in keys {
        let enforcing = plans::enforced_plan(app, slice::from_ref(key), &exemption.roles)?
            .map(|(pattern, _)| (pattern, Demand::AllSteps));
        let reviewing = || {
            let all = app.configurations().table().rules();
            let rule = all
                .iter()
                .find(|rule| rule.review && rule.holds_for(&store_key(key), &exemption.roles))?;
            (!is_second_user(app, sender, rollout)).then(|| (rule.pattern.clone(), Demand::SecondUser))
        };
        if let Some((pattern, demand)) = enforcing.or_else(reviewing) {
            let passes = overridden(app, key, pattern, demand, &exemption)?;
            let name = writer.user.as_deref().unwrap_or("an operator");
            writer.user = Some(format_smolstr!("{name}, who {passes}"));
            break;
        }
    }
    Ok(writer)
}

/// True when the sender could have approved the content of a rollout.
fn is_second_user(app: &Application, sender: &Sender, rollout: &Rollout) -> bool {
    let author = rollout.author.name().proposer;
    let maker = app.proposals().maker_behind(rollout.id);
    second_user::check_against(&sender.identity, author, maker.as_deref()).is_ok()
}

/// The note of an override, or else the refusal.
fn overridden(
    app: &Application,
    key: &ConfigurationKey,
    pattern: Pattern,
    demand: Demand,
    exemption: &Exemption,
) -> Result<SmolStr, RequestError> {
    match &exemption.override_reason {
        Some(reason) => Ok(override_note(&pattern, reason)),
        None => Err(app
            .configurations()
            .writes
            .rules
            .refuse(RuleRefusal::new(store_key(key), pattern, demand))
            .into()),
    }
}

/// The first thing in which a plan is less careful than the enforced one, for any number of listeners.
fn lack(plan: &Plan, enforced: &Plan) -> Option<SmolStr> {
    if let Some(step) = enforced.steps.iter().find(|step| !plan.steps.contains(step)) {
        return Some(format_smolstr!("the step {step}"));
    }
    // Counts come before shares, so a large one would take the place of all shares.
    let is_count = |step: &&StepSize| matches!(step, StepSize::Count(_));
    let largest = enforced
        .steps
        .iter()
        .filter(is_count)
        .max()
        .unwrap_or(&StepSize::Count(1));
    let has_shares = enforced.steps.last().is_some_and(|last| !is_count(&last));
    if has_shares && plan.steps.iter().filter(is_count).any(|step| step > largest) {
        return Some(format_smolstr!("no count above {largest} among its steps"));
    }
    if plan.wait < enforced.wait {
        return Some(format_smolstr!("a wait of at least {}", enforced.wait));
    }
    if let Some(path) = &enforced.health_path
        && (plan.health_path != enforced.health_path || plan.health_port != enforced.health_port)
    {
        let port = enforced
            .health_port
            .map_or("of each instance".into(), |port| port.to_string());
        return Some(format_smolstr!("the health path {path} at the port {port}"));
    }
    if let Some(url) = enforced
        .check_url
        .as_ref()
        .filter(|_| plan.check_url != enforced.check_url)
    {
        return Some(format_smolstr!("the check URL {url}"));
    }
    (plan.timed && !enforced.timed).then(|| "no `--timed`".into())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_plan_may_be_more_careful_than_the_enforced_one_but_in_nothing_less() {
        let rule = json!({"steps": ["2", "50%"], "wait": "10m", "healthPath": "/h", "checkUrl": "http://c/"});
        let rule: RolloutPlan = serde_json::from_value(rule).unwrap();
        for (wanted, expected) in [
            (json!({}), None),
            (
                json!({"steps": ["1", "2", "10%", "50%", "80%"], "wait": "1h"}),
                None,
            ),
            (json!({"steps": ["100%"]}), Some("the step 2")),
            (json!({"steps": ["1", "2"]}), Some("the step 50%")),
            (
                json!({"steps": ["2", "1000", "50%"]}),
                Some("no count above 2 among its steps"),
            ),
            (json!({"wait": "5s"}), Some("a wait of at least 10m")),
            (
                json!({"healthPath": ""}),
                Some("the health path /h at the port of each instance"),
            ),
            (
                json!({"healthPort": 81}),
                Some("the health path /h at the port of each instance"),
            ),
            (
                json!({"checkUrl": "http://other/"}),
                Some("the check URL http://c/"),
            ),
            (json!({"timed": true}), Some("no `--timed`")),
        ] {
            let plan = Plan::with_defaults(&serde_json::from_value(wanted.clone()).unwrap(), &rule).unwrap();
            assert_eq!(
                lack(&plan, &Plan::new(&rule).unwrap()).as_deref(),
                expected,
                "{wanted}"
            );
        }
    }
}
