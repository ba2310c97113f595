//! What INFO, the health checks, a group's samples and the simulator see of a region. Nothing here changes it.

use seawall_base::time::Now;
use seawall_config::Config;
use seawall_data::keyspace::Keyspace;
use seawall_ha::group::SampledKey;
use seawall_regions::Dot;
use seawall_regions::links::{PeerFigures, Peers};
use seawall_regions::store::Store;

use super::state::RegionState;
use crate::Engine;

/// Reads a region's state. On a plain server, all figures are empty or zero.
#[derive(Clone, Copy)]
pub struct Figures<'a> {
    state: Option<&'a RegionState>,
    keyspace: &'a Keyspace,
}

impl<'a> Figures<'a> {
    /// The figures of an engine.
    #[inline(always)]
    pub fn of(engine: &'a Engine) -> Figures<'a> {
        Figures { state: engine.regions.as_deref(), keyspace: &engine.keyspace }
    }

    /// The metadata, unless the keys are those of a plain server.
    #[inline(always)]
    pub(crate) fn store(self) -> Option<&'a Store> {
        self.state?.store.as_ref()
    }

    /// This server's writer and what it knows of its peers, if the server is a primary.
    #[inline(always)]
    pub(super) fn writer(self) -> Option<&'a Peers> {
        self.state?.peers.as_ref()
    }

    /// The text that the file `region.state` should have now, or with `has_saved` after the last snapshot. `None` if it has
    /// to stay as it is.
    pub fn due_state(self, config: &Config, has_saved: bool) -> Option<String> {
        self.state?.due_text(config, has_saved)
    }

    /// The state of the link from each other region. Empty unless this server is a primary.
    pub fn peers(self, now: Now) -> Vec<PeerFigures> {
        self.writer().map(|peers| peers.figures(now)).unwrap_or_default()
    }

    /// Whether this server gets the writes of a peer as they happen, and needs no merge for them.
    pub fn is_streaming(self, peer: &str) -> bool {
        let Some(state) = self.state else { return false };
        self.peers(state.now).iter().any(|it| it.name == peer && it.state == "streaming")
    }

    /// The version vector: the dot of the last batch that this server has of each writer. `None` on a plain server.
    pub fn vector(self) -> Option<Vec<Dot>> {
        Some(self.store()?.vector.real_writers().iter().map(|writer| writer.last).collect())
    }

    /// The latest format that all servers of the deployment know. It is 1 on a plain server.
    #[inline]
    pub fn format(self) -> u8 {
        self.store().map_or(1, |store| store.vector.format())
    }

    /// Whether subscribers have been told already that a key with this expiry has expired.
    #[inline]
    pub(crate) fn has_announced(self, db: usize, expiry_ms: Option<i64>) -> bool {
        let hidden = self.state.and_then(|state| state.counts.hidden_keys.get(&db));
        hidden.zip(expiry_ms).is_some_and(|(hidden, at_ms)| hidden.has_announced(at_ms))
    }

    /// Whether the removal of values that have lost a conflict may free memory (`losers.rs`).
    pub(crate) fn may_have_losers(self) -> bool {
        self.state.is_some_and(|it| it.peers.is_some() && it.conflicted.len() > 0)
    }

    /// Whether a peer reads from this server.
    #[inline]
    pub(super) fn has_readers(self) -> bool {
        self.writer().is_some_and(Peers::has_readers)
    }

    /// How many links a peer has begun with this server.
    pub fn calls_of(self, peer: &str) -> u64 {
        self.writer().map_or(0, |peers| peers.calls_of(peer))
    }

    /// The ID of the deployment, once a region has created it.
    pub fn deployment(self) -> Option<u64> {
        self.store()?.vector.deployment()
    }

    /// The names of the deployment's members.
    pub fn members(self) -> Vec<String> {
        self.store().into_iter().flat_map(|store| store.vector.members()).map(str::to_owned).collect()
    }

    /// Whether this primary has started, and does not serve yet because it may lack writes of its peers.
    #[inline(always)]
    pub fn is_catching_up(self) -> bool {
        self.state.is_some_and(RegionState::is_catching_up)
    }

    /// Why this server is no part of its deployment, although its configuration says so.
    pub fn problem(self) -> Option<&'a str> {
        let is_excluded = self.writer().is_some_and(Peers::is_excluded);
        let excluded = is_excluded
            .then_some("A peer refuses this region as no part of its deployment. See its last_error.");
        excluded.or(self.state?.refused_adoption.as_ref().map(|(why, _)| &**why))
    }

    /// Why clients should not be sent to this region now.
    pub(crate) fn unreadiness(self) -> Option<&'a str> {
        if let Some(problem) = self.writer().and(self.problem()) {
            Some(problem)
        } else if self.is_catching_up() {
            Some("This region is catching up with its peers.")
        } else {
            self.awaits_first_keys().then_some("This region is empty, and merges the keys of a peer.")
        }
    }

    /// Whether a merge or an adoption has not reached all keys yet. The keyspace is then not yet what clients see.
    #[inline(always)]
    pub fn has_pending_keys(self) -> bool {
        self.store().is_some_and(Store::has_pending_keys)
    }

    /// The number of keys that a merge or an adoption has yet to reach. `None` on a plain server.
    pub(crate) fn keys_to_merge(self) -> Option<usize> {
        let store = self.store()?;
        // Keys that a merge has only staged are no work yet.
        Some(if store.has_pending_keys() { store.pending_keys(self.keyspace) } else { 0 })
    }

    /// A hash of all metadata. It is equal on servers that have the same cells.
    pub fn fingerprint(self) -> u64 {
        self.store().map_or(0, |store| store.fingerprint(self.keyspace))
    }

    /// The number of deleted counters and of TTLs without a key, which have not been collected yet.
    pub fn tombstones(self) -> usize {
        self.store().map_or(0, Store::tombstones)
    }

    /// The number of merges that this server has committed since its start.
    pub fn merges(self) -> u64 {
        self.state.map_or(0, |state| state.counts.merges)
    }

    /// Whether this server has no keys, and a peer is about to bring some, although the wait after its start is over.
    fn awaits_first_keys(self) -> bool {
        self.writer().is_some_and(Peers::needs_merge) && self.keyspace.is_empty()
    }

    /// Whether a connected peer lacks some of this server's writes. A shutdown waits for such a peer.
    pub(crate) fn has_connected_peer_behind(self) -> bool {
        let (Some(peers), Some(store)) = (self.writer(), self.store()) else { return false };
        peers.has_connected_peer_behind(&store.vector)
    }

    /// What the members of a group compare beside values: the vector, the number of tombstones, and the cells of the
    /// sampled keys. Large keys are left out, since hashing their cells would stall the server.
    pub(crate) fn sample_checksum(self, sampled: &[SampledKey]) -> u64 {
        let (Some(store), keyspace) = (self.store(), self.keyspace) else { return 0 };
        let small = sampled.iter().filter(|it| !it.is_large && it.db < keyspace.databases.len() as u64);
        let cells =
            small.map(|it| store.fingerprint_of(keyspace, it.db as usize, &keyspace.hasher().key(&it.name)));
        cells.fold(store.vector.digest() ^ store.tombstones() as u64, u64::wrapping_add)
    }
}
