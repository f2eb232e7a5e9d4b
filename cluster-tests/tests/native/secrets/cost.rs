//! The CPU time of a query with five escaped values, against that of a plain one with the same response.

use anyhow::{Result, ensure};
use cluster_tests::speed;
use futures_util::future::try_join_all;
use serde_json::json;

use super::*;

const N_ROUNDS: usize = 7;
const N_CALLERS: usize = 16;
const N_QUERIES: usize = 2_500;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn a_query_with_five_references_costs_at_most_one_and_a_half_plain_ones() -> Result<()> {
    let (world, token) = World::filled().await?;
    let node = world.node();
    let mut content = format!("# {}\n", "-".repeat(900));
    for number in 1..=5 {
        let added = world.set(&format!("\"{number:029}\\\n")).await?;
        content += &format!("key{number}: {}\n", added["reference"].as_str().unwrap());
    }
    world.publish(&content).await?;
    let served = query(node, &token).await?.text;
    node.operator()
        .eventually_publish("DEFAULT_GROUP", "b.yaml", &served)
        .await;
    let application = Application::connect(node, &token, "127.0.0.1").await?;
    let cpu_time = async |data_id: &str| {
        let began = node.cpu_time()?;
        let caller = async |_| {
            for _ in 0..N_QUERIES {
                let body = json!({"dataId": data_id, "group": "DEFAULT_GROUP"});
                ensure!(application.send("ConfigQueryRequest", body).await?.body["content"] == served);
            }
            Ok(())
        };
        try_join_all((0..N_CALLERS).map(caller)).await?;
        anyhow::Ok((node.cpu_time()? - began).as_secs_f64())
    };
    let mut ratios = Vec::new();
    for _ in 0..N_ROUNDS {
        ratios.push(cpu_time("a.yaml").await? / cpu_time("b.yaml").await?);
    }
    ratios.sort_by(f64::total_cmp);
    println!("CPU time with five references, against none: {ratios:.2?}");
    ensure!(!speed::is_judged() || ratios[N_ROUNDS / 2] <= 1.5, "{ratios:?}");
    Ok(())
}
