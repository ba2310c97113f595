//! Filters on labels: `l=v`, `l=(v,w)`, `l=`, and each of them with `!=`.

use std::ops::Range;
use std::task::{Poll, ready};

use seawall_base::work::Work;
use seawall_engine::{Call, Failure};

use super::base;
use super::words::{Required, require};
use crate::read::labels_units;
use crate::store::{Labels, term};

/// Each candidate is tested against each of them.
const CONDITIONS_MAX: usize = 1000;
/// Each term repeats the name. A condition whose terms are this many times longer than itself is not looked up.
const TERM_GROWTH_MAX: usize = 64;

/// Conditions that must all hold. Without any, all series match.
#[derive(Debug, Default)]
pub struct Filter {
    conditions: Vec<Condition>,
    bytes: usize,
}

#[derive(Debug)]
pub struct Condition {
    name: Box<[u8]>,
    /// `None` stands for any value.
    values: Option<Values>,
    /// Whether the series must have such a label, or must not.
    is_wanted: bool,
}

#[derive(Debug)]
struct Values {
    text: Box<[u8]>,
    /// Where the values stand in the text, in their order and each once.
    sorted: Vec<Range<usize>>,
}

impl Filter {
    pub fn parse(call: &Call<'_>, words: &[&[u8]]) -> Result<Filter, Failure> {
        require(words.len() <= CONDITIONS_MAX, "a query can have at most 1000 filters")?;
        let bytes =
            words.iter().map(|word| word.len() + count_values(word) * size_of::<Range<usize>>()).sum();
        base::check_budget(call, bytes)?;
        let conditions = words.iter().map(|word| Condition::parse(word)).collect::<Option<Vec<_>>>();
        let conditions = conditions.or_error("failed parsing labels")?;
        require(conditions.iter().any(|it| it.wanted().is_some()), "please provide at least one matcher")?;
        Ok(Filter { conditions, bytes })
    }

    pub fn held_bytes(&self) -> usize {
        self.bytes
    }

    /// `met` counts the conditions that are known to hold.
    pub fn matches(&self, labels: &Labels, met: &mut usize, work: &mut Work) -> Poll<bool> {
        while let Some(condition) = self.conditions.get(*met) {
            ready!(work.check());
            work.spend_step(labels_units(labels));
            if !condition.holds(labels) {
                return Poll::Ready(false);
            }
            *met += 1;
        }
        Poll::Ready(true)
    }

    /// The conditions by which the index can find the matching series.
    pub fn indexed(&self) -> impl Iterator<Item = &Condition> {
        self.conditions.iter().filter(|it| {
            let name = it.name.len();
            it.wanted().is_some_and(|values| {
                name.saturating_mul(values.sorted.len()) / TERM_GROWTH_MAX <= name + values.text.len()
            })
        })
    }
}

impl Condition {
    fn parse(word: &[u8]) -> Option<Condition> {
        let at = word.iter().position(|byte| *byte == b'=')?;
        let (name, is_equal) =
            word[..at].strip_suffix(b"!").map_or((&word[..at], true), |name| (name, false));
        let (name, values) = match (name, &word[at + 1..]) {
            ([], []) => return None,
            // RedisTimeSeries reads `=l` like `l=`.
            ([], name) | (name, []) => (name, None),
            (name, [b'(', list @ ..]) => (name, Some(Values::of_list(list.strip_suffix(b")")?)?)),
            (name, value) => (name, Some(Values::of_one(value))),
        };
        Some(Condition { name: name.into(), is_wanted: is_equal == values.is_some(), values })
    }

    fn holds(&self, labels: &Labels) -> bool {
        let is_listed = |value| self.values.as_ref().is_none_or(|values| values.contains(value));
        labels.values_of(&self.name).any(is_listed) == self.is_wanted
    }

    fn wanted(&self) -> Option<&Values> {
        self.values.as_ref().filter(|_| self.is_wanted)
    }

    /// A series that meets an [indexed](Filter::indexed) condition has one of these terms.
    pub fn terms(&self) -> impl Iterator<Item = Vec<u8>> {
        self.wanted().into_iter().flat_map(Values::iter).map(|value| term(&self.name, value))
    }
}

impl Values {
    fn of_one(value: &[u8]) -> Values {
        Values { text: value.into(), sorted: std::iter::once(0..value.len()).collect() }
    }

    fn of_list(list: &[u8]) -> Option<Values> {
        let (mut sorted, mut start) = (Vec::with_capacity(count_values(list)), 0);
        for value in split(list).filter(|_| !list.is_empty()) {
            sorted.push(Some(start..start + value.len()).filter(|place| !place.is_empty())?);
            start += value.len() + 1;
        }
        sorted.sort_unstable_by_key(|place| &list[place.clone()]);
        sorted.dedup_by_key(|place| &list[place.clone()]);
        Some(Values { text: list.into(), sorted })
    }

    fn iter(&self) -> impl Iterator<Item = &[u8]> {
        self.sorted.iter().map(|place| &self.text[place.clone()])
    }

    fn contains(&self, value: &[u8]) -> bool {
        self.sorted.binary_search_by(|place| self.text[place.clone()].cmp(value)).is_ok()
    }
}

/// Unlike a count of [`split`], it compares many bytes at once.
fn count_values(list: &[u8]) -> usize {
    let commas = |part: &[u8]| part.iter().fold(0_u8, |sum, byte| sum.wrapping_add((*byte == b',').into()));
    1 + list.chunks(128).map(|part| usize::from(commas(part))).sum::<usize>()
}

fn split(list: &[u8]) -> impl Iterator<Item = &[u8]> {
    list.split(|byte| *byte == b',')
}
