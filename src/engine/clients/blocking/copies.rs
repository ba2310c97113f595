//! WAIT and WAITAOF: clients that wait until enough replicas have acknowledged their last write, or until it
//! is on disk.
//!
//! They are in no key's queue. After each acknowledgement of a replica and each sync of the AOF, the clients
//! whose goal is reached get their reply, in the order in which they came. The others get it after their
//! timeout, with the numbers reached so far.

use std::time::Duration;

use seawall_base::protocol::reply::Reply;
use seawall_base::time::Now;
use seawall_ha::replication::{Copies, having};

use super::goal::{Found, Goal};
use super::{Call, Engine, Flow, Unblocked};
use crate::clients::session::SessionHandle;
use crate::clients::wait::Blocked;

impl Call<'_> {
    /// Replies when the goal is reached for the client's last write, or after the timeout. Within a
    /// transaction or a script the reply comes at once.
    pub fn wait_for_copies(&mut self, goal: Goal, timeout: Option<Duration>) {
        let found = self.engine.copies(self.client, goal.copies);
        if goal.is_reached(found) || !self.may_block() {
            return answer(&mut self.reply, goal, found);
        }
        self.then(Flow::Blocked);
        let (client, db, engine) = (self.client, self.db_index(), &mut *self.engine);
        let ticket = engine.waiting.new_ticket();
        let deadline = timeout.map(|timeout| self.now.mono + timeout);
        let request = self.request.iter().collect();
        let blocked = Blocked::for_copies(goal, request, db, ticket, deadline);
        engine.waiting.enter(client, &blocked);
        engine.sessions[client].blocked = Some(Box::new(blocked));
        // A failover or a shutdown waits until replicas have the whole stream. GETACK would make it longer.
        engine.replication.serving.wants_acks |= !engine.replication.serving.holds_pings;
    }
}

/// Writes the reply of WAIT or WAITAOF.
fn answer(reply: &mut Reply<'_>, goal: Goal, found: Found) {
    match goal.copies {
        Copies::Received => reply.integer(found.replicas as i64),
        Copies::Synced => {
            reply.array(2);
            reply.integer(i64::from(found.local));
            reply.integer(found.replicas as i64);
        }
    }
}

impl Engine {
    /// How many replicas have a client's last write, and whether it is on this node's disk.
    fn copies(&self, client: SessionHandle, copies: Copies) -> Found {
        let last_write = self.sessions[client].last_write;
        let replicas = match self.replication.faults.wait_early {
            true => self.replication.replicas.values().filter(|replica| replica.is_online()).count(),
            false => having(self.replication.replicas.values(), last_write.offset, copies),
        };
        if let Some(state) = &self.group {
            let local = state.group.raft().is_some_and(|raft| raft.log().synced() >= last_write.offset);
            return Found { replicas: replicas + state.followers_having(last_write.offset), local };
        }
        let policy = &self.aof.policy;
        let is_in_force = policy.collects() && !policy.is_beginning();
        Found { replicas, local: is_in_force && policy.synced() >= last_write.aof }
    }

    /// Replies to a client that waits for acknowledgements with the numbers reached so far.
    pub(super) fn answer_copies(&mut self, client: SessionHandle, goal: Goal) {
        let found = self.copies(client, goal.copies);
        let session = &mut self.sessions[client];
        answer(&mut Reply::new(&mut session.outbox, session.version), goal, found);
    }

    /// Notes that a replica has acknowledged more, or that more is on disk.
    #[inline]
    pub fn note_copies(&mut self) {
        self.waiting.note_copies();
    }

    /// Replies to the clients whose goal is reached.
    #[cold]
    pub(super) fn serve_copies(&mut self, now: Now) {
        for client in self.waiting.take_copied() {
            let goal = self.sessions[client].blocked.as_ref().and_then(|blocked| blocked.goal);
            if goal.is_some_and(|goal| goal.is_reached(self.copies(client, goal.copies))) {
                // The reply is the same as after the timeout.
                self.unblock(client, Unblocked::TimedOut, now);
            }
        }
    }
}
