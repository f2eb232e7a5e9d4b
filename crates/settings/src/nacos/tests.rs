//! Tests with manifests of several forms.

use std::net::IpAddr;

use super::members::MEMBER_FILE;
use super::*;
use crate::draft::Draft;
use crate::setting::Setting;

const PROPERTIES: &str = "conf/application.properties";

/// A container with the name `nacos1` and the address 172.16.238.10.
fn machine() -> Machine {
    let own = |ip: IpAddr| ip == IpAddr::from([172, 16, 238, 10]) || ip.to_string() == "fd00::a";
    Machine {
        host_name: "nacos1".to_owned(),
        look_up: |host| match host {
            "node-a" => vec![IpAddr::from([172, 16, 238, 10])],
            "both" => vec!["fd00::a".parse().unwrap(), IpAddr::from([172, 16, 238, 10])],
            "mixed" => vec![IpAddr::from([172, 16, 238, 11]), "fd00::a".parse().unwrap()],
            "only-v6" => vec!["fd00::a".parse().unwrap()],
            "node-b" => vec![IpAddr::from([172, 16, 238, 11])],
            _ => Vec::new(),
        },
        has: own,
        time_zone_file: None,
        tries: 1,
    }
}

struct Home(tempfile::TempDir);

impl Home {
    fn new(files: &[(&str, &str)]) -> Self {
        let home = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = home.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        Home(home)
    }

    fn read(&self, variables: &[(&str, &str)]) -> Result<TakenOver, ConfigError> {
        let variables = variables
            .iter()
            .map(|(name, text)| ((*name).to_owned(), (*text).to_owned()));
        read(self.0.path(), &variables.collect(), &machine(), true)
    }
}

/// The texts that the settings end with, without those that every node has.
fn texts(taken_over: &TakenOver) -> BTreeMap<&str, &str> {
    let settings = taken_over
        .settings
        .iter()
        .map(|s| (s.key.as_str(), s.text.as_str()));
    settings
        .filter(|(key, _)| !["bind", "console_port", "data_dir", "trust_listed_members"].contains(key))
        .collect()
}

#[test]
fn overrides_live_as_long_as_in_nacos_unless_override_life_is_set() {
    const DAY: u64 = 86_400_000;
    for (property, own, lives) in [
        ("", None, (60_000, DAY)),
        ("5000", None, (5_000, DAY)),
        ("0", None, (1, DAY)),
        ("soon", None, (60_000, DAY)),
        ("9223372036854775807", None, (36_500 * DAY, 36_500 * DAY)),
        ("", Some("24h"), (DAY, DAY)),
        ("5000", Some("24h"), (DAY, DAY)),
        ("", Some("10s"), (10_000, 10_000)),
    ] {
        let home = Home::new(&[(
            PROPERTIES,
            &format!("nacos.naming.clean.expired-metadata.expired-time={property}"),
        )]);
        let mut variables = vec![
            ("ROLLCALL_AUTH", "off"),
            ("MODE", "standalone"),
            ("ROLLCALL_NACOS_HOME", home.0.path().to_str().unwrap()),
        ];
        variables.extend(own.map(|life| ("ROLLCALL_OVERRIDE_LIFE", life)));
        let variables = variables
            .into_iter()
            .map(|(name, text)| (name.to_owned(), text.to_owned()));
        let node = crate::config::Config::load(&Default::default(), variables)
            .unwrap()
            .node;
        assert_eq!(
            (node.nacos_override_life.0, node.override_life.0),
            lives,
            "{property} {own:?}"
        );
    }
}

#[test]
fn manifests_for_several_nodes_start_a_cluster() {
    let home = Home::new(&[]);
    for (variables, advertise, members) in [
        (
            [
                ("NACOS_SERVERS", "nacos1:8848 nacos2:8848 nacos3:8848"),
                ("PREFER_HOST_MODE", "hostname"),
            ],
            "nacos1:8848",
            "nacos1:8848,nacos2:8848,nacos3:8848",
        ),
        (
            [
                ("NACOS_SERVERS", "172.16.238.10 172.16.238.11"),
                ("MODE", "cluster"),
            ],
            "172.16.238.10:8848",
            "172.16.238.10,172.16.238.11",
        ),
        (
            [
                (
                    "MEMBER_LIST",
                    "node-b:8848?raft_port=7848,node-a:8848?raft_port=7848",
                ),
                ("JVM_XMS", "1g"),
            ],
            "node-a:8848",
            "node-b:8848,node-a:8848",
        ),
    ] {
        let taken_over = home.read(&variables).unwrap();
        assert_eq!(
            texts(&taken_over),
            BTreeMap::from([("advertise", advertise), ("members", members)])
        );
    }
}

#[test]
fn a_single_node_needs_its_mode() {
    let home = Home::new(&[("conf/cluster.conf", "# no member\n")]);
    let taken_over = home
        .read(&[("MODE", "standalone"), ("NACOS_APPLICATION_PORT", "8850")])
        .unwrap();
    assert_eq!(texts(&taken_over), BTreeMap::from([("port", "8850")]));
    for (variables, start) in [
        (&[][..], "is not set"),
        (&[("MODE", "cluster")], "is cluster"),
        (&[("MODE", "foo")], "\"foo\" is no mode"),
    ] {
        let error = home.read(variables).unwrap().lacks_members.unwrap();
        assert_eq!(error.key, "MODE");
        assert!(
            error.rule.starts_with(start)
                && error.rule.contains("standalone")
                && error.rule.contains("NACOS_SERVERS"),
            "{error}"
        );
    }
}

#[test]
fn a_server_for_one_address_listens_on_no_other() {
    let home = Home::new(&[("conf/application.properties", "server.address=127.0.0.7\n")]);
    let settings = home.read(&[("MODE", "standalone")]).unwrap().settings;
    let bind = settings.iter().rfind(|setting| setting.key == "bind").unwrap();
    assert_eq!(bind.text, "127.0.0.7");
}

#[test]
fn files_count_more_than_the_variables_of_placeholders() {
    let home = Home::new(&[
        (
            "conf/application.properties",
            "server.port=${PORT:8850}\nnacos.core.auth.enabled=false\nmy.own=1\n",
        ),
        ("conf/cluster.conf", "172.16.238.11:8850\n172.16.238.10:8850\n"),
    ]);
    let taken_over = home
        .read(&[("NACOS_APPLICATION_PORT", "8848"), ("NACOS_SERVERS", "a b")])
        .unwrap();
    let file = home.0.path().join("conf/cluster.conf");
    let expected = [
        ("advertise", "172.16.238.10:8850"),
        ("auth", "false"),
        ("member_file", file.to_str().unwrap()),
        ("port", "8850"),
    ];
    assert_eq!(texts(&taken_over), BTreeMap::from(expected));
    assert!(
        taken_over.notes[0].starts_with("server.port (file "),
        "{:?}",
        taken_over.notes
    );
}

#[test]
fn the_settings_for_logins_are_taken_over() {
    let key = "q0Zr7mV3yPp1Xn8cW5tLd2HsK9bAeF4uGj6RiTo+NxE=";
    let variables = [
        ("MODE", "standalone"),
        ("NACOS_AUTH_ENABLE", "TRUE"),
        ("NACOS_AUTH_ADMIN_ENABLE", "false"),
        ("NACOS_AUTH_TOKEN", key),
        ("NACOS_AUTH_TOKEN_EXPIRE_SECONDS", "600"),
    ];
    let taken_over = Home::new(&[]).read(&variables).unwrap();
    let texts = texts(&taken_over);
    let set = ["auth", "auth_admin_api", "token_keys", "token_life"].map(|key| texts[key]);
    assert_eq!(set, ["true", "false", key, "600s"]);
}

#[test]
fn a_sample_key_never_signs_tokens() {
    let sample = "SecretKey012345678901234567890123456789012345678901234567890123456789";
    let variables = [
        ("MODE", "standalone"),
        ("NACOS_AUTH_ENABLE", "true"),
        ("NACOS_AUTH_TOKEN", sample),
    ];
    let taken_over = Home::new(&[]).read(&variables).unwrap();
    assert!(
        taken_over.notes.concat().contains("well-known sample key"),
        "{:?}",
        taken_over.notes
    );
    assert!(!texts(&taken_over).contains_key("token_keys"));
}

#[test]
fn settings_that_cannot_work_name_the_way_out() {
    let home = Home::new(&[]);
    for (variables, error) in [
        (
            &[("MODE", "standalone"), ("NACOS_SERVERS", "a b")][..],
            "MODE (environment variable MODE): is standalone, but NACOS_SERVERS lists 2 members. Set it to cluster, or \
             remove NACOS_SERVERS",
        ),
        (
            &[
                ("MODE", "standalone"),
                ("NACOS_APPLICATION_PORT", "1"),
                ("NACOS_SERVER_PORT", "2"),
            ],
            "NACOS_SERVER_PORT (environment variable NACOS_SERVER_PORT): \"2\" contradicts NACOS_APPLICATION_PORT, \"1\". \
             Keep one of the two",
        ),
        (
            &[("NACOS_SERVERS", "other1 other2")],
            "NACOS_SERVERS (environment variable NACOS_SERVERS): no member of other1, other2 leads to this machine, \
             \"nacos1\", with port 8848. List this node as well, or set NACOS_SERVER_IP to its address in the list",
        ),
        (
            &[("NACOS_SERVERS", "nacos1 node-a")],
            "NACOS_SERVERS (environment variable NACOS_SERVERS): nacos1:8848 and node-a:8848 both lead to this machine. \
             List each member once, or set NACOS_SERVER_IP",
        ),
    ] {
        assert_eq!(home.read(variables).unwrap_err().to_string(), error);
    }
}

#[test]
fn variables_without_an_effect_are_named_once_for_each_reason() {
    let home = Home::new(&[]);
    let variables = [
        ("MODE", "standalone"),
        ("JVM_XMS", "1g"),
        ("JVM_XMX", "1g"),
        ("NACOS_SERVER_PORT", "tcp://10.0.0.1:8848"),
        ("NACOS_SERVERS", ""),
        ("PATH", "bin"),
    ];
    assert_eq!(
        home.read(&variables).unwrap().notes,
        ["settings without an effect here: JVM_XMS, JVM_XMX (this is no Java program)"]
    );
}

#[test]
fn only_a_long_identity_is_a_secret() {
    let home = Home::new(&[]);
    for (text, secret) in [("nacos", None), ("7c61a5f0e2b94d0b", Some("7c61a5f0e2b94d0b"))] {
        let taken_over = home
            .read(&[("MODE", "standalone"), ("NACOS_AUTH_IDENTITY_VALUE", text)])
            .unwrap();
        assert_eq!(texts(&taken_over).get("cluster_secret").copied(), secret);
        assert_eq!(taken_over.notes.is_empty(), secret.is_some());
    }
}

#[test]
fn the_log_has_the_time_zone_of_the_container() {
    let home = Home::new(&[]);
    let zone = |variables: &[(&str, &str)]| {
        let taken_over = home
            .read(&[&[("MODE", "standalone")], variables].concat())
            .unwrap();
        let zone = texts(&taken_over).get("time_zone").map(|zone| (*zone).to_owned());
        (zone, taken_over.notes)
    };
    for name in ["TZ", "TIME_ZONE"] {
        assert_eq!(
            zone(&[(name, "Asia/Shanghai")]),
            (Some("Asia/Shanghai".into()), vec![]),
            "{name}"
        );
    }
    let note = "TZ has no effect: \"Asia/Beijing\" is no time zone, want a name such as UTC or Europe/Berlin";
    assert_eq!(zone(&[("TZ", "Asia/Beijing")]), (None, vec![note.into()]));
}

#[test]
fn consoles_have_port_8080_unless_a_setting_names_another() {
    let home = Home::new(&[("conf/application.properties", "nacos.console.contextPath=/ui\n")]);
    let console = |variables: &[(&str, &str)]| {
        let settings = home.read(variables).unwrap().settings;
        let text = |key| {
            settings
                .iter()
                .rev()
                .find(|s| s.key == key)
                .map(|s| s.text.clone())
        };
        (
            text("console_port").unwrap(),
            text("console_context_path").unwrap(),
        )
    };
    assert_eq!(console(&[]), ("8080".into(), "/ui".into()));
    assert_eq!(console(&[("NACOS_CONSOLE_PORT", "8090")]).0, "8090");
}

#[test]
fn data_of_nacos_are_named() {
    let home = Home::new(&[
        ("data/derby-data/log", ""),
        ("data/protocol/raft", ""),
        ("data/rollcall/a", ""),
    ]);
    let notes = home.read(&[("MODE", "standalone")]).unwrap().notes;
    assert!(
        notes[1].ends_with("/data stay as they are, and are not used: derby-data, protocol"),
        "{notes:?}"
    );
}

#[test]
fn configurations_of_a_former_server_must_come_first() {
    let awaits = |home: &Home, variables: &[(&str, &str)]| {
        let taken_over = home
            .read(&[variables, &[("MODE", "standalone")]].concat())
            .unwrap();
        let is_named = taken_over
            .notes
            .iter()
            .any(|note| note.contains("rollcall config import"));
        let settings = taken_over.settings.iter();
        let awaits = settings.filter(|setting| setting.key == "awaits_import").count();
        assert_eq!(usize::from(is_named), awaits);
        awaits == 1
    };
    let new = Home::new(&[("data/protocol/raft", "")]);
    assert!(!awaits(&new, &[]));
    assert!(!awaits(
        &new,
        &[
            ("SPRING_DATASOURCE_PLATFORM", "derby"),
            ("MYSQL_SERVICE_PORT", "3306")
        ]
    ));
    assert!(awaits(&new, &[("SPRING_DATASOURCE_PLATFORM", "mysql")]));
    // A single node without a platform uses its embedded database.
    assert!(!awaits(&new, &[("MYSQL_SERVICE_HOST", "mysql")]));
    assert!(awaits(
        &Home::new(&[("data/derby-data/log", "")]),
        &[("MYSQL_SERVICE_HOST", "mysql")]
    ));
}

#[test]
fn a_node_finds_its_own_address_among_those_of_a_name() {
    let advertise = |settings: &[(&str, &str)]| {
        let mut draft = Draft::defaults().unwrap();
        for (key, text) in settings {
            let (key, text, source_name) = ((*key).into(), (*text).into(), "test".into());
            draft
                .set(&Setting {
                    key,
                    text,
                    source_name,
                })
                .unwrap();
        }
        let own = own_address::in_dns(&draft, &machine()).map_err(|error| error.to_string())?;
        Ok::<_, String>(own.map(|own| own.text))
    };
    let all = ("bind", "0.0.0.0");
    for (settings, expected) in [
        (&[all, ("member_dns", "node-a")][..], Some("172.16.238.10:8848")),
        (
            &[all, ("member_dns", "node-a"), ("port", "8850")],
            Some("172.16.238.10:8850"),
        ),
        (&[all, ("member_dns", "node-a:8860")], Some("172.16.238.10:8860")),
        (&[all, ("member_dns", "node-a"), ("advertise", "10.0.0.1")], None),
        (&[("bind", "10.0.0.1"), ("member_dns", "node-a")], None),
        (&[all], None),
        (&[("bind", "::"), ("member_dns", "mixed")], Some("[fd00::a]:8848")),
        (&[all, ("member_dns", "both")], Some("172.16.238.10:8848")),
        (
            &[("bind", "::"), ("member_dns", "both")],
            Some("172.16.238.10:8848"),
        ),
        (
            &[("bind", "::"), ("member_dns", "only-v6")],
            Some("[fd00::a]:8848"),
        ),
    ] {
        assert_eq!(
            advertise(settings),
            Ok(expected.map(str::to_owned)),
            "{settings:?}"
        );
    }
    advertise(&[all, ("member_dns", "only-v6")]).unwrap_err();
    let error = advertise(&[all, ("member_dns", "node-b")]).unwrap_err();
    assert!(
        error.starts_with("member_dns (test): no address of node-b leads to this machine"),
        "{error}"
    );
}

#[test]
fn each_form_of_a_property_asks_for_a_login() {
    let off = "nacos.core.auth.enabled=false";
    for (file, variable) in [
        (off, ("nacos.core.auth.enabled", "true")),
        (off, ("JAVA_OPT", "-Xmx1g -Dnacos.core.auth.enabled=true")),
        (off, ("JAVA_OPT_EXT", "--nacos.core.auth.enabled=true")),
        (off, ("JAVA_TOOL_OPTIONS", "\"-Dnacos.core.auth.enabled=true\"")),
        ("a=${B}\nnacos.core.auth.enabled=${a:false}", ("B", "true")),
    ] {
        let taken_over = Home::new(&[(PROPERTIES, file)]).read(&[variable]).unwrap();
        assert_eq!(texts(&taken_over)["auth"], "true", "{variable:?}");
    }
}

#[test]
fn comments_may_have_any_encoding() {
    let home = Home::new(&[(MEMBER_FILE, "")]);
    std::fs::write(home.0.path().join(PROPERTIES), b"#\xd6\xd0\nserver.port=1\n").unwrap();
    std::fs::write(home.0.path().join(MEMBER_FILE), b"#\xd6\xd0\nnacos1\n").unwrap();
    assert_eq!(texts(&home.read(&[]).unwrap())["advertise"], "nacos1:1");
}

#[test]
fn the_retention_of_configurations_becomes_the_life_of_the_history() {
    for (days, life) in [
        ("180", Some("180d")),
        ("99999", Some("36500d")),
        ("0", None),
        ("${DAYS}", None),
    ] {
        let home = Home::new(&[(PROPERTIES, &format!("nacos.config.retention.days={days}"))]);
        let taken = home.read(&[("MODE", "standalone")]).unwrap();
        assert_eq!(texts(&taken).get("history_life").copied(), life);
    }
}

#[test]
fn the_settings_of_dns_count_only_when_it_is_enabled() {
    let properties = "nacos.naming.dns.domainSuffix=svc\nnacos.naming.dns.default-group=G\nnacos.naming.dns.namespace=dev\n\
                      nacos.naming.dns.ttl=60\nnacos.naming.dns.port=${NACOS_NAMING_DNS_PORT:5353}\n";
    let home = Home::new(&[(PROPERTIES, properties)]);
    let read = |variables: &[(&str, &str)]| home.read(&[&[("MODE", "standalone")], variables].concat());
    let (enabled, forward) = (
        ("NACOS_NAMING_DNS_ENABLED", "true"),
        ("NACOS_NAMING_DNS_FORWARDENABLED", "true"),
    );
    assert_eq!(texts(&read(&[forward]).unwrap()), BTreeMap::new());
    let expected = [
        ("dns_bind", "127.0.0.1"),
        ("dns_group", "G"),
        ("dns_namespace", "dev"),
        ("dns_port", "5353"),
        ("dns_ttl", "60s"),
        ("dns_zone", "svc"),
    ];
    assert_eq!(texts(&read(&[enabled]).unwrap()), BTreeMap::from(expected));
    let moved = read(&[
        enabled,
        ("NACOS_NAMING_DNS_PORT", "53"),
        ("NACOS_NAMING_DNS_BINDADDRESS", "0.0.0.0"),
    ])
    .unwrap();
    assert_eq!(
        (texts(&moved)["dns_port"], texts(&moved)["dns_bind"]),
        ("53", "0.0.0.0")
    );
    assert!(
        read(&[enabled, forward])
            .unwrap_err()
            .rule
            .contains("forwards no DNS queries")
    );
}

#[test]
fn a_missing_function_is_refused_with_its_replacement() {
    for (key, on, off, instead) in [
        ("nacos.istio.mcp.server.enabled", "true", "false", "ServiceEntry"),
        ("nacos.k8s.sync.enabled", "on", "false", "pods register"),
        ("nacos.plugin.auth.type", "custom", "nacos", "want nacos"),
    ] {
        let variable = key.replace('.', "_").to_ascii_uppercase();
        let in_file = |text| Home::new(&[(PROPERTIES, &format!("{key}={text}"))]).read(&[]);
        for refused in [in_file(on), Home::new(&[]).read(&[(&variable, on)])] {
            let error = refused.map(drop).expect_err(key).to_string();
            assert!(error.contains(instead), "{error}");
        }
        assert!(in_file(off).unwrap().notes.iter().all(|note| !note.contains(key)));
    }
}

#[test]
fn a_setting_of_a_missing_function_gets_its_true_reason() {
    for (key, reason) in [
        ("nacos.istio.server.full", "no bridge"),
        ("nacos.k8s.sync.kubeConfig", "no bridge"),
        ("nacos.core.auth.ldap.url", "type of authentication"),
        ("nacos.ai.mcp.registry.enabled", "no AI registry"),
        ("nacos.core.config.plugin.webhook.enabled", "no plug-ins"),
        ("server.tomcat.accesslog.enabled", "set accessLog"),
        ("management.metrics.export.influx.enabled", "metrics nowhere"),
    ] {
        let home = Home::new(&[(PROPERTIES, &format!("{key}=true"))]);
        let notes = home.read(&[]).unwrap().notes;
        let is_told = |note: &String| note.contains(key) && note.contains(reason);
        assert!(notes.iter().any(is_told), "{notes:?}");
    }
}

#[test]
fn an_empty_context_path_is_the_root() {
    let of_image = "server.servlet.contextPath=${SERVER_SERVLET_CONTEXTPATH:/nacos}";
    for (line, variables, path) in [
        ("server.servlet.contextPath=", &[][..], "/"),
        ("nacos.server.contextPath = ", &[], "/"),
        (
            "server.servlet.context-path=/a\nserver.servlet.context-path=",
            &[],
            "/",
        ),
        (of_image, &[("SERVER_SERVLET_CONTEXTPATH", "")], "/"),
        (of_image, &[], "/nacos"),
    ] {
        let taken_over = Home::new(&[(PROPERTIES, line)]).read(variables).unwrap();
        assert_eq!(
            texts(&taken_over).get("context_path"),
            Some(&path),
            "{line} {variables:?}"
        );
    }
}
