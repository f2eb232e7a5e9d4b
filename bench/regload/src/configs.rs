// SPDX-License-Identifier: Apache-2.0
//! Reads of configurations, by their size.

use crate::cmds::{Ctx, row, secs, url_escape};
use crate::http1::{self, Http};
use crate::load::{Check, Fleet, HttpCheck, Make, Outcome, Verdict, drive, drive_http, until};
use crate::stats::{Report, Window};
use anyhow::{Result, ensure};
use serde_json::json;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;

const PATH: &str = "/nacos/v1/cs/configs";
const CONNECTIONS: usize = 16;
const INFLIGHT: usize = 2;

#[derive(clap::Args)]
pub struct ConfigReadArgs {
    /// Read over HTTP instead of gRPC.
    #[arg(long)]
    http: bool,
    /// Bytes of the content.
    #[arg(long, default_value_t = 1000)]
    size: usize,
    #[arg(long, default_value_t = 5.0)]
    duration: f64,
    #[arg(long, default_value_t = 1.0)]
    warmup: f64,
}

/// Properties with a line break in every 35 bytes or so, which JSON must escape.
fn content(size: usize) -> String {
    (0..)
        .flat_map(|n| format!("orders.pool.option{n}=value-{n}\n").into_bytes())
        .take(size)
        .map(char::from)
        .collect()
}

/// Repeats a request until it succeeds. A new server must elect a leader, and Nacos serves a publication with a delay.
async fn until_ok(ctx: &Ctx, request: &[u8], what: &str) -> Result<()> {
    let mut http = Http::new(&ctx.targets[0].http_addr());
    let deadline = Instant::now() + ctx.opts.ready_timeout;
    loop {
        let status = http.call(request).await?;
        if status == 200 {
            return Ok(());
        }
        ensure!(Instant::now() < deadline, "{what} got {status}");
        tokio::time::sleep(secs(0.05)).await;
    }
}

async fn run(ctx: &Ctx, args: &ConfigReadArgs, fleet: &Fleet, get: Vec<u8>, seconds: f64) -> Arc<Outcome> {
    let size = args.size;
    let next = until(Instant::now() + secs(seconds));
    if args.http {
        let check: HttpCheck = Arc::new(move |_, status, body| match status {
            200 if body.len() == size => Verdict::Good,
            200 => Verdict::Wrong,
            _ => Verdict::Bad,
        });
        let make = Arc::new(move |_| get.clone());
        return drive_http(&ctx.targets, CONNECTIONS * INFLIGHT, next, make, check)
            .await
            .0;
    }
    let request =
        json!({"dataId": ctx.space.prefix, "group": ctx.space.group, "tenant": "", "module": "config"})
            .to_string();
    let make: Make = Arc::new(move |_, out| {
        out.clear();
        out.extend_from_slice(request.as_bytes());
        "ConfigQueryRequest"
    });
    let check: Check = Arc::new(move |_, body| body.len() > size);
    drive(&fleet.conns, INFLIGHT, next, make, Some(check)).await
}

pub async fn read(ctx: &Ctx, args: ConfigReadArgs) -> Result<Report> {
    let host = ctx.targets[0].http_addr();
    let name = format!("dataId={}&group={}", ctx.space.prefix, ctx.space.group);
    let form = format!("{name}&content={}", url_escape(&content(args.size)));
    let post = http1::request("POST", &host, PATH, Some(&form));
    let get = http1::request("GET", &host, &format!("{PATH}?{name}"), None);
    until_ok(ctx, &post, "the publication").await?;
    until_ok(ctx, &get, "the first read").await?;

    let fleet = Fleet::plain(&ctx.targets, CONNECTIONS, &ctx.opts).await?;
    run(ctx, &args, &fleet, get.clone(), args.warmup).await;
    let window = Window::open(&ctx.pids);
    let outcome = run(ctx, &args, &fleet, get, args.duration).await;
    let mut result = row("config-read");
    outcome.put(&mut result);
    window.put(&mut result, outcome.ok.load(Relaxed));
    let params = json!({"http": args.http, "size": args.size});
    Ok(ctx.report("config-read", params, vec![result]))
}
