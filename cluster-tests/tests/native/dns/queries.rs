//! The main path of the DNS port, with a client in Rust.

use std::net::SocketAddr;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Instance, Service, eventually};
use hickory_proto::op::{Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::{Name, RecordType};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UdpSocket};

use super::{dns_address, with_dns};

async fn over_udp(server: SocketAddr, query: &[u8]) -> Result<Vec<u8>> {
    let socket = UdpSocket::bind("127.0.0.1:0").await?;
    socket.send_to(query, server).await?;
    let mut response = vec![0; 512];
    let length = socket.recv(&mut response).await?;
    response.truncate(length);
    Ok(response)
}

async fn over_tcp(server: SocketAddr, query: &[u8]) -> Result<Vec<u8>> {
    let mut stream = TcpStream::connect(server).await?;
    stream.write_u16(query.len().try_into()?).await?;
    stream.write_all(query).await?;
    let mut response = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut response).await?;
    Ok(response)
}

/// Waits until UDP and TCP give this code and these addresses.
pub(crate) async fn resolves(server: SocketAddr, name: &str, code: ResponseCode, addresses: &[&str]) {
    resolves_within(SOON, server, name, code, addresses).await;
}

pub(crate) async fn resolves_within(
    limit: std::time::Duration,
    server: SocketAddr,
    name: &str,
    code: ResponseCode,
    addresses: &[&str],
) {
    eventually(name, limit, || async {
        let mut query = Message::new(7, MessageType::Query, OpCode::Query);
        query.add_query(Query::query(Name::from_ascii(name)?, RecordType::A));
        let query = query.to_vec()?;
        for bytes in [over_udp(server, &query).await?, over_tcp(server, &query).await?] {
            let response = Message::from_vec(&bytes)?;
            let mut found: Vec<_> = response.answers.iter().map(|it| it.data.to_string()).collect();
            found.sort();
            ensure!(
                response.metadata.response_code == code && found == addresses,
                "{response}"
            );
        }
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn a_name_follows_its_instances_at_another_node_and_an_unknown_name_does_not_exist() -> Result<()> {
    let cluster = with_dns(2).start().await;
    let (server, orders) = (dns_address(cluster.node(1)), Service::new("orders"));
    let (staying, dying) = (cluster.node(0).client().await?, cluster.node(0).client().await?);
    staying.register(&orders, &Instance::at("10.0.0.1", 80)).await?;
    dying.register(&orders, &Instance::at("10.0.0.2", 80)).await?;
    resolves(
        server,
        "orders.nacos.",
        ResponseCode::NoError,
        &["10.0.0.1", "10.0.0.2"],
    )
    .await;
    drop(dying);
    resolves(server, "orders.nacos.", ResponseCode::NoError, &["10.0.0.1"]).await;
    resolves(server, "other.nacos.", ResponseCode::NXDomain, &[]).await;
    Ok(())
}

#[tokio::test]
async fn a_cluster_that_awaits_its_accounts_denies_no_name() -> Result<()> {
    let cluster = with_dns(1).flag("--auth", "on").start().await;
    cluster.all_vote().await;
    let node = cluster.node(0);
    node.operator().eventually_publish("g", "ready", "yes").await;
    resolves(dns_address(node), "orders.nacos.", ResponseCode::ServFail, &[]).await;
    node.operator().add_user("shop", &[]).await?;
    resolves(dns_address(node), "orders.nacos.", ResponseCode::NXDomain, &[]).await;
    Ok(())
}
