//! Takes the samples by which members compare their data, and tells the state machine what else it cannot see.

use std::time::Duration;

use seawall_base::time::{Now, UnixTime};
use seawall_data::keyspace::digest::checksum_method;
use seawall_ha::group::{Obstacle, Obstacles, Sample, SampledKey};
use tracing::warn;

use super::samples::Answer;
use super::state::wall_less_monotonic_ms;
use crate::roles::regions::pending::has_pending;
use crate::{Engine, stored};

#[doc(hidden)]
impl Engine {
    /// Call it before each turn of the state machine.
    pub fn observe_member(&mut self, now: Now) {
        let Some(state) = self.group.as_ref().filter(|state| state.group.wants_observation(now.mono)) else {
            return;
        };
        let script_max =
            Duration::from_millis(self.config.busy_reply_threshold_ms) + state.group.settings.timeout;
        let obstacles = Obstacles::default()
            .with(Obstacle::Memory, self.is_far_over_limit())
            .with(Obstacle::Script, self.long_run().is_some_and(|long| now.mono - long.since > script_max))
            .with(Obstacle::Stopping, self.shutdown.is_under_way());
        self.group.iter_mut().for_each(|state| {
            state.group.observe_feed(!self.feed.is_absent());
            state.group.on_observed(obstacles, &self.config, self.accounts.digest, now.mono)
        });
    }

    /// A full cache is always a little over its limit.
    fn is_far_over_limit(&self) -> bool {
        let limit = self.config.maxmemory_bytes;
        limit != 0
            && (self.used_memory() - self.memory_not_evictable()) as u64 > limit.saturating_add(limit / 10)
            && (self.flex.is_none() || self.is_memory_full())
    }

    /// The time by the clocks of the group's majority, if the own is far ahead of them.
    pub(crate) fn time_of_majority(&self, now: Now) -> Now {
        let excess_ms = self
            .group
            .as_ref()
            .and_then(|it| it.group.clock_excess_ms(wall_less_monotonic_ms(now, &self.test_clock)));
        Now { wall: UnixTime(now.wall.0.saturating_sub(excess_ms.unwrap_or(0).saturating_mul(1000))), ..now }
    }

    /// At the primary: sends the next sample, if one is due and the data are exactly those of the log.
    pub fn sample_data(&mut self, now: Now) {
        if !self.prepare_sample(now)
            || !self.effects.is_empty()
            || self.is_script_suspended()
            || has_pending(self)
        {
            return;
        }
        let Some(state) = &mut self.group else { return };
        let Some(position) = state.group.raft().map(|raft| raft.log().end()) else { return };
        let (keys, ends_walk) = state.walk.step(&self.keyspace);
        let totals = stored::checksum(self, &keys);
        let Some(state) = &mut self.group else { return };
        state.group.on_sampled(
            Sample { position, method: checksum_method(), totals, keys },
            ends_walk,
            now.mono,
        );
    }

    /// True if a sample is due, and its cold values are read.
    fn prepare_sample(&mut self, now: Now) -> bool {
        let Some(state) = &mut self.group else { return false };
        let is_due = state.is_serving() && state.group.wants_sample(now.mono);
        if !is_due {
            state.walk.cold.clear();
        }
        is_due
            && self.flex.as_ref().is_none_or(|flex| state.walk.prepare(&self.keyspace, &flex.tiering.store))
    }

    /// At a follower: answers a sample whose position the data have reached.
    pub(super) fn compare_data(&mut self) {
        let applied = self.replication.stream.offset();
        let state = self.group.as_mut().filter(|state| state.follows_log());
        let asked = state.and_then(|state| state.group.take_sample(applied));
        let Some(asked) =
            asked.filter(|(_, theirs)| theirs.method == checksum_method() && !has_pending(self))
        else {
            return;
        };
        let (totals, store) =
            (stored::checksum(self, &asked.1.keys), self.flex.as_ref().map(|flex| &*flex.tiering.store));
        // Reads that are slower than the samples must not pile up.
        let Some(state) = self.group.as_mut().filter(|state| state.answer.is_none()) else { return };
        state.answer = Some((Answer::begin(asked, totals, &self.keyspace, store), state.generation));
        self.answer_if_ready();
    }

    fn answer_if_ready(&mut self) {
        let Some(state) = &mut self.group else { return };
        let Some((mut answer, generation)) = state.answer.take_if(|(it, _)| it.is_ready()) else { return };
        let Some(own) = answer.take_own().filter(|_| generation == state.generation) else { return };
        if own != answer.theirs && state.logged_difference.replace(generation) != Some(generation) {
            let what = difference(&own, &answer.theirs, !self.config.hide_user_data_from_log);
            warn!("At offset {} the primary has other data: {what}.", own.position.offset);
        }
        state.group.answer_sample(answer.number, &own, &answer.theirs);
    }

    /// Continues the reads of cold values for a sample. True if more may be done.
    pub(crate) fn read_for_sample(&mut self) -> bool {
        let Some((state, flex)) = self.group.as_mut().zip(self.flex.as_ref()) else { return false };
        let of_answer = state.answer.iter_mut().flat_map(|(it, _)| &mut it.cold).map(|(_, read)| read);
        let reads = state.walk.cold.iter_mut().chain(of_answer);
        let has_worked = reads.fold(false, |has_worked, read| read.step(&flex.tiering.store) | has_worked);
        state.wants_turn |= has_worked;
        self.answer_if_ready();
        has_worked
    }
}

fn difference(own: &Sample, theirs: &Sample, shows_keys: bool) -> String {
    match own.keys.iter().zip(&theirs.keys).find(|(own, theirs)| own != theirs) {
        Some((SampledKey { db, name, .. }, _)) if shows_keys => {
            format!("the key '{}' of database {db}", name[..name.len().min(128)].escape_ascii())
        }
        Some((key, _)) => format!("a key of database {}", key.db),
        None => "the number of keys, the functions, or the metadata of a region".to_owned(),
    }
}
