//! `rollcall backup` and `rollcall restore`: save the data of a running cluster in a file, and bring them back.

use std::fs::File;
use std::io::{BufRead, BufReader, Read, Seek, Write};
use std::time::Duration;

use reqwest::header::CONTENT_TYPE;
use reqwest::{Method, Response};
use tokio::time::Instant;

use crate::ask_as_operator::{OperatorClient, Refusal};
use crate::backup::whole_file::{Check, is_end};
use crate::backup::{LINES, PATH};
use crate::config::Config;
use crate::new_file::NewFile;
use crate::status_codes::root_cause;

/// Largest length of a request with several lines, in bytes. A longer line travels alone.
const REQUEST: usize = 400 << 10;
/// Longest time for which the cluster may refuse a part, for example while it has no leader.
const PATIENCE: Duration = Duration::from_secs(60);
/// Pause before a part is sent again.
const PAUSE: Duration = Duration::from_millis(500);
/// Name of the file for standard output.
const OUTPUT: &str = "-";

/// Saves the data of the cluster of the node with these settings in a file. `-` stands for standard output. Returns what
/// to print.
///
/// # Errors
/// The reason why there is no backup. An existing file is then as it was.
pub async fn save(config: &Config, file: &str, with_hashes: bool) -> Result<String, String> {
    let client = OperatorClient::new(config)?;
    let ask = async || {
        client
            .send(
                client
                    .request(Method::GET, PATH)
                    .query(&[("withHashes", with_hashes)]),
            )
            .await
    };
    if file == OUTPUT {
        let answer = patiently(ask).await?;
        return copy(answer, &mut std::io::stdout(), "standard output")
            .await
            .map(|_| String::new());
    }
    let unwritten = |error: std::io::Error| format!("cannot write {file}: {error}");
    let mut new = NewFile::create(file).map_err(unwritten)?;
    let n_items = copy(patiently(ask).await?, &mut new, file).await?;
    new.finish().map_err(unwritten)?;
    Ok(format!("saved {n_items} items in {file}\n"))
}

/// Copies an answer, and checks that it is whole. Returns the number of items.
async fn copy(mut answer: Response, to: &mut impl Write, name: &str) -> Result<u64, String> {
    let mut check = Check::default();
    let unwritten = |error: std::io::Error| format!("cannot write {name}: {error}");
    let next = async |answer: &mut Response| {
        let next = answer.chunk().await;
        next.map_err(|error| format!("the node has broken off the backup: {}", root_cause(&error)))
    };
    while let Some(bytes) = next(&mut answer).await? {
        check.take(&bytes).map_err(|fault| fault.to_string())?;
        to.write_all(&bytes).map_err(unwritten)?;
    }
    to.flush().map_err(unwritten)?;
    check.finish().map_err(|fault| fault.to_string())
}

/// Brings the data in a file back to the cluster of the node with these settings. Refuses a cluster that has data
/// already, unless `merges`. Returns what to print.
///
/// # Errors
/// The reason. Unless the text says how much is restored, nothing has changed.
pub async fn restore(config: &Config, file: &str, merges: bool) -> Result<String, String> {
    let unread = |error: std::io::Error| format!("cannot read {file}: {error}");
    let mut backup = File::open(file).map_err(unread)?;
    let n_items = check(&mut backup)
        .map_err(unread)?
        .map_err(|reason| format!("{file}: {reason}"))?;
    let client = OperatorClient::new(config)?;
    if !merges {
        refuse_data(&client).await?;
    }
    let mut sent = 0;
    send_all(&client, &mut backup, true, &mut sent).await?;
    sent = 0;
    send_all(&client, &mut backup, false, &mut sent).await.map_err(|reason| {
        format!("{reason}; {sent} of {n_items} items are restored, repeat this with --merge to restore the rest")
    })?;
    Ok(format!("restored {n_items} items from {file}\n"))
}

/// Checks the whole file. Returns the number of items, or what is wrong with the file.
fn check(file: &mut File) -> std::io::Result<Result<u64, String>> {
    let (mut check, mut buffer) = (Check::default(), vec![0; 64 << 10]);
    loop {
        let length = file.read(&mut buffer)?;
        if length == 0 {
            return Ok(check.finish().map_err(|fault| fault.to_string()));
        }
        if let Err(fault) = check.take(buffer.get(..length).unwrap_or_default()) {
            return Ok(Err(fault.to_string()));
        }
    }
}

/// Refuses a cluster that has persistent data or operator data. Users do not count: a new cluster has its administrator.
async fn refuse_data(client: &OperatorClient) -> Result<(), String> {
    let mut answer = patiently(async || {
        client
            .send(client.request(Method::GET, PATH).query(&[("withUsers", false)]))
            .await
    })
    .await?;
    let mut begin = Vec::new();
    while begin.iter().filter(|byte| **byte == b'\n').count() < 2 {
        match answer.chunk().await {
            Ok(Some(bytes)) => begin.extend_from_slice(&bytes),
            _ => return Err("the node does not say whether the cluster is empty".into()),
        }
    }
    let second = begin.split(|byte| *byte == b'\n').nth(1).unwrap_or_default();
    if is_end(second) {
        return Ok(());
    }
    let example = String::from_utf8_lossy(second);
    Err(format!(
        "the cluster has data already, such as {:.200}; --merge restores all the same: it replaces what the backup has \
         too, and keeps the rest",
        example.trim_end()
    ))
}

/// Sends all items to the node, many at a time, and counts them.
async fn send_all(
    client: &OperatorClient,
    file: &mut File,
    is_check: bool,
    n_sent: &mut u64,
) -> Result<(), String> {
    let unread = |error: std::io::Error| format!("cannot read the backup: {error}");
    file.rewind().map_err(unread)?;
    let (mut body, mut n_lines) = (Vec::new(), 0);
    for line in BufReader::new(file).split(b'\n').skip(1) {
        let line = line.map_err(unread)?;
        let is_last = is_end(&line);
        if n_lines > 0 && (is_last || body.len() + line.len() > REQUEST) {
            send(client, &body, is_check).await?;
            *n_sent += n_lines;
            (body, n_lines) = (Vec::new(), 0);
        }
        if is_last {
            break;
        }
        body.extend(line);
        body.push(b'\n');
        n_lines += 1;
    }
    Ok(())
}

async fn send(client: &OperatorClient, body: &[u8], is_check: bool) -> Result<(), String> {
    let send = async || {
        let request = client
            .request(Method::POST, PATH)
            .query(&[("checkOnly", is_check)])
            .header(CONTENT_TYPE, LINES)
            .body(body.to_owned());
        client.send(request).await
    };
    patiently(send).await.map(drop)
}

/// Repeats a request for some time while the cluster refuses it only for the moment.
async fn patiently(send: impl AsyncFn() -> Result<Response, Refusal>) -> Result<Response, String> {
    let began = Instant::now();
    loop {
        match send().await {
            Ok(answer) => return Ok(answer),
            Err(refusal) if refusal.is_passing && began.elapsed() < PATIENCE => {
                tokio::time::sleep(PAUSE).await;
            }
            Err(refusal) => return Err(refusal.text),
        }
    }
}
