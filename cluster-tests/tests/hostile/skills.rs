//! Uploads of skills that unpack to far more than they are.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::skills::{description_of, skill, upload, zipped};
use cluster_tests::{Cluster, attack};
use futures_util::future::try_join_all;

use crate::MIB;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_zip_bombs_at_once_are_refused_within_the_memory_of_two() -> Result<()> {
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    let (description, names) = (
        description_of("bomb"),
        Vec::from_iter((0..3000).map(|n| n.to_string())),
    );
    let mut empty_files = Vec::from_iter(names.iter().map(|name| (name.as_str(), &b""[..])));
    empty_files.push(("SKILL.md", description.as_bytes()));
    let aliases = (1..12).map(|n| format!("k{n}: &k{n} [{}]\n", format!("*k{},", n - 1).repeat(9)));
    let aliases = format!("---\nk0: &k0 x\n{}---\n", String::from_iter(aliases));
    let bombs = [
        (skill("bomb", &vec![0; 128 << 20])?, "32 MiB"),
        // This one is within the limits, so it is unpacked before its fault shows.
        (
            zipped(&[("a", &vec![0; 31 << 20]), ("SKILL.md", b"")])?,
            "front matter",
        ),
        (zipped(&empty_files)?, "500 files"),
        (zipped(&[("SKILL.md", aliases.as_bytes())])?, "front matter"),
    ];
    attack(node, 160 * MIB, async || {
        try_join_all(bombs.iter().cycle().take(24).map(async |(bomb, limit)| {
            let reply = http
                .send(upload(&http, "", bomb).timeout(Duration::from_mins(2)))
                .await?;
            ensure!(reply.status == 400 && reply.text.contains(limit), "{reply:?}");
            Ok(())
        }))
        .await
    })
    .await?;
    let stored = http.get_json("/nacos/v3/admin/ai/skills/list").await?;
    ensure!(stored["data"]["totalCount"] == 0, "{stored}");
    Ok(())
}
