//! Limits on a path and on its work.

use crate::error::SelectError;

/// The longest path of a client.
pub const PATH_MAX_BYTES: usize = 128 * 1024;
/// The deepest nesting of brackets, braces and parentheses. It bounds the recursion of parsing and evaluating.
pub const NESTING_MAX: usize = 128;
/// The longest regular expression of a client.
pub const PATTERN_MAX_BYTES: usize = 16 * 1024;

const READ_BYTES_PER_STEP: usize = 64;
/// To find a child, a document may pass over those before it in its page.
const PASSED_CHILDREN_MAX: usize = 512;
const PASSED_CHILDREN_PER_STEP: usize = 8;
/// The most that [`Budget::spend_at_once`] counts beyond the limit.
const LATE_STEPS_MAX: u64 = 100;

/// The work that paths may do, and the memory that they may take.
///
/// A step is one visited node or evaluated term, or 64 bytes that are read. It is meant to take about 25 ns.
#[derive(Clone, Copy, Debug)]
pub struct Budget {
    steps: u64,
    spent: u64,
    bytes_max: usize,
    /// What stays until the search ends.
    kept_bytes: usize,
    /// What is freed when a filter has tested its value.
    pub(crate) operand_bytes: usize,
}

impl Budget {
    /// A budget that allows this number of steps, and any memory.
    pub fn new(steps: u64) -> Self {
        Self { steps, spent: 0, bytes_max: usize::MAX, kept_bytes: 0, operand_bytes: 0 }
    }

    /// For a write that a primary has done, and that must not fail here.
    pub fn unlimited() -> Self {
        Self::new(u64::MAX)
    }

    /// With a limit on memory.
    pub fn with_bytes(self, bytes_max: usize) -> Self {
        Self { bytes_max, ..self }
    }

    /// The steps so far.
    pub fn spent(&self) -> u64 {
        self.spent
    }

    /// Allows the same number of steps again.
    pub fn renew(&mut self) {
        self.spent = 0;
    }

    /// The memory that is taken.
    pub fn held_bytes(&self) -> usize {
        self.kept_bytes.saturating_add(self.operand_bytes)
    }

    /// Notes that all memory was freed.
    pub fn release(&mut self) {
        (self.kept_bytes, self.operand_bytes) = (0, 0);
    }

    /// Counts work. Only [`Budget::step`] fails for it.
    #[inline]
    pub fn spend(&mut self, steps: usize) {
        self.spent = self.spent.saturating_add(steps as u64);
    }

    /// Counts work that cannot be divided, and may be larger than a slice.
    #[doc(hidden)]
    #[inline]
    pub fn spend_at_once(&mut self, steps: usize) {
        let most = self.steps.saturating_sub(self.spent).saturating_add(LATE_STEPS_MAX);
        self.spend((steps as u64).min(most) as usize);
    }

    /// Counts a step, at a place from which the work can go on later.
    #[inline]
    pub fn step(&mut self) -> Result<(), SelectError> {
        self.spend(1);
        if self.spent > self.steps { Err(SelectError::TooMuchWork) } else { Ok(()) }
    }

    /// Counts the work of reading or copying bytes.
    #[inline]
    pub fn read(&mut self, bytes: usize) {
        self.spend(bytes / READ_BYTES_PER_STEP);
    }

    /// Counts the work of finding one among this number of children.
    #[inline]
    pub fn look_up(&mut self, children: usize) {
        self.spend(1 + children.min(PASSED_CHILDREN_MAX) / PASSED_CHILDREN_PER_STEP);
    }

    /// Checks that these bytes fit beside those that are taken.
    #[inline]
    pub fn check_room(&self, bytes: usize) -> Result<(), SelectError> {
        if self.held_bytes().saturating_add(bytes) > self.bytes_max {
            Err(SelectError::TooMuchMemory)
        } else {
            Ok(())
        }
    }

    /// Takes memory for as long as the budget is used.
    #[inline]
    pub fn allocate(&mut self, bytes: usize) -> Result<(), SelectError> {
        self.check_room(bytes).map(|()| self.kept_bytes = self.kept_bytes.saturating_add(bytes))
    }

    #[inline]
    pub(crate) fn allocate_operand(&mut self, bytes: usize) -> Result<(), SelectError> {
        self.check_room(bytes).map(|()| self.operand_bytes += bytes)
    }

    /// Notes that the latest operands stay until the search ends.
    pub(crate) fn keep_operands_above(&mut self, operand_bytes: usize) {
        self.kept_bytes += std::mem::replace(&mut self.operand_bytes, operand_bytes) - operand_bytes;
    }
}
