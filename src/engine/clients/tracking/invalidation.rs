//! Remembers what tracking clients read, and tells them what has changed.

use std::collections::BTreeMap;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::protocol::request::Request;

use super::{ClientTracking, Lasting, Prefix};
use crate::Engine;
use crate::clients::session::SessionHandle;
use crate::command::key_flags::NOT_KEY;
use crate::command::{Category, Command};

impl Engine {
    /// A reference to a session that stays unambiguous when the session has ended.
    pub fn lasting(&self, client: SessionHandle) -> Lasting {
        Lasting { id: self.sessions[client].client_id(), handle: client }
    }

    fn lives(&self, client: Lasting) -> bool {
        self.sessions.get(client.handle).is_some_and(|session| session.client_id() == client.id)
    }

    /// CLIENT TRACKING ON. The options must be compatible with each other. New prefixes are added to those
    /// that the client has.
    pub fn start_tracking(&mut self, client: SessionHandle, mut options: ClientTracking) {
        let name = self.lasting(client);
        if options.broadcast && options.prefixes.is_empty() {
            options.prefixes.insert(Vec::new());
        }
        for prefix in &options.prefixes {
            let state = self.tracking.prefixes.entry(prefix.clone()).or_insert_with(|| {
                self.tracking.name_bytes += prefix.len();
                Prefix::default()
            });
            state.clients.insert(name);
        }
        match self.sessions[client].tracking.take() {
            Some(before) => options.prefixes.extend(before.prefixes),
            None => self.tracking.clients += 1,
        }
        self.sessions[client].tracking = Some(Box::new(options));
    }

    /// Ends tracking for a client: at CLIENT TRACKING OFF, or when it disconnects. The keys that it has read
    /// are forgotten later, as they change.
    pub fn stop_tracking(&mut self, client: SessionHandle) {
        let Some(tracking) = self.sessions[client].tracking.take() else { return };
        self.tracking.clients -= 1;
        let name = self.lasting(client);
        for prefix in tracking.prefixes {
            if let Some(state) = self.tracking.prefixes.get_mut(&prefix) {
                state.clients.remove(&name);
                if state.clients.is_empty() {
                    self.tracking.prefixes.remove(&prefix);
                    self.tracking.name_bytes -= prefix.len();
                }
            }
        }
        if self.tracking.clients == 0 {
            self.tracking.forget_all();
        }
    }

    /// Remembers the keys that a command has read. Reads of a script count for the client that runs it.
    #[cold]
    pub(crate) fn remember_reads(&mut self, client: SessionHandle, command: &Command, request: Request<'_>) {
        let client = self.hosting.reader_of_call().unwrap_or(client);
        let Some(tracking) = &self.sessions[client].tracking else { return };
        let opted_out =
            if tracking.opt_in { !tracking.caching } else { tracking.opt_out && tracking.caching };
        // For a script, the commands that it calls count instead.
        if tracking.broadcast || opted_out || command.categories.contains(&Category::Scripting) {
            return;
        }
        let reader = self.lasting(client);
        for (key, _) in command.keys_of(request).filter(|(_, flags)| !flags.contains(NOT_KEY)) {
            self.tracking.remember(key, reader);
        }
    }

    /// Cleans up after a request: resets CLIENT CACHING, which applied only to this request, and keeps the
    /// number of remembered keys within `tracking-table-max-keys`.
    #[cold]
    pub(crate) fn tracked_request_ended(&mut self, client: SessionHandle) {
        let session = &mut self.sessions[client];
        if let Some(tracking) = &mut session.tracking
            && session.transaction.is_none()
            && !session.last_command.starts_with("client|")
        {
            tracking.caching = false;
        }
        self.evict_tracked_keys(EVICTIONS_MAX);
    }

    /// Invalidates up to `count` of the keys that exceed `tracking-table-max-keys`.
    #[doc(hidden)]
    pub fn evict_tracked_keys(&mut self, count: usize) {
        let limit = self.config.tracking_table_max_keys as usize;
        for _ in 0..count {
            if limit == 0 || self.tracking.readers.len() <= limit {
                return;
            }
            let at = self.random() as usize % self.tracking.readers.len();
            // `at` is less than the length, so the key exists.
            let key = self.tracking.readers.get_index(at).map(|(key, _)| key.to_vec()).unwrap_or_default();
            self.invalidate(&key, None);
        }
    }

    /// Handles the change of a key. Clients that have read it are told now, clients that listen to its prefix
    /// later.
    #[cold]
    pub(crate) fn tracked_key_changed(&mut self, key: &[u8], by: Option<SessionHandle>) {
        if by.is_none() && seawall_base::injected!("expiry-does-not-invalidate") {
            return;
        }
        self.tracking.note_change(key, by);
        self.invalidate(key, by);
    }

    fn invalidate(&mut self, key: &[u8], by: Option<SessionHandle>) {
        for reader in self.tracking.forget(key) {
            if !self.lives(reader) {
                continue;
            }
            let told = |tracking: &ClientTracking| {
                let own = tracking.no_loop && by == Some(reader.handle);
                !tracking.broadcast && !own
            };
            if self.sessions[reader.handle].tracking.as_deref().is_some_and(told) {
                self.send_invalidation(reader.handle, Some(&[key]));
            }
        }
    }

    /// All keys of one or all databases have been removed. Every tracking client is told to drop its whole
    /// cache.
    pub fn tracked_keys_flushed(&mut self) {
        if !self.tracking.is_on() {
            return;
        }
        let all = self.sessions.by_id().into_iter();
        let clients: Vec<_> = all.filter(|(_, session)| session.tracking.is_some()).map(|(h, _)| h).collect();
        clients.into_iter().for_each(|client| self.send_invalidation(client, None));
        self.tracking.forget_all();
    }

    /// Invalidates these keys. If finding them would take long, or clients listen to prefixes, it invalidates all.
    pub(crate) fn invalidate_tracked(&mut self, is_meant: impl Fn(&[u8]) -> bool) {
        if self.tracking.readers.len() > seawall_base::tuned!(SEARCHED_KEYS_MAX, 0..=4)
            || !self.tracking.prefixes.is_empty()
        {
            return self.tracked_keys_flushed();
        }
        let keys = self.tracking.readers.keys().filter(|key| is_meant(key)).map(|key| key.to_vec());
        Vec::from_iter(keys).iter().for_each(|key| self.invalidate(key, None));
    }

    /// Tells BCAST clients which keys have changed since the last call.
    #[inline]
    pub(crate) fn broadcast_invalidations(&mut self) {
        if self.tracking.changed {
            self.tracking.changed = false;
            self.broadcast_changes();
        }
    }

    #[cold]
    fn broadcast_changes(&mut self) {
        let mut work = Vec::new();
        for state in self.tracking.prefixes.values_mut().filter(|state| !state.changed.is_empty()) {
            let clients: Vec<_> = state.clients.iter().copied().collect();
            work.push((clients, std::mem::take(&mut state.changed)));
        }
        for (clients, changed) in work {
            for client in clients {
                self.broadcast_to(client.handle, &changed);
            }
        }
    }

    fn broadcast_to(&mut self, client: SessionHandle, changed: &BTreeMap<Vec<u8>, Option<SessionHandle>>) {
        let no_loop = self.sessions[client].tracking.as_ref().is_some_and(|tracking| tracking.no_loop);
        let told = changed.iter().filter(|(_, by)| !(no_loop && **by == Some(client)));
        let keys: Vec<&[u8]> = told.map(|(key, _)| &**key).collect();
        if !keys.is_empty() {
            self.send_invalidation(client, Some(&keys));
        }
    }

    /// Sends an invalidation to a client, or to the one to which it redirects. `None` means all keys.
    pub(crate) fn send_invalidation(&mut self, client: SessionHandle, keys: Option<&[&[u8]]>) {
        let redirect = self.sessions[client].tracking.as_ref().and_then(|tracking| tracking.redirect);
        let target = match redirect {
            Some(target) if !self.lives(target) => return self.note_broken_redirect(client, target.id),
            Some(target) => target.handle,
            None => client,
        };
        let session = &self.sessions[target];
        let mut message = Vec::new();
        let mut reply = Reply::new(&mut message, session.version);
        match session.version {
            Version::Resp3 => {
                reply.push(2);
                reply.bulk(b"invalidate");
            }
            Version::Resp2 if redirect.is_some() && session.subscriptions.is_some() => {
                reply.array(3);
                reply.bulk(b"message");
                reply.bulk(b"__redis__:invalidate");
            }
            // RESP2 cannot carry an invalidation without a redirect to a subscribed client.
            Version::Resp2 => return,
        }
        match keys {
            None => reply.null(),
            Some(keys) => {
                reply.array(keys.len());
                keys.iter().for_each(|key| reply.bulk(key));
            }
        }
        self.send(target, &message);
    }

    fn note_broken_redirect(&mut self, client: SessionHandle, target: u64) {
        let session = &mut self.sessions[client];
        if let Some(tracking) = &mut session.tracking {
            tracking.broken = true;
        }
        if session.version == Version::Resp3 {
            let mut message = Vec::new();
            let mut reply = Reply::new(&mut message, Version::Resp3);
            reply.push(2);
            reply.bulk(b"tracking-redir-broken");
            reply.integer(target as i64);
            self.send(client, &message);
        }
    }
}

/// How many remembered keys one command may drop at most when there are too many.
const EVICTIONS_MAX: usize = 100;
/// How many remembered keys are searched in one step.
const SEARCHED_KEYS_MAX: usize = 10_000;
