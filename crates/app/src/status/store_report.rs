//! A problem of the store as members tell it to each other.

use rollcall_api_types::naming::ProblemKind;
use rollcall_consensus::{StoreProblem, StoreProblemKind};
use serde::{Deserialize, Serialize};

/// One problem of a member's store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoreReport {
    pub(crate) kind: StoreProblemKind,
    /// The address of the member that it is about, which may be the reporter.
    pub(crate) member: Option<String>,
    /// For people only.
    pub(crate) text: String,
}

impl From<&StoreProblem> for StoreReport {
    fn from(problem: &StoreProblem) -> Self {
        let (kind, member) = problem.classify();
        StoreReport {
            kind,
            member: member.map(String::from),
            text: problem.to_string(),
        }
    }
}

impl StoreReport {
    /// Reads the problem of a member up to 0.4.0, which sends only texts. Those are released, so add no phrase here.
    pub(crate) fn from_legacy_text(text: &str) -> Self {
        let of_leader = text.strip_prefix("this node hears the leader ");
        let from_address = of_leader.or_else(|| text.strip_prefix("the member list of "));
        let is_address = |word: &str| {
            word.rsplit_once(':')
                .is_some_and(|(_, port)| port.parse::<u16>().is_ok())
        };
        let split = from_address.unwrap_or(text).split_once([' ', ',']);
        let (member, rest) = split.filter(|(word, _)| is_address(word)).unzip();
        let kind = match rest {
            Some(rest)
                if of_leader.is_some() || rest == "does not answer" || rest.starts_with("answers, but") =>
            {
                StoreProblemKind::Unreachable
            }
            None if text.starts_with("this node hears no leader") => StoreProblemKind::NoLeader,
            _ => StoreProblemKind::Other,
        };
        StoreReport {
            kind,
            member: member.map(String::from),
            text: text.to_owned(),
        }
    }

    /// The kind under which `status` shows it.
    pub(crate) fn shown_as(&self) -> ProblemKind {
        match self.kind {
            StoreProblemKind::Diverged => ProblemKind::ReplicasDiffer,
            StoreProblemKind::SlowDisk => ProblemKind::DiskSlow,
            StoreProblemKind::Unreachable | StoreProblemKind::NoLeader | StoreProblemKind::Other => {
                ProblemKind::Store
            }
        }
    }

    /// The member that it is about, unless that is the reporter.
    pub(crate) fn accused(&self, reporter: &str) -> Option<&str> {
        self.member.as_deref().filter(|member| *member != reporter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parser_agrees_with_each_variant_that_older_members_have() {
        use StoreProblem::*;
        let (member, own, dir) = (|| "[::1]:2".to_owned(), || "a:1".to_owned(), || "store".into());
        for problem in [
            Local("cannot write the log".into()),
            Behind,
            Removed,
            NoLeader,
            NoQuorum,
            QuorumLostAtVoter { dir: dir() },
            QuorumLostAtLearner { dir: dir() },
            Silent { member: member() },
            Wiped { member: member() },
            OneWayLink {
                member: member(),
                own: own(),
            },
            Stalled {
                member: member(),
                reason: "late".into(),
            },
            LeaderUnreachable { member: member() },
            ReusedAddress { member: member() },
            OtherGroup { member: member() },
            Rejected {
                member: member(),
                reason: "is a copy".into(),
                remedy: "Stop it",
            },
            ExpectedElsewhere {
                member: member(),
                own: own(),
                expected: "c:1".into(),
                dir: dir(),
            },
            NotListed {
                member: member(),
                own: own(),
            },
            RemovalPending {
                voter: "c:1".into(),
                dropping: vec![member(), own()],
                keeping: Vec::new(),
            },
        ] {
            assert_eq!(
                StoreReport::from_legacy_text(&problem.to_string()),
                StoreReport::from(&problem)
            );
        }
    }

    #[test]
    fn a_kind_of_a_later_release_is_still_a_problem() {
        let report: StoreReport =
            serde_json::from_str(r#"{"kind":"new","member":"b:1","text":"x"}"#).unwrap();
        assert_eq!(
            (report.kind, report.accused("a:1")),
            (StoreProblemKind::Other, Some("b:1"))
        );
    }
}
