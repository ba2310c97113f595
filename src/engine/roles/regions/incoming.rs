//! The end of a link at which this server reads from a peer. It applies the batches and the merges that arrive.
//!
//! A peer's writes were accepted elsewhere, so they cannot be refused. When this server may not write, or its memory is
//! full, the link pauses instead, and the peer keeps them in its backlog.

use std::time::Duration;

use seawall_base::time::Now;
use seawall_base::tuned;
use seawall_regions::format::Batch;
use seawall_regions::links::{ACK_BYTES_MAX, Ended, FRAME_BYTES_MAX, Message, Passing, Reader, Received};
use seawall_regions::store::Record;
use tracing::{info, warn};

use super::applying::apply_and_propagate;
use super::figures::Figures;
use super::holding::retry_readers;
use super::links::{Link, NO_PRIMARY, Turn, local};
use super::outgoing::wake_confirmed;
use super::state::RegionState;
use super::{membership, passing};
use crate::Engine;
use crate::activity::Activity;
use crate::keys::memory::is_full_above;
use crate::request::gates::{disk_failure, writes_refused};

/// A turn applies frames until it has used this many bytes, and some more for each command since the last turn.
const TURN_BYTES: usize = 32 << 10;
const SHARE_BYTES_PER_COMMAND: usize = 512;
const SHARE_BYTES_MAX: usize = 1 << 20;
/// How many rounds of eviction may precede a turn. A turn can bring more keys than a command.
const EVICTION_ROUNDS_MAX: usize = 16;
/// The wait after a merge that did not fit, unless `maxmemory` changes.
const RETRY_WITHOUT_MEMORY: Duration = Duration::from_secs(30);
const MEMORY_FULL: &str = "110 % of maxmemory are used. Raise it or delete keys in this region";
const NO_WRITES: &str = "this server takes no writes now";

/// A link on which this server reads from a peer.
pub struct Incoming {
    reader: Reader,
    writer: u64,
    peer: String,
    address: String,
    /// The server's count of commands at the last turn.
    commands_seen: u64,
    /// The input that the last turn has left.
    unused_bytes: usize,
    /// A merge was given up for lack of memory. Another one at once would fail too.
    lacks_memory: bool,
}

impl Incoming {
    /// Begins a link whose REGION SYNC the peer has accepted, and appends its first frame to `out`.
    pub fn new(
        engine: &mut Engine,
        (peer, address): (&str, &str),
        is_extended: bool,
        out: &mut Vec<u8>,
        now: Now,
    ) -> Result<Incoming, Ended> {
        let writer = Figures::of(engine).writer().ok_or(NO_PRIMARY)?.writer;
        let begin = if is_extended { Reader::extended } else { Reader::new };
        let reader = begin(peer, &mut local(engine, writer, false, now)?, out);
        Ok(Incoming {
            reader,
            writer,
            peer: peer.to_owned(),
            address: address.to_owned(),
            commands_seen: 0,
            unused_bytes: 0,
            lacks_memory: false,
        })
    }

    /// How long the next link to this address has to wait, if that is longer than usual.
    pub fn retry_after(&self) -> Option<Duration> {
        self.lacks_memory.then_some(RETRY_WITHOUT_MEMORY)
    }

    /// How many bytes this turn may apply. `commands` is the server's count of commands. A link has the writes of many
    /// clients, so with the share of one it would fall ever further behind while the clients here are busy.
    fn share_bytes(&mut self, commands: u64) -> usize {
        let since = commands.saturating_sub(std::mem::replace(&mut self.commands_seen, commands)) as usize;
        tuned!(TURN_BYTES, 1..=2000) + since.saturating_mul(SHARE_BYTES_PER_COMMAND).min(SHARE_BYTES_MAX)
    }

    /// Whether this turn may apply records. If not, INFO shows the reason.
    fn may_apply(&mut self, engine: &mut Engine, now: Now) -> Result<bool, Ended> {
        let reason = if !takes_writes(engine, now) {
            Some(NO_WRITES)
        } else if !self.make_room(engine, now)? {
            Some(MEMORY_FULL)
        } else {
            None
        };
        let before =
            std::mem::replace(&mut local(engine, self.writer, false, now)?.peers.pause_reason, reason);
        // A pause that eviction will end is not worth a line in the log.
        if reason == Some(MEMORY_FULL) && before != reason && engine.cannot_make_room() {
            warn!("The links from other regions pause: {MEMORY_FULL}.");
        }
        Ok(reason.is_none())
    }

    /// Evicts as a write does. False at 110 % of `maxmemory`. The extra tenth lets deletions from peers arrive at a full
    /// server. Fails if a merge cannot fit, since its parts would stay for ever.
    fn make_room(&mut self, engine: &mut Engine, now: Now) -> Result<bool, Ended> {
        let limit = engine.config.maxmemory_bytes as usize;
        for _ in 0..EVICTION_ROUNDS_MAX {
            if limit == 0 || !engine.evict_step(now) {
                break;
            }
        }
        let has_room = !is_full_above(engine, limit.saturating_add(limit / 10));
        let is_stuck = !has_room && self.reader.is_merging() && engine.cannot_make_room();
        let state = engine.regions.as_ref().filter(|_| limit != 0 && self.reader.is_merging());
        let why = state.and_then(|state| {
            let counted_bytes = engine.used_memory().saturating_sub(engine.memory_not_evictable());
            let can_shrink = engine.evictable_bytes() > 0 || engine.config.value_compression.enabled;
            state.lack_of_memory(&self.reader, (counted_bytes, limit), can_shrink)
        });
        let why = why.or(is_stuck.then(|| MEMORY_FULL.to_owned()));
        self.lacks_memory = why.is_some();
        // A region that has started must not serve without the writes of a peer that it knows to be there.
        if self.lacks_memory {
            local(engine, self.writer, false, now)?.peers.note_contact(now.mono + RETRY_WITHOUT_MEMORY);
        }
        why.map_or(Ok(has_room), |why| Err(Ended::refused(why)))
    }

    fn waits_for_others(&self, figures: Figures<'_>) -> bool {
        figures.store().is_some_and(|store| self.reader.waits_for_others(&store.vector))
    }

    /// Handles one frame, or does a slice of a merge's comparison. Returns the bytes of input that it has used, which are
    /// 0 for such a slice. `None` if the next frame is not complete yet, or the rest of it waits for other links.
    fn advance(&mut self, engine: &mut Engine, input: &[u8], now: Now) -> Result<Option<usize>, Ended> {
        // A frame is kept whole until it is applied, so it may not be larger than this server's memory.
        let bytes_max = match engine.config.maxmemory_bytes as usize {
            0 => FRAME_BYTES_MAX,
            limit => limit.clamp(ACK_BYTES_MAX, FRAME_BYTES_MAX),
        };
        if self.reader.is_comparing() {
            let received = self.reader.compare(&mut local(engine, self.writer, true, now)?);
            return self.carry_out(engine, received).map(|()| Some(0));
        }
        let next =
            if self.waits_for_others(Figures::of(engine)) { None } else { Message::parse(input, bytes_max)? };
        let Some((message, length)) = next else { return Ok(None) };
        while !self.waits_for_others(Figures::of(engine)) {
            let received =
                self.reader.on_message(message.clone(), &mut local(engine, self.writer, true, now)?)?;
            self.carry_out(engine, received)?;
            for bytes in self.reader.take_passing() {
                Passing::parse(&bytes).into_iter().for_each(|it| passing::receive(engine, it, now));
            }
            if !self.reader.is_within_message() {
                return Ok(Some(length));
            }
        }
        Ok(None)
    }

    /// Does what the state machine has returned for a frame.
    fn carry_out(&self, engine: &mut Engine, received: Received<'_>) -> Result<(), Ended> {
        match received {
            Received::Nothing => {}
            Received::Resumed => {
                self.report(RegionState::of(engine), "has resumed without a merge");
                RegionState::of(engine).counts.partial_syncs += 1;
            }
            Received::MergeBegun => {
                self.report(RegionState::of(engine), "begins a merge, since the backlog there lacks writes");
            }
            Received::Batches(batches) => apply_batches(engine, &batches)?,
            Received::Record(bytes) => self.apply_part_of_merge(engine, &bytes)?,
        }
        Ok(())
    }

    fn apply_part_of_merge(&self, engine: &mut Engine, bytes: &[u8]) -> Result<(), Ended> {
        let record = Record::parse(bytes).ok_or("a damaged part of a merge has arrived")?;
        apply_and_propagate(engine, &record)?;
        if matches!(record, Record::Commit(..)) {
            self.report(RegionState::of(engine), "has committed its merge");
            RegionState::of(engine).counts.merges += 1;
        }
        Ok(())
    }

    /// Logs that the link works, and removes its last error from INFO.
    fn report(&self, state: &mut RegionState, what: &str) {
        info!("The link to region {} at {} {what}.", self.peer, self.address);
        if let Some(peers) = &mut state.peers
            && let Ok(peer) = peers.get(&self.peer)
        {
            peer.errors.remove(&self.address);
        }
    }
}

/// Applies the batches that this server lacks. Some arrive twice while links come and go.
fn apply_batches(engine: &mut Engine, batches: &[Batch<'_>]) -> Result<(), &'static str> {
    for batch in batches {
        if Figures::of(engine).store().is_some_and(|store| !store.vector.covers(batch.dot)) {
            apply_and_propagate(engine, &Record::Batch(*batch))?;
        }
    }
    Ok(())
}

/// Whether a client's write would run now. A peer's write must not get past a pause, a handover or a full disk either.
fn takes_writes(engine: &Engine, now: Now) -> bool {
    // Replicas connect only when this server has caught up, so until then it cannot wait for `min-replicas-to-write`.
    let refusal = if Figures::of(engine).is_catching_up() {
        disk_failure(engine)
    } else {
        writes_refused(engine, now.mono)
    };
    engine.may_run(Activity::Import, now.mono)
        && refusal.is_none()
        && engine.group.as_ref().is_none_or(|state| !state.holds_writers() && !state.group.lacks_space())
}

impl Link for Incoming {
    const SENDS_BATCHES: bool = false;

    fn turn(
        &mut self,
        engine: &mut Engine,
        input: &[u8],
        (out, has_room): (&mut Vec<u8>, bool),
        now: Now,
    ) -> Result<Turn, Ended> {
        RegionState::of(engine).now = now;
        let may_apply = self.may_apply(engine, now)?;
        // Each turn adds an acknowledgement to the output, which must not grow while the peer does not read.
        let is_paused = self.reader.is_paused(&local(engine, self.writer, may_apply, now)?) || !has_room;
        let share_bytes = self.share_bytes(engine.stats.total_commands_processed);
        let (mut used_bytes, mut has_more) = (0, false);
        while !is_paused
            && !has_more
            && let Some(length) = self.advance(engine, &input[used_bytes..], now)?
        {
            used_bytes += length;
            // After a slice of a comparison, or the share of this turn, the clients come first.
            has_more = length == 0 || used_bytes >= share_bytes;
        }
        if input.len() > std::mem::replace(&mut self.unused_bytes, input.len() - used_bytes) {
            self.reader.note_progress(&mut local(engine, self.writer, may_apply, now)?);
        }
        retry_readers(engine, false, now);
        engine.serve_waiting(now);
        let was_waiting = self.waits_for_others(Figures::of(engine));
        self.reader.answer(&mut local(engine, self.writer, may_apply, now)?, out)?;
        membership::update(engine, now);
        // A peer may have reported the acknowledgement of a third region.
        wake_confirmed(engine);
        let waits_for_news = !is_paused && self.waits_for_others(Figures::of(engine));
        // After a rewind, the rest of the frame is still to be dropped.
        has_more |= !is_paused && !waits_for_news && was_waiting;
        Ok(Turn {
            used_bytes,
            has_more,
            is_paused: is_paused || waits_for_news,
            waits_for_news,
            is_merging: false,
        })
    }

    fn id(&self) -> (u64, u64) {
        (self.writer, self.reader.link)
    }
}
