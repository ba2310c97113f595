//! The predicates of ARGREP. The test of an element can stop anywhere, and go on in the next step.

use memchr::memmem::Finder;
use seawall_base::text::Case;
use seawall_base::text::pattern::GlobMatch;
use seawall_base::work::Work;

use crate::automaton::Automaton;
use crate::posix;
use crate::work::{BYTES_PER_UNIT, step_bytes};

/// The automata of one command share this much, which bounds the time to compile them.
const AUTOMATA_BYTES_MAX: usize = 4 << 20;
/// The regular expressions that follow this many bytes of them are compiled in later steps.
const COMPILED_AT_ONCE_BYTES: usize = 2048;
/// What a predicate costs beside the bytes that it reads.
const TEST_UNITS: usize = 3;
/// A byte of a glob pattern counts each time it is tried.
const GLOB_BYTES_PER_UNIT: usize = 2;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    Exact,
    Match,
    Glob,
    Re,
}

pub type Pattern<'a> = (Kind, &'a [u8]);

#[derive(Debug)]
enum Predicate {
    Exact(Vec<u8>),
    Contains(Box<Contains>),
    Glob(Vec<u8>, GlobMatch),
    Regex(Box<Automaton>),
}

impl Predicate {
    #[inline]
    fn test(&mut self, text: &[u8], case: Case, lowered: &mut Vec<u8>, work: &mut Work) -> Option<bool> {
        match self {
            Predicate::Exact(wanted) => {
                work.spend_step(wanted.len().min(text.len()) / BYTES_PER_UNIT);
                Some(if case == Case::Matters { wanted == text } else { wanted.eq_ignore_ascii_case(text) })
            }
            Predicate::Contains(part) => part.search(text, (case == Case::Ignored).then_some(lowered), work),
            Predicate::Glob(pattern, progress) => {
                let mut unpaid_bytes = 0;
                let may_spend = |bytes| {
                    unpaid_bytes = unpaid_bytes % GLOB_BYTES_PER_UNIT + bytes;
                    work.begin_step(unpaid_bytes / GLOB_BYTES_PER_UNIT).is_some()
                };
                progress.resume(pattern, text, case, may_spend).inspect(|_| *progress = GlobMatch::default())
            }
            Predicate::Regex(automaton) => automaton.search(text, work),
        }
    }

    fn memory_bytes(&self) -> usize {
        match self {
            Predicate::Exact(text) | Predicate::Glob(text, _) => text.len(),
            Predicate::Contains(part) => part.finder.needle().len(),
            Predicate::Regex(automaton) => automaton.memory_bytes(),
        }
    }
}

#[derive(Debug)]
struct Contains {
    /// With NOCASE, the text to find is in lower case.
    finder: Finder<'static>,
    /// No match begins before this offset.
    searched: usize,
}

impl Contains {
    fn new(text: &[u8], case: Case) -> Contains {
        let lowered = (case == Case::Ignored).then(|| text.to_ascii_lowercase());
        Contains { finder: Finder::new(lowered.as_deref().unwrap_or(text)).into_owned(), searched: 0 }
    }

    /// Searches the next window. Windows overlap by the length of the needle. With a buffer, it ignores case.
    fn search(&mut self, text: &[u8], lowered: Option<&mut Vec<u8>>, work: &mut Work) -> Option<bool> {
        let (start, needle_len) = (std::mem::take(&mut self.searched), self.finder.needle().len());
        let end = text.len().min(start + step_bytes().max(needle_len) + needle_len);
        let mut window = &text[start..end];
        if let Some(lowered) = lowered {
            window.clone_into(lowered);
            lowered.make_ascii_lowercase();
            window = lowered;
        }
        work.spend_step(window.len() / BYTES_PER_UNIT);
        let is_found = self.finder.find(window).is_some();
        if is_found || end == text.len() {
            return Some(is_found);
        }
        self.searched = end - needle_len;
        None
    }
}

#[derive(Debug)]
pub struct Filter {
    /// Regular expressions come last.
    predicates: Vec<Predicate>,
    regexes: Vec<Vec<u8>>,
    /// How many of the regular expressions are among the predicates.
    compiled: usize,
    case: Case,
    needs_all: bool,
    /// The predicate at which the test of an element has stopped.
    next: usize,
    lowered: Vec<u8>,
}

impl Filter {
    pub fn new(patterns: &[Pattern<'_>], case: Case, needs_all: bool) -> Filter {
        let (mut predicates, mut regexes) = (Vec::new(), Vec::new());
        for &(kind, text) in patterns {
            match kind {
                Kind::Exact => predicates.push(Predicate::Exact(text.to_vec())),
                Kind::Match => predicates.push(Predicate::Contains(Box::new(Contains::new(text, case)))),
                Kind::Glob => predicates.push(Predicate::Glob(text.to_vec(), GlobMatch::default())),
                Kind::Re => regexes.push(text.to_vec()),
            }
        }
        Filter { predicates, regexes, compiled: 0, case, needs_all, next: 0, lowered: Vec::new() }
    }

    pub fn is_compiled(&self) -> bool {
        self.compiled == self.regexes.len()
    }

    /// Compiles the next regular expressions. An error is a message for the client.
    pub fn compile_some(&mut self) -> Result<(), &'static str> {
        let (mut bytes, ignores_case) = (0, self.case == Case::Ignored);
        while let Some(pattern) = self.regexes.get(self.compiled).filter(|_| bytes < COMPILED_AT_ONCE_BYTES) {
            let automaton = posix::compile(pattern, ignores_case, AUTOMATA_BYTES_MAX / self.regexes.len())?;
            self.predicates.push(Predicate::Regex(Box::new(automaton)));
            self.compiled += 1;
            bytes += TEST_UNITS * BYTES_PER_UNIT + pattern.len();
        }
        Ok(())
    }

    /// Whether a compiled filter accepts a text. After `None` the next call must get the same text.
    pub fn test(&mut self, text: &[u8], work: &mut Work) -> Option<bool> {
        while !work.is_spent() {
            let holds = self.predicates[self.next].test(text, self.case, &mut self.lowered, work)?;
            work.spend_step(TEST_UNITS);
            self.next += 1;
            if holds != self.needs_all || self.next == self.predicates.len() {
                self.next = 0;
                return Some(holds);
            }
        }
        None
    }

    pub fn memory_bytes(&self) -> usize {
        let parts =
            self.predicates.iter().map(Predicate::memory_bytes).chain(self.regexes.iter().map(Vec::len));
        self.lowered.capacity() + parts.sum::<usize>()
    }
}
