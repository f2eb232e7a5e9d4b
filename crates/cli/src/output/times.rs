//! Times as people read and type them, in the time zone of this machine.

use std::sync::LazyLock;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use rollcall_api_types::{Span, Time};
use rollcall_platform::clock::Clock;

static ZONE: LazyLock<TimeZone> = LazyLock::new(|| {
    let zone = match std::env::var("TZ") {
        Ok(name) => TimeZone::get(name.trim_start_matches(':'))
            .or_else(|_| TimeZone::posix(&name))
            .ok(),
        Err(_) => rollcall_os::environment::time_zone(),
    };
    zone.unwrap_or(TimeZone::UTC)
});

/// A time that is typed in a wrong form.
#[derive(Debug, thiserror::Error)]
#[error("want how long ago, such as 90s, 2h or 7d, or a time such as '2030-01-31 08:00'")]
pub(crate) struct PastTimeError;

/// The time of this machine.
pub(crate) fn now() -> Time {
    Time(Clock::start().now().wall.0)
}

/// Such as `2030-01-31 08:00:00 CET`.
pub(crate) fn exact(time: Time) -> String {
    let time = i64::try_from(time.0)
        .ok()
        .and_then(|millis| Timestamp::from_millisecond(millis).ok());
    let time = time.unwrap_or(Timestamp::MAX).to_zoned_datetime(ZONE.clone());
    time.strftime("%Y-%m-%d %H:%M:%S %Z").to_string()
}

/// The time since then, such as `45s` or `3h12m`.
pub(crate) fn age(time: Time) -> String {
    rounded(now().0.saturating_sub(time.0))
}

/// The time until then, in the form of [`age`].
pub(crate) fn left(time: Time) -> String {
    rounded(time.0.saturating_sub(now().0))
}

/// The two largest units of a duration.
pub(crate) fn rounded(millis: u64) -> String {
    let seconds = millis.saturating_add(500) / 1000;
    let (large, unit, small, small_unit) = match seconds {
        ..60 => (seconds, "s", 0, ""),
        60..3600 => (seconds / 60, "m", seconds % 60, "s"),
        3600..86_400 => (seconds / 3600, "h", seconds / 60 % 60, "m"),
        _ => (seconds / 86_400, "d", seconds / 3600 % 24, "h"),
    };
    match small {
        0 => format!("{large}{unit}"),
        _ => format!("{large}{unit}{small}{small_unit}"),
    }
}

/// Reads how long ago something was, a time in RFC 3339, or a date and time without a zone.
pub(crate) fn past(text: &str) -> Result<Time, PastTimeError> {
    let ago = text
        .parse()
        .map(|Span(millis)| Time(now().0.saturating_sub(millis)));
    ago.or_else(|_| text.parse()).or_else(|_| {
        let local = text.parse::<DateTime>().and_then(|time| ZONE.to_timestamp(time));
        let millis = local.map_err(|_| PastTimeError)?.as_millisecond();
        Ok(Time(millis.try_into().unwrap_or(0)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_has_its_two_largest_units() {
        let texts = [0, 59_400, 59_600, 61_000, 11_520_000, 90_000_000].map(rounded);
        assert_eq!(texts, ["0s", "59s", "1m", "1m1s", "3h12m", "1d1h"]);
    }

    #[test]
    fn a_past_time_is_an_age_or_a_date() {
        assert_eq!(past("1970-01-01T01:00:01+01:00").unwrap(), Time(1000));
        assert!(exact(past("2030-01-31 08:00").unwrap()).starts_with("2030-01-31 08:00:00 "));
        assert!(past("2h").unwrap().0 + 7_200_000 <= now().0);
        assert!(past("yesterday").is_err() && past("-2h").is_err());
    }
}
