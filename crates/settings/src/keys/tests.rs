//! Tests of the rows, and the generator of their tables in the manual.

#[path = "../../../../cluster-tests/tests/cluster/manual/generated_tables.rs"]
mod generated_tables;

use rollcall_core::limit_table::LIMITS;

use super::*;
use crate::draft::Draft;
use crate::values::size;

fn set(key: &str, text: &str) -> Result<Draft, ConfigError> {
    let mut draft = Draft::defaults().unwrap();
    let setting = Setting {
        key: key.into(),
        text: text.into(),
        source_name: "test".into(),
    };
    draft.set(&setting).map(|()| draft)
}

#[test]
fn each_limit_that_is_a_setting_has_a_key_with_the_same_default() {
    for row in LIMITS.iter().filter(|row| row.is_setting) {
        let key = Key::named(row.name).unwrap_or_else(|| panic!("no key {}", row.name));
        let default = match key.unit {
            "size" => size(key.default).ok(),
            _ => key.default.parse().ok(),
        };
        assert_eq!(default, Some(row.default), "{}", row.name);
    }
}

#[test]
fn a_wrong_value_names_key_source_and_rule() {
    for (key, text, rule) in [
        ("grpc_port", "0", "0 is not from 1 to 65535"),
        ("port", "http", "\"http\" is no whole number from 0 to 65535"),
        ("bind", "localhost", "\"localhost\" is no IP address"),
        (
            "bind",
            "224.0.0.1",
            "\"224.0.0.1\" leads to no single machine, want an address of this one, or 0.0.0.0 for all",
        ),
        (
            "log_level",
            "loud",
            "\"loud\" is no log filter, want error, warn, info, debug, trace or off, or info,module=debug",
        ),
        ("log_format", "xml", "\"xml\" is neither text nor json"),
        ("verify_interval", "0s", "must be above 0"),
        ("ephemeral_copy", "999ms", "must be 0s or from 1s to 5m"),
        ("ephemeral_copy", "6m", "must be 0s or from 1s to 5m"),
        ("replicate_wait", "500ms", "must be below 500ms"),
        (
            "push_window_max",
            "999999999999h",
            "\"999999999999h\" is above 720h",
        ),
        (
            "context_path",
            "nacos",
            "\"nacos\" is no path, want one such as /nacos",
        ),
        ("colour", "red", "there is no such key"),
    ] {
        let error = set(key, text).err().map(|error| error.to_string());
        assert_eq!(error, Some(format!("{key} (test): {rule}")));
    }
}

#[test]
fn a_slash_is_no_context_path() {
    assert_eq!(set("context_path", "/").unwrap().ports.context_path, "");
}

#[test]
fn no_two_keys_have_one_name() {
    let names: std::collections::BTreeSet<_> = KEYS.iter().map(|key| key.name).collect();
    assert_eq!(names.len(), KEYS.len());
}

#[test]
fn help_has_the_words_of_links() {
    let key = Key {
        description: "`[::1]` is [one](#a) (or [two more](#b))",
        ..KEYS[0]
    };
    assert_eq!(key.help(), "`[::1]` is one (or two more)");
}

#[test]
fn the_tables_of_the_manual_are_those_of_the_keys() {
    let mut text = String::new();
    for keys in KEYS.chunk_by(|a, b| a.topic == b.topic) {
        text += &format!("\n### {}\n\n", keys[0].topic);
        text += "| key | unit or form | default | meaning |\n| --- | --- | --- | --- |\n";
        for key in keys {
            text += &format!(
                "| `{}` | {} | {} | {} |\n",
                key.name, key.unit, key.default, key.description
            );
        }
    }
    generated_tables::check("../../docs/reference/settings.md", |_| text.clone()).unwrap();
}
