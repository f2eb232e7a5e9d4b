//! Tests with invented answers, and with nodes that do not answer.

use std::collections::BTreeMap;

use super::digests::{DigestLevel, DigestOfOrigin, Digests, Hex};
use super::round::{differing, differing_names, differing_places};
use super::*;

fn main_ports(limit: Duration) -> Result<MainPorts, reqwest::Error> {
    MainPorts::new(&Default::default(), None, limit)
}

fn origins(digests: &[(u64, u64)]) -> Vec<DigestOfOrigin> {
    let origin = |&(id, digest): &(u64, u64)| DigestOfOrigin {
        id: Hex(id),
        member: format!("m{id}"),
        digest: Hex(digest),
    };
    digests.iter().map(origin).collect()
}

#[test]
fn a_writer_differs_whose_rows_amount_to_something_else_or_are_missing_at_a_node() {
    let serving = [
        ("a", origins(&[(1, 5), (2, 6), (3, 7)])),
        ("b", origins(&[(1, 5), (2, 9)])),
    ];
    let ids: Vec<Hex> = differing(&serving).into_keys().collect();
    assert_eq!(ids, [Hex(2), Hex(3)]);
    assert_eq!(
        differing_places(&[vec![Hex(1), Hex(2)], vec![Hex(1), Hex(3)]]),
        [1]
    );
}

#[test]
fn a_name_differs_that_one_node_lacks() {
    let map = |pairs: &[(&str, u64)]| pairs.iter().map(|(k, v)| ((*k).to_owned(), Hex(*v))).collect();
    let maps = [map(&[("x", 1), ("y", 2)]), map(&[("x", 1), ("z", 2)])];
    assert_eq!(differing_names(&maps), ["y", "z"]);
}

#[test]
fn digests_come_back_as_they_were_written() {
    let digests = Digests {
        ready: true,
        origins: origins(&[(u64::MAX, 1)]),
        store: None,
    };
    let text = serde_json::to_string(&digests).unwrap_or_default();
    assert!(text.contains("\"ffffffffffffffff\""), "{text}");
    assert_eq!(serde_json::from_str::<Digests>(&text).ok(), Some(digests));
}

#[test]
fn each_level_is_told_by_its_form() {
    let read = |json| serde_json::from_str::<DigestLevel>(json).unwrap();
    std::assert_matches!(read(r#"{"ready":true,"origins":[]}"#), DigestLevel::Root(_));
    std::assert_matches!(read(r#"["01","02"]"#), DigestLevel::Buckets(_));
    for subjects in ["{}", r#"{"ready":"01","origins":"02"}"#] {
        std::assert_matches!(read(subjects), DigestLevel::Subjects(_));
    }
}

fn seen(address: &str, ready: bool, error: Option<&str>) -> NodeAnswer {
    NodeAnswer {
        address: address.to_owned(),
        ready,
        error: error.map(str::to_owned),
    }
}

fn verdict(nodes: &[NodeAnswer], is_unclear: bool) -> (Verdict, String) {
    let round = Round {
        nodes: nodes.to_vec(),
        is_unclear,
        ..Round::default()
    };
    let found = Comparison::of(round);
    assert_eq!(found.agree, found.verdict == Verdict::Agree);
    (found.verdict, found.reason)
}

#[test]
fn what_nobody_could_compare_is_not_known_and_the_nodes_are_named() {
    let (a, b) = (seen("a:1", true, None), seen("b:2", true, None));
    let (silent, loading) = (seen("c:3", false, Some("refused")), seen("d:4", false, None));
    assert_eq!(
        verdict(&[a.clone(), b.clone()], false),
        (Verdict::Agree, "all nodes agree".into())
    );
    for (nodes, text) in [
        (
            vec![a.clone(), b.clone(), silent.clone(), loading.clone()],
            "not known: the nodes that serve agree, and not all do; no answer from c:3; loading or leaving: d:4",
        ),
        (
            vec![a.clone(), silent.clone()],
            "not known: only a:1 serves; no answer from c:3",
        ),
        (
            vec![silent, loading],
            "not known: no node serves; no answer from c:3; loading or leaving: d:4",
        ),
        (Vec::new(), "not known: no node serves"),
    ] {
        assert_eq!(verdict(&nodes, false), (Verdict::Unknown, text.into()));
    }
    assert_eq!(
        verdict(&[a, b], true),
        (
            Verdict::Unknown,
            "not known: something differs, and a node did not say what".into()
        )
    );
}

#[test]
fn what_differs_and_changes_all_the_time_is_told_from_what_stays_apart() {
    let differing = |all_change: &[bool]| {
        let difference = |(at, changing): (usize, &bool)| {
            let subject = format!("s{at}");
            let difference = Difference {
                subject: subject.clone(),
                origin: "m".to_owned(),
                changing: *changing,
                digests: BTreeMap::new(),
            };
            ((Hex(1), subject), difference)
        };
        Comparison::of(Round {
            nodes: vec![seen("a:1", true, None), seen("b:2", true, None)],
            found: all_change.iter().enumerate().map(difference).collect(),
            ..Round::default()
        })
    };
    for (all_change, text) in [
        (&[true, false][..], "the nodes do not agree"),
        (
            &[true, true],
            "the nodes do not agree; clients change all that differs meanwhile",
        ),
    ] {
        let found = differing(all_change);
        assert_eq!((found.verdict, found.reason.as_str()), (Verdict::Differ, text));
    }
}

#[tokio::test]
async fn a_node_that_does_not_answer_is_named_and_agrees_with_nobody() {
    let closed = std::net::TcpListener::bind("127.0.0.1:0").and_then(|socket| socket.local_addr());
    let Ok(closed) = closed else {
        panic!("no port");
    };
    let found = compare(&[closed.to_string()], Duration::ZERO, main_ports).await;
    assert!(found.nodes[0].error.is_some(), "{found:?}");
    assert!(
        !found.agree && found.reason.ends_with(&closed.to_string()),
        "{found:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn nodes_that_take_connections_and_say_nothing_cost_one_wait_together() {
    let hung: Vec<_> = (0..4)
        .map(|_| std::net::TcpListener::bind("127.0.0.1:0").unwrap())
        .collect();
    let addresses = { hung.iter() }.map(|hung| hung.local_addr().unwrap().to_string());
    let begun = Instant::now();
    let found = compare(&addresses.collect::<Vec<_>>(), PATIENCE, main_ports).await;
    assert_eq!(found.verdict, Verdict::Unknown, "{found:?}");
    assert!(found.nodes.iter().all(|node| node.error.is_some()), "{found:?}");
    let waited = begun.elapsed();
    assert!(waited < PATIENCE + 2 * MIN_RESPONSE_TIMEOUT, "{waited:?}");
}
