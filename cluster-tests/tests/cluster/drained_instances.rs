//! What the next process at an address inherits from one that was disabled and killed.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::{Cluster, Instance, Service, eventually};

#[tokio::test]
async fn only_an_override_of_the_command_line_waits_for_the_next_process() -> Result<()> {
    let cluster = Cluster::builder(1)
        .flag("--nacos-override-life", "1s")
        .start()
        .await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    let (by_operator, by_script) = (Service::new("by-operator"), Service::new("by-script"));
    let instance = Instance::at("10.64.0.1", 80);
    let start = async || {
        let provider = node.client().await?;
        provider.register(&by_operator, &instance).await?;
        provider.register(&by_script, &instance).await?;
        anyhow::Ok(provider)
    };
    let provider = start().await?;
    let printed = rollcall(node, &["disable", "by-operator", "10.64.0.1:80"]).await?;
    ensure!(printed.code == 0, "{printed:?}");
    // The script also writes the weight 1, which does not make its change that of the operator.
    for weight in ["0", "1"] {
        rollcall(node, &["weight", "by-script", "10.64.0.1:80", weight])
            .await?
            .ok()?;
    }
    http.update(
        &by_script,
        &Instance {
            enabled: false,
            ..instance.clone()
        },
    )
    .await?
    .ok()?;
    http.list(&by_script).await?.expect(&[""; 0])?;
    drop(provider);
    eventually("the override of the script ends", 2 * SOON, || async {
        let overrides = http.get_json("/rollcall/v1/overrides").await?.to_string();
        ensure!(!overrides.contains("by-script"), "{overrides}");
        Ok(())
    })
    .await;
    let _provider = start().await?;
    http.list(&by_script).await?.expect_only(&instance)?;
    http.list(&by_operator).await?.expect(&[""; 0])
}
