//! Names and ids with characters or lengths that others cannot handle.

use anyhow::{Context, Result, ensure};
use cluster_tests::{ClientOptions, Cluster, Service, attack};
use serde_json::json;

use crate::MIB;
use crate::reading::{READ, Reader};
use crate::writing::{CREATE, Verdict, Way, Writer};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn control_characters_are_refused_in_every_name() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let writer = Writer::at(node).await?;
    for bad in ["a\0b", "a\u{1}b", "a\u{7f}b", "a\nb"] {
        for way in CREATE {
            let what = || format!("{way:?} {bad:?}");
            for service in [
                Service::new(bad),
                Service::unique("name").group(bad),
                Service::unique("name").namespace(bad),
            ] {
                let verdict = writer.write(*way, &service, "{}").await.with_context(what)?;
                verdict.refused().with_context(what)?;
            }
            for field in ["ip", "clusterName"] {
                let service = Service::unique("name");
                let verdict = writer.write_fields(*way, &service, &[(field, bad)], "{}").await;
                verdict
                    .with_context(what)?
                    .refused()
                    .with_context(|| format!("{way:?} {field} {bad:?}"))?;
            }
        }
    }
    let state = node.http().state().await?;
    ensure!(state.instances == 0, "{state:?}");
    Ok(())
}

/// An id is text like metadata, and has a limit too.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn an_id_of_nine_megabytes_is_not_kept() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let writer = Writer::at(node).await?;
    let long = "x".repeat(9_000_000);
    attack(node, 96 * MIB, async || {
        for way in CREATE {
            let service = Service::unique("id");
            writer
                .write_fields(*way, &service, &[("instanceId", &long)], "{}")
                .await?;
            let length = node.http().list_reply(&service, &[]).await?.text.len();
            ensure!(length < 100_000, "{way:?}: a list of {length} bytes");
        }
        Ok(())
    })
    .await
}

/// Blanks around the name of a namespace mean the same over every protocol.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn blanks_around_a_namespace_mean_the_same_everywhere() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let (writer, reader) = (Writer::at(node).await?, Reader::at(node).await?);
    let blank = || Service::unique("blank").namespace(" public ");
    for way in CREATE.iter().filter(|way| !matches!(way, Way::Beat(_))) {
        let verdict = writer.write(*way, &blank(), "{}").await?;
        ensure!(verdict == Verdict::Accepted, "{way:?}: {verdict:?}");
    }
    for way in READ {
        let (verdict, _) = reader.read(*way, &blank(), "").await?;
        let (plain, _) = reader.read(*way, &Service::unique("blank"), "").await?;
        let accepts = |verdict: &Verdict| *verdict == Verdict::Accepted;
        ensure!(
            accepts(&verdict) == accepts(&plain),
            "{way:?}: {verdict:?}, {plain:?}"
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn long_names_in_a_setup_are_not_kept() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let long = "x".repeat(4 << 20);
    attack(node, 96 * MIB, async || {
        let mut clients = Vec::new();
        for _ in 0..20 {
            let setup = json!({
                "clientVersion": long, "tenant": "", "abilityTable": {},
                "labels": {"source": "sdk", "module": "naming", "AppName": long},
            });
            let options = ClientOptions {
                setup,
                ..ClientOptions::default()
            };
            // The node may refuse the client, or clip the names.
            clients.extend(node.client_with(options).await.ok());
        }
        Ok(())
    })
    .await
}

/// `selector` and `healthChecker` of services are JSON of a few dozen bytes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn settings_of_services_have_a_length() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let http = node.http();
    let long = format!("{{\"type\":\"none\",\"x\":\"{}\"}}", "x".repeat(5 << 20));
    attack(node, 64 * MIB, async || {
        for (method, path, name) in [
            ("POST", "/nacos/v1/ns/service", "selector"),
            ("POST", "/nacos/v2/ns/service", "selector"),
            ("POST", "/nacos/v3/admin/ns/service", "selector"),
            ("PUT", "/nacos/v1/ns/cluster", "healthChecker"),
            ("PUT", "/nacos/v3/admin/ns/cluster", "healthChecker"),
        ] {
            let mut params = Service::unique("settings").to_params();
            let more = [
                (name, &*long),
                ("clusterName", "DEFAULT"),
                ("checkPort", "80"),
                ("useInstancePort4Check", "true"),
            ];
            params.extend(more.map(|(name, value)| (name.to_owned(), value.to_owned())));
            let verdict = Verdict::of(http.form(method.parse()?, path, &params).await);
            verdict.context(path)?.refused().context(path)?;
        }
        Ok(())
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_instance_above_the_limit_is_refused_with_the_name_of_the_limit() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let writer = Writer::at(node).await?;
    let way = Way::Grpc("InstanceRequest", "registerInstance");
    let blanks = format!("{{\"k\":\"{}\"}}", " ".repeat(70_000));
    let text = writer
        .write(way, &Service::unique("row"), &blanks)
        .await?
        .refused()?;
    ensure!(text.contains("row_bytes") && text.contains("65536"), "{text}");
    ensure!(node.http().metric("rollcall_above_limit_total").await? >= 1.0);
    Ok(())
}

/// Whoever reads the log must be able to trust its lines.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_caller_writes_a_line_of_the_log() -> Result<()> {
    const FORGED: &str = "x\n2026-01-01T00:00:00Z ERROR forged\r\x1b[31mforged";
    let cluster = Cluster::builder(1).flag("--log-level", "debug").start().await;
    let node = cluster.node(0);
    let (writer, reader) = (Writer::at(node).await?, Reader::at(node).await?);
    let forged = Service::new(FORGED);
    for way in CREATE {
        let _ = writer
            .write(*way, &forged, &json!({FORGED: FORGED}).to_string())
            .await;
        let _ = writer.write(*way, &Service::unique("log"), FORGED).await;
    }
    for way in READ {
        let _ = reader.read(*way, &forged, FORGED).await;
    }
    let mut options = ClientOptions::default().impatient();
    options.setup["clientVersion"] = json!(FORGED);
    options.setup["labels"]["AppName"] = json!(FORGED);
    let client = node.client_with(options).await?;
    let _ = client.send(FORGED, &json!({})).await;
    drop(client);
    // This request is the last, so the log has all lines before it.
    ensure!(node.http().is_ready().await?);
    let log = node.log();
    ensure!(!log.contains("\x1b[31mforged"), "colours of a caller in the log");
    let line = log
        .lines()
        .find(|line| line.starts_with("2026-01-01T00:00:00Z ERROR forged"));
    ensure!(line.is_none(), "{line:?}");
    Ok(())
}
