//! An *operation* of the program under test: a command or a whole transaction, with its reply and its changes.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::command::Flag;

use super::change::Change;
use crate::request::{self, Shape};
use crate::session::Words;

/// A command, or a transaction.
#[derive(Debug, Default)]
pub struct Operation {
    pub connection: usize,
    pub db: usize,
    pub sent: Duration,
    /// Its one command, or those between MULTI and EXEC. The list is not empty, and neither is any command.
    pub commands: Vec<Words>,
    pub is_transaction: bool,
    /// Whether it uses keys or channels, unlike PING or a question to a sentinel.
    pub uses_data: bool,
    /// The numbers of its kinds of work, if it uses data.
    pub(super) works: [Option<u32>; 2],
    /// When a server began to run it. A request that is refused beforehand, as by READONLY or MOVED, has not run.
    pub ran: Option<Duration>,
    /// The reply, and when it arrived. `None` unless it was passed to the program while its connection was open.
    pub answer: Option<(Duration, Value)>,
    /// If it is a transaction that was aborted, the error that has caused that.
    pub queue_error: Vec<u8>,
    /// The serial of its write, or 0 if it has changed no data.
    pub serial: u64,
    /// The serial of the data on which its last command has run.
    pub found: u64,
    pub changes: Vec<Change>,
}

impl Operation {
    /// The reply that has reached the program, if one has.
    pub fn reply(&self) -> Option<&Value> {
        self.answer.as_ref().map(|(_, reply)| reply)
    }

    /// When the reply reached the program, if it has.
    pub fn answered(&self) -> Option<Duration> {
        self.answer.as_ref().map(|(at, _)| *at)
    }

    /// Whether the program has got a reply that is no error. A transaction that WATCH has aborted has not succeeded.
    pub fn has_succeeded(&self) -> bool {
        self.reply().is_some_and(|it| it.as_error().is_none() && !(self.is_transaction && *it == Value::Null))
    }

    /// The name of its command in lower case, or `exec`.
    pub fn name(&self) -> &'static str {
        if self.is_transaction { "exec" } else { request::name(&self.commands[0]) }
    }

    /// Whether it waits until the connection's earlier writes have reached replicas, disks or regions.
    pub fn is_wait(&self) -> bool {
        matches!(self.name(), "wait" | "waitaof" | "region|wait")
    }

    /// Whether it may wait for the work of other clients. Within a transaction no command does.
    pub fn blocks(&self) -> bool {
        !self.is_transaction && request::row(&self.commands[0]).is_some_and(|it| it.has(Flag::Blocking))
    }

    /// Whether one of its commands is of a kind that writes, whether or not it has changed anything.
    pub fn may_write(&self) -> bool {
        self.commands.iter().any(request::may_write)
    }

    /// Whether it has made a change that leaves more behind when it runs twice, such as INCR or RPUSH.
    pub fn adds(&self) -> bool {
        self.changes.iter().any(Change::adds)
    }

    /// The command name and key pattern of its first write, or else of its first command. The requests from one line of
    /// a program share them.
    pub fn shape(&self) -> Shape {
        Shape::of(self.commands.iter().find(|it| request::may_write(it)).unwrap_or(&self.commands[0]))
    }

    /// A number that equal requests to the same database share. A retry is recognised by it.
    pub(super) fn identity(&self) -> u64 {
        request::identity(self.db, &self.commands)
    }
}

/// Assertions.
impl Operation {
    /// Checks what the verdict assumes of each operation.
    pub(super) fn check_invariants(&self) {
        debug_assert!(!self.commands.is_empty(), "an operation has a command");
        debug_assert!(
            self.serial != 0 || self.changes.is_empty(),
            "a write without a serial could never be found lost"
        );
    }
}
