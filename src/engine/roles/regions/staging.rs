//! Bounds the memory of a merge. Its input waits for the commit, beside the values that it will replace.
//!
//! Beyond a small part, the input goes into a temporary file. What stays in memory causes no eviction, because the
//! merged data may well fit. A merge that cannot fit is given up.

use seawall_base::tuned;
use seawall_config::Config;
use seawall_regions::links::Reader;
use seawall_regions::store::MergeFile;
use tracing::warn;

use super::state::RegionState;

/// A merge may stage this much in memory, or this part of `maxmemory` if that is less.
const IN_MEMORY_BYTES_MAX: usize = 64 << 20;
const IN_MEMORY_SHARE: usize = 32;

impl RegionState {
    pub(super) fn new_merge_file(&mut self, config: &Config) -> Option<Box<dyn MergeFile>> {
        let opened = self.open_merge_file?(config);
        let had_failed = std::mem::replace(&mut self.lacks_merge_file, opened.is_err());
        if let (Err(error), false) = (&opened, had_failed) {
            warn!(
                "Can't create a temporary file in dir: {error}. Merges of regions keep all their input in memory."
            );
        }
        opened.ok()
    }

    /// Must be called before a part of a merge is staged. It has this many bytes.
    pub(super) fn prepare_staging(&mut self, part_bytes: usize, config: &Config) {
        let Some((memory_bytes, None)) = self.store.as_ref().map(|store| store.staged_bytes()) else {
            return;
        };
        let share = Some(config.maxmemory_bytes as usize / IN_MEMORY_SHARE).filter(|it| *it > 0);
        if memory_bytes + part_bytes > tuned!(IN_MEMORY_BYTES_MAX, 0..=2000).min(share.unwrap_or(usize::MAX))
            && let Some(file) = self.new_merge_file(config)
            && let Some(store) = &mut self.store
        {
            store.stage_in(file);
        }
    }
}

impl RegionState {
    /// Why a merge cannot fit into the limit. `None` if it may. `counted_bytes` is the memory that eviction counts.
    /// `can_shrink` says that the data may take less here than at the sender, by eviction or compression.
    pub(super) fn lack_of_memory(
        &self,
        reader: &Reader,
        (counted_bytes, limit): (usize, usize),
        can_shrink: bool,
    ) -> Option<String> {
        if counted_bytes + self.merge_bytes() > limit + limit / 2 {
            let has_file = self.store.as_ref()?.staged_bytes().1.is_some() && !self.lacks_merge_file;
            let advice =
                if has_file { "Raise it until the merge has ended" } else { "Make room in dir or raise it" };
            return Some(format!("the merge needs more than 150 % of maxmemory. {advice}"));
        }
        let result_bytes = reader.least_result_bytes(counted_bytes);
        (result_bytes > limit + limit / 10 && !can_shrink).then(|| {
            format!("the merge needs more than 110 % of maxmemory: its result takes at least {result_bytes} bytes. Raise it")
        })
    }
}
