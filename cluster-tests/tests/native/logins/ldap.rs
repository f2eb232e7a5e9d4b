//! Users and groups of OpenLDAP.

use anyhow::{Context, Result, ensure};
use cluster_tests::identity_providers::{BASE_DN, BIND_PASSWORD, Slapd, group, group_dn, user, user_dn};
use cluster_tests::users::password_of;
use cluster_tests::{Cluster, Instance, Service};
use serde_json::json;

use super::steps::{check_fails, documented, logs_in_as, shell_at, stands_for, start};
use crate::api::Api;

#[tokio::test]
async fn groups_give_roles_with_the_documented_settings() -> Result<()> {
    let slapd = Slapd::start("").await?;
    let password = format!("{}/password", slapd.authority.dir().display());
    std::fs::write(&password, format!("\u{feff}{BIND_PASSWORD}\r\n"))?;
    let (url, authority) = (slapd.url("ldaps"), slapd.authority.file());
    let own = [
        ("ldap_urls", url.as_str()),
        ("ldap_authority", &authority),
        ("ldap_bind_password_file", &password),
    ];
    let (cluster, admin) = start(documented(2, "ou=people", &own)?).await?;
    let (first, second, shop) = (cluster.node(0), cluster.node(1), group_dn("shop"));

    let token = first.http().token_of("ann").await?;
    let register = async || {
        first
            .http()
            .with_token(&token)
            .register(&Service::new("orders"), &Instance::at("127.0.0.1", 1))
            .await
    };
    register().await?.with_status(403)?;
    check_fails(&admin, "ann", "roles", "rollcall groups add").await?;
    admin.ok("rollcall rights add shop 'public:*:*' rw").await?;
    admin
        .fails("rollcall groups add ldap shop shop", 1, "a whole DN")
        .await?;
    admin
        .ok(&format!("rollcall groups add oidc {shop} ROLE_ADMIN"))
        .await?;
    admin
        .ok("rollcall groups add ldap 'CN=Shop, OU=Groups, DC=example, DC=org' shop")
        .await?;
    register().await?.ok()?;
    admin.ok("rollcall roles add LDAP_ann ROLE_VIEWER").await?;
    stands_for(second, &token, "LDAP_ann ROLE_VIEWER shop").await?;

    let ann = shell_at(first)?;
    ann.ok("echo password-of-ann | rollcall login --user ann --password-file -")
        .await?;
    ann.shows("rollcall whoami", &["LDAP_ann (ROLE_VIEWER, shop)"])
        .await?;
    let issued = Api::anonymous(first)
        .post(
            "session/token",
            json!({"username": "ann", "password": password_of("ann")}),
        )
        .await?;
    ensure!(issued["token"].is_string() && issued["refreshToken"].is_null());
    for command in [
        "users",
        "who-can write public:G:naming/orders",
        "audit",
        "login check ann --password-file <(echo password-of-ann)",
    ] {
        admin
            .shows(
                &format!("rollcall {command}"),
                &["LDAP_ann", "ldap", "ROLE_VIEWER", &format!("shop (group {shop})")],
            )
            .await?;
    }
    let shown = admin.ok("rollcall audit").await?
        + &first.log()
        + &Api::of(first).get("node/settings").await?.to_string();
    ensure!(!shown.contains(BIND_PASSWORD) && !shown.contains("password-of-ann"));

    slapd.change(&format!("dn: {shop}\nchangetype: delete\n")).await?;
    second.http().token_of("ann").await?;
    stands_for(first, &token, "LDAP_ann ROLE_VIEWER").await?;
    // The first node still remembers the password, with the former groups.
    stands_for(
        first,
        &first.http().token_of("ann").await?,
        "LDAP_ann ROLE_VIEWER",
    )
    .await?;

    second.kill();
    first.restart();
    first.ready().await;
    first
        .http()
        .token_of("ann")
        .await
        .context("a known user needs no quorum")?;
    first
        .http()
        .log_in("bob", &password_of("bob"))
        .await?
        .with_status(503)
        .map(drop)
}

#[tokio::test]
async fn all_bad_logins_look_the_same() -> Result<()> {
    let entries = [
        user("left", "pwdAccountLockedTime: 000001010000Z"),
        user("twin", ""),
        user("twin2", "uid: twin"),
        user("nacos", "").replace("password-of-nacos", "other"),
        user("carl", "uid: charles"),
    ];
    let slapd = Slapd::start(&entries.concat()).await?;
    ensure!(
        slapd
            .run("ldapwhoami", &["-D", &user_dn("ann"), "-w", ""])
            .await?
            .contains("anonymous")
    );
    let (cluster, admin) = start(Cluster::builder(1).with_ldap(&slapd.url("ldap"))).await?;
    let http = cluster.node(0).http();
    http.token_of("ann").await?;
    let by_alias = http.log_in("charles", "password-of-carl").await?.json()?;
    stands_for(
        cluster.node(0),
        by_alias["accessToken"].as_str().context("no token")?,
        "LDAP_carl",
    )
    .await?;
    admin.ok("rollcall users lock LDAP_carl").await?;
    for (name, password) in [
        ("ann", "wrong"),
        ("ann", ""),
        ("ann", "\0"),
        ("nobody", "wrong"),
        ("left", "password-of-left"),
        ("carl", "password-of-carl"),
        ("charles", "password-of-carl"),
        ("twin", "password-of-twin"),
        ("twin2", "password-of-twin2"),
        ("an*", "password-of-ann"),
        ("ann)(uid=*", "password-of-ann"),
        ("\\61nn", "password-of-ann"),
        ("ａnn", "password-of-ann"),
        ("LDAP_ann", "nacos"),
        ("nacos", "other"),
    ] {
        let reply = http.log_in(name, password).await?;
        ensure!(
            (reply.status, reply.text.as_str()) == (403, "user not found!"),
            "{name}, {password:?}: {reply:?}"
        );
    }
    let log = slapd.process.log();
    ensure!(
        log.contains(r"(uid=an\2A)") && !log.contains("(uid=nacos)"),
        "{log}"
    );
    check_fails(&admin, "twin", "search", "have the name twin").await?;
    check_fails(&admin, "twin2", "alias", "have the name twin").await?;
    check_fails(&admin, "nobody", "search", "no entry below").await?;
    check_fails(
        &admin,
        "ann --password-file <(echo wrong)",
        "password",
        "invalidCredentials",
    )
    .await?;
    check_fails(&admin, "carl", "user", "is locked").await?;
    check_fails(&admin, "nacos", "user", "never tried").await
}

#[tokio::test]
async fn spellings_of_a_name_are_one_user_with_one_count_of_wrong_passwords() -> Result<()> {
    let slapd = Slapd::start(&user("Christopher", "")).await?;
    let (cluster, admin) = start(Cluster::builder(1).with_ldap(&slapd.url("ldap"))).await?;
    admin
        .ok("rollcall users add LDAP_Christopher --roles ROLE_VIEWER")
        .await?;
    let http = cluster.node(0).http();
    let issued = http
        .log_in(" cHRISTOPHER ", &password_of("Christopher"))
        .await?
        .json()?;
    stands_for(
        cluster.node(0),
        issued["accessToken"].as_str().context("no token")?,
        "LDAP_Christopher ROLE_VIEWER",
    )
    .await?;
    for _ in 0..10 {
        http.log_in("christopher", "an old one").await?.with_status(403)?;
    }
    for n in 0..11 {
        let name = "CHRISTOPHER"[..n].to_owned() + &"christopher"[n..];
        if http.log_in(&name, &name).await?.status == 429 {
            return Ok(());
        }
    }
    anyhow::bail!("no guess was delayed")
}

#[tokio::test]
async fn nested_groups_count_to_a_depth_and_referrals_are_not_followed() -> Result<()> {
    let elsewhere = std::net::TcpListener::bind("127.0.0.1:0")?;
    elsewhere.set_nonblocking(true)?;
    let (name, address) = ("李 (a*)", elsewhere.local_addr()?);
    let mut entries = user(name, "") + &group("g1", &[user_dn(name), group_dn("g3")]);
    entries.extend((2..=9).map(|n| group(&format!("g{n}"), &[group_dn(&format!("g{}", n - 1))])));
    entries += &format!(
        "dn: ou=far,{BASE_DN}\nobjectClass: referral\nobjectClass: extensibleObject\nref: ldap://{address}/ou=far\n\n"
    );
    let slapd = Slapd::start(&entries).await?;
    for (filter, n_levels) in [("(member={dn})", 8), ("none", 1)] {
        let nodes = Cluster::builder(1)
            .with_ldap(&slapd.url("ldap"))
            .flag("--ldap-group-filter", filter);
        let (cluster, _) = start(nodes).await?;
        cluster.node(0).http().token_of(name).await?;
        let users = Api::of(cluster.node(0)).all("users").await?;
        let groups: Vec<_> = (1..=n_levels).map(|n| group_dn(&format!("g{n}"))).collect();
        ensure!(
            users[0]["name"] == "LDAP_李%20(a*)" && users[0]["groups"] == json!(groups),
            "{users:?}"
        );
    }
    ensure!(elsewhere.accept().is_err());
    Ok(())
}

#[tokio::test]
async fn a_backup_has_the_groups_and_their_roles() -> Result<()> {
    let slapd = Slapd::start("").await?;
    let (cluster, admin) = start(Cluster::builder(1).with_ldap(&slapd.url("ldap"))).await?;
    let (node, mapping) = (cluster.node(0), format!("ldap {} ROLE_VIEWER", group_dn("shop")));
    admin.ok(&format!("rollcall groups add {mapping}")).await?;
    let token = node.http().token_of("ann").await?;
    admin.shows("rollcall backup saved", &[]).await?;
    admin.ok(&format!("rollcall groups remove {mapping}")).await?;
    stands_for(node, &token, "LDAP_ann").await?;
    admin
        .run("rollcall users remove LDAP_ann")
        .await?
        .noted("restart")?;
    stands_for(node, &token, "").await?;

    let (_other, other_admin) = start(Cluster::builder(1).with_login()).await?;
    let restore = format!(
        "rollcall restore {}/saved && rollcall groups",
        admin.home().display()
    );
    other_admin
        .shows(&restore, &[&format!("{mapping} LDAP_ann")])
        .await
}

#[tokio::test]
async fn a_new_entry_with_an_old_name_is_refused_until_the_name_is_made_the_id() -> Result<()> {
    let slapd = Slapd::start("").await?;
    let nodes = Cluster::builder(2).with_ldap(&slapd.url("ldap"));
    let (cluster, admin) = start(nodes.node_flag(1, "--ldap-id-attribute", "uid")).await?;
    logs_in_as(cluster.node(0), ("bob", &password_of("bob")), "LDAP_bob").await?;
    admin.ok("rollcall roles add LDAP_bob ROLE_VIEWER").await?;
    let again = user("bob", "").replace(&password_of("bob"), "new");
    slapd
        .change(&format!("dn: {}\nchangetype: delete\n\n{again}", user_dn("bob")))
        .await?;
    logs_in_as(cluster.node(0), ("bob", "new"), "").await?;
    logs_in_as(cluster.node(1), ("bob", "new"), "LDAP_bob ROLE_VIEWER").await
}

#[tokio::test]
async fn a_wrong_password_is_sent_once_until_the_policy_notes_a_new_one() -> Result<()> {
    let slapd = Slapd::start(&user("carl", "uid: c2\nuid: c3")).await?;
    let policy =
        format!("dn: cn=policy,{BASE_DN}\nchangetype: modify\nadd: pwdMaxFailure\npwdMaxFailure: 3\n");
    slapd.change(&policy).await?;
    let (cluster, _) = start(Cluster::builder(1).with_ldap(&slapd.url("ldap"))).await?;
    let dn = user_dn("carl");
    for name in ["carl", "c2"] {
        logs_in_as(cluster.node(0), (name, "early"), "").await?;
    }
    ensure!(
        slapd
            .process
            .log()
            .matches(&format!("BIND dn=\"{dn}\" method"))
            .count()
            == 1
    );
    slapd
        .change(&format!(
            "dn: {dn}\nchangetype: modify\nreplace: userPassword\nuserPassword: early\n"
        ))
        .await?;
    logs_in_as(cluster.node(0), ("c3", "early"), "LDAP_c2").await
}

#[tokio::test]
async fn an_id_attribute_must_name_one_entry() -> Result<()> {
    let slapd = Slapd::start(
        &[
            user("carl", "employeeNumber: x0"),
            user("dora", "employeeNumber: *"),
        ]
        .concat(),
    )
    .await?;
    let nodes = Cluster::builder(1)
        .with_ldap(&slapd.url("ldap"))
        .flag("--ldap-id-attribute", "employeeNumber");
    let (cluster, admin) = start(nodes.flag("--ldap-user-filter", "(sn=s)")).await?;
    let log_in = async |name: &str, wanted: &str| {
        logs_in_as(cluster.node(0), (name, &password_of(name)), wanted).await
    };
    let modify = async |name: &str, change: &str| {
        slapd
            .change(&format!("dn: {}\nchangetype: modify\n{change}\n", user_dn(name)))
            .await
    };
    log_in("carl", "LDAP_carl").await?;
    log_in("dora", "LDAP_dora").await?;
    admin.ok("rollcall roles add LDAP_carl ROLE_ADMIN").await?;

    modify("bob", "add: employeeNumber\nemployeeNumber: X0").await?;
    log_in("bob", "").await?;
    check_fails(&admin, "bob", "id", &user_dn("carl")).await?;
    check_fails(&admin, "carl", "id", "the same employeeNumber").await?;
    // An account that may no longer log in leaves its roles to nobody.
    modify("carl", "replace: sn\nsn: disabled").await?;
    check_fails(&admin, "bob", "id", &user_dn("carl")).await?;

    modify("dora", "delete: employeeNumber").await?;
    check_fails(&admin, "dora", "user", "shows no employeeNumber").await
}
