//! `switches` and `switch`. The entries and their rules are those of Nacos.

use rollcall_api_types::administration::{ListSwitches, SetSwitch, Switch};
use rollcall_api_types::{ApiError, Page};
use rollcall_node::{Subject, Verb};

use crate::http::naming::switches;
use crate::native::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    vec![
        row::<ListSwitches>(Verb::Read, |_| Subject::Cluster, list),
        row::<SetSwitch>(Verb::Operate, |_| Subject::Cluster, set),
    ]
}

async fn list(request: Request<ListSwitches>) -> Result<Page<Switch>, Failure> {
    let all = switches::listed(request.app.exec().node());
    Ok(Page::of(all, &request.query, |switch| switch.name.clone())?)
}

async fn set(request: Request<SetSwitch>) -> Result<Switch, Failure> {
    let (exec, name) = (request.app.exec(), &request.query.name);
    let switch = switches::listed(exec.node())
        .into_iter()
        .find(|switch| switch.name == *name);
    let switch =
        switch.ok_or_else(|| ApiError::not_found(format_args!("there is no switch {name:?}")).at("name"))?;
    let value = switches::stored(name, request.body.value.trim(), exec.node().limits());
    let value = value.map_err(|failure| Failure::from(failure).at("value"))?;
    exec.with_node(|node, turn| node.switches.set(name, value.as_str().into(), false, turn))?;
    Ok(Switch { value, ..switch })
}
