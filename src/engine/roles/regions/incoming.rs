//! The end of a link at which this server reads from a peer. It applies the batches and the merges that arrive.
//!
//! A peer's writes were accepted elsewhere, so they cannot be refused. When this server may not write, or its memory is
//! full, the link pauses instead, and the peer keeps them in its backlog.

use seawall_base::time::Now;
use seawall_base::tuned;
use seawall_regions::format::Batch;
use seawall_regions::links::{ACK_BYTES_MAX, Ended, FRAME_BYTES_MAX, Message, Reader, Received};
use seawall_regions::store::Record;
use tracing::{info, warn};

use super::applying::apply_and_propagate;
use super::figures::Figures;
use super::links::{Link, NO_PRIMARY, Turn, local};
use super::state::RegionState;
use crate::Engine;
use crate::activity::Activity;
use crate::keys::memory::is_full_above;
use crate::request::gates::writes_refused;

/// A turn applies frames until it has used this many bytes, and some more for each command since the last turn.
const TURN_BYTES: usize = 32 << 10;
const SHARE_BYTES_PER_COMMAND: usize = 512;
const SHARE_BYTES_MAX: usize = 1 << 20;
/// How many rounds of eviction may precede a turn. A turn can bring more keys than a command.
const EVICTION_ROUNDS_MAX: usize = 16;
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
    /// A merge was given up for lack of memory. Another one at once would keep clients from writing.
    pub lacks_memory: bool,
}

impl Incoming {
    /// Begins a link whose REGION SYNC the peer has accepted, and appends its first frame to `out`.
    pub fn new(
        engine: &mut Engine,
        (peer, address): (&str, &str),
        out: &mut Vec<u8>,
        now: Now,
    ) -> Result<Incoming, Ended> {
        let writer = Figures::of(engine).writer().ok_or(NO_PRIMARY)?.writer;
        let reader = Reader::new(peer, &mut local(engine, writer, false, now)?, out);
        Ok(Incoming {
            reader,
            writer,
            peer: peer.to_owned(),
            address: address.to_owned(),
            commands_seen: 0,
            lacks_memory: false,
        })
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
    /// server. Fails if a merge has reached that limit and nothing can be evicted, since its parts would stay for ever.
    fn make_room(&mut self, engine: &mut Engine, now: Now) -> Result<bool, Ended> {
        let limit = engine.config.maxmemory_bytes as usize;
        for _ in 0..EVICTION_ROUNDS_MAX {
            if limit == 0 || !engine.evict_step(now) {
                break;
            }
        }
        // The spared hashes do not count as used memory, so they are taken from the extra tenth here.
        let spared = engine.regions.as_ref().map_or(0, |it| it.spared_hash_bytes(&engine.config));
        let has_room = !is_full_above(engine, limit.saturating_add(limit / 10 - spared));
        self.lacks_memory = !has_room && self.reader.is_merging() && engine.cannot_make_room();
        if self.lacks_memory {
            let why = "the merge needs more than 110 % of maxmemory. Raise it until the merge has ended";
            return Err(Ended::refused(why.into()));
        }
        Ok(has_room)
    }

    /// Handles one frame, or does a slice of a merge's comparison. Returns the bytes of input that it has used, which are
    /// 0 for such a slice. `None` if the next frame is not complete yet.
    fn advance(&mut self, engine: &mut Engine, input: &[u8], now: Now) -> Result<Option<usize>, Ended> {
        // A frame is kept whole until it is applied, so it may not be larger than this server's memory.
        let bytes_max = match engine.config.maxmemory_bytes as usize {
            0 => FRAME_BYTES_MAX,
            limit => limit.clamp(ACK_BYTES_MAX, FRAME_BYTES_MAX),
        };
        let local = &mut local(engine, self.writer, true, now)?;
        let (received, length) = if self.reader.is_comparing() {
            (self.reader.compare(local), 0)
        } else {
            let Some((message, length)) = Message::parse(input, bytes_max)? else { return Ok(None) };
            (self.reader.on_message(message, local)?, length)
        };
        self.carry_out(engine, received)?;
        Ok(Some(length))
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

/// Applies the batches that this server lacks. Each peer passes on the batches of all others, so with three regions most
/// arrive twice.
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
    engine.may_run(Activity::Import, now.mono)
        && writes_refused(engine, now.mono).is_none()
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
        engine.serve_waiting(now);
        self.reader.answer(&mut local(engine, self.writer, may_apply, now)?, out)?;
        Ok(Turn { used_bytes, has_more, is_paused, is_merging: false })
    }

    fn id(&self) -> (u64, u64) {
        (self.writer, self.reader.link)
    }
}
