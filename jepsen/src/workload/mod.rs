//! What clients do, and how the result is judged.
//!
//! A run decides when each client acts, and records the outcomes. A workload defines the operations and draws
//! the conclusion. It has no state: an operation follows from its number. A new workload implements
//! [`Workload`] and gets a name in `options.rs`.

pub mod account;
mod append;
mod blocking;
mod expiry;
mod graph;
mod jobs;
mod lock;
mod queue;
mod requests;
mod set;
mod stream;
mod strings;

pub use append::Append;
pub use expiry::Expiry;
pub(crate) use graph::Graph;
pub(crate) use jobs::Jobs;
pub(crate) use lock::Lock;
pub use queue::Queue;
pub use requests::Requests;
pub use set::Set;
pub use stream::Stream;
pub use strings::{Strings, Use};

use std::time::Duration;

use crate::client::{Answer, Session};
use crate::record::{Kind, Record};
use account::Account;

/// The operations of a run, and how their result is judged.
pub trait Workload: Sync {
    /// The kind of the operation with this number.
    fn kind(&self, number: u64) -> Kind;

    /// Executes the operation with this number, which is unique within the run. Returns
    /// [`Outcome::Done`](crate::client::Outcome::Done) only if a client would rely on the result. If clients
    /// are to wait for acknowledgements, the run does that afterwards.
    fn operate(&self, session: &mut Session, number: u64) -> Answer;

    /// Whether its operations wait for acknowledgements themselves, because they act on the result.
    fn waits_itself(&self) -> bool {
        false
    }

    /// Reads the final state after the deployment has healed, and determines the fates of all writes.
    fn conclude(&self, reader: &mut Session, record: &Record) -> Result<Account, String>;

    /// The numbers of a client's operations and their times, unless they follow from the rate.
    fn timetable(&self, _client: usize) -> Option<Vec<(u64, Duration)>> {
        None
    }
}
