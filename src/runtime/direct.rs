//! A file that is read and written past the page cache, by many operations at a time.

use std::task::Context;
use std::time::Duration;

pub use seawall_base::disk::{Operation, Outcome};

/// Such a file. Nothing in it is durable.
pub trait DirectFile {
    /// Begins operations, each with an ID.
    fn submit(&self, operations: Vec<(u64, Operation)>);
    /// The operations that have ended since the last call. The task is woken when there are more.
    fn take_ended(&self, cx: &mut Context<'_>) -> Vec<(u64, Outcome)>;
    /// [`DirectFile::take_ended`] for a caller whose thread waits until there is any, for at most this time. Urgent reads
    /// may be left out. The task is still woken.
    fn wait_for_ended(&self, longest: Duration) -> Vec<(u64, Outcome)>;
    /// Reads exactly these bytes, while the caller's thread waits.
    fn read_blocking(&self, offset: u64, length: usize) -> Outcome;
    /// Reads for a test that looks at the node. In a simulation that takes no time, and meets no fault.
    fn inspect(&self, offset: u64, length: usize) -> Outcome {
        self.read_blocking(offset, length)
    }
    /// Whether a test is looking at the node from within one of its requests.
    fn is_inspected(&self) -> bool {
        false
    }
}

/// What is known about the file system of a directory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FileSystem {
    /// The same for all its directories.
    pub id: u64,
    /// Whether its files take memory, as those of a tmpfs do.
    pub is_in_memory: bool,
}
