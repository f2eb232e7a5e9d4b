// SPDX-License-Identifier: Apache-2.0
//! The CPU time of servers that hold instances, without changes and with a few.

use crate::cmds::{register_all, row, secs, Ctx, Shape};
use crate::load::{address, Fleet, Rng, REGISTER};
use crate::stats::{num, Report, Window};
use anyhow::{ensure, Result};
use serde_json::{json, Map, Value};
use tokio::time::{interval, sleep};

#[derive(clap::Args, Clone, Copy)]
pub struct IdleArgs {
    /// Seconds between the last registration and the first measurement.
    #[arg(long, default_value_t = 10.0)]
    settle: f64,
    /// Seconds of each measurement.
    #[arg(long, default_value_t = 20.0)]
    duration: f64,
    /// Changes a second, of random instances, in a second measurement. 0 for none.
    #[arg(long, default_value_t = 0.0)]
    changes: f64,
}

/// A row with the mean CPU time of the servers.
fn cpu_row(ctx: &Ctx, step: &str, window: &Window) -> Map<String, Value> {
    let share = window.server_cpu() / window.elapsed().as_secs_f64() / ctx.pids.len() as f64;
    let mut r = row(step);
    r.insert("cpu_pct".into(), num(100.0 * share));
    window.put(&mut r, 0);
    r
}

pub async fn idle(ctx: &Ctx, shape: Shape, args: IdleArgs) -> Result<Report> {
    ensure!(!ctx.pids.is_empty(), "idle needs --pid");
    let fleet = Fleet::plain(&ctx.targets, shape.conns, &ctx.opts).await?;
    let (registered, n_instances) = register_all(ctx, &fleet, shape).await?;
    sleep(secs(args.settle)).await;
    let window = Window::open(&ctx.pids);
    sleep(secs(args.duration)).await;
    let mut rows = vec![registered, cpu_row(ctx, "idle", &window)];
    if args.changes > 0.0 && n_instances > 0 {
        let (mut random, mut body, space) = (Rng(1), Vec::new(), &ctx.space);
        let (mut ticks, window) = (interval(secs(1.0 / args.changes)), Window::open(&ctx.pids));
        while window.elapsed() < secs(args.duration) {
            ticks.tick().await;
            let job = random.next() as usize % (shape.services * shape.per);
            let (service, weight) = (
                space.service(job / shape.per),
                2 + random.next() as usize % 1000,
            );
            space.weighted_request(
                &mut body,
                REGISTER,
                &service,
                address(job),
                8080,
                weight,
                &space.metadata,
            );
            // `spread` has given the instance to this connection.
            let reply = fleet.conns[job % shape.conns]
                .call("InstanceRequest", &body)
                .await?;
            ensure!(reply.ok(), "a change is refused: {}", reply.text());
        }
        rows.push(cpu_row(ctx, "changes", &window));
    }
    let params =
        json!({"conns": shape.conns, "instances": n_instances, "changes_per_s": args.changes});
    Ok(ctx.report("idle", params, rows))
}
