//! What a handler asks for when it cannot reply yet, and the state of a blocked client.

use std::time::Duration;

use seawall_base::protocol::reply::Reply;
use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_base::time::Monotonic;
use seawall_data::types::module::ModuleRef;

use super::blocking::Goal;

/// The condition for which a handler blocks its client.
#[derive(Debug)]
pub struct Wait {
    /// The keys in the selected database. A change of any of them lets the command run again.
    pub keys: Vec<Vec<u8>>,
    /// The timeout. `None` means that there is none.
    pub timeout: Option<Duration>,
    /// The reply after the timeout.
    pub on_timeout: Nothing,
    /// The request to run again, if it differs from the one that came. XREAD with `$` has to wait for entries
    /// after a certain ID.
    pub request: Option<OwnedRequest>,
    /// Whether the command also runs again when a key is removed or gets another type. XREADGROUP reports
    /// that.
    pub wants_loss: bool,
}

/// The replies that mean "nothing came".
#[derive(Clone, Copy, Debug)]
pub enum Nothing {
    /// A null.
    Null,
    /// A null array.
    NullArray,
    /// What this function writes, given the request and the module's value under its first key. TS.READ answers with
    /// the samples that have come, although they are too few.
    Partial(fn(Request<'_>, Option<ModuleRef<'_>>, &mut Reply<'_>)),
}

impl Nothing {
    /// Writes the reply.
    pub fn write(self, request: Request<'_>, value: Option<ModuleRef<'_>>, reply: &mut Reply<'_>) {
        match self {
            Nothing::Partial(write) => write(request, value, reply),
            Nothing::Null => reply.null(),
            Nothing::NullArray => reply.null_array(),
        }
    }
}

/// The state of a blocked client. Unless it waits for acknowledgements, it is in the queue of each of its
/// keys.
#[derive(Debug)]
pub struct Blocked {
    /// The request that runs again.
    pub(crate) request: OwnedRequest,
    pub(crate) db: usize,
    /// The keys, without duplicates.
    pub(crate) keys: Vec<Vec<u8>>,
    /// The client's place in the queues. Clients that came earlier have smaller tickets.
    pub(crate) ticket: u64,
    /// When the wait times out.
    pub(crate) deadline: Option<Monotonic>,
    /// When the command runs again even if no key has changed.
    pub(crate) retry: Option<Monotonic>,
    pub(crate) on_timeout: Nothing,
    pub(crate) wants_loss: bool,
    /// The acknowledgements that it waits for (WAIT, WAITAOF). It is then in no key's queue.
    pub(crate) goal: Option<Goal>,
    /// The reply is not wanted (CLIENT REPLY).
    pub(crate) silent: bool,
    /// How long its attempts have taken so far.
    pub(crate) ran: Duration,
}

impl Blocked {
    /// The state of a client that waits for acknowledgements (WAIT, WAITAOF).
    pub(crate) fn for_copies(
        goal: Goal,
        request: OwnedRequest,
        db: usize,
        ticket: u64,
        deadline: Option<Monotonic>,
    ) -> Blocked {
        Blocked {
            request,
            db,
            keys: Vec::new(),
            ticket,
            deadline,
            retry: None,
            on_timeout: Nothing::Null,
            wants_loss: false,
            goal: Some(goal),
            silent: false,
            ran: Duration::ZERO,
        }
    }

    /// When the wait times out. `None` if there is no timeout.
    pub fn deadline(&self) -> Option<Monotonic> {
        self.deadline
    }

    /// The memory in bytes.
    pub fn memory_bytes(&self) -> usize {
        let keys: usize = self.keys.iter().map(|key| size_of::<Vec<u8>>() + key.capacity()).sum();
        size_of::<Blocked>() + self.request.heap_bytes() + keys
    }
}
