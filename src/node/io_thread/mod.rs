//! An I/O thread, which reads, parses and writes for connections that are lent to it.
//!
//! It never sees the engine. It shares nothing with the engine's thread but one queue in each direction, and
//! a pipe for each replica. So the order of these messages is all that threads can change. Whatever is
//! unusual about a connection, the I/O thread only asks that it be recalled. `node/lending/` is the other
//! side.

mod connection;
mod messages;
mod relay;
mod work;

pub(super) use messages::{Leftovers, Messages, Order, Report, Share, Totals};
pub(super) use relay::{Outlet, RelayGauge};
pub(super) use work::{Setup, start};
