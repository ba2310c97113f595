//! Reads on after an error, to decide whether it is an incomplete end, as a crash leaves it, or damage.

use memchr::memmem;

use super::outcome::{Corrupt, Next, TornIn};
use super::reader::{Obstacle, Reader, State};
use super::sums::SUM;

/// A request that follows a damaged length is recognised if it is at most this long.
const SEARCH_BYTES: usize = 64 * 1024;

impl Reader {
    /// After a format error: if only zeros follow, the end is incomplete. Otherwise the file is damaged.
    pub(super) fn go_on_in_zeros(&mut self) -> Result<Next<'_>, Corrupt> {
        if let State::Zeros(corrupt) = &self.state
            && self.buffer[self.start..].iter().any(|byte| *byte != 0)
        {
            let corrupt = corrupt.clone();
            self.state = State::Broken(corrupt.clone());
            return Err(corrupt);
        }
        self.drop_before(self.buffer.len() - self.start);
        Ok(if self.is_all { Next::Torn(self.torn(TornIn::Zeros)) } else { Next::More })
    }

    /// An argument is longer than the rest of the file. If that rest contains something that was written
    /// later, its length is wrong and the file is damaged. Otherwise the end is incomplete.
    pub(super) fn go_on_searching(&mut self) -> Result<Next<'_>, Corrupt> {
        const BEGINNING: &[u8] = b"\r\n";
        while let Some(found) = memmem::find(&self.buffer[self.start..], BEGINNING) {
            let at = found + BEGINNING.len();
            match self.skip_later(at) {
                Ok(()) => {
                    let State::TooLong(corrupt) = std::mem::replace(&mut self.state, State::Reading) else {
                        unreachable!("only called while searching")
                    };
                    self.state = State::Broken(corrupt.clone());
                    return Err(corrupt);
                }
                Err(Obstacle::Short)
                    if !self.is_all && self.buffer.len() - self.start - at < SEARCH_BYTES =>
                {
                    self.drop_before(found);
                    return Ok(Next::More);
                }
                Err(_) => self.drop_before(at),
            }
        }
        let rest = self.buffer.len() - self.start;
        self.drop_before(rest.saturating_sub(BEGINNING.len() - 1));
        let within = if self.in_transaction { TornIn::Transaction } else { TornIn::Request };
        Ok(if self.is_all { Next::Torn(self.torn(within)) } else { Next::More })
    }

    /// Whether something that was written later begins at `at`: a complete request, or a checksum over the
    /// right number of bytes.
    fn skip_later(&self, at: usize) -> Result<(), Obstacle> {
        match self.byte(at)? {
            b'*' => self.skip_request(at),
            b'#' => self.skip_sum(at),
            _ => Err(Obstacle::Malformed(at, String::new())),
        }
    }

    fn skip_sum(&self, at: usize) -> Result<(), Obstacle> {
        let begins = format!("{}{}:", SUM, self.place(at) - self.sums_from());
        self.require(at, begins.as_bytes())
    }

    /// Whether there is a complete request at `at`.
    fn skip_request(&self, at: usize) -> Result<(), Obstacle> {
        let (count, mut at) = self.length(at, b'*')?;
        for _ in 0..count {
            let (length, argument) = self.length(at, b'$')?;
            at = argument.saturating_add(length);
            if at > self.buffer.len() {
                return Err(Obstacle::Short);
            }
            self.require(at, b"\r\n")?;
            at += 2;
        }
        if count == 0 { Err(Obstacle::Malformed(at, String::new())) } else { Ok(()) }
    }
}
