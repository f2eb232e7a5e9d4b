//! Plays a Nacos 2 server with a database, as far as an import asks it.

use std::collections::HashMap;
use std::sync::Arc;

use anyhow::{Context, Result};
use cluster_tests::ports::Block;
use md5::{Digest, Md5};
use parking_lot::Mutex;
use reqwest::Url;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

pub(crate) const PASSWORD: &str = "former-secret";
const TOKEN: &str = "token-of-the-former-server";

type Query = HashMap<String, String>;
type Change = Box<dyn FnMut(&mut Vec<Value>) + Send>;

#[derive(Default)]
pub(crate) struct State {
    pub(crate) context_path: &'static str,
    /// Id and name of the created namespaces.
    pub(crate) namespaces: Vec<(&'static str, &'static str)>,
    pub(crate) rows: Vec<Value>,
    pub(crate) asks_for_login: bool,
    pub(crate) refuses_wildcard: bool,
    /// Fixed responses, by a path and perhaps `?` with the value of one parameter.
    pub(crate) fixed: HashMap<&'static str, (u16, Value)>,
    /// Denies this path until a login follows the denial, as if the token had ended there.
    pub(crate) token_ends_at: Option<&'static str>,
    pub(crate) has_token_ended: bool,
    /// Changes the rows after each first page of a list.
    pub(crate) after_first_page: Option<Change>,
}

pub(crate) fn md5(content: &str) -> String {
    Md5::digest(content)
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect()
}

pub(crate) fn row(tenant: &str, data_id: &str, content: &str) -> Value {
    json!({"tenant": tenant, "group": "G", "dataId": data_id, "content": content, "md5": md5(content)})
}

impl State {
    pub(crate) fn with(rows: Vec<Value>) -> Self {
        State {
            context_path: "/nacos",
            namespaces: vec![("", "public")],
            rows,
            ..State::default()
        }
    }

    fn respond(&mut self, path: &str, query: &Query, body: &str, has_token: bool) -> (u16, Value) {
        let denied = (403, json!({"status": 403, "message": "user not found!"}));
        let namespace = |(id, name): &(&str, &str)| json!({"namespace": id, "namespaceShowName": name});
        let given = |name: &str| query.get(name).map_or("", String::as_str);
        let matches = |row: &&Value| {
            let is_wildcard = given("search") == "blur" && given("tenant") == "*";
            (is_wildcard || row["tenant"] == given("tenant"))
                && (given("dataId").is_empty() || row["dataId"] == given("dataId"))
        };
        let path = path.strip_prefix(self.context_path).unwrap_or_default();
        self.has_token_ended |= self.token_ends_at.take_if(|at| *at == path).is_some();
        self.has_token_ended &= !path.ends_with("/login");
        if self.has_token_ended {
            return denied;
        }
        let mut keys = query
            .values()
            .map(|value| format!("{path}?{value}"))
            .chain([path.into()]);
        if let Some(fixed) = keys.find_map(|key| self.fixed.get(key.as_str())) {
            return fixed.clone();
        }
        match path {
            "/v1/cs/configs" if given("beta") == "true" => {
                let beta = self.rows.iter().find(matches).map(|row| &row["beta"]);
                (200, json!({"code": 200, "data": beta}))
            }
            "/v1/auth/login" if body.ends_with(&format!("password={PASSWORD}")) => {
                (200, json!({"accessToken": TOKEN}))
            }
            "/v1/auth/login" => denied,
            "/v1/console/namespaces" => (
                200,
                json!({"code": 200, "data": self.namespaces.iter().map(namespace).collect::<Vec<_>>()}),
            ),
            "/v1/cs/configs" if self.asks_for_login && !has_token => denied,
            "/v1/cs/configs" if self.refuses_wildcard && given("tenant") == "*" => {
                (400, json!({"message": "illegal"}))
            }
            "/v1/cs/configs" if given("show") == "all" => {
                (200, self.rows.iter().find(matches).cloned().unwrap_or_default())
            }
            "/v1/cs/configs" => {
                let [no, size] = ["pageNo", "pageSize"].map(|name| given(name).parse::<usize>().unwrap_or(1));
                let found: Vec<_> = self.rows.iter().filter(matches).collect();
                let items: Vec<_> = found.iter().skip((no - 1) * size).take(size).collect();
                let page = json!({"totalCount": found.len(), "pagesAvailable": found.len().div_ceil(size), "pageItems": items});
                if let Some(change) = self.after_first_page.as_mut().filter(|_| no == 1) {
                    change(&mut self.rows);
                }
                (200, page)
            }
            _ => (404, json!({"message": "No message available"})),
        }
    }
}

/// A running server; stops when dropped.
pub(crate) struct Mock {
    pub(crate) state: Arc<Mutex<State>>,
    ports: Block,
    tasks: JoinSet<Result<()>>,
}

impl Mock {
    pub(crate) async fn start(state: State) -> Result<Self> {
        let (ports, state, mut tasks) = (Block::claim(1), Arc::new(Mutex::new(state)), JoinSet::new());
        let (listener, shared) = (TcpListener::bind(ports.place(0).http()).await?, state.clone());
        tasks.spawn(async move {
            loop {
                tokio::spawn(serve(listener.accept().await?.0, shared.clone()));
            }
        });
        Ok(Mock { state, ports, tasks })
    }

    pub(crate) fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.ports.place(0).http())
    }

    /// Lets a real node answer at the gRPC port.
    pub(crate) async fn forward_grpc(&mut self, to: std::net::SocketAddr) -> Result<()> {
        let listener = TcpListener::bind(self.ports.place(0).grpc()).await?;
        self.tasks.spawn(async move {
            loop {
                let (mut client, mut node) = (listener.accept().await?.0, TcpStream::connect(to).await?);
                tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut node).await });
            }
        });
        Ok(())
    }
}

async fn serve(stream: TcpStream, state: Arc<Mutex<State>>) -> Result<()> {
    let mut stream = BufReader::new(stream);
    while let Some((head, body)) = read_request(&mut stream).await? {
        let url = Url::parse(&format!(
            "http://mock{}",
            head.split(' ').nth(1).context("no path")?
        ))?;
        let query = url.query_pairs().into_owned().collect();
        let (status, body) = state.lock().respond(
            url.path(),
            &query,
            &String::from_utf8(body)?,
            head.contains(TOKEN),
        );
        let body = if body.is_null() {
            String::new()
        } else {
            body.to_string()
        };
        let response = format!(
            "HTTP/1.1 {status} X\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        stream.write_all(response.as_bytes()).await?;
    }
    Ok(())
}

/// Head and body of the next request; `None` at the end of the connection.
pub(crate) async fn read_request(stream: &mut BufReader<TcpStream>) -> Result<Option<(String, Vec<u8>)>> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        if stream.read_line(&mut head).await? == 0 {
            return Ok(None);
        }
    }
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.unwrap_or("0").parse()?];
    stream.read_exact(&mut body).await?;
    Ok(Some((head, body)))
}
