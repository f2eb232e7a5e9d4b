//! The settings of Nacos for LDAP and OIDC, and settings with which no login could work.

use anyhow::{Result, ensure};
use cluster_tests::Cluster;
use cluster_tests::identity_providers::{BASE_DN, BIND_PASSWORD, Slapd, user};
use serde_json::json;

use super::fake_provider::FakeProvider;
use super::steps::{stands_for, start};
use crate::cli::shell::Shell;

#[cfg(feature = "all")]
#[tokio::test]
async fn the_properties_of_nacos_let_users_log_in() -> Result<()> {
    let (slapd, provider) = (
        Slapd::start(&user("Carl", "")).await?,
        FakeProvider::start().await?,
    );
    for kind in ["ldap", "oidc"] {
        let (home, url, issuer) = (tempfile::tempdir()?, slapd.url("ldap"), &provider.issuer);
        let properties = format!(
            "nacos.standalone=true\nnacos.core.auth.system.type={kind}\n\
             nacos.core.auth.ldap.url={url}\nnacos.core.auth.ldap.basedc={BASE_DN}\n\
             nacos.core.auth.ldap.userDn=cn=rollcall,${{nacos.core.auth.ldap.basedc}}\n\
             nacos.core.auth.ldap.userdn=cn={{0}},{BASE_DN}\nnacos.core.auth.ldap.case.sensitive=false\n\
             nacos.plugin.auth.ldap.password={BIND_PASSWORD}\nnacos.core.auth.ldap.password=old\n\
             nacos.core.auth.plugin.oidc.issuer-uri={issuer}/\nnacos.plugin.auth.oidc.client-id=rollcall\n"
        );
        std::fs::create_dir(home.path().join("conf"))?;
        std::fs::write(home.path().join("conf/application.properties"), properties)?;
        let nodes = Cluster::builder(1)
            .with_login()
            .flag("--nacos-home", &home.path().to_string_lossy());
        let (cluster, _) = start(nodes.flag("--data-dir", "data")).await?;
        let node = cluster.node(0);
        let bearer = provider.token(&json!({"resource_access": {"rollcall": {"roles": ["nacos-admin"]}}}))?;
        if kind == "ldap" {
            stands_for(node, &node.http().token_of("Carl").await?, "LDAP_carl").await?;
            stands_for(node, &bearer, "").await?;
        } else {
            stands_for(node, &bearer, "OIDC_ann ROLE_ADMIN").await?;
            node.http()
                .log_in("Carl", "password-of-Carl")
                .await?
                .with_status(403)?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn variables_of_the_image_count_and_their_secrets_are_hidden() -> Result<()> {
    let shell = Shell::new()?
        .with("MODE", "standalone")
        .with("NACOS_AUTH_ENABLE", "true")
        .with("NACOS_AUTH_SYSTEM_TYPE", "ldap");
    for (variables, shown) in [
        (
            "NACOS_CORE_AUTH_LDAP_BASEDC=dc=a NACOS_CORE_AUTH_LDAP_USERDN=cn=a NACOS_CORE_AUTH_LDAP_PASSWORD=sesame \
             NACOS_PLUGIN_AUTH_LDAP_FILTER_PREFIX=mail NACOS_CORE_AUTH_LDAP_TIMEOUT=1500",
            ["cn=a", "mail", "1500ms"],
        ),
        (
            "NACOS_PLUGIN_AUTH_TYPE=oidc NACOS_PLUGIN_AUTH_OIDC_ISSUER_URI=http://127.0.0.1/a NACOS_PLUGIN_AUTH_OIDC_CLIENTID=c \
             NACOS_CORE_AUTH_PLUGIN_OIDC_CLIENT_SECRET=sesame NACOS_PLUGIN_AUTH_OIDC_JWKS_CACHE_TTL_SECONDS=77",
            ["http://127.0.0.1/a", "resource_access.c.roles", "77s"],
        ),
    ] {
        let printed = shell
            .run(&format!("{variables} rollcall settings --nacos-home . 2>&1"))
            .await?;
        let has_all = shown.iter().all(|text| printed.output.contains(text));
        ensure!(
            printed.code == 0 && has_all && !printed.output.contains("sesame"),
            "{printed:?}"
        );
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn settings_that_cannot_work_are_refused_with_their_rule() -> Result<()> {
    let ldap = |flags| format!("rollcall settings --ldap-urls ldap://127.0.0.1 --ldap-base-dn dc=a {flags}");
    let nacos = |rest| {
        format!("NACOS_AUTH_SYSTEM_TYPE=oidc NACOS_PLUGIN_AUTH_OIDC_{rest} rollcall settings --nacos-home .")
    };
    let shell = Shell::new()?.with("MODE", "standalone");
    for (line, rule) in [
        (ldap("--ldap-bind-dn cn=a"), "needs ldap_bind_password"),
        (ldap("--ldap-user-filter '(a=b'"), "no LDAP filter"),
        (ldap("--ldap-group-filter '(cn=*)'"), "{dn} or {name}"),
        (ldap("--ldap-authority missing.pem"), "missing.pem"),
        (ldap("--oidc-client-id a"), "needs oidc_issuer"),
        (
            "NACOS_AUTH_SYSTEM_TYPE=ldap NACOS_CORE_AUTH_LDAP_USERDN=cn={0},dc=a NACOS_CORE_AUTH_LDAP_BASEDC= \
             rollcall settings --nacos-home ."
                .into(),
            "basedc, userDn and password",
        ),
        (nacos("STRICT_AUDIENCE_VALIDATION=false"), "always checked"),
        (nacos("TOKEN_VALIDATION_METHOD=introspection"), "want jwt"),
        (
            nacos("AUTHORIZATION_ENDPOINT=http://127.0.0.1"),
            "give roles to groups",
        ),
    ] {
        shell.fails(&line, 64, rule).await?;
    }
    Ok(())
}
