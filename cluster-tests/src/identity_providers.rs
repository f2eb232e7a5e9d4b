//! Real servers for logins, on loopback: OpenLDAP with a small company in it, and the process of any other.

use std::fs::{self, File};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use tempfile::NamedTempFile;

use crate::authority::Authority;
use crate::ports::Block;
use crate::users::password_of;
use crate::wait::try_eventually;
use crate::{ClusterBuilder, binary, reaper};

/// The root of the directory.
pub const BASE_DN: &str = "dc=example,dc=org";
/// The account for searches.
pub const BIND_DN: &str = "cn=rollcall,dc=example,dc=org";
/// Its password.
pub const BIND_PASSWORD: &str = "password-for-searches";

/// Runs a tool, and returns its output.
///
/// # Errors
/// It fails.
pub async fn output_of(command: Command) -> Result<String> {
    let output = binary::output(command).await?;
    ensure!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(String::from_utf8(output.stdout)?)
}

/// The path that `scripts/identity-providers.sh` prints for a server.
///
/// # Errors
/// The server cannot be installed.
pub async fn installed(name: &str) -> Result<PathBuf> {
    let mut script =
        Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/identity-providers.sh"));
    script.arg(name);
    Ok(output_of(script).await?.trim_end().into())
}

/// A server that runs until it is dropped.
pub struct ServerProcess {
    child: Child,
    log: NamedTempFile,
}

impl ServerProcess {
    /// Starts a server, and waits until it prints `ready`.
    ///
    /// # Errors
    /// It does not.
    pub async fn start(command: &mut Command, ready: &str) -> Result<Self> {
        let log = NamedTempFile::new()?;
        let output = File::create(&log)?;
        let child = binary::spawn(
            command
                .stdin(Stdio::null())
                .stdout(output.try_clone()?)
                .stderr(output),
        )?;
        reaper::watch_pid(child.id());
        let mut server = ServerProcess { child, log };
        let settled = try_eventually(Duration::from_secs(400), || {
            let is_settled = server.log().contains(ready) || !matches!(server.child.try_wait(), Ok(None));
            async move { is_settled.then_some(()).context("it is starting") }
        });
        ensure!(
            settled.await.is_ok() && server.log().contains(ready),
            "{command:?}: {}",
            server.log()
        );
        Ok(server)
    }

    /// All that it has printed.
    pub fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// Sends it a signal.
    ///
    /// # Errors
    /// It has ended.
    pub fn signal(&self, signal: Signal) -> Result<()> {
        Ok(kill_process(Pid::from_child(&self.child), signal)?)
    }
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        reaper::forget_pid(self.child.id());
    }
}

/// The DN of a user.
pub fn user_dn(name: &str) -> String {
    format!("cn={name},ou=people,{BASE_DN}")
}

/// The DN of a group.
pub fn group_dn(name: &str) -> String {
    format!("cn={name},ou=groups,{BASE_DN}")
}

/// The LDIF of a user with [`password_of`] the name, and with further lines.
pub fn user(name: &str, more: &str) -> String {
    let (dn, password) = (user_dn(name), password_of(name));
    format!("dn: {dn}\nobjectClass: inetOrgPerson\nsn: s\nuid: {name}\nuserPassword: {password}\n{more}\n\n")
}

/// The LDIF of a group with these DNs.
pub fn group(name: &str, members: &[String]) -> String {
    format!(
        "dn: {}\nobjectClass: groupOfNames\nmember: {}\n\n",
        group_dn(name),
        members.join("\nmember: ")
    )
}

/// OpenLDAP. It takes a DN with an empty password as anonymous, and lets no anonymous caller search.
pub struct Slapd {
    /// The process. Its log has each operation.
    pub process: ServerProcess,
    /// The CA of its certificate. Its directory also has the data.
    pub authority: Authority,
    programs: PathBuf,
    block: Block,
}

impl Slapd {
    /// Starts with `ann` in the group `shop`, `bob` in no group, and these further entries.
    ///
    /// # Errors
    /// It cannot be installed or started.
    pub async fn start(entries: &str) -> Result<Self> {
        let (programs, block, authority) = (installed("slapd").await?, Block::claim(1), Authority::new()?);
        let (ip, root, dir) = (block.ip(0), programs.join("../root"), authority.dir());
        let (identity, root) = (authority.issue("slapd", &[ip])?, root.display());
        let schemas = ["core", "cosine", "inetorgperson"]
            .map(|name| format!("include {root}/etc/ldap/schema/{name}.schema\n"));
        let settings = format!(
            "{}modulepath {root}/usr/lib/ldap\nmoduleload back_mdb\nmoduleload ppolicy\nmoduleload memberof\nallow bind_anon_dn\n\
             sasl-host localhost\nTLSCertificateFile {}\nTLSCertificateKeyFile {}\n\
             database mdb\ndbnosync\nsuffix {BASE_DN}\nrootdn {BIND_DN}\nrootpw {BIND_PASSWORD}\ndirectory .\n\
             access to * by anonymous auth\noverlay memberof\noverlay ppolicy\nppolicy_default cn=policy,{BASE_DN}\n",
            schemas.concat(),
            identity.certificate,
            identity.key,
        );
        fs::write(dir.join("slapd.conf"), settings)?;
        let mut command = Command::new(programs.join("slapd"));
        let urls = format!("ldap://{ip}:3389 ldaps://{ip}:3636");
        command
            .args(["-f", "slapd.conf", "-d", "stats", "-h", &urls])
            .current_dir(dir);
        let process = ServerProcess::start(&mut command, "slapd starting").await?;
        try_eventually(crate::cluster::SOON, || async {
            Ok(tokio::net::TcpStream::connect((ip, 3636)).await?)
        })
        .await?;
        let slapd = Slapd {
            process,
            authority,
            programs,
            block,
        };
        let frame = format!(
            "dn: {BASE_DN}\nobjectClass: domain\n\n\
             dn: cn=policy,{BASE_DN}\nobjectClass: device\nobjectClass: pwdPolicy\npwdAttribute: userPassword\npwdLockout: TRUE\n\n\
             dn: ou=people,{BASE_DN}\nobjectClass: organizationalUnit\n\ndn: ou=groups,{BASE_DN}\nobjectClass: organizationalUnit\n\n"
        );
        slapd
            .change(
                &(frame + &user("ann", "") + &user("bob", "") + &group("shop", &[user_dn("ann")]) + entries),
            )
            .await?;
        Ok(slapd)
    }

    /// Its address, at which other ports are free.
    pub fn ip(&self) -> IpAddr {
        self.block.ip(0)
    }

    /// Its URL for `ldap` or `ldaps`.
    pub fn url(&self, scheme: &str) -> String {
        format!(
            "{scheme}://{}:{}",
            self.ip(),
            if scheme == "ldaps" { 3636 } else { 3389 }
        )
    }

    /// Runs a tool of OpenLDAP against it, and returns the output.
    ///
    /// # Errors
    /// The tool fails.
    pub async fn run(&self, tool: &str, arguments: &[&str]) -> Result<String> {
        let mut command = Command::new(self.programs.join(tool));
        command
            .args(["-x", "-H", &self.url("ldap")])
            .args(arguments)
            .current_dir(self.authority.dir());
        output_of(command).await
    }

    /// Applies LDIF. Records without a `changetype` are added.
    ///
    /// # Errors
    /// The server refuses.
    pub async fn change(&self, ldif: &str) -> Result<()> {
        fs::write(self.authority.dir().join("change.ldif"), ldif)?;
        self.run(
            "ldapmodify",
            &[
                "-a",
                "-M",
                "-D",
                BIND_DN,
                "-w",
                BIND_PASSWORD,
                "-f",
                "change.ldif",
            ],
        )
        .await
        .map(drop)
    }

    /// The number of binds so far.
    pub fn n_binds(&self) -> usize {
        self.process.log().matches(" method=128").count()
    }
}

impl ClusterBuilder {
    /// Lets clients log in, also as users of a [`Slapd`] at these URLs.
    pub fn with_ldap(self, urls: &str) -> Self {
        self.with_login()
            .flag("--ldap-urls", urls)
            .flag("--ldap-base-dn", BASE_DN)
            .flag("--ldap-bind-dn", BIND_DN)
            .flag("--ldap-bind-password", BIND_PASSWORD)
    }
}
