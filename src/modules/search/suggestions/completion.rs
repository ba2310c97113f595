//! Finds and writes the best suggestions for a prefix, in slices.

use std::cmp::Ordering;
use std::collections::BinaryHeap;

use seawall_base::protocol::reply::{Mark, Reply};
use seawall_data::types::module::ModuleValue;
use seawall_engine::LongRead;
use seawall_search_query::work::Work;

use super::list::{Page, Suggestions};
use super::prefix::Prefix;

const PAGE_UNITS: usize = 15;
const ENTRY_UNITS: usize = 3;
const HIT_UNITS: usize = 20;
const BYTES_PER_UNIT: usize = 16;
const FREED_ALLOCATIONS: usize = 4096;
/// TRIM leaves out what the best score exceeds by more than this factor.
const TRIM_FACTOR: f32 = 10.0;

#[derive(Default, Debug)]
pub struct Options {
    pub most: usize,
    pub is_fuzzy: bool,
    pub is_trimmed: bool,
    pub has_scores: bool,
    pub has_payloads: bool,
}

/// The better hit is the lesser. Equal scores are in the order of their texts.
#[derive(Debug)]
struct Hit {
    score: f32,
    page: usize,
    entry: usize,
}

impl Ord for Hit {
    fn cmp(&self, other: &Hit) -> Ordering {
        other.score.total_cmp(&self.score).then((self.page, self.entry).cmp(&(other.page, other.entry)))
    }
}

impl PartialOrd for Hit {
    fn partial_cmp(&self, other: &Hit) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Hit {
    fn eq(&self, other: &Hit) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Hit {}

#[derive(Debug)]
pub struct Completion {
    suggestions: Suggestions,
    prefix: Prefix,
    options: Options,
    unread_pages: std::ops::Range<usize>,
    best: BinaryHeap<Hit>,
    /// The best hit is the last.
    sorted: Vec<Hit>,
    array: Option<Mark>,
    written_hits: usize,
}

impl Completion {
    pub fn new(suggestions: Suggestions, text: &[u8], options: Options) -> Completion {
        let prefix = Prefix::new(text, options.is_fuzzy);
        let (unread_pages, best, sorted) = (pages_for(&suggestions, &prefix), BinaryHeap::new(), Vec::new());
        Completion { suggestions, prefix, options, unread_pages, best, sorted, array: None, written_hits: 0 }
    }

    fn may_have_hit(&self, page: &Page) -> bool {
        let (ends @ [first, last], worst) =
            (page.ends(), self.best.peek().filter(|_| self.best.len() == self.options.most));
        let is_too_low = worst.is_some_and(|it| it.score > 0.0 && it.score >= page.score_bound);
        (first..=last).contains(&&self.prefix.lower[..]) || !is_too_low && self.prefix.may_fit_between(ends)
    }

    fn read_page(&mut self, page: usize, work: &mut Work) {
        work.spend(PAGE_UNITS);
        if !self.may_have_hit(&self.suggestions.pages[page]) {
            return;
        }
        for (entry, it) in self.suggestions.pages[page].entries.iter().enumerate() {
            work.spend(ENTRY_UNITS + it.text().len() / BYTES_PER_UNIT);
            if let Some(score) = self.prefix.score(it) {
                keep_best(&mut self.best, Hit { score, page, entry }, self.options.most, work);
            }
        }
    }

    fn next_sorted(&self) -> Option<&Hit> {
        let (best, hit) = (self.sorted.last()?, self.sorted.iter().nth_back(self.written_hits)?);
        let is_trimmed = self.options.is_trimmed && best.score > 0.0 && hit.score < best.score / TRIM_FACTOR;
        (!is_trimmed).then_some(hit)
    }

    fn write(&self, hit: &Hit, reply: &mut Reply<'_>, work: &mut Work) {
        let (entry, start) = (&self.suggestions.pages[hit.page].entries[hit.entry], reply.position());
        reply.bulk(entry.text());
        if self.options.has_scores {
            reply.double(hit.score.into());
        }
        if self.options.has_payloads {
            if entry.payload().is_empty() { reply.null() } else { reply.bulk(entry.payload()) }
        }
        work.spend(HIT_UNITS + reply.position().saturating_sub(start) / BYTES_PER_UNIT);
    }

    /// False if nothing was left to do.
    fn advance(&mut self, reply: &mut Reply<'_>, work: &mut Work) -> bool {
        if let Some(page) = self.unread_pages.next() {
            self.read_page(page, work);
        } else if let Some(hit) = self.best.pop() {
            self.sorted.push(hit);
            work.spend(HIT_UNITS);
        } else {
            let Some(hit) = self.next_sorted() else { return false };
            self.write(hit, reply, work);
            self.written_hits += 1;
        }
        true
    }
}

fn pages_for(suggestions: &Suggestions, prefix: &Prefix) -> std::ops::Range<usize> {
    let start = if prefix.is_fuzzy { &[] } else { &prefix.lower[..] };
    let is_reached = |first: &[u8]| first < start || first.starts_with(start);
    suggestions.page_of([start, b""])..suggestions.pages.partition_point(|page| is_reached(page.ends()[0]))
}

fn keep_best(best: &mut BinaryHeap<Hit>, hit: Hit, most: usize, work: &mut Work) {
    if best.len() < most {
        best.push(hit);
    } else if let Some(mut worst) = best.peek_mut().filter(|worst| hit < **worst) {
        *worst = hit;
        work.spend(HIT_UNITS);
    }
}

impl LongRead for Completion {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        let (array, mut work) = (self.array.take().unwrap_or_else(|| reply.deferred_array()), Work::slice());
        while self.advance(reply, &mut work) {
            if work.is_spent() {
                self.array = Some(array);
                return false;
            }
        }
        let width = 1 + usize::from(self.options.has_scores) + usize::from(self.options.has_payloads);
        reply.close(array, self.written_hits * width);
        true
    }

    fn held_bytes(&self) -> usize {
        (self.best.capacity() + self.sorted.capacity()) * size_of::<Hit>()
    }

    fn dismantle(&mut self) -> bool {
        self.suggestions.dismantle(FREED_ALLOCATIONS)
    }
}
