//! Tests terms against a pattern. Every test takes time linear in the term, whatever the pattern.

mod fuzzy;
mod wildcard;

use memchr::memmem::Finder;

use self::fuzzy::Fuzzy;
use self::wildcard::Wildcard;
pub use self::wildcard::{WILDCARD_BYTES_MAX, is_within_limit};
use crate::query::Pattern;
use crate::work::Work;

/// A compiled [`Pattern`]. Terms may come in any order, but sorted ones are faster.
#[derive(Clone, Debug)]
pub struct Matcher {
    prefix: Vec<u8>,
    rest: Rest,
}

/// What may follow the prefix.
#[derive(Clone, Debug)]
enum Rest {
    Empty,
    Any,
    Suffix(Vec<u8>),
    Infix(Box<Finder<'static>>),
    Wildcard(Box<Wildcard>),
    Fuzzy(Fuzzy),
}

impl Matcher {
    /// Compiles a pattern.
    pub fn new(pattern: &Pattern) -> Matcher {
        let (prefix, rest) = match pattern {
            Pattern::Exact(text) => (text.clone(), Rest::Empty),
            Pattern::Prefix(text) => (text.clone(), Rest::Any),
            Pattern::Suffix(text) => (Vec::new(), Rest::Suffix(text.clone())),
            Pattern::Infix(text) => (Vec::new(), Rest::Infix(Box::new(Finder::new(text).into_owned()))),
            Pattern::Wildcard(text) => {
                (wildcard::prefix(text), Rest::Wildcard(Box::new(Wildcard::new(text))))
            }
            Pattern::Fuzzy(text, edits) => (Vec::new(), Rest::Fuzzy(Fuzzy::new(text, *edits))),
        };
        Matcher { prefix, rest }
    }

    /// Every term that matches begins with this.
    pub fn prefix(&self) -> &[u8] {
        &self.prefix
    }

    /// Whether the whole term fits. The caller leaves out stems and phonetic codes.
    #[inline]
    pub fn matches(&mut self, term: &[u8], work: &mut Work) -> bool {
        work.spend(1 + term.len() / 8);
        let rest = if self.prefix.is_empty() { Some(term) } else { term.strip_prefix(&self.prefix[..]) };
        let Some(rest) = rest else { return false };
        match &mut self.rest {
            Rest::Empty => rest.is_empty(),
            Rest::Any => true,
            Rest::Suffix(suffix) => rest.ends_with(suffix),
            Rest::Infix(finder) => finder.find(rest).is_some(),
            Rest::Wildcard(wildcard) => wildcard.matches(rest, work),
            Rest::Fuzzy(fuzzy) => fuzzy.matches(rest, work) && !fuzzy.is_unlike(rest),
        }
    }

    /// A beginning of the last term that was tested, with which no term can match. A scan may seek past such terms.
    pub fn rejected_prefix(&self) -> Option<&[u8]> {
        match &self.rest {
            Rest::Fuzzy(fuzzy) => fuzzy.rejected_prefix(),
            _ => None,
        }
    }
}
