//! An axum service that registers itself as `orders`, calls others by name, and shuts down gracefully:
//! `orders 127.0.0.1:8848`. It works together with the example `stock`.
//!
//! `GET /order` asks `stock` over gRPC, which asks `GET /price` of any instance of `orders`.

use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::uri::PathAndQuery;
use axum::routing::get;
use rollcall_client::{BalancedChannel, Client};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tonic::{Request, Status};
use tonic_prost::ProstCodec;

/// Time in which callers learn that an instance has gone. Those that have just subscribed learn it last.
const DRAIN: Duration = Duration::from_millis(1_500);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let servers = std::env::args()
        .nth(1)
        .ok_or("usage: orders HOST:PORT[,HOST:PORT...]")?;
    let client = Client::builder(servers).app_name("orders").build()?;
    let stock = BalancedChannel::new(client.watch("stock").await?);
    let routes = Router::new()
        .route("/order", get(order))
        .route("/price", get(async || "7"))
        .with_state(stock);

    // Listen first, then register: callers come at once.
    let listener = TcpListener::bind((client.local_ip().await?, 0)).await?;
    let mut terminate = signal(SignalKind::terminate())?;
    let registration = client.register("orders", listener.local_addr()?.into()).await?;
    println!("{}", listener.local_addr()?);

    // Deregister first, then stop listening: callers need a moment to notice.
    let deregistered = async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = tokio::signal::ctrl_c() => {}
        }
        if let Err(error) = registration.end().await {
            eprintln!("cannot deregister: {error}");
        }
        tokio::time::sleep(DRAIN).await;
    };
    axum::serve(listener, routes)
        .with_graceful_shutdown(deregistered)
        .await?;
    Ok(client.shutdown().await?)
}

async fn order(State(stock): State<BalancedChannel>) -> Result<String, (StatusCode, String)> {
    let mut offer = ask_for_offer(stock.clone()).await;
    if offer.is_err() {
        // An instance may have died. The channel now passes it over.
        tokio::time::sleep(RETRY_PAUSE).await;
        offer = ask_for_offer(stock).await;
    }
    offer.map_err(|status| (StatusCode::BAD_GATEWAY, status.to_string()))
}

/// What a generated `StockClient::new(channel).offer("tea")` does.
async fn ask_for_offer(channel: BalancedChannel) -> Result<String, Status> {
    let mut stock = tonic::client::Grpc::new(channel);
    stock.ready().await?;
    let path = PathAndQuery::from_static("/shop.Stock/Offer");
    let response = stock
        .unary(Request::new("tea".to_owned()), path, ProstCodec::default())
        .await?;
    Ok(response.into_inner())
}
