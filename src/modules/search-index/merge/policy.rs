//! Which segments are merged. A document is copied about four times, however large the index is.

use seawall_base::tuned;

use crate::snapshot::{Part, State};

const OPEN_ROWS_MAX: usize = 1024;
/// Bounds what a write copies after a snapshot.
const OPEN_BYTES_MAX: usize = 512 * 1024;
const SEALED_ROWS_MAX: usize = 1 << 16;
/// Bounds the memory of a merge, and the time to free a segment.
const SEALED_BYTES_MAX: usize = 40 * 1024 * 1024;
/// With a limit on memory, a segment takes at most this part of it. A merge needs as much again and more.
const MEMORY_DIVISOR: usize = 8;
/// The number of segments that are merged at each level, the largest first.
const WIDTHS: [usize; 4] = [2, 4, 4, 4];
const SEAL_WIDTH_MAX: usize = 4;

/// Whether the open part takes no more rows.
pub fn is_full(part: &Part) -> bool {
    part.segment.rows.len() >= tuned!(OPEN_ROWS_MAX, 1..=16)
        || part.live_bytes + part.dead_bytes >= OPEN_BYTES_MAX
}

/// Whether a quarter of a sealed part is dead.
pub fn is_wasteful(part: &Part) -> bool {
    part.segment.is_sealed && part.dead_bytes >= part.live_bytes / 3
}

/// The largest segment for a server with this `maxmemory`, where 0 means no limit.
pub fn sealed_bytes_max(memory_bytes: usize) -> usize {
    let part = if memory_bytes == 0 { usize::MAX } else { memory_bytes / MEMORY_DIVISOR };
    part.clamp(SEAL_WIDTH_MAX * OPEN_BYTES_MAX, SEALED_BYTES_MAX)
}

/// Parts of one level differ by a factor of four at most. One that is more than half full has none.
pub(super) fn level(part: &Part, bytes_max: usize) -> Option<usize> {
    let by_rows = tuned!(SEALED_ROWS_MAX, 16..=256) / part.live.len().max(1);
    let fitting = by_rows.min(bytes_max / part.live_bytes.max(1));
    (part.segment.is_sealed && fitting >= 2).then(|| (fitting.ilog2() as usize / 2).min(WIDTHS.len() - 1))
}

/// The parts of the next merge, if any. Sealing comes last, so that any backlog shows as unsealed parts.
pub fn choose(state: &State, open: Option<usize>, bytes_max: usize) -> Vec<usize> {
    let first = |most: usize, fits: &dyn Fn(&Part) -> bool| -> Vec<usize> {
        let closed = (0..state.parts.len()).filter(|at| Some(*at) != open);
        closed.filter(|at| state.parts[*at].as_ref().is_some_and(fits)).take(most).collect()
    };
    let exactly =
        |count, fits: &dyn Fn(&Part) -> bool| Some(first(count, fits)).filter(|it| it.len() == count);
    exactly(1, &|part| part.live.is_empty())
        .or_else(|| {
            (0..WIDTHS.len())
                .rev()
                .find_map(|at| exactly(WIDTHS[at], &|part| level(part, bytes_max) == Some(at)))
        })
        .or_else(|| exactly(1, &is_wasteful))
        .unwrap_or_else(|| first(SEAL_WIDTH_MAX, &|part| !part.segment.is_sealed))
}
