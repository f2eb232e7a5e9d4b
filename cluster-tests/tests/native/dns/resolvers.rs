//! unbound, dnsmasq and glibc resolve the names of services.

use std::net::SocketAddr;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::daemon::Daemon;
use cluster_tests::{Client, Cluster, Instance, Service, binary, eventually};

use super::programs::{beside, dig, documented, unbound};
use super::with_dns;

/// Registers `orders` in the group `PAY` of `dev`, and `large`, which fits into no datagram.
async fn registered() -> Result<(Cluster, Client)> {
    let cluster = with_dns(1).start().await;
    let client = cluster.node(0).client().await?;
    let orders = Service::new("orders").group("PAY").namespace("dev");
    client
        .register(&orders, &Instance::at("10.0.0.7", 9000).cluster("BJ"))
        .await?;
    let many: Vec<_> = (0..100)
        .map(|n| Instance::at(&format!("10.0.1.{n}"), 80))
        .collect();
    client.batch(&Service::new("large"), &many).await?;
    Ok((cluster, client))
}

async fn resolves_all_forms(resolver: SocketAddr, client: &Client) -> Result<()> {
    for (question, status, answers) in [
        (
            "_http._tcp.bj._c.orders.pay.dev.nacos SRV",
            "NOERROR",
            &["0 65535 9000 10.0.0.7.ip.nacos."][..],
        ),
        ("bj.cluster.of.orders.pay.dev.nacos", "NOERROR", &["10.0.0.7"]),
        ("10.0.0.9.ip.nacos", "NOERROR", &["10.0.0.9"]),
        ("2001.db8.0.0.0.0.0.3.ip.nacos AAAA", "NOERROR", &["2001:db8::3"]),
        ("10-0-0-7._ip.nacos", "NOERROR", &["10.0.0.7"]),
        ("orders.pay.dev.nacos", "NOERROR", &["10.0.0.7"]),
        ("orders.pay.dev.nacos AAAA", "NOERROR", &[]),
        ("later.pay.test.nacos", "NXDOMAIN", &[]),
    ] {
        dig(resolver, question).await?.expect(status, answers)?;
    }
    ensure!(dig(resolver, "large.nacos SRV").await?.answers.len() == 100);
    let later = Service::new("later").group("PAY").namespace("test");
    client.register(&later, &Instance::at("10.0.0.8", 80)).await?;
    eventually("the end of the negative answer", SOON, || async {
        dig(resolver, "later.pay.test.nacos")
            .await?
            .expect("NOERROR", &["10.0.0.8"])
    })
    .await;
    Ok(())
}

#[tokio::test]
async fn unbound_resolves_with_strict_minimisation_and_random_case() -> Result<()> {
    let (cluster, client) = registered().await?;
    let (_unbound, address) = unbound(&cluster).await?;
    resolves_all_forms(address, &client).await?;
    // It follows a CNAME, and still finds the SRV records below that name.
    let alias = Instance::at("orders.pay.dev.nacos", 3306);
    client.register(&Service::new("db"), &alias).await?;
    dig(address, "db.nacos")
        .await?
        .expect("NOERROR", &["10.0.0.7", "orders.pay.dev.nacos."])?;
    let srv = ["0 65535 3306 orders.pay.dev.nacos."];
    dig(address, "_mysql._tcp.db.nacos SRV")
        .await?
        .expect("NOERROR", &srv)?;
    Ok(())
}

#[tokio::test]
async fn dnsmasq_resolves_with_its_protection_against_rebinding() -> Result<()> {
    let (cluster, client) = registered().await?;
    let address = SocketAddr::new(beside(&cluster, 53)?, 5353);
    let settings = format!(
        "no-resolv\nno-hosts\nbind-interfaces\nlisten-address={}\nport=5353\nstop-dns-rebind\nlog-facility=-\n{}",
        address.ip(),
        documented("dnsmasq", &cluster, &[])?
    );
    let arguments = ["--keep-in-foreground", "--pid-file=", "-C"];
    let _dnsmasq = Daemon::start("dnsmasq", &arguments, &settings, address).await?;
    resolves_all_forms(address, &client).await
}

/// Runs in namespaces that have only a loopback interface, and their own processes and settings of the resolver.
const GLIBC: &str = r#"
set -e
ip link set lo up
echo 'nameserver 127.0.0.1' >resolv.conf
echo 'hosts: dns' >nsswitch.conf
mount --bind resolv.conf /etc/resolv.conf
mount --bind nsswitch.conf /etc/nsswitch.conf
[ ! -d /run/nscd ] || mount -t tmpfs none /run/nscd
mkfifo ready
"$0" --data-dir none --port 0 --dns-port 53 --dns-answers 0 --log-level error >ready &
read -r line <ready
url=$(echo "$line" | sed 's/.*"url":"\([^"]*\)".*/\1/')
register() { curl -sSfg --noproxy '*' -o /dev/null -d "serviceName=$1&ip=$2&port=80" "$url/v1/ns/instance"; }
addresses() { getent ahosts "$1" | awk '/STREAM/ { print $1 }' | sort; }
register a.b:1 10.0.0.7
register a.b:1 fd00::7
register 订-1 10.0.0.8
for n in $(seq 40); do register large "10.0.1.$n"; done
addresses a-b-1.nacos
addresses "$("$0" dns name 订-1 --node "$url")"
addresses 10.0.0.9.ip.nacos
addresses large.nacos | wc -l
getent ahosts other.nacos || echo "none: $?"
"#;

/// glibc asks only port 53. The 40 addresses need TCP.
#[tokio::test]
#[ignore = "run by scripts/test.sh deploy"]
async fn glibc_resolves_as_root() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let mut command = binary::command_of("unshare".as_ref());
    command.args([
        "--net",
        "--mount",
        "--pid",
        "--fork",
        "--kill-child",
        "--mount-proc",
    ]);
    command
        .args(["timeout", "60", "sh", "-c", GLIBC])
        .arg(binary::rollcall().canonicalize()?);
    command.current_dir(dir.path());
    let output = binary::output(command).await?;
    ensure!(
        output.stdout == b"10.0.0.7\nfd00::7\n10.0.0.8\n10.0.0.9\n40\nnone: 2\n",
        "{output:?}"
    );
    Ok(())
}
