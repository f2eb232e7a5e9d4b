//! An action on instances changes only what it names, weakens no other one, and says what remains.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Acks, ClientOptions, Instance, Service, eventually};
use reqwest::Method;
use serde_json::json;

use super::tools::{all_list, check_list, lines, named, of_application, patch, subscriber};
use crate::api::{Api, OPEN};
use crate::cli::shell::Shell;

fn switched(is_enabled: bool) -> Instance {
    Instance {
        enabled: is_enabled,
        ..Instance::at("10.47.0.1", 80)
    }
}

/// DI-3, CO-33
#[tokio::test]
async fn a_canary_still_disables_and_enables_itself() -> Result<()> {
    let (cluster, service) = (OPEN.get().await, Service::unique("canary"));
    let (api, client) = (Api::of(cluster.node(0)), cluster.node(0).client().await?);
    let (path, fields) = (
        format!("instances?{}", named(&service)),
        ["/state", "/effective/weight"],
    );
    client.register(&service, &switched(false)).await?;
    patch(
        &api,
        &format!("{path}&ip=10.47.0.1"),
        json!({"action": "weight", "weight": 0.1}),
    )
    .await?;
    for (is_enabled, shown) in [(true, "healthy 0.1"), (false, "disabled 0.1")] {
        client.register(&service, &switched(is_enabled)).await?;
        all_list(&cluster, &path, &fields, &[shown]).await;
        all_list(
            &cluster,
            &format!("overrides?{}", named(&service)),
            &["/kind"],
            &["weight"],
        )
        .await;
    }
    Ok(())
}

/// CO-31
#[tokio::test]
async fn a_short_action_keeps_a_longer_one_unless_the_user_insists() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, namespace) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (client, api) = (cluster.node(0).client().await?, Api::of(cluster.node(0)));
    let both = [80, 81].map(|port| Instance::at("10.47.1.1", port));
    client
        .batch(&Service::new("s").namespace(&namespace), &both)
        .await?;
    let reasons = async |wanted| {
        check_list(
            &api,
            &format!("overrides?namespace={namespace}"),
            &["/reason"],
            wanted,
        )
        .await
    };
    for (verb, state, end) in [
        ("quarantine", "quarantined", "--for 7d"),
        ("disable", "disabled", ""),
    ] {
        shell
            .ok(&format!("rollcall {verb} s 10.47.1.1:80 {end} --reason long"))
            .await?;
        let short = format!("rollcall {verb} s 10.47.1.1 --for 1m --reason short");
        let printed = shell.ok(&short).await?;
        ensure!(
            printed.contains(&format!("10.47.1.1:80 stays {state}")),
            "{printed}"
        );
        reasons(&["long", "short"]).await?;
        shell.ok(&format!("{short} --shorten")).await?;
        reasons(&["short", "short"]).await?;
        shell.ok("rollcall enable s 10.47.1.1").await?;
        reasons(&[]).await?;
    }
    Ok(())
}

/// DI-6, CO-34
#[tokio::test]
async fn an_action_counts_the_usable_instances_and_a_person_is_asked_before_the_last() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, namespace) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (client, api) = (cluster.node(0).client().await?, Api::of(cluster.node(0)));
    let both = [80, 81].map(|port| Instance::at("10.47.2.1", port));
    client
        .batch(&Service::new("s").namespace(&namespace), &both)
        .await?;
    let weightless = shell.json("rollcall weight s 10.47.2.1:80 0").await?;
    assert_eq!(lines(&weightless["remaining"], &["/before", "/usable"]), ["2 1"]);

    let (disable, path) = (
        "rollcall disable s 10.47.2.1:81",
        format!("instances?namespace={namespace}&state=disabled"),
    );
    let planned = shell.ok(&format!("{disable} --dry-run")).await?;
    ensure!(
        planned.contains("would have no usable instance left"),
        "{planned}"
    );
    for (answer, code, disabled) in [("n", 1, &[][..]), ("y", 0, &["81"])] {
        let line = format!("echo {answer} | script --quiet --return --command '{disable}' /dev/null");
        let printed = shell.run(&line).await?;
        ensure!(
            printed.code == code && printed.output.contains("[y/N]"),
            "{printed:?}"
        );
        check_list(&api, &path, &["/port"], disabled).await?;
    }
    let enabled = shell.ok("rollcall enable s 10.47.2.1:81").await?;
    ensure!(enabled.contains("has 1 usable instance"), "{enabled}");
    let in_a_script = shell.ok(disable).await?;
    ensure!(
        in_a_script.contains("has no usable instance left"),
        "{in_a_script}"
    );
    Ok(())
}

#[tokio::test]
async fn a_deregistration_says_what_remains_and_its_preview_is_not_audited() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, namespace) = Shell::in_own_namespace(cluster.node(0)).await?;
    let api = Api::of(cluster.node(0));
    for port in [1, 2] {
        let (service, instance) = (
            Service::new("s").namespace(&namespace),
            Instance::at("10.47.6.1", port),
        );
        cluster
            .node(0)
            .http()
            .register(&service, &instance.patient())
            .await?
            .ok()?;
    }
    let printed = shell.ok("rollcall deregister s 10.47.6.1:1").await?;
    ensure!(printed.contains("has 1 usable instance"), "{printed}");
    let last = "rollcall deregister s 10.47.6.1:2";
    let asked = shell
        .run(&format!(
            "echo n | script --quiet --return --command '{last}' /dev/null"
        ))
        .await?;
    ensure!(asked.code == 1 && asked.output.contains("[y/N]"), "{asked:?}");
    let printed = shell.ok(last).await?;
    ensure!(printed.contains("has no usable instance left"), "{printed}");
    let entries = api.all(&format!("audit?text={namespace}")).await?;
    let calls = lines(&entries.into(), &["/call"]);
    let n_with = |method| calls.iter().filter(|call| call.starts_with(method)).count();
    ensure!((n_with("DELETE"), n_with("PATCH")) == (2, 0), "{calls:?}");
    Ok(())
}

/// DI-8, DI-10
#[tokio::test]
async fn a_version_is_switched_off_by_its_metadata_and_the_command_waits_for_the_subscribers() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, namespace) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (client, service) = (
        cluster.node(0).client().await?,
        Service::new("pay").namespace(&namespace),
    );
    let colours = [(1, "blue"), (2, "blue"), (3, "green")];
    let all =
        colours.map(|(host, colour)| Instance::at(&format!("10.47.3.{host}"), 80).meta("version", colour));
    client.batch(&service, &all).await?;
    cluster
        .eventually_listed(&service, &all.each_ref().map(Instance::address))
        .await;
    let prompt = subscriber(cluster.node(1), "prompt", &service).await?;

    let printed = shell
        .run("rollcall disable pay --metadata version=blue --wait")
        .await?;
    ensure!(
        printed.code == 0 && printed.error.contains("Spring"),
        "{printed:?}"
    );
    let pushes = prompt.take_pushes().await;
    let last = pushes.iter().rev().find_map(|push| push.list().ok());
    last.context("no push")?.expect(&["10.47.3.3:80"])?;

    let options = ClientOptions {
        acks: Acks::DetectionOnly,
        ..of_application("deaf")
    };
    let deaf = cluster.node(2).client_with(options).await?;
    deaf.subscribe(&service, "").await?;
    shell
        .fails("rollcall enable pay -m version=blue --wait 1s", 1, "deaf at")
        .await?;
    cluster
        .eventually_listed(&service, &all.each_ref().map(Instance::address))
        .await;

    shell.ok("rollcall weight pay -m version=green 2").await?;
    shell
        .fails("rollcall disable pay -m version=red", 1, "with version=red")
        .await?;
    shell
        .fails("rollcall disable pay --cluster DEFAULT", 1, "If pay is a service")
        .await
}

/// DI-2
#[tokio::test]
async fn a_health_check_that_nobody_would_make_is_refused() -> Result<()> {
    let (cluster, service) = (OPEN.get().await, Service::unique("unchecked"));
    let (api, client) = (Api::of(cluster.node(0)), cluster.node(0).client().await?);
    client.register(&service, &switched(true)).await?;
    let path = format!("service/check?{}", named(&service));
    let check = Some(json!({"kind": "http", "path": "/readyz"}));
    let refusal = api.refused(Method::PUT, &path, check, 409, "conflict").await?;
    ensure!(refusal["detail"]["code"] == "onlyEphemeral", "{refusal}");
    api.put(&path, json!({"kind": "none"})).await.map(drop)
}

/// DI-7
#[tokio::test]
async fn why_says_that_dubbo_calls_an_unhealthy_instance() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, namespace) = Shell::in_own_namespace(cluster.node(0)).await?;
    let provider = |port, healthy| Instance {
        healthy,
        ..Instance::at("10.47.4.1", port).meta("dubbo", "2.0.2")
    };
    let (client, service) = (
        cluster.node(0).client().await?,
        Service::new("s").namespace(&namespace),
    );
    client
        .batch(&service, &[provider(1, true), provider(2, false)])
        .await?;
    eventually("the explanation", SOON, || async {
        let printed = shell.run("rollcall why s").await?;
        ensure!(
            printed
                .output
                .contains("Dubbo ignores health and weights, and calls 1 further"),
            "{printed:?}"
        );
        Ok(())
    })
    .await;
    Ok(())
}

/// DI-8
#[cfg(feature = "extended")]
#[tokio::test]
async fn a_subscriber_that_hangs_until_its_connection_is_closed_has_not_acknowledged() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, namespace) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (client, service) = (
        cluster.node(0).client().await?,
        Service::new("pay").namespace(&namespace),
    );
    client.register(&service, &switched(true)).await?;
    let options = ClientOptions {
        acks: Acks::None,
        ..of_application("hung")
    };
    let hung = cluster.node(0).client_with(options).await?;
    hung.subscribe(&service, "").await?;
    shell
        .fails("rollcall disable pay 10.47.0.1 --wait 20s", 1, "hung at")
        .await?;
    hung.stream_end(SOON).await
}
