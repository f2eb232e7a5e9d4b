//! A request whose answer may wait for a change, with the requests that the recorder sent while it waited.

use std::pin::pin;
use std::time::Duration;

use anyhow::Result;
use futures_util::future::{Either, select};
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::case::numbered;
use crate::http::Replayer;
use crate::node_clock::NodeClock;

/// An answer within this time counts as immediate. Waits that end by time take 10 s or longer.
const AT_ONCE: Duration = Duration::from_secs(5);

/// A request that is sent while another one waits.
#[derive(Clone, Debug)]
pub(crate) struct Meanwhile {
    /// Time since the start of the waiting request.
    pub(crate) after: Duration,
    /// The request.
    pub(crate) request: Value,
}

/// What the answer waited for. `n_sent` requests were sent before it came, the last one this time ago.
fn waited_for(n_sent: usize, since: Duration) -> Value {
    match n_sent {
        _ if since >= AT_ONCE => json!("the end of its time"),
        0 => json!("nothing"),
        n => json!(format!("request {n} of those meanwhile")),
    }
}

/// The recorded form of `waited_for`.
pub(crate) fn recorded(took: Duration, meanwhile: &[Meanwhile]) -> Value {
    let before: Vec<_> = meanwhile.iter().filter(|other| other.after <= took).collect();
    let last = before.last().map_or(Duration::ZERO, |other| other.after);
    waited_for(before.len(), took - last)
}

/// Sends a request, and the others while it waits.
///
/// # Errors
/// The node does not answer.
pub(crate) async fn send(
    http: &Replayer,
    request: &Value,
    meanwhile: &[Meanwhile],
    clock: &NodeClock,
) -> Result<Value> {
    let start = clock.now();
    let sent = Mutex::new((0, start));
    let waiting = async {
        let answer = http.send(request).await?;
        let (n_sent, last) = *sent.lock();
        Ok::<_, anyhow::Error>((answer, waited_for(n_sent, clock.now() - last)))
    };
    let others = async {
        let mut answers = Vec::new();
        for other in meanwhile {
            clock.sleep_until(start + other.after).await?;
            *sent.lock() = (answers.len() + 1, clock.now());
            answers.push(http.send(&other.request).await?["response"].take());
        }
        anyhow::Ok(answers)
    };
    let waiting = pin!(waiting);
    let others = pin!(others);
    let (waited, answers) = match select(waiting, others).await {
        Either::Left((waited, others)) => (waited, others.await?),
        Either::Right((answers, waiting)) => (clock.run_during(waiting).await, answers?),
    };
    let (mut answer, waited_for) = waited?;
    answer["waited_for"] = waited_for;
    answer["meanwhile"] = numbered(&answers);
    Ok(answer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recorded_time_says_what_the_answer_waited_for() {
        let others = |times: &[u64]| -> Vec<Meanwhile> {
            let other = |ms: &u64| Meanwhile {
                after: Duration::from_millis(*ms),
                request: Value::Null,
            };
            times.iter().map(other).collect()
        };
        let waited = |took, times: &[u64]| recorded(Duration::from_millis(took), &others(times));
        assert_eq!(waited(0, &[]), "nothing");
        assert_eq!(waited(0, &[1000]), "nothing");
        assert_eq!(waited(1600, &[600, 1500]), "request 2 of those meanwhile");
        assert_eq!(waited(10_000, &[1000]), "the end of its time");
        assert_eq!(waited(10_500, &[]), "the end of its time");
    }
}
