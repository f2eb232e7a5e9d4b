//! A restore takes whatever an API has stored. `round_trip.rs` has more of configurations and users.

use std::fs;

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::{Client, Cluster, Http, Instance, Node, Service};
use fastrand::Rng;
use reqwest::Method;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::backup::{backup_of, items};

const ROUNDS: usize = 150;
const ODD_TEXTS: [&str; 20] = [
    "", " ", "\t", "\u{3000}", " a", "a ", "a b", "\u{1}", "订", "订单", "@a", "a@@b", "a##b", "a.b", "a_b",
    "a,b", "a/b", "*", "null", "\"\\",
];
/// None is a host name, which a health check would look up.
const ODD_IPS: [&str; 10] = [
    "",
    " ",
    "\u{3000}",
    "a b",
    "a,b",
    "a/b",
    "*",
    "127.0.0.1:1",
    "127.1.0",
    "[::1]",
];
const ODD_NUMBERS: [&str; 9] = [
    "0", "-1", "0.1", "1e-320", "10001", "1e308", "1e999", "NaN", "Infinity",
];

/// Mostly the usual value, so that a write has few odd ones, and often passes.
fn mostly(rng: &mut Rng, usual: &str, odd: &[&str]) -> String {
    let choice = rng.choice(odd).filter(|_| rng.u8(..6) == 0);
    choice.map_or(usual, |odd| odd).to_owned()
}

/// The values for the writes of one round.
struct Values {
    namespace: String,
    group: String,
    name: String,
    ip: String,
    cluster: String,
    number: String,
    text: String,
    metadata: Value,
}

impl Values {
    fn new(rng: &mut Rng, round: usize) -> Self {
        let mut text = |usual: &str| mostly(rng, usual, &ODD_TEXTS);
        Values {
            namespace: text("dev"),
            group: text("G"),
            name: text(&format!("s{round}")),
            cluster: text("DEFAULT"),
            text: text("text"),
            metadata: json!({text("key"): text("value")}),
            ip: mostly(rng, "127.0.0.1", &ODD_IPS),
            number: mostly(rng, "1", &ODD_NUMBERS),
        }
    }

    fn json_number(&self) -> Value {
        serde_json::from_str(&self.number).unwrap_or_else(|_| self.number.as_str().into())
    }

    async fn over_grpc(&self, client: &Client) -> Result<()> {
        let instance = json!({
            "ip": self.ip, "port": 1, "clusterName": self.cluster, "weight": self.json_number(), "ephemeral": false,
            "instanceId": self.text, "metadata": self.metadata,
        });
        let request = json!({
            "namespace": self.namespace, "groupName": self.group, "serviceName": self.name, "type": "registerInstance", "instance": instance,
        });
        client.send("PersistentInstanceRequest", &request).await?;
        let attributes =
            json!({"desc": self.text, "appName": self.text, "tag": self.ip.replace("127.0.0.1", "")});
        let publication = json!({
            "tenant": self.namespace, "group": self.group, "dataId": self.name, "content": self.text, "additionMap": attributes,
        });
        client.send("ConfigPublishRequest", &publication).await.map(drop)
    }

    async fn over_nacos(&self, http: &Http, prefix: &str) -> Result<()> {
        let metadata = self.metadata.to_string();
        let all = [
            ("namespaceId", &*self.namespace),
            ("groupName", &self.group),
            ("serviceName", &self.name),
            ("ip", &self.ip),
            ("port", "1"),
            ("clusterName", &self.cluster),
            ("ephemeral", "false"),
            ("weight", &self.number),
            ("protectThreshold", &self.number),
            ("metadata", &metadata),
            ("checkPort", "1"),
            ("useInstancePort4Check", "true"),
            ("healthChecker", r#"{"type":"NONE"}"#),
            ("reason", &self.text),
            ("seconds", "3600"),
        ];
        for (method, path) in [
            (Method::POST, format!("{prefix}/ns/service")),
            (Method::POST, format!("{prefix}/ns/instance")),
            (Method::PUT, format!("{prefix}/ns/instance")),
            (Method::PUT, format!("{prefix}/ns/cluster")),
            (Method::POST, "/rollcall/quarantine".into()),
            (Method::PUT, "/rollcall/emptyPushGuard".into()),
        ] {
            http.send(http.request(method, &path).form(&all)).await?;
        }
        Ok(())
    }

    async fn over_native(&self, http: &Http) -> Result<()> {
        let (number, metadata) = (self.json_number(), &self.metadata);
        let instance = json!({"ip": self.ip, "port": 1, "cluster": self.cluster, "weight": number, "metadata": metadata});
        for (method, path, body) in [
            (
                Method::POST,
                "service",
                json!({"persistent": true, "protectThreshold": number, "metadata": metadata}),
            ),
            (Method::POST, "instance", instance),
            (
                Method::PATCH,
                "instances",
                json!({"action": "metadata", "metadata": metadata, "reason": self.text}),
            ),
            (
                Method::PATCH,
                "instances",
                json!({"action": "quarantine", "reason": self.text}),
            ),
            (
                Method::PUT,
                "guard",
                json!({"keepFor": "5s", "reason": self.text}),
            ),
            (
                Method::PUT,
                "configuration",
                json!({"content": self.text, "baseVersion": "0", "tags": [self.text]}),
            ),
        ] {
            let query = [
                ("namespace", &self.namespace),
                ("group", &self.group),
                ("name", &self.name),
            ];
            let request = http.request(method, &format!("/rollcall/v1/{path}"));
            http.send(request.query(&query).json(&body)).await?;
        }
        Ok(())
    }
}

async fn start(flags: &[&str]) -> Cluster {
    let builder = Cluster::builder(1).flag("--health-check-networks", "none");
    let cluster = flags
        .iter()
        .fold(builder, |builder, flag| builder.flag(flag, "2"))
        .start()
        .await;
    cluster.all_vote().await;
    cluster
}

async fn restore(node: &Node, backup: &str) -> Result<String> {
    fs::write(node.dir().join("saved"), backup)?;
    rollcall(node, &["restore", "saved"]).await?.ok()
}

#[tokio::test]
async fn ur_98_odd_values_of_each_api_come_back_also_at_a_node_with_lower_limits() -> Result<()> {
    let seed = std::env::var("ROLLCALL_SEED").map_or(Ok(98), |seed| seed.parse())?;
    let limits = [
        "--service-limit",
        "--persistent-instance-limit",
        "--configuration-limit",
        "--cluster-settings-limit",
        "--quarantine-limit",
    ];
    let (old, new) = tokio::join!(start(&[]), start(&limits));
    let (http, client) = (old.node(0).http(), old.node(0).client().await?);
    let mut rng = Rng::with_seed(seed);
    for round in 0..ROUNDS {
        let values = Values::new(&mut rng, round);
        match round % 5 {
            0 => values.over_nacos(&http, "/nacos/v1").await?,
            1 => values.over_nacos(&http, "/nacos/v2").await?,
            2 => values.over_nacos(&http, "/nacos/v3/admin").await?,
            3 => values.over_native(&http).await?,
            _ => {
                values.over_grpc(&client).await?;
                values.over_native(&http).await?;
            }
        }
    }
    let backup = backup_of(old.node(0)).await?;
    for kind in [
        "instance",
        "configuration",
        "service",
        "cluster",
        "override",
        "quarantine",
        "serviceGuard",
    ] {
        let n_saved = backup.matches(&format!("\n{{\"{kind}\":")).count();
        ensure!(
            n_saved >= ROUNDS / 10,
            "seed {seed}: only {n_saved} of the kind {kind}"
        );
    }
    restore(new.node(0), &backup).await?;
    let again = backup_of(new.node(0)).await?;
    // Probes may have ended meanwhile.
    let lines = |backup: &str| {
        Vec::from_iter(
            items(backup)
                .iter()
                .map(|line| line.replace(r#""healthy":false"#, r#""healthy":true"#)),
        )
    };
    let (before, after) = (lines(&backup), lines(&again));
    let changed = before.iter().zip(&after).find(|(before, after)| before != after);
    assert_eq!((changed, before.len()), (None, after.len()), "seed {seed}");
    Ok(())
}

#[tokio::test]
async fn ur_98_no_api_takes_a_blank_ip_and_a_restore_names_one_that_it_leaves_out() -> Result<()> {
    let cluster = start(&[]).await;
    let (node, service) = (cluster.node(0), Service::new("orders"));
    let client = node.client().await?;
    for ip in ["", " "] {
        let (blank, good) = (Instance::at(ip, 8080), Instance::at("127.0.0.1", 1));
        let persistent =
            json!({"type": "registerInstance", "instance": {"ip": ip, "port": 8080, "ephemeral": false}});
        let answer = client
            .send_on("PersistentInstanceRequest", &service, persistent)
            .await?;
        for result in [
            answer.accepted().map(drop),
            client.register(&service, &blank).await,
            client.batch(&service, &[good, blank.clone()]).await,
        ] {
            let said = format!("{result:?}");
            ensure!(said.contains("ip is blank"), "{said}");
        }
        node.http().register(&service, &blank).await?.with_status(400)?;
    }
    ensure!(node.http().list(&service).await?.hosts.is_empty());

    let instance = |ip| {
        json!({"instance": {
            "service": {"namespace": "public", "group": "DEFAULT_GROUP", "name": "orders"}, "ip": ip, "port": 8080,
            "cluster": "DEFAULT", "weight": 1.0, "enabled": true, "healthy": true, "metadata": {},
        }})
    };
    let head = json!({"format": "rollcall-backup", "version": 3});
    let lines = format!("{head}\n{}\n{}\n", instance(""), instance("127.0.0.1"));
    let sum = String::from_iter(Sha256::digest(&lines).iter().map(|byte| format!("{byte:02x}")));
    let end = json!({"end": {"lines": 3, "sha256": sum}});
    let printed = restore(node, &format!("{lines}{end}\n")).await?;
    let warning = "left out the instance :8080 of public##DEFAULT_GROUP@@orders, which has no address";
    ensure!(
        printed.starts_with("restored 1 items") && printed.contains(warning),
        "{printed}"
    );
    cluster.eventually_listed(&service, &["127.0.0.1:8080"]).await;
    Ok(())
}
