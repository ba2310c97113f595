//! The newest records, for AUDIT RECENT.

use std::collections::VecDeque;

/// The longest record fits.
const RECENT_BYTES_MAX: usize = 1 << 20;

/// The last whole lines that the node has taken.
#[derive(Debug, Default)]
pub(super) struct Recent(VecDeque<u8>);

impl Recent {
    pub fn add(&mut self, lines: &[u8]) {
        let excess = (self.0.len() + lines.len()).saturating_sub(RECENT_BYTES_MAX);
        let old_excess = excess.min(self.0.len());
        self.0.drain(..old_excess);
        self.0.extend(&lines[excess - old_excess..]);
        if excess > 0 {
            let cut_line = self.0.iter().position(|byte| *byte == b'\n');
            self.0.drain(..cut_line.map_or(self.0.len(), |end| end + 1));
        }
    }

    /// The lines of `later`, and then its own, from the last to the first and without their ends.
    pub fn newest_first<'a>(&'a mut self, later: &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
        let (parts, mut bytes) = ([later, self.0.make_contiguous()], 0);
        let lines = parts.into_iter().flat_map(|part| part.rsplit(|byte| *byte == b'\n'));
        lines.filter(|line| !line.is_empty()).take_while(move |line| {
            bytes += line.len();
            bytes <= RECENT_BYTES_MAX
        })
    }
}
