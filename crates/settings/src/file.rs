//! Settings from a TOML file with one key in each line, and without tables.

use std::path::Path;

use rollcall_platform::files::saved_file;
use rollcall_platform::files::toml_error::{line_of, syntax_error};
use toml::de::{DeTable, DeValue};
use toml::{Spanned, Table, Value};

use crate::error::{ConfigError, ValueError};
use crate::keys::{Key, Setting, is_secret};

const BACKSLASH_RULE: &str =
    r"in double quotes a backslash begins an escape, so put a path in single quotes: 'D:\rollcall'";

/// Reads the file at `path`.
///
/// # Errors
/// The file cannot be read, is not TOML, or has a value that is not a text, a number, a boolean or a list of texts.
pub(crate) fn read(path: &str) -> Result<Vec<Setting>, ConfigError> {
    let text = saved_file::read(Path::new(path)).map_err(|error| {
        ConfigError::new("config", path, format!("cannot read the file: {}", error.cause))
    })?;
    parse(&text, path)
}

fn parse(text: &str, path: &str) -> Result<Vec<Setting>, ConfigError> {
    let source_name = format!("file {path}");
    let table: Table = text.parse().map_err(|error: toml::de::Error| {
        let mut rule = syntax_error(text, &error);
        let line = line_of(text, &error).and_then(|number| text.lines().nth(number - 1));
        if line.is_some_and(|line| line.contains('"') && line.contains('\\')) {
            rule = format!("{rule}; {BACKSLASH_RULE}");
        }
        ConfigError::new("config", &source_name, rule)
    })?;
    if let Some(key) = path_with_stray_escape(text) {
        return Err(ConfigError::new(key, &source_name, BACKSLASH_RULE));
    }
    let setting = |(key, value): (String, Value)| match text_of(&value) {
        Ok(text) => Ok(Setting {
            key,
            text,
            source_name: source_name.clone(),
        }),
        Err(_) if is_secret(&key) => Err(ConfigError::new(key, &source_name, "want a text")),
        Err(rule) => Err(ConfigError::new(key, &source_name, rule)),
    };
    let is_twice = |key: &&String| {
        key.contains('-')
            && table
                .keys()
                .any(|other| other != *key && spelled(other) == spelled(key))
    };
    if let Some(key) = table.keys().find(is_twice) {
        let rule = format!("is given twice, also as {key}");
        return Err(ConfigError::new(spelled(key), &source_name, rule));
    }
    table
        .into_iter()
        .map(|(key, value)| setting((spelled(&key), value)))
        .collect()
}

/// A key may be spelled as its flag.
fn spelled(key: &str) -> String {
    key.replace('-', "_")
}

/// The key of a path in which TOML takes a separator of Windows for an escape, as in `"D:\rollcall"` and `"D:\x64"`.
fn path_with_stray_escape(text: &str) -> Option<String> {
    let table = DeTable::parse(text).ok()?;
    table.get_ref().iter().find_map(|(key, value)| {
        let key = spelled(key.get_ref());
        let is_path = Key::named(&key).is_some_and(|key| key.unit == "path");
        (is_path && has_stray_escape(text, value)).then_some(key)
    })
}

/// Judges a value by its span in `text`. Escapes that programs write on purpose pass: those of a backslash, a quote and a
/// Unicode letter, and a line break at the end.
fn has_stray_escape(text: &str, value: &Spanned<DeValue<'_>>) -> bool {
    if let DeValue::Array(items) = value.get_ref() {
        return items.iter().any(|item| has_stray_escape(text, item));
    }
    let Some(source) = text.get(value.span()).filter(|source| source.starts_with('"')) else {
        return false;
    };
    let path = value.get_ref().as_str().unwrap_or_default().trim();
    let source = source.trim_end_matches('"').trim_end().replace(r"\\", "/");
    let source = source.trim_end_matches(r"\r\n").trim_end_matches(r"\n");
    source.split('\\').skip(1).any(|escape| {
        escape.starts_with(['b', 'e', 'f', 'n', 'r', 't', 'x'])
            || (escape.starts_with(['u', 'U']) && path.contains(char::is_control))
    })
}

/// The text of a value. Accepts fractions, because the rule of the key refuses them with a better message.
fn text_of(value: &Value) -> Result<String, ValueError> {
    match value {
        Value::String(text) => Ok(text.clone()),
        Value::Integer(_) | Value::Boolean(_) | Value::Float(_) => Ok(value.to_string()),
        Value::Array(values) => {
            let texts: Result<Vec<_>, _> = values.iter().map(text_in_list).collect();
            Ok(texts?.join(","))
        }
        Value::Datetime(_) | Value::Table(_) => Err(ValueError::WrongType),
    }
}

fn text_in_list(value: &Value) -> Result<&str, ValueError> {
    let rule = || ValueError::WrongTypeInList(value.to_string());
    value.as_str().ok_or_else(rule)
}

#[cfg(test)]
mod tests {
    use super::super::draft::Draft;
    use super::*;

    #[test]
    fn numbers_texts_and_lists_are_read() {
        let settings = parse(
            "port = 8850\nmembers = [\"a:1\", \"b:2\"]\ngate_limit = \"5s\"\n",
            "f",
        )
        .unwrap_or_default();
        let texts: Vec<_> = settings
            .iter()
            .map(|s| (s.key.as_str(), s.text.as_str()))
            .collect();
        assert_eq!(
            texts,
            [("gate_limit", "5s"), ("members", "a:1,b:2"), ("port", "8850")]
        );
    }

    #[test]
    fn a_key_may_have_dashes_but_not_both_spellings() {
        assert_eq!(parse("grpc-port = 1", "f").unwrap()[0].key, "grpc_port");
        assert_eq!(
            parse("grpc-port = 1\ngrpc_port = 2", "f")
                .unwrap_err()
                .to_string(),
            "grpc_port (file f): is given twice, also as grpc-port"
        );
    }

    #[test]
    fn a_windows_path_in_double_quotes_is_refused_with_the_remedy() {
        let value = |quoted: &str| parse(&format!("port = 1\r\ndata_dir = {quoted}\r\n"), "f");
        for quoted in [
            r#""D:\rollcall""#,
            r#""C:\Users\me""#,
            r#"".\data""#,
            r#"".\temp""#,
            r#""\rollcall""#,
            r#""D:/apps\new""#,
        ] {
            let rule = value(quoted).unwrap_err().rule;
            assert!(rule.contains("put a path in single quotes"), "{quoted}: {rule}");
        }
        for quoted in [r"'D:\rollcall'", r#""D:\\rollcall""#] {
            assert_eq!(value(quoted).unwrap()[0].text, r"D:\rollcall");
        }
        assert!(!value("\"open").unwrap_err().rule.contains("backslash"));
    }

    #[test]
    fn line_breaks_around_a_path_and_in_other_values_are_accepted() {
        for line in [
            r#"data_dir = "data\n""#,
            "data_dir = \"\"\"\n\tdata\n\"\"\"",
            r#"members = "a:1,\nb:2""#,
        ] {
            assert!(parse(line, "f").is_ok(), "{line}");
        }
    }

    #[test]
    fn a_fraction_is_refused_by_the_rule_of_its_key() {
        for (line, rule) in [
            ("port = 1.5", "\"1.5\" is no whole number from 0 to 65535"),
            ("port = 8848.0", "\"8848.0\" is no whole number from 0 to 65535"),
            (
                "gate_limit = 1.5",
                "\"1.5\" is no time, want a whole number and a unit such as 500ms, 10s, 2m or 24h",
            ),
        ] {
            let settings = parse(line, "f").unwrap_or_default();
            let error = settings
                .first()
                .and_then(|s| Draft::defaults().unwrap().set(s).err());
            assert_eq!(error.map(|error| error.rule).as_deref(), Some(rule), "{line}");
        }
    }

    #[test]
    fn errors_name_the_file_and_the_key() {
        let error = |text: &str| {
            parse(text, "f.toml")
                .err()
                .map(|error| error.to_string())
                .unwrap_or_default()
        };
        assert!(error("port = ").starts_with("config (file f.toml): line 1: "));
        for line in [
            "cluster_secret = \"open sesame",
            "cluster_secret = open sesame",
            "cluster_secret = [[\"sesame\"]]",
        ] {
            let text = error(&format!("port = 1\n{line}\n"));
            assert!(!text.is_empty() && !text.contains("sesame"), "{text}");
        }
        assert!(error("port = 1\ncluster_secret = \"open sesame").contains(": line 2: "));
        assert_eq!(
            error("[port]\na = 1"),
            "port (file f.toml): want a text, a number, or a list of texts"
        );
        for (list, other) in [
            ("[\"127.0.0.1:8848\", 3]", "3"),
            ("[true]", "true"),
            ("[\"a:1\", [\"b:1\"]]", "[\"b:1\"]"),
        ] {
            assert_eq!(
                error(&format!("port = 8848\nmembers = {list}")),
                format!("members (file f.toml): {other} in the list is no text, want texts only")
            );
        }
        assert!(
            read("/nowhere/f.toml").is_err_and(|error| error.to_string().contains("cannot read the file"))
        );
    }
}
