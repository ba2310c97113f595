//! Shares one tick of the expiry cycle among the databases.
//!
//! Each database gets a step in each tick, and further steps in turn while it has much to remove. So neither a large
//! database nor a busy one keeps the expired keys of another in memory.

use std::collections::VecDeque;

use seawall_base::time::Now;
use seawall_base::tuned;

use super::removing::{Step, step_in};
use crate::Engine;

/// A database gets a further step if more than this percentage of the examined keys had expired. Each further level of
/// `active-expire-effort` subtracts one.
const STALE_PERCENT: usize = 10;
/// The further steps of a tick that may look for expired keys although the step before found few.
const QUIET_STEPS_MAX: usize = 16;
/// The further steps of a tick. This limit is needed in simulations, in which code takes no time.
const FURTHER_STEPS_MAX: usize = 1000;

/// One tick of the expiry cycle. The node calls [`ExpiryTick::step`] while it has time.
#[doc(hidden)]
#[derive(Debug)]
pub struct ExpiryTick {
    /// The databases that get a step, in their order.
    turns: VecDeque<usize>,
    stale_percent: usize,
    quiet_steps_left: usize,
    further_steps_left: usize,
    /// The keys with a TTL that this tick has checked, and the fields that it has removed.
    pub examined: usize,
    /// The keys and fields that this tick has removed.
    pub expired: usize,
}

impl ExpiryTick {
    /// Begins with the database at which the time of the last tick ran out.
    pub fn new(engine: &Engine) -> ExpiryTick {
        let (first, count) = (engine.expiry.db, engine.keyspace.databases.len());
        let effort = engine.config.active_expire_effort.clamp(1, 10) as usize - 1;
        ExpiryTick {
            turns: (first..count).chain(0..first).collect(),
            stale_percent: STALE_PERCENT.saturating_sub(effort).max(1),
            quiet_steps_left: QUIET_STEPS_MAX,
            further_steps_left: tuned!(FURTHER_STEPS_MAX, 20..=40),
            examined: 0,
            expired: 0,
        }
    }

    /// Does one step, which costs about as much as one command. False if this tick has nothing more to do.
    pub fn step(&mut self, engine: &mut Engine, now: Now) -> bool {
        let Some(db) = self.turns.pop_front() else { return false };
        let step = step_in(engine, db, now);
        self.examined += step.progress.examined;
        self.expired += step.progress.expired;
        if self.further_steps_left > 0 && self.grants_further_step(step) {
            self.further_steps_left -= 1;
            self.turns.push_back(db);
        }
        engine.expiry.db = self.turns.front().copied().unwrap_or(0);
        !self.turns.is_empty()
    }

    fn grants_further_step(&mut self, Step { progress, has_more }: Step) -> bool {
        if has_more || progress.expired * 100 > progress.examined * self.stale_percent {
            return true;
        }
        if progress.wrapped || self.quiet_steps_left == 0 {
            return false;
        }
        self.quiet_steps_left -= 1;
        true
    }
}
