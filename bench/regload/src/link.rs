// SPDX-License-Identifier: Apache-2.0
//! The time until a change of a long list has reached all subscribers, with gzip and without.
//!
//! The clock stops at the last byte. Subscribers unpack and acknowledge only afterwards: real ones have their own machines.

use crate::cmds::{Ctx, row, secs};
use crate::grpc::{Arrival, Conn, ConnOpts, PushCounters, PushSink};
use crate::load::REGISTER;
use crate::stats::{Hist, Report, num};
use crate::wire;
use crate::zones::{dubbo_metadata, instance};
use anyhow::{Context, Result, ensure};
use serde_json::{Map, Value, json};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::{sleep, timeout};

const PATIENCE: Duration = Duration::from_secs(20);
/// Longer than the hold of a new subscription, and than the longest merge window.
const QUIET: Duration = Duration::from_millis(800);
/// Time in which the server takes the last acknowledgements.
const AFTERMATH: Duration = Duration::from_millis(20);
/// The first changes open the windows of TCP, and are not counted.
const N_WARMING: usize = 2;

#[derive(clap::Args, Clone, Copy)]
pub struct LinkArgs {
    /// Instances with the metadata of Dubbo.
    #[arg(long, default_value_t = 500)]
    instances: usize,
    /// Subscribers that announce gzip. As many announce nothing, and follow an equal service.
    #[arg(long, default_value_t = 100)]
    subscribers: usize,
    /// Changes of each service. The services take turns.
    #[arg(long, default_value_t = 15)]
    changes: usize,
}

/// A service with its subscribers, and what was measured of it.
struct Side {
    service: String,
    /// The one of all other instances, and the one of the instance that changes.
    providers: [Conn; 2],
    subscribers: Vec<Conn>,
    arrivals: UnboundedReceiver<Arrival>,
    /// For each list that a subscriber has read: its number of hosts, and that of its change.
    lists: UnboundedReceiver<(usize, Option<usize>)>,
    times: Hist,
    cpu: Vec<f64>,
    n_bytes: usize,
}

/// Waits for a server that starts.
async fn connect(ctx: &Ctx, opts: &ConnOpts, sink: Option<PushSink>) -> Result<Conn> {
    let (counters, deadline) = (Arc::<PushCounters>::default(), Instant::now() + PATIENCE);
    loop {
        match Conn::open(&ctx.targets[0], opts, &counters, sink.clone()).await {
            Err(_) if Instant::now() < deadline => sleep(secs(0.1)).await,
            opened => return opened,
        }
    }
}

/// CPU seconds of the living threads of these processes. The sum for a process is too coarse for one change.
fn cpu_seconds(pids: &[u32]) -> Result<f64> {
    let mut nanoseconds = 0.0;
    for pid in pids {
        for thread in std::fs::read_dir(format!("/proc/{pid}/task"))? {
            let text = std::fs::read_to_string(thread?.path().join("schedstat")).unwrap_or_default();
            nanoseconds += text.split(' ').next().and_then(|n| n.parse().ok()).unwrap_or(0.0);
        }
    }
    Ok(nanoseconds / 1e9)
}

/// The number that the changing instance has in its metadata.
fn change_in(list: &[u8]) -> Option<usize> {
    const KEY: &[u8] = b"\"change\":\"";
    let rest = &list[memchr::memmem::find(list, KEY)? + KEY.len()..];
    std::str::from_utf8(&rest[..memchr::memchr(b'"', rest)?]).ok()?.parse().ok()
}

impl Side {
    async fn start(ctx: &Ctx, args: LinkArgs, gzip: bool) -> Result<Self> {
        let ((arrived, arrivals), (read, lists)) = (unbounded_channel(), unbounded_channel());
        let mut side = Side {
            service: ctx.space.service(gzip.into()),
            providers: [connect(ctx, &ctx.opts, None).await?, connect(ctx, &ctx.opts, None).await?],
            subscribers: Vec::new(),
            arrivals,
            lists,
            times: Hist::default(),
            cpu: Vec::new(),
            n_bytes: 0,
        };
        let others = (0..args.instances).filter(|number| *number != args.instances / 2);
        let others = Vec::from_iter(others.map(|number| instance(number, dubbo_metadata(number))));
        let fields = json!({"type": "batchRegisterInstance", "instances": others});
        side.call(ctx, &side.providers[0], "BatchInstanceRequest", fields).await?;
        side.register(ctx, args, 0).await?;

        let opts = ConnOpts {
            gzip,
            arrivals: Some(arrived),
            ..ctx.opts.clone()
        };
        let sink: PushSink = Arc::new(move |kind, body| {
            if kind == "NotifySubscriberRequest" {
                let _ = read.send((wire::host_count(body), change_in(body)));
            }
        });
        for _ in 0..args.subscribers {
            let conn = connect(ctx, &opts, Some(sink.clone())).await?;
            let fields = json!({"subscribe": true, "clusters": ""});
            side.call(ctx, &conn, "SubscribeServiceRequest", fields).await?;
            // Each subscription gets one push of the current list.
            side.receive(1, args, 0).await?;
            side.subscribers.push(conn);
        }
        Ok(side)
    }

    async fn call(&self, ctx: &Ctx, conn: &Conn, kind: &str, fields: Value) -> Result<()> {
        let request = ctx.space.request(&self.service, fields);
        let reply = timeout(PATIENCE, conn.call(kind, &request)).await??;
        ensure!(reply.ok(), "{kind} is refused: {}", reply.text());
        Ok(())
    }

    async fn register(&self, ctx: &Ctx, args: LinkArgs, change: usize) -> Result<()> {
        let mut metadata = dubbo_metadata(args.instances / 2);
        metadata["change"] = change.to_string().into();
        let fields = json!({"type": REGISTER, "instance": instance(args.instances / 2, metadata)});
        self.call(ctx, &self.providers[1], "InstanceRequest", fields).await
    }

    /// Waits for so many pushes, and then lets their subscribers read them. Returns the time of the last byte.
    async fn receive(&mut self, n_pushes: usize, args: LinkArgs, change: usize) -> Result<Instant> {
        let mut arrivals = Vec::new();
        while arrivals.len() < n_pushes {
            arrivals.extend(timeout(PATIENCE, self.arrivals.recv()).await.context("a push is missing")?);
        }
        self.n_bytes = arrivals.iter().map(|arrival| arrival.n_bytes).sum::<usize>() / n_pushes;
        let last = arrivals.into_iter().map(|arrival| arrival.at).max();
        for _ in 0..n_pushes {
            let list = timeout(PATIENCE, self.lists.recv()).await.context("a push is not readable")?;
            ensure!(list == Some((args.instances, Some(change))), "change {change} was pushed as {list:?}");
        }
        last.context("no subscriber")
    }

    async fn change(&mut self, ctx: &Ctx, args: LinkArgs, change: usize) -> Result<()> {
        let (cpu, began) = (cpu_seconds(&ctx.pids)?, Instant::now());
        self.register(ctx, args, change).await?;
        let last = self.receive(args.subscribers, args, change).await?;
        sleep(AFTERMATH).await;
        if change > N_WARMING {
            self.times.record(last - began);
            self.cpu.push(cpu_seconds(&ctx.pids)? - cpu);
        }
        Ok(())
    }

    fn row(mut self, name: &str) -> Map<String, Value> {
        let mut result = row(name);
        self.times.put_as(&mut result, "last_byte_");
        result.insert("push_bytes".into(), json!(self.n_bytes));
        self.cpu.sort_by(f64::total_cmp);
        let of_push = self.cpu[self.cpu.len() / 2] / self.subscribers.len() as f64;
        if of_push > 0.0 {
            result.insert("server_cpu_us_per_op".into(), num(of_push * 1e6));
        }
        result
    }
}

pub async fn link(ctx: &Ctx, args: LinkArgs) -> Result<Report> {
    ensure!(args.instances >= 20, "--instances must be at least 20");
    ensure!(args.subscribers > 0 && args.changes > 0, "--subscribers and --changes must be above 0");
    let mut sides = [Side::start(ctx, args, true).await?, Side::start(ctx, args, false).await?];
    sleep(QUIET).await;
    for change in 1..=N_WARMING + args.changes {
        for side in &mut sides {
            side.change(ctx, args, change).await?;
            sleep(QUIET / 2).await;
        }
    }
    let [gzip, plain] = sides;
    let params = json!({"instances": args.instances, "subscribers": args.subscribers, "changes": args.changes});
    Ok(ctx.report("link", params, vec![gzip.row("gzip"), plain.row("plain")]))
}
