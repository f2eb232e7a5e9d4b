//! `rollcall config rule`.

use clap::{ArgGroup, Args, Subcommand};
use rollcall_api_types::Paging;
use rollcall_api_types::review::{
    ChangeRule, ListRules, PreviewRule, RecentWriter, RemoveRule, RuleBody, RuleQuery, SetRule,
};
use rollcall_api_types::rollouts::RolloutPlan;

use super::plan_flags::PlanFlags;
use crate::common_flags::json;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::table::{Table, cell, maybe};
use crate::output::times::age;
use crate::output::{Output, counted, note};

/// Asks for a review or a rollout before configurations change
#[derive(Subcommand)]
pub(crate) enum RuleAction {
    /// Lists the rules
    #[command(arg = json())]
    List,
    Set(Set),
    /// Removes a rule
    Remove {
        /// its pattern, as `list` shows it
        pattern: String,
    },
}

/// Sets a rule, after showing who has written such configurations in the last 7 days
#[derive(Args)]
#[command(group = ArgGroup::new("demand").required(true).multiple(true))]
pub(crate) struct Set {
    /// as in permissions, such as 'prod:*' or 'prod:*:config/*.yaml'
    pattern: String,
    /// a second user must approve each change
    #[arg(long, group = "demand")]
    review: bool,
    /// each new text needs a rollout; the next flags are its defaults
    #[arg(long, group = "demand")]
    rollout: bool,
    #[command(flatten)]
    plan: PlanFlags,
    /// roles for which the rule does not hold; several with commas
    #[arg(long, value_name = "role", value_delimiter = ',')]
    exempt: Vec<String>,
    /// only show the writers
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn run(call: &Invocation, action: RuleAction) -> Result<Outcome, CommandError> {
    match action {
        RuleAction::List => {
            let page = call
                .connection
                .list::<ListRules, _>(&Paging::default(), usize::MAX)
                .await?;
            let row = |rule: &ChangeRule| {
                vec![
                    cell(&rule.pattern),
                    cell(if rule.review { "yes" } else { "no" }),
                    cell(rule.rollout.as_ref().map_or("no".into(), plan_text)),
                    cell(rule.exempt_roles.join(",")),
                ]
            };
            Ok(call.listed(&page, "no rules", |rules| {
                Table::new("PATTERN REVIEW ROLLOUT EXEMPT", rules.iter().map(row))
            }))
        }
        RuleAction::Set(arguments) => set(call, arguments).await,
        RuleAction::Remove { pattern } => {
            let done = Output::line(format_args!("removed the rule {pattern}"));
            call.connection
                .call::<RemoveRule>(&RuleQuery { pattern }, &())
                .await?;
            Ok(done.into())
        }
    }
}

async fn set(call: &Invocation, arguments: Set) -> Result<Outcome, CommandError> {
    let query = RuleQuery {
        pattern: arguments.pattern,
    };
    let body = RuleBody {
        review: arguments.review,
        rollout: wanted_plan(arguments.rollout, arguments.plan.plan()),
        exempt_roles: arguments.exempt,
    };
    let preview = call.connection.call::<PreviewRule>(&query, &()).await?;
    let row = |writer: &RecentWriter| {
        let is_exempt = writer.roles.iter().any(|role| body.exempt_roles.contains(role));
        vec![
            maybe(writer.author.as_ref()),
            cell(writer.roles.join(",")),
            cell(if is_exempt { "yes" } else { "no" }),
            cell(writer.changes),
            cell(age(writer.time)),
            cell(&writer.ip),
            cell(&writer.configuration),
        ]
    };
    let writers = match preview.writers.as_slice() {
        [] => Output::line("nobody has written such a configuration in the last 7 days"),
        all => Output::Table(Table::new(
            "WRITER ROLES EXEMPT CHANGES LAST FROM CONFIGURATION",
            all.iter().map(row),
        )),
    };
    writers.print().map_err(CommandError::Output)?;
    if preview.truncated {
        note("there are more writers than these");
    }
    if preview.configurations == 0 {
        note(
            "warning: the pattern matches no configuration yet. It takes the id of a namespace, not its name",
        );
    }
    if !arguments.dry_run {
        call.connection.call::<SetRule>(&query, &body).await?;
    }
    let holds = if arguments.dry_run {
        "would hold"
    } else {
        "now holds"
    };
    let matched = counted(preview.configurations, "configuration");
    Ok(Output::line(format_args!("the rule {} {holds} for {matched}", preview.pattern)).into())
}

/// The plan, if `--rollout` or any flag of a plan is given.
pub(super) fn wanted_plan(has_flag: bool, plan: RolloutPlan) -> Option<RolloutPlan> {
    (has_flag || plan != RolloutPlan::default()).then_some(plan)
}

/// All that a plan says, in one line.
pub(super) fn plan_text(plan: &RolloutPlan) -> String {
    let steps = match plan.steps.as_slice() {
        [] => "default steps".to_owned(),
        steps => format!("steps {}", steps.join(",")),
    };
    let parts = [
        Some(steps),
        plan.wait.map(|wait| format!("wait {wait}")),
        plan.health_path
            .as_ref()
            .map(|path| format!("health path {path:?}")),
        plan.health_port.map(|port| format!("health port {port}")),
        plan.check_url.as_ref().map(|url| format!("check URL {url:?}")),
        plan.timed
            .map(|timed| if timed { "timed" } else { "not timed" }.to_owned()),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}
