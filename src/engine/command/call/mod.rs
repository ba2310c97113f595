//! What a handler gets: the request, the data as this client may see it, and the reply to write.
//!
//! An expired key does not exist for a handler. On a primary the lookup also deletes it, and adds a DEL to
//! the effects. A replica or a pause only hides the key from commands that read. A command that writes always
//! deletes it: the AOF and replicas apply that command without knowing the time, and would find the key.
//!
//! A handler that changes something must report it with [`Call::changed`]. The request is then propagated to
//! the AOF and the replicas as it came, unless the handler calls [`Call::propagate`] with other commands.

mod data;
mod edit;
mod finding;
mod keys;
mod lookup;
mod module;
mod report;
mod writer;

pub use edit::{Around, Edited};
pub use lookup::LookupFlags;

use seawall_base::protocol::reply::{Reply, Sharing, Version};
use seawall_base::protocol::request::Request;
use seawall_base::text::number;
use seawall_base::time::{Now, UnixTime};
use seawall_data::keyspace::{Database, Key};

use super::failure::Failure;
use super::table::CommandId;
use super::times::Times;
use crate::clients::fieldsets::Fieldsets;
use crate::clients::session::{Session, SessionHandle};
use crate::request::running::Source;
use crate::{Call, Engine, Flow};

impl<'a> Call<'a> {
    /// A call for a request of this client. [`Call::turn_to`] must follow.
    #[inline(always)]
    pub(crate) fn new(
        engine: &'a mut Engine,
        (client, request): (SessionHandle, Request<'a>),
        (version, source): (Version, Source),
        out: &'a mut Vec<u8>,
        now: Now,
    ) -> Self {
        let session = &engine.sessions[client];
        let is_direct = engine.nesting == 0 && source == Source::Client;
        let sharing = if is_direct { engine.gaps.sharing } else { Sharing::Never };
        Call {
            client,
            request,
            reply: Reply::new(out, version).with_sharing(sharing),
            now,
            times: Times::at(now, engine.persistence.replaying(), engine.access),
            command: 0,
            db: session.db,
            touch: !session.no_touch,
            hashed: (0, None),
            flow: None,
            is_propagated: false,
            has_failed: false,
            is_counted_later: false,
            argument: None,
            engine,
        }
    }

    /// Notes the hash and the hash slot of the request's first key, which is this argument. A call whose command has
    /// left nothing but its reply may go on with another request.
    #[inline(always)]
    pub(crate) fn turn_to(&mut self, first_key: usize, key: Option<(u64, u16)>) {
        self.hashed = (first_key, key);
        self.is_propagated = false;
    }

    /// Counts the command as failed, although the handler has written its own reply.
    #[doc(hidden)]
    pub fn note_failed(&mut self) {
        self.has_failed = true;
    }

    /// Whether a transaction or script runs this command.
    pub fn is_nested(&self) -> bool {
        self.engine.nesting > 0
    }

    /// Fails after a delay that holds up no other client.
    pub fn fail_after(&mut self, delay: std::time::Duration, failure: Failure) -> Result<(), Failure> {
        if delay.is_zero() {
            return Err(failure);
        }
        self.note_failed();
        self.engine.stats.count_error(failure.code());
        self.then(Flow::Job(crate::Job::RefuseAfter(delay, failure)));
        Ok(())
    }

    /// The number of arguments, the command's name included.
    #[inline]
    pub fn len(&self) -> usize {
        self.request.len()
    }

    /// Always false, since a request has at least a name.
    pub fn is_empty(&self) -> bool {
        self.request.len() == 0
    }

    /// Argument `i`; 0 is the name. It must exist, which the command's arity ensures.
    #[inline]
    pub fn arg(&self, i: usize) -> &'a [u8] {
        self.request.arg(i)
    }

    /// Whether argument `i` is this word, in upper or lower case.
    #[inline(always)]
    pub fn arg_is(&self, i: usize, word: &str) -> bool {
        self.request.arg(i).eq_ignore_ascii_case(word.as_bytes())
    }

    /// Argument `i` as a 64-bit integer.
    #[inline]
    pub fn integer(&self, i: usize) -> Result<i64, Failure> {
        number::parse_i64(self.request.arg(i)).ok_or(Failure::NOT_INTEGER)
    }

    /// Argument `i` as a key. The first key has been hashed already.
    #[inline(always)]
    pub fn key(&self, i: usize) -> Key<'a> {
        let bytes = self.request.arg(i);
        let (hash, slot) = match self.hashed {
            (at, Some(known)) if at == i => known,
            _ => self.hash(bytes),
        };
        Key { bytes, hash, slot }
    }

    #[inline(never)]
    fn hash(&self, bytes: &[u8]) -> (u64, u16) {
        let key = self.engine.keyspace.hasher().key(bytes);
        (key.hash, key.slot)
    }

    /// The index of the selected database.
    #[inline]
    pub fn db_index(&self) -> usize {
        self.db
    }

    /// The selected database, without the rules for expiry and access that [`Call::read`] and [`Call::entry`]
    /// apply.
    #[inline]
    pub fn db(&mut self) -> &mut Database {
        &mut self.engine.keyspace.databases[self.db]
    }

    /// The session of the client.
    pub fn session(&mut self) -> &mut Session {
        &mut self.engine.sessions[self.client]
    }

    /// The fieldsets of HIMPORT that this command sees.
    #[doc(hidden)]
    pub fn fieldsets(&mut self) -> &mut Fieldsets {
        self.engine.sessions[self.client].fieldsets.in_scope(self.engine.scripts.is_calling)
    }

    /// The time to store in data, in Unix milliseconds. It is also right while an AOF is loaded. `now` must
    /// not be used for that, since it then lies before every expiry.
    #[inline]
    pub fn stamp_ms(&self) -> i64 {
        self.times.stamp_ms
    }

    /// The present, for a reply. Unlike `now`, it is also right for a command that has already happened.
    #[doc(hidden)]
    #[inline]
    pub fn clock(&self) -> Now {
        if self.now.wall.0 == 0 {
            Now { wall: UnixTime(self.stamp_ms() * 1000), ..self.now }
        } else {
            self.now
        }
    }

    /// The longest string that may be created, in bytes. There is no limit for commands from an AOF or the
    /// primary, which have been accepted before.
    #[inline]
    pub fn string_bytes_max(&self) -> u64 {
        if self.engine.is_applying() { u64::MAX } else { self.engine.config.proto_max_bulk_len_bytes }
    }

    /// Whether the command may block its client. Within a transaction or a script it may not.
    pub fn may_block(&self) -> bool {
        self.engine.nesting == 0
    }

    /// Fails with this error if the node is part of a cluster.
    pub fn refuse_in_cluster(&self, error: &'static str) -> Result<(), Failure> {
        // The log of a group may be older than its part in a cluster.
        let is_of_log = self.engine.strong.is_enabled && self.engine.is_applying();
        if self.engine.is_in_cluster() && !is_of_log { Err(Failure::fixed(error)) } else { Ok(()) }
    }

    /// Fails with this error in a cluster that has only database 0.
    #[doc(hidden)]
    pub fn refuse_with_one_database(&self, error: &'static str) -> Result<(), Failure> {
        match self.engine.cluster {
            Some(_) if self.engine.keyspace.databases.len() > 1 || self.engine.is_applying() => Ok(()),
            _ => self.refuse_in_cluster(error),
        }
    }

    /// Asks the node to do something after this command.
    pub fn then(&mut self, flow: Flow) {
        self.flow = flow.into_stop();
    }

    fn found(&self) -> Option<CommandId> {
        let (table, name) = (self.engine.table(), self.request.arg(0));
        if self.engine.is_applying() { table.find_original(name) } else { table.find(name) }
    }

    /// The name under which the AOF and replicas know the command, whatever `rename-command` calls it here.
    pub fn original_name(&self) -> &'a [u8] {
        let table = self.engine.table();
        match self.found() {
            Some(id) if table.has_renamed() => table.row(id).command.parent_name().as_bytes(),
            _ => self.request.arg(0),
        }
    }
}
