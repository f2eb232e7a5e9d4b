//! A key means what the application reads: in changes, take-overs and histories.

use super::*;

fn keys(kind: &str, text: &str) -> Keys {
    Keys::of(Typed { kind, text }).unwrap()
}

/// Each change as `selector (label) before>after`.
fn shown(changes: KeyChanges) -> Vec<String> {
    let line = |it: KeyChange| {
        let label = it.label.map(|label| format!(" ({label})")).unwrap_or_default();
        let [before, after] = [it.before, it.after].map(Option::unwrap_or_default);
        format!("{}{label} {before}>{after}", it.selector)
    };
    changes.listed.into_iter().map(line).collect()
}

fn changes(kind: &str, before: &str, after: &str) -> Vec<String> {
    shown(KeyChanges::between(&keys(kind, before), &keys(kind, after), None))
}

fn taken(kind: &str, target: &str, source: &str, selector: &str) -> Option<String> {
    let [target, source] = [target, source].map(|text| Typed { kind, text });
    take_changes(target, source, &[selector.to_owned()], None)
}

/// A content whose profiles have these URLs.
fn profiles(kind: &str, urls: &[(&str, &str)]) -> String {
    let (separator, sign) = if kind == "yaml" {
        ("---", ": ")
    } else {
        ("#---", "=")
    };
    let document = |(name, url): &(&str, &str)| {
        format!("{separator}\nspring.config.activate.on-profile{sign}{name}\ndb.url{sign}{url}\n")
    };
    format!(
        "db.url{sign}local\n{}",
        String::from_iter(urls.iter().map(document))
    )
}

#[test]
fn aliases_may_multiply_a_text_only_in_proportion_to_its_length() {
    let list = |item: &str, n| vec![item; n].join(",");
    let text = |n| {
        let [a, b, c] = [list("1", 30), list("*a", 30), list("*b", n)];
        format!("a: &a [{a}]\nb: &b [{b}]\nc: [{c}]")
    };
    let read = |n| {
        Keys::of(Typed {
            kind: "yaml",
            text: &text(n),
        })
        .map(drop)
    };
    assert_eq!([read(2), read(20)], [Ok(()), Err(KeysError::Structure)]);
}

#[test]
fn quotes_and_tags_count_where_they_change_the_reading() {
    for value in [
        "22:30",
        "0x1F",
        "1_000",
        "2027_1_4",
        "0b11",
        "-.inf",
        "1:30.5",
        "2027-01-04",
        "010",
        "on",
        "!a b",
    ] {
        assert_eq!(
            changes("yaml", &format!("a: '{value}'"), &format!("a: {value}")).len(),
            1,
            "{value}"
        );
    }
    for value in [
        "10.0.0.1",
        "10.0.0.1:80",
        "22:61",
        "30s",
        "1.2.3",
        "lb://pay",
        "0xZ",
        "e5",
    ] {
        assert_eq!(
            changes("yaml", &format!("a: '{value}'"), &format!("a: {value}")),
            [""; 0],
            "{value}"
        );
    }
    assert_eq!(changes("toml", "a = '07:32:00'", "a = 07:32:00").len(), 1);
    let rule = |tag| format!("rules:\n- !{tag}\n  tables: t");
    assert_eq!(
        changes("yaml", &rule("SINGLE"), &rule("BROADCAST")),
        ["rules[0] !SINGLE>!BROADCAST"]
    );
    for (other, is_equal) in [
        (("yaml", "a:\n  on: 80"), true),
        (("properties", "a.on=80"), false),
        (("yaml", "a: {'on': 80}"), false),
    ] {
        let found = KeyChanges::between(&keys("yaml", "a: {on: 80}"), &keys(other.0, other.1), None);
        assert_eq!(
            found.listed.first().map(|it| it.cause),
            (!is_equal).then_some(Some(ChangeCause::Conversion))
        );
    }
    let found = KeyChanges::between(&keys("yaml", "a: 22:30"), &keys("properties", "a=22:30"), None);
    assert_eq!(found.count, 1);
}

#[test]
fn edits_that_look_like_layout_are_changes_where_spring_reads_another_value() {
    for (kind, before, after, expected) in [
        (
            "properties",
            r"d=D:\数据",
            "d=D:数据",
            &[r"d D:\u6570据>D:数据"][..],
        ),
        (
            "properties",
            r"t=a\u3000b",
            "t=a\u{3000}b",
            &["t a\u{3000}b>aã\u{80}\u{80}b"],
        ),
        ("properties", r"t=\u00e9\u00a0.", "t=é\u{a0}.", &[]),
        (
            "properties",
            "h[]=a,b",
            r"h[]=a\,b",
            &["h[-0] a>", "h[-1] b>", "h[+0] >a,b"],
        ),
        ("properties", "h[]=a, b,", "h[0]=a\nh[1]=b", &[]),
        ("properties", "#\na=1\nb=1", "#\\\na=1\nb=1", &["a 1>"]),
        ("properties", "#\na=1\nb=1", "! \\\r\na=1\r\nb=1", &["a 1>"]),
        ("properties", "#\na=1", "# c\n#\\\na=1", &[]),
        (
            "properties",
            "a=1\nb=1",
            "\u{feff}a=1\nb=1",
            &["a 1>", "\u{feff}a >1"],
        ),
        ("properties", "# c\na=1", "\u{feff}# c\na=1", &[]),
        ("yaml", "sms.no: 1", "sms:\n  no: 1", &["sms.no 1>1"]),
        ("yaml", "v.1.10: 1", "v:\n  1.10: 1", &["v.1.10 1>1"]),
        ("yaml", "sms.no: 1", "sms:\n  'no': 1", &[]),
        ("yaml", "404: {a.b: 1}", "404: {a: {b: 1}}", &[]),
        ("yaml", "t: |\n  x\n", "t: |\n  x", &["t x\n>x"]),
        ("yaml", "t: |-\n  x\n", "t: |-\n  x", &[]),
        (
            "json",
            r#"{"a":{"b":1},"a.b":2}"#,
            r#"{"a.b":2,"a":{"b":1}}"#,
            &["\"a.b\" 2>", "a.b >1"],
        ),
    ] {
        assert_eq!(changes(kind, before, after), expected, "{after}");
    }
}

#[test]
fn a_list_of_properties_in_one_line_gets_a_line_for_each_item_when_one_is_taken_over() {
    let found = taken("properties", "h[]=a,b\nk[]=x,y\n", "h[]=a,n,b\nk[]=z\n", "h[+1]");
    assert_eq!(found.unwrap(), "h[0]=a\nh[1]=n\nh[2]=b\nk[]=x,y\n");
}

#[test]
fn a_key_behind_a_byte_order_mark_is_not_taken_over() {
    let (marked, other) = ("\u{feff}a=1\nb=1\n", "a=2\nb=2\n");
    for selector in ["a", "\u{feff}a"] {
        assert_eq!(taken("properties", marked, other, selector), None);
        assert_eq!(taken("properties", other, marked, selector), None);
    }
    assert_eq!(taken("properties", marked, other, "b").unwrap(), "a=1\nb=2\n");
}

#[test]
fn a_key_stays_under_its_profile() {
    for kind in ["yaml", "properties"] {
        let target = profiles(kind, &[("dev", "d"), ("prod", "p")]);
        let source = profiles(kind, &[("dev", "d"), ("test", "t"), ("prod", "p2")]);
        let expected = [
            "#+3.spring.config.activate.on-profile (profile test) >test",
            "#+3.db.url (profile test) >t",
            "#3~4.db.url (profile prod) p>p2",
        ];
        assert_eq!(changes(kind, &target, &source), expected);
        for selector in ["#3~4.db.url", "#4.db.url"] {
            assert_eq!(
                taken(kind, &target, &source, selector),
                Some(target.replace("p\n", "p2\n"))
            );
        }
        let with_test = taken(kind, &target, &source, "#+3.db.url").unwrap();
        assert_eq!(
            changes(kind, &with_test, &source),
            ["#4.db.url (profile prod) p>p2"]
        );
        assert_eq!(
            taken(kind, &target, &source, "#3.db.url"),
            None,
            "it may mean test or prod"
        );
        let condition = "#-3.spring.config.activate.on-profile";
        assert_eq!(
            taken(kind, &source, &target, condition),
            None,
            "the URL would count for all"
        );
    }
}

#[test]
fn a_path_of_properties_needs_no_number_while_only_one_document_differs() {
    let content = |east, west| profiles("properties", &[("east", east), ("west", west)]);
    let take = |source: &str| taken("properties", &content("e", "w"), source, "db.url");
    assert_eq!(take(&content("e", "w2")), Some(content("e", "w2")));
    assert_eq!(take(&content("e2", "w2")), None);
}

#[test]
fn documents_without_a_profile_are_matched_by_their_keys() {
    let (before, after) = (
        "a: 1\n---\nb: 1\nc: 1\n---\nd: 1\n",
        "a: 1\n---\nn: 1\n---\nb: 2\nc: 1\n---\nd: 1\n",
    );
    assert_eq!(changes("yaml", before, after), ["#+2.n >1", "#2~3.b 1>2"]);
}

#[test]
fn the_order_of_documents_counts_where_another_value_wins() {
    let (first, second) = ("a: 1\nb: 1\nl: [x]\nc: 1\n", "a: 2\nb: 1\nl: [x, y]\nd: 1\n");
    let found = changes(
        "yaml",
        &[first, second].join("---\n"),
        &[second, first].join("---\n"),
    );
    assert_eq!(found, ["#^2.a 2>1", "#^2.l [0]: x\n[1]: y>[0]: x"]);
    let found = changes("yaml", "a.no: 1\n---\na: {no: 1}", "a: {no: 1}\n---\na.no: 1");
    assert_eq!(found, ["#^2.a.no 1>1"]);
}

#[test]
fn long_values_are_cut_around_their_first_difference() {
    let allow = format!("allow={}", "10.0.0.1,".repeat(200));
    let found = changes("properties", &allow, &format!("{allow}10.9.9.9"));
    assert_eq!(
        found,
        ["allow …1,10.0.0.1,10.0.0.1,>…1,10.0.0.1,10.0.0.1,10.9.9.9"]
    );
}

/// What each version has done to a key of the last one, the newest first.
fn history(path: &str, versions: &[&str]) -> Vec<String> {
    let mut trail = KeyTrail::new(path);
    let step = |pair: &[&str]| {
        let changes = trail.step_back(&keys("yaml", pair[0]), &keys("yaml", pair[1]), None);
        shown(changes).join(" ")
    };
    versions.windows(2).rev().map(step).collect()
}

#[test]
fn a_history_follows_its_item_and_its_profile() {
    let versions = [
        "routes: [{id: cart, uri: c}, {id: pay, uri: old}]",
        "routes: [{id: cart, uri: c}, {id: pay, uri: new}]",
        "routes: [{id: cart, uri: c}]",
        "routes: [{id: auth, uri: a}, {id: cart, uri: c}, {id: pay, uri: new}]",
        "routes: [{id: pay, uri: new}, {id: auth, uri: a}, {id: cart, uri: c}]",
    ];
    let expected = [
        "",
        "routes[2].uri (route pay) >new",
        "routes[1].uri (route pay) new>",
        "routes[1].uri (route pay) old>new",
    ];
    assert_eq!(history("routes[0].uri", &versions), expected);
    let versions = [
        &[("prod", "1")][..],
        &[("prod", "2")],
        &[("dev", "3"), ("prod", "2")],
    ];
    let versions = versions.map(|urls| profiles("yaml", urls));
    let found = history("#3.db.url", &versions.each_ref().map(String::as_str));
    assert_eq!(found, ["", "#2.db.url (profile prod) 1>2"]);
}

#[test]
fn a_history_knows_other_spellings() {
    let versions = ["db.max-idle: 1", "db: {maxIdle: 1}", "db: {maxIdle: 2}"];
    assert_eq!(history("db.max-idle", &versions), ["db.maxIdle 1>2", ""]);
    let versions = ["cors: {'[/**]': {a: 1}}", "cors: {'[/**]': {a: 2}}"];
    assert_eq!(history("cors[/**].a", &versions), ["cors.[/**].a 1>2"]);
}

#[test]
fn a_comparison_names_both_items_of_a_position() {
    let left = keys("yaml", "routes:\n- {id: pay, uri: a}\n- {id: cart, uri: b}\n");
    let right = keys("yaml", "routes:\n- {id: pay, uri: c}\n- {id: new, uri: b}\n");
    let labels = by_key([&left, &right], Items::ByPosition).labels;
    assert_eq!(
        Vec::from_iter(labels.into_iter().flat_map(|(label, _)| label)),
        ["route pay", "route cart against route new"]
    );
}
