//! The buffers for the connection that is being served.
//!
//! Only one connection is served at a time, so all share one set. It stays in the processor's cache, and idle
//! connections hold no buffers. The price is that a connection is a `poll` function instead of an `async`
//! one, because no borrow of the buffers may live across an await.

use seawall_base::protocol::reply::Gap;
use seawall_base::protocol::request::Batch;
use seawall_engine::session::SessionHandle;
use seawall_engine::{Prepared, WantedArgument};

/// Size of one read from a socket. It is that of Redis, so that clients with long pipelines take turns often.
pub(super) const READ_BYTES: usize = 16 * 1024;

/// Maximum number of spare buffers for held replies.
const SPARE_MAX: usize = 64;
/// A buffer that has grown beyond this size is not kept as a spare one.
const SPARE_BYTES_MAX: usize = 64 * 1024;

/// Buffers for the connection that is being served. All connections share them, since only one is served at a
/// time. So idle connections stay small, and the buffers stay in the cache.
#[derive(Debug)]
pub(super) struct Scratch {
    /// Bytes read from the socket.
    pub input: Box<[u8]>,
    /// The requests found in `input`.
    pub batch: Batch,
    /// The looked-up commands and hashed keys of these requests.
    pub prepared: Vec<Prepared>,
    /// Replies to these requests.
    pub output: Vec<u8>,
    /// The places in `output` at which large strings have to be sent that were not copied into it.
    pub gaps: Vec<Gap>,
    /// The large argument that the last request has taken over, until the connection hands over its input.
    pub wanted_argument: Option<WantedArgument>,
    /// Spare buffers for replies that are held until the other connections have been read.
    spare: Vec<Vec<u8>>,
    /// The client whose requests ran last.
    last: Option<SessionHandle>,
}

impl Scratch {
    /// Takes the replies out of `output`, so that they can be held, and puts a spare buffer there.
    pub fn lend_output(&mut self) -> Vec<u8> {
        std::mem::replace(&mut self.output, self.spare.pop().unwrap_or_default())
    }

    /// Returns an empty buffer that came from [`Scratch::lend_output`].
    pub fn take_back(&mut self, buffer: Vec<u8>) {
        if self.spare.len() < SPARE_MAX && buffer.capacity() <= SPARE_BYTES_MAX {
            self.spare.push(buffer);
        }
    }

    /// Records whose requests ran. Returns whether the previous ones were another client's.
    pub fn takes_turns(&mut self, client: SessionHandle) -> bool {
        self.last.replace(client).is_some_and(|last| last != client)
    }
}

impl Default for Scratch {
    fn default() -> Self {
        Scratch {
            input: vec![0; READ_BYTES].into(),
            batch: Batch::default(),
            gaps: Vec::new(),
            wanted_argument: None,
            prepared: Vec::new(),
            output: Vec::with_capacity(READ_BYTES),
            spare: Vec::new(),
            last: None,
        }
    }
}
