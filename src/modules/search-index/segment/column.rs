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
    /// Of a SORTABLE text or tag, or the encoded shapes of GEOSHAPE. Of NUMERIC, the digits of each of `long_numbers`.
    pub texts: Strings,
    /// The values whose doubles lack digits, ascending. Unlike the other arrays it has items for these only.
    pub long_numbers: Vec<u32>,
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
            long_numbers: Vec::with_capacity(all.clone().map(|it| it.long_numbers.len()).sum()),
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

    /// `digits` is empty unless the number is long.
    #[inline]
    pub fn push_number(&mut self, number: f64, digits: &[u8]) {
        if !digits.is_empty() {
            self.long_numbers.push(self.numbers.len() as u32);
            self.texts.push(digits);
        }
        self.numbers.push(number);
    }

    /// Empty unless the value is a long number.
    #[inline(always)]
    pub fn digits(&self, at: usize) -> &[u8] {
        if self.long_numbers.is_empty() {
            return &[];
        }
        self.long_numbers.binary_search(&(at as u32)).map_or(&[], |it| self.texts.get(it))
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
        self.value_at(self.position(row)?)
    }

    /// All values of a row.
    #[inline]
    pub fn values(&self, row: u16) -> impl Iterator<Item = ColumnValue<'_>> {
        let first = self.position(row).unwrap_or(self.rows.len());
        (first..self.rows.len())
            .take_while(move |at| self.rows[*at] == row)
            .filter_map(|at| self.value_at(at))
    }

    /// Like [`Column::value`], but a long number is only its double.
    #[inline]
    pub fn rounded_value(&self, row: u16) -> Option<ColumnValue<'_>> {
        self.rounded_at(self.position(row)?)
    }

    #[inline(always)]
    fn value_at(&self, at: usize) -> Option<ColumnValue<'_>> {
        match self.digits(at) {
            [] => self.rounded_at(at),
            digits => Some(ColumnValue::Long(self.numbers[at], digits)),
        }
    }

    #[inline(always)]
    fn rounded_at(&self, at: usize) -> Option<ColumnValue<'_>> {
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
        self.long_numbers.shrink_to_fit();
        self.copies.iter_mut().for_each(|it| it.shrink());
        self.order.shrink_to_fit();
    }

    pub fn memory_bytes(&self) -> usize {
        let number_bytes = bytes_of(&self.numbers) + bytes_of(&self.longitudes) + bytes_of(&self.order);
        let copy_bytes = self.copies.as_ref().map_or(0, |it| it.memory_bytes());
        bytes_of(&self.rows)
            + number_bytes
            + copy_bytes
            + bytes_of(&self.long_numbers)
            + self.texts.memory_bytes()
    }
}

/// An integer with the order of the number. Both zeros are equal.
#[inline]
pub fn ordered_bits(number: f64) -> u64 {
    let bits = (number + 0.0).to_bits();
    bits ^ ((bits as i64 >> 63) as u64 | 1 << 63)
}
