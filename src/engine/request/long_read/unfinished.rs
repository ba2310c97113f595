//! The reply of a long read. No step copies more than a slice of it, neither to let it grow nor to insert a length.

use seawall_base::protocol::reply::{Gaps, Reply, Version};
use seawall_base::tuned;

use crate::command::failure::Failure;

const SLICE_BYTES: usize = 1 << 20;

fn slice_bytes() -> usize {
    tuned!(SLICE_BYTES, 64..=256)
}

#[derive(Debug, Default)]
pub(super) struct Unfinished {
    bytes: Vec<u8>,
    /// The larger buffer to which the bytes are being copied.
    larger: Option<Vec<u8>>,
    /// The most that one step has added.
    step_bytes: usize,
    /// The lengths that have to be inserted.
    gaps: Gaps,
    /// While they are inserted, from the last to the first: the bytes before this position have not moved yet.
    unmoved: Option<usize>,
}

impl Unfinished {
    pub fn error(failure: &Failure) -> Unfinished {
        let mut bytes = Vec::new();
        Reply::new(&mut bytes, Version::Resp2).error(failure.text());
        Unfinished { bytes, ..Unfinished::default() }
    }

    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Lets `step` write up to this length.
    pub fn write(
        &mut self,
        version: Version,
        limit: usize,
        step: impl FnOnce(&mut Reply<'_>) -> Result<bool, Failure>,
    ) -> Result<bool, Failure> {
        let mut reply = Reply::new(&mut self.bytes, version).in_slices(self.gaps.take());
        reply.set_limit(limit);
        let (start, is_complete) = (reply.position(), step(&mut reply)?);
        self.step_bytes = self.step_bytes.max(reply.position().saturating_sub(start));
        self.gaps = reply.take_gaps();
        if reply.missing_bytes() > 0 || reply.position() > limit {
            Err(Failure::OVER_BUDGET)
        } else {
            Ok(is_complete)
        }
    }

    /// Takes a step toward a larger buffer, if this one is nearly full. False if there was nothing to do.
    pub fn grow(&mut self, limit: usize) -> Result<bool, Failure> {
        let (len, capacity) = (self.bytes.len(), self.bytes.capacity());
        if self.larger.is_none()
            && len > slice_bytes()
            && capacity <= limit
            && capacity - len < len / 8 + self.step_bytes
        {
            // The last step may go beyond the limit before that is noticed.
            let wanted = self.step_bytes + if len > limit / 3 { limit + SLICE_BYTES } else { 2 * len };
            self.larger.insert(Vec::new()).try_reserve_exact(wanted).map_err(|_| Failure::OVER_BUDGET)?;
        }
        let Some(larger) = &mut self.larger else { return Ok(false) };
        larger.extend_from_slice(&self.bytes[larger.len()..len.min(larger.len() + slice_bytes())]);
        if let Some(larger) = self.larger.take_if(|larger| larger.len() == len) {
            self.bytes = larger;
        }
        Ok(true)
    }

    /// Takes a step of inserting the lengths. True when all are in their places.
    pub fn fill_gaps(&mut self) -> bool {
        let gaps = self.gaps.as_deref().map_or(&[][..], Vec::as_slice);
        let Some(gap) = gaps.last() else { return true };
        let shift: usize = gaps.iter().map(|gap| gap.part.len()).sum();
        let end = self.unmoved.unwrap_or_else(|| extend(&mut self.bytes, shift));
        let start = end.saturating_sub(slice_bytes()).max(gap.at);
        self.bytes.copy_within(start..end, start + shift);
        self.unmoved = Some(start);
        if start == gap.at {
            self.bytes[start + shift - gap.part.len()..start + shift]
                .copy_from_slice(&gap.string[gap.part.clone()]);
            self.gaps.as_deref_mut().and_then(Vec::pop);
        }
        false
    }

    pub fn take(&mut self) -> Vec<u8> {
        let mut bytes = std::mem::take(self).bytes;
        if bytes.len() > SLICE_BYTES {
            bytes.shrink_to_fit();
        }
        bytes
    }
}

/// Returns the old length.
fn extend(bytes: &mut Vec<u8>, more: usize) -> usize {
    bytes.reserve_exact(more);
    bytes.resize(bytes.len() + more, 0);
    bytes.len() - more
}
