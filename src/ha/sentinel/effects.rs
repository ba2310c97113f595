//! What the state machine wants done outside of it.

use std::net::IpAddr;

use super::events::{Event, Level};
use super::link::ConnectionId;
use super::scripts::Script;

/// What the node has to do. The order matters.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Effect {
    /// Look up the host, and connect to it. Then call `opened` or `closed`.
    Open {
        /// The number of the new connection.
        connection: ConnectionId,
        /// A host name or IP address.
        host: String,
        /// The TCP port.
        port: u16,
        /// An IP address at which the host was found before. It is used if the name server does not answer.
        known: Option<IpAddr>,
    },
    /// Send these bytes.
    Send(ConnectionId, Vec<u8>),
    /// Close the connection. Nothing that it reports afterwards matters.
    Close(ConnectionId),
    /// Write the state to disk, then call `saved`.
    Save,
    /// Publish the event and log it.
    Tell(Event),
    /// Log the text of a decision, and publish the message to `REPORT_CHANNEL`.
    Report {
        /// The level at which it is logged.
        level: Level,
        /// For the log.
        text: String,
        /// For subscribers.
        message: String,
    },
    /// Run a script, then call `script_ended`.
    Run(Script),
    /// End a script with SIGKILL, because it has run for too long.
    Kill(u64),
    /// End the process at once with status 99 (SENTINEL SIMULATE-FAILURE).
    Crash,
}
