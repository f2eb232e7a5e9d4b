//! A stored rollout as people see it.

use std::collections::BTreeMap;

use rollcall_api_types::rollouts::{RolloutCause, RolloutReach, RolloutState as State, RolloutStep};
use rollcall_api_types::{ColdSort, Name};

use crate::rollout::{Rollout, Step};
use crate::wording::address_of;

/// Largest number of applications in a response.
pub(crate) const MAX_APPLICATIONS: usize = 100;
/// Largest number of addresses that are named for one of them.
const MAX_IPS: usize = 5;

impl Rollout {
    /// The steps in the API.
    pub fn steps(&self) -> Vec<RolloutStep> {
        let shown = |(index, step): (usize, &Step)| {
            let added = self.chosen.values().filter(|chosen| chosen.step == index + 1);
            RolloutStep {
                size: match step {
                    Step::Planned(size) => size.to_string(),
                    Step::Each => "each".into(),
                    Step::All => "all".into(),
                },
                added: added.map(|chosen| chosen.listeners).sum(),
                began_at: self.began.get(index).copied().flatten(),
            }
        };
        self.steps.iter().enumerate().map(shown).collect()
    }

    /// Who was reached in each application. `may_read` picks the services that the caller may see.
    pub fn reach(&self, may_read: &dyn Fn(&Name) -> bool) -> Vec<RolloutReach> {
        let mut all = BTreeMap::new();
        for (key, group) in &self.groups {
            let reach = RolloutReach {
                name: group.name.as_deref().map(Into::into),
                services: group
                    .services
                    .iter()
                    .filter(|name| may_read(name))
                    .cloned()
                    .collect(),
                listeners: group.listeners,
                chosen: 0,
                ips: Vec::new(),
            };
            all.insert(*key, reach);
        }
        for (entry, chosen) in &self.chosen {
            let Some(reach) = all.get_mut(&chosen.group) else {
                continue;
            };
            reach.chosen += chosen.listeners;
            let ip = address_of(entry);
            if reach.ips.len() < MAX_IPS && !reach.ips.iter().any(|named| named == ip) {
                reach.ips.push(ip.into());
            }
        }
        let mut all: Vec<_> = all.into_values().collect();
        all.cold_sort_by(|a, b| (b.chosen, b.listeners).cmp(&(a.chosen, a.listeners)));
        all.truncate(MAX_APPLICATIONS);
        all
    }

    /// Its state in one line, such as `withdrawn at step 1 of 4: the health path fails at 10.0.0.7:8080`.
    pub fn summary(&self) -> String {
        let at = format!("at step {} of {}", self.step(), self.steps.len());
        let state = match self.state {
            State::Running => format!(
                "running {at}, for {} of {} listeners",
                self.n_watched(),
                self.n_listeners
            ),
            State::Paused => format!("paused {at}"),
            State::Watching => format!("published for everybody, and watched for {}", self.plan.wait),
            State::Promoted if self.finding.is_some() => "promoted, but a bad sign has followed".into(),
            State::Promoted if self.step() == 0 => "unchanged: it has this content already".into(),
            State::Promoted if !self.is_at_last_step() => format!("promoted {at}, without the other steps"),
            State::Promoted => "promoted".into(),
            State::Withdrawn => format!("withdrawn {at}"),
            State::Aborted => format!("aborted {at}"),
            State::Superseded => format!("superseded {at} through another change"),
        };
        match &self.finding {
            Some(finding) if finding.cause == RolloutCause::Operator => {
                format!("{state} {}", finding.message)
            }
            Some(finding) => format!("{state}: {}", finding.message),
            None => state,
        }
    }
}
