//! Handing over an argument: the connection offers it, a command wants it.

use seawall_base::protocol::request::Request;
use seawall_data::keyspace::{Entry, Expiry, Key, Keyspace, NewValue, Value};
use seawall_ha::replication::Blocks;

use super::{Given, Wanted, WantedArgument};
use crate::clients::session::{SessionHandle, Sessions};
use crate::{Call, Engine, Prepared};

impl Engine {
    /// Where to copy a large argument while it arrives, for the AOF and the replicas. To copy it all at once
    /// would delay other clients. `None` if effects have no reader.
    pub fn begin_copy(&self) -> Option<Blocks> {
        let copy = (self.effects.wanted() && self.regions.is_none())
            .then(|| Blocks::counted(&self.given.copied_bytes))?;
        let is_summed = self.effects.readers().log && self.config.aof_checksum;
        Some(if is_summed { copy.with_checksum() } else { copy })
    }

    /// Announces that [`Engine::give_argument`] will be called after the next command, if that command wants
    /// the argument. `input` is the buffer of the request and begins with the argument. `copy` is a copy of
    /// it for the effects.
    pub fn offer_argument(&mut self, input: &[u8], copy: Option<Blocks>) {
        self.given.offered = true;
        if let Some(copy) = copy.filter(|copy| copy.len() <= input.len()) {
            self.effects.offer_copy(&input[..copy.len()], copy);
        }
    }

    /// Ends the offer of [`Engine::offer_argument`]. Returns the copy, if it was not used.
    pub fn withdraw_argument(&mut self) -> Option<Blocks> {
        self.given.offered = false;
        self.effects.withdraw_copy()
    }
}

impl WantedArgument {
    /// Hands over the buffer that begins with the argument, and the copy for the effects if that was not used.
    pub fn give(
        self,
        keyspace: &mut Keyspace,
        sessions: &mut Sessions,
        buffer: Vec<u8>,
        copy: Option<Blocks>,
    ) {
        match self.0 {
            Wanted::Value { db, key, length } => give_value(keyspace, (db, &key), length, buffer),
            Wanted::Queued { client, mut request, prepared, flags } => {
                request.fill(buffer);
                if let Some(transaction) = &mut sessions[client].transaction {
                    transaction.push(request, prepared, flags, copy);
                }
            }
        }
    }
}

/// Makes the first `length` bytes of a buffer the value of a key, in place of the empty string that its command has stored.
fn give_value(keyspace: &mut Keyspace, (db, key): (usize, &[u8]), length: usize, mut buffer: Vec<u8>) {
    buffer.truncate(length);
    buffer.shrink_to_fit();
    let key = keyspace.hasher().key(key);
    // A client that was served after the command may have caused the key's eviction.
    if let Entry::Occupied(mut occupied) = keyspace.databases[db].entry(&key)
        && matches!(occupied.entry().value(), Value::Bytes(b""))
    {
        let replaced = occupied.set(NewValue::Heap(buffer), Expiry::Keep);
        debug_assert!(replaced.is_none(), "an empty string was there");
    }
}

impl Given {
    /// For a request that is being queued: its large argument, if that is offered. The request is then queued when the
    /// argument is handed over.
    pub(crate) fn take_for_queue(
        &self,
        client: SessionHandle,
        request: Request<'_>,
        prepared: Prepared,
        flags: u32,
    ) -> Option<WantedArgument> {
        if !self.offered || !request.has_leading() {
            return None;
        }
        Some(WantedArgument(Wanted::Queued { client, request: request.to_be_filled(), prepared, flags }))
    }
}

impl Call<'_> {
    /// Whether argument `i` can be taken over as a value. The handler then stores an empty string and calls
    /// [`Call::take_argument`]. A trigger or a loaded module would see that empty string.
    #[inline]
    pub fn may_take_argument(&self, i: usize) -> bool {
        self.request.leads(i)
            && self.engine.given.offered
            && self.engine.triggers.is_empty()
            && self.engine.regions.is_none()
            && !self.engine.hosting.is_on()
    }

    /// Has argument `i` stored at this key when the command has ended.
    pub fn take_argument(&mut self, i: usize, key: &Key<'_>) {
        let (db, key, length) = (self.db_index(), key.bytes.to_vec(), self.arg(i).len());
        self.argument = Some(Box::new(WantedArgument(Wanted::Value { db, key, length })));
    }

    /// Whether the handler has called [`Call::take_argument`], so that its key still has an empty string.
    #[doc(hidden)]
    pub fn has_taken_argument(&self) -> bool {
        self.argument.is_some()
    }
}
