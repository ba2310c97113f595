//! The gate of an export: requests wait while their slots are frozen, and writes while the target is too far behind.

use seawall_base::protocol::request::Request;
use seawall_base::{injected, sometimes};
use seawall_data::keyspace::hash_slot;
use seawall_ha::cluster::SlotSet;

use super::state::{Export, Freeze};
use crate::Engine;
use crate::command::table::Row;
use crate::command::{Flag, Group};
use crate::request::gates::{Admission, Candidate, Place, Verdict};

/// Whether a request uses the exported slots.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Uses {
    No,
    /// It may use keys that it does not name.
    Perhaps,
    Yes,
}

#[inline(always)]
pub(crate) fn is_exporting(admission: &Admission<'_>) -> bool {
    admission.engine.transfer.is_exporting()
}

#[inline(always)]
pub(crate) fn wait_for_export(engine: &mut Engine, candidate: Candidate<'_>, _: Place) -> Verdict {
    if engine.holds_for_export(candidate) {
        engine.wait_until_woken(candidate.now.mono)
    } else {
        Verdict::Pass
    }
}

impl Engine {
    #[cold]
    fn holds_for_export(&mut self, candidate: Candidate<'_>) -> bool {
        let waits = self.transfer.export.as_ref().is_some_and(|export| export.holds(&candidate.at(self)));
        if let Some(export) = self.transfer.export.as_mut().filter(|_| waits) {
            sometimes!("transfer: request waits for a freeze", export.freeze.is_some());
            sometimes!("transfer: writer is throttled", export.freeze.is_none());
            export.holds_writers = export.freeze.is_none();
        }
        waits
    }
}

impl Export {
    fn holds(&self, admission: &Admission<'_>) -> bool {
        if admission.is_queued() || !admission.intent.may_replicate() && self.freeze != Some(Freeze::All) {
            return false;
        }
        match uses(admission, &self.scope.slots) {
            Uses::No => false,
            _ if self.freeze.is_some() => true,
            _ if injected!("no-throttling") => false,
            Uses::Perhaps => admission.engine.written_in_export().is_at_bound(),
            Uses::Yes => self.throttle.holds_writers(admission.engine.written_in_export()),
        }
    }
}

fn uses(&Admission { engine, session, row, request, .. }: &Admission<'_>, slots: &SlotSet) -> Uses {
    let transaction = session.transaction.as_ref().filter(|_| row.has(Flag::RunsQueue));
    let queued = transaction.into_iter().flat_map(|transaction| &transaction.queue);
    // A request without a command is never queued.
    let queued =
        queued.map(|it| (engine.table.row(it.prepared.command.unwrap_or_default()), it.request.request()));
    queued.chain([(row, request)]).map(|one| command_uses(engine, one, slots)).max().unwrap_or(Uses::No)
}

fn command_uses(engine: &Engine, (row, request): (&Row, Request<'_>), slots: &SlotSet) -> Uses {
    let is_named = row.command.keys_of(request).map(|(key, _)| slots.contains(hash_slot(key))).max();
    let stays_in_slot = || {
        engine.scripts.shebang(row.command.name, request.arg(1)).is_some_and(|it| !it.allow_cross_slot_keys)
    };
    // The commands that end a job must not wait for its end.
    let is_of_cluster = row.has(Flag::Admin) || row.command.group == Group::Cluster;
    match is_named {
        Some(true) => Uses::Yes,
        Some(false) if !row.has(Flag::RunsScript) || stays_in_slot() => Uses::No,
        _ if row.has(Flag::RunsScript) || row.has(Flag::Write) && !is_of_cluster => Uses::Perhaps,
        _ => Uses::No,
    }
}
