//! Propagates more elements than a request may have arguments.

use seawall_base::tuned;
use seawall_engine::Call;

/// Words count in pairs, so that a field and its value stay together.
const PART_PAIRS_MAX: usize = 512;

/// Propagates as many commands with this name and key as the words need. They belong to one atomic batch.
pub(crate) fn propagate_in_parts<'t>(
    call: &mut Call<'_>,
    head: [&[u8]; 2],
    words: impl Iterator<Item = &'t [u8]>,
) {
    if !call.has_followers() {
        return;
    }
    let (mut part, mut words) = (head.to_vec(), words.peekable());
    while words.peek().is_some() {
        part.truncate(head.len());
        words.by_ref().take(2 * tuned!(PART_PAIRS_MAX, 1..=3)).for_each(|word| part.push(word));
        call.propagate(&part);
    }
}
