//! Delays a request until its values are hot, and a write until there is room.
//!
//! It is the last gate, so a refused request reads nothing. A request that has waited passes all gates again. If its values
//! do not fit into memory together, it [goes value by value](super::batch), or is refused if it cannot.

use seawall_base::protocol::request::{Batch, Limits, Parser, Request};
use seawall_base::time::Now;
use seawall_base::{injected, sometimes};
use seawall_data::keyspace::Key;

use super::batch::{TOO_MANY_VALUES, admit_nested, needs_values_together};
use super::keys::Sender;
use super::state::Flex;
use crate::clients::session::SessionHandle;
use crate::command::Flag;
use crate::command::command_flags::Intent;
use crate::request::gates::admission::{Admission, Candidate, Place, Verdict};
use crate::{Engine, Prepared};

/// How many requests are parsed to look ahead.
const AHEAD_REQUESTS: usize = 256;

/// Requests that run as one.
pub trait Together<'r>: Iterator<Item = (Request<'r>, Prepared)> + Clone {}
impl<'r, T: Iterator<Item = (Request<'r>, Prepared)> + Clone> Together<'r> for T {}

#[inline(always)]
pub(crate) fn may_be_cold(admission: &Admission<'_>) -> bool {
    admission.engine.flex.is_some() && !admission.is_queued()
}

pub(crate) fn has_flex(engine: &Engine, _: SessionHandle) -> bool {
    engine.flex.is_some()
}

#[inline(always)]
pub(crate) fn wait_for_values(engine: &mut Engine, candidate: Candidate<'_>, place: Place) -> Verdict {
    let Candidate { client, request, prepared, intent, now } = candidate;
    match place {
        Place::Exec => admit_nested(engine, candidate).map_or_else(Verdict::Refuse, |()| Verdict::Pass),
        _ => engine.decide_about_values(client, (request, prepared), (intent, place), now),
    }
}

/// Ends a client's wait if its values have not fitted into memory together, and returns whether that was so.
fn take_cancelled(engine: &mut Engine, client: SessionHandle) -> bool {
    let flex = engine.flex.as_mut().filter(|flex| flex.tiering.waiters.is_cancelled(client.index()));
    flex.map(|flex| flex.release(client)).is_some()
}

#[cold]
fn admit_value_by_value(engine: &mut Engine, prepared: Prepared) -> Verdict {
    if needs_values_together(engine, prepared) {
        sometimes!("flex: command has too many values");
        return Verdict::Refuse(TOO_MANY_VALUES);
    }
    sometimes!("flex: request goes value by value");
    // A gap would keep a string in memory that has become cold again, and the budget counts only copies.
    engine.fill_gaps(false);
    engine.resize_budget();
    Verdict::Pass
}

impl Engine {
    #[inline(never)]
    fn decide_about_values(
        &mut self,
        client: SessionHandle,
        request: (Request<'_>, Prepared),
        (intent, place): (Intent, Place),
        now: Now,
    ) -> Verdict {
        let sender = Sender { client, db: self.sessions[client].db, now_ms: now.wall.millis() };
        // Otherwise a command within it would do that, and make its declared keys cold too.
        self.release_unforeseen();
        let requests = std::iter::once(request);
        let is_missing = self.misses_value(sender, requests.clone());
        let is_all_cold = self.flex.as_ref().is_some_and(|flex| flex.is_all_cold);
        if place == Place::Pipeline && (is_missing || is_all_cold) {
            // It arrives again, as a request outside a pipeline does.
            return Verdict::Wait(now.mono);
        }
        let makes_hot = || is_missing || self.has_waited_for_disk(client);
        if self.is_out_of_memory && intent.writes() && makes_hot() && !self.may_rewrite() {
            return Verdict::Refuse(self.out_of_memory());
        }
        if is_missing && take_cancelled(self, client) {
            return admit_value_by_value(self, request.1);
        }
        if self.waits_until_all_cold(client, intent)
            || !self.admit_together(sender, requests, intent, is_missing)
        {
            return self.wait_until_woken(now.mono);
        }
        Verdict::Pass
    }

    #[inline(always)]
    fn misses_value<'r>(&self, mut sender: Sender, requests: impl Together<'r>) -> bool {
        let (now_ms, mut is_missing) = (sender.now_ms, false);
        requests.for_each(|it| {
            self.each_named(&mut sender, it, |named| {
                is_missing = is_missing || self.is_missing(named, now_ms)
            })
        });
        is_missing
    }

    /// Lets `work` change the state for cold values while it reads the rest of the engine.
    #[inline(always)]
    fn with_flex(&mut self, work: impl FnOnce(&mut Flex, &Engine)) {
        let Some(mut flex) = self.flex.take() else { return };
        work(&mut flex, self);
        self.flex = Some(flex);
    }

    /// True if the requests can run now. Otherwise their sender is woken.
    #[inline(always)]
    fn admit_together<'r>(
        &mut self,
        mut sender: Sender,
        requests: impl Together<'r>,
        intent: Intent,
        is_missing: bool,
    ) -> bool {
        let (has_fetched, _) = self.flex.as_mut().map(|flex| flex.release(sender.client)).unwrap_or_default();
        // Any change of a fetched value keeps it in memory until the disk has taken it again.
        let changes_value = || intent.writes() && uses_value(self, sender, requests.clone());
        let grows = intent.may_replicate()
            && (intent.has_any(Flag::DenyOom)
                || intent.has_any(Flag::RunsScript)
                || is_missing
                || changes_value());
        let has_room = self.flex.as_mut().is_some_and(|flex| std::mem::take(&mut flex.has_seen_room));
        if grows && !has_fetched && !has_room && self.waits_for_spills() {
            sometimes!("flex: writer waits for room");
            self.wait_for_spills(sender.client);
            return false;
        }
        if is_missing {
            sometimes!("flex: request waits for a value");
            requests.for_each(|request| self.fetch_for(&mut sender, request, |_| true));
            let writer = self.flex.as_mut().filter(|_| intent.may_replicate());
            writer.into_iter().for_each(|flex| flex.tiering.waiters.note_write(sender.client.index()));
            return false;
        }
        self.with_flex(|flex, engine| {
            requests.for_each(|it| {
                engine.each_named(&mut sender, it, |named| {
                    // Tools that scan ask for type and TTL too.
                    if named.needs_value || grows {
                        flex.tiering.note_use(named.key.hash);
                    }
                })
            });
        });
        true
    }

    fn wait_for_spills(&mut self, client: SessionHandle) {
        self.with_flex(|flex, _| {
            flex.writers.insert(client, false);
            flex.has_new_writer = true;
        });
    }

    /// With `flex-all-cold` each request waits once.
    #[inline(always)]
    fn waits_until_all_cold(&mut self, client: SessionHandle, intent: Intent) -> bool {
        let Some(flex) = self.flex.as_mut().filter(|flex| flex.is_all_cold) else { return false };
        let uses_data = intent.touches_data() || intent.has_any(Flag::RunsScript);
        let waits = uses_data
            && flex.release(client) == (false, false)
            && flex.tiering.store.counts().spillable_bytes > 0;
        if waits {
            self.wait_for_spills(client);
        }
        waits
    }

    /// Leaves out the keys for which the waiter has no room.
    #[inline(never)]
    fn fetch_for(
        &mut self,
        sender: &mut Sender,
        request: (Request<'_>, Prepared),
        has_room: impl Fn(&Flex) -> bool,
    ) {
        let (waiter, now_ms) = (sender.client.index(), sender.now_ms);
        self.with_flex(|flex, engine| {
            engine.each_named(sender, request, |named| match engine.is_missing(named, now_ms) {
                _ if !named.needs_value || !has_room(flex) => {}
                true => flex.tiering.fetch(waiter, &engine.keyspace.databases[named.db], &named.key),
                false => flex.tiering.pin(waiter, &engine.keyspace.databases[named.db], &named.key),
            });
        });
    }

    /// Whether a client waits for values, and for so few that it may ask for more.
    fn may_fetch_ahead(&self, client: SessionHandle) -> bool {
        self.flex.as_ref().is_some_and(|flex| has_room_ahead(flex, client, self.config.maxmemory_bytes))
    }
}

fn has_room_ahead(flex: &Flex, client: SessionHandle, limit: u64) -> bool {
    let (waiters, block_bytes) = (&flex.tiering.waiters, flex.tiering.store.sizes.block_bytes());
    let bytes_max = block_bytes.min(limit as usize / 128);
    waiters.is_waiting(client.index())
        && (waiters.bytes_of(client.index()) < bytes_max || injected!("flex-prefetch-uncounted"))
}

fn uses_value<'r>(engine: &Engine, mut sender: Sender, requests: impl Together<'r>) -> bool {
    let mut is_used = false;
    requests.for_each(|it| engine.each_named(&mut sender, it, |named| is_used |= named.needs_value));
    is_used
}

#[doc(hidden)]
impl Engine {
    /// Whether a client waits for a cold value or for room.
    pub fn waits_for_disk(&self, client: SessionHandle) -> bool {
        self.flex.as_ref().is_some_and(|flex| flex.is_waiting(client))
    }

    /// The same, or it has been woken since and has not tried again.
    pub fn has_waited_for_disk(&self, client: SessionHandle) -> bool {
        self.flex.as_ref().is_some_and(|it| {
            it.writers.contains_key(&client) || it.tiering.waiters.bytes_of(client.index()) > 0
        })
    }

    /// They do not count as blocked, since tools take that as a sign that BLPOP has run or a pause holds.
    pub(crate) fn clients_held_for_disk(&self) -> usize {
        let sessions = self.flex.iter().flat_map(|_| self.sessions.iter());
        sessions.filter(|(client, session)| session.waiting && self.has_waited_for_disk(*client)).count()
    }

    /// The gate for an atomic batch that has already happened. If it is false, wait while [`Engine::waits_for_disk`].
    #[inline(always)]
    pub fn has_values_for<'r>(&mut self, client: SessionHandle, batch: impl Together<'r>) -> bool {
        self.flex.is_none() || self.admit_applied(client, batch)
    }

    #[inline(never)]
    fn admit_applied<'r>(&mut self, client: SessionHandle, batch: impl Together<'r>) -> bool {
        let sender = Sender { client, db: self.sessions[client].db, now_ms: i64::MIN };
        let intents =
            batch.clone().filter_map(|(_, it)| it.command).map(|id| Intent::of(self.table.row(id).flags));
        let intent = intents.fold(Intent::default(), Intent::and);
        let input_bytes = batch.clone().flat_map(|(it, _)| it.iter_from(0)).map(<[u8]>::len).sum();
        self.flex.iter_mut().for_each(|flex| flex.growth.input_bytes = input_bytes);
        self.release_unforeseen();
        let is_missing =
            self.misses_value(sender, batch.clone()) && !injected!("flex-applier-does-not-fetch");
        if is_missing && take_cancelled(self, client) {
            sometimes!("flex: applied batch goes value by value");
            return true;
        }
        self.admit_together(sender, batch, intent, is_missing)
    }

    /// If a client waits for values, it also waits for those of its next requests. So a pipeline's reads run side by side.
    #[cold]
    pub fn fetch_ahead<'r>(
        &mut self,
        client: SessionHandle,
        mut requests: impl Iterator<Item = (Request<'r>, Prepared)>,
    ) {
        let mut sender = Sender { client, db: self.sessions[client].db, now_ms: i64::MIN };
        while self.may_fetch_ahead(client)
            && let Some(request) = requests.next()
        {
            sometimes!("flex: values are fetched ahead");
            let limit = self.config.maxmemory_bytes;
            self.fetch_for(&mut sender, request, |flex| has_room_ahead(flex, client, limit));
        }
    }

    /// [`Engine::fetch_ahead`] for commands of an AOF or a log that have not been parsed yet.
    pub fn fetch_ahead_in(&mut self, client: SessionHandle, input: &[u8]) {
        if self.may_fetch_ahead(client) {
            let (mut batch, mut prepared) = (Batch::default(), Vec::new());
            let limits = Limits { bulk_bytes_max: input.len(), authenticated: true };
            Parser::default().parse(input, &limits, AHEAD_REQUESTS, &mut batch);
            self.prepare_all_applied(self.sessions[client].db, (&batch, batch.len(), input), &mut prepared);
            self.fetch_ahead(
                client,
                (0..).zip(prepared).map(|(at, prepared)| (batch.request(at, input), prepared)),
            );
        }
    }

    /// The gate for one key of a client's job.
    pub fn has_value_of(&mut self, client: SessionHandle, db: usize, name: &[u8]) -> bool {
        self.with_flex(|flex, engine| {
            let (database, key) = (&engine.keyspace.databases[db], engine.keyspace.hasher().key(name));
            flex.release(client);
            if database.get(&key).is_some_and(|entry| entry.is_cold()) {
                flex.tiering.fetch(client.index(), database, &key);
            }
        });
        !self.waits_for_disk(client)
    }

    /// Makes a key hot, if it is not. The whole node waits for that.
    #[cold]
    pub fn fetch_blocking(&mut self, db: usize, key: &Key<'_>) {
        if let Some(flex) = &mut self.flex {
            flex.has_unforeseen |= flex.tiering.fetch_blocking(&mut self.keyspace.databases[db], key);
        }
    }
}
