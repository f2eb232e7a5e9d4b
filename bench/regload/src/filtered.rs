// SPDX-License-Identifier: Apache-2.0
//! Reads of a filtered list, and of a service that has only the instances which pass that filter.

use crate::cmds::{Ctx, filtered_list_path, row, secs};
use crate::load::{Check, Fleet, HttpCheck, Make, Outcome, Verdict, drive, drive_http, until, visible};
use crate::stats::{Report, Window};
use crate::zones::{CLUSTERS, dubbo_metadata, instance};
use crate::{http1, wire};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;

const CONNECTIONS: usize = 16;
const INFLIGHT: usize = 2;

#[derive(clap::Args)]
pub struct FilteredArgs {
    /// Read over HTTP instead of gRPC.
    #[arg(long)]
    http: bool,
    /// Instances before the filter.
    #[arg(long, default_value_t = 500)]
    instances: usize,
    /// Select one of two clusters. Otherwise one instance is unhealthy, and the healthy ones are selected.
    #[arg(long)]
    by_cluster: bool,
    /// Use the metadata of Dubbo instead of --metadata.
    #[arg(long)]
    dubbo: bool,
    #[arg(long, default_value_t = 5.0)]
    duration: f64,
    #[arg(long, default_value_t = 1.0)]
    warmup: f64,
}

struct Query {
    service: String,
    clusters: &'static str,
    healthy_only: bool,
    http: bool,
    n_expected: usize,
}

impl Query {
    async fn repeat(&self, ctx: &Ctx, fleet: &Fleet, seconds: f64) -> Arc<Outcome> {
        let n_expected = self.n_expected;
        let next = until(Instant::now() + secs(seconds));
        if self.http {
            let path = filtered_list_path(&ctx.space, &self.service, self.clusters, self.healthy_only);
            let get = http1::request("GET", &ctx.targets[0].http_addr(), &path, None);
            let check: HttpCheck = Arc::new(move |_, status, body| match status {
                200 if wire::host_count(body) == n_expected => Verdict::Good,
                200 => Verdict::Wrong,
                _ => Verdict::Bad,
            });
            let make = Arc::new(move |_| get.clone());
            return drive_http(&ctx.targets, CONNECTIONS * INFLIGHT, next, make, check)
                .await
                .0;
        }
        let fields = json!({"cluster": self.clusters, "healthyOnly": self.healthy_only, "udpPort": 0});
        let request = ctx.space.request(&self.service, fields);
        let make: Make = Arc::new(move |_, out| {
            out.clone_from(&request);
            "ServiceQueryRequest"
        });
        let check: Check = Arc::new(move |_, body| wire::host_count(body) == n_expected);
        drive(&fleet.conns, INFLIGHT, next, make, Some(check)).await
    }
}

async fn fill(ctx: &Ctx, fleet: &Fleet, service: usize, instances: &[Value]) -> Result<()> {
    let fields = json!({"type": "batchRegisterInstance", "instances": instances});
    let request = ctx.space.request(&ctx.space.service(service), fields);
    let reply = fleet.conns[0].call("BatchInstanceRequest", &request).await?;
    ensure!(reply.ok(), "batch refused: {}", reply.text());
    let seen = visible(&fleet.conns, &ctx.space, &[service], instances.len(), secs(20.0)).await?;
    ensure!(seen.bad == 0, "{}", seen.example.unwrap_or_default());
    Ok(())
}

pub async fn filtered(ctx: &Ctx, args: FilteredArgs) -> Result<Report> {
    ensure!(args.instances >= 2, "--instances must be at least 2");
    let given: Value = serde_json::from_str(&ctx.space.metadata)?;
    let metadata = |number| {
        if args.dubbo {
            dubbo_metadata(number)
        } else {
            given.clone()
        }
    };
    let mut all: Vec<_> = (0..args.instances)
        .map(|number| instance(number, metadata(number)))
        .collect();
    let mut selected = all.clone();
    if args.by_cluster {
        selected.retain(|instance| instance["clusterName"] == CLUSTERS[0]);
    } else {
        all[args.instances / 2]["healthy"] = json!(false);
        selected.remove(args.instances / 2);
    }

    let fleet = Fleet::plain(&ctx.targets, CONNECTIONS, &ctx.opts).await?;
    let mut rows = Vec::new();
    for (service, filters) in [true, false].into_iter().enumerate() {
        fill(ctx, &fleet, service, if filters { &all } else { &selected }).await?;
        let query = Query {
            service: ctx.space.service(service),
            clusters: if filters && args.by_cluster {
                CLUSTERS[0]
            } else {
                ""
            },
            healthy_only: filters && !args.by_cluster,
            http: args.http,
            n_expected: selected.len(),
        };
        query.repeat(ctx, &fleet, args.warmup).await;
        let window = Window::open(&ctx.pids);
        let outcome = query.repeat(ctx, &fleet, args.duration).await;
        let n_lists = outcome.ok.load(Relaxed);
        let mut result = row(if filters { "filtered" } else { "unfiltered" });
        outcome.put(&mut result);
        window.put(&mut result, n_lists);
        result.insert(
            "list_bytes".into(),
            json!(outcome.bytes.load(Relaxed).checked_div(n_lists)),
        );
        rows.push(result);
    }
    let params = json!({"http": args.http, "instances": args.instances, "by_cluster": args.by_cluster, "dubbo": args.dubbo});
    Ok(ctx.report("filtered", params, rows))
}
