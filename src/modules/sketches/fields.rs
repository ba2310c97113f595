//! Saving and loading in steps: what the encodings of all sketches have in common.

use seawall_data::dump::{LongString, Reader};
use seawall_data::types::module::Fields;

use crate::pages::{Filling, Pages};

/// Strings up to this length are saved in one step.
pub const WHOLE_BYTES_MAX: usize = 64 << 10;

/// How far a sketch has been saved.
#[derive(Default, Debug)]
pub struct Position {
    /// The number of the layer or other part.
    pub(crate) part: usize,
    /// The offset within that part.
    pub(crate) offset: usize,
}

impl Position {
    pub(crate) fn is_at_start(&self) -> bool {
        (self.part, self.offset) == (0, 0)
    }

    pub(crate) fn next_part(&mut self) {
        *self = Position { part: self.part + 1, offset: 0 };
    }

    /// Writes the next piece of a string of `prefix` and `pages`. After the last it goes to the next part, and
    /// returns true.
    pub(crate) fn save_string(&mut self, prefix: &[u8], pages: &Pages, out: &mut Fields<'_>) -> bool {
        if pages.len() <= WHOLE_BYTES_MAX {
            out.string(&[prefix, &pages.to_vec(0..pages.len())].concat());
            self.next_part();
            return true;
        }
        if self.offset == 0 {
            out.begin_string(prefix.len() + pages.len());
            out.bytes(prefix);
        }
        let run = pages.run(self.offset);
        out.bytes(run);
        self.offset += run.len();
        (self.offset == pages.len()).then(|| self.next_part()).is_some()
    }
}

/// Reads fields that belong together, unless an earlier call has read them into `kept`.
pub fn once<T: Copy>(
    kept: &mut Option<T>,
    from: &mut Reader<'_>,
    read: impl FnOnce(&mut Reader<'_>) -> Option<T>,
) -> Option<T> {
    if kept.is_none() {
        *kept = Some(from.whole(read)?);
    }
    *kept
}

/// Reads an integer that must fit into a narrower type.
pub fn narrow<T: TryFrom<u64>>(from: &mut Reader<'_>) -> Option<T> {
    from.unsigned()?.try_into().ok()
}

/// A string that is being read into pages. Its first `PREFIX` bytes are kept apart.
#[derive(Debug, Default)]
pub struct ArrivingString<const PREFIX: usize = 0>(Option<([u8; PREFIX], Filling)>);

impl<const PREFIX: usize> ArrivingString<PREFIX> {
    /// Reads what has arrived. `Some` if the string is complete; further calls then read nothing.
    pub fn go_on(&mut self, from: &mut Reader<'_>) -> Option<()> {
        if self.0.is_none() {
            self.0 = Some(from.whole(Self::begin)?);
        }
        let (_, filling) = self.0.as_mut()?;
        while filling.missing() > 0 {
            filling.push(from.some_bytes(filling.missing())?);
        }
        Some(())
    }

    fn begin(from: &mut Reader<'_>) -> Option<([u8; PREFIX], Filling)> {
        match from.begin_sparse_string()? {
            LongString::Follows(len) => {
                let filling = Filling::new(len.checked_sub(PREFIX)?);
                Some((from.array()?, filling))
            }
            LongString::Whole(string) => {
                let (prefix, bytes) = string.split_first_chunk()?;
                let mut filling = Filling::new(bytes.len());
                filling.push(bytes);
                Some((*prefix, filling))
            }
        }
    }

    /// Takes the complete string, and makes ready for another.
    pub fn take(&mut self) -> Option<([u8; PREFIX], Pages)> {
        self.0.take().map(|(prefix, filling)| (prefix, filling.finish()))
    }
}

/// Little-endian numbers without tags, as in the headers of SCANDUMP.
#[derive(Debug)]
pub struct Packed<'a>(pub &'a [u8]);

impl<'a> Packed<'a> {
    pub fn bytes(&mut self, count: usize) -> Option<&'a [u8]> {
        self.0.split_off(..count)
    }

    pub fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.bytes(N)?.try_into().ok()
    }

    pub fn u8(&mut self) -> Option<u8> {
        self.array().map(u8::from_le_bytes)
    }

    pub fn u16(&mut self) -> Option<u16> {
        self.array().map(u16::from_le_bytes)
    }

    pub fn u32(&mut self) -> Option<u32> {
        self.array().map(u32::from_le_bytes)
    }

    pub fn u64(&mut self) -> Option<u64> {
        self.array().map(u64::from_le_bytes)
    }

    pub fn f64(&mut self) -> Option<f64> {
        self.array().map(f64::from_le_bytes)
    }
}

/// Why a header or another packed value makes no sketch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BadHeader {
    /// Its bytes are wrong.
    Malformed,
    /// The sketch that it describes does not fit.
    NoRoom(crate::room::NoRoom),
}
