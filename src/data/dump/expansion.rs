//! Compressed texts can grow 88 times. This counts by how much they have, so that RESTORE can refuse a payload before
//! it takes the memory.

/// The bytes by which compressed texts have grown, or may grow.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Expansion {
    /// What the value gets.
    pub stored_bytes: usize,
    /// What is allocated to read it. The zeros of a sketch are stored, but not allocated.
    pub allocated_bytes: usize,
}

impl Expansion {
    /// The limit for files, and for what a primary has accepted.
    pub const UNLIMITED: Expansion = Expansion::of(usize::MAX);

    /// Bytes that are both stored and allocated.
    pub const fn of(bytes: usize) -> Expansion {
        Expansion { stored_bytes: bytes, allocated_bytes: bytes }
    }

    /// What is left of a limit after `taken`.
    pub fn less(self, taken: Expansion) -> Result<Expansion, Excess> {
        Ok(Expansion {
            stored_bytes: self.stored_bytes.checked_sub(taken.stored_bytes).ok_or(Excess::Stored)?,
            allocated_bytes: self
                .allocated_bytes
                .checked_sub(taken.allocated_bytes)
                .ok_or(Excess::Allocated)?,
        })
    }
}

/// The number of an [`Expansion`] that is beyond its limit.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Excess {
    /// [`Expansion::stored_bytes`].
    Stored,
    /// [`Expansion::allocated_bytes`].
    Allocated,
}
