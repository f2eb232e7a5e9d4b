//! The time until the next request to a receiver.

use rollcall_core::Millis;

use crate::definition::Definition;
use crate::verdict::MAX_REQUESTED_DELAY;

/// The pauses after failures in a row, as multiples of the first one. The last one repeats.
const FACTORS: [u64; 4] = [1, 6, 24, 120];
/// Shortest time between two messages to a chat. DingTalk and WeCom allow 20 a minute.
const CHAT_GAP: Millis = Millis::secs(5);

/// The shortest time between two requests.
pub fn gap(definition: &Definition) -> Millis {
    if definition.is_chat() { CHAT_GAP } else { Millis(0) }
}

/// The pause after so many failures in a row. `random` adds up to a fifth, so that receivers are not all tried at once.
pub fn backoff(first: Millis, n_failures: u32, random: u64) -> Millis {
    let factor = FACTORS.iter().take(n_failures as usize).next_back().unwrap_or(&1);
    let pause = first.0 * factor;
    Millis(pause + random % (pause / 5 + 1))
}

/// True when the stored wait until `not_before` is over. So is one that is longer than any that could have been set after so
/// many failures, because the clock was set back.
pub fn is_over(not_before: Millis, (first, n_failures): (Millis, u32), wall: Millis) -> bool {
    let longest = match n_failures {
        0 => CHAT_GAP,
        _ => {
            let pause = backoff(first, n_failures, 0);
            MAX_REQUESTED_DELAY.max(pause + Millis(pause.0 / 5))
        }
    };
    not_before <= wall || not_before > wall + longest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_wait_that_could_have_been_set_holds() {
        let (first, wall) = (Millis::secs(60), Millis::secs(1_700_000_000));
        for (n_failures, longest) in [(0, 5), (1, 3_600), (4, 8_640)] {
            let over = |wait| is_over(wall + Millis::secs(wait), (first, n_failures), wall);
            assert_eq!([0, 1, longest, longest + 1].map(over), [true, false, false, true]);
        }
    }

    #[test]
    fn the_pause_grows_to_ten_minutes_with_a_fifth_of_jitter() {
        let first = Millis::secs(5);
        let pauses = [1, 2, 3, 4, 5, u32::MAX].map(|n| backoff(first, n, 0).0 / 1000);
        assert_eq!(pauses, [5, 30, 120, 600, 600, 600]);
        assert_eq!(
            (0..3000).map(|random| backoff(first, 1, random)).max(),
            Some(Millis::secs(6))
        );
    }
}
