//! How the engine's thread lends busy connections to lanes, and runs their bursts.
//!
//! A connection's task stays on this thread, and waits while its socket is away (`node/connection/lent.rs`). Lanes serve
//! only what needs nothing but a reply. For all else the connection is recalled, and served as if there were no lanes: a
//! blocked or paused client, a long script, a job, a large request or reply, a full socket, and every end.
//!
//! What must hold:
//!
//! - From its recall on, no request of a connection runs in a burst. Those under way come back with it.
//! - A session ends only after its connection is back. So no burst has the handle of an earlier client.
//! - All that a lane is to send passes through its one queue, in the engine's order, and not before the AOF allows.
//! - This thread never waits for a lane.
//!
//! | file | what it does |
//! |---|---|
//! | `balance` | decides how many lanes are used |
//! | `link` | the queue to one lane, with the orders that wait for the AOF |
//! | `loans` | which connection is where |
//! | `serving` | the task that takes the lanes' reports |
//! | `posting` | the task that passes on messages |
//! | `keeper` | the periodic work |

mod balance;
pub(super) mod keeper;
mod link;
pub(super) mod loans;
mod posting;
pub(super) mod serving;
