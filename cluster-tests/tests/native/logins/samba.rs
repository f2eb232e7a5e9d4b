//! Samba as the domain controller of `example.org`, on loopback. Its ports are fixed, so it needs root.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use cluster_tests::authority::Authority;
use cluster_tests::identity_providers::{BASE_DN, ServerProcess, installed, output_of};
use cluster_tests::ports::Block;
use cluster_tests::wait::try_eventually;

use super::steps::PATIENCE;

const ADMIN_PASSWORD: &str = "Password-of-the-domain-1";

/// The value of `unicodePwd` in LDIF.
pub(super) fn unicode_password(password: &str) -> String {
    let bytes: Vec<_> = format!("\"{password}\"")
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    format!("unicodePwd:: {}", STANDARD.encode(bytes))
}

pub(super) struct Samba {
    _process: ServerProcess,
    /// The CA of its certificate. Its directory also has the data.
    pub(super) authority: Authority,
    pub(super) url: String,
    /// The tools of OpenLDAP.
    tools: PathBuf,
    _block: Block,
}

impl Samba {
    /// Sets up a domain in which five wrong passwords lock an account.
    pub(super) async fn start() -> Result<Self> {
        let (with_samba, tools) = (installed("samba").await?, installed("slapd").await?);
        let (block, authority) = (Block::claim(1), Authority::new()?);
        let (ip, dir) = (block.ip(0), authority.dir().display().to_string());
        let identity = authority.issue("dc1", &[ip])?;
        let key = format!("{dir}/samba.key"); // Samba wants it to be private.
        let mut provision = Command::new("sh");
        provision.args([
            "-c",
            r#"install -m 600 "$1" "$2" && shift 2 && exec "$@""#,
            "sh",
            &identity.key,
            &key,
        ]);
        provision.arg(&with_samba).args(
            "samba-tool domain provision --configfile=/dev/null --realm=EXAMPLE.ORG --domain=EXAMPLE --server-role=dc \
             --dns-backend=NONE --host-name=dc1 --host-ip=127.0.0.1"
                .split(' '),
        );
        provision.args(["--targetdir", &dir, "--adminpass", ADMIN_PASSWORD]);
        let options = [
            format!("interfaces={ip}/8"),
            "bind interfaces only=yes".into(),
            "vfs objects=dfs_samba4 acl_xattr xattr_tdb".into(),
            format!("posix:eadb={dir}/eadb.tdb"),
            format!("pid directory={dir}"),
            format!("ncalrpc dir={dir}/ncalrpc"),
            format!("log file={dir}/log"),
            format!("tls keyfile={key}"),
            format!("tls certfile={}", identity.certificate),
            format!("tls cafile={}", authority.file()),
        ];
        let options = options.map(|option| format!("--option={option}"));
        provision.args(&options);
        output_of(provision).await?;

        let mut server = Command::new(&with_samba);
        server.args([
            "samba",
            "--foreground",
            "--no-process-group",
            "--debug-stdout",
            "--model=single",
        ]);
        server.args([
            "--configfile",
            &format!("{dir}/etc/smb.conf"),
            "--option=server services=ldap",
        ]);
        let samba = Samba {
            _process: ServerProcess::start(server.args(&options), "samba version").await?,
            url: format!("ldaps://{ip}"),
            authority,
            tools,
            _block: block,
        };
        try_eventually(PATIENCE, || async {
            Ok(tokio::net::TcpStream::connect((ip, 636)).await?)
        })
        .await?;
        let policy =
            "replace: pwdProperties\npwdProperties: 0\n-\nreplace: lockoutThreshold\nlockoutThreshold: 5";
        samba
            .change(&format!("dn: {BASE_DN}\nchangetype: modify\n{policy}\n"))
            .await?;
        Ok(samba)
    }

    async fn run(&self, tool: &str, arguments: &[&str]) -> Result<String> {
        let mut command = Command::new(self.tools.join(tool));
        command
            .args([
                "-x",
                "-H",
                &self.url,
                "-D",
                "Administrator@example.org",
                "-w",
                ADMIN_PASSWORD,
            ])
            .args(arguments)
            .env("LDAPTLS_CACERT", self.authority.file())
            .current_dir(self.authority.dir());
        output_of(command).await
    }

    /// Applies LDIF. Records without a `changetype` are added.
    pub(super) async fn change(&self, ldif: &str) -> Result<()> {
        fs::write(self.authority.dir().join("change.ldif"), ldif)?;
        self.run("ldapmodify", &["-a", "-f", "change.ldif"])
            .await
            .map(drop)
    }

    /// Checks how many wrong passwords the domain has counted for an entry.
    pub(super) async fn has_counted(&self, dn: &str, wanted: usize) -> Result<()> {
        let found = self
            .run("ldapsearch", &["-b", dn, "-s", "base", "badPwdCount"])
            .await?;
        ensure!(
            found.contains(&format!("badPwdCount: {wanted}\n")),
            "want {wanted}: {found}"
        );
        Ok(())
    }
}
