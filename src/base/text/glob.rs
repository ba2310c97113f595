//! One [pattern](super::pattern) for many texts, as in KEYS and SCAN.
//!
//! The plain matcher reads a long class or a run of stars again for each text, and a long part after a star again for each
//! byte. Once that has been slow, an automaton takes over. It reads the pattern once, and tries 64 positions in it at a
//! time (Shift-And). Its state `n` means that `n` elements other than stars have matched.

use std::cell::Cell;

use super::pattern::{Case, GlobMatch, Member, each_member, element, matches};

/// The plain matcher may read this many bytes of the pattern for each byte of a text.
const READ_BYTES_MAX: usize = 32;
/// Keeps an automaton near 4 MB. A text that gets further into the pattern is left to the plain matcher.
const BLOCKS_MAX: usize = 2048;

/// A pattern that keeps what it has prepared from one text to the next.
pub struct Glob<'a> {
    pattern: &'a [u8],
    case: Case,
    automaton: Cell<Option<Box<Automaton>>>,
}

impl<'a> Glob<'a> {
    /// It prepares nothing yet.
    #[inline]
    pub fn new(pattern: &'a [u8], case: Case) -> Glob<'a> {
        Glob { pattern, case, automaton: Cell::new(None) }
    }

    /// The pattern of KEYS or of a scan. For these `*` means none, so it also finds an empty name.
    #[inline]
    pub fn of_scan(pattern: &'a [u8]) -> Option<Glob<'a>> {
        (pattern != b"*").then(|| Glob::new(pattern, Case::Matters))
    }

    /// The pattern as it was given.
    pub fn pattern(&self) -> &'a [u8] {
        self.pattern
    }

    /// Whether the pattern matches the whole text.
    #[inline]
    pub fn matches(&self, text: &[u8]) -> bool {
        let is_long = self.pattern.len() > READ_BYTES_MAX && !text.is_empty();
        is_long
            .then(|| self.try_long(text))
            .flatten()
            .unwrap_or_else(|| matches(self.pattern, text, self.case))
    }

    fn try_long(&self, text: &[u8]) -> Option<bool> {
        let mut automaton = self.automaton.take();
        let plain = if automaton.is_none() { self.try_plain(text) } else { None };
        let result = plain.or_else(|| automaton.get_or_insert_default().run(self, text));
        self.automaton.set(automaton);
        result
    }

    fn try_plain(&self, text: &[u8]) -> Option<bool> {
        let mut left_bytes = text.len().saturating_mul(READ_BYTES_MAX);
        let may_spend = |bytes| left_bytes.checked_sub(bytes).map(|left| left_bytes = left).is_some();
        GlobMatch::default().resume(self.pattern, text, self.case, may_spend)
    }
}

/// Each word has a bit for each of 64 states.
struct Block {
    /// For each byte, the states from which it leads to the next.
    advancing: [u64; 256],
    /// The states at a star, which any byte keeps.
    stars: u64,
    /// The state at the end of the pattern.
    end: u64,
}

#[derive(Default)]
struct Automaton {
    /// Each is made when the first text reaches it.
    blocks: Vec<Block>,
    /// How much of the pattern the blocks cover.
    read_bytes: usize,
    /// A word for each block, up to the last that has an active state.
    active: Vec<u64>,
}

impl Automaton {
    /// `None` if it would need too many blocks.
    fn run(&mut self, glob: &Glob<'_>, text: &[u8]) -> Option<bool> {
        self.active.clear();
        self.enter_block(glob)?;
        let mut first = 0;
        for byte in text {
            if self.step(*byte, &mut first) {
                self.enter_block(glob)?;
            }
            while self.active.len() > first && self.active.pop_if(|last| *last == 0).is_some() {}
            let Some(idle) = self.active[first..].iter().position(|word| *word != 0) else {
                return Some(false);
            };
            first += idle;
        }
        Some(self.active.iter().zip(&self.blocks).any(|(word, block)| word & block.end != 0))
    }

    /// Moves the states from the block `first` on. True if one leaves the last active block.
    fn step(&mut self, byte: u8, first: &mut usize) -> bool {
        let mut carry = 0;
        for (at, (word, block)) in self.active.iter_mut().zip(&self.blocks).enumerate().skip(*first) {
            let (advanced, kept) = (*word & block.advancing[usize::from(byte)], *word & block.stars);
            (*word, carry) = (advanced << 1 | carry | kept, advanced >> 63);
            // Only the last star that was reached has to be retried.
            *first = if kept == 0 { *first } else { at };
        }
        carry != 0
    }

    fn enter_block(&mut self, glob: &Glob<'_>) -> Option<()> {
        if self.active.len() == self.blocks.len() {
            let block = (self.blocks.len() < BLOCKS_MAX).then(|| self.read_block(glob))?;
            self.blocks.push(block);
        }
        self.active.push(1);
        Some(())
    }

    fn read_block(&mut self, glob: &Glob<'_>) -> Block {
        let mut block = Block { advancing: [0; 256], stars: 0, end: 0 };
        for state in 0..u64::BITS {
            let stars = glob.pattern[self.read_bytes..].iter().take_while(|byte| **byte == b'*').count();
            block.stars |= u64::from(stars > 0) << state;
            let rest @ [_, ..] = &glob.pattern[self.read_bytes + stars..] else {
                return Block { end: 1 << state, ..block };
            };
            let (length, bytes) = bytes_of_element(rest, glob.case);
            block
                .advancing
                .iter_mut()
                .zip(bytes)
                .for_each(|(word, is_in)| *word |= u64::from(is_in) << state);
            self.read_bytes += stars + length;
        }
        block
    }
}

/// The length of the first element of a pattern, and which bytes it matches.
fn bytes_of_element(pattern: &[u8], case: Case) -> (usize, [bool; 256]) {
    let [b'[', class @ ..] = pattern else {
        return (
            element(pattern, 0, case).0,
            std::array::from_fn(|byte| element(pattern, byte as u8, case).1),
        );
    };
    let (mut bytes, mut seen) = ([false; 256], SeenMembers([[0; 32]; 258]));
    let (length, negated) = each_member(class, |member| {
        if seen.insert(member) {
            bytes.iter_mut().enumerate().for_each(|(byte, is_in)| *is_in |= member.matches(byte as u8, case));
        }
    });
    (1 + length, bytes.map(|is_in| is_in != negated))
}

/// A bit for each possible member of a class. A long class mostly repeats its members.
struct SeenMembers([[u8; 32]; 258]);

impl SeenMembers {
    /// True if the member is new.
    #[inline]
    fn insert(&mut self, member: Member) -> bool {
        let (row, byte) = match member {
            Member::Range(low, high) => (usize::from(low), high),
            Member::Escaped(byte) => (256, byte),
            Member::Literal(byte) => (257, byte),
        };
        let (bits, bit) = (&mut self.0[row][usize::from(byte / 8)], 1 << (byte % 8));
        (*bits & bit == 0).then(|| *bits |= bit).is_some()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn check(pattern: &str, texts: &[String], case: Case) {
        let (glob, mut automaton) = (Glob::new(pattern.as_bytes(), case), Automaton::default());
        for text in texts.iter().map(String::as_bytes) {
            let expected = matches(glob.pattern, text, case);
            assert_eq!((automaton.run(&glob, text), glob.matches(text)), (Some(expected), expected));
        }
    }

    #[test]
    fn pattern_may_end_at_the_end_of_a_block_or_beyond_the_last() {
        for len in [63, 64, 65, 128, 64 * BLOCKS_MAX] {
            let pattern = format!("[{}]{}", "a".repeat(99), "?".repeat(len - 1));
            let glob = Glob::new(pattern.as_bytes(), Case::Matters);
            let found = [1, 0, len - 1, len, len + 1].map(|len| glob.matches(&b"a".repeat(len)));
            assert_eq!(found, [false, false, false, true, false]);
            assert!(glob.automaton.take().is_some_and(|it| it.blocks.len() <= BLOCKS_MAX));
        }
    }

    proptest! {
        #[test]
        fn odd_elements_match_as_in_the_plain_matcher(
            pattern in r"\*?\[?[aBé*?\[\]^\\-]{0,5}\*?",
            texts in prop::collection::vec(r"[abABé\]\\-]{1,3}", 30),
        ) {
            check(&pattern, &texts, Case::Matters);
            check(&pattern, &texts, Case::Ignored);
        }

        #[test]
        fn several_blocks_match_as_in_the_plain_matcher(
            pattern in r"(\*{0,2}(a|\?|\[ab\]){0,90}b?){1,4}\*?",
            texts in prop::collection::vec("(a{1,150}b?){1,5}", 10),
        ) {
            check(&pattern, &texts, Case::Matters);
        }
    }
}
