//! The work that the main thread does beside requests, such as expiry, freeing and snapshots.
//!
//! Each kind of work is a row of the table in `table`. It reports its backlog, and does one bounded step. The
//! [`Scheduler`] decides how many steps make a slice, and the node runs the slices between the turns of its clients.

mod kind;
mod scheduler;
mod slices;
mod state;
mod table;

use seawall_base::time::Now;

pub use crate::keys::compression::Compression;
pub use kind::Kind;
pub use scheduler::{Backlog, Scheduler, Terms, Turn};
pub use slices::Slice;
pub use state::Background;
pub use table::Row;

use crate::Engine;

/// Call it with each tick, for each kind. It begins work that is due, and adapts the share. True if there may be work.
pub fn tick(engine: &mut Engine, kind: Kind, now: Now) -> bool {
    let row = kind.row();
    let (backlog, terms) = ((row.tick)(engine, now), (row.terms)(engine));
    engine.background.scheduler.on_tick(kind, terms, backlog, now.mono);
    backlog.is_some()
}
