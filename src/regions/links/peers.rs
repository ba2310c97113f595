//! What a primary knows of the other regions. It lasts as long as its writer.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::injected;
use seawall_base::time::{Monotonic, Now};
use seawall_data::keyspace::Keyspace;

use super::membership::Membership;
use super::message::Progress;
use super::notice::Report;
use super::peer::{Peer, PeerFigures, State};
use super::relay::Writers;
use crate::format::codec::Dot;
use crate::store::Store;
use crate::vector::Vector;

/// How often each end of a link sends something.
pub(super) const HEARTBEAT: Duration = Duration::from_millis(100);
/// A peer that has been silent for this long counts as cut off.
const SILENCE_MAX: Duration = Duration::from_secs(2);
/// A peer that answers and applies nothing holds a batch back for at most this many microseconds.
const AGE_MAX_US: u64 = 10_000_000;
/// A report is passed on this often at most. That ends those of a server that is gone, which would go round for ever.
const HOPS_MAX: u8 = 4;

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

/// What is known of one server of another region: its writer, and what it has acknowledged.
struct Witness<'a> {
    writer: u64,
    vector: &'a Vector,
    hops: u8,
}

#[derive(Default)]
pub struct Peers {
    pub region: String,
    pub writer: u64,
    /// The memory of the hashes that a merge has received.
    pub merge_bytes: usize,
    /// Why nothing may be applied now.
    pub pause_reason: Option<&'static str>,
    /// The listed peers, and then the other members.
    pub(super) all: Vec<Peer>,
    pub(super) membership: Membership,
    /// For each link on which this server reads: what its sender has heard of other servers, by their writers.
    pub(super) reports: BTreeMap<u64, BTreeMap<u64, Report>>,
    /// Rises whenever somebody begins to wait for acknowledgements.
    pub(super) wanted_acks: u64,
    /// The link that merges. No other may change the vector meanwhile.
    pub(super) merging: Option<u64>,
    last_link: u64,
}

impl Peers {
    pub fn new(region: &str, writer: u64) -> Peers {
        Peers { region: region.to_owned(), writer, ..Peers::default() }
    }

    /// Makes the list that of the configuration and of the members.
    pub fn on_tick<'n>(&mut self, names: impl Iterator<Item = &'n str>, vector: &Vector, now: Monotonic) {
        let mut known = std::mem::take(&mut self.all);
        for name in names {
            let peer = known.iter().position(|it| it.name() == name).map(|at| known.remove(at));
            self.all.push(peer.unwrap_or_else(|| Peer::new(name, vector, now)));
        }
        self.all.iter_mut().for_each(|peer| peer.is_listed = true);
        known.iter_mut().for_each(|peer| (peer.is_listed, peer.has_linked) = (false, false));
        self.all.append(&mut known);
        self.follow_members(vector, now);
        self.all.iter_mut().for_each(|peer| peer.note_written(vector.time_of(self.writer), now));
    }

    /// Must be called before what a peer says is believed. It may have admitted a member, which has to be waited for too.
    pub(super) fn follow_members(&mut self, vector: &Vector, now: Monotonic) {
        self.all.retain(|peer| peer.is_listed || vector.is_member(peer.name()));
        for name in vector.members().filter(|name| *name != self.region) {
            if self.all.iter().all(|peer| peer.name() != name)
                && !injected!("region-ignores-unlisted-members")
            {
                self.all.push(Peer::new(name, vector, now));
            }
        }
        for peer in &mut self.all {
            peer.is_removed = vector.is_removed(peer.name());
            // A link from before a removal must not make it a member again.
            peer.has_linked &= !vector.is_member(peer.name());
        }
        self.check_invariants(vector);
    }

    /// The regions that have to be waited for: the members, and the listed peers that have not become members yet.
    pub(super) fn counted(&self) -> impl Iterator<Item = &Peer> {
        self.all.iter().filter(|peer| !peer.is_removed)
    }

    /// Those of them that this server dials.
    pub(super) fn listed(&self) -> impl Iterator<Item = &Peer> {
        self.counted().filter(|peer| peer.is_listed)
    }

    /// The number of regions that have to be waited for, and how many of them have a name before this region's.
    #[doc(hidden)]
    pub fn count_and_rank(&self) -> (usize, usize) {
        (self.counted().count(), self.counted().filter(|peer| *peer.name() < *self.region).count())
    }

    /// How many links a peer has begun with this server.
    #[doc(hidden)]
    pub fn calls_of(&self, name: &str) -> u64 {
        self.all.iter().find(|it| it.name() == name).map_or(0, |peer| peer.calls)
    }

    /// A listed peer.
    pub fn get(&mut self, name: &str) -> Result<&mut Peer, String> {
        let peer = self.all.iter_mut().find(|it| it.is_listed && it.name() == name);
        peer.ok_or_else(|| format!("region {} has no peer named {}", self.region, name.escape_default()))
    }

    pub(super) fn new_link(&mut self) -> u64 {
        self.last_link += 1;
        self.last_link
    }

    /// Must be called when a link has ended.
    pub fn close(&mut self, link: u64) {
        self.end_merge(link);
        self.reports.remove(&link);
        for peer in &mut self.all {
            peer.incoming.remove(&link);
            peer.heartbeats_ms.remove(&link);
            peer.rivals_ms.remove(&link);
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

    /// Whether any peer reads from this server.
    #[doc(hidden)]
    #[inline]
    pub fn has_readers(&self) -> bool {
        self.all.iter().any(|peer| !peer.outgoing.is_empty())
    }

    /// Has the peers asked for their acknowledgements, which otherwise come only with each heartbeat.
    #[doc(hidden)]
    pub fn want_acks(&mut self) {
        self.wanted_acks += 1;
    }

    /// The servers of a region that read from this one, and those that others have reported.
    fn witnesses<'a>(&'a self, peer: &'a Peer) -> impl Iterator<Item = Witness<'a>> {
        let direct =
            peer.readers().map(|link| Witness { writer: link.writer, vector: &link.acknowledged, hops: 0 });
        let reported = self.reports.values().flat_map(BTreeMap::values).filter(|it| it.region == peer.name());
        direct.chain(reported.map(|it| Witness { writer: it.writer, vector: &it.vector, hops: it.hops }))
    }

    /// The number of regions that have acknowledged a vector.
    pub fn count_having(&self, vector: &Vector) -> usize {
        self.counted().filter(|peer| self.witnesses(peer).any(|it| it.vector.covers_all(vector))).count()
    }

    pub fn has_connected_peer_behind(&self, vector: &Vector) -> bool {
        let is_behind =
            |peer: &Peer| peer.outgoing.values().all(|link| !link.acknowledged.covers_all(vector));
        self.counted().any(|peer| !peer.outgoing.is_empty() && is_behind(peer))
    }

    /// Whether this server has all that a writer has written: it is that writer, or each other region has another writer
    /// and the same of this one. A removed region may be admitted again, with writes that nobody else has.
    pub fn is_complete(&self, writer: u64, vector: &Vector) -> bool {
        let agrees =
            |it: Witness<'_>| it.writer != writer && it.vector.time_of(writer) == vector.time_of(writer);
        writer == self.writer
            || !vector.is_removed(vector.region_of(writer))
                && self
                    .counted()
                    .all(|it| self.witnesses(it).next().is_some() && self.witnesses(it).all(agrees))
    }

    /// The writers that a link need not bring, since this server is linked with them both ways.
    pub(super) fn direct_writers(&self, except: u64) -> Writers {
        let mut writers = Writers::new();
        for peer in &self.all {
            let all =
                peer.incoming.values().filter_map(|link| link.direct).filter(|writer| *writer != except);
            writers.extend(all.filter(|writer| peer.readers().any(|link| link.writer == *writer)));
        }
        writers
    }

    /// The reports for a reader of this region, which hears the writers `direct` itself. `told` has the vectors that it
    /// was last sent, and only their changes are reported.
    pub(super) fn reports_for(
        &self,
        region: &str,
        direct: &[u64],
        told: &mut BTreeMap<u64, Vector>,
    ) -> Vec<Report> {
        let mut all = Vec::new();
        for peer in self.counted().filter(|peer| peer.name() != region) {
            let witnesses =
                self.witnesses(peer).filter(|it| it.hops < HOPS_MAX && !direct.contains(&it.writer));
            all.extend(witnesses.map(|witness| (peer.name(), witness)));
        }
        all.sort_by_key(|(_, it)| (it.writer, it.hops));
        all.dedup_by_key(|(_, it)| it.writer);
        told.retain(|writer, _| all.iter().any(|(_, it)| it.writer == *writer));
        let report = |(region, Witness { writer, vector, hops }): (&str, Witness<'_>)| {
            let before = told.entry(writer).or_default();
            let changes = vector.beyond(before);
            before.join(&changes);
            Report { region: region.to_owned(), writer, hops: hops + 1, vector: changes }
        };
        all.into_iter().map(report).collect()
    }

    /// Replaces what the sender of a link has reported.
    pub(super) fn on_reports(&mut self, link: u64, reports: Vec<Report>) {
        let mut before = self.reports.remove(&link).unwrap_or_default();
        for mut report in reports {
            before.remove(&report.writer).into_iter().for_each(|it| report.vector.join(&it.vector));
            let peer = self.all.iter_mut().find(|it| it.name() == report.region && it.outgoing.is_empty());
            peer.into_iter().for_each(|it| it.note_confirmed(report.vector.time_of(self.writer)));
            self.reports.entry(link).or_default().insert(report.writer, report);
        }
    }

    /// Whether an expired key may be deleted: no peer can have extended its TTL without this server's knowledge. Each has
    /// passed the expiry, or was sent nothing as late as the key's earliest cell.
    pub fn may_delete(&self, expiry_ms: i64, earliest_time: impl FnOnce() -> u64) -> bool {
        let behind = || self.counted().filter(|it| it.heard_until_ms() <= expiry_ms);
        // A peer that only acknowledges does not say what it has passed on, so what it was sent counts for all.
        behind().all(|it| it.extensions_complete_ms > expiry_ms)
            || behind().map(|it| it.progress.sent_time).max() < Some(earliest_time())
            || injected!("region-expires-at-once")
    }

    /// The time before which no peer can have extended a TTL without this server's knowledge.
    pub fn heard_until_ms(&self) -> i64 {
        self.counted().map(Peer::heard_until_ms).min().unwrap_or(i64::MAX)
    }

    /// The heartbeat for a link. After a failover, the reader may be one of two primaries that do not know of each other.
    /// An entry without a name says how far the other has come, since that may have extended a TTL.
    pub(super) fn progress(&self, link: u64, vector: &Vector, now: Now) -> Vec<Progress> {
        let rivals = self.all.iter().find_map(|peer| peer.heard_of_rivals_ms(link));
        let rivals = rivals.map(|complete_ms| Progress { region: String::new(), complete_ms, sent_time: 0 });
        let own = Progress {
            region: self.region.clone(),
            complete_ms: now.wall.millis(),
            sent_time: vector.latest_time(),
        };
        let others = self.counted().filter(|_| !injected!("region-progress-not-relayed"));
        others.map(|peer| peer.progress.clone()).chain([own]).chain(rivals).collect()
    }

    /// A region's own word replaces what was known, since its clock may have been set back.
    pub(super) fn on_heartbeat(&mut self, from: &str, link: u64, heard: &[Progress], now: Now) {
        let (now_ms, now) = (now.wall.millis(), now.mono);
        let rivals_ms = heard.iter().find(|it| it.region.is_empty()).map(|it| it.complete_ms);
        for peer in &mut self.all {
            let Some(heard) = heard.iter().find(|it| it.region == peer.progress.region) else { continue };
            peer.note_sent(heard.sent_time);
            if heard.region == from {
                (peer.progress.complete_ms, peer.heartbeat_at) = (heard.complete_ms, now);
                (peer.extensions_complete_ms, peer.progress_at_ms) = (0, now_ms);
                peer.heartbeats_ms.insert(link, heard.complete_ms);
                peer.rivals_ms.remove(&link);
                peer.rivals_ms.extend(rivals_ms.map(|at_ms| (link, at_ms)));
            } else if now - peer.heartbeat_at > 5 * HEARTBEAT && heard.complete_ms > peer.progress.complete_ms
            {
                (peer.progress.complete_ms, peer.progress_at_ms) = (heard.complete_ms, now_ms);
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

impl Peer {
    fn is_linked(&self, now: Now) -> bool {
        self.state() == State::Streaming
            && self.readers().next().is_some()
            && now.mono < self.heartbeat_at.min(self.ack_at) + SILENCE_MAX
    }
}

/// What is settled (`settling.rs`).
impl Peers {
    /// Must be called when batches or acknowledgements have arrived. True if more is settled.
    pub fn settle(&mut self, own: &Vector) -> bool {
        let links = self.all.iter_mut().flat_map(|peer| peer.outgoing.values_mut());
        links.fold(false, |has_more, link| link.settling.advance(own) | has_more)
    }

    /// Whether a batch is settled with all linked peers.
    pub fn is_settled(&self, dot: Dot, now: Now) -> bool {
        let has_it = |peer: &Peer| peer.readers().any(|link| link.settling.covers(dot));
        dot.time.saturating_add(AGE_MAX_US) < now.wall.0.max(0) as u64
            || self.counted().filter(|peer| peer.is_linked(now)).all(has_it)
    }
}
