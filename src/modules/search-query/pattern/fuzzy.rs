//! Levenshtein distance in characters. Only a band around the diagonal of the table is computed, and a term reuses the
//! rows of the beginning that it shares with the term before.

use crate::words::{begins_with_single, is_single};
use crate::work::Work;

/// FT.SPELLCHECK allows four edits, and a query three.
const EDITS_MAX: u8 = 4;
/// The band, and one cell beyond it.
const CELLS: usize = 2 * EDITS_MAX as usize + 2;
const FAR: u8 = EDITS_MAX + 1;

#[derive(Clone, Copy, Debug)]
struct Row {
    /// In row `r`, cell `c` is the distance to the first `r + c - edits` characters of the word.
    cells: [u8; CELLS],
    /// Whether any cell is within the distance.
    is_alive: bool,
    term_bytes: usize,
}

#[derive(Clone, Debug)]
pub(super) struct Fuzzy {
    word: Vec<u32>,
    edits: u8,
    is_of_singles: bool,
    /// One for each character of `seen`, after that of the empty text.
    rows: Vec<Row>,
    seen: Vec<u8>,
}

/// The bytes of each character as a number, and their count. The first byte alone decides the count, so that texts
/// with one beginning are split alike even if they are not UTF-8.
fn characters(mut text: &[u8]) -> impl Iterator<Item = (u32, usize)> {
    std::iter::from_fn(move || {
        let len = text.first()?.leading_ones().clamp(1, 4) as usize;
        let character = text.split_off(..len.min(text.len()))?;
        Some((character.iter().fold(0, |sum, byte| sum << 8 | u32::from(*byte)), len))
    })
}

impl Fuzzy {
    pub(super) fn new(word: &[u8], edits: u8) -> Fuzzy {
        let is_of_singles = begins_with_single(word);
        let (word, edits): (Vec<_>, _) = (characters(word).map(|it| it.0).collect(), edits.min(EDITS_MAX));
        let mut cells = [FAR; CELLS];
        for len in (0..=edits).take(word.len() + 1) {
            cells[usize::from(edits + len)] = len;
        }
        Fuzzy {
            word,
            edits,
            is_of_singles,
            rows: vec![Row { cells, is_alive: true, term_bytes: 0 }],
            seen: Vec::new(),
        }
    }

    /// Every Chinese character and every emoji is one edit away from `x`, and yet none is a misspelling of it.
    pub(super) fn is_unlike(&self, term: &[u8]) -> bool {
        !self.is_of_singles && is_single(term)
    }

    pub(super) fn matches(&mut self, term: &[u8], work: &mut Work) -> bool {
        let shared_bytes = self.seen.iter().zip(term).take_while(|(one, other)| one == other).count();
        while self.rows.pop_if(|row| row.term_bytes > shared_bytes).is_some() {}
        let kept_bytes = self.last().term_bytes;
        let mut rest = characters(&term[kept_bytes..]);
        while self.last().is_alive
            && let Some((character, len)) = rest.next()
        {
            work.spend(2);
            self.rows.push(self.next_row(character, len));
        }
        self.seen.truncate(kept_bytes);
        self.seen.extend_from_slice(&term[kept_bytes..self.last().term_bytes.min(term.len())]);
        let cell = (self.word.len() + usize::from(self.edits)).checked_sub(self.rows.len() - 1);
        cell.and_then(|at| self.last().cells.get(at)).is_some_and(|distance| *distance <= self.edits)
    }

    pub(super) fn rejected_prefix(&self) -> Option<&[u8]> {
        (!self.last().is_alive && self.last().term_bytes == self.seen.len()).then_some(&self.seen)
    }

    fn last(&self) -> &Row {
        &self.rows[self.rows.len() - 1]
    }

    fn next_row(&self, character: u32, len: usize) -> Row {
        let (above, edits) = (self.last(), usize::from(self.edits));
        let mut row = Row { cells: [FAR; CELLS], is_alive: false, term_bytes: above.term_bytes + len };
        let mut left = FAR;
        for at in 0..=2 * edits {
            let Some(column) = (self.rows.len() + at).checked_sub(edits).filter(|it| *it <= self.word.len())
            else {
                continue;
            };
            let differs = column == 0 || self.word[column - 1] != character;
            left = (above.cells[at] + u8::from(differs)).min(above.cells[at + 1].min(left) + 1).min(FAR);
            row.cells[at] = left;
            row.is_alive |= left <= self.edits;
        }
        row
    }
}
