//! A line on standard error that shows how far a long command has come.

use std::io::Write;
use std::time::Duration;

use tokio::time::Instant;

use crate::output::colour::is_smart_terminal;

/// The line is drawn at most this often.
const REDRAW_AFTER: Duration = Duration::from_millis(100);
/// Goes to the start of the line and erases it.
const CLEAR_LINE: &str = "\r\x1b[2K";

/// Counts finished work and shows the count. It prints nothing when standard error is no terminal.
#[derive(Debug)]
pub(crate) struct Progress {
    what: String,
    total: Option<u64>,
    done: u64,
    on_terminal: bool,
    /// When the line that is on the terminal now was drawn.
    drawn_at: Option<Instant>,
}

impl Progress {
    /// Begins at zero. `what` leads the line, for example `Imported`; `total` is the count at the end, if known.
    pub(crate) fn new(what: &str, total: Option<u64>) -> Self {
        Self {
            what: what.to_owned(),
            total,
            done: 0,
            on_terminal: is_smart_terminal(&std::io::stderr()),
            drawn_at: None,
        }
    }

    /// Counts `n` more units of work.
    pub(crate) fn add(&mut self, n: u64) {
        self.done = self.done.saturating_add(n);
        if self.on_terminal && self.drawn_at.is_none_or(|at| at.elapsed() >= REDRAW_AFTER) {
            draw(&self.line());
            self.drawn_at = Some(Instant::now());
        }
    }

    /// Erases the line, so that other output can take its place. The next `add` draws it again.
    pub(crate) fn clear(&mut self) {
        if self.drawn_at.take().is_some() {
            draw("");
        }
    }

    fn line(&self) -> String {
        let Self { what, done, .. } = self;
        match self.total {
            Some(total) if total > 0 => {
                let percent = (done.saturating_mul(100) / total).min(100);
                format!("{what}: {done} of {total} ({percent}%)")
            }
            _ => format!("{what}: {done}"),
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.clear();
    }
}

fn draw(line: &str) {
    // A terminal that has gone must not stop the work.
    let _ = write!(std::io::stderr(), "{CLEAR_LINE}{line}");
}

#[cfg(test)]
mod tests {
    use super::Progress;

    #[test]
    fn the_line_has_a_percentage_only_with_a_total() {
        for (total, line) in [
            (Some(200), "Read: 50 of 200 (25%)"),
            (Some(0), "Read: 50"),
            (None, "Read: 50"),
        ] {
            let mut progress = Progress::new("Read", total);
            progress.add(50);
            assert_eq!(progress.line(), line);
        }
    }
}
