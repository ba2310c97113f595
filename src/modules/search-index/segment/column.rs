//! The values of one field, by ascending row. A row without a value takes no memory.

use std::ops::{Bound, Range, RangeBounds};

use seawall_search_query::document::ColumnValue;
use seawall_search_query::schema::FieldId;

use super::copies::Copies;
use crate::collections::bytes_of;
use crate::collections::strings::Strings;

pub type Bounds = (Bound<f64>, Bound<f64>);

/// Each array has an item for every value, or is empty.
#[derive(Clone, Default, Debug)]
pub struct Column {
    pub field: FieldId,
    pub rows: Vec<u16>,
    /// Of NUMERIC, or the latitudes of GEO.
    pub numbers: Vec<f64>,
    pub longitudes: Vec<f64>,
    /// Of a SORTABLE text or tag, only the first of each row.
    pub texts: Strings,
    /// Of a tag that is not SORTABLE. A row may have a value and no copy.
    pub copies: Option<Box<Copies>>,
    /// In a sealed segment, the values by ascending number.
    pub order: Vec<u32>,
    /// Whether the number of some value differs from that of its row.
    pub is_irregular: bool,
}

impl Column {
    /// Empty, with the capacity for all of these.
    pub fn sized_for<'a>(field: FieldId, all: impl Iterator<Item = &'a Column> + Clone) -> Column {
        let numbers = all.clone().map(|it| it.numbers.len()).sum();
        Column {
            field,
            rows: Vec::with_capacity(all.clone().map(|it| it.rows.len()).sum()),
            numbers: Vec::with_capacity(numbers),
            longitudes: Vec::with_capacity(all.clone().map(|it| it.longitudes.len()).sum()),
            texts: Strings::sized_for(all.map(|it| &it.texts)),
            copies: None,
            order: Vec::with_capacity(numbers),
            is_irregular: false,
        }
    }

    /// The caller appends the value.
    #[inline]
    pub fn push_row(&mut self, row: u16) {
        self.is_irregular |= usize::from(row) != self.rows.len();
        self.rows.push(row);
    }

    pub fn offer_copy(&mut self, row: u16, value: &[u8]) {
        if self.copies.get_or_insert_default().push(value) {
            self.push_row(row);
        }
    }

    /// The number of a row's first value.
    #[inline]
    fn position(&self, row: u16) -> Option<usize> {
        if !self.is_irregular {
            return Some(row.into()).filter(|at| *at < self.rows.len());
        }
        Some(self.rows.partition_point(|it| *it < row)).filter(|at| self.rows.get(*at) == Some(&row))
    }

    /// The first value of a row. Places and copies have none.
    #[inline]
    pub fn value(&self, row: u16) -> Option<ColumnValue<'_>> {
        let at = self.position(row)?;
        match self.numbers.get(at) {
            Some(number) => self.longitudes.is_empty().then_some(ColumnValue::Number(*number)),
            None => self.copies.is_none().then(|| ColumnValue::Text(self.texts.get(at))),
        }
    }

    #[inline]
    pub fn copy(&self, row: u16) -> Option<&[u8]> {
        Some(self.copies.as_ref()?.get(self.position(row)?))
    }

    /// The part of `order` within the bounds, if there is an order.
    pub fn between(&self, (low, high): Bounds) -> Option<Range<usize>> {
        let number = |at: &u32| &self.numbers[*at as usize];
        let start = self.order.partition_point(|at| !(low, Bound::Unbounded).contains(number(at)));
        let len = self.order[start..].partition_point(|at| (Bound::Unbounded, high).contains(number(at)));
        (!self.order.is_empty()).then_some(start..start + len)
    }

    pub fn shrink(&mut self) {
        self.rows.shrink_to_fit();
        self.numbers.shrink_to_fit();
        self.longitudes.shrink_to_fit();
        self.texts.shrink();
        self.copies.iter_mut().for_each(|it| it.shrink());
        self.order.shrink_to_fit();
    }

    pub fn memory_bytes(&self) -> usize {
        let number_bytes = bytes_of(&self.numbers) + bytes_of(&self.longitudes) + bytes_of(&self.order);
        let copy_bytes = self.copies.as_ref().map_or(0, |it| it.memory_bytes());
        bytes_of(&self.rows) + number_bytes + copy_bytes + self.texts.memory_bytes()
    }
}

/// An integer with the order of the number. Both zeros are equal.
#[inline]
pub fn ordered_bits(number: f64) -> u64 {
    let bits = (number + 0.0).to_bits();
    bits ^ ((bits as i64 >> 63) as u64 | 1 << 63)
}
