//! An index is larger while it is built than afterwards. No key is evicted for that *surplus*.
//!
//! A build begins with a backfill or a load, and ends when no merge and no change of a graph is left. From then on all
//! memory of the index counts for `maxmemory`. So a build that ends near the limit first compacts its segments.

use seawall_engine::state::{Data, Room};
use seawall_search_vectors::VectorIndex;

use super::backfill::Backfill;
use super::parts::Index;

#[derive(Default, Debug)]
pub struct Build {
    /// As of the last slice, since the status of an index must take constant time.
    pub surplus_bytes: usize,
    has_compacted: bool,
}

impl Index {
    pub(super) fn begin_backfill(&mut self, backfill: Backfill) {
        self.backfill = Some(backfill);
        self.build.get_or_insert_default().has_compacted = false;
    }

    /// The replay of an AOF fills an index without a backfill, and leaves the same surplus.
    pub fn on_loaded(&mut self, data: Data<'_>) {
        self.build = Some(Build::default());
        self.measure_surplus(data);
    }

    /// Call it after each slice of a build.
    pub(super) fn measure_surplus(&mut self, data: Data<'_>) {
        let lacks_memory = self.lacks_memory();
        let Some(build) = &mut self.build else { return };
        self.store.fit_merges_into(data.config().maxmemory_bytes as usize);
        let bytes =
            self.store.surplus_bytes() + self.vectors.values().map(VectorIndex::surplus_bytes).sum::<usize>();
        // A pause may last for ever, so what writers add meanwhile has to count.
        build.surplus_bytes = if lacks_memory { bytes.min(build.surplus_bytes) } else { bytes };
    }

    pub(super) fn may_end_build(&self) -> bool {
        self.build.is_some() && self.backfill.is_none() && !self.store.has_work() && !self.needs_mark()
    }

    /// Call it at the start of a slice, while `room` is still true.
    pub(super) fn end_build_if_done(&mut self, room: Room) {
        if !self.may_end_build() {
            return;
        }
        self.build.take_if(|build| room == Room::Free || build.has_compacted);
        if let Some(build) = &mut self.build {
            build.has_compacted = true;
            self.store.compact();
        }
    }
}
