//! How a node serves the page and the assets of the web console.

use std::io::Read;

use anyhow::{Context, Result};
use cluster_tests::{Cluster, Http};
use flate2::read::GzDecoder;
use reqwest::{Method, Response};

use crate::api::{Api, OPEN};

async fn get(http: &Http, path: &str, header: (&str, &str)) -> Result<Response> {
    Ok(http
        .request(Method::GET, path)
        .header(header.0, header.1)
        .send()
        .await?)
}

async fn browse(http: &Http, path: &str) -> Result<Response> {
    get(http, path, ("Accept", "text/html")).await
}

/// The text between `start` and the next `end`.
fn between<'a>(text: &'a str, start: &str, end: char) -> Result<&'a str> {
    let found = text.split_once(start).and_then(|(_, rest)| rest.split_once(end));
    Ok(found.with_context(|| format!("no {start} in {text}"))?.0)
}

#[tokio::test]
async fn each_page_has_a_nonce_of_its_own_and_assets_never_change() -> Result<()> {
    let cluster = OPEN.get().await;
    let http = cluster.node(0).http();
    let (mut nonces, mut page) = (Vec::new(), String::new());
    for path in ["/", "/nacos", "/nacos/"] {
        let response = browse(&http, path).await?;
        assert_eq!(response.url().path(), "/nacos/");
        let headers = response.headers().clone();
        assert_eq!(
            [&headers["cache-control"], &headers["referrer-policy"]],
            ["no-store", "no-referrer"]
        );
        let policy = headers["content-security-policy"].to_str()?;
        assert!(
            policy.starts_with("default-src 'none'; script-src 'self';"),
            "{policy}"
        );
        let nonce = between(policy, "'nonce-", '\'')?.to_owned();
        page = response.text().await?;
        assert!(
            page.contains(&format!("nonce=\"{nonce}\"")) && !nonces.contains(&nonce),
            "{page}"
        );
        nonces.push(nonce);
    }
    assert_eq!(
        get(&http, "/nacos", ("Accept", "*/*")).await?.url().path(),
        "/nacos"
    );

    let script = between(&page, "src=\"./", '"')?;
    assert_eq!(
        Api::of(cluster.node(0)).get("session").await?["consoleBuild"],
        between(script, "assets/", '/')?
    );
    let path = format!("/nacos/{script}");
    let plain = get(&http, &path, ("Accept-Encoding", "br, gzip;q=0")).await?;
    assert!(
        plain.headers()["content-type"]
            .to_str()?
            .starts_with("text/javascript")
    );
    assert!(plain.headers()["cache-control"].to_str()?.ends_with("immutable"));
    let gzipped = get(&http, &path, ("Accept-Encoding", "br, gzip")).await?;
    assert_eq!(gzipped.headers()["content-encoding"], "gzip");
    let mut unpacked = Vec::new();
    GzDecoder::new(&gzipped.bytes().await?[..]).read_to_end(&mut unpacked)?;
    assert!(unpacked == plain.bytes().await?);
    assert_eq!(
        browse(&http, &path.replace("assets/", "assets/0"))
            .await?
            .status(),
        404
    );
    Ok(())
}

#[tokio::test]
async fn the_port_for_consoles_has_the_console_unless_it_is_switched_off() -> Result<()> {
    for has_console in [true, false] {
        let builder = Cluster::builder(1)
            .flag("--console-port", "8080")
            .flag("--console-context-path", "/a/b");
        let cluster = builder.flag("--console", &has_console.to_string()).start().await;
        let http = Http::new((cluster.node(0).http_address().ip(), 8080).into());
        let page = browse(&http, "/a/b").await?.error_for_status()?;
        assert_eq!(page.url().path() == "/a/b/", has_console);
        assert_eq!(page.text().await?.contains("<script"), has_console);
        let session = http.get_json("/a/b/rollcall/v1/session").await?;
        assert_eq!(session["consoleBuild"].is_string(), has_console);
    }
    Ok(())
}
