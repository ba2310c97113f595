//! Holds the last entries of a stream back from XREAD, while a linked peer may still send one with a lower ID. A reader
//! goes on from the last ID that it has got, and would skip that one.

use std::time::Duration;

use seawall_base::time::Now;
use seawall_data::keyspace::Key;
use seawall_data::types::stream::StreamId;

use super::figures::Figures;
use super::pending::update_key;
use super::state::RegionState;
use crate::{Call, Engine};

/// A request that waits without BLOCK runs again after this time.
const RETRY: Duration = Duration::from_millis(2);

impl Call<'_> {
    /// The last ID that XREAD may return of a stream. `None` if no entry is held back.
    #[inline]
    pub fn last_settled_entry(&mut self, key: &Key<'_>) -> Option<StreamId> {
        Figures::of(self.engine).writer()?;
        self.hold_entries(*key)
    }

    #[inline(never)]
    fn hold_entries(&mut self, key: Key<'_>) -> Option<StreamId> {
        update_key(self.engine, self.db, &key);
        let state = self.engine.regions.as_deref()?;
        let (store, peers) = (state.store.as_ref()?, state.peers.as_ref()?);
        // A script or transaction cannot wait, and has to see its own writes.
        let is_settled = |dot| Some(dot) == state.batch.dot() || peers.is_settled(dot, self.now);
        let last = store.last_settled_entry((self.database(), self.db, &key), is_settled)?;
        let state = RegionState::of(self.engine);
        state.held_streams.insert((self.db, key.bytes.to_vec()));
        state.want_acks();
        Some(last)
    }

    /// Whether XREAD may be holding back this client's last write.
    pub fn has_unsettled_write(&self) -> bool {
        let last_dot = self.engine.sessions[self.client].last_dot;
        Figures::of(self.engine)
            .writer()
            .zip(last_dot)
            .is_some_and(|(peers, dot)| !peers.is_settled(dot, self.now))
    }

    /// Lets the request run again soon. False if it cannot wait.
    pub fn wait_for_settling(&mut self) -> bool {
        if self.may_block() {
            let flow = self.engine.hold_back(self.client, false, self.now.mono + RETRY, self.now);
            self.then(flow);
        }
        self.may_block()
    }
}

/// Lets blocked clients read the streams again whose entries were held back: if more is settled, or with `is_tick`, since a
/// peer may have fallen silent.
pub(super) fn retry_readers(engine: &mut Engine, is_tick: bool, now: Now) {
    let RegionState { store, peers, held_streams, .. } = RegionState::of(engine);
    let has_more =
        store.as_ref().zip(peers.as_mut()).is_some_and(|(store, peers)| peers.settle(&store.vector));
    if (has_more || is_tick) && !held_streams.is_empty() {
        for (db, name) in std::mem::take(held_streams) {
            engine.waiting.touch(db, &name);
        }
        engine.serve_waiting(now);
    }
}
