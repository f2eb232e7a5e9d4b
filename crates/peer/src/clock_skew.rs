//! Reads the difference of two clocks from a refusal. Every release sends it only as text, and from the refuser's side.

/// The seconds by which the clock of the refusing member is ahead of this node's.
pub(crate) fn seconds_ahead(refusal: &str) -> Option<i64> {
    let (_, rest) = refusal.split_once("the clock of the sender is ")?;
    let (seconds, direction) = rest.split_once(" s ")?;
    let seconds: i64 = seconds.parse().ok()?;
    match direction.starts_with("behind") {
        true => Some(seconds),
        false => seconds.checked_neg(),
    }
}

#[cfg(test)]
mod tests {
    use rollcall_core::Millis;
    use rollcall_distro::message::check_clocks;

    use super::*;

    #[test]
    fn a_member_that_calls_this_clock_behind_is_ahead() {
        for (refuser, ahead) in [(190, 90), (10, -90)] {
            let refusal = check_clocks(Millis::secs(100), Millis::secs(refuser)).unwrap_err();
            assert_eq!(seconds_ahead(&format!("refused: {refusal}")), Some(ahead));
        }
        assert_eq!(seconds_ahead("no answer in time"), None);
    }
}
