//! Values of a TAG field as they are stored, so that GROUPBY need not read the keys.
//!
//! Each distinct value is kept once. Long values, and those beyond a number, are left out: fields of IDs cost little.

use seawall_base::tuned;

use crate::collections::bytes_of;
use crate::collections::strings::Strings;
use crate::collections::table::Table;

const VALUE_BYTES_MAX: usize = 32;
const DISTINCT_VALUES_MAX: usize = 1024;

#[derive(Clone, Default, Debug)]
pub struct Copies {
    /// For each value, its number in `distinct`.
    numbers: Vec<u16>,
    distinct: Strings,
    /// Empty in a sealed segment.
    table: Table,
}

impl Copies {
    /// False if the value is left out.
    pub fn push(&mut self, value: &[u8]) -> bool {
        let number = if value.len() > VALUE_BYTES_MAX {
            None
        } else if self.distinct.len() < tuned!(DISTINCT_VALUES_MAX, 1..=8) {
            Some(self.table.find_or_add(&mut self.distinct, value))
        } else {
            self.table.find(&self.distinct, value)
        };
        number.map(|it| self.numbers.push(it as u16)).is_some()
    }

    #[inline]
    pub fn get(&self, at: usize) -> &[u8] {
        self.distinct.get(self.numbers[at].into())
    }

    /// No value may be added afterwards.
    pub fn shrink(&mut self) {
        self.numbers.shrink_to_fit();
        self.distinct.shrink();
        self.table = Table::default();
    }

    pub fn memory_bytes(&self) -> usize {
        size_of::<Copies>()
            + bytes_of(&self.numbers)
            + self.distinct.memory_bytes()
            + self.table.memory_bytes()
    }
}
