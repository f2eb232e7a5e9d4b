//! Decides what a run does with one configuration, and which baseline it stores before that.

use std::fmt;

use rollcall_api_types::U64;
use rollcall_api_types::configurations::Baseline;

/// What the flags allow.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Wishes {
    pub prunes: bool,
    pub overwrites: bool,
    pub overrides_rules: bool,
}

/// What is known of a configuration. Contents stand as fingerprints, and `None` means that there is none.
#[derive(Clone, Debug, Default)]
pub(super) struct Facts {
    pub file: Option<String>,
    pub published: Option<String>,
    pub baseline: Baseline,
    pub has_gray_release: bool,
    /// The rollout whose content only some listeners have, and whether that is the content of the file.
    pub rollout: Option<(U64, bool)>,
    pub proposals: Vec<OpenChange>,
}

/// An open proposal.
#[derive(Clone, Debug)]
pub(super) struct OpenChange {
    pub id: U64,
    pub content: Option<String>,
    pub is_outdated: bool,
    pub is_own: bool,
}

/// What a run does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Nothing, as the file and the configuration are equal, or both gone.
    Unchanged,
    /// Nothing, as the file is gone and `--prune` is not given.
    Orphan,
    /// Nothing, as this proposal has the change.
    AwaitProposal(U64),
    /// Nothing, as this rollout has the change.
    AwaitRollout(U64),
    /// Nothing, unless `--overwrite` is given.
    Conflict(Conflict),
    /// It publishes or removes, in the way that the rules ask for.
    Change,
}

/// Why a change would take back what somebody else has done or decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Conflict {
    NeverApplied,
    Changed,
    Removed,
    Declined,
    Rollout(U64),
    GrayRelease,
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Conflict::NeverApplied => f.write_str("it has another content, and was never applied"),
            Conflict::Changed => f.write_str("it was changed since the last run"),
            Conflict::Removed => f.write_str("it was removed since the last run"),
            Conflict::Declined => {
                f.write_str("the proposal or rollout of this change has ended, and it is not in effect")
            }
            Conflict::Rollout(id) => write!(f, "rollout {id} is under way with another content"),
            Conflict::GrayRelease => f.write_str("it has a gray release"),
        }
    }
}

/// The baseline of a content that is in effect.
pub(super) fn settled(content: Option<&String>) -> Baseline {
    Baseline {
        before: content.cloned(),
        after: content.cloned(),
        submitted: false,
    }
}

impl Facts {
    pub(super) fn step(&self, wishes: Wishes) -> Step {
        if self.file == self.published {
            return Step::Unchanged;
        }
        if self.file.is_none() && !wishes.prunes {
            return Step::Orphan;
        }
        let proposal = self
            .proposals
            .iter()
            .find(|open| open.content == self.file && !open.is_outdated);
        let awaited = match self.rollout {
            Some((id, true)) => Some(Step::AwaitRollout(id)),
            _ => proposal.map(|open| Step::AwaitProposal(open.id)),
        };
        let conflict = self.conflict().filter(|_| !wishes.overwrites);
        awaited
            .filter(|_| !wishes.overrides_rules)
            .or(conflict.map(Step::Conflict))
            .unwrap_or(Step::Change)
    }

    fn conflict(&self) -> Option<Conflict> {
        let is_open = self.rollout.is_some() || self.proposals.iter().any(|open| open.content == self.file);
        Some(match self.rollout {
            _ if !self.is_own_work() && self.baseline == Baseline::default() => Conflict::NeverApplied,
            _ if !self.is_own_work() && self.published.is_none() => Conflict::Removed,
            _ if !self.is_own_work() => Conflict::Changed,
            Some((id, false)) => Conflict::Rollout(id),
            _ if self.baseline.submitted && self.baseline.after == self.file && !is_open => {
                Conflict::Declined
            }
            _ if self.file.is_none() && self.has_gray_release => Conflict::GrayRelease,
            _ => return None,
        })
    }

    fn is_own_work(&self) -> bool {
        [&self.baseline.before, &self.baseline.after].contains(&&self.published)
    }

    /// The baseline to store before the step.
    pub(super) fn baseline_for(&self, step: Step) -> Baseline {
        let towards_file = |before: &Option<String>, submitted| Baseline {
            before: before.clone(),
            after: self.file.clone(),
            submitted,
        };
        match step {
            // The rollout of an earlier file may still be promoted.
            Step::Unchanged if self.rollout.is_some() && self.baseline.before != self.baseline.after => {
                self.baseline.clone()
            }
            Step::Unchanged => settled(self.file.as_ref()),
            Step::Orphan | Step::Conflict(_) => self.baseline.clone(),
            Step::AwaitProposal(_) | Step::AwaitRollout(_) => match self.is_own_work() {
                true => towards_file(&self.published, true),
                false => towards_file(&self.baseline.before, true),
            },
            Step::Change => towards_file(&self.published, false),
        }
    }

    /// The proposals of an earlier run that nobody should approve any more.
    pub(super) fn stale_proposals(&self, step: Step) -> impl Iterator<Item = U64> {
        let moves_on =
            self.baseline.before != self.baseline.after && !matches!(step, Step::Orphan | Step::Conflict(_));
        self.proposals
            .iter()
            .filter(move |open| moves_on && open.is_own && open.content == self.baseline.after)
            .map(|open| open.id)
            .filter(move |id| step != Step::AwaitProposal(*id))
    }
}
