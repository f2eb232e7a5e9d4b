//! Keys that are wrong, rotated or lost, restarts, and backups.

use anyhow::{Result, ensure};

use super::*;

impl World {
    /// Kills all nodes, and starts one for each of these keys.
    fn restart_all_with(&self, keys: &[u8]) -> Result<()> {
        self.cluster.nodes().iter().for_each(Node::kill);
        for (node, key) in keys.iter().enumerate() {
            std::fs::write(self.key_path(node), key_file(&[*key]))?;
            self.cluster.node(node).start();
        }
        Ok(())
    }

    /// Waits until `rollcall store` says at each running node that this one stays unready, and checks that it does.
    async fn holds(&self, node: &Node) -> Result<()> {
        let lack = format!("problem: {} lacks the encryption key", node.address());
        for asked in self.cluster.running() {
            operator_shell(asked)?
                .shows("rollcall store", &[&lack, "stays unready"])
                .await?;
        }
        operator_shell(node)?
            .fails("rollcall health", 1, "does not serve yet")
            .await?;
        node.http().unready_for("missingKey").await?;
        ensure!(node.client().await.is_err() && node.log().contains("stays unready"));
        Ok(())
    }

    pub(super) async fn restart_with(&self, node: usize, keys: &[u8]) -> Result<()> {
        std::fs::write(self.key_path(node), key_file(keys))?;
        self.cluster.node(node).restart();
        self.cluster.node(node).ready().await;
        self.cluster.all_vote().await;
        Ok(())
    }
}

#[tokio::test]
async fn a_node_does_not_start_with_keys_that_protect_nothing() -> Result<()> {
    let shell = Shell::new()?;
    std::fs::write(shell.home().join("keys"), key_file(&[1]))?;
    shell
        .ok("mkdir data; cp keys data; ln -s data/keys link; (cat keys; echo c2hvcnQ=) >short")
        .await?;
    for (flags, refusal) in [
        ("keys", "needs auth = \"on\""),
        ("link --auth on", "is inside data_dir"),
        ("short --auth on", "has a malformed key at place 2"),
        ("keys --auth on --bind 192.0.2.1", "write tls = \"off\""),
        ("missing --auth on", "cannot read the file missing"),
    ] {
        shell
            .fails(
                &format!("timeout 30 rollcall --port 0 --encryption-keys-file {flags}"),
                64,
                refusal,
            )
            .await?;
    }
    let key = STANDARD.encode([1; 32]);
    let printed = shell
        .run(&format!(
            "rollcall settings --auth on --encryption-keys {key} 2>&1"
        ))
        .await?
        .output;
    ensure!(
        printed.contains("encryption_keys") && !printed.contains(&key),
        "{printed}"
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_member_with_a_wrong_key_serves_only_when_no_other_has_the_right_one() -> Result<()> {
    let world = World::empty(2, |builder| builder).await?;
    let token = world.fill().await?;
    let other = world.cluster.node(1);
    other
        .operator()
        .eventually_publish("DEFAULT_GROUP", "plain", "1")
        .await;
    let key_id = world.admin.all("secrets").await?[0]["keyId"]
        .as_str()
        .unwrap()
        .to_owned();
    let refusal = format!("member {} lacks the encryption key {key_id}", other.address());

    std::fs::write(world.key_path(1), key_file(&[2]))?;
    other.restart();
    world.holds(other).await?;
    assert_eq!(query(world.node(), &token).await?.text, SERVED);
    assert_eq!(
        other.operator().metric("rollcall_secrets_undecryptable").await?,
        1.0
    );
    let printed = world.shell.run("rollcall status").await?.output;
    ensure!(
        printed.contains(&format!(
            "{} lacks the encryption key for 1 version",
            other.address()
        )),
        "{printed}"
    );
    for command in ["reencrypt", "set a.yaml db --value-file <(echo a)"] {
        world
            .shell
            .fails(&format!("rollcall secrets {command}"), 1, &refusal)
            .await?;
    }

    // All keys are lost.
    world.restart_all_with(&[2, 2])?;
    world.cluster.ready().await;
    world.cluster.all_vote().await;
    world
        .shell
        .shows("rollcall store", &[&format!("key {key_id}, so it refuses")])
        .await?;
    query(other, &token).await?.refused(503, &refusal)?;
    let application = Application::connect(other, &token, "127.0.0.2").await?;
    application.query().await?.refused(503)?;
    assert!(!application.listen(SERVED).await? && !poll(other, &token, "", false).await?);
    other
        .operator()
        .call(&QUERY_V1.replace("a.yaml", "plain"))
        .await?
        .with_status(200)?;
    world
        .shell
        .fails("rollcall secrets reencrypt", 1, "1 version not moved")
        .await?;
    world.set("second").await?;
    world.publish("${rollcall.secret.db.2}").await?;
    assert_eq!(query(world.node(), &token).await?.text, "second");
    world.shell.shows("rollcall store", &["all is well"]).await?;
    world
        .shell
        .fails(
            "rollcall config undo a.yaml",
            0,
            "lacks the encryption key of db.1",
        )
        .await?;
    world.publish("${rollcall.secret.db.2}").await?;
    world
        .shell
        .ok("rollcall secrets destroy a.yaml db 1; rollcall secrets reencrypt")
        .await
        .map(drop)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_restored_cluster_serves_equal_bytes_once_it_has_the_key() -> Result<()> {
    let ((first, token), second) = tokio::try_join!(World::filled(), World::empty(1, |builder| builder))?;
    first.set("unused").await?;
    first
        .shell
        .ok("rollcall secrets destroy a.yaml db 2; rollcall backup saved")
        .await?;
    let restore = format!("rollcall restore {}", first.shell.home().join("saved").display());
    second.restart_with(0, &[2]).await?;
    let key_id = first.admin.all("secrets").await?[0]["keyId"]
        .as_str()
        .unwrap()
        .to_owned();
    assert!(
        second
            .shell
            .ok(&restore)
            .await?
            .contains(&format!("the keys with these ids: {key_id}"))
    );
    query(second.node(), &token).await?.with_status(503)?;
    second.restart_with(0, &[2, 1]).await?;
    assert_eq!(query(second.node(), &token).await?.text, SERVED);
    assert_eq!(second.set("third").await?["version"], 3);

    // Another ciphertext of the same value is no conflict, and another value is one.
    assert!(
        second
            .shell
            .ok("rollcall secrets reencrypt")
            .await?
            .starts_with("moved 1 version")
    );
    second
        .shell
        .ok(&format!("{restore} --merge; rollcall backup saved"))
        .await?;
    first.restart_with(0, &[1, 2]).await?;
    first.set("other").await?;
    let restore = format!(
        "rollcall restore --merge {}",
        second.shell.home().join("saved").display()
    );
    first
        .shell
        .fails(
            &restore,
            1,
            "public/DEFAULT_GROUP/a.yaml has another value of db.3 than the backup",
        )
        .await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn of_members_that_start_together_only_those_with_the_key_serve_until_they_fall_silent() -> Result<()> {
    let world = World::empty(3, |builder| builder).await?;
    let token = world.fill().await?;
    let [first, second, holder] = [0, 1, 2].map(|node| world.cluster.node(node));
    world.restart_all_with(&[2, 2])?;
    world.holds(first).await?;
    holder.start();
    cluster_tests::eventually("the content", PATIENCE, || async {
        query(holder, &token).await?.with_status(200)
    })
    .await;
    world.holds(first).await?;
    world.holds(second).await?;
    assert_eq!(query(holder, &token).await?.text, SERVED);
    let leader = format!("leader: {}", holder.address());
    world.shell.shows("rollcall store", &[&leader]).await?;

    holder.freeze();
    first.ready().await;
    query(first, &token)
        .await?
        .refused(503, "lacks the encryption key")?;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_member_that_has_missed_the_first_secret_waits_until_no_release_needs_the_key() -> Result<()> {
    let world = World::empty(3, |builder| builder).await?;
    let late = world.cluster.node(2);
    late.terminate();
    late.wait_exit(PATIENCE).await;
    world.fill().await?;
    let dry_run = format!("echo '{STORED}' | rollcall config put a.yaml - --dry-run");
    world
        .shell
        .fails(&dry_run, 0, &format!("{} does not answer, so", late.address()))
        .await?;
    std::fs::write(world.key_path(2), key_file(&[2]))?;
    late.start();
    world.holds(late).await?;
    world.publish("password: none").await?;
    late.ready().await;
    Ok(())
}

/// A client asks one node after the other from before its start, so it meets the moment at which the store is read.
#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rotation_under_load_changes_nothing_for_clients() -> Result<()> {
    use std::sync::atomic::{AtomicBool, Ordering};

    use cluster_tests::eventually;

    let world = World::empty(3, |builder| builder).await?;
    let token = world.fill().await?;
    for _ in 0..150 {
        world.set("more").await?;
    }
    for node in world.cluster.nodes() {
        eventually("the content", PATIENCE, || async {
            query(node, &token).await?.with_status(200)
        })
        .await;
    }
    let is_done = AtomicBool::new(false);
    let load = async |node: &Node| {
        let mut pace = tokio::time::interval(Duration::from_millis(20));
        pace.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut n_served = 0;
        while !is_done.load(Ordering::Relaxed) {
            pace.tick().await;
            match query(node, &token).await {
                Ok(reply) if reply.status == 200 => {
                    ensure!(reply.text == SERVED, "{reply:?}");
                    n_served += 1;
                }
                // The node starts or ends.
                Ok(reply) => ensure!(
                    reply.status == 503 && !reply.text.contains("encryption key"),
                    "{reply:?}"
                ),
                Err(_) => {}
            }
            ensure!(
                !poll(node, &token, SERVED, false).await.unwrap_or(false),
                "a listener hears of a change"
            );
        }
        ensure!(n_served > 0);
        Ok(())
    };
    let rotation = async {
        for keys in [&[1, 2][..], &[2, 1], &[2]] {
            if keys == [2] {
                assert!(
                    world
                        .shell
                        .ok("rollcall secrets reencrypt")
                        .await?
                        .starts_with("moved 151 versions")
                );
            }
            for node in 0..3 {
                world.restart_with(node, keys).await?;
            }
        }
        is_done.store(true, Ordering::Relaxed);
        anyhow::Ok(())
    };
    let [a, b, c] = [0, 1, 2].map(|node| load(world.cluster.node(node)));
    tokio::try_join!(rotation, a, b, c)?;
    for node in world.cluster.nodes() {
        assert_eq!(query(node, &token).await?.text, SERVED);
    }
    Ok(())
}

#[tokio::test]
async fn de_22_a_merge_brings_back_a_destroyed_version_only_on_request() -> Result<()> {
    let (world, token) = World::filled().await?;
    let (shell, http) = (&world.shell, world.node().operator());
    world.set("unused").await?;
    http.eventually_publish("G", "other", "saved").await;
    shell.ok("rollcall backup saved").await?;
    world.set("rotated").await?;
    world.publish("password: ${rollcall.secret.db.3}").await?;
    http.eventually_publish("G", "other", "later").await;
    shell
        .ok("rollcall secrets destroy a.yaml db 1 && rollcall secrets destroy a.yaml db 2")
        .await?;

    let saved = std::fs::read_to_string(shell.home().join("saved"))?;
    let line = saved.lines().find(|line| line.starts_with(r#"{"secret":"#));
    let request = http.request(Method::POST, "/rollcall/backup");
    let reply = http.send(request.form(&[("lines", line)])).await?;
    reply.refused(409, "is destroyed in this cluster")?;

    let names = "db.1 of public/DEFAULT_GROUP/a.yaml, db.2 of public/DEFAULT_GROUP/a.yaml";
    let said = shell.ok("rollcall restore --merge saved").await?;
    assert!(
        said.contains("left alone: destroyed secrets") && said.contains(names),
        "{said}"
    );
    assert_eq!(world.admin.all("secrets").await?.len(), 1);
    assert_eq!(query(world.node(), &token).await?.text, "password: rotated");
    assert_eq!(
        world.admin.get("configuration?group=G&name=other").await?["content"],
        "saved"
    );

    let said = shell
        .ok("rollcall restore --merge --with-credentials saved")
        .await?;
    assert!(
        said.contains(&format!("brought back destroyed secrets: {names}")),
        "{said}"
    );
    assert_eq!(query(world.node(), &token).await?.text, SERVED);
    Ok(())
}
