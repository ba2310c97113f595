//! What INFO, the health checks, a group's samples and the simulator see of a region. Nothing here changes it.

use seawall_base::time::Now;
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
        Some(self.store()?.vector.dots().collect())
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

    /// Whether this server has no keys, and a peer is about to bring some. It is then not ready for clients.
    pub(crate) fn awaits_first_keys(self) -> bool {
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
