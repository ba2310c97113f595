//! Charges the cost of each command to its keys and its hash slot, for HOTKEYS and CLUSTER SLOT-STATS.
//!
//! Each cost is counted once. The commands of a transaction count, and EXEC does not. A script counts for the
//! keys that it declares, and the commands that it calls do not. A request that is refused or has to wait does
//! not count.

use std::time::Duration;

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;
use seawall_data::keyspace::hash_slot;

use super::stats::Cost;
use crate::clients::session::{ClientRole, SessionHandle};
use crate::command::Command;
use crate::command::key_flags::NOT_KEY;
use crate::command::table::Row;
use crate::{Engine, Prepared};

impl Engine {
    /// Whether one of the two features is on.
    #[inline(always)]
    pub(crate) fn charges_costs(&self) -> bool {
        self.hot_keys.is_tracking() || self.config.cluster.slot_stats.counts_commands()
    }

    #[cold]
    pub(crate) fn charge(
        &mut self,
        client: SessionHandle,
        (request, prepared): (Request<'_>, Prepared),
        reply_bytes: usize,
        elapsed: Duration,
        now: Now,
    ) {
        // A request that has not run may lack arguments, so its keys must not be searched.
        let has_run = reply_bytes > 0 && !self.sessions[client].waiting;
        let Some(id) = prepared.command.filter(|_| has_run && !self.scripts.is_calling) else { return };
        let Some(slot) = slot_of(self.table.row(id), request, prepared) else { return };
        let cost = self.cost_of(client, request, reply_bytes, elapsed);
        if self.is_in_cluster() && self.config.cluster.slot_stats.counts_commands() {
            self.stats.slots.add(slot, cost);
        }
        self.hot_keys.stop_if_due(now.mono, self.process_cpu);
        self.charge_keys(self.table.row(id).command, request, slot, cost);
    }

    fn cost_of(
        &self,
        client: SessionHandle,
        request: Request<'_>,
        reply_bytes: usize,
        elapsed: Duration,
    ) -> Cost {
        // A primary gets no replies.
        let is_answered = self.sessions[client].role != ClientRole::Primary;
        Cost {
            cpu_nanos: elapsed.as_nanos() as u64,
            request_bytes: request_bytes(request) as u64,
            reply_bytes: if is_answered { reply_bytes as u64 } else { 0 },
        }
    }

    /// Divides a cost evenly among the keys of a request.
    fn charge_keys(&mut self, command: &Command, request: Request<'_>, slot: u16, cost: Cost) {
        let Some(collection) = self.hot_keys.under_way() else { return };
        let keys = || command.keys_of(request).filter(|(_, flags)| !flags.contains(NOT_KEY));
        let count = keys().count() as u64;
        if count > 0 && collection.count(slot, cost) {
            let begin = (self.stopwatch)();
            keys().for_each(|(key, _)| collection.add_key(self.keyspace.hasher().key(key), cost, count));
            collection.overhead += (self.stopwatch)() - begin;
        }
    }
}

/// The hash slot of a request's first key or shard channel. Outside a cluster it has no meaning.
fn slot_of(row: &Row, request: Request<'_>, prepared: Prepared) -> Option<u16> {
    match prepared.key {
        Some((_, slot)) if row.has_one_key => Some(slot),
        _ => row.command.keys_of(request).next().map(|(key, _)| hash_slot(key)),
    }
}

/// A request that was queued does not know its size any more. It counts with the size that it has in RESP.
fn request_bytes(request: Request<'_>) -> usize {
    let header_bytes = |length: usize| itoa::Buffer::new().format(length).len() + "$\r\n".len();
    let argument_bytes = |argument: &[u8]| header_bytes(argument.len()) + argument.len() + "\r\n".len();
    match request.bytes() {
        0 => header_bytes(request.len()) + request.iter().map(argument_bytes).sum::<usize>(),
        bytes => bytes,
    }
}
