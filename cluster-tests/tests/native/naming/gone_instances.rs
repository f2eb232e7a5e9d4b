//! What operators have set for an address, while no process runs there.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::{rollcall, rollcall_with};
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Instance, Service, unique};

use super::tools::{all_list, named};
use crate::api::OPEN;

#[tokio::test]
async fn an_instance_that_is_enabled_while_it_restarts_is_listed() -> Result<()> {
    let cluster = OPEN.get().await;
    let through_nacos = |version, values| format!("PUT /nacos/{version}/ns/instance?{values}");
    let ways = [
        (
            through_nacos("v1", "enabled=false"),
            through_nacos("v1", "enabled=true"),
        ),
        (through_nacos("v2", "weight=0"), through_nacos("v2", "weight=1")),
        (
            through_nacos("v1", "enabled=false"),
            "PATCH /nacos/v1/ns/instance?enabled=true".into(),
        ),
        (through_nacos("v1", "enabled=false"), "enable {}".into()),
        ("disable {}".into(), through_nacos("v1", "enabled=true")),
        ("quarantine {}".into(), "enable {}".into()),
        ("weight {} 0".into(), "weight {} reset".into()),
        ("weight {} 0".into(), "weight {} 1".into()),
    ];
    for (number, (hide, show)) in ways.iter().enumerate() {
        let service = Service::unique("restarting");
        let instance = Instance::at(&format!("10.120.1.{number}"), 80).cluster("A");
        let run = async |way: &str| {
            if way.contains("{}") {
                let line = way.replace("{}", &instance.ip);
                let printed =
                    rollcall_with(cluster.node(1), TOKEN_FILE, &Vec::from_iter(line.split(' '))).await?;
                ensure!(printed.code == 0, "{line}: {printed:?}");
            } else {
                let call = format!(
                    "{way}&serviceName={}&ip={}&port=80&clusterName=A",
                    service.name, instance.ip
                );
                cluster.node(1).http().call(&call).await?.with_status(200)?;
            }
            anyhow::Ok(())
        };
        let former = cluster.node(0).client().await?;
        former.register(&service, &instance).await?;
        cluster.eventually_listed(&service, &[instance.address()]).await;
        run(hide).await?;
        let is_hidden = |list: &cluster_tests::List| {
            ensure!(list.hosts.iter().all(|host| host.weight == 0.0), "{list:?}");
            Ok(())
        };
        cluster.eventually_list(&service, SOON, is_hidden).await;
        drop(former);
        all_list(&cluster, &format!("instances?{}", named(&service)), &["/ip"], &[]).await;
        run(show).await?;
        let next = cluster.node(2).client().await?;
        next.register(&service, &instance).await?;
        cluster
            .eventually_list(&service, SOON, |list| list.expect_only(&instance))
            .await;
    }
    Ok(())
}

#[tokio::test]
async fn weight_and_why_promise_dubbo_no_effect() -> Result<()> {
    let cluster = OPEN.get().await;
    let (node, provider) = (cluster.node(0), cluster.node(0).client().await?);
    for (ip, key, is_dubbo) in [
        ("10.120.2.1", "dubbo", true),
        ("10.120.2.2", "dubbo.endpoints", true),
        ("10.120.2.3", "dubbo-like", false),
    ] {
        let service = Service::new(unique("weighted"));
        provider
            .register(&service, &Instance::at(ip, 80).meta(key, "1"))
            .await?;
        let printed = rollcall(node, &["weight", ip, "0"]).await?;
        let warns = printed.error.contains("Dubbo ignores") && printed.error.contains("rollcall disable");
        ensure!(printed.code == 0 && warns == is_dubbo, "{key}: {printed:?}");
    }
    let why = rollcall(node, &["why", "10.120.2.1"]).await?;
    ensure!(why.output.contains("Dubbo ignores this weight"), "{why:?}");
    Ok(())
}
