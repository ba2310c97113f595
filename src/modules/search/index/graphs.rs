//! When the graphs of an index change.
//!
//! A graph changes only at a *mark* in the replication stream, and only while its field has all vectors of the keyspace.
//! So it is the same on all nodes.

use seawall_base::tuned;
use seawall_search_query::schema::FieldId;
use seawall_search_query::work::Work;
use seawall_search_vectors::VectorIndex;

use super::parts::Index;

/// With fewer vectors there is no graph, and answers are exact.
const GRAPH_VECTORS_MIN: usize = 256;
/// Beyond this, writers settle as many differences as they add.
const DIFFERENCES_MAX: usize = 4096;

/// Says to settle the first differences between a field's vectors and its graph.
#[derive(Clone, Copy, Debug)]
pub struct Mark {
    pub field: FieldId,
    pub count: usize,
}

fn needs_mark(vectors: &VectorIndex) -> bool {
    vectors.differences()
        >= if vectors.graph_fingerprint() == 0 { tuned!(GRAPH_VECTORS_MIN, 1..=8) } else { 1 }
}

impl Index {
    pub fn differences(&self) -> usize {
        self.vectors.values().map(VectorIndex::differences).sum()
    }

    /// None can be made while the backfill has paused.
    pub fn needs_mark(&self) -> bool {
        !self.is_paused() && self.vectors.values().any(needs_mark)
    }

    /// Notes what a writer has added since there were `before` differences.
    pub fn charge_writer(&mut self, before: usize) {
        self.owed_differences +=
            self.differences().saturating_sub(before.max(tuned!(DIFFERENCES_MAX, 8..=16)));
    }

    /// Writers do not wait for a mark that cannot be made now.
    pub fn release_writers(&mut self) {
        self.owed_differences = 0;
    }

    /// Settles a slice of the field with the most differences, and returns the mark for that.
    pub fn settle(&mut self, work: &mut Work) -> Option<Mark> {
        let is_current = self.is_current();
        let due = self.vectors.iter_mut().filter(|it| is_current && needs_mark(it.1));
        let ((&field, vectors), mut count) = (due.max_by_key(|it| it.1.differences())?, 0);
        while vectors.differences() > 0 && (count == 0 || !work.is_spent()) {
            vectors.settle_one(work);
            count += 1;
        }
        self.owed_differences = self.owed_differences.saturating_sub(count);
        Some(Mark { field, count })
    }

    /// The index must be current. It takes as long as the slice in which the mark was made.
    pub fn apply(&mut self, Mark { field, count }: Mark) {
        let Some(vectors) = self.vectors.get_mut(&field) else { return };
        (0..count.min(vectors.differences())).for_each(|_| vectors.settle_one(&mut Work::unlimited()));
    }
}
