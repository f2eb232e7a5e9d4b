//! Questions about one address, which read only the services that may have it.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Instance, Service, eventually, unique};

use super::tools::{check_list, lines, subscriber};
use crate::api::{Api, OPEN};

#[tokio::test]
async fn one_address_finds_what_a_scan_for_its_network_finds_in_each_spelling() -> Result<()> {
    let (cluster, namespace) = (OPEN.get().await, unique("addresses"));
    let service = |name| Service::new(name).namespace(&namespace);
    let api = Api::of(cluster.node(0));
    let mut clients = Vec::new();
    for (name, ip) in [
        ("a", "10.28.40.1"),
        ("b", "::ffff:10.28.40.1"),
        ("c", "10.28.40.11"),
        ("d", "fd00:28::1"),
        ("e", "FD00:28:0:0:0:0:0:1"),
    ] {
        let client = subscriber(cluster.node(1), name, &service(name)).await?;
        let others = (0..40).map(|n| Instance::at(&format!("10.28.41.{n}"), 80));
        let instances: Vec<_> = [Instance::at(ip, 80)].into_iter().chain(others).collect();
        client.batch(&service(name), &instances).await?;
        clients.push(client);
    }
    for (ip, bits, wanted) in [("10.28.40.1", 32, ["a", "b"]), ("fd00:28:0::1", 128, ["d", "e"])] {
        for filter in [format!("{ip}/{bits}"), ip.to_owned()] {
            let query = format!("namespace={namespace}&ip={filter}&limit=1");
            let instances = format!("instances?{query}");
            eventually("the instances", SOON, || {
                check_list(&api, &instances, &["/name"], &wanted)
            })
            .await;
            for list in ["clients", "subscribers"] {
                let found = api.all(&format!("{list}?{query}")).await?;
                let mut applications = lines(&found.into(), &["/application"]);
                applications.sort();
                ensure!(applications == wanted, "{list}?{query}: {applications:?}");
            }
        }
        let why = api.get(&format!("why?namespace={namespace}&ip={ip}")).await?;
        ensure!(why["total"] == 2, "{why}");
    }

    let proxy = Instance::at("10.28.42.1", 80).meta("upstream", "http://10.28.40.1/");
    clients[0].register(&service("proxy"), &proxy).await?;
    let search = format!("search?namespace={namespace}&q=10.28.40.1&kind=instance&kind=metadata");
    eventually("the hits", SOON, || async {
        let hits = lines(&api.get(&search).await?["items"], &["/instance/name", "/key"]);
        ensure!(hits == ["a -", "b -", "- upstream"], "{hits:?}");
        Ok(())
    })
    .await;
    Ok(())
}
