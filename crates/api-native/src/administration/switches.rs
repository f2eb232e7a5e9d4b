//! `switches` and `switch`. The entries and their rules are those of Nacos.

use rollcall_api_types::administration::{ListSwitches, SetSwitch, Switch};
use rollcall_api_types::{ApiError, Page};
use rollcall_app::request::conditions::{Replication, hold};
use rollcall_app::switches;
use rollcall_node::{Subject, Verb};

use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    vec![
        row::<ListSwitches, _>(Verb::Read, |_| Subject::Cluster, list),
        row::<SetSwitch, _>(Verb::Operate, |_| Subject::Cluster, set),
    ]
}

async fn list(request: Request<ListSwitches>) -> Result<Page<Switch>, Failure> {
    let all = switches::listed(request.app.exec().node());
    Ok(Page::of(all, &request.query, |switch| switch.name.clone())?)
}

async fn set(request: Request<SetSwitch>) -> Result<Switch, Failure> {
    let (app, name) = (request.app.application(), &request.query.target.name);
    let present = async {
        let mut all = switches::listed(app.executor().node()).into_iter();
        Ok::<_, Failure>(
            all.find(|switch| switch.name == *name)
                .and_then(|switch| switch.etag),
        )
    };
    let _held = hold(
        app,
        (Replication::Distro, "the switch"),
        request.query.if_match.as_ref(),
        present,
    )
    .await?;
    Ok(switches::set(app.executor(), name, &request.body.value).map_err(ApiError::from)?)
}
