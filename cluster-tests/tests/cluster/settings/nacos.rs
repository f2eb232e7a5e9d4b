//! The settings of a Nacos server.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;

use anyhow::{Context, Result, ensure};
use cluster_tests::Cluster;
use cluster_tests::command_line::{Printed, TOKEN, rollcall};

use crate::settings::{Dir, NONE, Variables, refused, saved_forms, value};

const PROPERTIES: &str = "conf/application.properties";
/// On loopback, so that a node needs no decision about logins.
const SETTINGS: [&str; 5] = ["settings", "--nacos-home", ".", "--bind", "127.0.0.1"];
const ON: &str = "nacos.core.auth.enabled=true\n";
const OFF: &str = "nacos.core.auth.enabled=false\n";

pub(crate) fn home(properties: impl AsRef<[u8]>) -> Result<Dir> {
    Dir::new()?.with(PROPERTIES, properties)
}

/// The settings of a single node, unless `variables` have another mode.
pub(crate) async fn settings(home: &Dir, variables: Variables<'_>) -> Result<Printed> {
    home.run(&SETTINGS, &[&[("MODE", "standalone")], variables].concat())
        .await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn each_spelling_of_a_variable_asks_for_a_login_against_the_file() -> Result<()> {
    let file = format!("{OFF}nacos.core.auth.admin.enabled=false\nnacos.core.auth.console.enabled=false\n");
    let home = home(file)?.with("options", format!("# logins\n-D{ON}"))?;
    for (key, variable) in [
        ("auth", ("NACOS_AUTH_ENABLE", "true")),
        ("auth", ("NACOS_AUTH_ENABLE", "Yes\r")),
        ("auth", ("NACOS_CORE_AUTH_ENABLED", "1")),
        ("auth", ("nacos_core_auth_enabled", "on")),
        (
            "auth",
            ("JAVA_OPT", "-Dproxy=http://a:1 -Dnacos.core.auth.enabled=true"),
        ),
        ("auth", ("JDK_JAVA_OPTIONS", "@options")),
        (
            "auth",
            (
                "SPRING_APPLICATION_JSON",
                r#"{"nacos":{"core.auth":{"enabled":true}}}"#,
            ),
        ),
        ("auth_admin_api", ("NACOS_AUTH_ADMIN_ENABLE", "true")),
        ("auth_admin_api", ("NACOS_CORE_AUTH_ADMIN_ENABLED", "true")),
        ("auth_console_api", ("NACOS_AUTH_CONSOLE_ENABLE", "true")),
    ] {
        ensure!(
            value(&settings(&home, &[variable]).await?, key)? == "true",
            "{variable:?}"
        );
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_login_is_off_only_where_every_image_would_have_it_off() -> Result<()> {
    let (on, off) = (("NACOS_AUTH_ENABLE", "true"), ("NACOS_AUTH_ENABLE", "false"));
    let option = "-Dnacos.core.auth.enabled=false";
    let cases: [(&str, Variables<'_>, &str); 6] = [
        (ON, &[off], "false"),
        (&format!("{ON}{OFF}"), NONE, "false"),
        (&format!("{OFF}{ON}"), NONE, "true"),
        ("", &[on, ("JAVA_OPT", option)], "true"),
        ("", &[on, ("NACOS_CORE_AUTH_ENABLED", "false")], "true"),
        (ON, &[("JAVA_OPT_EXT", option)], "true"),
    ];
    for (file, variables, expected) in cases {
        let printed = settings(&home(file)?, variables).await?;
        ensure!(value(&printed, "auth")? == expected, "{file:?}, {variables:?}");
    }
    let two_files = home(ON)?.with("init.d/custom.properties", OFF)?;
    ensure!(value(&settings(&two_files, NONE).await?, "auth")? == "true");
    Ok(())
}

#[tokio::test]
async fn each_file_that_spring_reads_asks_for_a_login() -> Result<()> {
    for (line, name, text) in [
        (
            "",
            "conf/application.yml",
            "nacos:\n  core.auth:\n    enabled: true\n",
        ),
        (
            "spring.profiles.active=a,prod",
            "conf/application-prod.properties",
            ON,
        ),
        (
            "spring.config.import=optional:file:./more.properties",
            "more.properties",
            ON,
        ),
        (
            "spring.config.additional-location=file:more/",
            "more/application.properties",
            ON,
        ),
    ] {
        let home = home(line)?
            .with(name, text)?
            .with("conf/custom.yml", "# empty\n")?;
        ensure!(value(&settings(&home, NONE).await?, "auth")? == "true", "{name}");
    }
    refused(
        &settings(&home("spring.config.import=gone.properties")?, NONE).await?,
        "gone.properties",
    )
}

#[tokio::test]
async fn only_the_variables_of_placeholders_lose_against_the_file() -> Result<()> {
    let home = home("server.port=8850\nnacos.standalone=false\nnacos.server.ip=10.0.0.1\n")?;
    for (key, variable, expected) in [
        ("port", ("NACOS_APPLICATION_PORT", "8860"), "8850"),
        ("port", ("SERVER_PORT", "8860"), "8860"),
        ("advertise", ("NACOS_SERVER_IP", "10.0.0.2"), "10.0.0.2"),
        ("context_path", ("SERVER_SERVLET_CONTEXT_PATH", "/a"), "/a"),
    ] {
        ensure!(
            value(&settings(&home, &[variable]).await?, key)? == expected,
            "{variable:?}"
        );
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn properties_ask_for_a_login_however_they_are_saved() -> Result<()> {
    let mut forms = saved_forms(&format!("# logins\n{ON}"));
    // Comments in ISO-8859-1 and in GBK, and a value without an effect.
    forms.push([b"# \xe4\n#\xd6\xd0\x95\x5c\ndb.password=\xe4\n", ON.as_bytes()].concat());
    forms.push(format!("a=1\n\u{feff}{ON}").into_bytes());
    for form in forms {
        ensure!(
            value(&settings(&home(&form)?, NONE).await?, "auth")? == "true",
            "{form:?}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_placeholder_is_filled_as_spring_does() -> Result<()> {
    for (line, variable) in [
        (
            "nacos.core.auth.enabled=${my.logins:false}",
            ("MY_LOGINS", "true"),
        ),
        ("nacos.core.auth.enabled=${A:${B}}", ("A", "true")),
        (
            "nacos.core.auth.enabled=${NACOS_AUTH_ENABLE}",
            ("NACOS_AUTH_ENABLE", "true"),
        ),
        (
            "nacos.core.auth.default.token.secret.key=${NACOS_AUTH_TOKEN}",
            ("NACOS_AUTH_ENABLE", "true"),
        ),
    ] {
        ensure!(
            value(&settings(&home(line)?, &[variable]).await?, "auth")? == "true",
            "{line}"
        );
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_property_that_cannot_be_read_is_no_absent_one() -> Result<()> {
    let mixed: Vec<u8> = b"a=1\n"
        .iter()
        .copied()
        .chain(ON.encode_utf16().flat_map(u16::to_le_bytes))
        .collect();
    let cases: [(&[u8], &str); 9] = [
        (
            b"nacos.core.auth.enabled=${LOGINS}",
            "needs LOGINS, which has no value",
        ),
        (b"nacos.core.auth.enabled=true # please", "neither true nor false"),
        (
            b"nacos.remote.server.rpc.tls.enableTls=ture",
            "neither true nor false",
        ),
        (
            b"nacos.remote.peer.rpc.tls.enableTls=${TLS}",
            "neither true nor false",
        ),
        (b"server.address=${ADDRESS}", "needs ADDRESS"),
        (b"server.port=http", "no whole number"),
        (
            b"nacos.core.auth.default.token.expire.seconds=5000m",
            "no whole number",
        ),
        (b"server.servlet.contextPath=/\xe4", "is not UTF-8"),
        (&mixed, "line 2 has a zero byte"),
    ];
    for (file, error) in cases {
        refused(&settings(&home(file)?, NONE).await?, error)?;
    }
    refused(
        &settings(&home("")?, &[("SPRING_APPLICATION_JSON", "{")]).await?,
        "is no JSON",
    )
}

#[tokio::test]
async fn a_mount_that_went_wrong_is_no_absent_file() -> Result<()> {
    for name in [PROPERTIES, "conf/cluster.conf", "init.d"] {
        let home = Dir::new()?.with("conf/other", "")?;
        std::os::unix::fs::symlink("gone", home.path().join(name))?;
        refused(&settings(&home, NONE).await?, "leads nowhere").context(name)?;
    }
    refused(
        &settings(&Dir::new()?.with("data", "")?, NONE).await?,
        "cannot read the directory",
    )
}

#[tokio::test]
async fn a_variable_that_is_not_utf_8_is_no_absent_one() -> Result<()> {
    let home = &home("")?;
    let with = |name: &'static str, bytes: &'static [u8]| async move {
        let variables = [
            ("MODE", OsStr::new("standalone")),
            (name, OsStr::from_bytes(bytes)),
        ];
        home.run(&SETTINGS, &variables).await
    };
    for name in [
        "NACOS_AUTH_ENABLE",
        "NACOS_AUTH_IDENTITY_VALUE",
        "ROLLCALL_AUTH",
        "ROLLCALL_CONFIG",
    ] {
        refused(&with(name, b"true\xa0").await?, &format!("{name}): is not UTF-8"))?;
    }
    ensure!(
        value(
            &with("JAVA_OPT", b"-Dname=\xe4 -Dnacos.core.auth.enabled=true").await?,
            "auth"
        )? == "true"
    );
    ensure!(value(&with("OTHER", b"\xe4").await?, "port")? == "8848");
    Ok(())
}

#[tokio::test]
async fn the_user_agent_bypass_stops_only_a_node_with_logins() -> Result<()> {
    let home = home(format!("{OFF}nacos.core.auth.enable.userAgentAuthWhite=true\n"))?;
    let list = settings(&home, NONE).await?.ok()?;
    ensure!(
        list.contains("userAgentAuthWhite has no effect while logins are off"),
        "{list}"
    );
    refused(
        &settings(&home, &[("NACOS_AUTH_ENABLE", "true")]).await?,
        "Set it to false",
    )
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn only_a_database_that_nacos_would_use_is_awaited() -> Result<()> {
    let home = home(
        "spring.sql.init.platform=${SPRING_DATASOURCE_PLATFORM:}\n\
         spring.datasource.platform=${SPRING_DATASOURCE_PLATFORM:\"\"}\n\
         db.url.0=jdbc:mysql://${MYSQL_SERVICE_HOST}:3306/${MYSQL_SERVICE_DB_NAME:nacos}\n",
    )?;
    let (cluster, members, host) = (
        ("MODE", "cluster"),
        ("NACOS_SERVERS", "127.0.0.1"),
        ("MYSQL_SERVICE_HOST", "db"),
    );
    let cases: [(Variables<'_>, bool); 6] = [
        (NONE, false),
        (&[host], false),
        (&[host, ("SPRING_DATASOURCE_PLATFORM", "mysql")], true),
        (&[cluster, members], false),
        (&[cluster, members, host], true),
        (&[cluster, members, host, ("EMBEDDED_STORAGE", "embedded")], false),
    ];
    for (variables, expected) in cases {
        let printed = settings(&home, variables).await?;
        let warns = printed.error.contains("data/rollcall holds the only copy");
        ensure!(warns == expected, "{variables:?}: {}", printed.error);
        let awaits = value(&printed, "awaits_import")? == "true";
        ensure!(awaits == expected, "{variables:?}");
    }
    Ok(())
}

#[tokio::test]
async fn the_log_and_an_import_warn_that_no_database_has_the_data() -> Result<()> {
    let home = home("spring.sql.init.platform=mysql\n")?;
    let builder = Cluster::builder(1).flag("--nacos-home", &home.path().to_string_lossy());
    // The temporary directory may be no lasting one.
    let builder = builder.flag("--data-dir", &home.path().join("data/rollcall").to_string_lossy());
    let cluster = builder.flag("--operator-token-file", TOKEN).start().await;
    let node = cluster.node(0);
    let is_warning = |line: &str| line.contains("WARN") && line.contains("data/rollcall holds the only copy");
    ensure!(node.log().lines().any(is_warning), "{}", node.log());
    let dump = "INSERT INTO config_info (data_id, group_id, content) VALUES ('a', 'g', 'text');\n";
    std::fs::write(node.dir().join("nacos.sql"), dump)?;
    let imported = rollcall(node, &["config", "import", "nacos.sql"]).await?;
    ensure!(
        imported.code == 0 && imported.error.matches("holds the only copy").count() == 1,
        "{imported:?}"
    );
    Ok(())
}

#[tokio::test]
async fn a_token_key_that_nacos_takes_signs_tokens() -> Result<()> {
    let key = "q0Zr7mV3yPp1Xn8cW5tLd2HsK9bAeF4uGj6RiTo1NxEaZbYd";
    for key in [&key[..45], &key[..46], &key[..47], &format!("\"{key}\"")] {
        let list = settings(&home("")?, &[("NACOS_AUTH_TOKEN", key)]).await?.ok()?;
        ensure!(list.contains("# token_keys is set"), "{key}");
    }
    Ok(())
}
