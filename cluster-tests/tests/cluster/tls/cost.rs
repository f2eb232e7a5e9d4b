//! Measures TLS of a node beside a bare server of rustls and hyper, which sends the same answer without any work.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use bytes::Bytes;
use cluster_tests::tls_cluster::TlsCluster;
use cluster_tests::{Instance, Service};
use http::{Request, Response};
use http_body_util::{BodyExt, Empty, Full};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;

use crate::tls::caller::{Caller, acceptor};

const LIST: &str = "/nacos/v1/ns/instance/list?serviceName=measured";
const CONNECTIONS: usize = 16;
const ROUNDS: usize = 5;
const ROUND: Duration = Duration::from_secs(1);

/// Both servers have one thread, and so has the caller.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
#[ignore = "run by scripts/test.sh soak"]
async fn tls_is_measured_beside_a_bare_server() -> Result<()> {
    let tls = TlsCluster::start(1, &[("--tls", "optional"), ("--worker-threads", "1")]).await?;
    let (node, provider) = (tls.node(0).http_address(), tls.node(0).client().await?);
    provider
        .register(&Service::new("measured"), &Instance::at("10.0.0.1", 1))
        .await?;
    let answer = tls.node(0).http().get_json(LIST).await?.to_string();
    let listener = TcpListener::bind((node.ip(), 0)).await?;
    let bare = listener.local_addr()?;
    tokio::spawn(serve(
        listener,
        acceptor(&tls.authority.identity("node"))?,
        answer.into(),
    ));
    let mut caller = Caller::new(&tls.authority, None)?;
    caller.0.resumption = rustls::client::Resumption::disabled();

    println!(
        "| lists per second | node, clear text | node, TLS | bare, TLS | TLS / clear text | node / bare |"
    );
    for (name, n_requests) in [("open connections", 500), ("a new connection each", 1)] {
        let mut rates = [[0.0; ROUNDS]; 3];
        for round in 0..ROUNDS {
            for (rates, (to, caller)) in
                rates
                    .iter_mut()
                    .zip([(node, None), (node, Some(&caller)), (bare, Some(&caller))])
            {
                rates[round] = rate(to, caller, n_requests).await?;
            }
        }
        let [clear, own, bare] = rates.map(|mut rates| {
            rates.sort_by(f64::total_cmp);
            rates[ROUNDS / 2]
        });
        println!(
            "| {name} | {clear:.0} | {own:.0} | {bare:.0} | {:.2} | {:.2} |",
            own / clear,
            own / bare
        );
    }
    Ok(())
}

async fn serve(listener: TcpListener, acceptor: TlsAcceptor, answer: Bytes) -> Result<()> {
    loop {
        let (stream, _) = listener.accept().await?;
        stream.set_nodelay(true)?;
        let (accepting, answer) = (acceptor.accept(stream), answer.clone());
        let service = hyper::service::service_fn(move |_| {
            std::future::ready(Ok::<_, Infallible>(Response::new(Full::new(answer.clone()))))
        });
        tokio::spawn(async move {
            let stream = TokioIo::new(accepting.await?);
            anyhow::Ok(
                hyper::server::conn::http1::Builder::new()
                    .serve_connection(stream, service)
                    .await?,
            )
        });
    }
}

/// Answers per second, with `n_requests` on each connection.
async fn rate(to: SocketAddr, caller: Option<&Caller>, n_requests: u32) -> Result<f64> {
    let begin = Instant::now();
    let one = async |_| {
        let mut n_answers = 0;
        while begin.elapsed() < ROUND {
            match caller {
                Some(caller) => ask(caller.connect(to).await?, n_requests).await?,
                None => ask(TcpStream::connect(to).await?, n_requests).await?,
            }
            n_answers += n_requests;
        }
        anyhow::Ok(f64::from(n_answers))
    };
    let counts = futures_util::future::try_join_all((0..CONNECTIONS).map(&one)).await?;
    Ok(counts.iter().sum::<f64>() / begin.elapsed().as_secs_f64())
}

async fn ask(stream: impl AsyncRead + AsyncWrite + Unpin, n_requests: u32) -> Result<()> {
    let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    let asking = async move {
        for _ in 0..n_requests {
            sender.ready().await?;
            let request = Request::get(LIST)
                .header("host", "localhost")
                .body(Empty::<Bytes>::new())?;
            let answer = sender.send_request(request).await?;
            ensure!(answer.status() == 200);
            answer.into_body().collect().await?;
        }
        Ok(())
    };
    tokio::join!(asking, connection).0
}
