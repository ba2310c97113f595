//! The gates for a command that a script calls. `request/gates/table.rs` has their order. The script's own request has
//! passed all gates before it began.

use seawall_base::injected;
use seawall_base::protocol::request::Request;
use seawall_data::keyspace::hash_slot;
use seawall_ha::cluster::{Cluster, Redirect};

use super::running::{NOT_ALLOWED, Running};
use crate::clients::access::gate::{Moment, is_denied};
use crate::command::Flag;
use crate::command::table::Row;
use crate::flex::batch::admit_nested;
use crate::request::gates::checks::{DEBUG_REFUSED, has_outgrown_budget};
use crate::request::gates::{Admission, Candidate, writes_refused};
use crate::roles::handoff::gate::{UNDECIDED, disturbs_handoff};
use crate::{Engine, Failure, Prepared, Routes};

const STALE: Failure = Failure::fixed("ERR Can not execute the command on a stale replica");
const READ_ONLY_SCRIPT: Failure =
    Failure::fixed("ERR Write commands are not allowed from read-only scripts.");
const NOT_LOCAL: Failure = Failure::fixed("ERR Script attempted to access a non local key in a cluster node");
const CROSS_SLOT: Failure =
    Failure::fixed("ERR Script attempted to access keys that do not hash to the same slot");
const DOWN: Failure = Failure::fixed("ERR Script attempted to execute a command while the cluster is down");
const DOWN_FOR_WRITES: Failure =
    Failure::fixed("ERR Script attempted to execute a write command while the cluster is down and readonly");
const AFTER_EXCESS: Failure = Failure::fixed(
    "ERR This command has not run, because an earlier one of its script has exceeded the budget",
);
const KEYLESS_WRITE: Failure = Failure::fixed("ERR A trigger can't call a write command without keys");
const OTHER_SLOT: Failure =
    Failure::fixed("ERR A trigger can only use keys in the hash slot of the key that has fired it");

impl Engine {
    /// Passes a request of a script through these gates.
    pub(super) fn check_from_script(
        &mut self,
        running: &mut Running,
        request: Request<'_>,
        prepared: Prepared,
    ) -> Result<(), Failure> {
        let row = self.resolve_from_script(request, prepared)?;
        let writes = row.has(Flag::Write);
        if writes && running.has_exceeded_budget {
            // Redis has no such error, so the script may go on to remove what it believes to have read.
            return Err(AFTER_EXCESS);
        }
        let candidate = Candidate::new(running.client, row, (request, prepared), running.now);
        self.pass_gates_of_script(running, candidate)?;
        running.wrote |= writes;
        self.scripts.batch_has_written |= writes;
        Ok(())
    }

    /// Finds the command. The errors are those for scripts.
    fn resolve_from_script(&self, request: Request<'_>, prepared: Prepared) -> Result<&Row, Failure> {
        let row = match prepared.command.map(|id| self.table.row(id)) {
            Some(row) if row.subcommands.is_empty() || request.len() == 1 => row,
            _ => return Err(Failure::fixed("ERR Unknown Redis command called from script")),
        };
        if !row.command.arity_fits(request.len()) {
            return Err(Failure::fixed("ERR Wrong number of args calling Redis command from script"));
        }
        Ok(row)
    }
}

type Checked = Result<(), Failure>;

/// Refuses commands that scripts may not call.
#[inline]
pub(crate) fn allowed(engine: &Engine, _: &Running, candidate: Candidate<'_>) -> Checked {
    let Admission { row, session, .. } = candidate.at(engine);
    if row.has(Flag::NoScript) && !engine.debug.allows_all_in_scripts {
        return Err(NOT_ALLOWED);
    }
    if engine.triggers.is_running() && row.has(Flag::Write) && row.command.keys.is_empty() {
        return Err(KEYLESS_WRITE);
    }
    if row.has(Flag::Protected) && !engine.debug_allowed(session) { Err(DEBUG_REFUSED) } else { Ok(()) }
}

/// Refuses reads of stale data, if `replica-serve-stale-data` is off.
#[inline]
pub(crate) fn fresh(_: &Engine, running: &Running, candidate: Candidate<'_>) -> Checked {
    if running.is_stale && !candidate.intent.has_all(Flag::Stale) { Err(STALE) } else { Ok(()) }
}

/// Refuses what the script's user may not do.
#[inline]
pub(crate) fn permitted(engine: &mut Engine, _: &Running, candidate: Candidate<'_>) -> Checked {
    let Candidate { client, request, prepared, now, .. } = candidate;
    match is_denied(&candidate.at(engine)) {
        true => Err(engine.deny(client, (request, prepared), Moment::Script, now)),
        false => Ok(()),
    }
}

/// Refuses writes of a read-only script, and where writes are forbidden.
#[inline]
pub(crate) fn writable(engine: &Engine, running: &Running, candidate: Candidate<'_>) -> Checked {
    if running.read_only && candidate.intent.may_replicate() {
        return Err(READ_ONLY_SCRIPT);
    }
    // A script or transaction that has written may finish. Half of its writes would be worse than writes
    // in a state that forbids them.
    if !candidate.intent.writes() || engine.is_applying() || engine.scripts.batch_has_written {
        return Ok(());
    }
    writes_refused(engine, candidate.now.mono).map_or(Ok(()), Err)
}

/// Refuses commands that need memory if there is none. A script that has written may finish.
#[inline]
pub(crate) fn has_memory(engine: &Engine, running: &Running, candidate: Candidate<'_>) -> Checked {
    let is_full = match engine.triggers.is_running() && injected!("trigger-obeys-maxmemory") {
        true => {
            engine.config.maxmemory_bytes != 0 && engine.used_memory() as u64 > engine.config.maxmemory_bytes
        }
        false => running.is_memory_full && !running.wrote,
    };
    let is_refused = is_full && candidate.intent.has_any(Flag::DenyOom);
    if is_refused || has_outgrown_budget(engine, candidate.intent) {
        Err(engine.out_of_memory())
    } else {
        Ok(())
    }
}

/// A script may use more cold values than the memory holds.
#[inline(always)]
pub(crate) fn has_values(engine: &mut Engine, _: &Running, candidate: Candidate<'_>) -> Checked {
    admit_nested(engine, candidate)
}

/// In a cluster, refuses keys that are not served here.
#[inline]
pub(crate) fn local(engine: &Engine, running: &mut Running, candidate: Candidate<'_>) -> Checked {
    match &engine.cluster {
        _ if !engine.is_in_cluster() || engine.is_applying() => Ok(()),
        _ if engine.triggers.is_running() => running.stays_beside_key(&candidate.at(engine)),
        Some(cluster) => running.stays_local(cluster, &candidate.at(engine)),
        None => running.stays_in_shard(&candidate.at(engine)),
    }
}

impl Running {
    /// Notes the keys for which the gate of Cluster has admitted the script.
    pub(super) fn declare<'a>(&mut self, routes: Routes<'_>, keys: impl Iterator<Item = &'a [u8]>) {
        let mut keys = keys.peekable();
        self.slot = keys.peek().copied().map(hash_slot);
        if self.slot.is_some_and(|slot| routes.is_open(slot)) {
            self.admitted = keys.map(<[u8]>::to_vec).collect();
        }
    }

    /// Refuses keys of other shards of a strong cluster. The group's gate has decided that this member runs the script.
    fn stays_in_shard(&mut self, &Admission { engine, row, request, .. }: &Admission<'_>) -> Checked {
        let is_feed = |key| engine.feed.is_named(&engine.config.feed, row.command, key);
        let mut slots =
            row.command.keys_of(request).filter(|it| !is_feed(it.0)).map(|(key, _)| hash_slot(key));
        let Some(slot) = slots.next() else { return Ok(()) };
        if slots.any(|other| other != slot) || !engine.strong.owned().contains(slot) {
            return Err(NOT_LOCAL);
        }
        let has_obstacle = engine.strong.state().is_some_and(|state| state.obstacle().is_some());
        if has_obstacle
            || engine.is_serving_group() && !engine.strong.serves(slot) && !engine.scripts.batch_has_written
        {
            return Err(DOWN);
        }
        self.stays_in_slot(slot)
    }

    /// A trigger's slot needs no further check, since the write that has fired it was served here.
    fn stays_beside_key(&self, &Admission { row, request, .. }: &Admission<'_>) -> Checked {
        if row.command.keys_of(request).all(|(key, _)| Some(hash_slot(key)) == self.slot) {
            Ok(())
        } else {
            Err(OTHER_SLOT)
        }
    }

    fn stays_in_slot(&mut self, slot: u16) -> Checked {
        if *self.slot.get_or_insert(slot) == slot || self.may_cross_slots { Ok(()) } else { Err(CROSS_SLOT) }
    }

    /// Refuses keys of other nodes. A script may finish its writes if the cluster goes down meanwhile, and may
    /// create a key again that it has deleted during a migration.
    fn stays_local(&mut self, cluster: &Cluster, admission: &Admission<'_>) -> Result<(), Failure> {
        let &Admission { engine, session, row, request, intent, now, .. } = admission;
        let mut keys = row.command.keys_of(request).map(|(key, _)| key);
        match engine.route(cluster, session, (row, request), intent.writes(), now) {
            Ok(slot) if disturbs_handoff(cluster, row, slot) => Err(UNDECIDED),
            Ok(slot) => slot.map_or(Ok(()), |slot| self.stays_in_slot(slot)),
            Err(Redirect::Down | Redirect::DownForWrites)
                if engine.scripts.batch_has_written
                    && keys.all(|key| cluster.myself().slots.contains(hash_slot(key))) =>
            {
                Ok(())
            }
            Err(Redirect::Ask(..) | Redirect::TryAgain)
                if session.db == self.db && keys.all(|key| self.admitted.iter().any(|own| own == key)) =>
            {
                Ok(())
            }
            Err(Redirect::Down) => Err(DOWN),
            Err(Redirect::DownForWrites) => Err(DOWN_FOR_WRITES),
            Err(_) => Err(NOT_LOCAL),
        }
    }
}
