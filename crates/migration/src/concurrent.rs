//! Makes many requests, a bounded number at a time.

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;

/// Requests of one job that are at Nacos at a time.
pub const AT_A_TIME: usize = 16;

/// Calls `call` for all items, [`AT_A_TIME`] at once. The results are in no order.
///
/// # Errors
/// The first failure.
pub async fn for_each<'a, I, T, E, F>(items: &'a [I], call: impl Fn(&'a I) -> F) -> Result<Vec<(&'a I, T)>, E>
where
    F: Future<Output = Result<T, E>>,
{
    for_each_of(AT_A_TIME, items, call).await
}

/// As [`for_each`], with `width` calls at once.
///
/// # Errors
/// The first failure.
pub async fn for_each_of<'a, I, T, E, F>(
    width: usize,
    items: &'a [I],
    call: impl Fn(&'a I) -> F,
) -> Result<Vec<(&'a I, T)>, E>
where
    F: Future<Output = Result<T, E>>,
{
    let mut waiting = items.iter();
    let mut running = FuturesUnordered::new();
    let mut results = Vec::new();
    loop {
        for item in waiting.by_ref().take(width - running.len()) {
            running.push(tagged(item, call(item)));
        }
        match running.next().await {
            Some((item, result)) => results.push((item, result?)),
            None => return Ok(results),
        }
    }
}

pub(crate) async fn tagged<K, F: Future>(tag: K, future: F) -> (K, F::Output) {
    (tag, future.await)
}
