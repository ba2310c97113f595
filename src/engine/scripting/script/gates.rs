//! The checks for a command that a script calls, in Redis's order. The gates for the script's own request have
//! been passed before it began.

use seawall_base::protocol::request::Request;
use seawall_data::keyspace::hash_slot;
use seawall_ha::cluster::{Cluster, Redirect};

use super::running::{NOT_ALLOWED, Running};
use crate::clients::access::gate::{Moment, is_permitted};
use crate::command::Flag;
use crate::command::table::Row;
use crate::request::gates::{Admission, writes_refused};
use crate::{Engine, Failure, Prepared};

const STALE: Failure = Failure::fixed("ERR Can not execute the command on a stale replica");
const READ_ONLY_SCRIPT: Failure =
    Failure::fixed("ERR Write commands are not allowed from read-only scripts.");
const NOT_LOCAL: Failure = Failure::fixed("ERR Script attempted to access a non local key in a cluster node");
const CROSS_SLOT: Failure =
    Failure::fixed("ERR Script attempted to access keys that do not hash to the same slot");
const DOWN: Failure = Failure::fixed("ERR Script attempted to execute a command while the cluster is down");
const DOWN_FOR_WRITES: Failure =
    Failure::fixed("ERR Script attempted to execute a write command while the cluster is down and readonly");

impl Engine {
    /// Passes a request of a script through these gates.
    pub(super) fn check_from_script(
        &mut self,
        running: &mut Running,
        request: Request<'_>,
        prepared: Prepared,
    ) -> Result<(), Failure> {
        let row = self.resolve_from_script(request, prepared)?;
        let admission = Admission::new(self, running.client, row, (request, prepared), running.now);
        allowed_in_script(&admission)?;
        running.serves_stale_data(&admission)?;
        if !is_permitted(&admission) {
            return Err(self.deny(running.client, (request, prepared), Moment::Script, running.now));
        }
        running.may_write(&admission)?;
        running.has_memory(&admission)?;
        if let Some(cluster) = self.cluster.as_ref().filter(|_| !self.is_applying()) {
            running.stays_local(cluster, &admission)?;
        }
        let writes = row.has(Flag::Write);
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

/// Refuses commands that scripts may not call.
#[inline]
fn allowed_in_script(admission: &Admission<'_>) -> Result<(), Failure> {
    let is_refused = admission.row.has(Flag::NoScript) && !admission.engine.debug.allows_all_in_scripts;
    if is_refused { Err(NOT_ALLOWED) } else { Ok(()) }
}

impl Running {
    /// Notes the keys for which the gate of Cluster has admitted the script.
    pub(super) fn declare<'a>(&mut self, cluster: &Cluster, keys: impl Iterator<Item = &'a [u8]>) {
        let mut keys = keys.peekable();
        self.slot = keys.peek().copied().map(hash_slot);
        if self.slot.is_some_and(|slot| cluster.open.contains_key(&slot)) {
            self.admitted = keys.map(<[u8]>::to_vec).collect();
        }
    }

    /// Refuses keys of other nodes. A script may finish its writes if the cluster goes down meanwhile, and may
    /// create a key again that it has deleted during a migration.
    fn stays_local(&mut self, cluster: &Cluster, admission: &Admission<'_>) -> Result<(), Failure> {
        let &Admission { engine, session, row, request, intent, now, .. } = admission;
        let mut keys = row.command.keys_of(request).map(|(key, _)| key);
        match engine.route(cluster, session, (row, request), intent.writes(), now) {
            Ok(Some(slot)) if *self.slot.get_or_insert(slot) != slot && !self.may_cross_slots => {
                Err(CROSS_SLOT)
            }
            Ok(_) => Ok(()),
            Err(Redirect::Down | Redirect::DownForWrites)
                if engine.scripts.batch_has_written
                    && keys.all(|key| cluster.myself().slots.contains(hash_slot(key))) =>
            {
                Ok(())
            }
            Err(Redirect::Ask(..) | Redirect::TryAgain)
                if keys.all(|key| self.admitted.iter().any(|own| own == key)) =>
            {
                Ok(())
            }
            Err(Redirect::Down) => Err(DOWN),
            Err(Redirect::DownForWrites) => Err(DOWN_FOR_WRITES),
            Err(_) => Err(NOT_LOCAL),
        }
    }

    /// Refuses reads of stale data, if `replica-serve-stale-data` is off.
    #[inline]
    fn serves_stale_data(&self, admission: &Admission<'_>) -> Result<(), Failure> {
        let is_refused = self.is_stale && !admission.row.has(Flag::Stale);
        if is_refused { Err(STALE) } else { Ok(()) }
    }

    /// Refuses writes of a read-only script, and where writes are forbidden.
    #[inline]
    fn may_write(&self, admission: &Admission<'_>) -> Result<(), Failure> {
        let engine = admission.engine;
        if self.read_only && admission.intent.may_replicate() {
            return Err(READ_ONLY_SCRIPT);
        }
        // A script or transaction that has written may finish. Half of its writes would be worse than writes
        // in a state that forbids them.
        if !admission.intent.writes() || engine.is_applying() || engine.scripts.batch_has_written {
            return Ok(());
        }
        writes_refused(engine, admission.now.mono).map_or(Ok(()), Err)
    }

    /// Refuses commands that need memory if there is none. A script that has written may finish.
    #[inline]
    fn has_memory(&self, admission: &Admission<'_>) -> Result<(), Failure> {
        let is_refused = admission.row.has(Flag::DenyOom) && self.is_memory_full && !self.wrote;
        if is_refused { Err(Failure::OOM) } else { Ok(()) }
    }
}
