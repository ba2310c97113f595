//! How the engine's thread lends busy connections to I/O threads, and runs their bursts.
//!
//! A connection's task stays on this thread, and waits while its socket is away (`node/connection/lent.rs`).
//! I/O threads serve only what needs nothing but a reply. For all else the connection is recalled, and served
//! as if there were no I/O threads: a blocked or paused client, a long script, a job, a large request or
//! reply, a full socket, and every end. So blocking, pauses, limits and jobs exist once. The price: clients
//! that block all the time gain nothing from I/O threads.
//!
//! I/O threads know nothing of durability. Their orders wait at the gate (`node/gate/`) on this thread.
//!
//! What must hold:
//!
//! - From its recall on, no request of a connection runs in a burst. Those under way come back with it.
//! - A session ends only after its connection is back. So no burst has the handle of an earlier client.
//! - All that an I/O thread is to send passes through its one queue, in the engine's order, and not before
//!   the gate opens.
//! - An I/O thread ends only after all its sockets are back. So no report comes from one that has ended.
//! - This thread never waits for an I/O thread.
//!
//! | file | what it does |
//! |---|---|
//! | `balance` | decides how many I/O threads are used |
//! | `link` | the queue to one I/O thread, with the orders that wait at the gate |
//! | `loans` | which connection is where |
//! | `serving` | the task that takes the I/O threads' reports |
//! | `posting` | the task that passes on messages |
//! | `periodic` | starts and ends I/O threads, and does the periodic work |
//! | `limit` | puts `io-threads` into force |

mod balance;
pub(super) mod limit;
mod link;
pub(super) mod loans;
pub(super) mod periodic;
mod posting;
pub(super) mod serving;
