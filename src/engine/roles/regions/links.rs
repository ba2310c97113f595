//! Runs the state machines of links: gives them the frames that have arrived, and applies the records that they return.

use seawall_base::time::Now;
use seawall_base::tuned;
use seawall_regions::format::{Batch, VERSION};
use seawall_regions::links::{
    ACK_BYTES_MAX, Ended, FRAME_BYTES_MAX, Local, Message, Reader, Received, Sender,
};
use seawall_regions::store::Record;
use tracing::{info, warn};

use super::applying::apply_and_propagate;
use super::lifecycle::may_link;
use super::state::{Regions, Unfinished, peers, store, take_unfinished};
use crate::Engine;
use crate::activity::Activity;
use crate::clients::client::SessionHandle;
use crate::keys::memory::is_full_above;
use crate::request::gates::writes_refused;

/// A turn applies frames until it has used this many bytes.
const TURN_BYTES: usize = 32 << 10;
const SHARE_BYTES_PER_COMMAND: usize = 512;
const SHARE_BYTES_MAX: usize = 1 << 20;
/// How many rounds of eviction may precede a turn. It can bring more keys than a command.
const EVICTION_ROUNDS_MAX: usize = 16;
const MEMORY_FULL: &str = "110 % of maxmemory are used. Raise it or delete keys in this region";
const NO_WRITES: &str = "this server takes no writes now";
const NO_PRIMARY: &str = "this server is no longer the primary of its region";

/// What the task of a link has to do next.
pub struct Turn {
    pub used_bytes: usize,
    /// The next turn has work at once.
    pub has_more: bool,
    /// Nothing is read meanwhile, and silence does not count.
    pub is_paused: bool,
    /// The other end may be busy with a large key, so all of `repl-timeout` applies.
    pub is_merging: bool,
}

pub trait Link {
    /// Whether new batches give it work.
    const SENDS_BATCHES: bool;

    /// Without `has_room`, earlier output has not left yet.
    fn turn(
        &mut self,
        engine: &mut Engine,
        input: &[u8],
        out: (&mut Vec<u8>, bool),
        now: Now,
    ) -> Result<Turn, Ended>;

    /// The writer that it belongs to, and its number there.
    fn id(&self) -> (u64, u64);

    fn close(&self, engine: &mut Engine) {
        let (writer, link) = self.id();
        Regions::of(engine).peers.iter_mut().filter(|it| it.writer == writer).for_each(|it| it.close(link));
    }
}

fn local(engine: &mut Engine, writer: u64, may_apply: bool, now: Now) -> Result<Local<'_>, Ended> {
    let (may_link, may_walk) = (may_link(engine), engine.may_run(Activity::KeyWalk, now.mono));
    match engine.regions.as_deref_mut() {
        Some(Regions { store: Some(store), peers: Some(peers), .. })
            if may_link && peers.writer == writer =>
        {
            Ok(Local { store, keyspace: &engine.keyspace, peers, now, may_apply, may_walk })
        }
        _ => Err(NO_PRIMARY.into()),
    }
}

/// What a reader sends after it has logged in.
pub fn sync_request(engine: &Engine, peer: &str) -> [String; 6] {
    let (version, databases) = (VERSION.to_string(), engine.keyspace.databases.len().to_string());
    ["REGION", "SYNC", &version, &engine.config.region.name, peer, &databases].map(str::to_owned)
}

/// Notes why the link to an address has ended, and logs it if that is news. `None` forgets the address.
pub fn note_failure(engine: &mut Engine, name: &str, address: &str, ended: Option<Ended>) {
    let Some(peer) = Regions::of(engine).peers.as_mut().and_then(|it| it.get(name).ok()) else { return };
    let Some(Ended { reason, is_refused }) = ended else { return drop(peer.errors.remove(address)) };
    let error = (is_refused, format!("{address}: {reason}"));
    match peer.errors.insert(address.to_owned(), error.clone()) {
        Some(before) if before == error => {}
        _ if is_refused => warn!("The link to region {name} at {address} is refused: {reason}"),
        _ => info!("No link to region {name} at {address}: {reason}"),
    }
}

/// The link on which a peer reads from this server. It stays a client, so CLIENT KILL and ACL DELUSER end it.
pub struct Outgoing {
    sender: Sender,
    writer: u64,
    client: SessionHandle,
}

impl Outgoing {
    /// `None` unless the client has sent REGION SYNC.
    pub fn take(engine: &mut Engine, client: SessionHandle) -> Option<Result<Outgoing, Ended>> {
        let Unfinished::Sync(peer) = take_unfinished(engine, client)? else { return None };
        let (seed, peers) = (engine.secret_random(), Regions::of(engine).peers.as_mut());
        Some(
            peers
                .map(|it| Outgoing { writer: it.writer, sender: Sender::new(&peer, it, seed), client })
                .ok_or(NO_PRIMARY.into()),
        )
    }
}

impl Link for Outgoing {
    const SENDS_BATCHES: bool = true;

    fn turn(
        &mut self,
        engine: &mut Engine,
        input: &[u8],
        (out, has_room): (&mut Vec<u8>, bool),
        now: Now,
    ) -> Result<Turn, Ended> {
        engine.sessions[self.client].closing.map_or(Ok(()), |_| Err("its client was closed"))?;
        engine.sessions[self.client].active = now;
        let (local, mut used_bytes) = (&mut local(engine, self.writer, false, now)?, 0);
        while let Some((message, length)) = Message::parse(&input[used_bytes..], ACK_BYTES_MAX)? {
            self.sender.on_message(message, local, out)?;
            used_bytes += length;
        }
        let has_more = has_room && self.sender.step(local, out)?;
        wake_confirmed(engine);
        Ok(Turn { used_bytes, has_more, is_paused: false, is_merging: !self.sender.is_streaming() })
    }

    fn id(&self) -> (u64, u64) {
        (self.writer, self.sender.link)
    }
}

/// Wakes the clients whose REGION WAIT has its answer.
fn wake_confirmed(engine: &mut Engine) {
    let Some(Regions { peers: Some(all), requests, .. }) = engine.regions.as_deref() else { return };
    let is_done = |it: &Unfinished| matches!(it, Unfinished::Wait { vector, peers, .. } if all.count_having(vector) >= *peers);
    let done = requests.iter().filter(|(client, (_, it))| is_done(it) && engine.sessions[**client].waiting);
    Vec::from_iter(done.map(|(client, _)| *client)).into_iter().for_each(|client| engine.wake(client));
}

/// The link on which this server reads from a peer.
pub struct Incoming {
    reader: Reader,
    writer: u64,
    peer: String,
    address: String,
    commands_seen: u64,
    /// A merge was given up for lack of memory. Another one at once would keep clients from writing.
    pub lacks_memory: bool,
}

impl Incoming {
    pub fn new(
        engine: &mut Engine,
        (peer, address): (&str, &str),
        out: &mut Vec<u8>,
        now: Now,
    ) -> Result<Incoming, Ended> {
        let writer = peers(engine).ok_or(NO_PRIMARY)?.writer;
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

    /// A link has the writes of many clients, so its turn grows with what the clients here have done since the last one.
    fn share_bytes(&mut self, engine: &Engine) -> usize {
        let commands = engine.stats.total_commands_processed;
        let since = commands.saturating_sub(std::mem::replace(&mut self.commands_seen, commands)) as usize;
        tuned!(TURN_BYTES, 1..=2000) + since.saturating_mul(SHARE_BYTES_PER_COMMAND).min(SHARE_BYTES_MAX)
    }

    /// Notes for INFO why links have to pause, if they do.
    fn may_apply(&mut self, engine: &mut Engine, now: Now) -> Result<bool, Ended> {
        let reason = if takes_writes(engine, now) {
            (!self.make_room(engine, now)?).then_some(MEMORY_FULL)
        } else {
            Some(NO_WRITES)
        };
        let before =
            std::mem::replace(&mut local(engine, self.writer, false, now)?.peers.pause_reason, reason);
        if reason == Some(MEMORY_FULL) && before != reason && engine.cannot_make_room() {
            warn!("The links from other regions pause: {MEMORY_FULL}.");
        }
        Ok(reason.is_none())
    }

    /// Evicts as a write does. False at 110 % of `maxmemory`.
    fn make_room(&mut self, engine: &mut Engine, now: Now) -> Result<bool, Ended> {
        let limit = engine.config.maxmemory_bytes as usize;
        (0..EVICTION_ROUNDS_MAX).all(|_| limit != 0 && engine.evict_step(now));
        let spared = engine.regions.as_ref().map_or(0, |it| it.spared_hash_bytes(&engine.config));
        let has_room = !is_full_above(engine, limit.saturating_add(limit / 10 - spared));
        self.lacks_memory = !has_room && self.reader.is_merging() && engine.cannot_make_room();
        if self.lacks_memory {
            Err(Ended::refused(
                "the merge needs more than 110 % of maxmemory. Raise it until the merge has ended".into(),
            ))
        } else {
            Ok(has_room)
        }
    }

    /// Takes one frame, or a slice of a merge. Returns the bytes that it has used, if there was work.
    fn advance(&mut self, engine: &mut Engine, input: &[u8], now: Now) -> Result<Option<usize>, Ended> {
        let bytes_max = Some(engine.config.maxmemory_bytes as usize)
            .filter(|it| *it != 0)
            .map_or(usize::MAX, |it| it.max(ACK_BYTES_MAX));
        let local = &mut local(engine, self.writer, true, now)?;
        let (received, length) = if self.reader.is_comparing() {
            (self.reader.compare(local), 0)
        } else {
            let Some((message, length)) = Message::parse(input, bytes_max.min(FRAME_BYTES_MAX))? else {
                return Ok(None);
            };
            (self.reader.on_message(message, local)?, length)
        };
        self.carry_out(engine, received).map(|()| Some(length))
    }

    fn carry_out(&self, engine: &mut Engine, received: Received<'_>) -> Result<(), Ended> {
        match received {
            Received::Nothing => {}
            Received::Resumed => self.report(engine, "has resumed without a merge").counts.partial_syncs += 1,
            Received::MergeBegun => {
                _ = self.report(engine, "begins a merge, since the backlog there lacks writes")
            }
            Received::Batches(batches) => apply_batches(engine, &batches)?,
            Received::Record(bytes) => {
                let record = Record::parse(&bytes).ok_or("a damaged part of a merge has arrived")?;
                apply_and_propagate(engine, &record)?;
                if matches!(record, Record::Commit(..)) {
                    self.report(engine, "has committed its merge").counts.merges += 1;
                }
            }
        }
        Ok(())
    }

    fn report<'e>(&self, engine: &'e mut Engine, what: &str) -> &'e mut Regions {
        info!("The link to region {} at {} {what}.", self.peer, self.address);
        let regions = Regions::of(engine);
        regions
            .peers
            .iter_mut()
            .flat_map(|it| it.get(&self.peer))
            .for_each(|it| _ = it.errors.remove(&self.address));
        regions
    }
}

fn apply_batches(engine: &mut Engine, batches: &[Batch<'_>]) -> Result<(), &'static str> {
    for batch in batches {
        if store(engine).is_some_and(|store| !store.vector.covers(batch.dot)) {
            apply_and_propagate(engine, &Record::Batch(*batch))?;
        }
    }
    Ok(())
}

/// Whether a client's write would run now.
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
        engine.regions.iter_mut().for_each(|regions| regions.now = now);
        let may_apply = self.may_apply(engine, now)?;
        let is_paused = self.reader.is_paused(&local(engine, self.writer, may_apply, now)?) || !has_room;
        let (mut used_bytes, mut has_more, share_bytes) = (0, false, self.share_bytes(engine));
        while !is_paused
            && !has_more
            && let Some(length) = self.advance(engine, &input[used_bytes..], now)?
        {
            used_bytes += length;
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
