//! What the commands of modules need beside lookups, edits and reports. They do not use [`Call::engine`].

use seawall_base::protocol::reply::Reply;
use seawall_base::protocol::request::Request;
use seawall_config::Config;
use seawall_data::keyspace::{Entry, Key, Kind, NewValue, ObjectRef, Value};
use seawall_data::types::module::{ModuleRef, ModuleValue};

use super::{Around, Edited, LookupFlags};
use crate::command::module::Arrival;
use crate::triggers::Triggers;
use crate::{Call, Class, Failure};

impl<'a> Call<'a> {
    /// The number of its command in the table, for a handler that serves many.
    #[doc(hidden)]
    pub fn command_id(&self) -> crate::table::CommandId {
        self.command
    }

    /// The parameters in force. What a write does must not depend on them while it [is applied](Call::is_applying).
    pub fn config(&self) -> &Config {
        &self.engine.config
    }

    /// CONFIG SET of a parameter that is read where it is used.
    #[doc(hidden)]
    pub fn set_parameter(&mut self, name: &str, value: &[u8]) -> Result<(), Failure> {
        let config = &mut self.engine.config;
        let changes =
            config.set(&[(name.as_bytes(), value)], false).map_err(|it| Failure::new(it.to_string()))?;
        config.warnings(&changes).iter().for_each(|warning| tracing::warn!("{warning}"));
        Ok(())
    }

    /// For a write in slices: the request runs again after those of other clients, and has no reply yet. What it has
    /// changed stays, and must have been propagated. False if it has to finish now, as in a transaction.
    #[doc(hidden)]
    pub fn run_again(&mut self) -> bool {
        if self.is_nested() || self.is_applying() {
            return false;
        }
        // A client that waits for the disk is woken earlier.
        let delay = std::time::Duration::from_secs(self.engine.waits_for_disk(self.client).into());
        let flow = self.engine.hold_back(self.client, false, self.now.mono + delay, self.now);
        self.then(flow);
        true
    }

    /// Whether the command comes from the AOF or the primary. It has succeeded there, so no limit applies to it.
    pub fn is_applying(&self) -> bool {
        self.engine.is_applying()
    }

    /// Whether the command is applied, and comes from a server whose JSON.DEL keeps a document that it empties.
    pub fn primary_keeps_empty_documents(&self) -> bool {
        self.is_applying() && self.engine.following.keeps_empty_documents
    }

    /// Whether the command is applied, and may come from Valkey. After a failover it may also come from a Seawall.
    pub fn primary_is_valkey(&self) -> bool {
        self.is_applying() && self.engine.following.is_valkey
    }

    /// Whether anybody reads what is propagated.
    #[inline]
    pub fn has_followers(&self) -> bool {
        self.engine.effects.wanted()
    }

    /// Whether the node is part of a cluster.
    pub fn is_in_cluster(&self) -> bool {
        self.engine.is_in_cluster()
    }

    /// A random number, for replies only.
    pub fn random(&mut self) -> u64 {
        self.engine.random()
    }

    /// Any bytes as a key.
    pub fn key_named<'k>(&self, bytes: &'k [u8]) -> Key<'k> {
        self.engine.keyspace.hasher().key(bytes)
    }

    /// Whether the client may run this request.
    pub fn may_run(&self, request: Request<'_>) -> bool {
        self.is_applying() || self.engine.may_call(self.client, request) == Some(true)
    }

    /// How many bytes one command may allocate. What can be evicted or spilled counts as free.
    pub fn room_bytes(&self) -> usize {
        let (engine, limit) = (&*self.engine, self.engine.config.maxmemory_bytes as usize);
        if limit == 0 || self.is_applying() {
            return usize::MAX;
        }
        if let Some(bytes) = Triggers::growth_bytes_max(engine) {
            return bytes;
        }
        let free = engine.memory_not_evictable()
            + engine.garbage_bytes()
            + engine.evictable_bytes().max(engine.spillable_bytes());
        limit.saturating_add(free).saturating_sub(engine.used_memory())
    }

    /// [`Call::read_as`] for a type whose small values are plain bytes. Fails if the value is no module's.
    pub fn read_module(&mut self, key: &Key<'_>) -> Result<(Option<ModuleRef<'_>>, &mut Reply<'a>), Failure> {
        let (entry, reply) = self.read(key);
        Ok((module_of(entry.map(|entry| entry.value()))?, reply))
    }

    /// Looks at a value for a command that may go on to write: it counts as no read. Fails if it is no module's.
    pub fn peek_module(&mut self, key: &Key<'_>) -> Result<Option<ModuleRef<'_>>, Failure> {
        module_of(self.lookup(key, LookupFlags::NONE).0.map(|entry| entry.value()))
    }

    /// [`Call::peek_module`] for a value of this type.
    pub fn peek_as<T: ModuleValue>(&mut self, key: &Key<'_>) -> Result<Option<&T>, Failure> {
        self.peek_module(key)?.map(|module| module.whole().ok_or(Failure::WRONG_TYPE)).transpose()
    }

    /// Stores a value under a key that the command has found missing, and reports the event `new`.
    pub fn create(&mut self, key: &Key<'_>, value: impl ModuleValue) {
        let clock = self.new_clock();
        match self.entry(key) {
            Entry::Vacant(vacant) => vacant.insert(NewValue::Object(value.into_object()), None, clock),
            Entry::Occupied(_) => return debug_assert!(false, "the key exists"),
        }
        self.db().note_fields(key);
        self.event(Class::New, "new", key);
    }

    /// Gives a value that an edit has replaced to the engine, which frees it in slices.
    pub fn discard(&mut self, value: impl ModuleValue) {
        self.engine.discard_value(Some(Box::new(value.into_object())));
    }

    /// [`Call::edit`] for an edit that may change the value's [terms](ModuleValue::terms).
    pub fn edit_terms<T: ModuleValue, R>(
        &mut self,
        key: &Key<'_>,
        edit: impl FnOnce(&mut T, &mut Around<'_, 'a>) -> R,
    ) -> Result<Option<Edited<R>>, Failure> {
        self.db().forget_terms(key);
        let edited = self.edit(key, edit);
        self.db().note_fields(key);
        edited
    }

    /// Calls `each` for the keys of the selected database that may have a term, in no order, until it returns false.
    /// Expired and hidden keys are left out. It counts as no read.
    pub fn each_with_term<T: ModuleValue>(&self, term: &[u8], mut each: impl FnMut(&[u8], &T) -> bool) {
        let now_ms = self.now.wall.millis();
        self.engine.keyspace.databases[self.db].each_with_term(term, |entry| {
            let is_expired = entry.expiry().is_some_and(|at_ms| at_ms < now_ms);
            let value = module_of(entry.plain_value()).ok().flatten().and_then(ModuleRef::whole);
            is_expired
                || self.engine.is_key_hidden(entry.key())
                || value.is_none_or(|value| each(entry.key(), value))
        });
    }

    /// How many keys of the selected database may have a term. Counting ends at `most`.
    pub fn count_with_term(&self, term: &[u8], most: usize) -> usize {
        self.engine.keyspace.databases[self.db].count_with_term(term, most)
    }

    /// Runs `work` with another database selected. Its lookups and edits count as no access to their keys.
    pub fn in_database(&mut self, db: usize, work: impl FnOnce(&mut Self)) {
        let before = (std::mem::replace(&mut self.db, db), std::mem::replace(&mut self.touch, false));
        work(self);
        (self.db, self.touch) = before;
    }

    /// Tells the module of a key's value, if it has one, that the value has come there.
    pub fn arrived(&mut self, db: usize, key: &Key<'_>, how: Arrival<'_>) {
        let value = self.engine.keyspace.databases[db].get(key).map(|entry| entry.value());
        let Ok(Some(value)) = module_of(value) else { return };
        if let Some(module) = self.engine.table().module_of(value.value_type()) {
            (module.on_arrival)(self, db, key, how);
        }
    }
}

fn module_of(value: Option<Value<'_>>) -> Result<Option<ModuleRef<'_>>, Failure> {
    match value {
        None => Ok(None),
        Some(Value::Object(ObjectRef::Module(module))) => Ok(Some(module)),
        Some(_) => Err(Failure::WRONG_TYPE),
    }
}
