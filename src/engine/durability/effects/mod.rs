//! What requests changed, as a stream of commands for the AOF and the replicas.
//!
//! Effects are propagated, not requests. Each command in the stream is deterministic, so it gives the same
//! data whatever the reader's clock and random numbers are. A deterministic request is added as it came.
//! Otherwise the handler adds what it did: SET with EX becomes SET with PXAT, and an expired key becomes DEL.
//!
//! **Atomic batches.** A request, a transaction, a script or a run of the expiry cycle is one batch. If it
//! contains more than one command, it is wrapped in MULTI and EXEC when it ends, so that readers apply all of
//! it or nothing. Batches may be nested, such as the requests within EXEC. Then only the outermost counts.
//!
//! **Blocked clients.** A command that blocks its client adds nothing. When the client is served, a batch of
//! its own contains the command that has the same effect, such as LPOP for BLPOP.
//!
//! **Readers.** The AOF and the replicas get the same stream, apart from commands that are only for one of
//! them. Published messages are only for replicas, and a script may choose with `redis.set_repl`. SELECT,
//! MULTI and EXEC are always for both.
//!
//! **Subscribers**, such as a backup or an export of slots, get effects in buffers of their own.
//!
//! While there is no reader or subscriber, nothing is collected.

mod exported;
mod stream;
mod subscribers;

use seawall_base::protocol::client::{encode, encode_argument, encode_count};
use seawall_base::protocol::request::Arguments;
use seawall_ha::replication::Blocks;

pub(crate) use exported::{ExportedChanges, exported_bytes_max};
use stream::Copied;
pub use stream::{Piece, Stream};
use subscribers::Subscribers;
pub(crate) use subscribers::{Interest, Subscriber};

/// After a large batch, the buffer is shrunk to this size.
const KEPT_BYTES: usize = 256 * 1024;
const EXEC: &[u8] = b"*1\r\n$4\r\nEXEC\r\n";

/// A script that runs the command in its arguments. If the server does not know that command, `pcall`
/// swallows the error.
#[doc(hidden)]
pub const IF_KNOWN: &[u8] = b"redis.pcall(unpack(ARGV))";

/// A reader of the stream.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reader {
    /// The AOF.
    Log,
    /// The replicas.
    Replicas,
}

/// The readers that a command is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Audience {
    /// The AOF.
    pub log: bool,
    /// The replicas.
    pub replicas: bool,
}

impl Audience {
    /// No reader.
    pub const NONE: Audience = Audience { log: false, replicas: false };
    /// The AOF and the replicas.
    pub const ALL: Audience = Audience { log: true, replicas: true };
    /// Only the AOF.
    pub const LOG: Audience = Audience { log: true, replicas: false };
    /// Only the replicas.
    pub const REPLICAS: Audience = Audience { log: false, replicas: true };

    /// The readers that are in both.
    pub(crate) fn and(self, other: Audience) -> Audience {
        Audience { log: self.log && other.log, replicas: self.replicas && other.replicas }
    }

    fn has(self, reader: Reader) -> bool {
        match reader {
            Reader::Log => self.log,
            Reader::Replicas => self.replicas,
        }
    }
}

/// What has caused an atomic batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Origin {
    Client,
    Expiry,
    Eviction,
    /// The background work of a module's state.
    Module,
    /// The replication stream, or a group's log.
    Primary,
    /// The source of a slot migration.
    Import,
    /// The AOF.
    Load,
    /// This node's records, trims, and messages for its replicas.
    Node,
}

/// The number of commands that the open batch had at some moment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BatchMark(u32);

impl BatchMark {
    /// The moment at which the last batch began.
    pub const START: BatchMark = BatchMark(0);
}

/// The stream of effects since it was last taken.
#[derive(Debug)]
pub struct Effects {
    /// The readers that there are now.
    readers: Audience,
    /// The readers whose commands are collected. With a subscriber of batches, they include the AOF.
    collected: Audience,
    subscribers: Subscribers,
    /// The readers that commands may be for at the moment (`redis.set_repl`).
    audience: Audience,
    stream: Stream,
    /// An empty buffer that the AOF exchanges for that of the stream.
    spare: Option<Vec<u8>>,
    /// The database that a reader has selected at the end of the stream.
    selected: Option<usize>,
    depth: u32,
    /// That of the outermost open batch.
    origin: Origin,
    /// Where the open batch begins in the stream. `batch_commands` is its number of commands.
    batch_start: usize,
    batch_commands: u32,
    /// The open batch has several commands, queued events, or writes of a region. So the end of a plain one costs one test.
    has_work_at_end: bool,
    /// A copy of a large argument of the request that is running.
    copied: Option<Copied>,
    writes: u64,
    /// Whether there is a reader or a subscriber.
    is_wanted: bool,
}

impl Default for Effects {
    fn default() -> Effects {
        Effects {
            spare: None,
            readers: Audience::NONE,
            collected: Audience::NONE,
            subscribers: Subscribers::default(),
            audience: Audience::ALL,
            stream: Stream::default(),
            selected: None,
            depth: 0,
            origin: Origin::Client,
            batch_start: 0,
            batch_commands: 0,
            has_work_at_end: false,
            copied: None,
            writes: 0,
            is_wanted: false,
        }
    }
}

impl Effects {
    /// Sets the readers. If one is new, the stream continues with a SELECT. Effects from before are only for
    /// the earlier readers, and must have been taken.
    pub fn set_readers(&mut self, readers: Audience) {
        let joins = readers.log && !self.readers.log || readers.replicas && !self.readers.replicas;
        if self.subscribers.has(Interest::Batches)
            && (self.readers == Audience::NONE || readers == Audience::NONE)
        {
            // Without the subscriber these effects would not exist, so no later reader may get them.
            self.drain(|_| (), |_| ());
        }
        self.readers = readers;
        if joins {
            self.select_again();
        }
        self.update_collected();
    }

    fn update_collected(&mut self) {
        self.collected =
            Audience { log: self.readers.log || self.subscribers.has(Interest::Batches), ..self.readers };
        self.is_wanted = self.collected != Audience::NONE || !self.subscribers.is_empty();
        if self.collected == Audience::NONE {
            self.stream = Stream::default();
            self.batch_start = 0;
        }
    }

    /// Adds a subscriber. One of batches also gets the effects that have not been drained yet.
    pub(crate) fn subscribe(&mut self, subscriber: impl Subscriber) {
        self.subscribers.set(Some(subscriber));
        self.update_collected();
    }

    pub(crate) fn unsubscribe<S: Subscriber>(&mut self) {
        let was_collected = self.collected != Audience::NONE;
        self.subscribers.set(None::<S>);
        self.update_collected();
        if was_collected && self.collected == Audience::NONE {
            // A SELECT, or the commands of a suspended script, may just have been dropped.
            (self.selected, self.batch_commands) = (None, 0);
        }
    }

    #[inline]
    pub(crate) fn subscriber<S: Subscriber>(&self) -> Option<&S> {
        self.subscribers.get()
    }

    pub(crate) fn subscriber_mut<S: Subscriber>(&mut self) -> Option<&mut S> {
        self.subscribers.get_mut()
    }

    /// The readers that there are now.
    pub fn readers(&self) -> Audience {
        self.readers
    }

    /// The database that a reader has selected at the end of the stream.
    pub fn selected(&self) -> Option<usize> {
        self.selected
    }

    /// Lets the stream continue with a SELECT, since a new reader begins here.
    pub fn select_again(&mut self) {
        self.selected = None;
    }

    /// The number of commands so far that an AOF would need, whether or not there is one.
    #[inline]
    pub fn writes(&self) -> u64 {
        self.writes
    }

    /// Whether effects are collected at all.
    #[inline]
    pub fn wanted(&self) -> bool {
        self.is_wanted
    }

    /// Limits the readers of the commands that follow.
    pub fn set_audience(&mut self, audience: Audience) {
        self.audience = audience;
    }

    pub(crate) fn audience(&self) -> Audience {
        self.audience
    }

    /// Adds a command that stands for effects without an audience. An export of slots has those effects already.
    pub(crate) fn push_beside_effects(&mut self, audience: Audience, db: usize, arguments: &[&[u8]]) {
        self.writes += u64::from(audience.log);
        let audience = audience.and(self.audience);
        if audience.and(self.collected) != Audience::NONE {
            self.encode(audience, db, arguments.len(), arguments.iter().copied());
        }
    }

    /// [`Effects::set_audience`] that returns the earlier one.
    pub(crate) fn replace_audience(&mut self, audience: Audience) -> Audience {
        std::mem::replace(&mut self.audience, audience)
    }

    /// Begins an atomic batch.
    #[inline]
    pub fn begin(&mut self) {
        self.begin_from(Origin::Client);
    }

    #[inline(always)]
    pub(crate) fn begin_from(&mut self, origin: Origin) {
        if self.depth == 0 {
            self.origin = origin;
            self.batch_start = self.stream.end();
            self.batch_commands = 0;
        }
        self.depth += 1;
    }

    /// Ends an atomic batch.
    #[inline]
    pub fn end(&mut self) {
        self.depth -= 1;
        if self.depth == 0 && std::mem::take(&mut self.has_work_at_end) && self.batch_commands > 1 {
            self.wrap_batch();
        }
    }

    /// Ends a batch, unless it is the outermost and there is work at its end. False if it stays open.
    #[inline(always)]
    pub(crate) fn end_if_plain(&mut self) -> bool {
        if self.has_work_at_end && self.depth == 1 {
            return false;
        }
        self.depth -= 1;
        true
    }

    /// Whether [`Effects::end_if_plain`] would leave the batch open.
    #[inline(always)]
    pub(crate) fn has_work_at_its_end(&self) -> bool {
        self.has_work_at_end && self.depth == 1
    }

    pub(crate) fn note_work_at_end(&mut self) {
        self.has_work_at_end = true;
    }

    /// That of the open batch.
    pub(crate) fn origin(&self) -> Origin {
        debug_assert!(self.depth > 0, "each event happens within a batch");
        self.origin
    }

    #[inline(always)]
    fn count_command(&mut self) {
        self.batch_commands += 1;
        self.has_work_at_end |= self.batch_commands > 1;
    }

    #[inline(never)]
    fn wrap_batch(&mut self) {
        self.stream.insert(self.batch_start, b"*1\r\n$5\r\nMULTI\r\n");
        self.stream.out().extend_from_slice(EXEC);
    }

    /// Call it before a request whose batch may be extended. The batches that have ended can no longer be.
    #[inline]
    pub(crate) fn mark_batch(&mut self) -> BatchMark {
        if self.depth == 0 {
            (self.batch_start, self.batch_commands) = (self.stream.end(), 0);
        }
        BatchMark(self.batch_commands)
    }

    /// Whether the last batch is a client's, and has got commands since the mark.
    pub(crate) fn has_client_effects(&self, BatchMark(commands): BatchMark) -> bool {
        self.batch_commands > commands && (self.depth > 0 || self.origin == Origin::Client)
    }

    /// Adds a command to the open batch, or else to the last one. No effects may have been taken since that has ended.
    pub(crate) fn extend_last_batch(&mut self, arguments: &[&[u8]]) {
        let was_wrapped = self.depth == 0 && self.batch_commands > 1;
        if was_wrapped {
            let bytes = self.stream.out();
            assert!(bytes.ends_with(EXEC), "the last batch is still in the stream");
            bytes.truncate(bytes.len() - EXEC.len());
        }
        self.push(self.selected.unwrap_or(0), arguments);
        match self.depth == 0 && std::mem::take(&mut self.has_work_at_end) {
            true if was_wrapped => self.stream.out().extend_from_slice(EXEC),
            true => self.wrap_batch(),
            false => {}
        }
    }

    /// Offers a copy of the next request's large argument, made while it arrived. If the request is
    /// propagated as it came, these blocks go into the stream.
    pub fn offer_copy(&mut self, argument: &[u8], blocks: Blocks) {
        self.copied = Some(Copied::new(argument, blocks));
    }

    /// Takes back the blocks that [`Effects::offer_copy`] has offered and that were not used.
    pub fn withdraw_copy(&mut self) -> Option<Blocks> {
        self.copied.take().map(Copied::into_blocks)
    }

    /// Adds a command to the open batch. Readers run it in database `db`.
    #[inline]
    pub fn push(&mut self, db: usize, arguments: &[&[u8]]) {
        self.push_for(Audience::ALL, db, arguments);
    }

    /// [`Effects::push`] for a command that only some readers get.
    #[inline]
    pub fn push_for(&mut self, audience: Audience, db: usize, arguments: &[&[u8]]) {
        self.add(audience, db, arguments.len(), arguments.iter().copied());
    }

    /// [`Effects::push`] for a command with this name and the further arguments of a request.
    #[inline]
    pub(crate) fn push_request(&mut self, db: usize, name: &[u8], rest: Arguments<'_>) {
        self.add(Audience::ALL, db, 1 + rest.len(), std::iter::once(name).chain(rest));
    }

    /// [`Effects::push`] with a number as a further argument. It is only converted if effects are collected.
    #[inline]
    pub(crate) fn push_with_number(&mut self, db: usize, arguments: &[&[u8]], number: i64) {
        let mut digits = itoa::Buffer::new();
        let last = if self.wanted() { digits.format(number).as_bytes() } else { b"" };
        self.add(Audience::ALL, db, arguments.len() + 1, arguments.iter().copied().chain([last]));
    }

    #[inline]
    fn add<'a>(
        &mut self,
        audience: Audience,
        db: usize,
        count: usize,
        arguments: impl Iterator<Item = &'a [u8]> + Clone,
    ) {
        self.writes += u64::from(audience.log);
        if self.is_wanted {
            self.collect(audience, db, count, arguments);
        }
    }

    #[inline(never)]
    fn collect<'a>(
        &mut self,
        audience: Audience,
        db: usize,
        count: usize,
        arguments: impl Iterator<Item = &'a [u8]> + Clone,
    ) {
        if !self.subscribers.is_empty() && audience.log {
            self.offer_command(db, arguments.clone());
        }
        let audience = audience.and(self.audience);
        if audience.and(self.collected) != Audience::NONE {
            self.encode(audience, db, count, arguments);
        }
    }

    #[cold]
    fn offer_command<'a>(&mut self, db: usize, arguments: impl Iterator<Item = &'a [u8]> + Clone) {
        for subscriber in self.subscribers.with(Interest::Commands) {
            subscriber.on_command(db, &arguments.clone().collect::<Vec<_>>(), self.batch_commands == 0);
        }
    }

    #[inline(always)]
    fn encode<'a>(
        &mut self,
        audience: Audience,
        db: usize,
        count: usize,
        arguments: impl Iterator<Item = &'a [u8]>,
    ) {
        let bytes = self.stream.out();
        if self.selected != Some(db) {
            let mut text = itoa::Buffer::new();
            encode(bytes, &[b"SELECT", text.format(db).as_bytes()]);
            self.selected = Some(db);
        }
        let start = bytes.len();
        if audience == Audience::ALL && self.copied.is_some() {
            self.stream.encode_with(&mut self.copied, &arguments.collect::<Vec<_>>());
        } else {
            encode_count(bytes, count);
            arguments.for_each(|argument| encode_argument(bytes, argument));
        }
        if audience != Audience::ALL {
            self.stream.mark(start, audience);
        }
        self.count_command();
    }

    /// Adds a command for replicas that does not depend on the selected database.
    pub fn push_aside(&mut self, arguments: &[&[u8]]) {
        if !self.readers.replicas {
            return;
        }
        let start = self.stream.end();
        encode(self.stream.out(), arguments);
        self.stream.mark(start, Audience::REPLICAS);
        self.count_command();
    }

    /// Takes the complete batches. What an open one contains so far (that of a suspended script) stays.
    pub fn take(&mut self) -> Stream {
        if self.depth == 0 {
            return std::mem::take(&mut self.stream);
        }
        let open = self.stream.split_off(self.batch_start);
        self.batch_start = 0;
        std::mem::replace(&mut self.stream, open)
    }

    /// Passes the complete batches to their readers in order, and removes them.
    pub fn drain(&mut self, mut to_log: impl FnMut(Piece<'_>), mut to_replicas: impl FnMut(Piece<'_>)) {
        if !self.subscribers.is_empty() {
            self.offer_batches();
        }
        let Audience { log, replicas } = self.readers;
        let spare = self.spare.take();
        let hand = |stream: &mut Stream| {
            if let Some(spare) = spare.filter(|_| log && stream.is_plain_for(Reader::Log)) {
                if replicas {
                    stream.each_for(Reader::Replicas, &mut |bytes| to_replicas(Piece::Bytes(bytes)));
                }
                return to_log(Piece::Buffer(std::mem::replace(stream.out(), spare)));
            }
            if log && replicas {
                stream.each_for(Reader::Log, &mut |bytes| to_log(Piece::Bytes(bytes)));
            } else if log {
                stream.take_for(Reader::Log, to_log);
            }
            if replicas {
                stream.take_for(Reader::Replicas, to_replicas);
            }
        };
        if self.depth == 0 {
            // This is the usual case, in which the buffer is kept.
            hand(&mut self.stream);
            self.stream.clear();
        } else {
            hand(&mut self.take());
        }
        self.stream.out().shrink_to(KEPT_BYTES);
    }

    /// Lets the next [`Effects::drain`] give its buffer to the AOF, and go on with this empty one. That saves a copy.
    #[doc(hidden)]
    pub fn offer_buffer(&mut self, spare: Vec<u8>) {
        debug_assert!(spare.is_empty(), "its bytes would become effects");
        self.spare = Some(spare);
    }

    #[cold]
    fn offer_batches(&mut self) {
        let open = (self.depth > 0).then_some(self.batch_start);
        for subscriber in self.subscribers.with(Interest::Batches) {
            self.stream.each_before(open, Reader::Log, &mut |bytes| subscriber.on_batches(bytes));
        }
    }

    /// The number of bytes for this reader that have not been taken, including those of an open batch.
    pub fn pending_bytes(&self, reader: Reader) -> usize {
        self.stream.bytes_for(reader)
    }

    /// Whether an open batch already contains commands.
    pub fn is_within_batch(&self) -> bool {
        self.depth > 0 && self.batch_commands > 0
    }

    /// Whether there are no complete batches to take.
    #[inline]
    pub fn is_empty(&self) -> bool {
        let end = if self.depth == 0 { self.stream.end() } else { self.batch_start };
        end == 0
    }
}
