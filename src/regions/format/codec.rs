//! Numbers, strings and dots as bytes. A reader returns `None` for bytes that no writer makes.

use smallvec::SmallVec;

/// The name of one atomic batch. Of two concurrent cells, the one with the higher dot wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Dot {
    /// Microseconds by the writer's clock. It rises with each batch.
    pub time: u64,
    pub writer: u64,
}

/// Bytes that need no allocation while they are few.
pub type Buffer = SmallVec<u8, 64>;

/// A dot is written as it differs from a *reference* that the reader knows.
const SAME: u8 = 0;
const SAME_WRITER: u8 = 1;
const OTHER: u8 = 2;

pub trait Output {
    fn byte(&mut self, byte: u8);

    fn raw(&mut self, bytes: &[u8]);

    /// LEB128.
    #[inline]
    fn number(&mut self, mut number: u64) {
        while number >= 0x80 {
            self.byte(number as u8 | 0x80);
            number >>= 7;
        }
        self.byte(number as u8);
    }

    #[inline]
    fn signed(&mut self, number: i64) {
        self.number((number << 1 ^ number >> 63) as u64);
    }

    #[inline]
    fn word(&mut self, word: u64) {
        self.raw(&word.to_le_bytes());
    }

    #[inline]
    fn text(&mut self, text: &[u8]) {
        self.number(text.len() as u64);
        self.raw(text);
    }

    #[inline]
    fn optional(&mut self, word: Option<u64>) {
        self.byte(word.is_some().into());
        word.into_iter().for_each(|word| self.word(word));
    }

    #[inline]
    fn whole_dot(&mut self, dot: Dot) {
        self.raw(&(u128::from(dot.writer) << 64 | u128::from(dot.time)).to_le_bytes());
    }

    #[inline]
    fn dot(&mut self, dot: Dot, reference: Dot) {
        if dot == reference {
            self.byte(SAME);
        } else if dot.writer == reference.writer {
            self.byte(SAME_WRITER);
            self.word(dot.time);
        } else {
            self.byte(OTHER);
            self.whole_dot(dot);
        }
    }
}

impl Output for Vec<u8> {
    #[inline]
    fn byte(&mut self, byte: u8) {
        self.push(byte);
    }

    #[inline]
    fn raw(&mut self, bytes: &[u8]) {
        self.extend_from_slice(bytes);
    }
}

impl Output for Buffer {
    #[inline]
    fn byte(&mut self, byte: u8) {
        self.push(byte);
    }

    #[inline]
    fn raw(&mut self, bytes: &[u8]) {
        self.extend_from_slice_copy(bytes);
    }
}

/// Begins a text whose length is not known yet. The result is for [`end_text`].
#[inline]
pub fn begin_text(out: &mut Vec<u8>) -> usize {
    out.push(0);
    out.len()
}

#[inline]
pub fn end_text(out: &mut Vec<u8>, start: usize) {
    let (mut rest, mut at) = (out.len() - start, start - 1);
    while rest >= 0x80 {
        out.insert(at, rest as u8 | 0x80);
        (rest, at) = (rest >> 7, at + 1);
    }
    out[at] = rest as u8;
}

/// The bytes that are still to be read.
#[derive(Clone, Copy)]
pub struct Input<'a>(pub &'a [u8]);

impl<'a> Input<'a> {
    #[inline]
    pub fn byte(&mut self) -> Option<u8> {
        self.0.split_off_first().copied()
    }

    #[inline]
    pub fn flag(&mut self) -> Option<bool> {
        self.byte().filter(|byte| *byte <= 1).map(|byte| byte == 1)
    }

    #[inline]
    pub fn number(&mut self) -> Option<u64> {
        let (mut number, mut shift) = (0, 0);
        loop {
            let byte = self.byte()?;
            number |= u64::from(byte & 0x7f).checked_shl(shift)?;
            if byte < 0x80 {
                return Some(number);
            }
            shift += 7;
        }
    }

    #[inline]
    pub fn size(&mut self) -> Option<usize> {
        self.number()?.try_into().ok()
    }

    #[inline]
    pub fn signed(&mut self) -> Option<i64> {
        self.number().map(|number| (number >> 1) as i64 ^ -((number & 1) as i64))
    }

    #[inline]
    pub fn word(&mut self) -> Option<u64> {
        let (word, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(u64::from_le_bytes(*word))
    }

    #[inline]
    pub fn text(&mut self) -> Option<&'a [u8]> {
        let length = self.size()?;
        self.0.split_off(..length)
    }

    /// The name of a region. It goes into INFO and the log as it is.
    pub fn name(&mut self) -> Option<&'a str> {
        let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_".contains(byte);
        str::from_utf8(self.text().filter(|name| name.len() <= 32 && name.iter().all(is_plain))?).ok()
    }

    #[inline]
    pub fn optional(&mut self) -> Option<Option<u64>> {
        if self.flag()? { self.word().map(Some) } else { Some(None) }
    }

    #[inline]
    pub fn whole_dot(&mut self) -> Option<Dot> {
        Some(Dot { time: self.word()?, writer: self.word()? })
    }

    #[inline]
    pub fn dot(&mut self, reference: Dot) -> Option<Dot> {
        match self.byte()? {
            SAME => Some(reference),
            SAME_WRITER => Some(Dot { time: self.word()?, ..reference }),
            OTHER => self.whole_dot(),
            _ => None,
        }
    }

    /// The items up to the end. A caller must stop at the first `None`, which stands for damage.
    #[inline]
    pub fn items<T>(
        mut self,
        mut read: impl FnMut(&mut Self) -> Option<T>,
    ) -> impl Iterator<Item = Option<T>> {
        std::iter::from_fn(move || (!self.0.is_empty()).then(|| read(&mut self)))
    }

    /// [`Input::items`] for bytes that this server has written or checked.
    #[inline]
    pub fn checked_items<T>(
        mut self,
        mut read: impl FnMut(&mut Self) -> Option<T>,
    ) -> impl Iterator<Item = T> {
        std::iter::from_fn(move || if self.0.is_empty() { None } else { read(&mut self) })
    }
}
