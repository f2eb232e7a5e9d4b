//! What a writer is told whom a rule refuses: what the rule asks for, and a way that works now.

use std::fmt;

use rollcall_consensus::parts::configurations::Key;
use rollcall_consensus::parts::configurations::rules::{Pattern, Reach, Requirement, RuleViolation};
use smol_str::SmolStr;

/// How the text of a [`RuleRefusal`] begins. In the APIs of Nacos, nothing else tells it from a refused token.
pub const RULE_PREFIX: &str = "the rule ";

/// Whether anybody listens to a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Listeners {
    /// Somebody does, or nobody has asked because it makes no difference.
    Present,
    /// All members have served for a minute, and have none.
    Absent,
    /// None is known, but there may be some.
    Unknown(Doubt),
}

/// Why there may be listeners that no member has named.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Doubt {
    /// The member with this address has not said which it has.
    #[error("the member {0} does not respond, or runs an older release")]
    SilentMember(SmolStr),
    /// The clients of the member with this address may not have come back yet.
    #[error("the member {0} has served for less than a minute")]
    NewMember(SmolStr),
}

impl Listeners {
    /// What the store is told.
    pub fn reach(&self) -> Reach {
        match self {
            Listeners::Absent => Reach::Nobody,
            Listeners::Present | Listeners::Unknown(_) => Reach::Listeners,
        }
    }
}

/// What a rule asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Demand {
    /// What the store has missed in an edit.
    Edit(Requirement),
    /// Its plan, of which a rollout lacks this part.
    Plan(SmolStr),
    /// All steps of a rollout, which a promotion would skip.
    AllSteps,
    /// A second user for the promotion of an approved rollout.
    SecondUser,
}

/// What keeps a writer from the usual way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Hindrance {
    /// A bridge allows no approvals and no rollouts.
    Bridge,
    /// Only a client with the key can publish a content.
    Encryption,
}

/// A change that a rule forbids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RuleRefusal {
    /// The configuration.
    pub key: Key,
    /// The rule.
    pub pattern: Pattern,
    /// What it asks for.
    pub demand: Demand,
    /// Whether anybody listens.
    pub listeners: Listeners,
    /// What rules out a proposal and a rollout.
    pub hindrance: Option<Hindrance>,
    /// True when the writer has wanted to go back to a former version.
    pub is_undo: bool,
    /// True when the configuration is one of several files that change together.
    pub is_set: bool,
}

impl RuleRefusal {
    /// A refusal without special circumstances.
    pub fn new(key: Key, pattern: Pattern, demand: Demand) -> Self {
        RuleRefusal {
            key,
            pattern,
            demand,
            listeners: Listeners::Present,
            hindrance: None,
            is_undo: false,
            is_set: false,
        }
    }

    fn command(&self, words: &str, argument: &str) -> String {
        let Key {
            namespace,
            group,
            data_id,
        } = &self.key;
        format!("`rollcall config {words} {data_id}{argument} --namespace {namespace} --group {group}`")
    }

    fn remedy(&self) -> String {
        let requirement = match &self.demand {
            Demand::Edit(requirement) => *requirement,
            Demand::Plan(lack) => return format!("The plan must have {lack}"),
            Demand::AllSteps => {
                return format!("After a pause, go on with {}", self.command("rollout resume", ""));
            }
            Demand::SecondUser => return "Let the steps run, or ask another user to promote it".into(),
        };
        match (&self.hindrance, requirement, &self.listeners) {
            (None, ..) if self.is_set && self.is_undo => format!(
                "Nothing is undone. `--except {}` leaves this file out, but the rule may hold for others too",
                self.key.data_id
            ),
            (None, ..) if self.is_set => format!(
                "That holds for {}, and so for its whole set. `rollcall config apply --together` goes that way",
                self.key.data_id
            ),
            (Some(Hindrance::Bridge), ..) => {
                "During a bridge that is not possible: make the change at Nacos".into()
            }
            (_, Requirement::ReviewOfRemoval, _) => {
                format!("Use {}", self.command("proposal open", " --remove"))
            }
            (Some(Hindrance::Encryption), ..) => {
                "That is not possible for an encrypted content: give its writer a role that the rule exempts"
                    .into()
            }
            (None, Requirement::Review, _) => format!("Use {}", self.command("proposal open", " FILE")),
            (None, Requirement::Rollout, Listeners::Present) => {
                format!("Use {}", self.command("rollout start", " FILE"))
            }
            (None, Requirement::Rollout, Listeners::Absent) => {
                format!(
                    "Nobody listens, so publish it for everybody with {}",
                    self.command("put", " FILE")
                )
            }
            (None, Requirement::Rollout, Listeners::Unknown(doubt)) => {
                format!(
                    "Without listeners it would need none, but there may be some: {doubt}. Try again later"
                )
            }
        }
    }
}

impl From<RuleViolation> for RuleRefusal {
    fn from(violation: RuleViolation) -> Self {
        RuleRefusal::new(
            violation.key,
            violation.pattern,
            Demand::Edit(violation.requirement),
        )
    }
}

impl fmt::Display for RuleRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let needed = match self.demand {
            Demand::Edit(Requirement::Review) => "a review of each change",
            Demand::Edit(Requirement::Rollout) => "a rollout of each new content",
            Demand::Edit(Requirement::ReviewOfRemoval) => "a review of a removal",
            Demand::Plan(_) => "a rollout that is as careful as its own plan",
            Demand::AllSteps => "all steps of a rollout",
            Demand::SecondUser => "a second user to skip approved steps",
        };
        write!(
            f,
            "{RULE_PREFIX}{} asks for {needed}. {}. ",
            self.pattern,
            self.remedy()
        )?;
        if self.is_undo {
            f.write_str("An undo passes a rule only for the last change, unless that was an undo too, or a creation over a day ago. ")?;
        }
        f.write_str("In an emergency, an administrator can add `--override-rule REASON`")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_refusal_names_a_way_that_works_and_the_override() {
        use Requirement::{Review, ReviewOfRemoval, Rollout};
        let key = Key {
            namespace: "n".into(),
            group: "g".into(),
            data_id: "d".into(),
        };
        let silent = Listeners::Unknown(Doubt::SilentMember("a:1".into()));
        for (requirement, listeners, hindrance, way) in [
            (
                Rollout,
                Listeners::Present,
                None,
                "`rollcall config rollout start d FILE --namespace n --group g`",
            ),
            (Rollout, Listeners::Absent, None, "config put d FILE"),
            (Rollout, silent.clone(), None, "a:1 does not respond"),
            (Review, silent, None, "proposal open d FILE"),
            (Review, Listeners::Present, Some(Hindrance::Bridge), "at Nacos"),
            (Review, Listeners::Present, Some(Hindrance::Encryption), "exempts"),
            (
                ReviewOfRemoval,
                Listeners::Present,
                Some(Hindrance::Encryption),
                "open d --remove",
            ),
        ] {
            let refusal = RuleRefusal {
                listeners,
                hindrance,
                ..RuleRefusal::new(key.clone(), Pattern(key.clone()), Demand::Edit(requirement))
            };
            let text = refusal.to_string();
            assert!(text.contains(way) && text.contains("--override-rule"), "{text}");
        }
    }
}
