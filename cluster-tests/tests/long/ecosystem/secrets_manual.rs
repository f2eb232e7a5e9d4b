//! Runs the blocks of `docs/use/secrets.md` as they are printed, with a Spring application that shows its password.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Cluster, binary, eventually};
use tempfile::TempDir;

use crate::ecosystem::app::{App, Site};
use crate::ecosystem::steps::JVM_STARTS;

const PASSWORD: &str = "first7Hq2xW";
/// Makes a start cheap: no web server, no registration, no further beans.
const ONLY_CONFIGURATION: [&str; 2] = [
    "--spring.main.web-application-type=none",
    "--spring.boot.enableautoconfiguration=false",
];

/// The first block of the page that has this text.
fn block(text: &str) -> Result<String> {
    let page = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/use/secrets.md"))?;
    let found = page
        .split("```")
        .skip(1)
        .step_by(2)
        .find(|block| block.contains(text));
    let (_, lines) = found
        .and_then(|block| block.split_once('\n'))
        .with_context(|| format!("no block has {text}"))?;
    Ok(lines.to_owned())
}

/// The folder in which a reader of the page works.
struct Workplace(TempDir);

impl Workplace {
    fn new() -> Result<Self> {
        let place = Workplace(tempfile::tempdir()?);
        std::os::unix::fs::symlink(binary::rollcall().canonicalize()?, place.path("rollcall"))?;
        fs::write(place.path("db-password"), format!("{PASSWORD}\n"))?;
        fs::write(place.path("orders.yaml"), block("datasource:")?)?;
        fs::write(
            place.path("application.properties"),
            block("spring.config.import")?,
        )?;
        Ok(place)
    }

    fn path(&self, file: &str) -> String {
        self.0.path().join(file).display().to_string()
    }

    async fn run(&self, script: &str) -> Result<String> {
        let mut command = Command::new("bash");
        command
            .args([
                "-ec",
                &format!("unset ${{!ROLLCALL_*}}; PATH=$PWD:$PATH\n{script}"),
            ])
            .current_dir(self.0.path());
        let output = binary::output(command).await?;
        ensure!(output.status.success(), "{script}: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    }

    async fn administer(&self, cluster: &Cluster, script: &str) -> Result<String> {
        let node = cluster.node(0);
        let token = fs::read_to_string(node.dir().join(TOKEN_FILE))?;
        self.run(&format!(
            "export ROLLCALL_NODE={} ROLLCALL_TOKEN={}\n{script}",
            node.address(),
            token.trim()
        ))
        .await
    }

    /// A cluster after the commands of the example.
    async fn example(&self, n_nodes: usize) -> Result<Cluster> {
        self.run(&block("openssl")?).await?;
        let builder = Cluster::builder(n_nodes).with_login();
        let cluster = builder
            .flag("--encryption-keys-file", &self.path("keys"))
            .start()
            .await;
        cluster.all_vote().await;
        for step in ["tokens add-app", "secrets set", "config put"] {
            self.administer(&cluster, &block(step)?).await?;
        }
        Ok(cluster)
    }

    /// Starts the application on an empty disk, and returns it with the password that it has.
    async fn start(&self, site: &Site, name: &str, more: &[&str]) -> Result<(App, String)> {
        let token = fs::read_to_string(self.path("orders.token"))?;
        let mut args = vec![
            format!(
                "--spring.config.location=file:{}",
                self.path("application.properties")
            ),
            format!("--NACOS_ADDRESSES={}", site.servers()),
            format!("--ORDERS_TOKEN={}", token.trim()),
            format!("--server.address={}", site.ip(101)),
            format!("--spring.cloud.nacos.discovery.ip={}", site.ip(101)),
            "--mode=${spring.datasource.password:none}".into(),
        ];
        args.extend(more.iter().map(ToString::to_string));
        let app = site.start(name, &[], "ecosystem.spring.Watched", &args)?;
        let password = eventually("the application starts", JVM_STARTS, || async {
            app.record().settings().context("it has printed nothing")
        })
        .await;
        Ok((app, password))
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn the_example_gives_the_password_to_an_application_that_registers() -> Result<()> {
    let place = Workplace::new()?;
    let cluster = place.example(1).await?;
    let site = Site::beside(&cluster, "spring").await?;
    let (_app, password) = place.start(&site, "orders", &[]).await?;
    assert_eq!(password, PASSWORD);
    let listed = place
        .administer(&cluster, "rollcall status --exit-code; rollcall instances orders")
        .await?;
    ensure!(listed.contains(&format!("{}:8080", site.ip(101))), "{listed}");

    place
        .administer(
            &cluster,
            "rollcall rights remove orders.public 'public:*:secret/orders.yaml' r",
        )
        .await?;
    place
        .run("sed -i s/=nacos:/=optional:nacos:/ application.properties")
        .await?;
    assert_eq!(
        place.start(&site, "optional", &ONLY_CONFIGURATION).await?.1,
        "none"
    );
    let status = place.administer(&cluster, "rollcall status").await?;
    ensure!(
        status.contains("orders.yaml was refused to token orders"),
        "{status}"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn twenty_starts_beside_a_node_without_the_key_all_have_their_configuration() -> Result<()> {
    let place = Workplace::new()?;
    let cluster = place.example(3).await?;
    let site = Site::beside(&cluster, "spring").await?;
    place.run(&block("openssl")?).await?;
    let keyless = cluster.node(2);
    keyless.restart();
    eventually("the node lacks the key", JVM_STARTS, || async {
        ensure!(keyless.http().metric("rollcall_secrets_undecryptable").await? > 0.0);
        Ok(())
    })
    .await;
    for start in 1..=20 {
        let (_, password) = place
            .start(&site, &format!("orders-{start}"), &ONLY_CONFIGURATION)
            .await?;
        assert_eq!(password, PASSWORD, "start {start}");
    }
    assert_eq!(keyless.http().metric("rollcall_ready").await?, 0.0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn a_test_gives_the_value_as_a_property() -> Result<()> {
    let place = Workplace::new()?;
    place.run("mkdir -p conf/public/DEFAULT_GROUP; cp orders.yaml conf/public/DEFAULT_GROUP; touch orders.token").await?;
    let cluster = Cluster::builder(1)
        .flag("--initial-configurations", &place.path("conf"))
        .start()
        .await;
    let site = Site::beside(&cluster, "spring").await?;
    let property = format!("--{}", block("rollcall.secret.db.1=")?.trim());
    let more = [
        ONLY_CONFIGURATION,
        [property.as_str(), "--spring.cloud.nacos.username="],
    ]
    .concat();
    assert_eq!(place.start(&site, "tested", &more).await?.1, "test-password");
    Ok(())
}
