//! The order of postponed requests. Each kind of need has a queue, so that none holds up another.

use std::collections::{BTreeMap, VecDeque};

use seawall_base::time::Monotonic;

use crate::clients::client::SessionHandle;

/// What a postponed request waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Need {
    /// A place among the long reads.
    Place,
    /// So many bytes of the budget.
    Bytes(usize),
    /// That unsent replies no longer take all of it.
    AnyBytes,
}

impl Need {
    fn queue(self) -> usize {
        match self {
            Need::Place => 0,
            Need::Bytes(_) => 1,
            Need::AnyBytes => 2,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Queues {
    waiting: BTreeMap<SessionHandle, (Need, Monotonic)>,
    queues: [VecDeque<SessionHandle>; 3],
    /// For each queue, the client that was woken and has not come back to the gate.
    woken: [Option<SessionHandle>; 3],
    /// The request whose turn has come last: its client's id, its number there, and when it began to wait.
    pub called: Option<((u64, u64), Monotonic)>,
}

impl Queues {
    #[inline(always)]
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub fn len(&self) -> usize {
        self.waiting.len()
    }

    /// What a client waits for, and since when.
    pub fn of(&self, client: SessionHandle) -> Option<(Need, Monotonic)> {
        self.waiting.get(&client).copied()
    }

    pub fn first(&self, need: Need) -> Option<SessionHandle> {
        self.queues[need.queue()].front().copied()
    }

    pub fn firsts(&self) -> [Option<(SessionHandle, Need)>; 3] {
        self.queues.each_ref().map(|queue| queue.front().map(|client| (*client, self.waiting[client].0)))
    }

    pub fn waits_for_bytes_beside(&self, client: SessionHandle) -> bool {
        self.queues[1..].iter().flatten().any(|other| *other != client)
    }

    /// False if it was woken already.
    pub fn note_woken(&mut self, client: SessionHandle, need: Need) -> bool {
        self.woken[need.queue()].replace(client) != Some(client)
    }

    pub fn is_woken(&self, client: SessionHandle) -> bool {
        self.woken.contains(&Some(client))
    }

    pub fn note_waiting(&mut self, client: SessionHandle) {
        self.woken = self.woken.map(|woken| woken.filter(|woken| *woken != client));
    }

    /// A request that has waited before keeps its rank.
    pub fn join(&mut self, client: SessionHandle, need: Need, since: Monotonic) {
        self.leave(client);
        let queue = &mut self.queues[need.queue()];
        queue.insert(queue.partition_point(|other| self.waiting[other].1 <= since), client);
        self.waiting.insert(client, (need, since));
    }

    pub fn leave(&mut self, client: SessionHandle) {
        let Some((need, _)) = self.waiting.remove(&client) else { return };
        self.note_waiting(client);
        let queue = &mut self.queues[need.queue()];
        if let Some(index) = queue.iter().position(|other| *other == client) {
            queue.remove(index);
        }
    }
}
