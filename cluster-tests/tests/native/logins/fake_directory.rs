//! The main path of LDAP, with a directory that has only `ann`. `ldap.rs` has the tests with OpenLDAP.

use anyhow::{Context, Result};
use cluster_tests::Cluster;
use cluster_tests::identity_providers::BIND_PASSWORD;
use cluster_tests::users::password_of;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::steps::{stands_for, start};

// Tags of BER and of RFC 4511.
const STRING: u8 = 0x04;
const ENUMERATED: u8 = 0x0a;
const SEQUENCE: u8 = 0x30;
const SET: u8 = 0x31;
const BIND: u8 = 0x60;
const BIND_DONE: u8 = 0x61;
const SEARCH: u8 = 0x63;
const ENTRY: u8 = 0x64;
const SEARCH_DONE: u8 = 0x65;
const SUCCESS: u8 = 0;
const INVALID_CREDENTIALS: u8 = 49;

fn ber(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
    let content = parts.concat();
    [&[tag, 0x82], &(content.len() as u16).to_be_bytes()[..], &content].concat()
}

fn string(text: &str) -> Vec<u8> {
    ber(STRING, &[text.as_bytes()])
}

fn done(tag: u8, code: u8) -> Vec<u8> {
    ber(tag, &[&[ENUMERATED, 1, code], &string(""), &string("")])
}

fn ann() -> Vec<u8> {
    let attribute = |name, value| ber(SEQUENCE, &[&string(name), &ber(SET, &[&string(value)])]);
    let attributes = ber(
        SEQUENCE,
        &[&attribute("uid", "ann"), &attribute("memberOf", "cn=shop")],
    );
    ber(ENTRY, &[&string("uid=ann,dc=example,dc=org"), &attributes])
}

async fn serve(mut stream: TcpStream) -> Result<()> {
    loop {
        stream.read_u8().await?;
        let length = match stream.read_u8().await? {
            0x81 => stream.read_u8().await?.into(),
            0x82 => stream.read_u16().await?,
            short => short.into(),
        };
        let mut request = vec![0; length.into()];
        stream.read_exact(&mut request).await?;
        let (id, operation) = request.split_at_checked(3).context("no id")?;
        let text = String::from_utf8_lossy(operation);
        let has_password = text.ends_with(BIND_PASSWORD) || text.ends_with(&password_of("ann"));
        let responses = match operation[0] {
            BIND if has_password => vec![done(BIND_DONE, SUCCESS)],
            BIND => vec![done(BIND_DONE, INVALID_CREDENTIALS)],
            SEARCH if text.contains("\x04\x03ann") => vec![ann(), done(SEARCH_DONE, SUCCESS)],
            SEARCH => vec![done(SEARCH_DONE, SUCCESS)],
            _ => return Ok(()),
        };
        for response in responses {
            stream.write_all(&ber(SEQUENCE, &[id, &response])).await?;
        }
    }
}

#[tokio::test]
async fn a_user_gets_the_role_of_a_group_and_a_wrong_password_gets_nothing() -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let nodes = Cluster::builder(1).with_ldap(&format!("ldap://{}", listener.local_addr()?));
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream));
        }
    });
    let (cluster, admin) = start(nodes).await?;
    admin
        .ok("rollcall groups add ldap cn=shop ROLE_VIEWER 2>&1")
        .await?;
    let node = cluster.node(0);
    stands_for(node, &node.http().token_of("ann").await?, "LDAP_ann ROLE_VIEWER").await?;
    node.http()
        .log_in("ann", "another password")
        .await?
        .with_status(403)?;
    node.http()
        .log_in("bob", &password_of("ann"))
        .await?
        .with_status(403)?;
    Ok(())
}
