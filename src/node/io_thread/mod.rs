//! An I/O thread, which serves the connections that are lent to it: it reads and parses requests, finds their
//! commands, hashes their keys, and writes replies. `node/lending/` is the other side.
//!
//! It never sees the engine. It shares nothing with the engine's thread but one queue in each direction, and its
//! totals. So the order of these messages is all that threads can change. If
//! anything is unusual about a connection, the I/O thread only asks that it be recalled.
//!
//! The queues are tokio's channels. A hand-over happens once for a burst, so a ring of our own would save
//! little, and would need `unsafe` code and checks of memory order. In the simulator an I/O thread is a task,
//! with the same channels.

mod connection;
mod messages;
mod work;

pub(super) use messages::{Leftovers, Messages, Order, Report, Share, Totals};
pub(super) use work::{Setup, start};
