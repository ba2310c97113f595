//! The gate of Cluster: requests for slots that are not served here are refused.

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;
use seawall_data::keyspace::hash_slot;
use seawall_ha::cluster::{Access, Cluster, Presence, Redirect};

use crate::clients::session::{Session, SessionHandle};
use crate::command::key_flags::{KeyFlags, NOT_KEY};
use crate::command::table::Row;
use crate::command::{Command, Flag};
use crate::request::gates::Admission;
use crate::request::gates::Verdict::{self, Pass, Refuse};
use crate::roles::handoff::gate::wait_for_handoff;
use crate::{Engine, Failure};

/// Refuses a request that is not served here, and delays a write that a failover could lose.
#[inline(always)]
pub(crate) fn served_here(admission: &Admission<'_>) -> Verdict {
    let &Admission { engine, session, row, request, prepared, intent, now, .. } = admission;
    let Some(cluster) = &engine.cluster else { return Pass };
    if row.has_one_key && prepared.key.is_some_and(|(_, slot)| cluster.serves_plainly(slot, now.mono)) {
        return Pass;
    }
    match engine.route(cluster, session, (row, request), intent.writes(), now) {
        Ok(_) if cluster.delays_writes() && intent.may_replicate() && !row.has(Flag::PubSub) => {
            engine.wait_until_woken(now.mono)
        }
        Ok(slot) if !engine.imports.handoffs().is_empty() => wait_for_handoff(admission, cluster, slot),
        Ok(_) => Pass,
        // EXEC decides, by all keys. After a failed MIGRATE the target has outdated copies of keys that are still here.
        Err(Redirect::Ask(..)) if admission.is_queued() => Pass,
        // Which keys are here is known when the script has ended. A later gate holds the request until then.
        Err(Redirect::Ask(..) | Redirect::TryAgain) if engine.is_script_suspended() => Pass,
        Err(redirect) => Refuse(Failure::new(cluster.explain(redirect, session.is_encrypted))),
    }
}

/// Whether an error is one of this gate.
pub(crate) fn is_redirection(failure: &Failure) -> bool {
    matches!(failure.code(), "MOVED" | "ASK" | "TRYAGAIN" | "CROSSSLOT" | "CLUSTERDOWN")
}

impl Engine {
    /// Decides where a request is served. Returns its slot, if it has keys.
    #[inline(never)]
    pub(crate) fn route(
        &self,
        cluster: &Cluster,
        session: &Session,
        (row, request): (&Row, Request<'_>),
        writes: bool,
        now: Now,
    ) -> Result<Option<u16>, Redirect> {
        let mut keys = self.all_keys(session, row, request);
        let Some((first, flags)) = keys.next() else { return Ok(None) };
        let slot = hash_slot(first);
        let access = Access {
            slot,
            crosses_slots: keys.any(|(key, _)| hash_slot(key) != slot),
            writes,
            is_for_channels: flags.contains(NOT_KEY) && row.has(Flag::PubSub),
            migrates: row.has(Flag::Migrates),
            is_asking: session.is_asking() || row.has(Flag::Asking),
            accepts_replica: session.accepts_replica,
        };
        // A key that is missing from a part of the data may not have been moved. Later gates refuse the request.
        let presence = || match self.has_whole_data() || cluster.faults.asks_while_loading {
            true => self.presence(self.keys_with_databases(session, row, request), now),
            false => Presence::default(),
        };
        cluster.route(access, presence, now.mono).map(|()| Some(slot))
    }

    /// The keys of a request. Those of EXEC are the keys of the queued requests. The change feed is no key.
    pub(crate) fn all_keys<'a>(
        &'a self,
        session: &'a Session,
        row: &Row,
        request: Request<'a>,
    ) -> impl Iterator<Item = (&'a [u8], KeyFlags)> + use<'a> {
        let keys_of = move |command: &'static Command, request| {
            command
                .keys_of(request)
                .filter(move |(key, _)| !self.feed.is_named(&self.config.feed, command, key))
        };
        let transaction = session.transaction.as_ref().filter(|_| row.has(Flag::RunsQueue));
        let queued =
            transaction.into_iter().flat_map(|transaction| &transaction.queue).flat_map(move |queued| {
                // A request without a command is never queued.
                keys_of(
                    self.table.row(queued.prepared.command.unwrap_or_default()).command,
                    queued.request.request(),
                )
            });
        keys_of(row.command, request).chain(queued)
    }

    /// [`Engine::all_keys`], each with the database that is selected when it is used.
    fn keys_with_databases<'a>(
        &self,
        session: &'a Session,
        row: &Row,
        request: Request<'a>,
    ) -> Vec<(usize, &'a [u8])> {
        let (mut db, queue) = match &session.transaction {
            Some(transaction) if row.has(Flag::RunsQueue) => (session.db, Some(&transaction.queue)),
            transaction => (transaction.as_ref().and_then(|it| it.selected).unwrap_or(session.db), None),
        };
        let queued = queue
            .into_iter()
            .flatten()
            .map(|it| (self.table.row(it.prepared.command.unwrap_or_default()), it.request.request()));
        let mut all = Vec::new();
        for (row, request) in [(row, request)].into_iter().chain(queued) {
            db = self.selected_by(row, request).unwrap_or(db);
            let keys = row.command.keys_of(request).filter(|(_, flags)| !flags.contains(NOT_KEY));
            all.extend(keys.map(|(key, _)| (db, key)));
        }
        all
    }

    /// Looks keys up without touching or removing them. An expired key is missing. One that MIGRATE is sending counts
    /// as being here until the target has its last state.
    fn presence(&self, keys: Vec<(usize, &[u8])>, now: Now) -> Presence {
        let mut presence = Presence::default();
        for &(db, key) in &keys {
            let is_here =
                self.holds(db, key) && !self.is_expired(db, key, now) || self.migrations.is_sending(db, key);
            presence.has_some |= is_here;
            presence.lacks_some |= !is_here;
            presence.is_several |= (db, key) != keys[0];
        }
        presence
    }

    /// The error for a blocked client whose keys are no longer served here. While a slot is being moved, clients
    /// keep waiting at both ends.
    pub(crate) fn redirection_of_blocked(
        &self,
        client: SessionHandle,
        writes: bool,
        now: Now,
    ) -> Option<Failure> {
        let cluster = self.cluster.as_ref()?;
        let session = &self.sessions[client];
        let slot = hash_slot(self.feed.first_key(&self.config.feed, &session.blocked.as_ref()?.keys)?);
        let accepts_replica = session.accepts_replica;
        let access = Access { slot, writes, is_asking: true, accepts_replica, ..Access::default() };
        let redirect = cluster.route(access, Presence::default, now.mono).err()?;
        Some(Failure::new(cluster.explain(redirect, session.is_encrypted)))
    }
}
