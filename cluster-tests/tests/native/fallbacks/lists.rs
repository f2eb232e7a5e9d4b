//! Who gets borrowed instances and names, and who sees only what is registered.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::udp::UdpReceiver;
use cluster_tests::{Client, Cluster, Instance, Node, Reply, Service};
use reqwest::Method;
use serde_json::json;

use super::{fall_back, new_namespace};
use crate::api::{Api, OPEN};

const LENT_IP: &str = "10.7.0.1";
const LENT: &str = "10.7.0.1:80";

/// A service with one instance, and the same name in a namespace that borrows it.
struct Pair {
    source: Service,
    asked: Service,
    provider: Client,
}

impl Pair {
    async fn new(cluster: &Cluster) -> Result<Self> {
        let api = Api::of(cluster.node(0));
        let source = Service::new("orders").namespace(&new_namespace(&api, "dev").await?);
        let asked = Service::new("orders").namespace(&new_namespace(&api, "feature").await?);
        let provider = cluster.node(0).client().await?;
        provider.register(&source, &lent()).await?;
        fall_back(&api, &asked.namespace, &source.namespace).await?;
        cluster.eventually_listed(&asked, &[LENT]).await;
        Ok(Pair {
            source,
            asked,
            provider,
        })
    }
}

fn lent() -> Instance {
    Instance::at(LENT_IP, 80).weight(3.0).meta("version", "2")
}

/// Calls a route of Nacos with the parameters that any of them needs to name the service and the lent instance.
async fn ask(node: &Node, method: Method, route: &str, service: &Service) -> Result<Reply> {
    let mut params = service.to_params();
    params.extend(lent().row_params());
    let key = format!("{}##{}", service.namespace, service.grouped());
    let more = [
        ("key", key.as_str()),
        ("pageNo", "1"),
        ("pageSize", "10"),
        ("metadata", r#"{"a":"b"}"#),
    ];
    params.extend(more.map(|(name, value)| (name.to_owned(), value.to_owned())));
    let path = format!("/nacos/{}", route.replace("NAMESPACE", &service.namespace));
    node.operator().query(method, &path, &params).await
}

#[tokio::test]
async fn queries_of_all_protocols_get_borrowed_instances_under_the_asked_name() -> Result<()> {
    let cluster = OPEN.get().await;
    let pair = Pair::new(&cluster).await?;
    let node = cluster.node(1);
    let asked = pair.asked.clone().group("GATEWAY");
    let sources = json!({"sources": [{"namespace": pair.source.namespace, "group": "DEFAULT_GROUP"}]});
    let rule = format!("fallback?namespace={}&group=GATEWAY", asked.namespace);
    Api::of(node).put(&rule, sources).await?;

    let list = node.client().await?.query(&asked).await?;
    list.expect_only(&lent())?;
    ensure!(list.is_of(&asked));
    assert_eq!(list.json["hosts"][0]["serviceName"], asked.grouped());
    for (route, pointer) in [
        ("v1/ns/instance/list", "/hosts/0"),
        ("v2/ns/instance/list", "/data/hosts/0"),
        ("v3/client/ns/instance/list", "/data/0"),
    ] {
        let body = ask(node, Method::GET, route, &asked).await?.json()?;
        let host = body.pointer(pointer).cloned().unwrap_or_default();
        assert_eq!(host["serviceName"], asked.grouped(), "{route}: {body}");
        assert_eq!(Instance::from_json(&host)?, lent(), "{route}");
    }
    Ok(())
}

#[tokio::test]
async fn the_names_for_clients_have_own_and_borrowed_services_once_and_in_order() -> Result<()> {
    let cluster = OPEN.get().await;
    let Pair {
        source,
        asked,
        provider,
    } = Pair::new(&cluster).await?;
    let node = cluster.node(0);
    for (place, name) in [(&source, "cart"), (&asked, "cart"), (&asked, "users")] {
        provider
            .register(&Service::new(name).namespace(&place.namespace), &lent())
            .await?;
    }
    for (page, names) in [(1, "cart orders"), (2, "users")] {
        let wanted = (3, names.split(' ').map(str::to_owned).collect());
        assert_eq!(
            provider.services(&asked.namespace, &asked.group, page, 2).await?,
            wanted
        );
        assert_eq!(
            node.http()
                .services(&asked.namespace, &asked.group, page, 2)
                .await?,
            wanted
        );
    }
    let body = ask(node, Method::GET, "v2/ns/service/list", &asked)
        .await?
        .json()?;
    assert_eq!(
        body["data"],
        json!({"count": 3, "services": ["cart", "orders", "users"]})
    );
    Ok(())
}

#[tokio::test]
async fn pushes_over_grpc_and_udp_follow_the_source_the_own_service_and_the_rule() -> Result<()> {
    let cluster = OPEN.get().await;
    let Pair {
        source,
        asked,
        provider,
    } = Pair::new(&cluster).await?;
    let subscriber = cluster.node(1).client().await?;
    let receiver = UdpReceiver::open().await?;
    subscriber.subscribe(&asked, "").await?.expect(&[LENT])?;
    receiver
        .poll(cluster.node(2), &asked, "")
        .await?
        .expect(&[LENT])?;
    let both_get = async |addresses: &[&str]| {
        subscriber.pushed_exactly(&asked, addresses, SOON).await?;
        receiver.pushed(&asked, addresses, SOON).await
    };
    provider
        .batch(&source, &[lent(), Instance::at(LENT_IP, 81)])
        .await?;
    both_get(&[LENT, "10.7.0.1:81"]).await?;
    let own = Instance::at(LENT_IP, 82);
    provider.register(&asked, &own).await?;
    both_get(&["10.7.0.1:82"]).await?;
    provider.deregister(&asked, &own).await?;
    both_get(&[LENT, "10.7.0.1:81"]).await?;
    Api::of(cluster.node(0))
        .delete(&format!("fallback?namespace={}", asked.namespace))
        .await?;
    both_get(&[]).await?;
    Ok(())
}

#[tokio::test]
async fn operators_writes_and_heartbeats_see_only_what_is_registered() -> Result<()> {
    let cluster = OPEN.get().await;
    let pair = Pair::new(&cluster).await?;
    let node = cluster.node(0);
    let only_the_source_shows = async |method: Method, route: &str, text: &str| {
        for (service, is_shown) in [(&pair.asked, false), (&pair.source, true)] {
            let reply = ask(node, method.clone(), route, service).await?;
            let shows = reply.status == 200 && reply.text.contains(text);
            ensure!(shows == is_shown, "{route} in {}: {reply:?}", service.namespace);
        }
        Ok(())
    };
    let catalogs = [
        "v1/ns/catalog/services",
        "v3/admin/ns/service/list",
        "v3/console/ns/service/list",
    ];
    for route in catalogs
        .into_iter()
        .chain(["v1/ns/service/names", "v1/ns/service", "v3/admin/ns/service"])
    {
        only_the_source_shows(Method::GET, route, "orders").await?;
    }

    // Most routes refuse an unknown service before they read a list.
    node.http().create_service(&pair.asked, true).await?;
    for route in catalogs {
        only_the_source_shows(Method::GET, route, r#""ipCount":1"#).await?;
    }
    for route in [
        "v1/ns/instance",
        "v2/ns/instance",
        "v3/admin/ns/instance",
        "v1/ns/instance/statuses",
        "v1/ns/catalog/instances",
        "v2/ns/catalog/instances",
        "v3/admin/ns/instance/list",
        "v3/console/ns/instance/list",
        "prometheus/namespaceId/NAMESPACE",
        "prometheus/namespaceId/NAMESPACE/service/orders",
    ] {
        only_the_source_shows(Method::GET, route, LENT_IP).await?;
    }
    assert_eq!(node.http().light_beat(&pair.asked, &lent()).await?.code, 20404);
    node.http().deregister(&pair.asked, &lent()).await?.ok()?;
    node.http().list(&pair.asked).await?.expect_only(&lent())?;
    for api in ["v1", "v2", "v3/admin"] {
        only_the_source_shows(Method::PUT, &format!("{api}/ns/instance/metadata/batch"), LENT_IP).await?;
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_persistent_service_with_settings_borrows_while_its_probes_fail() -> Result<()> {
    use std::time::Duration;

    use cluster_tests::http::joined;
    use tokio::net::TcpListener;

    const PROBES: Duration = Duration::from_mins(1);
    let cluster = OPEN.get().await;
    let pair = Pair::new(&cluster).await?;
    let node = cluster.node(0);
    let asked = &pair.asked;
    // No other test takes a free port at the address of this node.
    let listener = TcpListener::bind((node.http_address().ip(), 0)).await?;
    let address = listener.local_addr()?;
    let own = Instance::at(&address.ip().to_string(), address.port());
    let mut params = joined(asked, own.row_params());
    params.push(("ephemeral".into(), "false".into()));
    params.push(("protectThreshold".into(), "0.5".into()));
    for path in ["/nacos/v1/ns/service", "/nacos/v1/ns/instance"] {
        node.http().query(Method::POST, path, &params).await?.ok()?;
    }
    cluster.eventually_listed(asked, &[own.address()]).await;
    let subscriber = cluster.node(1).client().await?;
    subscriber.subscribe(asked, "").await?;

    drop(listener);
    subscriber.pushed_exactly(asked, &[LENT], PROBES).await?;
    cluster.eventually_listed(asked, &[LENT]).await;
    let statuses = ask(node, Method::GET, "v1/ns/instance/statuses", asked)
        .await?
        .json()?;
    assert_eq!(statuses["ips"], json!([format!("{address}_false")]));

    let _listener = TcpListener::bind(address).await?;
    subscriber
        .pushed_exactly(asked, &[&own.address()], PROBES)
        .await?;
    cluster.eventually_listed(asked, &[own.address()]).await;
    node.http()
        .query(Method::DELETE, "/nacos/v1/ns/instance", &params)
        .await?
        .ok()
}
