//! ARGREP: the elements of a range that fit some predicates.

use std::collections::VecDeque;

use seawall_base::protocol::reply::Reply;
use seawall_base::text::Case;
use seawall_base::work::Work;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

use super::common::{READING, parse_index, parse_limit, reply_index};
use super::scan::{self, LOOKUP_UNITS, Scan, Step};
use crate::filter::{Filter, Kind, Pattern};
use crate::store::{Array, Span};

const PREDICATES_MAX: usize = 250;
const PATTERN_BYTES_MAX: usize = 2048;
/// How many lists of found indexes a step frees.
const FREED_PER_STEP: usize = 64;

pub const ARGREP: Command = Command {
    name: "argrep",
    arity: -6,
    summary: "Returns the indexes of the elements in a range that equal, contain or match some texts.",
    complexity: "O(M * P) with the bytes in the range and the number of predicates",
    syntax: "key start end <EXACT string | MATCH string | GLOB pattern | RE pattern> \
             [<EXACT string | MATCH string | GLOB pattern | RE pattern> ...] \
             [AND | OR] [LIMIT limit] [WITHVALUES] [NOCASE]",
    handler: argrep,
    ..READING
};

fn argrep(call: &mut Call<'_>) -> Result<(), Failure> {
    let (first, last) = (parse_bound(call.arg(2))?, parse_bound(call.arg(3))?);
    let (patterns, options) = parse_query(call)?;
    let case = if options.ignores_case { Case::Ignored } else { Case::Matters };
    let mut filter = Filter::new(&patterns, case, options.needs_all);
    filter.compile_some().map_err(refusal)?;
    scan::answer(call, |array, _| {
        let highest = array.end().saturating_sub(1);
        let span = Span::between(first.unwrap_or(highest), last.unwrap_or(highest));
        Ok(Search { span: Some(span), filter, options, found: VecDeque::new(), count: 0 })
    })
}

/// `None` stands for the highest index in use.
fn parse_bound(text: &[u8]) -> Result<Option<u64>, Failure> {
    match text {
        b"-" => Ok(Some(0)),
        b"+" => Ok(None),
        _ => parse_index(text).map(Some),
    }
}

fn refusal(message: &str) -> Failure {
    Failure::new(format!("ERR {message}"))
}

#[derive(Debug, Default)]
struct Options {
    needs_all: bool,
    ignores_case: bool,
    has_values: bool,
    limit: Option<usize>,
}

/// Predicates and options may come in any order.
fn parse_query<'a>(call: &Call<'a>) -> Result<(Vec<Pattern<'a>>, Options), Failure> {
    let (mut words, mut patterns, mut options) = (call.request.iter_from(4), Vec::new(), Options::default());
    while let Some(word) = words.next() {
        let mut value = || words.next().ok_or(Failure::SYNTAX);
        match &word[..word.len().min(11)].to_ascii_lowercase()[..] {
            b"exact" => add_pattern(&mut patterns, (Kind::Exact, value()?))?,
            b"match" => add_pattern(&mut patterns, (Kind::Match, value()?))?,
            b"glob" => add_pattern(&mut patterns, (Kind::Glob, value()?))?,
            b"re" => add_pattern(&mut patterns, (Kind::Re, value()?))?,
            b"limit" => options.limit = Some(parse_limit(value()?)?),
            b"withvalues" => options.has_values = true,
            b"nocase" => options.ignores_case = true,
            word @ (b"and" | b"or") => options.needs_all = word == b"and",
            _ => return Err(Failure::SYNTAX),
        }
    }
    if patterns.is_empty() { Err(Failure::SYNTAX) } else { Ok((patterns, options)) }
}

fn add_pattern<'a>(patterns: &mut Vec<Pattern<'a>>, (kind, text): Pattern<'a>) -> Result<(), Failure> {
    if patterns.len() == PREDICATES_MAX {
        return Err(Failure::new(format!("ERR too many predicates, maximum is {PREDICATES_MAX}")));
    }
    if kind == Kind::Re && text.len() > PATTERN_BYTES_MAX {
        return Err(Failure::new(format!(
            "ERR regular expression is too long, maximum is {PATTERN_BYTES_MAX} bytes"
        )));
    }
    patterns.push((kind, text));
    Ok(())
}

/// Finds all indexes first, since the reply begins with their number.
#[derive(Debug)]
struct Search {
    /// `None` when all are found.
    span: Option<Span>,
    filter: Filter,
    options: Options,
    /// A list for each step, so that none is moved when it is long.
    found: VecDeque<std::vec::IntoIter<u64>>,
    /// The indexes in these lists.
    count: usize,
}

impl Scan for Search {
    fn step(&mut self, array: &Array, step: &mut Step, reply: &mut Reply<'_>) -> bool {
        if !self.filter.is_compiled() {
            return self.filter.compile_some().inspect_err(|why| reply.error(refusal(why).text())).is_err();
        }
        if let Some(span) = self.span.take() {
            self.span = self.find_some(array, span, &mut step.work);
            if self.span.is_some() {
                return false;
            }
            reply.array(self.count);
        }
        self.write_some(array, step, reply);
        self.count == 0
    }

    fn held_bytes(&self) -> usize {
        self.filter.memory_bytes() + self.count * size_of::<u64>()
    }

    fn free_step(&mut self) -> bool {
        self.found.truncate(self.found.len().saturating_sub(FREED_PER_STEP));
        self.found.is_empty()
    }
}

impl Search {
    /// Returns what is left to search. It begins with the element whose test has stopped.
    fn find_some(&mut self, array: &Array, mut span: Span, work: &mut Work) -> Option<Span> {
        let (mut found, mut stopped) = (Vec::new(), None);
        array.walk(&mut span.clone(), |index, element| {
            match self.filter.test(element.text(&mut itoa::Buffer::new()), work) {
                Some(is_accepted) => found.extend(is_accepted.then_some(index)),
                None => stopped = Some(index),
            }
            stopped.is_none() && Some(self.count + found.len()) != self.options.limit
        });
        found.shrink_to_fit();
        self.count += found.len();
        self.found.extend((!found.is_empty()).then(|| found.into_iter()));
        span.skip(span.distance(stopped?));
        Some(span)
    }

    fn write_some(&mut self, array: &Array, step: &mut Step, reply: &mut Reply<'_>) {
        while !step.work.is_spent()
            && let Some(index) = self.take_found()
        {
            if self.options.has_values {
                step.write_pair(reply, index, array.get(index));
            } else {
                reply_index(reply, index);
            }
            step.work.spend_step(LOOKUP_UNITS);
        }
    }

    fn take_found(&mut self) -> Option<u64> {
        if self.found.front()?.as_slice().is_empty() {
            self.found.pop_front();
        }
        self.found.front_mut()?.next().inspect(|_| self.count -= 1)
    }
}
