//! The arguments of `rollcall config proposal`.

use clap::{Args, Subcommand, ValueHint};
use rollcall_api_types::U64;

use super::plan_flags::PlanFlags;
use super::shared_arguments::{Attributes, OneConfiguration};
use crate::common_flags::{Scope, allow, json, override_rule, time_limit};

/// Proposes changes, which a second user approves
#[derive(Subcommand)]
pub(crate) enum ProposalAction {
    Open(Box<Open>),
    /// Lists the open proposals
    #[command(arg = json(), arg = time_limit())]
    List {
        #[command(flatten)]
        scope: Scope,
        /// also those that were closed in the last 7 days
        #[arg(long)]
        closed: bool,
    },
    /// Shows what a proposal changes, and its digest or its outcome
    #[command(arg = json(), arg = time_limit())]
    Show {
        #[command(flatten)]
        of: OneProposal,
        /// wait for the outcome; exit with 0 only when the change is made
        #[arg(long)]
        follow: bool,
    },
    /// Prints the text of a proposal, also of a closed one
    #[command(arg = json(), arg = time_limit())]
    Get {
        #[command(flatten)]
        of: OneProposal,
        /// which file, if it has several
        data_id: Option<String>,
    },
    /// Publishes the proposal of somebody else, or starts its rollout
    #[command(arg = json(), arg = time_limit(), arg = override_rule(), arg = allow())]
    Approve {
        #[command(flatten)]
        of: OneProposal,
        /// its digest, as `show` prints it
        digest: String,
        /// for the timeline and the audit log
        #[arg(long, value_name = "text")]
        remark: Option<String>,
    },
    /// Closes a proposal without publishing it
    #[command(arg = json(), arg = time_limit())]
    Reject {
        #[command(flatten)]
        of: OneProposal,
        /// why, for the author, the timeline and the audit log
        #[arg(long, value_name = "text")]
        remark: Option<String>,
    },
    /// Closes a proposal of your own
    #[command(arg = json(), arg = time_limit())]
    Withdraw(OneProposal),
}

#[derive(Args)]
pub(crate) struct OneProposal {
    /// the proposal, as `list` shows it
    pub id: U64,
}

/// Proposes the text in a file, or a removal
#[derive(Args)]
#[command(arg = json(), arg = time_limit(), arg = allow(), mut_args = hide_plan)]
pub(crate) struct Open {
    #[command(flatten)]
    pub of: OneConfiguration,
    /// the text, - for standard input; without it, only attributes change
    #[arg(value_hint = ValueHint::FilePath, required_unless_present_any = ["Attributes", "remove"])]
    pub file: Option<String>,
    /// propose to remove the configuration
    #[arg(long, conflicts_with = "file")]
    pub remove: bool,
    #[command(flatten)]
    pub attributes: Attributes,
    /// why, for the reviewer and the history
    #[arg(long, value_name = "text")]
    pub note: Option<String>,
    /// close this earlier proposal
    #[arg(long, value_name = "id")]
    pub replaces: Option<U64>,
    /// wait for the outcome; exit with 0 only when the change is made
    #[arg(long)]
    pub follow: bool,
    /// publish in steps; takes --steps and the like, as `rollout start` does
    #[arg(long)]
    pub rollout: bool,
    #[command(flatten)]
    pub plan: PlanFlags,
}

/// Keeps the help on one screen.
fn hide_plan(flag: clap::Arg) -> clap::Arg {
    let plan = PlanFlags::augment_args(clap::Command::new("plan"));
    let is_of_plan = plan.get_arguments().any(|other| other.get_id() == flag.get_id());
    flag.hide(is_of_plan)
}
