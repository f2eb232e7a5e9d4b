//! Tests of the file of a saved change, and of its merge.

use rollcall_api_types::changes::{ChangeSource, SavedItem, TakeOverConflict};
use rollcall_api_types::configurations::ConfigurationType;

use super::file::{self, ChangeFileError};
use super::merge::{Merged, changed_keys, source_word, source_words};

fn item(before: Option<&str>, after: Option<&str>) -> SavedItem {
    SavedItem {
        group: "G".into(),
        name: "pay-dev.yml".into(),
        kind: ConfigurationType::Yaml,
        before: before.map(Into::into),
        after: after.map(Into::into),
    }
}

fn source() -> ChangeSource {
    ChangeSource {
        cluster: "east".into(),
        namespace: "4f1c".into(),
        namespace_name: Some("dev".into()),
    }
}

fn saved(items: Vec<SavedItem>) -> String {
    serde_json::to_string_pretty(&file::sealed(source(), vec!["why".into()], items)).unwrap()
}

fn merged(before: Option<&str>, after: Option<&str>, target: Option<&str>) -> Merged {
    Merged::of(&item(before, after), "yaml", target, None)
}

#[test]
fn only_the_changed_keys_reach_the_target_in_its_own_style() {
    let (before, after) = (
        Some("host: dev\nttl: 1\nold: x\n"),
        Some("host: dev\nttl: 2\nnew: y\n"),
    );
    let first = merged(before, after, Some("host: prod\r\nttl: 1\r\nold: x\r\n"));
    assert_eq!(
        first.content.as_deref(),
        Some("host: prod\r\nttl: 2\r\nnew: y\r\n")
    );
    assert_eq!(first.conflict, None);
    assert_eq!(merged(before, after, first.content.as_deref()), first);
}

#[test]
fn each_change_that_meets_another_state_is_a_conflict() {
    let places = vec!["host".to_owned()];
    let (one, two) = (
        Some("pw: ${rollcall.secret.db.1}\n"),
        Some("pw: ${rollcall.secret.db.2}\n"),
    );
    let secret = Some(TakeOverConflict::Secret { lines: vec![1] });
    let (a, b, c) = (Some("host: a\n"), Some("host: b\n"), Some("host: c\n"));
    for (texts, expected) in [
        ([a, b, c], Some(TakeOverConflict::OwnValues { places })),
        ([one, two, one], secret.clone()),
        ([None, two, None], secret),
        ([one, two, two], None),
        ([None, a, b], Some(TakeOverConflict::Exists)),
        ([None, a, a], None),
        ([None, a, None], None),
        ([a, b, None], Some(TakeOverConflict::Missing)),
        ([a, None, a], Some(TakeOverConflict::Removed)),
        ([a, None, None], None),
    ] {
        assert_eq!(
            merged(texts[0], texts[1], texts[2]).conflict,
            expected,
            "{texts:?}"
        );
    }
}

#[test]
fn added_keys_come_first_and_one_with_the_namespace_as_a_word_is_named() {
    let texts = [
        Some("a: 1\n"),
        Some("a: 2\nb: https://pay.DEV.shop/cb\nc: device\n"),
    ];
    let between_clusters = ChangeSource {
        cluster: "Shop-dev-1".into(),
        namespace: "shop".into(),
        namespace_name: None,
    };
    let words = source_words(&between_clusters, &["shop", "shop-prod"]);
    assert_eq!(words, ["dev"]);
    assert!(source_words(&source(), &["prod"]).contains(&words[0]));
    let keys = changed_keys("yaml", texts, None).listed;
    let found = Vec::from_iter(
        keys.iter()
            .map(|key| (key.path.as_str(), source_word(&words, key))),
    );
    assert_eq!(found, [("b", Some("dev")), ("c", None), ("a", None)]);
}

#[test]
fn the_first_format_is_read_with_any_layout() {
    let text = "\u{feff}{\"format\":1,\r\n\"source\":{\"cluster\":\"east\",\"namespace\":\"4f1c\",\"namespaceName\":\"dev\"},\"notes\":[\"why\"],\
        \"items\":[{\"group\":\"G\",\"name\":\"pay-dev.yml\",\"type\":\"yaml\",\"before\":null,\"after\":\"a: 1\\n\"}],\
        \"checksum\":\"236ed9b16c5a9e54b480ea6467e2cadbe1800ec2924482901d861e1e95586c3e\"}";
    let read = file::read(text, &["-dev.yml=-prod.yml".parse().unwrap()]).unwrap();
    assert_eq!(read.items[0].name, "pay-prod.yml");
    assert_eq!(read.items[0].after.as_deref(), Some("a: 1\n"));
}

#[test]
fn a_file_that_is_not_as_it_was_saved_is_refused() {
    let one = || item(None, Some("a: 1\n"));
    let text = saved(vec![one()]);
    let error = |text: &str| file::read(text, &[]).unwrap_err();
    std::assert_matches!(error(&text.replace("a: 1", "a: 2")), ChangeFileError::Checksum);
    std::assert_matches!(error(&text[..text.len() / 2]), ChangeFileError::Json(_));
    std::assert_matches!(
        error(&text.replace("\"format\": 1", "\"format\": 2")),
        ChangeFileError::Format(2)
    );
    std::assert_matches!(error(&saved(Vec::new())), ChangeFileError::Empty);
    std::assert_matches!(error(&saved(vec![one(), one()])), ChangeFileError::Item { .. });
    assert!(
        error(&saved(vec![one(); 101]))
            .to_string()
            .contains("more than 100")
    );
    let large = item(None, Some(&"x".repeat((4 << 20) + 1)));
    std::assert_matches!(error(&saved(vec![large])), ChangeFileError::TooLarge);
    let typo = file::read(&text, &["-dev.yaml=-prod.yml".parse().unwrap()]);
    std::assert_matches!(typo, Err(ChangeFileError::UnusedRename(_)));
}
