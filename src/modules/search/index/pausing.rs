//! Keeps a backfill within `maxmemory`.

use seawall_base::sometimes;
use seawall_engine::state::{Data, Room};
use seawall_search_query::error::{Error, shown};
use seawall_search_query::work::Work;
use tracing::warn;

use super::backfill::{Backfill, Needs};
use super::parts::Index;

const ADVICE: &str = "Raise 'maxmemory' or delete data, and it goes on by itself.";
/// Before a backfill pauses it compacts its segments, if that may free this part of `maxmemory`.
const COMPACTED_DIVISOR: usize = 32;

impl Index {
    pub fn is_paused(&self) -> bool {
        self.backfill.as_ref().is_some_and(Backfill::is_paused)
    }

    /// Whether its backfill has paused at `maxmemory`.
    pub fn lacks_memory(&self) -> bool {
        self.backfill.as_ref().is_some_and(Backfill::lacks_memory)
    }

    /// Fails if a query lacks documents, and no wait would bring them.
    pub(super) fn check_documents(&self, needs: Needs<'_>) -> Result<(), Error> {
        if self.backfill.as_ref().is_some_and(|it| it.lacks_memory() && it.lacks_documents_for(needs)) {
            return Err(format!(
                "OOM The index is incomplete: its backfill has paused at 'maxmemory'. {ADVICE}"
            )
            .into());
        }
        Ok(())
    }

    /// Pauses the backfill, or lets it go on.
    pub fn follow_room(&mut self, room: Room) {
        self.backfill.iter_mut().for_each(|backfill| backfill.follow(room));
        if self.lacks_memory() && !std::mem::replace(&mut self.has_logged_pause, true) {
            sometimes!("search: backfill pauses at maxmemory");
            warn!(
                "The backfill of the index '{}' has paused at maxmemory. {ADVICE}",
                shown(self.handle().name())
            );
        }
    }

    /// Call it before a slice of a backfill. Segments that wait for merges take more memory than they will, so near the
    /// limit those go first. False if the slice has gone to them.
    pub(super) fn make_room(&mut self, data: Data<'_>, work: &mut Work) -> bool {
        if data.room() == Room::Full && self.may_avoid_pause(data) {
            self.store.compact();
        }
        if data.room() != Room::Free && self.backfill.is_some() && self.store.has_work() {
            self.store.step(work);
            work.spend(work.left_units());
            return false;
        }
        self.follow_room(data.room());
        true
    }

    fn may_avoid_pause(&self, data: Data<'_>) -> bool {
        self.backfill.as_ref().is_some_and(|it| !it.lacks_memory() && !it.is_awaited_whole())
            && !self.store.has_work()
            && self.store.surplus_bytes() > data.config().maxmemory_bytes as usize / COMPACTED_DIVISOR
    }
}
