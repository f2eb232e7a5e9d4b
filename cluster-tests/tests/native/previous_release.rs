//! Each kind of write that the previous release takes passes at each member of a mixed cluster, whichever release leads, and leaves
//! equal replicas. Bridges, evictions and users of LDAP have such tests beside their features.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{
    Cluster, ConfigurationListener, Node, binary, earlier_release, eventually, replicas, skills,
};
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::Api;
use crate::cli::shell::PATIENCE;

/// An administrator and an author at one node, with a namespace of their own. Its id is also the name of all that they create elsewhere.
struct Writer<'a> {
    node: &'a Node,
    id: String,
    admin: Api,
    author: Api,
}

fn id_of(thing: &Value) -> Result<&str> {
    thing["id"].as_str().with_context(|| format!("no id in {thing}"))
}

impl<'a> Writer<'a> {
    async fn new(node: &'a Node, id: String) -> Result<Self> {
        let admin = Api::of(node).with_token(&node.http().token_of("nacos").await?);
        let namespace = json!({"name": id, "production": true});
        admin
            .post(&format!("namespace?namespace={id}"), namespace)
            .await?;
        let rights = [(&*format!("{id}:*:*"), "rw")];
        let author = admin.with_token(&node.operator().add_user(&id, &rights).await?);
        Ok(Writer {
            node,
            id,
            admin,
            author,
        })
    }

    fn path(&self, path: &str) -> String {
        format!("{path}&namespace={}", self.id)
    }

    /// Sends `METHOD path` of the native API as the administrator. `ID` in the path stands for the id.
    async fn write(&self, request: &str, body: Value) -> Result<()> {
        let request = request.replace("ID", &self.id);
        let (method, path) = request.split_once(' ').context("no path")?;
        let body = Some(body).filter(|body| !body.is_null());
        let reply = self.admin.call(method.parse()?, path, body).await?;
        ensure!((200..300).contains(&reply.status), "{request}: {reply:?}");
        Ok(())
    }

    /// A change of these files on their present versions.
    async fn change(&self, names: &[&str], content: &str) -> Result<Value> {
        let mut items = Vec::new();
        for name in names {
            items.push(json!({"name": name, "baseVersion": self.version(name).await?, "content": content}));
        }
        Ok(json!({"items": items}))
    }

    async fn version(&self, name: &str) -> Result<String> {
        let path = self.path(&format!("configuration?name={name}"));
        match self.admin.call(Method::GET, &path, None).await? {
            reply if reply.status == 404 => Ok("0".into()),
            reply => Ok(reply.json()?["version"].as_str().context("no version")?.into()),
        }
    }

    async fn configurations(&self) -> Result<()> {
        let http = self.node.operator();
        let of_nacos = format!("/nacos/v1/cs/configs?tenant={}&group=G&dataId=nacos", self.id);
        for (method, more) in [
            ("POST", "content=1"),
            ("POST", "content=2&casMd5=c4ca4238a0b923820dcc509a6f75849b"),
            ("POST", "content=3&tag=canary"),
            ("POST", "content=4&betaIps=10.0.0.1"),
            ("DELETE", "beta=true"),
            ("DELETE", ""),
        ] {
            http.call(&format!("{method} {of_nacos}&{more}"))
                .await?
                .with_status(200)?;
        }
        let first = json!({"content": "1", "baseVersion": "0", "note": "first"});
        self.write("PUT configuration?namespace=ID&name=a", first).await?;
        let gray = json!({"content": "2", "ips": ["10.0.0.1"], "baseVersion": "0"});
        let gray = self
            .admin
            .put(&self.path("configuration/gray?name=a"), gray)
            .await?;
        let promotion = json!({"baseVersion": self.version("a").await?, "grayVersion": gray["version"]});
        self.write("POST configuration/gray/promote?namespace=ID&name=a", promotion)
            .await?;
        let set = self.change(&["a", "b"], "3").await?;
        let set = self.admin.post(&self.path("changes?dryRun=false"), set).await?;
        let undo = format!("POST change/undo?namespace=ID&id={}", id_of(&set)?);
        self.write(&undo, json!({})).await?;

        let folder = self.node.dir().join(&self.id);
        let group = folder.join(&self.id).join("APPLIED");
        std::fs::create_dir_all(&group)?;
        std::fs::write(group.join("a"), "1")?;
        self.run(&[
            "config",
            "apply",
            &self.id,
            "--source",
            &self.id,
            "--revision",
            "1",
        ])
        .await?;

        // A listener has a name that this store has never had.
        let poll = http
            .request(Method::POST, "/nacos/v1/cs/configs/listener")
            .header("Long-Pulling-Timeout", "30000")
            .header("Long-Pulling-Timeout-No-Hangup", "true")
            .form(&[("Listening-Configs", format!("{}\x02G\x02{:032}\x01", self.id, 0))]);
        http.send(poll).await?.with_status(200)?;
        let query = format!("GET /nacos/v1/cs/configs?group=G&dataId={}", self.id);
        http.call(&query).await?.with_status(503)?;
        http.eventually_publish("G", &self.id, "found").await;
        Ok(())
    }

    async fn reviews(&self) -> Result<()> {
        self.write("PUT rule?pattern=ID:*", json!({"review": true}))
            .await?;
        for names in [&["a"][..], &["a", "b"]] {
            for verdict in ["reject", "withdraw", "approve"] {
                let change = self.change(names, &format!("{verdict} {}", names.len())).await?;
                let proposal = self.author.post(&self.path("proposal?name=a"), change).await?;
                let query = self.path(&format!("name=a&id={}", id_of(&proposal)?));
                let body = match verdict {
                    "withdraw" => {
                        self.author.delete(&format!("proposal?{query}")).await?;
                        continue;
                    }
                    "reject" => json!({"remark": "no"}),
                    _ => json!({"digest": proposal["digest"]}),
                };
                self.admin
                    .post(&format!("proposal/{verdict}?{query}"), body)
                    .await?;
            }
        }
        self.write("DELETE rule?pattern=ID:*", Value::Null).await
    }

    async fn rollouts(&self) -> Result<()> {
        let (names, http) = (
            ["x", "y"].map(|name| format!("{}-{name}", self.id)),
            self.node.operator(),
        );
        for name in &names {
            http.eventually_publish("DEFAULT_GROUP", name, "0").await;
        }
        let token = std::fs::read_to_string(self.node.dir().join(TOKEN_FILE))?;
        let _listeners = ["127.0.0.11", "127.0.0.12"].map(|ip| {
            let nodes = vec![self.node.grpc_address()];
            ConfigurationListener::start_as(nodes, &names, ip, Some(token.trim()), Duration::ZERO)
        });
        let path = format!("rollout?name={}", names[0]);
        for (n_files, actions) in [
            (1, &["pause", "resume", "promote"][..]),
            (2, &["abort"]),
            (2, &["promote"]),
        ] {
            let mut items = Vec::new();
            for name in &names[..n_files] {
                let base = self.admin.get(&format!("configuration?name={name}")).await?["version"].take();
                items.push(json!({"name": name, "baseVersion": base, "content": actions.concat()}));
            }
            let start = json!({"items": items, "plan": {"steps": ["1"], "wait": "1h"}});
            let rollout = eventually("a rollout", PATIENCE, || self.admin.post(&path, start.clone())).await;
            for action in actions {
                self.admin
                    .put(&path, json!({"id": rollout["id"], "action": action}))
                    .await?;
            }
        }
        Ok(())
    }

    async fn all_else(&self, site: &Node) -> Result<()> {
        let site = json!({"urls": [format!("http://{}", site.address())], "namespaces": ["public"]});
        for (request, body) in [
            ("POST service?namespace=ID&name=db", json!({"persistent": true})),
            (
                "PUT service/check?namespace=ID&name=db&cluster=DEFAULT",
                json!({"kind": "none"}),
            ),
            (
                "POST instance?namespace=ID&name=db",
                json!({"ip": "127.0.0.1", "port": 1}),
            ),
            (
                "POST instance?namespace=ID&name=db",
                json!({"ip": "127.0.0.1", "port": 2}),
            ),
            (
                "PATCH instances?namespace=ID&name=db&ip=127.0.0.1&port=1",
                json!({"action": "weight", "weight": 2}),
            ),
            (
                "PATCH instances?namespace=ID&name=db&ip=127.0.0.1&port=1",
                json!({"action": "quarantine"}),
            ),
            (
                "DELETE instance?namespace=ID&name=db&ip=127.0.0.1&port=2",
                Value::Null,
            ),
            ("PUT guard?namespace=ID", json!({"keepFor": "30s"})),
            ("PUT switch?name=pushCacheMillis", json!({"value": "20000"})),
            (
                "POST secret?namespace=ID&name=s&secret=db",
                json!({"value": "first"}),
            ),
            (
                "POST secret?namespace=ID&name=s&secret=db",
                json!({"value": "second"}),
            ),
            (
                "POST secrets/copy?namespace=ID&name=s",
                json!({"to": {"namespace": self.id, "name": "t"}}),
            ),
            (
                "DELETE secret?namespace=ID&name=s&secret=db&version=1",
                Value::Null,
            ),
            ("POST secrets/reencrypt", Value::Null),
            (
                "PUT fallback?namespace=ID",
                json!({"sources": [{"namespace": "public"}], "force": true}),
            ),
            ("DELETE fallback?namespace=ID", Value::Null),
            ("PUT site?name=ID", site),
            ("DELETE site?name=ID", Value::Null),
            ("POST webhook?name=ID", json!({"url": "http://127.0.0.1:1/"})),
            ("PUT webhook?name=ID", json!({"enabled": false})),
            ("POST webhook/secret?name=ID", json!({})),
            ("DELETE webhook?name=ID", Value::Null),
            ("POST ai/prompt?namespace=ID&name=p", json!({"template": "Hello"})),
            ("POST token?name=ID-token", json!({"roles": ["ROLE_VIEWER"]})),
            ("DELETE token?name=ID-token", Value::Null),
            ("POST permission?role=extra&resource=ID:*:*&action=r", Value::Null),
            (
                "DELETE permission?role=extra&resource=ID:*:*&action=r",
                Value::Null,
            ),
            (
                "POST group-role?provider=ldap&group=cn%3DID&role=extra",
                Value::Null,
            ),
            ("POST user?name=ID-other", json!({"password": "a long password"})),
            (
                "PUT user?name=ID-other",
                json!({"password": "another password", "roles": ["extra"]}),
            ),
            (
                "PUT user?name=ID-other",
                json!({"locked": true, "revokeTokens": true}),
            ),
            ("DELETE user?name=ID-other", Value::Null),
            ("POST token-key", Value::Null),
        ] {
            self.write(request, body).await?;
        }
        skills::release(&self.node.operator(), &self.id, b"data").await?;

        let user = self
            .admin
            .all("users")
            .await?
            .into_iter()
            .find(|user| user["name"] == self.id);
        let etag = user.context("no user")?["etag"].take();
        let etag = etag.as_str().context("no etag")?;
        let conditional = format!("PUT user?name=ID&ifMatch={etag}");
        self.write(&conditional, json!({"roles": ["extra"]})).await
    }

    async fn run(&self, arguments: &[&str]) -> Result<()> {
        let printed = rollcall_with(self.node, TOKEN_FILE, arguments).await?;
        ensure!(printed.code == 0, "{arguments:?}: {printed:?}");
        Ok(())
    }

    async fn each_kind(&self, site: &Node) -> Result<()> {
        self.configurations().await?;
        self.reviews().await?;
        self.rollouts().await?;
        self.all_else(site).await?;
        let file = format!("{}.jsonl", self.id);
        self.run(&["backup", &file]).await?;
        self.run(&["restore", "--merge", "--with-credentials", &file])
            .await
    }
}

/// Restarts the leader until one of these nodes leads.
async fn let_lead(cluster: &Cluster, wanted: &[usize]) -> Result<()> {
    for _ in 0..20 {
        cluster.ready().await;
        cluster.all_vote().await;
        let store = cluster.node(0).operator().get_json("/rollcall/store").await?;
        let leader = cluster
            .nodes()
            .iter()
            .position(|node| store["leader"] == node.address());
        match leader {
            Some(leader) if wanted.contains(&leader) => return Ok(()),
            Some(leader) => cluster.node(leader).restart(),
            None => {}
        }
    }
    anyhow::bail!("none of the nodes {wanted:?} leads")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh upgrade"]
async fn each_kind_of_write_passes_in_a_mixed_cluster_and_leaves_equal_replicas() -> Result<()> {
    let (previous, keys) = (earlier_release::program()?, tempfile::NamedTempFile::new()?);
    std::fs::write(&keys, STANDARD.encode([1; 32]))?;
    let builder = Cluster::builder(3).with_login().program(&previous);
    let builder = builder.flag("--encryption-keys-file", &keys.path().to_string_lossy());
    let (cluster, site) = tokio::join!(builder.start(), Cluster::start(1));
    // In the first round, node 0 runs today's program, and follows. In the second, node 1 runs it too, and one of them leads.
    for (round, leaders) in [[1, 2], [0, 1]].iter().enumerate() {
        cluster
            .node(round)
            .replace_program(binary::rollcall(), 6 * SOON)
            .await;
        let_lead(&cluster, leaders).await?;
        for node in [0, 2] {
            let id = format!("round{round}-node{node}");
            let writer = Writer::new(cluster.node(node), id.clone()).await?;
            writer.each_kind(site.node(0)).await.context(id)?;
        }
    }
    rollcall_with(cluster.node(0), TOKEN_FILE, &["config", "complete"])
        .await?
        .ok()?;
    // Only a comparison after a restart is sure to cover the last write.
    cluster.node(2).replace_program(&previous, 6 * SOON).await;
    cluster.ready().await;
    replicas::found_equal(&cluster).await;
    cluster.equal(SOON).await;
    Ok(())
}
