//! What INFO, the health checks, a group's samples and the simulator see of a region.

use seawall_base::time::Now;
use seawall_ha::group::SampledKey;
use seawall_regions::Dot;
use seawall_regions::links::PeerFigures;
use seawall_regions::store::Store;

use super::state::{self, store};
use crate::Engine;

/// Empty unless this server is a primary.
pub fn peers(engine: &Engine, now: Now) -> Vec<PeerFigures> {
    state::peers(engine).map(|peers| peers.figures(now)).unwrap_or_default()
}

pub fn is_streaming(engine: &Engine, peer: &str) -> bool {
    let now = engine.regions.as_ref().map(|regions| regions.now).unwrap_or_default();
    peers(engine, now).iter().any(|it| it.name == peer && it.state == "streaming")
}

pub fn vector(engine: &Engine) -> Option<Vec<Dot>> {
    store(engine).map(|store| store.vector.dots().collect())
}

/// Whether the keyspace is not yet what clients see.
pub fn has_pending_keys(engine: &Engine) -> bool {
    store(engine).is_some_and(Store::has_pending_keys)
}

/// Equal on servers that have the same cells.
pub fn fingerprint(engine: &Engine) -> u64 {
    store(engine).map_or(0, |store| store.fingerprint(&engine.keyspace))
}

pub fn tombstones(engine: &Engine) -> usize {
    store(engine).map_or(0, Store::tombstones)
}

pub fn merges(engine: &Engine) -> u64 {
    engine.regions.as_ref().map_or(0, |regions| regions.counts.merges)
}

/// Whether this server has no keys, and a peer is about to bring some.
pub(crate) fn awaits_first_keys(engine: &Engine) -> bool {
    state::peers(engine).is_some_and(|peers| peers.needs_merge()) && engine.keyspace.is_empty()
}

pub(crate) fn has_connected_peer_behind(engine: &Engine) -> bool {
    state::peers(engine)
        .zip(store(engine))
        .is_some_and(|(peers, store)| peers.has_connected_peer_behind(&store.vector))
}

/// What the members of a group compare beside values: the vector, and the cells of the sampled keys.
pub(crate) fn sample_checksum(engine: &Engine, keys: &[SampledKey]) -> u64 {
    let (Some(store), keyspace) = (store(engine), &engine.keyspace) else { return 0 };
    let small = keys.iter().filter(|it| !it.is_large && it.db < keyspace.databases.len() as u64);
    let cells =
        small.map(|it| store.fingerprint_of(keyspace, it.db as usize, &keyspace.hasher().key(&it.name)));
    cells.fold(store.vector.digest() ^ store.tombstones() as u64, u64::wrapping_add)
}
