//! One connection: two ends, and two pipes between them.
//!
//! ```text
//! end:   open ── close ──────────▶ closed     unsent data are still sent, then FIN; RST if bytes were unread
//!         │ ├── RST, timeout ────▶ dead       the error is reported once; then reads return 0, writes fail
//!         │ │                                 (an RST after FIN: no error to readers, EPIPE to writers)
//!         │ └── power loss ──────▶ vanished   sends nothing, repeats nothing
//! ```
//!
//! An end that is not open answers every segment with RST. A connection is removed when neither end is open
//! and nothing is under way.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::task::Waker;

use crate::clock::Nanos;
use crate::environment::{Life, NodeId};
use crate::network::history::{Stamps, Writes};

/// One end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct End {
    /// The number of the connection. Numbers start at 1 and are never reused.
    pub connection: u64,
    /// 0 for the side that connected, 1 for the side that accepted.
    pub side: usize,
}

impl End {
    /// The opposite end.
    pub fn peer(self) -> End {
        End { connection: self.connection, side: 1 - self.side }
    }
}

/// How a process has ended, as far as its sockets are concerned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The kernel still runs, and closes the sockets.
    Process,
    /// The machine has lost its power, so there is no kernel that could close them.
    Power,
}

/// The content of a segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Payload {
    /// The last step of the handshake. The connection can be accepted when it arrives.
    Established,
    Data(Vec<u8>),
    /// The sender writes no more data.
    Fin,
    /// The connection is gone. This segment is never repeated.
    Reset,
}

#[derive(Debug)]
pub(super) struct Segment {
    pub leaves: Nanos,
    pub due: Nanos,
    pub payload: Payload,
    pub stamps: Option<Stamps>,
}

/// Repeated attempts to send something that does not get through.
#[derive(Clone, Copy, Debug)]
pub(super) struct Retry {
    pub since: Nanos,
    pub count: u32,
}

/// One direction of a connection, identified by the sending side.
#[derive(Debug, Default)]
pub(super) struct Pipe {
    /// The segments under way, in order. `leaves` and `due` never decrease from one to the next.
    pub segments: VecDeque<Segment>,
    /// Number of data bytes in `segments`.
    pub in_flight: usize,
    /// Bytes that have arrived and were not read yet.
    pub arrived: VecDeque<u8>,
    /// Bytes that were read, but whose acknowledgement is missing. They still count against the window.
    pub unacknowledged: usize,
    /// Set while acknowledgements are missing. An `Acknowledge` event is scheduled then.
    pub acknowledge: Option<Retry>,
    /// Set while the first segment does not get through.
    pub retry: Option<Retry>,
    /// A segment that is sent before this time arrives no earlier.
    pub delayed_until: Nanos,
    /// Nothing arrives until it is released.
    pub is_held: bool,
    /// Whether a `Deliver` event is scheduled.
    pub armed: bool,
    /// Whether the sending side will write no more.
    pub shut: bool,
    /// Whether the receiver has got everything, including the FIN.
    pub ended: bool,
    /// The first writes of a server that has opened the connection.
    pub greeting: Writes,
    /// Whether one of its writes may have been only a part of a request, or of the stream of a migration.
    pub has_parts: bool,
}

/// The state of one end. See the diagram in the module's documentation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Open,
    Closed,
    Dead,
    Vanished,
}

#[derive(Debug)]
pub(super) struct EndState {
    pub life: Life,
    pub address: SocketAddr,
    pub state: State,
    /// An error that the next operation reports.
    pub error: Option<io::ErrorKind>,
    pub reader: Option<Waker>,
    pub writer: Option<Waker>,
    /// The interval of keep-alive probes, in nanoseconds.
    pub keepalive: Option<Nanos>,
    /// Whether a `Keepalive` event is scheduled.
    pub keepalive_armed: bool,
    /// Number of successive probes without an answer.
    pub probes_lost: u32,
    /// When a segment last arrived.
    pub heard_at: Nanos,
}

impl EndState {
    pub fn new(life: Life, address: SocketAddr, state: State, now: Nanos) -> EndState {
        EndState {
            life,
            address,
            state,
            error: None,
            reader: None,
            writer: None,
            keepalive: None,
            keepalive_armed: false,
            probes_lost: 0,
            heard_at: now,
        }
    }

    pub fn wake(&mut self) {
        wake(&mut self.reader);
        wake(&mut self.writer);
    }
}

/// Wakes the waiting task, if there is one.
pub(super) fn wake(waker: &mut Option<Waker>) {
    if let Some(waker) = waker.take() {
        waker.wake();
    }
}

/// A connection with its two ends.
#[derive(Debug)]
pub(super) struct Connection {
    pub ends: [EndState; 2],
    /// `pipes[side]` carries data from `side` to the other one.
    pub pipes: [Pipe; 2],
}

impl Connection {
    pub fn nodes(&self) -> [NodeId; 2] {
        [self.ends[0].life.node, self.ends[1].life.node]
    }

    pub fn is_forgotten(&self) -> bool {
        let gone = |end: &EndState| matches!(end.state, State::Closed | State::Vanished);
        self.ends.iter().all(gone) && self.pipes.iter().all(|pipe| pipe.segments.is_empty())
    }
}

impl Connection {
    /// The result of a read when no data have arrived.
    pub fn nothing_to_read(&mut self, side: usize) -> io::Result<usize> {
        let here = &mut self.ends[side];
        if self.pipes[1 - side].ended {
            return Ok(0);
        }
        if let Some(error) = here.error.take() {
            return Err(error.into());
        }
        if here.state == State::Open { Err(io::ErrorKind::WouldBlock.into()) } else { Ok(0) }
    }
}

impl Pipe {
    /// Number of bytes that count against the window.
    pub fn used(&self) -> usize {
        self.in_flight + self.arrived.len() + self.unacknowledged
    }
}

/// Keeps this waker in place of an earlier one.
pub(super) fn keep(place: &mut Option<Waker>, waker: &Waker) {
    match place {
        Some(kept) => kept.clone_from(waker),
        None => *place = Some(waker.clone()),
    }
}

impl Pipe {
    /// Drops everything that has not arrived yet.
    pub fn drop_segments(&mut self) {
        self.segments.clear();
        self.in_flight = 0;
        self.retry = None;
    }
}

impl Payload {
    /// The data bytes.
    pub fn data(&self) -> &[u8] {
        if let Payload::Data(bytes) = self { bytes } else { &[] }
    }

    /// Number of data bytes.
    pub fn length(&self) -> usize {
        self.data().len()
    }
}
