//! MessagePack.

use rmp::Marker;
use rmp::decode::{
    read_array_len, read_bin_len, read_bool, read_ext_meta, read_f32, read_f64, read_int, read_map_len,
    read_str_len,
};

use super::budget::{Budget, Failure, deeper};
use super::graph::{Brackets, Graph, Id, Item, pairs, singles};
use super::input::Input;
use super::outcome::Likeness;

const TIMESTAMP_TYPE: i8 = -1;

/// It has no magic number, and any single letter is a number in it. Text is never taken for it.
pub fn likeness(bytes: &[u8]) -> Likeness {
    if matches!(bytes, [0x80..=0xff, _, ..]) && str::from_utf8(bytes).is_err() {
        Likeness::Possible
    } else {
        Likeness::None
    }
}

pub fn parse(bytes: &[u8], graph: &mut Graph, budget: &mut Budget) -> Result<Id, Failure> {
    let mut parser = Parser { input: Input(bytes), graph, budget };
    let root = parser.value(0)?;
    parser.input.expect_end().map(|()| root)
}

struct Parser<'a> {
    input: Input<'a>,
    graph: &'a mut Graph,
    budget: &'a mut Budget,
}

impl<'a> Parser<'a> {
    fn value(&mut self, depth: usize) -> Result<Id, Failure> {
        let item = match Marker::from_u8(self.input.peek()?) {
            Marker::FixArray(_) | Marker::Array16 | Marker::Array32 => {
                let count = self.read(read_array_len)?;
                Item::group(None, Brackets::Square, singles(&self.values(count.into(), depth)?))
            }
            Marker::FixMap(_) | Marker::Map16 | Marker::Map32 => {
                let count = self.read(read_map_len)?;
                Item::group(None, Brackets::Curly, pairs(&self.values(2 * u64::from(count), depth)?)?)
            }
            marker => self.scalar(marker)?,
        };
        self.graph.add(item, self.budget)
    }

    fn values(&mut self, count: u64, depth: usize) -> Result<Vec<Id>, Failure> {
        (0..count).map(|_| self.value(deeper(depth)?)).collect()
    }

    fn scalar(&mut self, marker: Marker) -> Result<Item, Failure> {
        Ok(match marker {
            Marker::Null => self.input.byte().map(|_| Item::word("null"))?,
            Marker::True | Marker::False => Item::word(self.read(read_bool)?),
            Marker::F32 => Item::float(self.read(read_f32)?),
            Marker::F64 => Item::float(self.read(read_f64)?),
            Marker::FixStr(_) | Marker::Str8 | Marker::Str16 | Marker::Str32 => {
                Item::Text(self.read(read_str_len).and_then(|it| self.input.take(it))?.into())
            }
            Marker::Bin8 | Marker::Bin16 | Marker::Bin32 => {
                Item::Bytes(self.read(read_bin_len).and_then(|it| self.input.take(it))?.into())
            }
            Marker::FixExt1 | Marker::FixExt2 | Marker::FixExt4 | Marker::FixExt8 | Marker::FixExt16 => {
                self.extension()?
            }
            Marker::Ext8 | Marker::Ext16 | Marker::Ext32 => self.extension()?,
            _ => Item::word(self.read(read_int::<i128, _>)?),
        })
    }

    fn extension(&mut self) -> Result<Item, Failure> {
        let meta = self.read(read_ext_meta)?;
        let bytes = self.input.take(meta.size)?;
        if let Some(time) = timestamp(bytes).filter(|_| meta.typeid == TIMESTAMP_TYPE) {
            return Ok(Item::word(format!("{time:?}")));
        }
        let name = self.graph.add(Item::word(format!("extension {}", meta.typeid)), self.budget)?;
        let content = self.graph.add(Item::Bytes(bytes.into()), self.budget)?;
        Ok(Item::group(Some(name), Brackets::Round, singles(&[content])))
    }

    fn read<T, E>(&mut self, read: impl FnOnce(&mut &'a [u8]) -> Result<T, E>) -> Result<T, Failure> {
        read(&mut self.input.0).map_err(|_| Failure::Malformed)
    }
}

/// Seconds in 32 bits, or nanoseconds in 30 bits and seconds in 34, or those in 32 and 64 bits.
fn timestamp(bytes: &[u8]) -> Option<chrono::DateTime<chrono::Utc>> {
    let number = bytes.iter().take(12).fold(0, |sum: u128, it| sum << 8 | u128::from(*it));
    let (nanoseconds, seconds) = match bytes.len() {
        4 | 8 => (number >> 34, number & ((1 << 34) - 1)),
        12 => (number >> 64, number),
        _ => return None,
    };
    chrono::DateTime::from_timestamp(seconds as i64, nanoseconds as u32)
}
