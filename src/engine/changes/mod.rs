//! The one path that each change of the data takes.
//!
//! ```text
//! batch::in_batch(origin) ---> the keyspace changes
//!     listeners::announce  ---> WATCH, tracking, blocked clients, migrations, the states of modules
//!     Engine::key_event    ---> keyspace notifications, and the queue for triggers
//!     Effects::push        ---> the AOF, the replicas, and the subscribers
//! the triggers run, and the batch ends
//! ```
//!
//! A feature that has to know of changes adds a listener, or a subscriber of the effects. It adds no call to the code
//! that writes, flushes, swaps, trims or loads.

pub(crate) mod batch;
mod key_change;
pub(crate) mod listeners;

pub(crate) use key_change::KeyChange;
