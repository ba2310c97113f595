//! Who may load triggers, and what they exclude.
//!
//! Events would be lost without a trace if a server without the triggers took over their keys, or if a key and its
//! outbox were at different nodes. So of triggers and each such arrangement, the later one is refused.

use seawall_ha::replication::Replica;

use crate::clients::session::{Closing, SessionHandle};
use crate::{Call, Engine, Failure, Routes};

/// Begins the note by which the source of a slot migration names a trigger that the target must have.
const NEEDED_PREFIX: &[u8] = b"needs-trigger:";

const NOT_PERMITTED: Failure = Failure::fixed(
    "NOPERM A trigger runs with all rights, so only a user with all keys and ACL SETUSER may load or remove one",
);
const OLDER_MEMBER: Failure =
    Failure::fixed("ERR A member of this group is too old for triggers. Upgrade all members first");
const OPEN_SLOT: Failure =
    Failure::fixed("ERR Triggers can't be loaded while a slot is migrating or importing key by key");
const FOREIGN_EXPORT: Failure =
    Failure::fixed("ERR Triggers can't be loaded while slots move to a server that can't run a trigger");

pub(crate) fn check_permission(engine: &Engine, client: SessionHandle) -> Result<(), Failure> {
    let account = &engine.accounts[engine.sessions[client].shown_user()];
    if engine.is_applying() || account.can_get_all_rights(&engine.table) {
        Ok(())
    } else {
        Err(NOT_PERMITTED)
    }
}

/// Checks that the deployment can take a new trigger.
pub(crate) fn check_deployment(engine: &Engine) -> Result<(), Failure> {
    match unable_replicas(engine).next() {
        Some((_, replica)) => Err(Failure::new(format!(
            "ERR The replica {}:{} can't load a library with triggers. It is Redis, Valkey or an older Seawall",
            replica.address(),
            replica.port
        ))),
        None if engine.group.as_ref().is_some_and(|it| it.group.has_older_member()) => Err(OLDER_MEMBER),
        None if engine.routes().is_some_and(Routes::has_open_slots) => Err(OPEN_SLOT),
        None if engine.transfer.has_foreign_target() => Err(FOREIGN_EXPORT),
        None => Ok(()),
    }
}

/// A tool that fetches only a snapshot runs nothing of it.
fn takes_triggers(replica: &Replica) -> bool {
    replica.capabilities.triggers || replica.only_snapshot
}

fn unable_replicas(engine: &Engine) -> impl Iterator<Item = (SessionHandle, &Replica)> {
    engine.replication.served().filter(|(_, replica)| !takes_triggers(replica))
}

/// A replica cannot refuse the triggers of its primary, so it drops those of its own replicas that cannot take them.
pub(crate) fn drop_unable_replicas(engine: &mut Engine) {
    let unable = Vec::from_iter(
        unable_replicas(engine).filter(|_| !engine.triggers.is_empty()).map(|(client, _)| client),
    );
    for client in unable {
        tracing::warn!("A replica is disconnected, since it can't load a library with triggers.");
        engine.close_session(client, Closing::Now);
    }
}

/// The requests by which an export makes sure that its target has all triggers.
pub(crate) fn demands_on_target(engine: &Engine) -> impl Iterator<Item = Vec<Vec<u8>>> {
    engine.triggers.all().iter().map(|it| vec![b"PING".to_vec(), [NEEDED_PREFIX, &it.callback.name].concat()])
}

/// Checks the argument of a PING from the source of a slot migration.
pub(crate) fn check_demand(engine: &Engine, note: &[u8]) -> Result<(), String> {
    let is_missing = |name: &&[u8]| engine.triggers.all().iter().all(|it| it.callback.name != *name);
    note.strip_prefix(NEEDED_PREFIX).filter(is_missing).map_or(Ok(()), |name| {
        let name = name[..name.len().min(128)].escape_ascii();
        Err(format!("The target lacks the trigger '{name}' of the source. Load its library there first"))
    })
}

#[doc(hidden)]
impl Call<'_> {
    /// Fails if the client may not remove the triggers of this library, or of all.
    pub fn check_removal_of_triggers(&self, library: Option<&[u8]>) -> Result<(), Failure> {
        let triggers = &self.engine.triggers;
        let has_any = library.map_or(!triggers.is_empty(), |name| triggers.of_library(name).next().is_some());
        if has_any { check_permission(self.engine, self.client) } else { Ok(()) }
    }

    /// Fails if the client may not see the failed runs, which name keys of all users.
    pub fn check_reading_of_failed_runs(&self) -> Result<(), Failure> {
        check_permission(self.engine, self.client).map_err(|_| {
            Failure::fixed(
                "NOPERM Only a user with all keys and ACL SETUSER may read the failures of triggers",
            )
        })
    }

    /// Fails if the client asks for the replication stream, and could not load the triggers.
    pub fn check_replica_takes_triggers(&self) -> Result<(), Failure> {
        if self.engine.triggers.is_empty()
            || self.engine.replication.replicas.get(&self.client).is_some_and(takes_triggers)
        {
            return Ok(());
        }
        // After this code a replica keeps its data, logs the text, and asks again later.
        Err(Failure::fixed(
            "NOMASTERLINK This server has a library with triggers, which this replica can't load",
        ))
    }

    /// Fails if no slot may begin to move key by key.
    pub fn check_no_triggers_for_open_slot(&self) -> Result<(), Failure> {
        if self.engine.triggers.is_empty() || self.is_applying() {
            return Ok(());
        }
        Err(Failure::fixed(
            "ERR A slot can't move key by key while triggers are loaded. Use CLUSTER MIGRATESLOTS, or 'seawall cluster'",
        ))
    }
}
