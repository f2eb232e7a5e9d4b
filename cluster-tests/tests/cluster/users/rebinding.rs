//! After DNS rebinding, a web page has the origin of a node. Its reads differ from those of an application only in the headers
//! that browsers add.

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Http, Reply};
use reqwest::Method;

const CONTENT: &str = "/nacos/v1/cs/configs?dataId=a&group=g";
const CHROMIUM: (&str, &str) = ("User-Agent", "Mozilla/5.0 (X11; Linux x86_64) Chrome/140.0.0.0");

async fn get(http: &Http, path: &str, host: &str, (name, value): (&str, &str)) -> Result<Reply> {
    let request = http.request(Method::GET, path).header("Host", host);
    http.send(request.header(name, value)).await
}

#[tokio::test]
async fn de_10_a_page_reads_nothing_under_its_own_name() -> Result<()> {
    let builder = Cluster::builder(1).flag("--allowed-origins", "https://console.example");
    let cluster = builder.start().await;
    let http = cluster.node(0).http();
    http.eventually_publish("g", "a", "password=1").await;
    for path in [
        CONTENT,
        "/nacos/v1/cs/configs?export=true",
        "/nacos/v3/admin/ns/service/list",
        "/rollcall/users",
        "/rollcall/audit",
        "/rollcall/v1/configurations",
        "/rollcall/v1/node/settings",
        "/rollcall/v1/stream",
    ] {
        for browser in [CHROMIUM, ("Accept-Language", "en")] {
            get(&http, path, "page.example:8848", browser)
                .await?
                .refused(403, "allowed_origins")?;
        }
    }
    let application = ("User-Agent", "Nacos-Java-Client:v1.4.7");
    for (host, caller) in [
        ("page.example", application),
        ("localhost:8848", CHROMIUM),
        ("nacos:8848", CHROMIUM),
        ("console.example", CHROMIUM),
    ] {
        let read = get(&http, CONTENT, host, caller).await?;
        ensure!(read.text == "password=1", "{host}: {read:?}");
    }
    // Probes and the console's sign-in work under any name.
    for path in [
        "/nacos/v1/console/health/readiness",
        "/nacos/",
        "/rollcall/v1/session",
    ] {
        get(&http, path, "page.example", CHROMIUM)
            .await?
            .with_status(200)?;
    }
    Ok(())
}

#[tokio::test]
async fn a_browser_with_valid_credentials_may_use_any_name() -> Result<()> {
    let builder = Cluster::builder(1).flag("--operator-token-file", cluster_tests::users::TOKEN_FILE);
    let cluster = builder.start().await;
    let node = cluster.node(0);
    node.http().eventually_publish("g", "a", "password=1").await;
    for path in [CONTENT, "/rollcall/v1/configurations"] {
        get(&node.operator(), path, "page.example", CHROMIUM)
            .await?
            .with_status(200)?;
        let invented = get(
            &node.http().with_token("invented"),
            path,
            "page.example",
            CHROMIUM,
        )
        .await?;
        ensure!(matches!(invented.status, 401 | 403), "{invented:?}");
    }
    Ok(())
}
