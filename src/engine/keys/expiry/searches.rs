//! The searches for what has expired, and the order of their steps.
//!
//! Each tick begins a search wherever an index says that something may be due, unless the last one there is still under
//! way. All searches take steps in turn. So neither a large database nor a busy one keeps the expired keys of another in
//! memory, and keys do not keep fields waiting.

use std::ops::Range;
use std::time::Duration;

use seawall_base::time::Now;
use seawall_base::{injected, sometimes, worked};
use seawall_data::keyspace::Database;

use super::removing::{may_expire, step_in};
use super::sampling;
use super::state::{Search, Searches, Step, Target};
use crate::Engine;

/// A search waits for the next tick after so many steps in a row that could remove nothing of what they found.
const FRUITLESS_STEPS_MAX: u32 = 16;

/// Begins the searches of a tick. Returns the age of the oldest search, if there is one.
pub(crate) fn begin(engine: &mut Engine, now: Now) -> Option<Duration> {
    if !engine.background.expiry.searches.turns.is_empty() {
        sometimes!("expiry: search outlasts a tick");
        engine.stats.expired_time_cap_reached_count += 1;
    }
    if may_expire(engine, now) {
        let due_at = engine.time_of_majority(now);
        if !engine.hides_expired() {
            sampling::tick(engine, due_at);
        }
        databases_of_tick(engine, now).for_each(|db| begin_in(engine, db, due_at));
    }
    engine.background.expiry.searches.turns.iter().map(|search| now.mono - search.began).max()
}

/// All databases. With the injected bug it is the one in which a single cursor is, which passes three keys a millisecond.
fn databases_of_tick(engine: &Engine, now: Now) -> Range<usize> {
    let databases = &engine.keyspace.databases;
    if !injected!("expiry-has-one-cursor") {
        return 0..databases.len();
    }
    let mut position = Some(3 * now.wall.millis() as usize % engine.keyspace.len().max(1));
    let has_cursor = |database: &Database| {
        position = position.and_then(|it| it.checked_sub(database.len()));
        position.is_none()
    };
    databases.iter().position(has_cursor).map_or(0..0, |db| db..db + 1)
}

fn begin_in(engine: &mut Engine, db: usize, now: Now) {
    for target in Target::ALL {
        if target.may_be_due(engine, db, now) && engine.background.expiry.searches.places.insert((db, target))
        {
            engine.background.expiry.searches.turns.push_back(Search {
                db,
                target,
                began: now.mono,
                removed: 0,
                fruitless_steps: 0,
            });
        }
    }
}

/// Does one step, which costs about as much as a few commands. False if all searches have ended.
pub(crate) fn step(engine: &mut Engine, now: Now) -> bool {
    let Some(mut search) = engine.background.expiry.searches.turns.pop_front() else { return false };
    let Step { removed, kept, has_more } = counted_step(engine, &search, now);
    search.fruitless_steps = if removed > 0 { 0 } else { search.fruitless_steps + u32::from(kept) };
    search.removed += removed;
    let has_more = (has_more || goes_again(engine, &mut search, now))
        && !(search.target == Target::Fields && injected!("fields-expire-one-step-a-tick"));
    let Searches { turns, places, .. } = &mut engine.background.expiry.searches;
    if has_more && search.fruitless_steps < FRUITLESS_STEPS_MAX {
        turns.push_back(search);
    } else {
        places.remove(&(search.db, search.target));
    }
    !turns.is_empty()
}

fn counted_step(engine: &mut Engine, search: &Search, now: Now) -> Step {
    let bytes_before = engine.keyspace.databases[search.db].memory_bytes();
    let step = step_in(engine, search.db, search.target, now);
    worked!(step.removed);
    let removed_bytes = bytes_before.saturating_sub(engine.keyspace.databases[search.db].memory_bytes());
    let total_bytes = &mut engine.background.expiry.searches.removed_bytes;
    *total_bytes = total_bytes.wrapping_add(removed_bytes);
    step
}

/// Stands for the size of the backlog, which is not known. It grows while writers add more than a third of what expiry
/// removes. To be only as fast as the writers would not be enough, since expiry has slowed them down since they wrote what
/// is due now.
pub(crate) fn backlog_size(engine: &Engine) -> usize {
    engine.keyspace.memory_bytes() + engine.background.expiry.searches.removed_bytes / 3 * 2
}

/// A table that shrinks moves keys behind the cursor. So a search that has removed a large part of a database begins again.
fn goes_again(engine: &Engine, search: &mut Search, now: Now) -> bool {
    std::mem::take(&mut search.removed) > engine.keyspace.databases[search.db].len() / 4
        && search.target == Target::Keys
        && search.target.may_be_due(engine, search.db, now)
}
