//! Clients that take locks and work on jobs. The simulator and the harness run the same code: it reaches servers
//! and clocks only through a [`Connection`].

pub mod jobs;
pub mod lock;
mod options;

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::loss::Kept;

pub use options::{Script, WorkOptions};

use crate::{Copies, Fault, Harm, Work, is_refusal};

/// What a client knows about a request.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// It was executed.
    Done(Value),
    /// It was not executed, and never will be.
    Refused,
    /// It may have been executed.
    Unknown,
}

impl Reply {
    /// What a server's reply means.
    pub fn of(reply: Value, work: Work) -> Reply {
        match reply.as_error() {
            None => Reply::Done(reply),
            Some(error) if is_refusal(error, work) => Reply::Refused,
            Some(_) => Reply::Unknown,
        }
    }
}

/// A client's access to a deployment and to time.
#[allow(async_fn_in_trait, reason = "a client stays on its thread")]
pub trait Connection {
    /// Sends a command to the server that is responsible for a key.
    async fn call(&mut self, key: &str, command: &[&str]) -> Reply;

    /// Whether WAIT or WAITAOF confirms these copies of what the last call has written.
    async fn confirm(&mut self, copies: Copies) -> bool;

    /// Waits for this time.
    async fn sleep(&mut self, lasting: Duration);

    /// The time since the clients began. It is the same clock for all of them.
    fn now(&self) -> Duration;
}

/// What clients of locks and jobs need to know about a scenario.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// Number of locks or queues.
    pub keys: u64,
    /// The TTL of a lock, and the time after which a job is given to another worker.
    pub lease: Duration,
    /// How long a client works with a lock or on a job.
    pub hold: Duration,
    /// What a client waits for before it relies on a lock, or on a job being queued.
    pub copies: Option<Copies>,
}

impl Settings {
    async fn is_confirmed(&self, connection: &mut impl Connection) -> bool {
        match self.copies {
            Some(copies) => connection.confirm(copies).await,
            None => true,
        }
    }
}

/// The beginning of the first fault that can lose a write, or let a key expire early. `faults` have the names that
/// [`Fault`] writes. With several nodes any fault can, since it may cause a failover.
pub fn lossy_from<'a>(
    faults: impl IntoIterator<Item = (&'a str, Duration)>,
    nodes: usize,
    kept: Kept,
) -> Option<Duration> {
    let can_lose = |name: &str| nodes > 1 || name.parse().map_or(true, |fault| harms_one_node(&fault, kept));
    faults.into_iter().filter(|(name, _)| can_lose(name)).map(|(_, from)| from).min()
}

fn harms_one_node(fault: &Fault, kept: Kept) -> bool {
    match fault.harm() {
        None | Some(Harm::Slow | Harm::Lossy | Harm::Thin | Harm::Pause | Harm::SlowDisk) => false,
        Some(Harm::Kill | Harm::Restart | Harm::PowerLoss) => kept != Kept::All,
        Some(_) => true,
    }
}
