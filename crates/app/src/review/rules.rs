//! Lists, sets and removes the rules for changes of configurations.

use rollcall_api_types::review::{ChangeRule, Requirements, RuleBody};
use rollcall_api_types::rollouts::RolloutPlan;
use rollcall_api_types::{ApiError, ErrorCode, Name};
use rollcall_consensus::parts::configurations::rules::{MAX_RULES, Pattern, Rule};
use rollcall_consensus::parts::configurations::{Command, Outcome};
use rollcall_core::ConfigurationKey;
use rollcall_domain::configs::draft::store_key;
use rollcall_domain::configs::rule_pattern;
use rollcall_domain::users;
use rollcall_node::Login;
use rollcall_rollout::Plan;
use serde_json::json;

use crate::application::Application;
use crate::audit::Changed;
use crate::configs::api_values::{author_of, key_of};
use crate::configs::request_error::RequestError;
use crate::configs::write::exemption;
use crate::sender::Sender;

/// Largest number of exempt roles of a rule.
const EXEMPT_ROLES: usize = 20;

/// All rules.
pub fn list(app: &Application) -> Vec<ChangeRule> {
    app.configurations().table().rules().iter().map(shown).collect()
}

/// Adds or replaces a rule.
///
/// # Errors
/// A wrong rule, a review without logins, too many rules, or an error of the store.
pub async fn set(app: &Application, pattern: &str, body: RuleBody) -> Result<Changed, RequestError> {
    let rule = checked(pattern, body)?;
    if rule.review && app.executor().node().rights().login() != Login::On {
        let why = "it needs the setting auth = \"on\": without logins there is no second user";
        return Err(ApiError::invalid("review", why).into());
    }
    let changed = Changed {
        before: json!(find(app, &rule.pattern)),
        after: json!(shown(&rule)),
    };
    put(app, rule).await.map(|()| changed)
}

/// Removes a rule.
///
/// # Errors
/// There is no such rule, or an error of the store.
pub async fn remove(app: &Application, pattern: &str) -> Result<Changed, RequestError> {
    let pattern = pattern_of(pattern)?;
    let before = json!(find(app, &pattern));
    match app
        .configurations()
        .write(Command::RemoveRule(pattern.clone()))
        .await?
    {
        Outcome::Removed => Ok(Changed {
            before,
            after: json!(null),
        }),
        _ => Err(ApiError::not_found(format_args!("there is no rule {pattern}")).into()),
    }
}

/// What the rules ask of a caller who wants to publish a new content.
///
/// # Errors
/// A wrong name.
pub fn requirements(app: &Application, sender: &Sender, name: &Name) -> Result<Requirements, RequestError> {
    let (key, table, exec) = (key_of(name)?, app.configurations().table(), app.executor());
    let (all, roles) = (table.rules(), exemption(&author_of(sender), exec).roles);
    let rules: Vec<_> = all
        .iter()
        .filter(|rule| rule.holds_for(&store_key(&key), &roles))
        .collect();
    let needs_rollout =
        rules.iter().any(|rule| rule.rollout.is_some()) && table.releases(&key).formal().is_some();
    Ok(Requirements {
        patterns: rules.iter().map(|rule| rule.pattern.to_string()).collect(),
        review: rules.iter().any(|rule| rule.review),
        rollout: needs_rollout.then(|| default_plan(app, &key)),
        may_propose: exec
            .node()
            .rights()
            .scope_with_login(&sender.identity, exec.now())
            .is_ok(),
    })
}

/// The defaults for a rollout of a configuration. Of several rules, the one with the most literal characters counts.
pub(crate) fn default_plan(app: &Application, key: &ConfigurationKey) -> RolloutPlan {
    let (rules, key) = (app.configurations().table().rules(), store_key(key));
    let with_plan = rules
        .iter()
        .filter(|rule| rule.rollout.is_some() && rule.pattern.matches(&key));
    let closest = with_plan.max_by_key(|rule| rule.pattern.to_string().replace('*', "").len());
    closest.and_then(|rule| shown(rule).rollout).unwrap_or_default()
}

pub(super) fn pattern_of(text: &str) -> Result<Pattern, ApiError> {
    rule_pattern::read(text).map_err(|error| ApiError::invalid("pattern", error))
}

pub(super) fn checked(pattern: &str, body: RuleBody) -> Result<Rule, ApiError> {
    let pattern = pattern_of(pattern)?;
    if !body.review && body.rollout.is_none() {
        return Err(ApiError::invalid(
            "review",
            "a rule asks for a review, a rollout, or both",
        ));
    }
    if body.exempt_roles.len() > EXEMPT_ROLES {
        return Err(ApiError::invalid(
            "exemptRoles",
            format_args!("want at most {EXEMPT_ROLES}"),
        ));
    }
    body.rollout.as_ref().map(Plan::new).transpose()?;
    let role = |name: &String| {
        users::rules::name("role", name).map_err(|error| ApiError::invalid("exemptRoles", error))
    };
    Ok(Rule {
        pattern,
        review: body.review,
        rollout: body.rollout.map(|plan| json!(plan).to_string()),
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
    match app
        .configurations()
        .write(Command::SetRule(Box::new(rule)))
        .await?
    {
        Outcome::Refused => Err(too_many().into()),
        _ => Ok(()),
    }
}

fn find(app: &Application, pattern: &Pattern) -> Option<ChangeRule> {
    app.configurations()
        .table()
        .rules()
        .iter()
        .find(|rule| rule.pattern == *pattern)
        .map(shown)
}

pub(super) fn shown(rule: &Rule) -> ChangeRule {
    ChangeRule {
        pattern: rule.pattern.to_string(),
        review: rule.review,
        rollout: rule
            .rollout
            .as_deref()
            .map(|plan| serde_json::from_str(plan).unwrap_or_default()),
        exempt_roles: rule.exempt_roles.iter().map(ToString::to_string).collect(),
    }
}
