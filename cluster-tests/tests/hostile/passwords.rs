//! Callers that guess passwords, or change them without end.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::users::ADMIN_PASSWORD;
use cluster_tests::{Cluster, Http, attack, eventually};
use futures_util::future::try_join_all;
use futures_util::stream::{FuturesUnordered, StreamExt};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn whoever_guesses_passwords_is_delayed_and_locks_nobody_out() -> Result<()> {
    let cluster = Cluster::builder(1)
        .flag("--admin-password", ADMIN_PASSWORD)
        .start()
        .await;
    let (node, honest) = (cluster.node(0), cluster.node(0).http());
    eventually("the administrator exists", SOON, || honest.token_of("nacos")).await;
    let stranger = &Http::from_address(node.http_address(), Some([127, 0, 0, 9].into()));
    let guesses = (0..100).map(|n| async move { stranger.log_in("nacos", &format!("guess{n}")).await });
    let answers = attack(node, 32 << 20, async || try_join_all(guesses).await).await?;
    let n_delayed = answers.iter().filter(|answer| answer.status == 429).count();
    ensure!(n_delayed >= 90, "{n_delayed} of 100 guesses were delayed");
    // A neighbour that repeats an old password causes no delay either.
    for _ in 0..30 {
        honest.log_in("nacos", "old").await?.with_status(403)?;
    }
    honest.token_of("nacos").await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn changes_of_a_password_keep_no_login_out() -> Result<()> {
    let cluster = Cluster::builder(1)
        .flag("--admin-password", ADMIN_PASSWORD)
        .start()
        .await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    let token = eventually("the administrator exists", SOON, || http.token_of("nacos")).await;
    let user = http.with_token(&http.with_token(&token).add_user("shop", &[]).await?);
    attack(node, 64 << 20, async || {
        let change = |_| user.call("PUT /nacos/v1/auth/users?username=shop&newPassword=another");
        let mut changes: FuturesUnordered<_> = (0..200).map(change).collect();
        // All changes wait at the node when some are done.
        for _ in 0..8 {
            changes.select_next_some().await?.with_status(200)?;
        }
        // The node has not seen this password, so the check needs a thread. Without one the answer is 429.
        http.log_in("nacos", "wrong").await?.with_status(403).map(drop)
    })
    .await
}
