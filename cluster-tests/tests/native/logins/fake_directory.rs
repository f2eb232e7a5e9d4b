//! A directory with the entries that a test sets. It takes each password that begins with `password-`.

use std::sync::Arc;

use anyhow::{Context, Result};
use cluster_tests::identity_providers::BIND_DN;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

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

type Attributes = Vec<(&'static str, &'static str)>;

fn entry(values: &Attributes) -> Vec<u8> {
    let attribute =
        |(name, value): &(&str, &str)| ber(SEQUENCE, &[&string(name), &ber(SET, &[&string(value)])]);
    let attributes: Vec<_> = values.iter().flat_map(attribute).collect();
    let dn = format!("uid={},dc=example,dc=org", values[0].1);
    ber(ENTRY, &[&string(&dn), &ber(SEQUENCE, &[&attributes])])
}

#[derive(Default)]
struct State {
    entries: Vec<Attributes>,
    /// The refused binds, as text.
    refused: Vec<String>,
}

impl State {
    fn respond(&mut self, operation: &[u8]) -> Option<Vec<Vec<u8>>> {
        let text = String::from_utf8_lossy(operation).to_lowercase();
        let is_asked = |(name, value): &(&str, &str)| {
            *name == "uid"
                && text.contains(&format!(
                    "uid\x04{}{}",
                    value.len() as u8 as char,
                    value.to_lowercase()
                ))
        };
        Some(match operation[0] {
            BIND if text.contains("password-") => vec![done(BIND_DONE, SUCCESS)],
            BIND => {
                self.refused.push(text);
                vec![done(BIND_DONE, INVALID_CREDENTIALS)]
            }
            SEARCH => {
                let found = self.entries.iter().filter(|values| values.iter().any(is_asked));
                found.map(entry).chain([done(SEARCH_DONE, SUCCESS)]).collect()
            }
            _ => return None,
        })
    }
}

pub(super) struct FakeDirectory {
    pub(super) url: String,
    state: Arc<Mutex<State>>,
}

impl FakeDirectory {
    pub(super) async fn start() -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let (url, state) = (
            format!("ldap://{}", listener.local_addr()?),
            Arc::<Mutex<State>>::default(),
        );
        let shared = state.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(stream, shared.clone()));
            }
        });
        Ok(FakeDirectory { url, state })
    }

    /// Replaces all entries. Each has `name:value` pairs with `|` between them, and begins with a `uid`.
    pub(super) fn set(&self, entries: &[&'static str]) {
        let pairs = |entry: &&'static str| entry.split('|').filter_map(|pair| pair.split_once(':')).collect();
        self.state.lock().entries = entries.iter().map(pairs).collect();
    }

    /// The number of refused binds of a user, or of the account for searches.
    pub(super) fn n_refused(&self, user: Option<&str>) -> usize {
        let dn = user.map_or(BIND_DN.into(), |user| format!("uid={user},"));
        self.state
            .lock()
            .refused
            .iter()
            .filter(|bind| bind.contains(&dn))
            .count()
    }
}

async fn serve(mut stream: TcpStream, state: Arc<Mutex<State>>) -> Result<()> {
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
        let responses = state.lock().respond(operation).context("the end")?;
        for response in responses {
            stream.write_all(&ber(SEQUENCE, &[id, &response])).await?;
        }
    }
}
