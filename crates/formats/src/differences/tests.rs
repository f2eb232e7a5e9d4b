//! Differences by key and by line, and their bounds.

use std::time::Duration;

use super::*;

#[allow(clippy::disallowed_methods)] // The deadline is never reached.
fn between((left_kind, left): (&str, &str), (kind, text): (&str, &str)) -> Differences {
    let left = Typed {
        kind: left_kind,
        text: left,
    };
    Differences::between(
        left,
        Typed { kind, text },
        Instant::now() + Duration::from_mins(10),
    )
}

#[test]
fn with_matched_items_a_missing_route_is_one_difference() {
    let text =
        |ids: &[&str]| String::from_iter(ids.iter().map(|id| format!("- id: {id}\n  uri: lb://{id}\n")));
    let texts =
        [text(&["user", "cart", "pay"]), text(&["cart", "pay"])].map(|items| format!("routes:\n{items}"));
    let sides = texts.each_ref().map(|text| Typed { kind: "yaml", text });
    #[allow(clippy::disallowed_methods)] // Only lines have a deadline here.
    let found = Differences::with_items(Items::ByIdentity(None), sides, Instant::now());
    let missing = Difference {
        path: Some("routes[0]".into()),
        left: Some(("id: user\nuri: lb://user".into(), 2)),
        right: None,
    };
    assert_eq!((found.count, found.listed), (1, vec![missing]));
}

#[test]
fn only_a_new_value_that_a_later_line_overrides_is_an_edit_without_effect() {
    let lines = |before, after| {
        let [before, after] = [before, after].map(|text| {
            Keys::of(Typed {
                kind: "properties",
                text,
            })
            .unwrap()
        });
        Vec::from_iter(
            OverriddenEdit::between(&before, &after)
                .iter()
                .map(|edit| edit.lines),
        )
    };
    assert_eq!(lines("a=1\nb=1\na=2", "a=3\nb=2\na=2"), [[1, 3]]);
    for (before, after) in [
        ("a=1\na=2", "a=1\na=3"),
        ("a=1", "a=1\na=2"),
        ("a=1\na=2", "a=3\na=3"),
    ] {
        assert!(lines(before, after).is_empty(), "{after}");
    }
}

/// Each difference as `path left@line right@line`, with `-` for what is missing.
fn shown(left: (&str, &str), right: (&str, &str)) -> Vec<String> {
    let side = |place: Option<Place>| place.map_or("-".into(), |(text, line)| format!("{text}@{line}"));
    let listed = between(left, right).listed.into_iter();
    listed
        .map(|one| {
            format!(
                "{} {} {}",
                one.path.unwrap_or("-".into()),
                side(one.left),
                side(one.right)
            )
        })
        .collect()
}

#[test]
fn yaml_differs_by_key_whatever_its_order_and_layout() {
    let left = "\u{feff}db:\r\n  port: 1.10\r\n  on: 'true'\r\n  hosts: [a, b]\r\n---\r\nx: 1\r\n";
    let right = "# new\ndb.hosts:\n- 'a'\ndb:\n  on: true\n  port: 1.1\n---\nx: 2\n";
    assert_eq!(
        shown(("yaml", left), ("yaml", right)),
        [
            "#2.x 1@6 2@8",
            "db.hosts[1] b@4 -",
            "db.on \"true\"@3 true@5",
            "db.port 1.10@2 1.1@6"
        ]
    );
}

#[test]
fn aliases_and_merges_are_resolved() {
    let left = "base: &b {x: 1, y: {z: 2}}\nown:\n  y: 3\n  <<: *b\n";
    let right = "base: {x: 1, y: {z: 2}}\nown: {x: 1, y: 3}\n";
    let found = between(("yaml", left), ("yaml", right));
    assert_eq!((found.is_by_key(), found.count), (true, 0));
}

#[test]
fn json_keeps_long_numbers_types_and_dots_in_keys() {
    let left =
        "{\n\t\"id\": 123456789012345678901,\n\t\"n\": \"1\", \"a.b\": [], \"s\": \"\\ud83d\\ude00\\/\"\n}";
    let right = r#"{"id":123456789012345678902,"n":1,"a":{"b":[]},"s":"😀/"}"#;
    assert_eq!(
        shown(("json", left), ("json", right)),
        [
            "\"a.b\" []@3 -",
            "a.b - []@1",
            "id 123456789012345678901@2 123456789012345678902@1",
            "n \"1\"@3 1@1"
        ]
    );
}

#[test]
fn properties_and_toml_differ_by_key_also_from_yaml() {
    let properties = "! note\ndb.port : 1\ndb.name=\\u8ba2\\\n   x\na\\ b c\ndb.port=2\n";
    let toml = "[db]\nname = '订x'\nport = 3\n[[pool]]\nsize = 4\n";
    assert_eq!(
        shown(("properties", properties), ("toml", toml)),
        ["a b c@5 -", "db.port 2@6 3@3", "pool[0].size - 4@5"]
    );
    let yaml = "a b: c\ndb: {name: 订x, port: 2}";
    assert_eq!(shown(("properties", properties), ("yaml", yaml)), [""; 0]);
}

#[test]
fn other_types_and_wrong_texts_differ_by_line() {
    let expected = ["- b: [@2 B@2", "- - e@5"];
    for kind in ["text", "xml", "yaml"] {
        assert_eq!(
            shown((kind, "a\r\nb: [\r\nc\r\nd"), (kind, "a\nB\nc\nd\ne\n")),
            expected
        );
    }
    let twice = between(("yaml", "a.b: 1\na: {b: 2}"), ("yaml", "a.b: 2"));
    assert_eq!(
        (twice.is_by_key(), twice.count),
        (true, 0),
        "the last of two values counts"
    );
}

#[test]
fn aliases_that_multiply_or_nest_fall_back_to_lines() {
    let level = |n: usize, width| format!("a{n}: &a{n} [{}]\n", format!("*a{},", n - 1).repeat(width));
    for (n_levels, width) in [(40, 9), (5_000, 1)] {
        let levels: String = (1..n_levels).map(|n| level(n, width)).collect();
        let text = format!("a0: &a0 x\n{levels}");
        assert!(!between(("yaml", &text), ("yaml", "a: 1")).is_by_key());
    }
}

#[test]
fn differences_are_counted_beyond_those_that_are_listed() {
    let long = format!("{}\n{}", "x".repeat(5_000), "a\n".repeat(ALIGNED_LINES));
    let found = between(("text", &long), ("text", "b"));
    assert_eq!((found.listed.len(), found.count), (LISTED, ALIGNED_LINES + 1));
    assert_eq!(found.listed[0].left, Some((format!("{}…", "x".repeat(WIDTH)), 1)));
}
