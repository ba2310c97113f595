//! What the thread of the real sockets and the thread of the simulation tell each other.
//!
//! No other thread may wake a task of the simulation. So all that goes inward takes one channel, on which the
//! simulation's thread blocks.

use std::io;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};

use super::frames::Frame;
use crate::session::Words;

/// What a program meets when it connects to a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reach {
    Open,
    /// The machine answers, and no process listens.
    Refusing,
    /// The machine has no power, or is cut off.
    Silent,
}

/// Bytes from the program. The next ones are read when the permit is dropped.
pub(super) type Sent = (Vec<u8>, OwnedSemaphorePermit);
/// Bytes for the program, or an error that resets its connection. Dropping the sender closes the connection.
pub(super) type ToProgram = mpsc::Sender<io::Result<Vec<u8>>>;

/// A message for the simulation.
pub(super) enum Inward {
    /// The local ports of the servers and sentinels, and the real Unix time. This is the first message.
    Bound(Vec<u16>, Duration),
    /// This much real time has passed since the ports were bound.
    Time(Duration),
    /// A connection with this number was accepted for the server or sentinel with this number.
    Opened(u64, usize, ToProgram),
    Bytes(u64, Sent),
    /// The program sends no more on this connection.
    Closed(u64),
    /// A request to the control port.
    Order(Words, oneshot::Sender<Frame>),
    End,
}

/// A message for the real sockets. They are handled in order, so a reply follows the changes that it reports.
pub(super) enum Outward {
    /// The deployment is in order, with servers and sentinels of these names. This is the first message.
    Formed(Vec<String>),
    Reach(usize, Reach),
    Reply(oneshot::Sender<Frame>, Frame),
    /// A line for the user.
    Line(String),
    /// The simulation is over.
    Ended,
}
