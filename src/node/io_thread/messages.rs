//! What an I/O thread and the engine's thread tell each other. Each queue keeps its order.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use seawall_engine::burst::Burst;
use seawall_engine::session::SessionHandle;

use crate::wire::DetachedWire;

/// From the engine's thread to an I/O thread.
pub(crate) enum Order {
    /// Serve this connection. It has no unread input and no unsent output.
    Serve(SessionHandle, DetachedWire),
    /// Send the replies of this burst, and read from its clients again.
    Answer(Box<Burst>),
    /// A burst has run, but its replies wait at the gate. Do not keep the next one back for it.
    AnswerDelayed,
    /// Send these messages, which no request has asked for.
    Post(Messages),
    /// Return this connection as soon as none of its requests is under way.
    Recall(SessionHandle),
    /// The number of threads has changed, and with it whether there are spare cores.
    SpareCores(bool),
}

/// From an I/O thread to the engine's thread.
pub(crate) enum Report {
    /// Run these requests. Each burst comes back once.
    Requests(Box<Burst>),
    /// The I/O thread no longer reads from this connection, and waits for its recall.
    Stuck(SessionHandle),
    /// The answer to a recall. No later report names this client.
    Returned(SessionHandle, Box<Leftovers>),
}

/// What an I/O thread has done since its start. It is no report, since it need not wake the engine's thread.
#[derive(Clone, Copy, Default)]
pub(crate) struct Totals {
    pub worked: Duration,
    /// The weight of the [`Messages`] that it has taken.
    pub taken_bytes: u64,
}

/// A connection as an I/O thread leaves it.
pub(crate) struct Leftovers {
    pub wire: DetachedWire,
    /// Input that has not run.
    pub input: Vec<u8>,
    /// Output that the socket has not taken.
    pub unsent: Vec<u8>,
    /// Reading has ended, or has failed.
    pub has_ended: bool,
}

/// The part of a bulletin that is for one client.
pub(crate) struct Share {
    pub client: SessionHandle,
    /// Not a slice of the `Bytes`: for each client, two threads would then change one shared counter.
    pub range: Range<usize>,
}

/// Messages for clients of one I/O thread. All I/O threads share their bytes.
pub(crate) struct Messages {
    bulletin: Bytes,
    shares: Vec<Share>,
    /// The memory that it holds, and the bytes to be sent.
    pub weight_bytes: u64,
}

impl Messages {
    pub fn new(bulletin: Bytes, shares: Vec<Share>) -> Messages {
        let sent: usize = shares.iter().map(|share| share.range.len()).sum();
        Messages { weight_bytes: (bulletin.len() + size_of_val(&shares[..]) + sent) as u64, bulletin, shares }
    }

    /// Takes the messages out.
    pub fn take(&mut self) -> impl Iterator<Item = (SessionHandle, &[u8])> {
        self.shares.drain(..).map(|share| (share.client, &self.bulletin[share.range]))
    }
}
