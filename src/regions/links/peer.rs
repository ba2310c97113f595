//! What a primary knows of one other region: a member, or a peer that its configuration lists.

use std::collections::{BTreeMap, VecDeque};

use seawall_base::injected;
use seawall_base::time::{Monotonic, Now};

use super::message::Progress;
use super::notice::Standing;
use super::settling::Settling;
use crate::vector::Vector;

/// The limit on the ticks that are kept for `unconfirmed_ms`.
const UNCONFIRMED_MAX: usize = 1024;
/// A region has at most this many addresses, and so this many primaries at once.
const DIALLED_MAX: usize = 16;

/// A later one is shown if a peer has several links.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum State {
    Connecting,
    Refused,
    Paused,
    Merging,
    Streaming,
}

/// A link on which this server reads from a peer.
#[derive(Clone, Copy)]
pub(super) struct Incoming {
    pub state: State,
    /// The sender's writer, while its batches arrive as they are made.
    pub direct: Option<u64>,
    /// It has not yet brought the writes from before its beginning.
    pub is_behind: bool,
}

/// A link on which a peer reads from this server.
pub(super) struct Outgoing {
    pub writer: u64,
    pub acknowledged: Vector,
    /// The offset from which it needs the backlog.
    pub needed: u64,
    pub settling: Settling,
}

pub struct Peer {
    pub(super) progress: Progress,
    /// When that was heard, by this server's clock. A peer whose clock is ahead passes an expiry early, and may give the key
    /// to a third region afterwards. So its word counts only for the expiries before this time.
    pub(super) progress_at_ms: i64,
    /// By its clock, it has extended no TTL until then that this server does not know of. This holds also if its other
    /// writes do not arrive.
    pub(super) extensions_complete_ms: i64,
    pub(super) is_listed: bool,
    pub(super) is_removed: bool,
    /// Whether it has to be made a member, if it is none.
    pub(super) has_linked: bool,
    /// It has refused this region as one that does not belong to its deployment.
    pub(super) excludes_us: bool,
    /// What it has last said of itself on a link that this server has dialled.
    pub(super) standing: Option<Standing>,
    /// `Some` once this server has had all its writes up to a recent moment. True if it was serving then.
    pub(super) caught_up: Option<bool>,
    /// The number of links that it has begun. A new one says that a dial may succeed now.
    pub(super) calls: u64,
    /// The writers that were found at its addresses. Any other server that names this region may be a mere copy of it.
    dialled: VecDeque<u64>,
    pub(super) clock_offset_ms: i64,
    /// Half of the round trip of the last handshake.
    pub(super) delay_ms: i64,
    pub(super) heartbeat_at: Monotonic,
    pub(super) ack_at: Monotonic,
    /// Both by the numbers of the links.
    pub(super) incoming: BTreeMap<u64, Incoming>,
    pub(super) outgoing: BTreeMap<u64, Outgoing>,
    /// The sender's clock in the last heartbeat on each incoming link.
    pub(super) heartbeats_ms: BTreeMap<u64, i64>,
    /// For each incoming link whose sender also reads from another primary of this region: the time up to which it has that
    /// primary's writes.
    pub(super) rivals_ms: BTreeMap<u64, i64>,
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
    pub(super) fn new(region: &str, vector: &Vector, now: Monotonic) -> Peer {
        Peer {
            progress: Progress { region: region.to_owned(), complete_ms: 0, sent_time: vector.latest_time() },
            progress_at_ms: 0,
            extensions_complete_ms: 0,
            is_listed: false,
            is_removed: false,
            has_linked: false,
            excludes_us: false,
            standing: None,
            caught_up: None,
            calls: 0,
            dialled: VecDeque::new(),
            clock_offset_ms: 0,
            delay_ms: 0,
            heartbeat_at: now,
            ack_at: now,
            incoming: BTreeMap::new(),
            heartbeats_ms: BTreeMap::new(),
            rivals_ms: BTreeMap::new(),
            outgoing: BTreeMap::new(),
            errors: BTreeMap::new(),
            confirmed_time: 0,
            unconfirmed: VecDeque::new(),
        }
    }

    pub(super) fn name(&self) -> &str {
        &self.progress.region
    }

    /// It has refused REGION SYNC, because this region was removed.
    #[doc(hidden)]
    pub fn note_exclusion(&mut self) {
        self.excludes_us = true;
    }

    pub(super) fn state(&self) -> State {
        let is_refused = self.errors.values().any(|(is_refused, _)| *is_refused);
        let without_link = if is_refused { State::Refused } else { State::Connecting };
        self.incoming.values().map(|link| link.state).max().unwrap_or(without_link)
    }

    /// The time up to which this server has all its writes. After a failover it can have two primaries, and the
    /// former one knows nothing of its successor's writes. So with several links, the one that is furthest behind counts.
    pub(super) fn heard_until_ms(&self) -> i64 {
        let links = self.incoming.keys().filter(|_| self.incoming.len() > 1);
        let heard = links.map(|link| self.heartbeats_ms.get(link).copied().unwrap_or(0));
        let heard = heard.chain(self.rivals_ms.values().copied());
        heard.fold(self.progress.complete_ms.min(self.progress_at_ms), i64::min)
    }

    /// The time up to which this server has the writes of the region's primaries other than the reader of a link. `None` if
    /// it reads from no other.
    pub(super) fn heard_of_rivals_ms(&self, reader_link: u64) -> Option<i64> {
        let writer = self.outgoing.get(&reader_link)?.writer;
        let rivals = self.incoming.iter().filter(|(_, link)| link.direct.is_some_and(|it| it != writer));
        rivals.map(|(link, _)| self.heartbeats_ms.get(link).copied().unwrap_or(0)).min()
    }

    pub(super) fn note_dialled(&mut self, writer: u64) {
        self.dialled.retain(|it| *it != writer);
        self.dialled.push_front(writer);
        self.dialled.truncate(DIALLED_MAX);
    }

    pub(super) fn was_dialled(&self, writer: u64) -> bool {
        self.dialled.contains(&writer) || injected!("region-counts-undialled")
    }

    /// The links on which its own servers read.
    pub(super) fn readers(&self) -> impl Iterator<Item = &Outgoing> {
        self.outgoing.values().filter(|link| self.was_dialled(link.writer))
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

    pub(super) fn note_written(&mut self, time: u64, now: Monotonic) {
        let known = self.unconfirmed.back().map_or(self.confirmed_time, |(time, _)| *time);
        let is_full = self.unconfirmed.len() >= UNCONFIRMED_MAX;
        match self.unconfirmed.back_mut() {
            _ if time <= known => {}
            Some(last) if is_full => last.0 = time,
            _ => self.unconfirmed.push_back((time, now)),
        }
    }

    pub(super) fn lag_ms(&self, now: Now) -> u64 {
        match self.progress.complete_ms {
            0 => (now.mono - self.heartbeat_at).as_millis() as u64,
            at_ms => {
                now.wall.millis().saturating_add(self.clock_offset_ms).saturating_sub(at_ms).max(0) as u64
            }
        }
    }

    fn state_word(&self) -> &'static str {
        match (self.is_removed, self.is_listed) {
            (true, _) => "removed",
            (_, false) => "unlinked",
            _ => ["connecting", "refused", "paused", "merging", "streaming"][self.state() as usize],
        }
    }

    pub(super) fn figures(&self, now: Now, pause_reason: &str) -> PeerFigures {
        let error =
            self.errors.values().max().filter(|(is_refused, _)| *is_refused || self.incoming.is_empty());
        let error =
            if self.state() == State::Paused { Some(pause_reason) } else { error.map(|(_, text)| &**text) };
        PeerFigures {
            name: self.progress.region.clone(),
            state: self.state_word(),
            lag_ms: self.lag_ms(now),
            unconfirmed_ms: self.unconfirmed.front().map_or(0, |(_, at)| (now.mono - *at).as_millis() as u64),
            clock_offset_ms: self.clock_offset_ms,
            last_error: error
                .map(|text| text.replace(|it: char| it.is_control() || ",=".contains(it), " "))
                .unwrap_or_default(),
        }
    }
}
