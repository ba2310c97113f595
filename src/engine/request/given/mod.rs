//! Takes over a large argument without copying it: it becomes the value of a key, or stays with a request
//! that a transaction has queued.
//!
//! The AOF, the replicas and the slow log read a request until it has ended, so a command cannot take an
//! argument out of it. Instead the command stores an empty string. When it has ended, the owner of the
//! request hands over the argument, before any other command runs.

mod taking;

use std::cell::Cell;
use std::rc::Rc;

use seawall_base::protocol::request::OwnedRequest;

use crate::Prepared;
use crate::clients::session::SessionHandle;

/// Whether the running command may take over a large argument.
#[derive(Debug, Default)]
pub(crate) struct Given {
    /// The owner of the request will hand over the argument at the beginning of its input.
    offered: bool,
    /// The counter behind [`Given::copied_bytes`].
    copied_bytes: Rc<Cell<usize>>,
}

impl Given {
    /// The memory of copies that clients hold for the AOF and the replicas, in bytes.
    pub fn copied_bytes(&self) -> usize {
        self.copied_bytes.get()
    }
}

/// A large argument that a request has taken over, and that its owner has to hand over with [`WantedArgument::give`].
#[derive(Debug)]
pub struct WantedArgument(Wanted);

/// What an argument is taken over for.
#[derive(Debug)]
enum Wanted {
    /// It becomes the value of a key.
    Value { db: usize, key: Vec<u8>, length: usize },
    /// It stays with a request that a transaction has queued.
    Queued { client: SessionHandle, request: OwnedRequest, prepared: Prepared, flags: u32 },
}
