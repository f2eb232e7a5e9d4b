//! The token of an application, the name that it gives to clients, the auditor, and what refusals say.

use std::os::unix::fs::PermissionsExt;

use anyhow::{Result, ensure};
use cluster_tests::model::unique;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Client, ClientOptions, Node};
use reqwest::Method;
use serde_json::{Value, json};

use super::shell::Shell;
use crate::api::{Api, with_logins};

fn shell_with(node: &Node, token: &str) -> Result<Shell> {
    let shell = Shell::new()?.with("ROLLCALL_NODE", &node.address());
    Ok(shell.with("ROLLCALL_TOKEN", token.trim()))
}

/// The shell of an administrator, a new namespace, and a new application with its token.
async fn application(node: &Node) -> Result<(Shell, String, String, String)> {
    let admin = shell_with(node, &std::fs::read_to_string(node.dir().join(TOKEN_FILE))?)?;
    let (namespace, name) = (unique("prod"), unique("pay"));
    admin.ok(&format!("rollcall namespaces add {namespace}")).await?;
    let add = format!("rollcall tokens add-app {name} -n {namespace} --save pay.token 2>&1");
    admin.shows(&add, &["saved the token"]).await?;
    let token = std::fs::read_to_string(admin.home().join("pay.token"))?;
    Ok((admin, namespace, name, token))
}

#[tokio::test]
async fn one_command_gives_an_application_its_narrow_token_and_a_second_run_changes_nothing() -> Result<()> {
    let node = with_logins().await.node(0);
    let (admin, id, name, token) = application(node).await?;
    let file = admin.home().join("pay.token");
    assert_eq!(file.metadata()?.permissions().mode() & 0o777, 0o600);
    let state = async || {
        let roles = Api::of(node).all("roles").await?;
        anyhow::Ok(Vec::from_iter(
            roles
                .into_iter()
                .filter(|role| role["name"].to_string().contains(&name)),
        ))
    };
    let first = state().await?;
    let permissions = first[0]["permissions"].as_array().into_iter().flatten();
    let mut found =
        Vec::from_iter(permissions.map(|it| format!("{} {}", it["resource"], it["action"]).replace('"', "")));
    found.sort();
    let wanted = [
        "config/application.yml r".to_owned(),
        format!("config/{name}.yml r"),
        "naming/* r".to_owned(),
        format!("naming/{name} rw"),
        format!("secret/{name}.yml r"),
    ];
    assert_eq!(found, wanted.map(|it| format!("{id}:*:{it}")));
    assert_eq!(first[0]["tokens"], json!([name]));

    let add = format!("rollcall tokens add-app {name}");
    admin
        .shows(
            &format!("{add} -n {id} --save pay.token 2>&1"),
            &["exists already"],
        )
        .await?;
    admin.fails(&add, 1, "--token-name").await?;
    admin
        .fails(&format!("{add} -n {id}x"), 1, "no namespace has")
        .await?;
    admin
        .fails(&format!("{add}x -n {id} --save pay.token"), 1, "pay.token exists")
        .await?;
    admin.fails(&format!("{add}'*' -n {id}"), 64, "without *").await?;
    admin
        .fails(&format!("{add}x -n {id} --save no/pay.token"), 1, "cannot write")
        .await?;
    assert_eq!(
        (state().await?, std::fs::read_to_string(file)?),
        (first, token.clone())
    );

    let own = shell_with(node, &token)?.with("ROLLCALL_NAMESPACE", &id);
    let _job = own.register(&format!("{name} 127.0.0.1:80")).await?;
    for (command, right) in [
        (
            "config get other.yml",
            format!("the permission r on {id}:DEFAULT_GROUP:config/other.yml"),
        ),
        ("users add eve", "the role ROLE_ADMIN".to_owned()),
        ("who-can read cluster", "the role ROLE_ADMIN".to_owned()),
        ("backup all.jsonl", "the role ROLE_ADMIN".to_owned()),
        ("store", "the role ROLE_VIEWER".to_owned()),
        ("audit", "the role ROLE_AUDITOR".to_owned()),
    ] {
        own.fails(&format!("rollcall {command}"), 1, &format!("needs {right}"))
            .await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_client_without_a_name_is_shown_under_its_token_but_rollouts_do_not_join_by_that() -> Result<()> {
    let cluster = with_logins().await;
    let node = cluster.node(0);
    let (admin, id, name, token) = application(node).await?;
    let put = format!("echo 'v: 1' | rollcall config put application.yml - -n {id}");
    admin.ok(&put).await?;
    let user = node
        .operator()
        .add_user(&unique("ann"), &[(&format!("{id}:*:*"), "r")])
        .await?;
    let mut clients = Vec::new();
    for (said, token, files) in [
        ("unknown", &token, vec![]),
        ("-", &token, vec![format!("{name}.yml")]),
        ("own", &token, vec![]),
        ("unknown", &user, vec![]),
    ] {
        let mut options = ClientOptions::default();
        options.setup["labels"]["AppName"] = said.into();
        let client = Client::connect_with(node.grpc_address(), options).await?;
        client.connection().use_token(token);
        let files = files.iter().map(String::as_str).chain(["application.yml"]);
        let keys =
            files.map(|file| json!({"dataId": file, "group": "DEFAULT_GROUP", "tenant": id, "md5": ""}));
        client.listen(&Vec::from_iter(keys)).await?;
        let service = json!({"namespace": id, "groupName": "DEFAULT_GROUP", "serviceName": name, "subscribe": true, "clusters": ""});
        client
            .send("SubscribeServiceRequest", &service)
            .await?
            .accepted()?;
        clients.push(client);
    }
    let api = Api::of(cluster.node(1));
    for list in [
        format!("configuration/listeners?namespace={id}&name=application.yml"),
        format!("subscribers?namespace={id}&name={name}"),
        format!("clients?namespace={id}"),
    ] {
        let items = api.all(&list).await?;
        let mut names = Vec::from_iter(items.iter().map(|it| it["application"].as_str()));
        names.sort_unstable();
        assert_eq!(names, [None, Some("own"), Some(&name), Some(&name)], "{list}");
    }
    let busiest = api.all(&format!("clients/busiest?application={name}")).await?;
    ensure!(!busiest.is_empty());
    let path = format!("GET /nacos/v1/ns/service/subscribers?namespaceId={id}&serviceName={name}");
    let subscribers = node.operator().call(&path).await?.json()?;
    let mut all = subscribers["subscribers"].as_array().into_iter().flatten();
    ensure!(all.any(|it| it["app"] == *name), "{subscribers}");

    // The two with the token listen to different files, so they are two applications.
    let preview = format!("rollout/preview?namespace={id}&name=application.yml");
    let preview = Api::of(node).post(&preview, json!({})).await?;
    assert_eq!(
        preview["applications"].as_array().map(Vec::len),
        Some(3),
        "{preview}"
    );
    Ok(())
}

#[tokio::test]
async fn the_long_polls_from_an_address_are_listed_under_a_name_while_all_have_it() -> Result<()> {
    let node = with_logins().await.node(0);
    let (admin, id, name, token) = application(node).await?;
    let other = admin
        .ok(&format!("rollcall tokens add-app {name}-2 -n {id} 2>/dev/null"))
        .await?;
    // An answered poll stays listed.
    let names_after_poll = async |token: &str, file: &str| {
        let http = node.http().with_token(token.trim());
        let keys = format!("{file}.yml\u{2}DEFAULT_GROUP\u{2}outdated\u{2}{id}\u{1}");
        let poll = http.request(Method::POST, "/nacos/v1/cs/configs/listener");
        let poll = poll
            .header("Long-Pulling-Timeout", "30000")
            .form(&[("Listening-Configs", keys)]);
        http.send(poll).await?.with_status(200)?;
        let mut names = Vec::new();
        for filter in [format!("namespace={id}"), format!("application={name}")] {
            let clients = Api::of(node).all(&format!("clients?{filter}")).await?;
            names.push(Value::from_iter(
                clients.iter().map(|it| it["application"].clone()),
            ));
        }
        anyhow::Ok(names)
    };
    assert_eq!(
        names_after_poll(&token, &name).await?,
        [json!([name]), json!([name])]
    );
    assert_eq!(
        names_after_poll(&other, "application").await?,
        [json!([null]), json!([])]
    );
    Ok(())
}

#[tokio::test]
async fn an_auditor_reads_the_audit_log_by_namespace_and_time_and_nothing_else() -> Result<()> {
    let node = with_logins().await.node(0);
    let (admin, id, name, _) = application(node).await?;
    for namespace in [id.clone(), format!("{id}-b")] {
        admin.run(&format!("rollcall namespaces add {namespace}")).await?;
        admin
            .ok(&format!("echo 1 | rollcall config put {name} - -n {namespace}"))
            .await?;
    }
    let token = admin
        .ok(&format!("rollcall tokens add audit-{name} --roles ROLE_AUDITOR"))
        .await?;
    let auditor = shell_with(node, &token)?;
    let subjects = async |flags: &str| {
        let lines = auditor.ok(&format!("rollcall audit -n {id} {flags}")).await?;
        let entries: Result<Vec<Value>, _> = lines.lines().map(serde_json::from_str).collect();
        let mut all = Vec::from_iter(entries?.into_iter().map(|entry| entry["subject"].clone()));
        all.dedup();
        anyhow::Ok(all)
    };
    let both = [
        format!("namespace {id}"),
        format!("{id}:DEFAULT_GROUP:config/{name}"),
    ];
    assert_eq!(subjects(&format!("--since 1h --contains {id}")).await?, both);
    assert_eq!(
        subjects(&format!(r#"--contains '{name}","verdict":"done"' --limit 1"#)).await?,
        both[1..]
    );
    ensure!(subjects("--until 1h").await?.is_empty());
    auditor
        .fails("rollcall audit --since 7d --until 14d", 1, "is after")
        .await?;
    for (command, right) in [
        ("users".to_owned(), "the role ROLE_ADMIN"),
        (format!("config get {name} -n {id}"), "the permission r"),
    ] {
        auditor.fails(&format!("rollcall {command}"), 1, right).await?;
    }
    let session = Api::anonymous(node)
        .with_token(token.trim())
        .get("session")
        .await?;
    assert_eq!([&session["mayAudit"], &session["mayAdminister"]], [true, false]);
    Ok(())
}
