// SPDX-License-Identifier: Apache-2.0
//! Durable writes: publications of configurations, or the same as puts at etcd.

use crate::cmds::{row, secs, Ctx};
use crate::grpc::Conn;
use crate::load::{Fleet, Outcome};
use crate::stats::{Report, Window};
use crate::wire;
use anyhow::Result;
use serde_json::json;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::Arc;
use std::time::Instant;
use tokio::task::JoinSet;

/// Number of keys. Later writes replace their contents.
const KEYS: u64 = 10_000;
const CONNS_PER_TARGET: usize = 4;
const FILL_STEP_SECONDS: f64 = 0.25;

#[derive(clap::Args, Clone, Copy)]
pub struct PublishArgs {
    /// Writers, each with one open request. Each uses the targets in turn.
    #[arg(long, default_value_t = 1)]
    writers: usize,
    /// Size of a content.
    #[arg(long, default_value_t = 1024)]
    bytes: usize,
    /// The targets are members of etcd.
    #[arg(long)]
    etcd: bool,
    /// The warm-up goes on until this many writes are sent.
    #[arg(long, default_value_t = 0)]
    fill: u64,
    #[arg(long, default_value_t = 10.0)]
    duration: f64,
    #[arg(long, default_value_t = 2.0)]
    warmup: f64,
}

struct Load {
    ctx: Ctx,
    args: PublishArgs,
    conns: Vec<Arc<Conn>>,
    n_sent: AtomicU64,
}

impl Load {
    async fn write(&self) -> Result<()> {
        let number = self.n_sent.fetch_add(1, Relaxed);
        let conn = &self.conns[number as usize % self.conns.len()];
        let space = &self.ctx.space;
        let key = format!("{}-{}", space.prefix, number % KEYS);
        let mut content = format!("{number}=");
        content.push_str(&"x".repeat(self.args.bytes.saturating_sub(content.len())));
        if self.args.etcd {
            let put = wire::etcd_put(key.as_bytes(), content.as_bytes());
            return conn.send_frame(put).await.map(drop);
        }
        let body = format!(
            r#"{{"dataId":"{key}","group":"{}","tenant":"{}","content":"{content}","module":"config"}}"#,
            space.group, space.namespace
        );
        let reply = conn.call("ConfigPublishRequest", body.as_bytes()).await?;
        anyhow::ensure!(reply.ok(), reply.text());
        Ok(())
    }

    async fn run(self: &Arc<Self>, seconds: f64) -> Arc<Outcome> {
        let (out, begin) = (Arc::new(Outcome::default()), Instant::now());
        let mut writers = JoinSet::new();
        for _ in 0..self.args.writers {
            let (load, out) = (self.clone(), out.clone());
            writers.spawn(async move {
                while begin.elapsed() < secs(seconds) {
                    let at = Instant::now();
                    match load.write().await {
                        Ok(()) => {
                            out.hist.record(at.elapsed());
                            out.ok.fetch_add(1, Relaxed);
                        }
                        Err(error) => out.fail(|| format!("{error:#}")),
                    }
                }
            });
        }
        writers.join_all().await;
        if let Ok(mut elapsed) = out.elapsed_s.lock() {
            *elapsed = begin.elapsed().as_secs_f64();
        }
        out
    }
}

pub async fn publish(ctx: &Ctx, args: PublishArgs) -> Result<Report> {
    let n_conns = CONNS_PER_TARGET * ctx.targets.len();
    let mut conns = Vec::new();
    if args.etcd {
        for target in ctx.targets.iter().cycle().take(n_conns) {
            let path = "etcdserverpb.KV/Put";
            conns.push(Arc::new(
                Conn::connect(target, path, &ctx.opts, &Arc::default()).await?,
            ));
        }
    } else {
        conns = Fleet::plain(&ctx.targets, n_conns, &ctx.opts).await?.conns;
    }
    let load = Arc::new(Load {
        ctx: ctx.clone(),
        args,
        conns,
        n_sent: AtomicU64::new(0),
    });
    // A new cluster must elect a leader first.
    let give_up = Instant::now() + ctx.opts.ready_timeout;
    while load.write().await.is_err() && Instant::now() < give_up {}
    load.run(args.warmup).await;
    while load.n_sent.load(Relaxed) < args.fill {
        let failed = load.run(FILL_STEP_SECONDS).await.ok.load(Relaxed) == 0;
        anyhow::ensure!(!failed, "no write of --fill succeeds");
    }
    let window = Window::open(&ctx.pids);
    let out = load.run(args.duration).await;
    let mut r = row("publish");
    out.put(&mut r);
    r.insert("writes_per_s".into(), r["per_s"].clone());
    window.put(&mut r, out.ok.load(Relaxed));
    let params = json!({"writers": args.writers, "bytes": args.bytes});
    Ok(ctx.report("publish", params, vec![r]))
}
