//! Tables whose columns line up, also with Chinese names.

use std::fmt::Display;

use rollcall_platform::printable::Printable;
use unicode_width::UnicodeWidthStr;

use super::colour::Tone;

/// A longer cell is printed whole, but does not widen its column.
const MAX_WIDTH: usize = 60;

/// The escaped text of a cell, and its colour. An empty cell shows `-`, so that `awk` counts the same columns in each row.
#[derive(Clone, Debug)]
pub(crate) struct Cell(String, Tone);

impl Cell {
    pub(crate) fn toned(text: impl Display, tone: Tone) -> Self {
        let text = Printable(text).to_string();
        Cell(if text.is_empty() { "-".into() } else { text }, tone)
    }
}

/// A cell without colour.
pub(crate) fn cell(text: impl Display) -> Cell {
    Cell::toned(text, Tone::Plain)
}

/// A cell for a value that may be missing.
pub(crate) fn maybe(text: Option<impl Display>) -> Cell {
    text.map_or_else(|| cell(""), cell)
}

/// Rows below a line of headings.
#[derive(Debug)]
pub(crate) struct Table(Vec<Vec<Cell>>);

impl Table {
    /// `headings` are separated by blanks.
    pub(crate) fn new(headings: &str, rows: impl IntoIterator<Item = Vec<Cell>>) -> Self {
        let headings = headings
            .split(' ')
            .map(|heading| Cell::toned(heading, Tone::Heading));
        Table([headings.collect()].into_iter().chain(rows).collect())
    }

    /// Leaves out the column with this heading, unless it `is_wanted`.
    pub(crate) fn column_if(mut self, heading: &str, is_wanted: bool) -> Self {
        let at = self
            .0
            .first()
            .and_then(|headings| headings.iter().position(|cell| cell.0 == heading));
        if let Some(at) = at.filter(|_| !is_wanted) {
            for row in self.0.iter_mut().filter(|row| at < row.len()) {
                row.remove(at);
            }
        }
        self
    }

    pub(crate) fn render(&self, has_colour: bool) -> String {
        let mut widths = vec![0; self.0.first().map_or(0, Vec::len)];
        for row in &self.0 {
            for (width, cell) in widths.iter_mut().zip(row) {
                *width = cell.0.width().clamp(*width, MAX_WIDTH);
            }
        }
        let mut out = String::new();
        for row in &self.0 {
            let mut n_blanks = 0;
            for (width, Cell(text, tone)) in widths.iter().zip(row) {
                out.extend(std::iter::repeat_n(' ', n_blanks));
                out.push_str(&tone.paint(text, has_colour));
                n_blanks = width.saturating_sub(text.width()) + 2;
            }
            out.push('\n');
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table() -> Table {
        let rows = [("订单服务", "a\u{1b}[2J\n"), ("pay", "")];
        Table::new(
            "NAME STATE",
            rows.map(|(name, state)| vec![cell(name), Cell::toned(state, Tone::Bad)]),
        )
    }

    #[test]
    fn wide_characters_line_up_and_control_characters_are_escaped() {
        assert_eq!(
            table().render(false),
            "NAME      STATE\n订单服务  a\\u001b[2J\\n\npay       -\n"
        );
    }

    #[test]
    fn colour_takes_no_room() {
        assert!(table().render(true).ends_with("pay       \x1b[31m-\x1b[0m\n"));
    }

    #[test]
    fn a_column_can_be_left_out() {
        assert_eq!(
            table().column_if("STATE", false).render(false),
            "NAME\n订单服务\npay\n"
        );
    }
}
