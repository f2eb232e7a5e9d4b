//! Runs the proxies and DNS programs that `scripts/dns-clients.sh` provides.

use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use tokio::sync::OnceCell;

use crate::cluster::SOON;
use crate::wait::try_eventually;
use crate::{binary, reaper};

/// A command for one of the programs.
///
/// # Errors
/// They cannot be unpacked.
pub async fn program(name: &str) -> Result<Command> {
    Ok(Command::new(unpacked().await?.join(name)))
}

/// The directory with the programs.
///
/// # Errors
/// They cannot be unpacked.
pub async fn unpacked() -> Result<&'static PathBuf> {
    static DIR: OnceCell<PathBuf> = OnceCell::const_new();
    let unpack = async || {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/dns-clients.sh");
        let output = binary::output(Command::new(script)).await?;
        ensure!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(PathBuf::from(String::from_utf8(output.stdout)?.trim_end()))
    };
    DIR.get_or_try_init(unpack).await
}

/// A program that runs until it is dropped.
pub struct Daemon {
    child: Child,
    dir: tempfile::TempDir,
}

impl Daemon {
    /// Starts a program in a directory of its own, and waits until `address` takes connections. The last argument is followed
    /// by the path of `settings`.
    ///
    /// # Errors
    /// It does not start, or does not listen.
    pub async fn start(name: &str, arguments: &[&str], settings: &str, address: SocketAddr) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let (path, log) = (dir.path().join("settings"), File::create(dir.path().join("log"))?);
        fs::write(&path, settings)?;
        let mut command = program(name).await?;
        command.args(arguments).arg(path).current_dir(dir.path());
        let child = binary::spawn(command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log))?;
        reaper::watch_pid(child.id());
        let daemon = Daemon { child, dir };
        let connected = try_eventually(SOON, || async {
            Ok(tokio::net::TcpStream::connect(address).await?)
        })
        .await;
        connected.with_context(|| format!("{name} does not listen: {}", daemon.log()))?;
        Ok(daemon)
    }

    /// Its output so far.
    pub fn log(&self) -> String {
        fs::read_to_string(self.dir.path().join("log")).unwrap_or_default()
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        reaper::forget_pid(self.child.id());
    }
}

/// The module of the unpacked nginx that passes TCP on.
///
/// # Errors
/// As [`unpacked`].
pub async fn nginx_stream_module() -> Result<PathBuf> {
    Ok(unpacked()
        .await?
        .join("../root/usr/lib/nginx/modules/ngx_stream_module.so"))
}
