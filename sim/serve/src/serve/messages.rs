//! What the thread of the real sockets and the thread of the simulation tell each other.
//!
//! No other thread may wake a task of the simulation. So all that goes inward takes one channel, on which the
//! simulation's thread blocks.

use std::io;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};

use super::environment::Variables;
use super::frames::Frame;
use super::owners::Owner;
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

/// It comes with bytes from the program. The next ones are read when it is dropped.
pub(super) type Permit = OwnedSemaphorePermit;
/// Bytes for the program, or an error that resets its connection. Dropping the sender closes the connection.
pub(super) type ToProgram = mpsc::Sender<io::Result<Vec<u8>>>;

/// A new connection of the program.
pub(super) struct Accepted {
    /// The place of its port among those of [`Outward::Formed`].
    pub port: usize,
    pub owner: Owner,
    /// The name of its process.
    pub name: String,
    pub to_program: ToProgram,
}

/// A message for the simulation.
pub(super) enum Inward {
    /// The control port, the other ports, and the real Unix time. This is the first message.
    Bound(u16, Vec<u16>, Duration),
    /// This much real time has passed since the ports were bound.
    Time(Duration),
    /// A connection with this number was accepted.
    Opened(u64, Accepted),
    /// The program's socket probes an idle connection after this time.
    Keepalive(u64, Duration),
    Bytes(u64, Vec<u8>, Permit),
    /// The program has failed to connect to the port with this number.
    Refused(usize),
    /// The program sends no more on this connection.
    Closed(u64),
    /// A process that had connected has ended.
    Gone(Owner),
    /// A request to the control port.
    Order(Words, Owner, oneshot::Sender<Frame>),
    /// The program is about to get the signal to end. What it does then shows no recovery.
    Stopping,
    End,
}

/// A message for the real sockets. They are handled in order, so a reply follows the changes that it reports.
pub(super) enum Outward {
    /// The deployment is in order, and needs ports with these names. This is the first message.
    Formed(Vec<String>),
    Reach(usize, Reach),
    Reply(oneshot::Sender<Frame>, Frame),
    Notice(Notice),
    /// The simulation is over.
    Ended,
}

/// A message for the code that has started the run.
pub(super) enum Notice {
    /// A line for the user.
    Line(String),
    /// The program can start, with this environment.
    Ready(Variables),
    /// SIGINT or SIGTERM has come.
    Signal,
    /// A program that never ends has run for long enough.
    Enough,
    /// The deployment is healed and has been read. It serves the user's check until the next [`Inward::End`].
    Healed(Variables),
    /// The program is no longer served.
    Over,
}
