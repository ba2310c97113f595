//! Merges that only pay when memory is short, and what they can free.
//!
//! An unsealed segment takes several times its later size. Each sealed one repeats the terms of the others, and keeps its
//! dead rows. When all parts are sealed and [`choose`] finds nothing, [`surplus_bytes`] must be 0.

use super::policy::level;
use crate::snapshot::{Part, State};

/// A part is copied to free its dead rows if they take more than this part of what its live rows take.
const DEAD_DIVISOR: usize = 32;

/// The parts of the next merge, if any. Two parts that have a level fit into one segment.
pub fn choose(state: &State, bytes_max: usize) -> Vec<usize> {
    let all = || state.parts.iter().enumerate().filter_map(|(at, part)| Some((at, part.as_ref()?)));
    let mut small = Vec::from_iter(all().filter(|(_, part)| level(part, bytes_max).is_some()));
    small.sort_by_key(|(_, part)| part.live_bytes);
    match small[..] {
        [(first, _), (second, _), ..] => vec![first, second],
        _ => Vec::from_iter(all().find(|(_, part)| dead_bytes(part) > 0).map(|(at, _)| at)),
    }
}

/// About the most that sealing and merging can free.
pub fn surplus_bytes(state: &State, bytes_max: usize) -> usize {
    let all = || state.parts.iter().flatten();
    let unsealed = all().filter(|part| !part.segment.is_sealed).map(|part| part.segment.memory_bytes());
    let small = all().filter(|part| level(part, bytes_max).is_some());
    let terms = small.map(|part| part.segment.texts.term_bytes() + part.segment.tags.term_bytes());
    let staying_bytes = terms.clone().max().unwrap_or(0);
    unsealed.chain(terms).chain(all().map(dead_bytes)).sum::<usize>() - staying_bytes
}

/// The memory of the dead rows of a sealed part, or 0 if they are too few for a merge.
fn dead_bytes(part: &Part) -> usize {
    if !part.segment.is_sealed || part.dead_bytes <= part.live_bytes / DEAD_DIVISOR {
        return 0;
    }
    part.segment.memory_bytes().saturating_mul(part.dead_bytes) / (part.live_bytes + part.dead_bytes)
}
