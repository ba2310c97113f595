//! Finds the commands in the backlog without copying their arguments.

use std::ops::Range;

use super::Backlog;

/// The number of words of a command whose positions are kept.
const WORDS_MAX: usize = 8;

/// The first words of a command in the backlog.
#[derive(Debug)]
pub struct Head<'a> {
    backlog: &'a Backlog,
    words: [Range<u64>; WORDS_MAX],
    /// The offset after the command.
    pub end: u64,
}

impl<'a> Head<'a> {
    /// The command at this offset. `None` unless the backlog has all of it. Any other line, such as a blank one, counts as a
    /// command without words.
    pub fn at(backlog: &'a Backlog, offset: u64) -> Option<Head<'a>> {
        let mut cursor = Cursor { backlog, offset, rest: &[] };
        let mut words = [const { 0..0 }; WORDS_MAX];
        for index in 0..cursor.line(b'*')? {
            let length = cursor.line(b'$')?;
            if let Some(word) = words.get_mut(index as usize) {
                *word = cursor.offset..cursor.offset.saturating_add(length);
            }
            cursor.skip(length.saturating_add(2));
        }
        (cursor.offset <= backlog.range().end).then_some(Head { backlog, words, end: cursor.offset })
    }

    /// Copies the beginning of a word into `buffer`, and returns it. A word that the command lacks is empty.
    pub fn word<'b>(&self, index: usize, buffer: &'b mut [u8]) -> &'b mut [u8] {
        let word = self.words.get(index).cloned().unwrap_or_default();
        let mut cursor = Cursor { backlog: self.backlog, offset: word.start, rest: &[] };
        let length = (word.end - word.start).min(buffer.len() as u64) as usize;
        buffer[..length].fill_with(|| cursor.byte().unwrap_or_default());
        &mut buffer[..length]
    }
}

struct Cursor<'a> {
    backlog: &'a Backlog,
    offset: u64,
    /// The bytes from the offset to the end of their block, or none.
    rest: &'a [u8],
}

impl Cursor<'_> {
    fn byte(&mut self) -> Option<u8> {
        if self.rest.is_empty() {
            self.rest = self.backlog.read(self.offset)?;
        }
        let byte = self.rest.first().copied()?;
        self.skip(1);
        Some(byte)
    }

    fn skip(&mut self, bytes: u64) {
        self.offset = self.offset.saturating_add(bytes);
        self.rest = self.rest.get(bytes as usize..).unwrap_or_default();
    }

    /// Reads a line, and returns the number that follows the mark. A line that begins otherwise has the number 0.
    fn line(&mut self, mark: u8) -> Option<u64> {
        let (first, mut number) = (self.byte()?, 0_u64);
        let mut byte = first;
        while byte != b'\n' {
            byte = self.byte()?;
            if first == mark && byte.is_ascii_digit() {
                number = number.saturating_mul(10).saturating_add(u64::from(byte - b'0'));
            }
        }
        Some(number)
    }
}

#[cfg(test)]
mod tests {
    use seawall_base::protocol::client::encode;

    use super::*;

    #[test]
    fn commands_are_found_across_blocks_and_only_when_they_are_whole() {
        let (mut stream, mut expected) = (b"\n".to_vec(), vec![(Vec::new(), 1)]);
        for length in [0, 7, 20_000, 300_000, 3] {
            let name = format!("name{length}").into_bytes();
            encode(&mut stream, &[name.clone(), vec![b'\n'; length], b"*1".to_vec()]);
            expected.push((name, stream.len() as u64));
        }
        let (mut backlog, mut found, mut offset) = (Backlog::new(0), Vec::new(), 0);
        for piece in stream.chunks(997) {
            backlog.append(piece);
            while let Some(head) = Head::at(&backlog, offset) {
                offset = head.end;
                found.push((head.word(0, &mut [0; 16]).to_vec(), offset));
            }
        }
        assert_eq!(found, expected);
    }
}
