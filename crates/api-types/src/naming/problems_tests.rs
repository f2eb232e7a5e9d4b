//! Holds the kinds of problems, the page on recovery and the alert rules against each other.

use std::collections::BTreeSet;

use serde_json::json;

use super::{Problem, ProblemCode, ProblemKind};

const RECOVERY: &str = include_str!("../../../../docs/operate/recovery.md");
const ALERTS: &str = include_str!("../../../../deploy/monitoring/alerts.yml");

/// The alerts that have neither a problem nor a note, each with the reason.
const ONLY_ALERTS: [(&str, &str); 8] = [
    (
        "RollcallNoNodeServes",
        "no node answers, so `status` itself fails",
    ),
    ("RollcallNotScraped", "it is about Prometheus"),
    (
        "RollcallInstancesVanish",
        "a planned scale-down looks the same; an emptied service is a problem",
    ),
    (
        "RollcallMembersDisagree",
        "only a rate over minutes tells it from repairs; `verify` compares",
    ),
    (
        "RollcallPushesSlow",
        "it needs a quantile over minutes; failing pushes are a problem",
    ),
    (
        "RollcallQueuesOverflow",
        "its causes are problems: failing pushes, failing links and overload",
    ),
    (
        "RollcallWebhookQueueStuck",
        "only half an hour of history tells it from a busy receiver",
    ),
    (
        "RollcallWebhookDisabled",
        "it reports a change; the state may be what an administrator wants",
    ),
];

/// The rows of the table below a heading.
fn rows(heading: &str) -> impl Iterator<Item = &'static str> {
    let section = RECOVERY.lines().skip_while(move |line| *line != heading).skip(1);
    section
        .take_while(|line| !line.starts_with('#'))
        .filter(|line| line.starts_with("| `"))
}

#[test]
fn each_kind_and_each_code_has_a_row_in_the_page_on_recovery() {
    let names = |schema: schemars::Schema, list: &str| -> Vec<String> {
        let all = schema.as_value()[list].as_array().unwrap().iter();
        all.filter_map(|it| Some(it["const"].as_str()?.to_owned()))
            .collect()
    };
    let is_note = |kind: &String| {
        serde_json::from_value::<ProblemKind>(json!(kind))
            .unwrap()
            .is_note()
    };
    let kinds = names(schemars::schema_for!(ProblemKind), "oneOf");
    let (mut notes, mut problems): (BTreeSet<_>, BTreeSet<_>) = kinds.into_iter().partition(is_note);
    for code in names(schemars::schema_for!(ProblemCode), "anyOf") {
        match code.as_str() {
            "configurationMissing" => problems.insert(code),
            _ => notes.insert(code),
        };
    }
    for (heading, names) in [("### Problems", problems), ("### Notes", notes)] {
        let documented = rows(heading).map(|row| row.split('`').nth(1).unwrap().to_owned());
        assert_eq!(names, documented.collect());
    }
}

#[test]
fn each_alert_has_a_problem_a_note_or_a_reason() {
    let alerts = ALERTS
        .lines()
        .filter_map(|line| line.trim().strip_prefix("- alert: "));
    let mut covered: BTreeSet<_> = rows("### Problems")
        .chain(rows("### Notes"))
        .flat_map(|row| row.split('`').filter(|word| word.starts_with("Rollcall")))
        .collect();
    for (alert, reason) in ONLY_ALERTS {
        assert!(covered.insert(alert), "{alert} has a row, although {reason}");
    }
    let alerts: BTreeSet<_> = alerts.collect();
    let unmatched: Vec<_> = alerts.symmetric_difference(&covered).collect();
    assert!(unmatched.is_empty(), "{unmatched:?}");
}

#[test]
fn a_problem_with_a_code_of_a_later_release_keeps_its_kind() {
    for (sent, code, kind) in [
        (
            json!({"kind": "readBySites", "code": "namespaceDrained"}),
            ProblemCode::NamespaceDrained,
            ProblemKind::ReadBySites,
        ),
        (
            json!({"kind": "store", "code": "ofTomorrow"}),
            ProblemKind::Other.into(),
            ProblemKind::Store,
        ),
    ] {
        let read: Problem = serde_json::from_value(sent).unwrap();
        assert_eq!((read.code, read.kind), (code, kind));
    }
}
