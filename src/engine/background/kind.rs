//! The names of the kinds of background work.

use crate::activity::table::named;

named! {
    /// A kind of background work.
    Kind {
        /// Removes expired keys and fields.
        Expiry = "expiry",
        /// Evicts keys while memory is above its limit, even if no client sends requests.
        Eviction = "eviction",
        /// Frees large values that were removed.
        Freeing = "freeing",
        /// Active defragmentation.
        Defrag = "defrag",
        /// Frees the slabs that deleted keys have left partly empty.
        Compaction = "compaction",
        /// Frees the numbers of shared field names that no hash has any more.
        Names = "names",
        /// Converts a snapshot to bytes, for a file or for replicas.
        Snapshot = "snapshot",
        /// The work of a module's state, such as the backfill of a search index.
        Indexing = "indexing",
        /// Applies a merge of regions to the keys, and collects tombstones.
        Merging = "merging",
        /// Compresses values that are not in use.
        Compression = "compression",
    }
}
