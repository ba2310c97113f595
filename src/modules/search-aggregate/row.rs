//! What passes from step to step.

use crate::value::Value;

/// A value for each property. `None` is a field that the document lacks.
pub type Row = Vec<Option<Value>>;

/// The outcome of asking for a row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Progress {
    /// There is one.
    Row,
    /// Ask again in the next slice.
    Pending,
    /// There are no more.
    End,
}

pub(crate) fn heap_bytes(row: &[Option<Value>]) -> usize {
    size_of_val(row) + row.iter().flatten().map(Value::heap_bytes).sum::<usize>()
}

/// The work of finding a key in a B-tree. The lower levels of a large tree miss the cache.
#[inline]
pub(crate) fn lookup_units(entries: usize, key_bytes: usize) -> usize {
    let levels = (entries + 2).ilog2() as usize;
    levels * (1 + levels / 3 + key_bytes / 64)
}
