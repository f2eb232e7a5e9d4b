//! The flags with the plan of a rollout.

use clap::Args;
use rollcall_api_types::Span;
use rollcall_api_types::rollouts::RolloutPlan;

#[derive(Args)]
pub(crate) struct PlanFlags {
    /// rising counts, then shares of the listeners [default: 1,10%,50%]
    #[arg(long, value_name = "list", value_delimiter = ',')]
    steps: Vec<String>,
    /// how long each step is watched [default: 2m]
    #[arg(long, value_name = "time")]
    wait: Option<Span>,
    /// an HTTP path that must respond with 200 at each instance
    #[arg(long, value_name = "path")]
    health_path: Option<String>,
    /// the port of that path [default: that of the instance]
    #[arg(long, value_name = "port")]
    health_port: Option<u16>,
    /// a URL that must respond with 200 all the time
    #[arg(long, value_name = "url")]
    check_url: Option<String>,
    /// also watch this service, such as `NAMESPACE_ID##GROUP@@NAME`
    #[arg(long, value_name = "service")]
    service: Vec<String>,
    /// let a step without a health signal end by its time
    #[arg(long)]
    timed: bool,
}

impl PlanFlags {
    /// What the flags say, without defaults.
    pub(super) fn plan(self) -> RolloutPlan {
        RolloutPlan {
            steps: self.steps,
            wait: self.wait,
            health_path: self.health_path,
            health_port: self.health_port,
            check_url: self.check_url,
            timed: self.timed.then_some(true),
            services: self.service,
        }
    }
}
