//! Finds the elements that are nearest to a vector: by the graph, or by comparing all. Only counts decide which, so all
//! nodes give the same answer.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use seawall_base::tuned;
use seawall_base::work::Work;

use super::contents::Contents;
use super::metered::BYTES_PER_UNIT;
use crate::filter::{Filter, StepwiseTest};
use crate::hnsw::{FilteredSearch, Near, Nearest, Node, Search, Space, Target};

/// A walk measures more than this many vectors for each that it keeps. Comparing all of a smaller set is faster.
const SCANNED_PER_EF: usize = 4;
/// If a walk finds too few matches, a set of up to this many elements for each unit of effort is scanned.
const SCANNED_PER_EFFORT: usize = 100;
const SCAN_BATCH: usize = 32;
/// After this many elements, a scan on trial is either kept or given up for a walk.
const TRIAL_LEN: usize = 4 * SCAN_BATCH;
/// About how many new vectors a walk measures for each node that it expands.
const DISTANCES_PER_EXPANSION: usize = 12;
/// What a test of an attribute costs beside reading it, and what a byte that is parsed costs, in compared bytes.
const TEST_BYTES: usize = 256;
const PARSED_BYTE_BYTES: usize = 4;
/// A test that may cost more is done in steps.
const LARGE_TEST_BYTES: usize = 1 << 20;
/// What a byte costs there. Only those count that are really read.
const STEPWISE_BYTE_BYTES: usize = 32;
/// What else a slice is charged for: a power or remainder, a link that is looked at, and a hit that is put in order.
const SLOW_OPERATOR_BYTES: usize = 512;
const LINK_BYTES: usize = 8;
const RANK_BYTES: usize = 128;

#[derive(Debug)]
pub struct Query {
    /// Encoded.
    pub vector: Vec<u8>,
    pub count: usize,
    /// At least `count`.
    pub ef: usize,
    pub filter: Option<Filter>,
    /// How many nodes a walk with a filter may expand.
    pub effort: usize,
    /// The client has chosen the effort, so no scan that takes longer may replace or follow the walk.
    pub is_effort_given: bool,
    pub is_exact: bool,
    /// Only hits whose score is at least 1 minus this.
    pub epsilon: Option<f32>,
}

#[derive(Debug)]
enum Stage {
    Walk(Search),
    FilteredWalk(FilteredSearch),
    Scan(Scan),
    /// The hits that are not ranked yet.
    Found(Vec<Near>),
}

/// Compares all elements that pass the filter, in their saved order.
#[derive(Debug)]
struct Scan {
    next: usize,
    nearest: Nearest,
    matches: usize,
    /// Its beginning shows what a test costs and how many elements pass, and so whether a walk is faster.
    is_on_trial: bool,
}

/// A query under way. Each step must get the same set.
#[derive(Debug)]
pub struct Querying {
    query: Query,
    stage: Stage,
    test: StepwiseTest,
    ranked: BinaryHeap<Reverse<Near>>,
}

impl Querying {
    pub fn new(set: &Contents, query: Query) -> Querying {
        let stage = query.first_stage(set);
        Querying { query, stage, test: StepwiseTest::default(), ranked: BinaryHeap::new() }
    }

    /// Searches until the slice is spent, and returns its work in compared bytes.
    pub fn step(&mut self, set: &Contents, work: &mut Work) -> usize {
        let mut slice = Slice {
            set,
            query: &self.query,
            distance_bytes: set.distance_bytes(),
            budget_bytes: work.left_units().saturating_mul(BYTES_PER_UNIT),
            work_bytes: 0,
        };
        let next = match &mut self.stage {
            Stage::Walk(search) => slice.walk(search),
            Stage::FilteredWalk(search) => slice.filtered_walk(search, &mut self.test),
            Stage::Scan(scan) => slice.scan(scan, &mut self.test),
            Stage::Found(_) => None,
        };
        if let Some(next) = next {
            self.stage = next;
        }
        if let Stage::Found(hits) = &mut self.stage {
            slice.rank(hits, &mut self.ranked);
        }
        work.spend(slice.work_bytes / BYTES_PER_UNIT);
        slice.work_bytes
    }

    pub fn has_ended(&self) -> bool {
        matches!(&self.stage, Stage::Found(hits) if hits.is_empty())
    }

    /// How many hits a query that has ended has yet to give.
    pub fn hits_left(&self) -> usize {
        self.ranked.len().min(self.query.count)
    }

    pub fn memory_bytes(&self, set: &Contents) -> usize {
        let stage_bytes = match &self.stage {
            Stage::Walk(search) => search.memory_bytes(&set.graph),
            Stage::FilteredWalk(search) => search.memory_bytes(&set.graph),
            Stage::Scan(scan) => scan.nearest.memory_bytes(),
            Stage::Found(hits) => hits.capacity() * size_of::<Near>(),
        };
        let query_bytes =
            self.query.vector.len() + self.query.filter.as_ref().map_or(0, |it| it.memory_bytes);
        stage_bytes + query_bytes + self.test.memory_bytes() + self.ranked.capacity() * size_of::<Near>()
    }

    /// Takes the next hit of a query that has ended, the nearest first.
    pub fn next_hit(&mut self) -> Option<Near> {
        self.query.count = self.query.count.checked_sub(1)?;
        self.ranked.pop().map(|hit| hit.0)
    }
}

impl Query {
    fn target<'a>(&'a self, set: &'a Contents) -> Target<'a> {
        Target { graph: &set.graph, space: &set.vectors, vector: &self.vector }
    }

    fn first_stage(&self, set: &Contents) -> Stage {
        let is_limited = self.filter.is_some() && self.is_effort_given && self.effort < set.len();
        if self.is_exact || !is_limited && set.len() <= self.ef.saturating_mul(SCANNED_PER_EF) {
            self.scan(false)
        } else if self.filter.is_none() {
            Search::new(self.target(set), self.ef).map_or_else(|| self.scan(false), Stage::Walk)
        } else if set.len().max(TRIAL_LEN).saturating_mul(TEST_BYTES) <= walk_bytes(set, self.effort) {
            self.scan(true)
        } else {
            self.filtered_walk(set)
        }
    }

    fn filtered_walk(&self, set: &Contents) -> Stage {
        let search = FilteredSearch::new(self.target(set), self.ef, self.count, self.effort);
        search.map_or_else(|| self.scan(false), Stage::FilteredWalk)
    }

    fn scan(&self, is_on_trial: bool) -> Stage {
        Stage::Scan(Scan { next: 0, nearest: Nearest::new(self.count), matches: 0, is_on_trial })
    }

    /// Judges by a scan that has tested [`TRIAL_LEN`] elements.
    fn is_walk_faster(&self, set: &Contents, scan: &Scan) -> bool {
        let expansions =
            self.count.saturating_mul(2 * TRIAL_LEN).checked_div(scan.matches).unwrap_or(usize::MAX);
        let tests = (0..TRIAL_LEN as Node)
            .filter_map(|node| Some(test_bytes(self.filter.as_ref()?, set.elements.attribute(node))));
        let trial_bytes = tests.sum::<usize>() + scan.matches * set.distance_bytes();
        let rest_bytes = (trial_bytes / TRIAL_LEN).saturating_mul(set.len() - TRIAL_LEN);
        walk_bytes(set, expansions.max(self.ef).min(self.effort)) < rest_bytes
    }
}

/// The expected work of a walk.
fn walk_bytes(set: &Contents, expansions: usize) -> usize {
    expansions.saturating_mul(DISTANCES_PER_EXPANSION * set.distance_bytes())
}

/// The expected work of a test.
fn test_bytes(filter: &Filter, attribute: &[u8]) -> usize {
    TEST_BYTES + PARSED_BYTE_BYTES * filter.work_bytes(attribute)
}

/// One step of a query. Its methods return the next stage when theirs has ended.
struct Slice<'a> {
    set: &'a Contents,
    query: &'a Query,
    distance_bytes: usize,
    budget_bytes: usize,
    work_bytes: usize,
}

impl<'a> Slice<'a> {
    fn has_budget(&self) -> bool {
        self.work_bytes < self.budget_bytes
    }

    /// A test of nodes, which adds its work to its second argument. After `None` it must get the same node again.
    fn test<'t>(
        &self,
        stepwise: &'t mut StepwiseTest,
    ) -> impl FnMut(Node, &mut usize) -> Option<bool> + use<'a, 't> {
        let (elements, large_bytes) = (&self.set.elements, tuned!(LARGE_TEST_BYTES, 256..=1024));
        let mut filter = self.query.filter.as_ref().map(|it| (it, it.matcher()));
        move |node, work_bytes| {
            let Some((filter, matcher)) = &mut filter else { return Some(true) };
            let (attribute, mut read_bytes) = (elements.attribute(node), 0);
            let whole_bytes = test_bytes(filter, attribute) + SLOW_OPERATOR_BYTES * filter.slow_operators;
            if whole_bytes <= large_bytes {
                *work_bytes += whole_bytes;
                return Some(matcher.passes(attribute));
            }
            let result = stepwise.advance(filter, attribute, &mut read_bytes);
            *work_bytes += STEPWISE_BYTE_BYTES * read_bytes;
            result
        }
    }

    /// Charges a step of a walk by its counts of distances and links, before and after.
    fn charge(&mut self, before: (usize, usize), after: (usize, usize)) {
        self.work_bytes += (1 + after.0 - before.0) * self.distance_bytes + (after.1 - before.1) * LINK_BYTES;
    }

    fn walk(&mut self, search: &mut Search) -> Option<Stage> {
        let target = self.query.target(self.set);
        while self.has_budget() {
            let before = (search.distances(), search.links());
            if !search.advance(target) {
                return Some(Stage::Found(search.take()));
            }
            self.charge(before, (search.distances(), search.links()));
        }
        None
    }

    fn filtered_walk(&mut self, search: &mut FilteredSearch, stepwise: &mut StepwiseTest) -> Option<Stage> {
        let (target, mut test) = (self.query.target(self.set), self.test(stepwise));
        while self.has_budget() {
            let before = (search.distances(), search.links());
            if !search.step(target, &mut |node| test(node, &mut self.work_bytes)) {
                return Some(self.after_filtered_walk(search.take()));
            }
            self.charge(before, (search.distances(), search.links()));
        }
        None
    }

    fn after_filtered_walk(&self, hits: Vec<Near>) -> Stage {
        let Query { count, effort, is_effort_given, .. } = *self.query;
        let scanned_max = effort.saturating_mul(if is_effort_given { 1 } else { SCANNED_PER_EFFORT });
        if hits.len() < count && self.set.len() <= scanned_max {
            self.query.scan(false)
        } else {
            Stage::Found(hits)
        }
    }

    fn scan(&mut self, scan: &mut Scan, stepwise: &mut StepwiseTest) -> Option<Stage> {
        let (mut test, mut buffers) = (self.test(stepwise), Default::default());
        while self.has_budget() && scan.next < self.set.len() {
            self.scan_batch(scan, &mut test, &mut buffers);
            if scan.next == TRIAL_LEN
                && std::mem::take(&mut scan.is_on_trial)
                && self.query.is_walk_faster(self.set, scan)
            {
                return Some(self.query.filtered_walk(self.set));
            }
        }
        (scan.next == self.set.len()).then(|| Stage::Found(scan.nearest.take()))
    }

    /// Goes on to the next multiple of [`SCAN_BATCH`], or until the budget is spent.
    fn scan_batch(
        &mut self,
        scan: &mut Scan,
        test: &mut impl FnMut(Node, &mut usize) -> Option<bool>,
        (nodes, measured): &mut (Vec<Node>, Vec<Near>),
    ) {
        let end = (scan.next + 1).next_multiple_of(SCAN_BATCH).min(self.set.len());
        if self.query.filter.is_some() {
            (scan.next..end).for_each(|node| self.set.elements.prefetch_attribute(node as Node));
        }
        nodes.clear();
        while scan.next < end && self.has_budget() {
            let Some(passes) = test(scan.next as Node, &mut self.work_bytes) else { continue };
            if passes {
                nodes.push(scan.next as Node);
                self.work_bytes += self.distance_bytes;
            }
            scan.next += 1;
        }
        self.set.vectors.measure(&self.query.vector, nodes, measured);
        measured.drain(..).for_each(|near| scan.nearest.offer(near));
        scan.matches += nodes.len();
    }

    /// Moves some hits to the heap from which the reply takes them.
    fn rank(&mut self, hits: &mut Vec<Near>, ranked: &mut BinaryHeap<Reverse<Near>>) {
        let count = hits.len().min(self.budget_bytes.saturating_sub(self.work_bytes).div_ceil(RANK_BYTES));
        let is_near = |hit: &Near| self.query.epsilon.is_none_or(|epsilon| hit.distance() / 2.0 <= epsilon);
        ranked.reserve_exact(hits.len());
        ranked.extend(hits.drain(hits.len() - count..).filter(is_near).map(Reverse));
        self.work_bytes += count * RANK_BYTES;
    }
}
