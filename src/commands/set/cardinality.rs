//! SUNIONCARD and SDIFFCARD. A set is read once, however often its key is named.

use std::cmp::Reverse;
use std::ops::ControlFlow;

use seawall_data::keyspace::set::Limits;
use seawall_data::keyspace::set::Live;
use seawall_data::keyspace::{HashKey, Item, Key, Payload, Set};
use seawall_data::types::hyperloglog;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

use super::combine::{Counting, OF_ALL, SINTERCARD, keys, sets};
use super::value::limits;

/// The lookups of members that fit into a slice of the budget.
const LOOKUPS_PER_STEP: u64 = 2000;
/// An estimate reads all registers. So it is compared with the LIMIT only after this many changes of them.
const CHANGES_PER_ESTIMATE: usize = 1024;

pub(super) const SUNIONCARD: Command = Command {
    name: "sunioncard",
    since: "8.10.0",
    summary: "Returns the size of the union of sets or an estimate of it, optionally counting only up to a limit.",
    complexity: OF_ALL,
    syntax: "numkeys key [key ...] [APPROX] [LIMIT limit]",
    handler: sunioncard,
    ..SINTERCARD
};

fn sunioncard(call: &mut Call<'_>) -> Result<(), Failure> {
    let Counting { key_arguments, limit, is_estimate } = Counting::parse(call, true)?;
    let keys = keys(call, key_arguments)?;
    let (sets, mut counter) = (distinct_sets(call, keys), Counter::new(call, limit));
    let count = if is_estimate { counter.estimate_union(&sets) } else { counter.union(&sets) }?;
    call.reply.integer(count.min(limit) as i64);
    Ok(())
}

pub(super) const SDIFFCARD: Command = Command {
    name: "sdiffcard",
    since: "8.10.0",
    summary: "Counts the members of the first set that are in none of the others, optionally only up to a limit.",
    complexity: OF_ALL,
    handler: sdiffcard,
    ..SINTERCARD
};

fn sdiffcard(call: &mut Call<'_>) -> Result<(), Failure> {
    let Counting { key_arguments, limit, .. } = Counting::parse(call, false)?;
    let mut first = keys(call, key_arguments)?;
    let others = distinct_sets(call, first.split_off(1));
    let count = match distinct_sets(call, first).first() {
        Some(first) => Counter::new(call, limit).difference(*first, &others)?,
        None => 0,
    };
    call.reply.integer(count.min(limit) as i64);
    Ok(())
}

/// The sets that exist, the largest first.
fn distinct_sets<'c>(call: &'c Call<'_>, mut keys: Vec<Option<Key<'_>>>) -> Vec<Live<'c>> {
    keys.sort_unstable_by_key(|key| key.map(|key| key.bytes));
    keys.dedup_by_key(|key| key.map(|key| key.bytes));
    let database = call.database();
    let mut sets: Vec<_> = sets(database, &keys, call.now.wall.millis()).into_iter().flatten().collect();
    sets.sort_by_key(|set| Reverse(set.stored_len()));
    sets
}

/// Counts within the request's budget. A result is right if it is below the limit.
struct Counter {
    limit: usize,
    lookups_left: u64,
    /// Members that must not be counted again.
    seen: Set,
    seen_bytes_max: usize,
    encoding_limits: Limits,
    secret: HashKey,
}

impl Counter {
    fn new(call: &Call<'_>, limit: usize) -> Counter {
        Counter {
            limit,
            lookups_left: call.budget_slices().saturating_mul(LOOKUPS_PER_STEP),
            seen: Set::default(),
            seen_bytes_max: call.budget_bytes(),
            encoding_limits: limits(call.config()),
            secret: call.hash_key(),
        }
    }

    /// Only the members of the sets between the first and the last are copied.
    fn union(&mut self, sets: &[Live<'_>]) -> Result<usize, Failure> {
        let [largest, middle @ .., last] = sets else { return Ok(sets.first().map_or(0, |set| set.len())) };
        let mut count = largest.len();
        self.walk(middle, 2, |counter, member| {
            count += usize::from(!largest.contains_item(member) && counter.remember(member)?);
            Ok(count < counter.limit)
        })?;
        self.walk(&[*last], 2, |counter, member| {
            count +=
                usize::from(!largest.contains_item(member) && !counter.seen.view().contains_item(member));
            Ok(count < counter.limit)
        })?;
        Ok(count)
    }

    /// What PFCOUNT would answer for all members. A sketch that was made here is never corrupted.
    fn estimate_union(&mut self, sets: &[Live<'_>]) -> Result<usize, Failure> {
        let estimate = |sketch: &[u8]| hyperloglog::count(sketch).unwrap_or_default() as usize;
        let (mut sketch, mut changes) = (hyperloglog::create(), 0);
        self.walk(sets, 1, |counter, member| {
            let has_changed =
                hyperloglog::add(&mut sketch, member.text(&mut itoa::Buffer::new()), 0).unwrap_or_default();
            changes += usize::from(has_changed);
            Ok(!has_changed
                || !changes.is_multiple_of(CHANGES_PER_ESTIMATE)
                || estimate(&sketch) < counter.limit)
        })?;
        Ok(estimate(&sketch))
    }

    /// Looks each member of the first set up in the others, unless the other way round takes far fewer lookups.
    fn difference(&mut self, first: Live<'_>, others: &[Live<'_>]) -> Result<usize, Failure> {
        if first.len().saturating_mul(others.len()) / 4 >= others.iter().map(|other| other.stored_len()).sum()
        {
            return Ok(first.len() - self.common(first, others)?);
        }
        let mut count = 0;
        self.walk(&[first], others.len() as u64, |counter, member| {
            count += usize::from(!others.iter().any(|other| other.contains_item(member)));
            Ok(count < counter.limit)
        })?;
        Ok(count)
    }

    /// The number of members of the first set that any of the others has.
    fn common(&mut self, first: Live<'_>, others: &[Live<'_>]) -> Result<usize, Failure> {
        let (mut count, first_len) = (0, first.len());
        self.walk(others, 2, |counter, member| {
            count += usize::from(first.contains_item(member) && counter.remember(member)?);
            Ok(count < first_len)
        })?;
        Ok(count)
    }

    /// True if the member is new.
    fn remember(&mut self, member: Item<'_>) -> Result<bool, Failure> {
        if self.seen.memory_bytes() + member.text_len() > self.seen_bytes_max {
            return Err(Failure::OVER_BUDGET);
        }
        Ok(self.seen.add_item(member, &self.encoding_limits, self.secret))
    }

    /// Calls `visit` for the members while it returns true. Each call costs `lookups`.
    fn walk(
        &mut self,
        sets: &[Live<'_>],
        lookups: u64,
        mut visit: impl FnMut(&mut Self, Item<'_>) -> Result<bool, Failure>,
    ) -> Result<(), Failure> {
        let mut outcome = Ok(true);
        let _ = sets.iter().try_for_each(|set| {
            set.try_for_each(|member| {
                outcome = self.charge(lookups).and_then(|()| visit(self, member));
                if matches!(outcome, Ok(true)) { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
            })
        });
        outcome.map(drop)
    }

    fn charge(&mut self, lookups: u64) -> Result<(), Failure> {
        self.lookups_left = self.lookups_left.checked_sub(lookups).ok_or(Failure::OVER_TIME)?;
        Ok(())
    }
}
