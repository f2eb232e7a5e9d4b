//! The names of problems. `ProblemKind` is released and cannot grow, so a new problem gets its name here.

#[cfg(test)]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};

use super::problems::{Problem, ProblemKind};

/// The name of a problem or a note. Most are named as their kind. Later versions add names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum ProblemCode {
    /// A note: the namespace in `message` is drained, up to the time in `until`. Its kind is `readBySites`.
    NamespaceDrained,
    /// A note: the setting that `message` names has a well-known cluster secret. Its kind is `peerPortOpen`.
    ClusterSecretWellKnown,
    /// A listener has the configuration in `subject`, which this new store has never had. Queries for it get 503. Its kind is `awaitsImport`.
    ConfigurationMissing,
    /// The problem is what its kind says.
    #[serde(untagged)]
    Kind(ProblemKind),
}

/// Something that needs attention.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema), schemars(rename = "Problem"))]
#[serde(from = "Received")]
#[non_exhaustive]
pub struct CodedProblem {
    /// What is wrong. Unlike a `kind`, a code has only one meaning. Nodes before 0.8.0 leave it out.
    pub code: ProblemCode,
    /// The kind that earlier releases know, and the particulars.
    #[serde(flatten)]
    pub problem: Problem,
}

impl CodedProblem {
    /// A problem with a name of its own. Give `problem` the kind that comes nearest, for readers that know no codes.
    pub fn new(code: ProblemCode, problem: Problem) -> Self {
        CodedProblem { code, problem }
    }
}

/// Finds the code of a problem that has come without one, as from a node before 0.8.0.
impl From<Problem> for CodedProblem {
    fn from(problem: Problem) -> Self {
        let code = match problem.kind {
            ProblemKind::ReadBySites if problem.until.is_some() => ProblemCode::NamespaceDrained,
            ProblemKind::PeerPortOpen if problem.message.is_some() => ProblemCode::ClusterSecretWellKnown,
            ProblemKind::AwaitsImport if problem.subject.is_some() => ProblemCode::ConfigurationMissing,
            kind => ProblemCode::Kind(kind),
        };
        CodedProblem { code, problem }
    }
}

impl From<CodedProblem> for Problem {
    fn from(coded: CodedProblem) -> Self {
        coded.problem
    }
}

#[derive(Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
struct Received {
    code: Option<ProblemCode>,
    #[serde(flatten)]
    problem: Problem,
}

impl From<Received> for CodedProblem {
    fn from(Received { code, problem }: Received) -> Self {
        match code {
            // The kind says more than an unknown code.
            None | Some(ProblemCode::Kind(ProblemKind::Other)) => problem.into(),
            Some(code) => CodedProblem { code, problem },
        }
    }
}

/// Writes the problems in a released type with their codes.
pub(crate) fn with_codes<S: Serializer>(problems: &Option<Vec<Problem>>, to: S) -> Result<S::Ok, S::Error> {
    let coded = |all: &Vec<Problem>| Vec::from_iter(all.iter().cloned().map(CodedProblem::from));
    problems.as_ref().map(coded).serialize(to)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_problems_of_earlier_and_later_versions_get_a_code() {
        let until = "2030-01-01T00:00:00Z";
        for (sent, code) in [
            (json!({"kind": "readBySites", "message": "prod"}), "readBySites"),
            (json!({"kind": "readBySites", "until": until}), "namespaceDrained"),
            (json!({"kind": "peerPortOpen"}), "peerPortOpen"),
            (
                json!({"kind": "peerPortOpen", "message": "m"}),
                "clusterSecretWellKnown",
            ),
            (
                json!({"kind": "readBySites", "code": "namespaceDrained"}),
                "namespaceDrained",
            ),
            (json!({"kind": "store", "code": "ofTomorrow"}), "store"),
        ] {
            let written = json!(serde_json::from_value::<CodedProblem>(sent.clone()).unwrap());
            assert_eq!(
                [&written["code"], &written["kind"]],
                [&json!(code), &sent["kind"]]
            );
        }
    }
}
