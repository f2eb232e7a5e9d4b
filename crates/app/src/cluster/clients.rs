//! Moves gRPC clients between members.

use rollcall_api_types::ApiError;
use rollcall_api_types::administration::{ClientMove, MovedClients};
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::application::Application;
use crate::cluster::nodes;
use crate::request::member_questions::{self, Question};
use crate::request::sender::Sender;

/// The share by which a member may have more clients than the mean, unless an operator names another.
pub const USUAL_EXCESS: f64 = 0.1;

/// Tells a member which of its clients are to move. It answers with their number.
#[derive(Serialize, Deserialize)]
pub enum Move {
    /// Those above its share.
    Excess,
    /// One connection, perhaps to a given member.
    Connection(String, Option<SmolStr>),
    /// All but this many.
    AllBut(usize, Option<SmolStr>),
}

impl Question for Move {
    const NAME: &'static str = "moveClients";
    type Answer = usize;

    async fn answer(self, app: &Application, _: Scope) -> usize {
        app.executor().with_node(|node, turn| match self {
            Move::Excess => node.moves.even_out(USUAL_EXCESS, turn),
            Move::Connection(id, to) => node.moves.reset_connection(&id, to, turn).into(),
            Move::AllBut(n_kept, to) => node.moves.shed_connections(n_kept, to, turn),
        })
    }
}

/// Tells a member to send away its clients above the mean, if it has more than that by a given share.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EvenOutBy {
    /// The share, as a finite number.
    pub loader_factor: f64,
}

impl Question for EvenOutBy {
    const NAME: &'static str = "evenOutBy";
    /// Always true.
    type Answer = bool;

    async fn answer(self, app: &Application, _: Scope) -> bool {
        app.executor()
            .with_node(|node, turn| node.moves.even_out(self.loader_factor, turn));
        true
    }
}

fn moved(clients: usize) -> MovedClients {
    MovedClients {
        clients,
        missing: Vec::new(),
    }
}

/// Lets each member send away the clients above its share.
pub async fn even_out(app: &Application, sender: &Sender) -> MovedClients {
    let all = member_questions::ask_all(app, sender, Move::Excess).await;
    MovedClients {
        clients: all.answers.iter().map(|(_, n_clients)| n_clients).sum(),
        missing: all.missing,
    }
}

/// Asks clients of the member `from`, or of this node, to move.
///
/// # Errors
/// 400 for a wrong wish, 404 for an unknown member or connection, 409 for a drained target, 503 for a silent member.
pub async fn move_clients(
    app: &Application,
    sender: &Sender,
    from: Option<&str>,
    wish: ClientMove,
) -> Result<MovedClients, ApiError> {
    // Only members are targets. Otherwise clients could be sent to a foreign server.
    let to = wish
        .to
        .map(|to| nodes::member(app, "to", Some(&to)).map(SmolStr::from))
        .transpose()?;
    if let Some(to) = to
        .as_ref()
        .filter(|to| app.executor().node().moves.is_member_drained(to))
    {
        return Err(ApiError::conflict(format_args!("{to} is drained, and takes no clients")).at("to"));
    }
    let question = match (&wish.connection, wish.keep) {
        (Some(id), None) if id.len() <= 256 => Move::Connection(id.clone(), to),
        (Some(_), None) => return Err(ApiError::invalid("connection", "it is too long for an id")),
        (None, Some(n_kept @ 1..)) => Move::AllBut(n_kept as usize, to),
        (None, Some(_)) => {
            return Err(ApiError::invalid(
                "keep",
                "want at least 1; to move all clients, drain the node",
            ));
        }
        _ => return Err(ApiError::invalid("connection", "send either it or keep")),
    };
    match (nodes::ask(app, sender, from, question).await?, wish.connection) {
        ((node, 0), Some(id)) => Err(ApiError::not_found(format_args!(
            "{node} has no connection {id:?} of an SDK"
        ))
        .at("connection")),
        ((_, n_clients), _) => Ok(moved(n_clients)),
    }
}
