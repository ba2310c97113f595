//! Triggers: callbacks of a library that run after keyspace events, in the atomic batch of the write.
//!
//! An event is queued when it happens. The queue is worked off when the outermost batch is about to end, so a trigger
//! sees the data as the command, transaction or script has left them. The AOF and the replicas get only its effects.
//!
//! What must hold:
//!
//! - A write and the effects of its triggers are one batch. So they survive a crash or a failover together.
//! - A write fires triggers at one node only: at the primary that runs it first.
//! - Once the write is done, no state of the node refuses its trigger. What would lose events is refused beforehand.
//! - A trigger's own writes fire nothing, but the expiry of a key that it writes does. Its reads only hide such a key.
//! - Data may change whenever a batch ends. Code must not keep what it knows of a key beyond that.
//! - The queue is empty between batches.
//! - Each run that fails or is left out has a record, or is counted as dropped.
//!
//! | file | what it does |
//! |---|---|
//! | `filter` | which events a trigger wants |
//! | `queue` | the events of the open batch |
//! | `progress` | how far the triggers of a batch have come |
//! | `failures` | the records of failed runs |
//! | `state` | the loaded triggers, and their counts |
//! | `firing` | which events are queued |
//! | `calling` | runs the callbacks |
//! | `suspending` | suspends the triggers of a client's request, as scripts are |
//! | `guards` | who may load triggers, and what they exclude |

pub(crate) mod calling;
mod failures;
mod filter;
pub(crate) mod firing;
pub(crate) mod guards;
mod progress;
mod queue;
mod state;
pub(crate) mod suspending;

pub use failures::{FailedRun, FailedRuns};
pub use filter::EventFilter;
pub use state::{Trigger, Triggers};
