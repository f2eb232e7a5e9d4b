//! Tests of the resolver, with a name server that answers when it is told to.

use std::io::ErrorKind::{self, NotFound, TimedOut};
use std::sync::mpsc;

use futures_util::FutureExt;

use super::*;

const UNREACHED_TIMEOUT: Duration = Duration::from_mins(1);
const ALWAYS_PROMPT: Limits = Limits {
    prompt: UNREACHED_TIMEOUT,
    ..LIMITS
};
const ALWAYS_LATE: Limits = Limits {
    prompt: Duration::ZERO,
    ..LIMITS
};

struct Fixture {
    resolver: Resolver,
    /// Each ends one lookup, with the last byte of an address.
    answers: mpsc::Sender<Result<u8, ErrorKind>>,
}

fn at(last_byte: u8) -> Vec<SocketAddr> {
    vec![([127, 0, 0, last_byte], 80).into()]
}

impl Fixture {
    fn new(limits: Limits) -> Self {
        let (answers, told) = mpsc::channel();
        let told = Mutex::new(told);
        let lookup = move |_: &str| {
            let last_byte = told.lock().recv().unwrap_or(Err(NotFound))?;
            Ok(vec![([127, 0, 0, last_byte], 0).into()])
        };
        let resolver = Resolver::with_limits(Box::new(lookup), limits);
        Fixture { resolver, answers }
    }

    async fn ask(&self) -> Result<Vec<SocketAddr>, LookupError> {
        self.resolver.look_up("a.test", 80).await
    }

    async fn answered(&self, answer: Result<u8, ErrorKind>) -> Result<Vec<SocketAddr>, LookupError> {
        self.answers.send(answer).unwrap();
        self.ask().await
    }

    async fn end_last_lookup(&self, answer: Result<u8, ErrorKind>) {
        self.answers.send(answer).unwrap();
        let began = Instant::now();
        while self.resolver.0.state.lock().n_threads > 0 {
            assert!(began.elapsed() < UNREACHED_TIMEOUT, "a further lookup runs");
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }
}

#[tokio::test]
async fn a_prompt_answer_always_wins() {
    let names = Fixture::new(ALWAYS_PROMPT);
    assert_eq!(names.answered(Ok(1)).await.unwrap(), at(1));
    assert_eq!(names.answered(Ok(2)).await.unwrap(), at(2));
    let error = names.answered(Err(NotFound)).await.unwrap_err();
    assert!(!error.is_late() && error.to_string().starts_with("cannot resolve a.test: "));
    assert_eq!(names.answered(Ok(3)).await.unwrap(), at(3));
}

#[tokio::test]
async fn one_lookup_outlives_all_its_callers_and_its_late_answer_serves_the_next() {
    let names = Fixture::new(ALWAYS_LATE);
    for _ in 0..5 {
        assert!(names.ask().now_or_never().is_none());
    }
    for last_byte in [1, 2] {
        names.end_last_lookup(Ok(last_byte)).await;
        assert_eq!(names.ask().await.unwrap(), at(last_byte));
    }
    names.end_last_lookup(Err(NotFound)).await;
    assert!(!names.ask().await.unwrap_err().is_late());
}

#[tokio::test]
async fn addresses_outlast_a_failure_of_all_name_servers_for_a_limited_time() {
    for (outage, expected) in [(LIMITS.outage, Some(at(1))), (Duration::ZERO, None)] {
        let names = Fixture::new(Limits {
            outage,
            ..ALWAYS_PROMPT
        });
        names.answered(Ok(1)).await.unwrap();
        for _ in 0..2 {
            assert_eq!(names.answered(Err(TimedOut)).await.ok(), expected);
        }
    }
}

#[tokio::test]
async fn a_name_that_no_server_decides_counts_as_missing_after_that_time() {
    for base in [ALWAYS_PROMPT, ALWAYS_LATE] {
        for (outage, is_final) in [(LIMITS.outage, false), (Duration::ZERO, true)] {
            let names = Fixture::new(Limits { outage, ..base });
            assert_eq!(
                names.answered(Err(TimedOut)).await.unwrap_err().is_final(),
                is_final
            );
        }
    }
}

#[tokio::test]
async fn silent_name_servers_leave_a_new_name_open_but_absent_ones_do_not() {
    for (limits, is_late) in [(ALWAYS_LATE, true), (ALWAYS_PROMPT, false)] {
        let error = Fixture::new(limits).answered(Err(TimedOut)).await.unwrap_err();
        assert_eq!(error.is_late(), is_late);
    }
}

#[tokio::test]
async fn preparing_waits_unless_the_last_answer_is_recent() {
    for (recent, waits) in [(LIMITS.recent, false), (Duration::ZERO, true)] {
        let names = Fixture::new(Limits {
            recent,
            ..ALWAYS_LATE
        });
        assert!(names.resolver.prepare("a.test").now_or_never().is_none());
        names.end_last_lookup(Ok(1)).await;
        assert_eq!(names.resolver.prepare("a.test").now_or_never().is_none(), waits);
    }
}

#[tokio::test(start_paused = true)]
async fn waits_threads_and_names_are_bounded_and_ip_addresses_need_none() {
    let names = Fixture::new(Limits {
        n_threads: 2,
        n_names: 3,
        ..LIMITS
    });
    for host in ["b.test", "c.test", "d.test"] {
        let error = names.resolver.look_up(host, 80).await.unwrap_err();
        std::assert_matches!(error.cause, Cause::Late, "{error}");
    }
    std::assert_matches!(names.ask().await.unwrap_err().cause, Cause::Busy);
    assert_eq!(names.resolver.0.state.lock().n_threads, 2);
    for host in ["127.0.0.1", "::1", "[::1]"] {
        assert!(names.resolver.prepare(host).now_or_never().is_some());
        assert!(
            names.resolver.look_up(host, 80).await.unwrap()[0]
                .ip()
                .is_loopback()
        );
    }
    tokio::time::resume();
    names.answers.send(Ok(1)).unwrap();
    names.answers.send(Ok(1)).unwrap();
    names.end_last_lookup(Ok(1)).await;
    assert!(names.resolver.0.state.lock().pending.is_empty());
}
