//! A series: samples, settings, labels, and its ends of compaction rules.

use std::ops::Range;
use std::rc::Rc;

use seawall_data::types::size_class;

use super::chunk::{Chunk, RC_BYTES};
use super::labels::Labels;
use super::policy::Policy;
use super::rule::{Change, Rule, Upsert};
use super::samples::Samples;
use super::source::{HIDDEN_CHUNKS_MAX, Source};
use crate::sample::{Sample, canonical};

/// The work of passing a sample to a rule, in decoded samples.
const RULE_UNITS: usize = 4;

/// What TS.ALTER can change, beside the labels.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Settings {
    /// How far samples reach back from the newest; 0 for no limit.
    pub retention_ms: u64,
    pub chunk_bytes: u32,
    /// `None` stands for `ts-duplicate-policy`.
    pub policy: Option<Policy>,
    pub ignore_ms: u64,
    pub ignore_difference: f64,
}

/// The keys at the other ends of rules. A link counts only while that end names this key back.
#[derive(Clone, Debug, Default)]
pub struct Links {
    /// RENAME of a source gives all its destinations one copy of the name.
    pub source: Option<Rc<[u8]>>,
    pub rules: Vec<Rule>,
}

/// The value of a key of the type `TSDB-TYPE`.
#[derive(Clone, Debug)]
pub struct Series {
    /// Its key. The saved form has it, and Redis relies on that.
    pub(crate) name: Box<[u8]>,
    pub(crate) settings: Settings,
    pub(crate) labels: Labels,
    /// It may begin with samples that the retention hides.
    pub(crate) samples: Samples,
    pub(super) links: Option<Box<Links>>,
}

/// A change that a rule wants in its destination.
pub type Effect = (Box<[u8]>, Change);

/// What has become of a sample.
#[derive(Debug)]
pub enum Added {
    Stored(Vec<Effect>),
    /// The duplicate policy has kept the value that was there.
    Same,
    /// It is too close to the last sample, which has this time.
    Ignored(u64),
}

/// Why a sample is refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    TooOld,
    Duplicate,
}

impl Series {
    pub(crate) fn new(name: &[u8], settings: Settings, labels: Labels, is_compressed: bool) -> Series {
        let samples = Samples::new(Chunk::new(settings.chunk_bytes, is_compressed));
        Series { name: name.into(), settings, labels, samples, links: None }
    }

    /// The oldest time that the retention shows.
    pub(crate) fn oldest(&self) -> u64 {
        match (self.samples.last(), self.settings.retention_ms) {
            (Some(last), retention_ms @ 1..) => last.time.saturating_sub(retention_ms),
            _ => 0,
        }
    }

    pub(crate) fn source(&self) -> Option<&[u8]> {
        self.links.as_ref()?.source.as_deref()
    }

    pub(crate) fn rules(&self) -> &[Rule] {
        self.links.as_ref().map_or(&[], |links| &links.rules)
    }

    pub(crate) fn rule_for(&self, destination: &[u8]) -> Option<&Rule> {
        self.rules().iter().find(|rule| *rule.destination == *destination)
    }

    pub(crate) fn set_source(&mut self, source: Option<Rc<[u8]>>) {
        self.edit_links(|links| links.source = source);
    }

    pub(crate) fn edit_rules(&mut self, edit: impl FnOnce(&mut Vec<Rule>)) {
        self.edit_links(|links| edit(&mut links.rules));
    }

    fn edit_links(&mut self, edit: impl FnOnce(&mut Links)) {
        let links = self.links.get_or_insert_default();
        edit(links);
        links.rules.shrink_to_fit();
        self.links.take_if(|links| links.source.is_none() && links.rules.is_empty());
    }

    /// The bytes of all but the samples.
    pub(super) fn head_bytes(&self) -> usize {
        let links = self.links.as_ref().map_or(0, |links| {
            let source = links.source.as_ref().map_or(0, |name| size_class(RC_BYTES + name.len()));
            let rules: usize = links.rules.iter().map(Rule::memory_bytes).sum();
            size_class(size_of::<Links>()) + source + size_class(size_of_val(self.rules())) + rules
        });
        size_class(self.name.len()) + links + self.labels.memory_bytes()
    }

    pub(super) fn as_source(&self) -> Source<'_> {
        Source { samples: &self.samples, oldest: self.oldest() }
    }

    /// Samples that the old retention has hidden do not come back. A later write of their time must find none.
    pub(crate) fn alter(&mut self, settings: Settings) {
        let oldest = self.oldest();
        self.settings = settings;
        if self.oldest() < oldest {
            self.samples.remove(0..oldest);
            self.on_truncate();
        }
    }

    /// The time from which samples are shown, or needed by the chosen rules.
    fn needed_since(&self, is_chosen: fn(&Rule) -> bool) -> u64 {
        let (source, mut rules) =
            (self.as_source(), self.rules().iter().filter(|it| is_chosen(it)).peekable());
        let Some(hidden) = rules.peek().and_then(|_| self.samples.last_before(source.oldest)) else {
            return source.oldest;
        };
        rules.map(|rule| rule.needs_since(source, hidden.time)).fold(source.oldest, u64::min)
    }

    /// Frees the hidden chunks that no rule needs, and those beyond the limit.
    fn trim(&mut self) {
        let needed = self.needed_since(|_| true);
        while self.samples.trim_chunk(needed) {}
        let required = self.needed_since(|rule| rule.aggregator().needs_whole_bucket());
        while self.as_source().hides_chunks(HIDDEN_CHUNKS_MAX + 1) && self.samples.trim_chunk(required) {
            self.on_truncate();
        }
    }

    fn on_truncate(&mut self) {
        self.links.iter_mut().flat_map(|links| &mut links.rules).for_each(Rule::on_truncate);
    }

    /// The parts of the work of adding a sample, in decoded samples.
    pub(crate) fn add_units(&self, time: u64) -> impl Iterator<Item = usize> {
        let revising = if self.samples.is_late(time) && time >= self.oldest() { self.rules() } else { &[] };
        let own = self.samples.write_units(time) + self.rules().len() * RULE_UNITS;
        std::iter::once(own).chain(revising.iter().map(move |rule| rule.upsert_units(self.as_source(), time)))
    }

    /// The parts of the work that removing samples gives the rules, in decoded samples.
    pub(crate) fn remove_units(&self, times: &Range<u64>) -> impl Iterator<Item = usize> {
        let before = self.samples.chunk_before(times.start).map(|chunk| chunk.first().time);
        let ends = [before.unwrap_or(times.start), times.start, times.end - 1];
        self.rules().iter().flat_map(move |rule| ends.map(|time| rule.revision_units(self.as_source(), time)))
    }

    /// The destinations of the rules that could not count a sample if it were added.
    pub(crate) fn rules_unable_to_count(&self, sample: Sample, policy: Policy) -> Vec<Box<[u8]>> {
        if self.rules().is_empty() || !self.samples.is_late(sample.time) {
            return Vec::new();
        }
        let (source, since) = (self.as_source(), self.as_source().complete_since());
        let mut lacking = self.rules().iter().filter(|rule| rule.lacks_samples(since, sample)).peekable();
        let Some(upsert) = lacking.peek().and_then(|_| self.planned_upsert(sample, policy)) else {
            return Vec::new();
        };
        lacking
            .filter(|rule| rule.amended(source, upsert).is_none())
            .map(|it| it.destination.clone())
            .collect()
    }

    /// What a late sample would change.
    fn planned_upsert(&self, sample: Sample, policy: Policy) -> Option<Upsert> {
        let is_ignored = policy == Policy::Last && self.ignores(self.samples.last()?, sample);
        let old = self.samples.value_at(sample.time);
        let value = old.map_or(Some(sample.value), |old| policy.resolve(old, sample.value))?;
        let changes =
            sample.time >= self.oldest() && !is_ignored && old.map(f64::to_bits) != Some(value.to_bits());
        changes.then_some(Upsert {
            sample: Sample { value, ..sample },
            old,
            complete_since: self.as_source().complete_since(),
        })
    }

    pub(crate) fn add(&mut self, sample: Sample, policy: Policy) -> Result<Added, Refusal> {
        let sample = Sample { value: canonical(sample.value), ..sample };
        match self.samples.last() {
            _ if sample.time < self.oldest() => Err(Refusal::TooOld),
            Some(last) if policy == Policy::Last && self.ignores(last, sample) => {
                Ok(Added::Ignored(last.time))
            }
            Some(last) if sample.time <= last.time => self.upsert(sample, policy),
            _ => {
                if !self.samples.append(sample) {
                    self.trim();
                    self.samples.append_chunk(sample, self.settings.chunk_bytes);
                }
                Ok(Added::Stored(self.effects(|rule, _| rule.on_append(sample))))
            }
        }
    }

    fn ignores(&self, last: Sample, sample: Sample) -> bool {
        sample.time.checked_sub(last.time).is_some_and(|ms| ms <= self.settings.ignore_ms)
            && (sample.value - last.value).abs() <= self.settings.ignore_difference
    }

    fn upsert(&mut self, sample: Sample, policy: Policy) -> Result<Added, Refusal> {
        let mut upsert = Upsert { sample, old: None, complete_since: self.as_source().complete_since() };
        let resolve = |old| {
            let value = policy.resolve(old, sample.value).ok_or(Refusal::Duplicate);
            value.inspect(|value| (upsert.old, upsert.sample.value) = (Some(old), *value))
        };
        if !self.samples.upsert(sample, self.settings.chunk_bytes, resolve)? {
            return Ok(Added::Same);
        }
        Ok(Added::Stored(self.effects(|rule, source| rule.on_upsert(source, upsert))))
    }

    /// Also returns the number of removed samples.
    pub(crate) fn remove(&mut self, times: Range<u64>) -> (usize, Vec<Effect>) {
        let newest = self.samples.newest().last().time;
        match self.samples.remove(times.clone()) {
            0 => (0, Vec::new()),
            removed => (removed, self.effects(|rule, source| rule.on_remove(source, &times, newest))),
        }
    }

    /// Does what the rule of its source wants. Rules are never chained. True if anything has changed.
    pub(crate) fn apply(&mut self, change: Change) -> bool {
        match change {
            Change::Correct(sample) if self.samples.value_at(sample.time).is_none() => false,
            Change::Close(sample) | Change::Revise(sample) | Change::Correct(sample) => {
                matches!(self.add(sample, Policy::Last), Ok(Added::Stored(_)))
            }
            Change::Remove(times) => self.remove(times).0 > 0,
        }
    }

    fn effects<C>(&mut self, mut changes: impl FnMut(&mut Rule, Source<'_>) -> C) -> Vec<Effect>
    where
        C: IntoIterator<Item = Change>,
    {
        let (source, mut effects) = (Source { oldest: self.oldest(), samples: &self.samples }, Vec::new());
        for rule in self.links.iter_mut().flat_map(|links| &mut links.rules) {
            effects
                .extend(changes(rule, source).into_iter().map(|change| (rule.destination.clone(), change)));
        }
        effects
    }
}
