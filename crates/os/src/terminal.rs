//! What the terminal of this process can show.

/// Switches escape sequences on where that is needed, and returns whether a terminal understands them.
///
/// A console of Windows has no `TERM`, and shows them as text until its mode is changed. That fails in an old console, and
/// while standard output or error is redirected.
pub fn enable_escape_sequences() -> bool {
    let is_enabled = anstyle_query::windows::enable_ansi_colors().unwrap_or(true);
    std::env::var_os("TERM").map_or(is_enabled, |term| term != "dumb")
}
