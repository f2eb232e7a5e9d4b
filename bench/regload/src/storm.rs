// SPDX-License-Identifier: Apache-2.0
//! All clients return at once after an outage. Each connects, registers its instances and subscribes to as many services.

use crate::cmds::{row, secs, Ctx, Shape};
use crate::grpc::{Conn, PushCounters, PushSink};
use crate::load::{address, spread, REGISTER};
use crate::stats::{num, Report, Window};
use crate::wire;
use anyhow::{Context, Result};
use memchr::memmem::Finder;
use serde_json::json;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// The Java client waits this long for a response, and repeats failed registrations and subscriptions with this period.
const PATIENCE: Duration = Duration::from_secs(3);
const RECONNECT_PAUSE: Duration = Duration::from_millis(500);
const LIMIT_SECONDS: f64 = 300.0;

struct Storm {
    ctx: Ctx,
    shape: Shape,
    /// Finds the number of a service in a list.
    prefix: Finder<'static>,
    pushes: Arc<PushCounters>,
    n_requests: AtomicU64,
    n_refused: AtomicU64,
    n_late: AtomicU64,
    n_failed_connects: AtomicU64,
}

impl Storm {
    /// The number of the service, if this is its complete list.
    fn complete(&self, list: &[u8]) -> Option<usize> {
        let number = &list[self.prefix.find(list)? + self.prefix.needle().len()..];
        let n_digits = number
            .iter()
            .take_while(|byte| byte.is_ascii_digit())
            .count();
        let number = std::str::from_utf8(&number[..n_digits])
            .ok()?
            .parse()
            .ok()?;
        (wire::host_count(list) == self.shape.per).then_some(number)
    }

    /// Repeats a request until it succeeds. `None` when the connection is lost.
    async fn call(&self, conn: &Conn, kind: &str, body: &[u8]) -> Option<()> {
        while !conn.is_down() {
            self.n_requests.fetch_add(1, Relaxed);
            match timeout(PATIENCE, conn.call(kind, body)).await {
                Ok(Ok(reply)) if reply.ok() => return Some(()),
                Ok(_) => self.n_refused.fetch_add(1, Relaxed),
                Err(_) => self.n_late.fetch_add(1, Relaxed),
            };
            sleep(PATIENCE).await;
        }
        None
    }

    /// One life of a connection. Returns it when pushes have brought all its lists.
    async fn attempt(self: &Arc<Self>, client: usize, jobs: &[u64]) -> Option<Conn> {
        let (
            Ctx {
                targets,
                space,
                opts,
                ..
            },
            per,
        ) = (&self.ctx, self.shape.per);
        let wanted =
            |job: &u64| (*job as usize / per + self.shape.services / 2) % self.shape.services;
        let (lacking, mut seen) = watch::channel(jobs.iter().map(wanted).collect::<BTreeSet<_>>());
        let storm = self.clone();
        let sink: PushSink = Arc::new(move |_, list| {
            if let Some(service) = storm.complete(list) {
                lacking.send_if_modified(|lacking| lacking.remove(&service));
            }
        });
        let target = &targets[client % targets.len()];
        let conn = Conn::open(target, opts, &self.pushes, Some(sink))
            .await
            .ok()?;
        let mut body = Vec::new();
        for job in jobs.iter().map(|job| *job as usize) {
            let service = space.service(job / per);
            space.instance_request(
                &mut body,
                REGISTER,
                &service,
                address(job),
                8080,
                &space.metadata,
            );
            self.call(&conn, "InstanceRequest", &body).await?;
        }
        for service in jobs.iter().map(wanted) {
            space.subscribe_request(&mut body, &space.service(service), true);
            self.call(&conn, "SubscribeServiceRequest", &body).await?;
        }
        seen.wait_for(BTreeSet::is_empty).await.ok()?;
        Some(conn)
    }
}

pub async fn storm(ctx: &Ctx, shape: Shape) -> Result<Report> {
    let storm = Arc::new(Storm {
        ctx: ctx.clone(),
        shape,
        prefix: Finder::new(&format!("{}-", ctx.space.prefix)).into_owned(),
        pushes: Arc::default(),
        n_requests: AtomicU64::new(0),
        n_refused: AtomicU64::new(0),
        n_late: AtomicU64::new(0),
        n_failed_connects: AtomicU64::new(0),
    });
    let (window, mut clients) = (Window::open(&ctx.pids), JoinSet::new());
    for (client, jobs) in spread(shape.services, shape.per, shape.conns)?
        .into_iter()
        .enumerate()
    {
        let storm = storm.clone();
        clients.spawn(async move {
            loop {
                if let Some(conn) = storm.attempt(client, &jobs).await {
                    return conn;
                }
                storm.n_failed_connects.fetch_add(1, Relaxed);
                sleep(RECONNECT_PAUSE).await;
            }
        });
    }
    let served = timeout(secs(LIMIT_SECONDS), clients.join_all()).await;
    let _conns =
        served.with_context(|| format!("some clients lack a list after {LIMIT_SECONDS} s"))?;
    let mut r = row("storm");
    r.insert("storm_s".into(), num(window.elapsed().as_secs_f64()));
    for (name, count) in [
        ("requests", &storm.n_requests),
        ("refused", &storm.n_refused),
        ("late", &storm.n_late),
        ("failed_connects", &storm.n_failed_connects),
        ("pushes", &storm.pushes.notify),
    ] {
        r.insert(name.into(), json!(count.load(Relaxed)));
    }
    window.put(&mut r, storm.n_requests.load(Relaxed));
    let params = json!({"conns": shape.conns, "services": shape.services, "per": shape.per});
    Ok(ctx.report("storm", params, vec![r]))
}
