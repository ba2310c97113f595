//! What stands at an index.

use seawall_base::text::parse_i64;

use crate::work::BYTES_PER_UNIT;

/// An element. To clients each is a text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Element<'a> {
    /// A text that is an integer in its shortest form.
    Integer(i64),
    /// Any other text.
    Text(&'a [u8]),
}

impl<'a> Element<'a> {
    #[inline]
    pub fn of(text: &'a [u8]) -> Element<'a> {
        parse_i64(text).map_or(Element::Text(text), Element::Integer)
    }

    #[inline]
    pub fn text(self, digits: &'a mut itoa::Buffer) -> &'a [u8] {
        match self {
            Element::Integer(number) => digits.format(number).as_bytes(),
            Element::Text(text) => text,
        }
    }

    /// The work of copying it.
    #[inline]
    pub fn copy_units(self) -> usize {
        3 + if let Element::Text(text) = self { text.len() / BYTES_PER_UNIT } else { 0 }
    }
}
