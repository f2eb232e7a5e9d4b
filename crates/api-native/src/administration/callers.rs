//! `clients/busiest` and `access-log`.

use rollcall_api_types::Page;
use rollcall_api_types::administration::{AccessLogSummary, SummarizeAccessLog};
use rollcall_api_types::naming::{BusyCaller, ListBusiestCallers};
use rollcall_app::cluster::access_logs;
use rollcall_app::naming::busiest;
use rollcall_node::{Subject, Verb};

use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    vec![
        row::<ListBusiestCallers, _>(Verb::Read, |_| Subject::Cluster, list_busiest).in_every_state(),
        row::<SummarizeAccessLog, _>(Verb::Read, |_| Subject::Users, summarize).in_every_state(),
    ]
}

async fn list_busiest(request: Request<ListBusiestCallers>) -> Result<Page<BusyCaller>, Failure> {
    Ok(busiest::page(request.app.application(), &request.sender, request.query).await?)
}

async fn summarize(request: Request<SummarizeAccessLog>) -> Result<AccessLogSummary, Failure> {
    Ok(access_logs::summary(request.app.application(), &request.sender, request.query).await?)
}
