//! The target's side of MIGRATE. A RESTORE with a large payload waits at the gates, and a slice of the payload is
//! decoded each time that it tries to pass. So the command itself is short, and atomic as ever.
//!
//! A payload is refused before its compressed texts grow beyond the room below `maxmemory` or the budget of a request.

use seawall_base::protocol::request::Request;
use seawall_base::tuned;
use seawall_data::dump::{
    self, Excess, Expansion, Format, Loaded, Restoring, VERSION_8_10, VERSION_VALKEY_9, footer,
};
use seawall_data::keyspace::Value;

use super::decoding::{Decoding, FREE_EXPANSION_BYTES, Receiving};
use crate::clients::session::SessionHandle;
use crate::command::Flag;
use crate::{Call, Engine, Failure, Prepared};

/// Larger payloads are decoded in slices.
const WHOLE_BYTES_MAX: usize = 256 << 10;
/// The limit for the value of a module, which has to be parsed after it has grown.
const WHOLE_MODULE_BYTES_MAX: usize = 4 << 10;
/// Without `maxmemory` a payload may grow this many times whatever the budget is, so that large values can be moved.
const USUAL_GROWTH: usize = 16;
/// The index of the payload among the arguments of RESTORE.
const PAYLOAD: usize = 3;

fn is_decoded_at_once(payload: &[u8]) -> bool {
    match footer::format(payload).is_some_and(Format::needs_loader) {
        true => payload.len() <= tuned!(WHOLE_MODULE_BYTES_MAX, 0..=256),
        false => payload.len() <= tuned!(WHOLE_BYTES_MAX, 0..=256),
    }
}

impl Engine {
    /// Decodes a slice of the payload of RESTORE. True if the command may run.
    #[cold]
    pub(crate) fn prepare_restore(&mut self, client: SessionHandle, request: Request<'_>) -> bool {
        let payload = request.arg(PAYLOAD);
        if is_decoded_at_once(payload) {
            return true;
        }
        let (limits, most, all_bytes) =
            (self.load_limits(), self.expansion_max(payload), self.sessions.expanded_bytes.clone());
        let begin = || Box::new(Receiving::new(all_bytes));
        self.sessions[client].restoring.get_or_insert_with(begin).step(payload, &limits, most)
    }

    /// Decodes a slice if a command that has already happened is a large RESTORE. True if it is to be applied now.
    #[doc(hidden)]
    #[inline]
    pub fn decode_for(
        &mut self,
        decoding: &mut Decoding,
        client: SessionHandle,
        (request, prepared): (Request<'_>, Prepared),
    ) -> bool {
        let is_restore = prepared.command.is_some_and(|id| self.table.row(id).has(Flag::Restores));
        !is_restore || request.len() <= PAYLOAD || self.decode_slice(decoding, client, request)
    }

    fn decode_slice(&mut self, decoding: &mut Decoding, client: SessionHandle, request: Request<'_>) -> bool {
        let payload = self.staged_payload(self.sessions[client].db, request).unwrap_or(request.arg(PAYLOAD));
        if decoding.payload_bytes != payload.len() {
            // A client of a writable replica can replace a staged payload.
            *decoding = Decoding { receiving: None, payload_bytes: payload.len() };
        }
        if is_decoded_at_once(payload) {
            return true;
        }
        let all_bytes = self.sessions.expanded_bytes.clone();
        let receiving = decoding.receiving.get_or_insert_with(|| Box::new(Receiving::new(all_bytes)));
        let is_done = receiving.restoring.step(payload, &self.load_limits());
        self.sessions[client].restoring = decoding.receiving.take_if(|_| is_done);
        is_done
    }

    /// An import may have built the payload as a string under the key, in parts. RESTORE has an empty one then.
    fn staged_payload(&self, db: usize, request: Request<'_>) -> Option<&[u8]> {
        let key = request.arg(PAYLOAD).is_empty().then(|| self.keyspace.hasher().key(request.arg(1)))?;
        if let Value::Bytes(payload) = self.keyspace.databases[db].get(&key)?.hot_value()? {
            Some(payload)
        } else {
            None
        }
    }

    /// By how much a payload may grow in an empty server.
    fn expansion_max(&self, payload: &[u8]) -> Expansion {
        let budget_bytes = self.whole_budget_bytes().max(FREE_EXPANSION_BYTES);
        match self.config.maxmemory_bytes as usize {
            _ if self.is_applying() => Expansion::UNLIMITED,
            0 => Expansion {
                allocated_bytes: budget_bytes.max(USUAL_GROWTH * payload.len()),
                ..Expansion::UNLIMITED
            },
            stored_bytes => Expansion { stored_bytes, allocated_bytes: budget_bytes },
        }
    }
}

fn refused(excess: Excess) -> Failure {
    match excess {
        Excess::Stored => Failure::fixed("OOM the value in the payload does not fit below 'maxmemory'"),
        Excess::Allocated => Failure::OVER_BUDGET,
    }
}

impl<'a> Call<'a> {
    /// The value of this RESTORE, if it has been decoded already. The handler must call this first of all.
    pub fn take_restored(&mut self) -> Option<Loaded<'static>> {
        self.take_restoring()?.into_value()
    }

    /// What has been done for this RESTORE while it waited. The handler must call this first of all.
    #[doc(hidden)]
    pub fn take_restoring(&mut self) -> Option<Restoring> {
        self.session().restoring.take().map(|mut receiving| std::mem::take(&mut receiving.restoring))
    }

    /// The value in the payload of this RESTORE.
    #[doc(hidden)]
    pub fn restored_value(&mut self, restoring: Option<Restoring>) -> Result<Loaded<'a>, Failure> {
        let allowed = self.allowed_expansion();
        let Some(restoring) = restoring else { return self.decode_at_once(allowed) };
        restoring.expansion().and_then(|taken| allowed.less(taken)).map_err(refused)?;
        restoring.into_value().map_or_else(|| self.decode_at_once(allowed), Ok)
    }

    /// The value that RESTORE replaces counts as room.
    fn allowed_expansion(&mut self) -> Expansion {
        let key = self.key(1);
        // It may have the staged payload.
        self.engine.fetch_blocking(self.db, &key);
        let replaced_bytes = self.db().get(&key).map_or(0, |entry| entry.memory_bytes());
        let stored_bytes = self.room_bytes().saturating_add(replaced_bytes).max(FREE_EXPANSION_BYTES);
        Expansion { stored_bytes, ..self.engine.expansion_max(self.arg(PAYLOAD)) }
    }

    fn decode_at_once(&self, allowed: Expansion) -> Result<Loaded<'a>, Failure> {
        let staged = self.engine.staged_payload(self.db, self.request).filter(|_| self.is_applying());
        if let Some(Loaded::Object(object)) =
            staged.and_then(|it| dump::value_of_payload(it, &self.engine.load_limits()))
        {
            return Ok(Loaded::Object(object));
        }
        let open = if self.engine.debug.skips_checksums { footer::open_unverified } else { footer::open };
        let body = open(self.arg(PAYLOAD))
            .ok_or(Failure::fixed("ERR DUMP payload version or checksum are wrong"))?;
        let body = (body, footer::numbering(self.arg(PAYLOAD)));
        let value = dump::value_within(body, &self.engine.load_limits(), allowed).map_err(refused)?;
        value.ok_or_else(|| unreadable(self.arg(PAYLOAD)))
    }
}

/// The error for a payload that gives no value. It says more than Redis only if a newer server has made the payload.
fn unreadable(payload: &[u8]) -> Failure {
    let version = footer::version(payload);
    let is_newer = !matches!(version, 0..=VERSION_8_10 | VERSION_VALKEY_9);
    match payload.first().filter(|_| is_newer && footer::format(payload).is_none()) {
        Some(code) => {
            Failure::new(format!("ERR Bad data format: unknown value type {code} in RDB version {version}"))
        }
        None => Failure::fixed("ERR Bad data format"),
    }
}
