//! Lua's patterns (<https://www.lua.org/manual/5.1/manual.html#5.4.1>), with limited depth and counted work.
//!
//! A pattern is read while it is matched, so as in Lua a malformed part is an error only if the match gets there.

use std::ops::Range;

use super::class::Class;
use crate::scripting::lua::frame::Frame;

const CAPTURES_MAX: usize = 32;
/// The number of repetitions and parentheses that a match may have to return to.
const DEPTH_MAX: usize = 2000;

/// Positions fit 32 bits, since no block of Lua is larger.
#[derive(Clone, Copy)]
enum Capture {
    Open(u32),
    Closed(u32, u32),
    Position(u32),
}

/// The value of a capture.
pub(super) enum Captured<'a> {
    Text(&'a [u8]),
    /// Counted from 1.
    Position(u32),
}

pub(super) struct Matcher<'a> {
    pub frame: Frame<'a>,
    pub text: &'a [u8],
    /// The number of captures.
    pub count: usize,
    captures: [Capture; CAPTURES_MAX],
    depth: usize,
}

impl<'a> Matcher<'a> {
    #[inline]
    pub fn new(frame: Frame<'a>, text: &'a [u8]) -> Matcher<'a> {
        Matcher { frame, text, count: 0, captures: [Capture::Open(0); _], depth: 0 }
    }

    /// The first match that begins at `from`, or later unless it is anchored.
    pub fn search(&mut self, pattern: &[u8], from: usize, is_anchored: bool) -> Option<Range<usize>> {
        self.count = 0;
        let last = if is_anchored { from } else { self.text.len() };
        (from..last + 1).find_map(|start| Some(start..self.end_of(pattern, start)?))
    }

    /// A capture of the last match, counted from 0. In a pattern without any, the whole match is the first.
    pub fn captured(&self, number: usize, whole: &Range<usize>) -> Captured<'a> {
        match self.captures[..self.count].get(number) {
            Some(&Capture::Closed(start, end)) => Captured::Text(&self.text[start as usize..end as usize]),
            Some(Capture::Position(at)) => Captured::Position(at + 1),
            Some(Capture::Open(_)) => self.frame.fail("unfinished capture"),
            None if number == 0 => Captured::Text(&self.text[whole.clone()]),
            None => self.frame.fail("invalid capture index"),
        }
    }

    /// Matches the rest of a pattern one level deeper.
    #[inline]
    fn attempt(&mut self, pattern: &[u8], at: usize) -> Option<usize> {
        if self.depth == DEPTH_MAX {
            self.frame.fail("pattern too complex");
        }
        self.depth += 1;
        let end = self.end_of(pattern, at);
        self.depth -= 1;
        end
    }

    /// Where a match ends that begins here. A failure leaves the captures as they were.
    fn end_of(&mut self, mut pattern: &[u8], mut at: usize) -> Option<usize> {
        loop {
            (at, pattern) = match pattern {
                [] => return Some(at),
                [b'$'] => return (at == self.text.len()).then_some(at),
                [b'(', b')', rest @ ..] => return self.open(Capture::Position(at as u32), rest, at),
                [b'(', rest @ ..] => return self.open(Capture::Open(at as u32), rest, at),
                [b')', rest @ ..] => return self.close(rest, at),
                [b'%', b'b', rest @ ..] => self.balanced(rest, at)?,
                [b'%', b'f', rest @ ..] => (at, self.frontier(rest, at)?),
                [b'%', digit @ b'0'..=b'9', rest @ ..] => (self.same_again(*digit, at)?, rest),
                [first, rest @ ..] => match self.class(*first, rest) {
                    (class, [b'*' | b'-' | b'?', rest @ ..]) if !self.has(class, at) => (at, rest),
                    (class, [b'*', rest @ ..]) => return self.longest(class, rest, at, at + 1),
                    (class, [b'-', rest @ ..]) => return self.shortest(class, rest, at),
                    (_, [b'?', rest @ ..]) => {
                        return self.attempt(rest, at + 1).or_else(|| self.attempt(rest, at));
                    }
                    (class, _) if !self.has(class, at) => return None,
                    (class, [b'+', rest @ ..]) => return self.longest(class, rest, at + 1, at + 1),
                    (_, rest) => (at + 1, rest),
                },
            };
        }
    }

    #[inline]
    fn class<'p>(&self, first: u8, rest: &'p [u8]) -> (Class<'p>, &'p [u8]) {
        Class::read(first, rest).unwrap_or_else(|text| self.frame.fail(text))
    }

    #[inline]
    fn has(&self, class: Class<'_>, at: usize) -> bool {
        self.frame.spend(class.steps());
        self.text.get(at).is_some_and(|byte| class.has(*byte))
    }

    /// A repetition that must reach `least`, and is known to reach `end`.
    fn longest(&mut self, class: Class<'_>, rest: &[u8], least: usize, mut end: usize) -> Option<usize> {
        while self.has(class, end) {
            end += 1;
        }
        (least..end + 1).rev().find_map(|at| self.attempt(rest, at))
    }

    fn shortest(&mut self, class: Class<'_>, rest: &[u8], mut at: usize) -> Option<usize> {
        loop {
            match self.attempt(rest, at) {
                None if self.has(class, at) => at += 1,
                end => return end,
            }
        }
    }

    fn open(&mut self, capture: Capture, rest: &[u8], at: usize) -> Option<usize> {
        let Some(place) = self.captures.get_mut(self.count) else { self.frame.fail("too many captures") };
        (*place, self.count) = (capture, self.count + 1);
        self.frame.spend(1);
        let end = self.attempt(rest, at);
        self.count -= usize::from(end.is_none());
        end
    }

    fn close(&mut self, rest: &[u8], at: usize) -> Option<usize> {
        let open = |number| {
            if let Capture::Open(start) = self.captures[number] { Some((number, start)) } else { None }
        };
        let Some((number, start)) = (0..self.count).rev().find_map(open) else {
            self.frame.fail("invalid pattern capture")
        };
        self.captures[number] = Capture::Closed(start, at as u32);
        self.attempt(rest, at).or_else(|| {
            self.captures[number] = Capture::Open(start);
            None
        })
    }

    /// `%b`. Returns where the text and the pattern go on.
    fn balanced<'p>(&self, pattern: &'p [u8], at: usize) -> Option<(usize, &'p [u8])> {
        let [opening, closing, rest @ ..] = pattern else { self.frame.fail("unbalanced pattern") };
        let mut level = self.has(Class::Byte(*opening), at).then_some(1)?;
        let inner = self.text[at + 1..].iter().position(|byte| {
            self.frame.spend(1);
            level += if byte == closing { -1 } else { i64::from(byte == opening) };
            level == 0
        })?;
        Some((at + inner + 2, rest))
    }

    /// `%f`. Zeros are assumed before and after the text.
    fn frontier<'p>(&self, pattern: &'p [u8], at: usize) -> Option<&'p [u8]> {
        let [b'[', set @ ..] = pattern else { self.frame.fail("missing '[' after '%f' in pattern") };
        let (class, rest) = self.class(b'[', set);
        self.frame.spend(class.steps());
        let has = |at: usize| class.has(self.text.get(at).copied().unwrap_or(0));
        (has(at) && !has(at.wrapping_sub(1))).then_some(rest)
    }

    /// `%1` to `%9`.
    fn same_again(&self, digit: u8, at: usize) -> Option<usize> {
        let earlier = match self.captures[..self.count].get(usize::from(digit.wrapping_sub(b'1'))) {
            Some(&Capture::Closed(start, end)) => &self.text[start as usize..end as usize],
            Some(Capture::Position(_)) => return None,
            _ => self.frame.fail("invalid capture index"),
        };
        self.frame.spend(1 + earlier.len() / 64);
        self.text[at..].starts_with(earlier).then_some(at + earlier.len())
    }
}
