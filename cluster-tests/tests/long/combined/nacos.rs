//! The Nacos of the run with a bridge: the fake of the bridge's tests, or a real one that `COMBINED_NACOS` starts.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::ports::Place;
use cluster_tests::wait::try_eventually;
use cluster_tests::{Client, ConfigurationListener, Http, SdkClient};
use serde_json::json;
use tokio::process::{Child, Command};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::fake_nacos::{FakeNacos, PASSWORD};
use super::stage::{REQUEST_TIMEOUT, Site};
use super::timeline::secs;

/// The addresses of its nodes. A real one has only the first.
const IPS: [[u8; 4]; 2] = [[10, 77, 0, 60], [10, 77, 0, 61]];
const PORT: u16 = 8848;
const START_TIMEOUT: Duration = secs(300);

pub(super) struct Nacos {
    token: String,
    _real: Option<Child>,
    _fake: JoinSet<()>,
}

fn place(ip: IpAddr) -> Place {
    Place {
        host: ip.to_string(),
        ip,
        port: PORT,
        namespace: None,
    }
}

fn first() -> Place {
    place(IPS[0].into())
}

impl Nacos {
    /// Only for a process inside the network of `cluster_tests::isolation`.
    pub(super) async fn start() -> Result<Self> {
        for ip in Nacos::addresses() {
            let arguments = ["address", "add", &ip.to_string(), "dev", "switch"];
            let added = Command::new("ip").args(arguments).status().await?;
            ensure!(added.success(), "ip: {added}");
        }
        let (mut real, mut fake) = (None, JoinSet::new());
        if let Ok(command) = std::env::var("COMBINED_NACOS") {
            let mut shell = Command::new("sh");
            shell.args(["-c", &command]).env("NACOS_IP", first().host);
            real = Some(shell.kill_on_drop(true).spawn()?);
        } else {
            let nacos = FakeNacos::start_at(Nacos::addresses().map(place), None).await?;
            nacos.data().has_no_cache = true;
            fake.spawn(async move {
                loop {
                    sleep(secs(1)).await;
                    nacos.data().drop_silent();
                }
            });
        }
        let http = Http::new(first().http());
        let token = try_eventually(START_TIMEOUT, || async {
            sleep(secs(1)).await;
            // The first caller sets the password of a new Nacos.
            let creation = http.request(reqwest::Method::POST, "/nacos/v1/auth/users/admin");
            http.send(creation.form(&[("password", PASSWORD)])).await?;
            let login = http.log_in("nacos", PASSWORD).await?.json()?;
            Ok(login["accessToken"].as_str().context("no token")?.to_owned())
        });
        Ok(Nacos {
            token: token.await?,
            _real: real,
            _fake: fake,
        })
    }

    pub(super) fn addresses() -> [IpAddr; 2] {
        IPS.map(IpAddr::from)
    }

    /// Starts the bridge of a site, with further flags, each after a space.
    pub(super) async fn bridge_to(&self, site: &Site, flags: &str) -> Result<()> {
        site.write("nacos.password", PASSWORD)?;
        let url = format!("http://{}/nacos", first().address());
        let command = format!("bridge start {url} --user nacos --password-file nacos.password{flags}");
        site.operate(&command).await.map(drop)
    }

    fn servers() -> Vec<SocketAddr> {
        vec![first().grpc()]
    }

    pub(super) async fn sdk_client(&self, ip: &str) -> SdkClient {
        SdkClient::start_as(Nacos::servers(), ip, &self.token, secs(2)).await
    }

    pub(super) fn listener(&self, ip: &str, data_id: &str) -> ConfigurationListener {
        ConfigurationListener::start_as(
            Nacos::servers(),
            &[data_id.to_owned()],
            ip,
            Some(&self.token),
            secs(1),
        )
    }

    pub(super) async fn publish(&self, data_id: &str, content: &str) -> Result<()> {
        let publishing = async {
            let client = Client::connect(first().grpc()).await?;
            client.connection().use_token(&self.token);
            let body = json!({"dataId": data_id, "group": "DEFAULT_GROUP", "tenant": "", "content": content});
            client
                .send("ConfigPublishRequest", &body)
                .await?
                .accepted()
                .map(drop)
        };
        timeout(REQUEST_TIMEOUT, Box::pin(publishing)).await?
    }
}
