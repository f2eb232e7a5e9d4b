//! Waits for a condition with a deadline, instead of waiting for a fixed time.

use std::future::Future;
use std::time::Duration;

use anyhow::{Result, anyhow};
use tokio::time::{Instant, sleep, timeout_at};

use crate::speed;

/// Pause between two attempts.
pub const PAUSE: Duration = Duration::from_millis(20);

/// Repeats `check` until it succeeds, and returns its result.
///
/// # Panics
/// `check` has not succeeded by the [`speed::deadline`] for `within`. The message names `what` the test waited for, and the
/// last error.
pub async fn eventually<T, F, Fut>(what: &str, within: Duration, check: F) -> T
where
    F: FnMut() -> Fut,
    Fut: Future<Output = Result<T>>,
{
    let within = speed::deadline(within);
    match try_eventually(within, check).await {
        Ok(value) => value,
        Err(error) => panic!("not within {within:?}: {what}: {error:#}"),
    }
}

/// As [`eventually`], but returns the last error instead of panicking. A time below [`speed::SOON`] is never prolonged.
///
/// # Errors
/// The error of the last attempt.
pub async fn try_eventually<T, F, Fut>(within: Duration, mut check: F) -> Result<T>
where
    F: FnMut() -> Fut,
    Fut: Future<Output = Result<T>>,
{
    let deadline = Instant::now() + speed::deadline_unless_short(within);
    let mut last = anyhow!("the first attempt did not end");
    loop {
        match timeout_at(deadline, check()).await {
            Ok(Ok(value)) => return Ok(value),
            Ok(Err(error)) => last = error,
            Err(_) => return Err(last.context("the last attempt did not end in time")),
        }
        if Instant::now() + PAUSE > deadline {
            return Err(last);
        }
        sleep(PAUSE).await;
    }
}

/// Repeats `check` for the whole time. It must succeed each time.
///
/// # Panics
/// `check` failed once. The message names `what` should have been true, and the error.
pub async fn always<F, Fut>(what: &str, during: Duration, mut check: F)
where
    F: FnMut() -> Fut,
    Fut: Future<Output = Result<()>>,
{
    let start = Instant::now();
    while start.elapsed() < during {
        if let Err(error) = check().await {
            panic!("after {:?} no longer: {what}: {error:#}", start.elapsed());
        }
        sleep(PAUSE).await;
    }
}

/// Waits until nodes push each change to the subscriptions made so far. They hold changes back for a fixed time, and show no sign
/// of its end.
pub async fn subscriptions_settled() {
    sleep(Duration::from_millis(750)).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_condition_that_comes_true_is_awaited() {
        let mut tries = 0;
        let value = eventually("third try", Duration::from_secs(5), || {
            tries += 1;
            let now = tries;
            async move {
                if now >= 3 {
                    Ok(now)
                } else {
                    Err(anyhow!("try {now}"))
                }
            }
        })
        .await;
        assert_eq!(value, 3);
    }

    #[tokio::test]
    async fn the_last_failure_is_told() {
        let never = || async { Err::<(), _>(anyhow!("no luck")) };
        let error = try_eventually(Duration::from_millis(60), never)
            .await
            .map_err(|e| e.to_string());
        assert_eq!(error, Err("no luck".into()));
    }
}
