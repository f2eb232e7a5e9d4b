//! Messages that wait in the stream of a client. They are small, because their JSON is written only when they are sent.

use rollcall_core::ConfigurationKey;
use rollcall_net::listen::unread_answers::OF_PIECE;
use rollcall_node::action::Push;
use rollcall_node::{AskedClient, FuzzyMessage};
use smol_str::SmolStr;

/// One message for a client. The queue of each connection has room for 32 from its start, so all contents are boxed.
#[derive(Debug)]
pub enum Outgoing {
    /// Acknowledges the set-up, with the abilities of the server.
    SetupAck,
    /// The current list of a service.
    Push(Box<Push>),
    /// Asks whether the client lives.
    Detect {
        /// The id that the answer repeats.
        request_id: u64,
    },
    /// Asks the client to move: the id that the answer repeats, and the member to move to, if any.
    Reset(Box<(u64, Option<SmolStr>)>),
    /// Tells the client about services that match a pattern, with the id that the answer repeats.
    Fuzzy(Box<(u64, FuzzyMessage)>),
    /// Tells the client about configurations that match a pattern, with the id that the answer repeats.
    FuzzyConfiguration(Box<(u64, FuzzyMessage<ConfigurationKey>)>),
    /// Asks the client what it holds of a configuration.
    ConfigurationMetrics(Box<(AskedClient, ConfigurationKey)>),
    /// Tells the client that a configuration has changed.
    Configuration(Box<ChangedConfiguration>),
    /// Ends the stream.
    End,
    /// Ends the stream with an error: a status code of gRPC, and a text.
    Fail(i32, Box<str>),
}

/// A configuration that has changed.
#[derive(Debug)]
pub struct ChangedConfiguration {
    /// The id that the answer repeats.
    pub request_id: u64,
    /// The configuration.
    pub key: ConfigurationKey,
    /// The namespace as the client writes it.
    pub namespace: Option<SmolStr>,
}

impl Outgoing {
    /// Approximate number of bytes that the message needs in memory while it is sent.
    pub fn size(&self) -> usize {
        match self {
            Outgoing::Push(push) => push.view.text_size().min(OF_PIECE),
            _ => 0,
        }
    }
}
