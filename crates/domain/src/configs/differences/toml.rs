//! The values in a text of TOML.

use std::rc::Rc;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::tree::{Budget, Contents, Tree, Values, literal_key, string};
use crate::configs::syntax::may_parse_toml;

pub(super) fn values(text: &str) -> Option<Values> {
    let root = DeTable::parse(may_parse_toml(text).then_some(text)?).ok()?;
    let source = Source {
        text,
        line_ends: memchr::memchr_iter(b'\n', text.as_bytes()).collect(),
    };
    let mut values = Values::new();
    if !root.get_ref().is_empty() {
        Tree::new(source.table(root.get_ref())?, 1)?.flatten("", &mut values, &mut Budget::new())?;
    }
    Some(values)
}

struct Source<'a> {
    text: &'a str,
    line_ends: Vec<usize>,
}

impl Source<'_> {
    fn table(&self, table: &DeTable<'_>) -> Option<Contents> {
        let entries = table
            .iter()
            .map(|(key, value)| Some((literal_key(key.get_ref()), self.tree(value)?)));
        entries.collect::<Option<_>>().map(Contents::Map)
    }

    /// The parser limits the depth.
    fn tree(&self, value: &Spanned<DeValue<'_>>) -> Option<Rc<Tree>> {
        let contents = match value.get_ref() {
            DeValue::Table(table) => self.table(table)?,
            DeValue::Array(items) => {
                Contents::List(items.iter().map(|item| self.tree(item)).collect::<Option<_>>()?)
            }
            DeValue::String(text) => Contents::Scalar(string(text)),
            _ => Contents::Scalar(self.text.get(value.span())?.to_owned()),
        };
        let n_before = self.line_ends.partition_point(|end| *end < value.span().start);
        Tree::new(contents, n_before + 1)
    }
}
