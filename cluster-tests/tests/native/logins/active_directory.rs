//! The example of the manual for Active Directory, with Samba as the domain controller.

use anyhow::{Result, ensure};
use cluster_tests::ClusterBuilder;
use cluster_tests::identity_providers::{BASE_DN, BIND_PASSWORD, group_dn, user_dn};
use cluster_tests::users::password_of;
use cluster_tests::wait::try_eventually;
use futures_util::future::try_join_all;

use super::samba::{Samba, unicode_password};
use super::steps::{PATIENCE, check_fails, documented, logs_in_as, start};

fn user(name: &str, password: &str) -> String {
    format!(
        "dn: {}\nobjectClass: user\nsAMAccountName: {name}\nuserPrincipalName: {name}@example.org\n\
         userAccountControl: 512\n{}\n\n",
        user_dn(name),
        unicode_password(password)
    )
}

fn group(name: &str, members: &[String]) -> String {
    format!(
        "dn: {}\nobjectClass: group\nmember: {}\n\n",
        group_dn(name),
        members.join("\nmember: ")
    )
}

fn replaced(name: &str, line: &str) -> String {
    let attribute = line.split(':').next().unwrap_or_default();
    format!(
        "dn: {}\nchangetype: modify\nreplace: {attribute}\n{line}\n\n",
        user_dn(name)
    )
}

async fn domain_with(names: &[&str]) -> Result<Samba> {
    let samba = Samba::start().await?;
    let units = ["people", "groups"]
        .map(|name| format!("dn: ou={name},{BASE_DN}\nobjectClass: organizationalUnit\n\n"));
    let users: String = names.iter().map(|name| user(name, &password_of(name))).collect();
    samba
        .change(&(units.concat() + &user("rollcall", BIND_PASSWORD) + &users))
        .await?;
    Ok(samba)
}

fn nodes(samba: &Samba, n_nodes: usize, bind_password: &str) -> Result<ClusterBuilder> {
    let file = format!("{}/{bind_password}", samba.authority.dir().display());
    std::fs::write(&file, bind_password)?;
    let own = [
        ("ldap_urls", samba.url.as_str()),
        ("ldap_authority", &samba.authority.file()),
        ("ldap_bind_password_file", &file),
    ];
    documented(n_nodes, "sAMAccountName", &own)
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn names_ids_and_nested_groups_count_in_a_domain_with_500_groups() -> Result<()> {
    let others: Vec<_> = (0..30).map(|n| format!("other{n}")).collect();
    let samba = domain_with(&["ann", "carl", "fay", "eve"]).await?;
    let mut ldif: String = others
        .iter()
        .map(|name| format!("dn: {}\nobjectClass: user\n\n", user_dn(name)))
        .collect();
    let members: Vec<_> = others.iter().map(|name| user_dn(name)).collect();
    ldif.extend((0..500).map(|n| group(&format!("g{n}"), &members)));
    ldif += &group(r"Shop\, East #1", &[user_dn("ann")]);
    ldif += &group("Équipe", &[group_dn(r"Shop\, East #1")]);
    ldif += &group("top", &[group_dn("Équipe")]);
    samba.change(&ldif).await?;
    let (cluster, admin) = start(nodes(&samba, 2, BIND_PASSWORD)?).await?;
    let (first, second) = (cluster.node(0), cluster.node(1));
    for (name, role) in [(r"Shop\, East #1", "a"), ("équipe", "b"), ("top", "c")] {
        admin
            .ok(&format!(
                "rollcall groups add ldap '{}' {role} 2>&1",
                group_dn(name)
            ))
            .await?;
    }
    for name in ["ann", "ANN@example.org", r"EXAMPLE\ann"] {
        let began = std::time::Instant::now();
        logs_in_as(first, (name, &password_of("ann")), "LDAP_ann a b c").await?;
        println!("{name} logs in within {:?}", began.elapsed());
    }
    for name in ["carl", "fay", "eve"] {
        logs_in_as(first, (name, &password_of(name)), &format!("LDAP_{name}")).await?;
    }
    admin
        .ok("rollcall roles add LDAP_carl ROLE_ADMIN && rollcall users lock LDAP_fay")
        .await?;

    let changes = [
        format!("dn: {}\nchangetype: delete\n\n", user_dn("carl")),
        user("carl", "of the new carl"),
        replaced("fay", "sAMAccountName: Fay"),
        replaced("eve", "sAMAccountName: eve.new"),
    ];
    samba.change(&changes.concat()).await?;
    logs_in_as(first, ("carl", "of the new carl"), "").await?;
    check_fails(&admin, "carl", "user", "belongs to another account").await?;
    logs_in_as(first, ("fay@example.org", &password_of("fay")), "").await?;
    logs_in_as(second, ("eve.new", &password_of("eve")), "LDAP_eve").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn repeated_wrong_passwords_at_three_nodes_lock_no_account() -> Result<()> {
    let samba = domain_with(&["ann"]).await?;
    let (cluster, _) = start(nodes(&samba, 3, BIND_PASSWORD)?).await?;
    try_join_all(cluster.nodes().iter().map(|node| {
        try_eventually(PATIENCE, move || async move {
            logs_in_as(node, ("ann", "not set yet"), "").await?;
            ensure!(node.http().metric("rollcall_ldap_checks_total").await? >= 3.0);
            Ok(())
        })
    }))
    .await?;
    samba.has_counted(&user_dn("ann"), 3).await?;
    logs_in_as(cluster.node(0), ("ann", &password_of("ann")), "LDAP_ann").await?;
    samba
        .change(&replaced("ann", &unicode_password("not set yet")))
        .await?;
    logs_in_as(cluster.node(1), ("ann@example.org", "not set yet"), "LDAP_ann").await?;

    let (other, _) = start(nodes(&samba, 1, "outdated")?).await?;
    let http = &other.node(0).http();
    try_join_all((0..10).map(async |n| http.log_in(&format!("user{n}"), "any").await?.with_status(503)))
        .await?;
    samba.has_counted(&user_dn("rollcall"), 1).await
}
