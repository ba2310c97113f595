//! The budget of requests: the memory for replies and intermediate results, and the time for long work.
//!
//! All clients share the bytes. A request that needs more than all of them gets an error. One that needs more than
//! others have left is *postponed*: it has changed nothing, and runs again from its beginning when its turn has come.
//! Time is counted in slices of work, so no decision depends on the speed of the machine.
//!
//! | file | what it has |
//! |---|---|
//! | `room` | the bytes that are held, and how large a reply may be |
//! | `limits` | the size of the budget, and what handlers ask of it |
//! | `exceeding` | what becomes of a command that has met a limit |
//! | `waiting` | the gate at which postponed requests wait |
//! | `queues` | their order |

mod exceeding;
mod limits;
pub(crate) mod queues;
pub(crate) mod room;
pub(crate) mod waiting;

use std::collections::BTreeMap;

use seawall_base::time::Monotonic;

use crate::clients::client::SessionHandle;

/// Who uses the budget, and who waits for it. The bytes are counted with the sessions.
#[derive(Debug, Default)]
pub(crate) struct Budget {
    /// The clients whose long reads are under way.
    pub readers: Vec<SessionHandle>,
    pub queues: queues::Queues,
    /// Where the reply of the running transaction begins. Its commands share one limit.
    pub transaction_start: usize,
    /// Whether it has a command that may write.
    pub transaction_writes: bool,
    /// The slices that long reads have taken in it.
    pub slices_at_once: u64,
    /// By the ids of clients with much unsent output: how many bytes they have taken, and since when.
    progress: BTreeMap<u64, (u64, Monotonic)>,
}
