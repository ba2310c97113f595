//! Reads bytes from the front of a slice. A length that the data claim is never allocated.

use std::str::FromStr;

use super::budget::Failure;

pub struct Input<'a>(pub &'a [u8]);

impl<'a> Input<'a> {
    pub fn take(&mut self, count: impl TryInto<usize>) -> Result<&'a [u8], Failure> {
        let count = count.try_into().map_err(|_| Failure::Malformed)?;
        self.0.split_off(..count).ok_or(Failure::Malformed)
    }

    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], Failure> {
        self.take(N)?.try_into().map_err(|_| Failure::Malformed)
    }

    pub fn byte(&mut self) -> Result<u8, Failure> {
        Ok(self.array::<1>()?[0])
    }

    pub fn peek(&self) -> Result<u8, Failure> {
        self.0.first().copied().ok_or(Failure::Malformed)
    }

    /// The bytes before the next `end`, which is skipped.
    pub fn until(&mut self, end: u8) -> Result<&'a [u8], Failure> {
        let bytes = self.take(self.0.iter().position(|it| *it == end).ok_or(Failure::Malformed)?)?;
        self.byte().map(|_| bytes)
    }

    pub fn number_until<T: FromStr>(&mut self, end: u8) -> Result<T, Failure> {
        str::from_utf8(self.until(end)?).ok().and_then(|it| it.parse().ok()).ok_or(Failure::Malformed)
    }

    pub fn expect(&mut self, bytes: &[u8]) -> Result<(), Failure> {
        require(self.take(bytes.len())? == bytes)
    }

    pub fn expect_end(&self) -> Result<(), Failure> {
        require(self.0.is_empty())
    }
}

pub fn require(condition: bool) -> Result<(), Failure> {
    if condition { Ok(()) } else { Err(Failure::Malformed) }
}
