//! Whatever names, descriptions and contents a node accepts come back the same in another one. The seed is fixed.

use anyhow::{Result, ensure};
use cluster_tests::command_line::{TOKEN, rollcall};
use cluster_tests::{Http, Node};
use fastrand::Rng;
use futures_util::future::try_join_all;
use reqwest::Method;
use serde_json::Value;

use crate::backup::{items, publish, settings};

const SEED: u64 = 25;
const ROUNDS: usize = 120;
/// What has a meaning in JSON, in files or on terminals.
const PIECES: [&str; 24] = [
    "a",
    "Z",
    " ",
    "\n",
    "\r",
    "\r\n",
    "\t",
    "\0",
    "\u{1b}",
    "\u{7f}",
    "\u{85}",
    "\u{99}",
    "\u{a0}",
    "\u{2028}",
    "\u{202e}",
    "\u{feff}",
    "\u{fffe}",
    "\"",
    "\\",
    "\\u",
    "%",
    "订😀",
    "{\"end\":",
    "Hash\"",
];

/// Method, path and parameters.
type Request = (Method, &'static str, Vec<(&'static str, String)>);

fn text(rng: &mut Rng, most: usize) -> String {
    let piece = |rng: &mut Rng| match rng.u8(..8) {
        0 => rng.char(..).to_string(),
        _ => PIECES[rng.usize(..PIECES.len())].to_owned(),
    };
    (0..rng.usize(1..=most)).map(|_| piece(rng)).collect()
}

fn name(rng: &mut Rng, letters: &str) -> String {
    let letter = |rng: &mut Rng| char::from(letters.as_bytes()[rng.usize(..letters.len())]);
    (0..rng.usize(1..12)).map(|_| letter(rng)).collect()
}

/// Writes for one round, and the reads that show what they have written.
fn round(rng: &mut Rng, number: usize) -> (Vec<Request>, Vec<Request>) {
    const CONFIGURATIONS: &str = "/nacos/v1/cs/configs";
    let namespace = format!("{}{number}", name(rng, "aZ0-_"));
    let key = [
        (
            "tenant",
            if rng.bool() {
                namespace.clone()
            } else {
                String::new()
            },
        ),
        ("group", name(rng, "aZ0-_.:")),
        ("dataId", format!("{number}{}", name(rng, "aZ0-_.:"))),
    ];
    let with = |more: &[(&'static str, String)]| [&key[..], more].concat();
    let kinds = ["", "text", "json", "yaml", "xml", "properties", "toml"];
    let mut formal = with(&[
        ("content", text(rng, 200)),
        ("type", kinds[rng.usize(..kinds.len())].into()),
    ]);
    for attribute in [
        "desc",
        "appName",
        "config_tags",
        "use",
        "effect",
        "schema",
        "encryptedDataKey",
    ] {
        if rng.bool() {
            formal.push((attribute, text(rng, 4)));
        }
    }
    let tag = ("tag", name(rng, "aZ0-_.:"));
    let gray = with(&[("content", text(rng, 20)), tag.clone()]);
    let shown = vec![
        ("customNamespaceId", namespace),
        ("namespaceName", format!("{number}{}", text(rng, 2))),
        ("namespaceDesc", text(rng, 8)),
    ];
    let user = vec![
        ("username", format!("{number}{}", text(rng, 2))),
        ("roles", text(rng, 2)),
    ];
    let writes = vec![
        (Method::POST, "/nacos/v1/console/namespaces", shown),
        (Method::POST, "/rollcall/users", user),
        (Method::POST, CONFIGURATIONS, formal),
        (Method::POST, CONFIGURATIONS, gray),
    ];
    let reads = [with(&[]), with(&[tag]), with(&[("show", "all".into())])];
    (
        writes,
        reads.map(|params| (Method::GET, CONFIGURATIONS, params)).into(),
    )
}

async fn send(http: &Http, (method, path, params): &Request) -> Result<(u16, String)> {
    let request = http.request(method.clone(), path);
    let request = if method == Method::GET {
        request.query(params)
    } else {
        request.form(params)
    };
    let reply = http.send(request.timeout(crate::backup::FOUNDED)).await?;
    Ok((reply.status, reply.text))
}

/// A response without the fields that tell when, from where, and as which version something was written.
fn lasting((status, text): (u16, String)) -> (u16, Value) {
    let Ok(Value::Object(mut fields)) = serde_json::from_str(&text) else {
        return (status, text.into());
    };
    fields.retain(|name, _| !["id", "createTime", "modifyTime", "createIp"].contains(&name.as_str()));
    (status, fields.into())
}

fn operator(node: &Node) -> Result<Http> {
    Ok(node
        .http()
        .with_token(std::fs::read_to_string(node.dir().join(TOKEN))?.trim()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_accepted_data_come_back_the_same_also_where_a_wrong_syntax_is_refused() -> Result<()> {
    let start = |syntax| settings(1).flag("--configuration-syntax", syntax).start();
    let (old, new) = tokio::join!(start("off"), start("refuse"));
    let (old, new) = (old.node(0), new.node(0));
    let (here, there) = (operator(old)?, operator(new)?);
    publish(old, "first", "1").await;
    let mut rng = Rng::with_seed(SEED);
    let (writes, reads): (Vec<_>, Vec<_>) = (0..ROUNDS).map(|number| round(&mut rng, number)).unzip();
    let write = async |requests: &Vec<Request>| {
        for request in requests {
            let (status, text) = send(&here, request).await?;
            ensure!(status < 501, "{request:?}: {status} {text}");
        }
        Ok(())
    };
    for some in writes.chunks(8) {
        try_join_all(some.iter().map(write)).await?;
    }

    let backup = rollcall(old, &["backup", "-"]).await?.ok()?;
    for (kind, least) in [
        ("configuration", ROUNDS),
        ("namespace", ROUNDS / 4),
        ("access", ROUNDS / 20),
    ] {
        let n_saved = backup.matches(&format!("\n{{\"{kind}\":")).count();
        ensure!(
            n_saved >= least,
            "only {n_saved} of the kind {kind} were accepted"
        );
    }
    std::fs::write(new.dir().join("saved"), &backup)?;
    rollcall(new, &["restore", "saved"]).await?.ok()?;
    let lists =
        ["/nacos/v1/console/namespaces", "/rollcall/users"].map(|path| (Method::GET, path, Vec::new()));
    for request in reads.iter().flatten().chain(&lists) {
        let (before, after) = tokio::try_join!(send(&here, request), send(&there, request))?;
        assert_eq!(lasting(before), lasting(after), "{request:?}");
    }
    let again = rollcall(new, &["backup", "-"]).await?.ok()?;
    assert_eq!(items(&again), items(&backup));
    Ok(())
}
