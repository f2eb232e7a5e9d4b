//! Decides what a run does with one configuration, and which baseline it stores before that.

use std::fmt;

use rollcall_api_types::U64;
use rollcall_api_types::configurations::{Baseline, BaselineOwner};

/// What the flags allow.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Wishes {
    pub prunes: bool,
    pub overwrites: bool,
    pub overrides_rules: bool,
}

/// Whose baseline it is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Claim {
    /// The run names no source, so it cannot tell.
    #[default]
    Unknown,
    Own,
    /// The run names a source, and the baseline none.
    Nobody,
    Other,
}

impl Claim {
    pub(super) fn of(source: Option<&str>, owner: &BaselineOwner) -> Self {
        match (source, owner.source.as_deref()) {
            (None, _) => Claim::Unknown,
            (_, None) => Claim::Nobody,
            (own, stored) if own == stored => Claim::Own,
            _ => Claim::Other,
        }
    }
}

/// What is known of a configuration. Contents stand as fingerprints, and `None` means that there is none.
#[derive(Clone, Debug, Default)]
pub(super) struct Facts {
    pub file: Option<String>,
    pub published: Option<String>,
    /// Without its owner.
    pub baseline: Baseline,
    pub claim: Claim,
    /// True when the folder of its group is gone.
    pub lacks_folder: bool,
    /// True when the change of the baseline has been in effect, and somebody has taken it back.
    pub is_undone: bool,
    /// The tag of each gray release that is no rollout; `None` for the one by addresses.
    pub gray_releases: Vec<Option<String>>,
    pub rollout: Option<OpenRollout>,
    pub proposals: Vec<OpenChange>,
}

/// An open proposal.
#[derive(Clone, Debug)]
pub(super) struct OpenChange {
    pub id: U64,
    pub content: Option<String>,
    pub is_outdated: bool,
    pub is_own: bool,
    pub n_files: usize,
}

/// A rollout whose content only some listeners have.
#[derive(Clone, Debug)]
pub(super) struct OpenRollout {
    pub id: U64,
    pub content: Option<String>,
    pub n_files: usize,
}

/// Ends a change that an earlier run has begun.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Withdraw(U64),
    /// For a proposal of another login.
    Reject(U64),
    Abort(U64),
}

impl Ending {
    pub(super) fn id(self) -> U64 {
        let (Ending::Withdraw(id) | Ending::Reject(id) | Ending::Abort(id)) = self;
        id
    }
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ending::Withdraw(id) => write!(f, "withdraw proposal {id}"),
            Ending::Reject(id) => write!(f, "reject proposal {id}"),
            Ending::Abort(id) => write!(f, "abort rollout {id}"),
        }
    }
}

/// What a run does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Nothing, as the file and the configuration are equal, or both gone.
    Unchanged,
    /// Nothing, as the file is gone and the run may not prune it.
    Orphan,
    /// Nothing, as this proposal has the change.
    AwaitProposal(U64),
    /// Nothing, as this rollout has the change.
    AwaitRollout(U64),
    /// Nothing, as a removal may be half of a rename whose other half is not in effect.
    AwaitCreations,
    /// Nothing, as another file of its set is in conflict.
    AwaitConflicts,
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
    /// This rollout has the file, but not all changes of the run.
    RolloutOfPart(U64),
    GrayRelease,
    OtherSource,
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
            Conflict::RolloutOfPart(id) => write!(f, "rollout {id} is under way with only a part of the set"),
            Conflict::GrayRelease => f.write_str("it has a gray release"),
            Conflict::OtherSource => f.write_str("it belongs to another source"),
        }
    }
}

/// The baseline of a content that is in effect.
pub(super) fn settled(content: Option<&String>) -> Baseline {
    Baseline {
        before: content.cloned(),
        after: content.cloned(),
        submitted: false,
        owner: None,
    }
}

impl Facts {
    pub(super) fn step(&self, wishes: Wishes) -> Step {
        if self.claim == Claim::Other && !wishes.overwrites {
            return Step::Conflict(Conflict::OtherSource);
        }
        if self.file == self.published {
            return Step::Unchanged;
        }
        if self.file.is_none() && (!wishes.prunes || self.lacks_folder || self.claim == Claim::Nobody) {
            return Step::Orphan;
        }
        let proposal = self
            .proposals
            .iter()
            .find(|open| open.content == self.file && !open.is_outdated);
        let awaited = match &self.rollout {
            Some(open) if open.content == self.file => Some(Step::AwaitRollout(open.id)),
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
        Some(match &self.rollout {
            _ if !self.is_own_work() && self.baseline == Baseline::default() => Conflict::NeverApplied,
            _ if !self.is_own_work() && self.published.is_none() => Conflict::Removed,
            _ if !self.is_own_work() => Conflict::Changed,
            Some(open)
                if open.content != self.file
                    && !(self.claim == Claim::Own && self.has_begun(&open.content)) =>
            {
                Conflict::Rollout(open.id)
            }
            _ if self.baseline.submitted && self.baseline.after == self.file && !is_open => {
                Conflict::Declined
            }
            _ if self.file.is_none() && !self.gray_releases.is_empty() => Conflict::GrayRelease,
            _ => return None,
        })
    }

    /// Makes a change of a byte order mark that only the published content has. Fingerprints ignore marks, so that content
    /// stands as its `md5`. As it otherwise equals the file, the change takes back nobody's work.
    pub(super) fn note_mark_to_remove(&mut self, md5: String) {
        self.published = Some(md5);
        let baseline = &mut self.baseline;
        if baseline.before == self.published {
            return; // An earlier run has begun the removal.
        }
        let awaits_other_content = baseline.after != baseline.before && baseline.after != self.file;
        if !awaits_other_content {
            baseline.after.clone_from(&self.published);
        }
        baseline.before.clone_from(&self.published);
        baseline.submitted = false;
    }

    fn is_own_work(&self) -> bool {
        !self.is_undone && [&self.baseline.before, &self.baseline.after].contains(&&self.published)
    }

    /// The baseline to store before the step.
    pub(super) fn baseline_for(&self, step: Step, endings: &[Ending]) -> Baseline {
        let towards_file = |before: &Option<String>, submitted| Baseline {
            before: before.clone(),
            after: self.file.clone(),
            submitted,
            owner: None,
        };
        match step {
            // The change of an earlier file may still take effect.
            Step::Unchanged if self.abandoned().any(|ending| !endings.contains(&ending)) => {
                self.baseline.clone()
            }
            Step::Unchanged => settled(self.file.as_ref()),
            // The proposal or rollout that tells this is kept only for some days.
            Step::Conflict(Conflict::Changed | Conflict::Removed) if self.is_undone => {
                settled(self.baseline.after.as_ref())
            }
            Step::Orphan | Step::AwaitCreations if !endings.is_empty() => {
                settled(self.baseline.before.as_ref())
            }
            Step::Orphan | Step::AwaitCreations | Step::AwaitConflicts | Step::Conflict(_) => {
                self.baseline.clone()
            }
            Step::AwaitProposal(_) | Step::AwaitRollout(_) => match self.is_own_work() {
                true => towards_file(&self.published, true),
                false => towards_file(&self.baseline.before, true),
            },
            Step::Change => towards_file(&self.published, false),
        }
    }

    /// Whether an earlier run has begun the change to this content, and has not seen it in effect.
    pub(super) fn has_begun(&self, content: &Option<String>) -> bool {
        self.baseline.before != self.baseline.after && *content == self.baseline.after
    }

    fn begun(&self) -> impl Iterator<Item = Ending> {
        let proposals = self.proposals.iter().filter(|open| self.has_begun(&open.content));
        let rollout = self.rollout.iter().filter(|open| self.has_begun(&open.content));
        proposals
            .map(|open| match open.is_own {
                true => Ending::Withdraw(open.id),
                false => Ending::Reject(open.id),
            })
            .chain(rollout.map(|open| Ending::Abort(open.id)))
    }

    /// What an earlier run has begun, and the folder no longer has.
    pub(super) fn abandoned(&self) -> impl Iterator<Item = Ending> {
        self.begun().filter(|_| self.baseline.after != self.file)
    }

    /// What the run ends before the step.
    pub(super) fn endings(&self, step: Step, wishes: Wishes) -> Vec<Ending> {
        // Otherwise another repository may have the file.
        let is_responsible = self.file.is_some()
            || self.claim == Claim::Own
            || (self.claim == Claim::Unknown && wishes.prunes);
        let ends = |ending: &Ending| match (step, *ending) {
            (Step::Conflict(_), _) => false,
            _ if is_responsible && self.baseline.after != self.file => true,
            (Step::Orphan | Step::AwaitCreations, _) | (_, Ending::Reject(_) | Ending::Abort(_)) => false,
            (_, Ending::Withdraw(id)) => {
                step != Step::AwaitProposal(id) && (is_responsible || self.claim == Claim::Unknown)
            }
        };
        self.begun().filter(ends).collect()
    }
}
