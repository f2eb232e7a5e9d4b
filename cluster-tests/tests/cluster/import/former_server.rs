//! Imports from a running server.

use anyhow::{Result, ensure};
use cluster_tests::Node;
use cluster_tests::command_line::Printed;
use serde_json::Value;

use crate::import::mock::{Mock, PASSWORD, State, md5, row};
use crate::import::{content, detail, failed, import, namespace_name, start};

const AWAITS: (&str, &str) = ("--awaits-import", "true");

async fn take_over(node: &Node, mock: &Mock, flags: &[&str]) -> Result<Printed> {
    import(node, &[&["--from", &mock.url("/nacos")], flags].concat()).await
}

async fn is_complete(node: &Node) -> Result<bool> {
    Ok(content(node, ["", "G", "nowhere"]).await? == "404")
}

fn numbered(n: usize) -> Vec<Value> {
    (0..n).map(|number| row("", &format!("c{number}"), "1")).collect()
}

#[tokio::test]
async fn namespaces_that_nobody_created_and_the_tenant_public_come_too() -> Result<()> {
    let rows = vec![
        row("", "a", "1"),
        row("public", "b", "2"),
        row("prod", "c", "3"),
        row("public", "a", "clash"),
    ];
    let (cluster, mock) = (start(&[AWAITS]).await, Mock::start(State::with(rows)).await?);
    let node = cluster.node(0);
    failed(
        &take_over(node, &mock, &[]).await?,
        &["public G a: the source has it twice"],
    )?;
    for (namespace, data_id, expected) in [("", "a", "1"), ("", "b", "2"), ("prod", "c", "3")] {
        ensure!(
            content(node, [namespace, "G", data_id]).await? == expected,
            "{data_id}"
        );
    }
    ensure!(!is_complete(node).await?);

    // The repetition brings nothing new, and still knows that all is here.
    mock.state.lock().rows.pop();
    take_over(node, &mock, &[]).await?.ok()?;
    ensure!(is_complete(node).await?);
    Ok(())
}

#[tokio::test]
async fn an_import_that_cannot_search_all_namespaces_is_not_declared_complete() -> Result<()> {
    let state = State {
        refuses_wildcard: true,
        ..State::with(vec![
            row("", "a", "1"),
            row("public", "b", "2"),
            row("prod", "c", "3"),
        ])
    };
    let (cluster, mock) = (start(&[AWAITS]).await, Mock::start(state).await?);
    let printed = take_over(cluster.node(0), &mock, &[]).await?.ok()?;
    ensure!(
        printed.contains("namespaces that nobody has created may be missing"),
        "{printed}"
    );
    ensure!(content(cluster.node(0), ["", "G", "b"]).await? == "2");
    ensure!(!is_complete(cluster.node(0)).await?);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_encrypted_content_is_never_stored_decrypted() -> Result<()> {
    let mut decrypted = row("", "cipher-aes-db", "hunter2");
    (decrypted["md5"], decrypted["encryptedDataKey"]) = (md5("c2VjcmV0").into(), "a2V5".into());
    let (cluster, mut mock) = (
        start(&[]).await,
        Mock::start(State::with(vec![decrypted, row("", "a", "1")])).await?,
    );
    let (node, name) = (cluster.node(0), ["", "G", "cipher-aes-db"]);
    let refused = ["public G cipher-aes-db: the server sends it decrypted"];
    failed(&take_over(node, &mock, &[]).await?, &refused)?;
    ensure!(content(node, name).await? == "404" && content(node, ["", "G", "a"]).await? == "1");

    let for_clients = start(&[]).await;
    let http = for_clients.node(0).http();
    mock.forward_grpc(for_clients.node(0).grpc_address()).await?;
    http.eventually_publish("G", "cipher-aes-db", "a gray release")
        .await;
    failed(
        &take_over(node, &mock, &[]).await?,
        &["clients get another content"],
    )?;
    let publication = http.publication("G", "cipher-aes-db", "c2VjcmV0");
    http.send(publication.query(&[("encryptedDataKey", "a2V5")]))
        .await?
        .with_status(200)?;
    take_over(node, &mock, &[]).await?.ok()?;
    let stored = detail(node, name).await?;
    ensure!(
        stored["content"] == "c2VjcmV0" && stored["encryptedDataKey"] == "a2V5",
        "{stored}"
    );
    Ok(())
}

#[tokio::test]
async fn names_that_old_servers_allow_are_named_and_keep_nothing_else_out() -> Result<()> {
    let mut rows: Vec<_> = (0..20)
        .map(|number| row("one", &format!("订单{number}.yaml"), "1"))
        .collect();
    rows.extend([
        row("one", "shop", "1"),
        row("two", "cart", "2"),
        row("开发", "x", "3"),
    ]);
    let state = State {
        namespaces: vec![("one", "R&D"), ("开发", "dev"), ("two", "two")],
        ..State::with(rows)
    };
    let (cluster, mock) = (start(&[]).await, Mock::start(state).await?);
    let node = cluster.node(0);
    let named = [
        "one G 订单0.yaml: the data id",
        "one G 订单19.yaml",
        "namespace 开发: the namespace id",
        "开发 G x",
        "R&D",
    ];
    failed(&take_over(node, &mock, &["--check"]).await?, &named)?;
    ensure!(content(node, ["two", "G", "cart"]).await? == "404");
    failed(&take_over(node, &mock, &[]).await?, &named)?;
    ensure!(
        content(node, ["one", "G", "shop"]).await? == "1"
            && content(node, ["two", "G", "cart"]).await? == "2"
    );
    ensure!(namespace_name(node, "one").await? == "R_D");
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn changes_between_two_pages_drop_no_configuration() -> Result<()> {
    // With an addition beside the removal, even the total stays the same.
    for additions in [vec![], vec![row("", "late", "1")]] {
        let mut once = Some(additions);
        let mut state = State::with(numbered(250));
        state.after_first_page = Some(Box::new(move |rows| {
            if let Some(additions) = once.take() {
                rows.remove(5);
                rows.extend(additions);
            }
        }));
        let (cluster, mock) = (start(&[AWAITS]).await, Mock::start(state).await?);
        take_over(cluster.node(0), &mock, &[]).await?.ok()?;
        ensure!(content(cluster.node(0), ["", "G", "c200"]).await? == "1");
        ensure!(content(cluster.node(0), ["", "G", "c5"]).await? == "404");
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_list_that_never_rests_is_not_declared_complete() -> Result<()> {
    let mut state = State::with(numbered(201));
    state.after_first_page = Some(Box::new(|rows| {
        rows.insert(0, row("", &format!("n{}", rows.len()), "1"))
    }));
    let (cluster, mock) = (start(&[AWAITS]).await, Mock::start(state).await?);
    failed(
        &take_over(cluster.node(0), &mock, &[]).await?,
        &["repeat the import"],
    )?;
    ensure!(!is_complete(cluster.node(0)).await?);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn the_context_path_may_be_a_slash_and_errors_name_address_and_status() -> Result<()> {
    let (cluster, mock) = (start(&[]).await, Mock::start(State::with(Vec::new())).await?);
    let node = cluster.node(0);
    failed(&take_over(node, &mock, &[]).await?, &["has no configuration"])?;
    for (number, (context_path, given)) in [("", "/"), ("", ""), ("/nacos", "/"), ("/nacos", "")]
        .into_iter()
        .enumerate()
    {
        *mock.state.lock() = State {
            context_path,
            ..State::with(numbered(number + 1))
        };
        import(node, &["--from", &mock.url(given)]).await?.ok()?;
        ensure!(content(node, ["", "G", &format!("c{number}")]).await? == "1");
    }
    let wrong = mock.url("/other");
    import(node, &["--from", &wrong])
        .await?
        .refused(&format!("{wrong} answers 404"))
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_server_with_logins_is_told_of_and_takes_a_password_as_people_save_it() -> Result<()> {
    let state = State {
        asks_for_login: true,
        ..State::with(numbered(1))
    };
    let (cluster, mock) = (start(&[]).await, Mock::start(state).await?);
    let (node, login) = (
        cluster.node(0),
        ["--user", "nacos", "--password-file", "password"],
    );
    take_over(node, &mock, &[])
        .await?
        .refused("Add --user NAME --password-file FILE")?;
    take_over(node, &mock, &login)
        .await?
        .refused("cannot read password")?;
    let saved = format!("\u{feff}{PASSWORD} \r\n");
    for file in [
        saved.as_bytes().to_vec(),
        saved.encode_utf16().flat_map(u16::to_le_bytes).collect(),
    ] {
        std::fs::write(node.dir().join("password"), file)?;
        take_over(node, &mock, &login).await?.ok()?;
    }
    std::fs::write(node.dir().join("password"), "wrong")?;
    take_over(node, &mock, &login)
        .await?
        .refused("the login of nacos is refused")
}

#[tokio::test]
async fn a_check_counts_many_missing_configurations_by_namespace() -> Result<()> {
    let rows = [numbered(30), vec![row("prod", "c", "3")]].concat();
    let (cluster, mock) = (start(&[]).await, Mock::start(State::with(rows)).await?);
    let printed = take_over(cluster.node(0), &mock, &["--check"]).await?.ok()?;
    let expected = "missing here: prod G c\nmissing here: 30 configurations of namespace public\n\
        0 configurations are equal, 31 would be taken over\n";
    ensure!(printed == expected, "{printed}");
    Ok(())
}
