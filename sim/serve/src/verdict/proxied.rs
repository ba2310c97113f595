//! Matches the commands that a primary runs with the requests of a connection that goes through a proxy.
//!
//! The number of a request does not help there: after a failover the new primary begins a new session, restores its
//! state with commands of its own, and skips the requests whose writes it has. So commands are matched by their words.

use std::collections::{BTreeMap, BTreeSet};

use seawall_engine::command::Flag;
use seawall_engine::{Call, Engine};

use super::operation::Operation;
use crate::environment::Life;
use crate::request;

/// A command is looked for among this number of requests. Those before it were refused, or need no handler.
const AHEAD_MAX: usize = 64;

/// How far the latest session of a connection has come.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// The highest epoch of a primary that has served the connection.
    epoch: u64,
    /// The server's process, and its ID for the session.
    session: Option<(Life, u64)>,
    /// The session's count of commands at the last call, and the operation that this belonged to.
    last: (u64, Option<usize>),
    /// The number of the first request that the session has not run.
    next: u64,
}

/// The parts of the log that the matching needs.
pub(super) struct Requests<'a> {
    /// The connection's operations without a reply, by the numbers of their requests.
    pub open: &'a BTreeMap<u64, usize>,
    pub operations: &'a mut [Operation],
    /// For each serial from 1 on, that of the data which the write has found.
    pub parents: &'a [u64],
}

impl Progress {
    /// Notes the epoch of a server that runs a command, and returns whether a later primary has had the connection. One
    /// that was paused still runs what it had received, but can commit nothing.
    pub fn is_deposed(&mut self, engine: &Engine) -> bool {
        let epoch = engine.group.as_ref().and_then(|group| group.serving_epoch()).unwrap_or_default();
        self.epoch = self.epoch.max(epoch);
        epoch < self.epoch
    }

    /// The operation to which a command belongs. What an earlier primary has done for it without a commit is forgotten.
    pub fn operation_of(&mut self, requests: Requests<'_>, call: &Call<'_>, server: Life) -> Option<usize> {
        let session = &call.engine.sessions[call.client];
        if self.session.replace((server, session.id)) != Some((server, session.id)) {
            (self.next, self.last) = (requests.first_to_run(call.engine.data_serial()), (0, None));
        }
        if self.last.0 == session.commands && self.last.1.is_some() {
            return self.last.1;
        }
        let mut ahead = requests.open.range(self.next..).take(AHEAD_MAX);
        let found = ahead.find(|(_, id)| fits(&requests.operations[**id], call));
        self.last = (session.commands, found.map(|(_, id)| *id));
        let (number, id) = found?;
        self.next = number + 1;
        (requests.operations[*id].serial, requests.operations[*id].changes) = (0, Vec::new());
        Some(*id)
    }
}

impl Requests<'_> {
    /// The number of the request behind the last one whose write is in the data with this serial.
    fn first_to_run(&self, data: u64) -> u64 {
        let serials = self.open.iter().map(|(number, id)| (*number, self.operations[*id].serial));
        let writes = Vec::from_iter(serials.filter(|(_, serial)| *serial != 0));
        let Some(oldest) = writes.iter().map(|(_, serial)| *serial).min() else { return 0 };
        let parent = |serial: &u64| self.parents.get(serial.checked_sub(1)? as usize).copied();
        let kept =
            BTreeSet::from_iter(std::iter::successors(Some(data), parent).take_while(|it| *it >= oldest));
        writes.iter().rfind(|(_, serial)| kept.contains(serial)).map_or(0, |(number, _)| number + 1)
    }
}

/// The commands of a script are seen before the script itself.
fn fits(operation: &Operation, call: &Call<'_>) -> bool {
    let is_script = |words| request::row(words).is_some_and(|it| it.has(Flag::RunsScript));
    let is_equal = |words: &Vec<Vec<u8>>| call.request.iter().eq(words.iter().map(Vec::as_slice));
    operation.commands.iter().any(|words| is_equal(words) || call.is_nested() && is_script(words))
        || operation.is_transaction && call.arg_is(0, "exec")
}
