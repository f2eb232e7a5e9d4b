//! Does with the page's Deployment what Kubernetes does. A pod is a Java process with a loopback address of its own.

use std::fs;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster_tests::{binary, eventually};
use futures_util::future::try_join;
use futures_util::{StreamExt, TryStreamExt};
use serde_json::Value;
use tokio::net::TcpStream;
use tokio_stream::wrappers::UnboundedReceiverStream;

use super::page::Machine;
use crate::ecosystem::app::{App, Site};
use crate::ecosystem::steps::JVM_STARTS;

/// The only programs that a hook finds.
const PROGRAMS: [&str; 2] = ["bash", "sleep"];

/// Makes the command of a container from the name of its pod and the last byte of its address.
pub(super) type Image = fn(&Site, &str, u8) -> Result<Command>;

pub(super) struct Deployment<'a> {
    site: &'a Site,
    image: Image,
    manifest: Value,
    /// The folder with the files of the secret.
    pub(super) secret: PathBuf,
    /// The last byte of the next pod's address.
    next_host: u8,
}

pub(super) struct Pod {
    pub(super) app: App,
    pub(super) ip: Ipv4Addr,
    hook: Option<Command>,
    grace_period: Duration,
}

fn text(value: &Value) -> Result<&str> {
    value.as_str().with_context(|| format!("{value} is no text"))
}

impl<'a> Deployment<'a> {
    /// The Deployment that was applied on this workstation.
    pub(super) fn applied(
        site: &'a Site,
        workstation: &Machine,
        image: Image,
        first_host: u8,
    ) -> Result<Self> {
        let manifest: Value = serde_saphyr::from_str(&fs::read_to_string(workstation.path("applied.yaml"))?)?;
        let secret = text(&manifest["spec"]["template"]["spec"]["volumes"][0]["secret"]["secretName"])?;
        let secret = workstation.path("secrets").join(secret);
        Ok(Deployment {
            site,
            image,
            manifest,
            secret,
            next_host: first_host,
        })
    }

    pub(super) fn container(&mut self) -> &mut Value {
        &mut self.manifest["spec"]["template"]["spec"]["containers"][0]
    }

    /// Starts a pod without waiting for it.
    pub(super) fn start_pod(&mut self) -> Result<Pod> {
        let host = self.next_host;
        self.next_host += 1;
        let spec = &self.manifest["spec"]["template"]["spec"];
        let container = &spec["containers"][0];
        let (name, ip) = (
            format!("{}-{host}", text(&container["name"])?),
            self.site.ip(host),
        );
        let mut command = (self.image)(self.site, &name, host)?;
        let root = command.get_current_dir().context("no folder")?.to_owned();
        let (mount_path, volume) = (
            text(&container["volumeMounts"][0]["mountPath"])?,
            root.join("volume"),
        );
        // Pods share the file system and the loopback interface of the test.
        let in_pod = |text: &str| {
            text.replace(mount_path, &volume.to_string_lossy())
                .replace("=127.0.0.1\n", &format!("={ip}\n"))
                .replace("/127.0.0.1/", &format!("/{ip}/"))
        };
        fs::create_dir(&volume)?;
        for file in fs::read_dir(&self.secret)? {
            let file = file?;
            let content = match String::from_utf8(fs::read(file.path())?) {
                Ok(text) => in_pod(&text).into_bytes(),
                Err(binary) => binary.into_bytes(),
            };
            fs::write(volume.join(file.file_name()), content)?;
        }
        for variable in container["env"].as_array().context("no variables")? {
            let value = match variable["valueFrom"]["secretKeyRef"]["key"].as_str() {
                Some(key) => fs::read_to_string(self.secret.join(key))?,
                None => in_pod(text(&variable["value"])?),
            };
            command.env(text(&variable["name"])?, value);
        }

        let mut hook = None;
        if let Some([program, args @ ..]) = container["lifecycle"]["preStop"]["exec"]["command"]
            .as_array()
            .map(Vec::as_slice)
        {
            let bin = root.join("bin");
            fs::create_dir(&bin)?;
            for program in PROGRAMS {
                std::os::unix::fs::symlink(format!("/bin/{program}"), bin.join(program))?;
            }
            let hook = hook.insert(Command::new(bin.join(text(program)?)));
            hook.env_clear().env("PATH", bin);
            for arg in args {
                hook.arg(in_pod(text(arg)?));
            }
        }
        let grace_period = spec["terminationGracePeriodSeconds"]
            .as_u64()
            .context("no grace period")?;
        Ok(Pod {
            app: App::spawn(&name, command)?,
            ip,
            hook,
            grace_period: Duration::from_secs(grace_period),
        })
    }

    /// Starts a pod, and waits until its readiness probe succeeds.
    pub(super) async fn ready_pod(&mut self) -> Result<Pod> {
        let pod = self.start_pod()?;
        let probe = &self.container()["readinessProbe"];
        let client = reqwest::Client::builder().no_proxy().build()?;
        eventually("the pod is ready", JVM_STARTS, || async {
            pod.app.check()?;
            if let Some(path) = probe["httpGet"]["path"].as_str() {
                let url = format!("http://{}:{}{path}", pod.ip, probe["httpGet"]["port"]);
                client.get(url).send().await?.error_for_status()?;
            } else {
                TcpStream::connect(format!("{}:{}", pod.ip, probe["tcpSocket"]["port"])).await?;
            }
            Ok(())
        })
        .await;
        Ok(pod)
    }

    pub(super) async fn ready_replicas(&mut self) -> Result<Vec<Pod>> {
        let mut pods = Vec::new();
        for _ in 0..self.manifest["spec"]["replicas"]
            .as_u64()
            .context("no replicas")?
        {
            pods.push(self.ready_pod().await?);
        }
        Ok(pods)
    }

    /// Replaces all pods. As soon as a new one is ready, an old one begins to stop, and the next new one starts.
    pub(super) async fn roll(&mut self, old: Vec<Pod>) -> Result<Vec<Pod>> {
        let (replaced, to_stop) = tokio::sync::mpsc::unbounded_channel();
        let stop = UnboundedReceiverStream::new(to_stop)
            .map(Ok)
            .try_for_each_concurrent(None, Pod::stop);
        let start = async move {
            let mut new = Vec::new();
            for pod in old {
                new.push(self.ready_pod().await?);
                replaced.send(pod).ok().context("nothing stops pods")?;
            }
            Ok(new)
        };
        Ok(try_join(start, stop).await?.0)
    }
}

impl Pod {
    /// Runs the hook, and sends SIGTERM. Both must be done before Kubernetes would kill the pod.
    pub(super) async fn stop(self) -> Result<()> {
        let began = Instant::now();
        if let Some(hook) = self.hook {
            let output = binary::output(hook).await?;
            ensure!(output.status.success(), "the hook has failed: {output:?}");
        }
        self.app.terminate()?;
        self.app.wait_exit(self.grace_period).await;
        let taken = began.elapsed();
        ensure!(
            taken < self.grace_period,
            "{} has stopped after {taken:?}",
            self.ip
        );
        Ok(())
    }
}
