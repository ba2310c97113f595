//! The one path that each change of the data takes.
//!
//! ```text
//! batch::in_batch(origin) ---> the keyspace changes
//!     listeners::announce  ---> WATCH, tracking, blocked clients, migrations, the states of modules, the feed
//!     Engine::key_event    ---> keyspace notifications, and the queues for triggers and the feed
//!     Effects::push        ---> the AOF, the replicas, and the subscribers
//! the triggers run, the feed gets its entries, and the batch ends
//! ```
//!
//! A feature that has to know of changes adds a listener, or a subscriber of the effects. It adds no call to the code
//! that writes, flushes, swaps, trims or loads.

pub(crate) mod batch;
mod key_change;
pub(crate) mod listeners;

pub(crate) use key_change::KeyChange;
