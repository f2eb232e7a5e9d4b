//! `rollcall drain`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use clap::Args;
use rollcall_api_types::administration::{AtNode, ClusterNode, DrainNode, EndDrain, ListNodes};
use rollcall_api_types::naming::{ClientInfo, ClientTransport, ClientsQuery, ListClients};
use rollcall_api_types::{ColdSort, Paging, Span};
use tokio::time::{Instant, sleep};

use crate::connection::node_url::NodeUrl;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::naming::clients::note_clients;
use crate::output::{Output, counted};
use crate::progress::Progress;

/// Time between two looks at the connections of a node that is drained.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Time in which a client that has left registers at another member.
const ARRIVAL_TIME: Duration = Duration::from_secs(5);

/// Moves the gRPC clients of a member to the others, and keeps new ones away
#[derive(Args)]
#[command(
    after_help = "Take the node out of a load balancer first, unless that checks readiness with failIfDrained=true.\n\
                  The drain outlasts restarts. The node stays a member, and serves HTTP."
)]
pub(crate) struct MemberDrainArguments {
    /// its address, as `members` shows it [default: the asked node]
    member: Option<String>,
    /// how long to wait for its clients to leave; 0s does not wait
    #[arg(long, value_name = "time", default_value = "30s")]
    wait: Span,
    /// let it take clients again
    #[arg(long, conflicts_with = "wait")]
    undo: bool,
}

/// `rollcall drain`.
pub(crate) async fn drain(
    call: &Invocation,
    arguments: MemberDrainArguments,
) -> Result<Outcome, CommandError> {
    let named = arguments
        .member
        .map(|text| text.parse().map_or(text, |url: NodeUrl| url.address));
    if named.is_none() && call.target.nodes.len() > 1 {
        return Err(CommandError::Usage(
            "several nodes may be asked, so name the member to drain".into(),
        ));
    }
    let member = find(call, named.as_deref()).await?.address;
    let at = AtNode {
        node: Some(member.clone()),
    };
    if arguments.undo {
        call.connection.call::<EndDrain>(&at, &()).await?;
        return Ok(Output::line(format_args!("{member} takes clients again")).into());
    }
    let patience = Duration::from(arguments.wait);
    let before = if patience.is_zero() {
        Vec::new()
    } else {
        clients(call).await?
    };
    let moved = call.connection.call::<DrainNode>(&at, &()).await?;
    let undo = format!("`rollcall drain {member} --undo` ends this");
    if patience.is_zero() {
        let done = format!(
            "drained {member}: {} asked to move. {undo}",
            counted(moved.clients, "client")
        );
        return Ok(Outcome::without(Output::line(done), &moved.missing));
    }
    let deadline = Instant::now() + patience;
    let n_left = connections_left(call, &member, moved.clients, deadline).await?;
    let deadline = deadline.min(Instant::now() + ARRIVAL_TIME);
    let (after, absent) = loop {
        let after = clients(call).await?;
        let absent = not_arrived(&member, &before, &after);
        if absent.is_empty() || Instant::now() >= deadline {
            break (after, absent);
        }
        sleep(POLL_INTERVAL).await;
    };
    note_clients(absent.iter().map(|client| {
        let finding = match after.iter().any(|other| other.identity == client.identity) {
            true => "stays",
            false => "has left, and is at no other member",
        };
        (&client.identity, finding.to_owned())
    }));
    let n_asked = before
        .iter()
        .filter(|client| client.identity.node == member)
        .count();
    let arrived = counted(n_asked - absent.len(), "client");
    if n_left > 0 {
        return Err(CommandError::Failed(format!(
            "{member} is drained, and {arrived} moved, but it still has {}. A client needs the address of another member, and Python \
             clients never move. {undo}",
            counted(n_left, "connection")
        )));
    }
    let done = format!("drained {member}: {arrived} moved. {undo}");
    Ok(Outcome::without(Output::line(done), &moved.missing))
}

/// Waits until a member has no connections. Returns those that it still has at the deadline.
async fn connections_left(
    call: &Invocation,
    member: &str,
    n_asked: usize,
    deadline: Instant,
) -> Result<usize, CommandError> {
    let (mut progress, mut n_left) = (Progress::new("Moved", Some(n_asked as u64)), n_asked);
    while n_left > 0 && Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
        let n_now = find(call, Some(member)).await?.connections.unwrap_or_default();
        progress.add(n_left.saturating_sub(n_now) as u64);
        n_left = n_now;
    }
    Ok(n_left)
}

/// The gRPC clients of all members.
async fn clients(call: &Invocation) -> Result<Vec<ClientInfo>, CommandError> {
    let query = ClientsQuery::default();
    let mut all = call
        .connection
        .list::<ListClients, _>(&query, usize::MAX)
        .await?
        .items;
    all.retain(|client| client.identity.transport == ClientTransport::Grpc);
    Ok(all)
}

/// The clients of a member for which no other member has a new connection with the same address, application, SDK and instances.
fn not_arrived<'a>(member: &str, before: &'a [ClientInfo], after: &[ClientInfo]) -> Vec<&'a ClientInfo> {
    let known = BTreeSet::from_iter(before.iter().map(|it| (&it.identity.node, &it.identity.client)));
    let is_new = |it: &&ClientInfo| {
        it.identity.node != member && !known.contains(&(&it.identity.node, &it.identity.client))
    };
    let mut arrivals = BTreeMap::<_, Vec<&ClientInfo>>::new();
    for client in after.iter().filter(is_new) {
        let who = &client.identity;
        arrivals
            .entry((&who.ip, &who.application, &who.sdk))
            .or_default()
            .push(client);
    }
    let mut asked = Vec::from_iter(before.iter().filter(|client| client.identity.node == member));
    // A client without instances matches any connection, so it chooses last.
    asked.cold_sort_by_key(|client| Reverse(client.registers.len()));
    asked.retain(|client| {
        let who = &client.identity;
        let alike = arrivals.entry((&who.ip, &who.application, &who.sdk)).or_default();
        let found = alike
            .iter()
            .position(|new| client.registers.iter().all(|key| new.registers.contains(key)));
        found.map(|at| alike.swap_remove(at)).is_none()
    });
    asked
}

/// The member with this address, or else the node that is asked.
async fn find(call: &Invocation, address: Option<&str>) -> Result<ClusterNode, CommandError> {
    let members = call
        .connection
        .list::<ListNodes, _>(&Paging::default(), usize::MAX)
        .await?
        .items;
    let found = members
        .iter()
        .find(|member| address.map_or(member.asked, |address| member.address == address));
    found.cloned().ok_or_else(|| {
        let all: Vec<_> = members.iter().map(|member| member.address.as_str()).collect();
        CommandError::Failed(format!(
            "{} is no member. These are: {}",
            address.unwrap_or_default(),
            all.join(", ")
        ))
    })
}
