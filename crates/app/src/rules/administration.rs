//! Lists, sets and removes the rules for changes of configurations.

use std::ops::ControlFlow;

use rollcall_api_types::review::{ChangeRule, Requirements, RuleBody};
use rollcall_api_types::{ApiError, ErrorCode, ErrorDetail, Etag, Name};
use rollcall_configs::draft::store_key;
use rollcall_configs::rule_pattern;
use rollcall_configs::rule_refusal::Listeners;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::conditions::Subject;
use rollcall_consensus::parts::configurations::rules::{MAX_RULES, Pattern, Rule};
use rollcall_consensus::parts::configurations::{Command, Outcome, was_undone};
use rollcall_node::Login;
use rollcall_node::rights::Scope;
use rollcall_rollout::Plan;
use serde_json::{Value, json};

use super::plans::{default_plan, enforced_plan};
use crate::application::Application;
use crate::audit::Changed;
use crate::configs::api_values::{author_of, key_of};
use crate::configs::request_error::RequestError;
use crate::configs::writing::rule_checks::exemption;
use crate::request::sender::Sender;
use crate::request::value_errors;
use crate::store::documents::Document;
use crate::store::documents::plans::StoredPlan;

/// Largest number of exempt roles of a rule.
const EXEMPT_ROLES: usize = 20;

/// All rules, each with the number of its configurations.
///
/// # Errors
/// The plan of a rule cannot be read.
pub async fn list(app: &Application) -> Result<Vec<ChangeRule>, RequestError> {
    let table = app.configurations().table().clone();
    if table.rules().is_empty() {
        return Ok(Vec::new());
    }
    let counting = app.scans().run(move |_| {
        let rules = table.rules();
        let mut counts = vec![0; rules.len()];
        table.scan_after(None, None, |key, _| {
            let key = store_key(key);
            for (rule, count) in rules.iter().zip(&mut counts) {
                *count += usize::from(rule.pattern.matches(&key));
            }
            ControlFlow::Continue(())
        });
        let counted = |(rule, count)| {
            Ok(ChangeRule {
                configurations: Some(count),
                etag: Some(Etag::of(rule)),
                ..shown(rule)?
            })
        };
        rules.iter().zip(counts).map(counted).collect()
    });
    counting.await
}

/// Adds or replaces a rule.
///
/// # Errors
/// A wrong rule, a review without logins, too many rules, or an error of the store.
pub async fn set(app: &Application, pattern: &str, body: RuleBody) -> Result<Changed, RequestError> {
    let rule = checked(app, pattern_of(app, pattern)?, body)?;
    if rule.review && app.executor().node().rights().login() != Login::On {
        let why = "it needs the setting auth = \"on\": without logins there is no second user";
        return Err(ApiError::invalid("review", why)
            .because(ErrorDetail::ReviewNeedsLogins)
            .into());
    }
    let changed = Changed {
        before: json!(find(app, &rule.pattern)),
        after: json!(shown(&rule)?),
    };
    put(app, rule).await.map(|()| changed)
}

/// Removes a rule.
///
/// # Errors
/// There is no such rule, or an error of the store.
pub async fn remove(app: &Application, pattern: &str) -> Result<Changed, RequestError> {
    let pattern = present_pattern(app, pattern)?;
    let before = json!(find(app, &pattern));
    match app.store().execute(Command::RemoveRule(pattern.clone())).await? {
        Outcome::Removed => Ok(Changed {
            before,
            after: json!(null),
        }),
        _ => Err(ApiError::not_found(format_args!("there is no rule {pattern}")).into()),
    }
}

/// The etag of the rule with this pattern, if there is one.
///
/// # Errors
/// A wrong pattern.
pub fn etag(app: &Application, pattern: &str) -> Result<Option<Etag>, ApiError> {
    let (pattern, rules) = (
        present_pattern(app, pattern)?,
        app.configurations().table().rules(),
    );
    Ok(rules.iter().find(|rule| rule.pattern == pattern).map(Etag::of))
}

/// The rule with this pattern, as the subject of a condition.
///
/// # Errors
/// A wrong pattern.
pub fn subject(app: &Application, pattern: &str) -> Result<Subject, ApiError> {
    present_pattern(app, pattern).map(Subject::Rule)
}

/// A rule may have an id that no namespace has, and that is the name of one by now.
fn present_pattern(app: &Application, text: &str) -> Result<Pattern, ApiError> {
    let literal = literal_pattern(text)
        .ok()
        .filter(|literal| find(app, literal).is_some());
    literal.map_or_else(|| pattern_of(app, text), Ok)
}

/// What the rules ask of a caller who wants to publish a new content.
///
/// # Errors
/// A wrong name, or an error of the store.
pub async fn requirements(
    app: &Application,
    sender: &Sender,
    name: &Name,
) -> Result<Requirements, RequestError> {
    let key = key_of(name)?;
    let stored_key = store_key(&key);
    let configurations = app.configurations();
    let exec = app.executor();
    let exemption = exemption(&author_of(sender), exec);
    let mut rules = configurations.table().rules().to_vec();
    rules.retain(|rule| rule.holds_for(&stored_key, &exemption.roles));
    let needs_rollout = rules.iter().any(|rule| rule.rollout.is_some())
        && configurations
            .writes
            .rules
            .listeners(std::slice::from_ref(&key))
            .await
            != Listeners::Absent;
    let undone = !rules.is_empty()
        && configurations
            .history
            .read_rows(move |rows| was_undone(rows, &stored_key))
            .await?;
    Ok(Requirements {
        patterns: rules.iter().map(|rule| rule.pattern.to_string()).collect(),
        review: rules.iter().any(|rule| rule.review),
        rollout: needs_rollout
            .then(|| default_plan(app, std::slice::from_ref(&key)))
            .transpose()?,
        may_propose: exec
            .node()
            .rights()
            .scope_with_login(&sender.identity, exec.now())
            .is_ok(),
        enforce_plan: enforced_plan(app, std::slice::from_ref(&key), &exemption.roles)?.is_some(),
        undone,
    })
}

/// Reads a pattern whose namespace is an id.
pub(crate) fn literal_pattern(text: &str) -> Result<Pattern, ApiError> {
    rule_pattern::read(text).map_err(|error| {
        ApiError::invalid("pattern", error)
            .because(ErrorDetail::form("prod:*, prod:DEFAULT_GROUP:config/orders*"))
    })
}

/// Reads a pattern whose namespace is an id, or else a name. Any other text counts as an id: clients need not create their
/// namespaces.
pub(crate) fn pattern_of(app: &Application, text: &str) -> Result<Pattern, ApiError> {
    let namespaces = app.namespaces();
    let is_name =
        |namespace: &str| !namespace.is_empty() && !namespace.contains('*') && !namespaces.exists(namespace);
    let Some((name, rest)) = text
        .trim()
        .split_once(':')
        .filter(|(namespace, _)| is_name(namespace))
    else {
        return literal_pattern(text);
    };
    let all = namespaces
        .list(&Scope::Everything)
        .into_iter()
        .map(|(namespace, _)| namespace);
    let named = all.filter(|namespace| {
        namespace
            .settings
            .as_ref()
            .is_some_and(|settings| settings.name == name)
    });
    match Vec::from_iter(named.map(|namespace| namespace.id)).as_slice() {
        [] => literal_pattern(text),
        [id] => literal_pattern(&format!("{id}:{rest}")),
        ids => Err(ApiError::invalid(
            "pattern",
            format_args!(
                "several namespaces have the name {name}; use one of the ids {}",
                ids.join(", ")
            ),
        )),
    }
}

pub(crate) fn checked(app: &Application, pattern: Pattern, body: RuleBody) -> Result<Rule, RequestError> {
    if body.enforce_plan && body.rollout.is_none() {
        return Err(
            ApiError::invalid("enforcePlan", "only a rule that asks for a rollout has a plan").into(),
        );
    }
    if !body.review && body.rollout.is_none() {
        return Err(
            ApiError::invalid("review", "a rule asks for a review, a rollout, or both")
                .because(ErrorDetail::EmptyRule)
                .into(),
        );
    }
    if body.exempt_roles.len() > EXEMPT_ROLES {
        return Err(value_errors::too_many("exemptRoles", EXEMPT_ROLES).into());
    }
    if let Some(plan) = &body.rollout {
        Plan::new(plan)?;
    }
    let role = |name: &String| {
        rollcall_users::validation::name("role", name)
            .map_err(|error| ApiError::invalid("exemptRoles", error).because(ErrorDetail::AccountName))
    };
    let stored = |plan| {
        let mut plan = StoredPlan::from(plan);
        plan.enforced = body.enforce_plan;
        plan.encode(app.store())
    };
    Ok(Rule {
        pattern,
        review: body.review,
        rollout: body.rollout.map(stored).transpose()?,
        exempt_roles: body.exempt_roles.iter().map(role).collect::<Result<_, _>>()?,
    })
}

pub(crate) async fn put(app: &Application, rule: Rule) -> Result<(), RequestError> {
    let too_many = || {
        ApiError::new(
            ErrorCode::TooLarge,
            format_args!("a cluster has at most {MAX_RULES} rules"),
        )
    };
    let command = match StoredPlan::of(&rule)?.is_some_and(|plan| plan.enforced) {
        true => Command::SetEnforcingRule(Box::new(rule)),
        false => Command::SetRule(Box::new(rule)),
    };
    match app.store().execute(command).await? {
        Outcome::Refused => Err(too_many().into()),
        _ => Ok(()),
    }
}

/// A rule as the audit log has it. One that cannot be read can still be replaced or removed.
fn find(app: &Application, pattern: &Pattern) -> Option<Value> {
    app.configurations()
        .table()
        .rules()
        .iter()
        .find(|rule| rule.pattern == *pattern)
        .map(|rule| shown(rule).map_or_else(|_| json!({"rollout": rule.rollout}), |rule| json!(rule)))
}

pub(crate) fn shown(rule: &Rule) -> Result<ChangeRule, StoreError> {
    let plan = StoredPlan::of(rule)?;
    Ok(ChangeRule {
        pattern: rule.pattern.to_string(),
        review: rule.review,
        enforce_plan: plan.as_ref().is_some_and(|plan| plan.enforced),
        rollout: plan.map(Into::into),
        exempt_roles: rule.exempt_roles.iter().map(ToString::to_string).collect(),
        configurations: None,
        etag: None,
    })
}
