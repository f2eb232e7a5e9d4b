//! Clients that move from one member to another: when they are asked to. `clients/departures.rs` keeps their rows until
//! they have registered there.
//!
//! | file | what it does |
//! |---|---|
//! | `ask_to_move` | asks clients to move: for operators, and for the other files |
//! | `drained_members` | which members operators keep free of clients |
//! | `evacuation` | the pace at which `minority` and `store_lag` send all clients away |
//! | `even_out` | sends a few clients to members with fewer |
//! | `minority` | sends clients to the larger side of a cut network |
//! | `redials` | slows down clients that cannot move, and dial this node again |
//! | `store_lag` | sends clients to members whose copies of the store are current |

pub mod ask_to_move;
pub(crate) mod drained_members;
mod evacuation;
pub(crate) mod even_out;
pub(crate) mod minority;
pub mod redials;
pub(crate) mod store_lag;
