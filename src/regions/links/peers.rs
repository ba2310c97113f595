//! What a primary knows of the other regions. It lasts as long as its writer.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use seawall_base::injected;
use seawall_base::time::{Monotonic, Now};
use seawall_data::keyspace::Keyspace;

use super::message::Progress;
use crate::store::Store;
use crate::vector::Vector;

/// How often each end of a link sends something.
pub(super) const HEARTBEAT: Duration = Duration::from_millis(100);
/// The limit on the ticks that are kept for `unconfirmed_ms`.
const UNCONFIRMED_MAX: usize = 1024;

/// What the state machine of a link may use of its server.
pub struct Local<'a> {
    pub store: &'a Store,
    pub keyspace: &'a Keyspace,
    pub peers: &'a mut Peers,
    pub now: Now,
    /// Whether records of peers may be applied now.
    pub may_apply: bool,
    /// False while a script is suspended, since its batch is not complete.
    pub may_walk: bool,
}

/// A later one is shown if a peer has several links.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum State {
    Connecting,
    Refused,
    Paused,
    Merging,
    Streaming,
}

/// A link on which a peer reads from this server.
pub(super) struct Outgoing {
    pub writer: u64,
    pub acknowledged: Vector,
    /// The offset from which it needs the backlog.
    pub needed: u64,
}

pub struct Peer {
    pub(super) progress: Progress,
    pub(super) clock_offset_ms: i64,
    /// Half of the round trip of the last handshake.
    pub(super) delay_ms: i64,
    pub(super) heartbeat_at: Monotonic,
    /// Both by the numbers of the links.
    pub(super) incoming: BTreeMap<u64, State>,
    pub(super) outgoing: BTreeMap<u64, Outgoing>,
    /// Why the last link to each address has ended, and whether it was refused.
    pub errors: BTreeMap<String, (bool, String)>,
    /// The time of this writer that it has acknowledged, and later ones with the ticks at which they were reached.
    confirmed_time: u64,
    unconfirmed: VecDeque<(u64, Monotonic)>,
}

/// A line of INFO.
pub struct PeerFigures {
    pub name: String,
    pub state: &'static str,
    pub lag_ms: u64,
    pub unconfirmed_ms: u64,
    pub clock_offset_ms: i64,
    pub last_error: String,
}

impl Peer {
    /// An earlier primary may have sent it all that this server has.
    fn new(region: &str, vector: &Vector, now: Monotonic) -> Peer {
        let progress =
            Progress { region: region.to_owned(), complete_ms: 0, sent_time: vector.latest_time() };
        let (incoming, outgoing, errors, unconfirmed) = Default::default();
        Peer {
            progress,
            clock_offset_ms: 0,
            delay_ms: 0,
            heartbeat_at: now,
            incoming,
            outgoing,
            errors,
            confirmed_time: 0,
            unconfirmed,
        }
    }

    pub(super) fn state(&self) -> State {
        let is_refused = self.errors.values().any(|(is_refused, _)| *is_refused);
        self.incoming.values().copied().max().unwrap_or(if is_refused {
            State::Refused
        } else {
            State::Connecting
        })
    }

    pub(super) fn note_sent(&mut self, time: u64) {
        self.progress.sent_time = self.progress.sent_time.max(time);
    }

    pub(super) fn note_clock(&mut self, clock_ms: i64, now: Now) {
        self.clock_offset_ms = clock_ms.saturating_sub(now.wall.millis() - self.delay_ms);
    }

    pub(super) fn note_confirmed(&mut self, time: u64) {
        self.confirmed_time = time;
        while self.unconfirmed.pop_front_if(|(written, _)| *written <= time).is_some() {}
    }

    fn note_written(&mut self, time: u64, now: Monotonic) {
        let known = self.unconfirmed.back().map_or(self.confirmed_time, |(time, _)| *time);
        let is_full = self.unconfirmed.len() >= UNCONFIRMED_MAX;
        match self.unconfirmed.back_mut() {
            _ if time <= known => {}
            Some(last) if is_full => last.0 = time,
            _ => self.unconfirmed.push_back((time, now)),
        }
    }

    fn has(&self, vector: &Vector) -> bool {
        self.outgoing.values().any(|link| link.acknowledged.covers_all(vector))
    }

    fn lag_ms(&self, now: Now) -> u64 {
        match self.progress.complete_ms {
            0 => (now.mono - self.heartbeat_at).as_millis() as u64,
            at_ms => {
                now.wall.millis().saturating_add(self.clock_offset_ms).saturating_sub(at_ms).max(0) as u64
            }
        }
    }

    fn figures(&self, now: Now, pause_reason: &str) -> PeerFigures {
        let error =
            self.errors.values().max().filter(|(is_refused, _)| *is_refused || self.incoming.is_empty());
        let error =
            if self.state() == State::Paused { Some(pause_reason) } else { error.map(|(_, text)| &**text) };
        PeerFigures {
            name: self.progress.region.clone(),
            state: ["connecting", "refused", "paused", "merging", "streaming"][self.state() as usize],
            lag_ms: self.lag_ms(now),
            unconfirmed_ms: self.unconfirmed.front().map_or(0, |(_, at)| (now.mono - *at).as_millis() as u64),
            clock_offset_ms: self.clock_offset_ms,
            last_error: error
                .map(|text| text.replace(|it: char| it.is_control() || ",=".contains(it), " "))
                .unwrap_or_default(),
        }
    }
}

#[derive(Default)]
pub struct Peers {
    pub region: String,
    pub writer: u64,
    /// The memory of the hashes that a merge has received.
    pub merge_bytes: usize,
    /// Why nothing may be applied now.
    pub pause_reason: Option<&'static str>,
    pub(super) all: Vec<Peer>,
    /// The link that merges. No other may change the vector meanwhile.
    pub(super) merging: Option<u64>,
    last_link: u64,
}

impl Peers {
    pub fn new(region: &str, writer: u64) -> Peers {
        Peers { region: region.to_owned(), writer, ..Peers::default() }
    }

    /// Makes the list that of the configuration.
    pub fn on_tick<'n>(&mut self, names: impl Iterator<Item = &'n str>, vector: &Vector, now: Monotonic) {
        let mut known = std::mem::take(&mut self.all);
        for name in names {
            let peer = known.iter().position(|it| it.progress.region == name).map(|at| known.swap_remove(at));
            self.all.push(peer.unwrap_or_else(|| Peer::new(name, vector, now)));
        }
        self.all.iter_mut().for_each(|peer| peer.note_written(vector.time_of(self.writer), now));
    }

    pub fn get(&mut self, name: &str) -> Result<&mut Peer, String> {
        let peer = self.all.iter_mut().find(|it| it.progress.region == name);
        peer.ok_or_else(|| format!("region {} has no peer named {}", self.region, name.escape_default()))
    }

    pub(super) fn new_link(&mut self) -> u64 {
        self.last_link += 1;
        self.last_link
    }

    /// Must be called when a link has ended.
    pub fn close(&mut self, link: u64) {
        self.end_merge(link);
        for peer in &mut self.all {
            peer.incoming.remove(&link);
            peer.outgoing.remove(&link);
        }
    }

    pub(super) fn end_merge(&mut self, link: u64) {
        if self.merging.take_if(|merging| *merging == link).is_some() {
            self.merge_bytes = 0;
        }
    }

    pub fn is_merging(&self) -> bool {
        self.merging.is_some()
    }

    /// Whether a merge is under way, or about to begin.
    pub fn needs_merge(&self) -> bool {
        self.all.iter().any(|peer| peer.state() == State::Merging)
    }

    /// The offset from which connected peers need the backlog.
    pub fn needed_offset(&self) -> u64 {
        self.all
            .iter()
            .flat_map(|peer| peer.outgoing.values())
            .map(|link| link.needed)
            .min()
            .unwrap_or(u64::MAX)
    }

    /// The number of regions that have acknowledged a vector.
    pub fn count_having(&self, vector: &Vector) -> usize {
        self.all.iter().filter(|peer| peer.has(vector)).count()
    }

    pub fn has_connected_peer_behind(&self, vector: &Vector) -> bool {
        self.all.iter().any(|peer| !peer.outgoing.is_empty() && !peer.has(vector))
    }

    /// Whether this server has all that a writer has written: it is that writer, or each peer has another writer and
    /// the same of this one.
    pub fn is_complete(&self, writer: u64, vector: &Vector) -> bool {
        let agrees = |link: &Outgoing| {
            link.writer != writer && link.acknowledged.time_of(writer) == vector.time_of(writer)
        };
        writer == self.writer
            || self.all.iter().all(|it| !it.outgoing.is_empty() && it.outgoing.values().all(agrees))
    }

    /// Whether an expired key may be deleted: no peer can have extended its TTL without this server's knowledge. Each has
    /// passed the expiry, or was sent nothing as late as the key's earliest cell.
    pub fn may_delete(&self, expiry_ms: i64, earliest_time: impl FnOnce() -> u64) -> bool {
        let behind = self.all.iter().map(|peer| &peer.progress).filter(|it| it.complete_ms <= expiry_ms);
        behind.map(|it| it.sent_time).max().is_none_or(|sent| sent < earliest_time())
            || injected!("region-expires-at-once")
    }

    pub(super) fn progress(&self, vector: &Vector, now: Now) -> Vec<Progress> {
        let own = Progress {
            region: self.region.clone(),
            complete_ms: now.wall.millis(),
            sent_time: vector.latest_time(),
        };
        let others = self.all.iter().filter(|_| !injected!("region-progress-not-relayed"));
        others.map(|peer| peer.progress.clone()).chain([own]).collect()
    }

    /// A region's own word replaces what was known, since its clock may have been set back.
    pub(super) fn on_heartbeat(&mut self, from: &str, heard: &[Progress], now: Monotonic) {
        for peer in &mut self.all {
            let Some(heard) = heard.iter().find(|it| it.region == peer.progress.region) else { continue };
            peer.note_sent(heard.sent_time);
            if heard.region == from {
                (peer.progress.complete_ms, peer.heartbeat_at) = (heard.complete_ms, now);
            } else if now - peer.heartbeat_at > 5 * HEARTBEAT {
                peer.progress.complete_ms = peer.progress.complete_ms.max(heard.complete_ms);
            }
        }
    }

    pub fn figures(&self, now: Now) -> Vec<PeerFigures> {
        self.all
            .iter()
            .map(|peer| peer.figures(now, self.pause_reason.unwrap_or("another link merges")))
            .collect()
    }
}
