//! Reads `application.properties`, as Java programs write such files.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;

/// Largest number of placeholders in each other, such as `${A:${B}}`.
const DEEPEST: usize = 8;

/// Variables with options for Java. A later one counts more.
const JAVA_OPTIONS: [&str; 5] = [
    "JAVA_TOOL_OPTIONS",
    "JDK_JAVA_OPTIONS",
    "JAVA_OPT",
    "_JAVA_OPTIONS",
    "JAVA_OPT_EXT",
];

/// The keys and values in a file; none if the file is missing. Accepts comments in any encoding, as Java does.
///
/// # Errors
/// Why the file cannot be read.
pub fn read(path: &Path) -> Result<Vec<(String, String)>, String> {
    match std::fs::read(path) {
        Ok(bytes) => Ok(parse(&String::from_utf8_lossy(&bytes))),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) if error.kind() == ErrorKind::IsADirectory => Err(
            "is a directory. Docker makes one when the source of a mount is missing: check that path".into(),
        ),
        Err(error) => Err(format!("cannot read the file: {error}")),
    }
}

/// The properties in the environment, each with the name of its variable. These are variables with dots in their names, and
/// the options `-Dkey=value` and `--key=value` for Java.
pub fn in_variables(
    variables: &BTreeMap<String, String>,
) -> impl Iterator<Item = (&String, (String, String))> {
    let dotted = variables.iter().filter(|(name, _)| name.contains('.'));
    let dotted = dotted.map(|(name, text)| (name, (name.clone(), text.clone())));
    let java = JAVA_OPTIONS
        .into_iter()
        .filter_map(|name| variables.get_key_value(name));
    dotted.chain(java.flat_map(|(name, options)| {
        options.split_whitespace().filter_map(move |option| {
            let option = option.replace(['"', '\''], "");
            let (key, text) = option
                .strip_prefix("-D")
                .or(option.strip_prefix("--"))?
                .split_once('=')?;
            Some((name, (key.to_owned(), text.to_owned())))
        })
    }))
}

/// The keys and values of a text, in the order of their lines. Accepts the line ends of all systems.
pub fn parse(text: &str) -> Vec<(String, String)> {
    let mut pairs = Vec::new();
    let mut lines = text.trim_start_matches('\u{feff}').lines();
    while let Some(line) = lines.next() {
        let mut logical = line.trim_start().to_owned();
        if logical.starts_with(['#', '!']) {
            continue;
        }
        while ends_in_open_backslash(&logical) {
            logical.pop();
            logical.push_str(lines.next().unwrap_or_default().trim_start());
        }
        let (key, value) = split(&logical);
        if !key.is_empty() {
            pairs.push((unescape(key), unescape(value.trim_end())));
        }
    }
    pairs
}

/// Replaces `${NAME}` and `${NAME:default}` by values of `variables`. A name without value and default becomes blank.
pub fn fill_in(text: &str, variables: &BTreeMap<String, String>) -> String {
    let mut text = text.to_owned();
    for _ in 0..DEEPEST {
        // The last start belongs to the innermost placeholder.
        let Some(start) = text.rfind("${") else { break };
        let Some(end) = text[start..].find('}') else { break };
        let inner = &text[start + 2..start + end];
        let (name, default) = inner.split_once(':').unwrap_or((inner, ""));
        let value = variables.get(name).map_or(default, String::as_str).to_owned();
        text.replace_range(start..=start + end, &value);
    }
    text
}

fn ends_in_open_backslash(line: &str) -> bool {
    line.bytes().rev().take_while(|b| *b == b'\\').count() % 2 == 1
}

/// Splits at the first `=`, `:` or blank that has no backslash before it.
fn split(line: &str) -> (&str, &str) {
    let mut is_escaped = false;
    for (at, c) in line.char_indices() {
        if !is_escaped && (c == '=' || c == ':' || c.is_whitespace()) {
            let rest = line[at..].trim_start();
            let rest = rest.strip_prefix(['=', ':']).unwrap_or(rest);
            return (&line[..at], rest.trim_start());
        }
        is_escaped = c == '\\' && !is_escaped;
    }
    (line, "")
}

fn unescape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        if c != '\\' {
            out.push(c);
            continue;
        }
        match chars.next() {
            Some('n') => out.push('\n'),
            Some('t') => out.push('\t'),
            Some('r') => out.push('\r'),
            Some('u') => {
                let digits: String = chars.by_ref().take(4).collect();
                let code = u32::from_str_radix(&digits, 16).ok().and_then(char::from_u32);
                out.push(code.unwrap_or(char::REPLACEMENT_CHARACTER));
            }
            Some(other) => out.push(other),
            None => {}
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_java_programs_are_read() {
        let text = "\u{feff}# comment\r\n! comment\r\n\r\nserver.port=8848\r\na.b : c d \r\nlist = x,\\\r\n   y\r\n\
                    path=C:\\\\data\r\nname=\\u00e4\r\nblank=\r\nalone\r\n";
        let pairs = parse(text);
        let pairs: Vec<_> = pairs.iter().map(|(k, v)| (k.as_str(), v.as_str())).collect();
        assert_eq!(
            pairs,
            [
                ("server.port", "8848"),
                ("a.b", "c d"),
                ("list", "x,y"),
                ("path", "C:\\data"),
                ("name", "ä"),
                ("blank", ""),
                ("alone", ""),
            ]
        );
        assert!(parse("").is_empty() && parse("a=\\").len() == 1);
    }

    #[test]
    fn placeholders_take_the_value_of_a_variable_or_their_default() {
        let variables = BTreeMap::from([("PORT".to_owned(), "9000".to_owned())]);
        for (text, filled) in [
            ("${PORT:8848}", "9000"),
            ("${OTHER:8848}", "8848"),
            ("${OTHER}", ""),
            ("a${PORT}b", "a9000b"),
            ("${OTHER:${PORT}}", "9000"),
            ("${open", "${open"),
        ] {
            assert_eq!(fill_in(text, &variables), filled, "{text}");
        }
        let endless = BTreeMap::from([("A".to_owned(), "${A}".to_owned())]);
        assert_eq!(fill_in("${A}", &endless), "${A}");
    }
}
