//! The parts of the engine that compression needs, and the steps of a pass.

use std::time::Duration;

use seawall_base::time::Now;
use seawall_base::{sometimes, worked};
use seawall_config::Config;
use seawall_data::flex::compressed::Compressor;
use seawall_data::keyspace::{Access, Keyspace};

use super::pass::{LOOK_BYTES, Pass, Rules, Task};
use super::schedule::Outcome;
use super::state::Compression;
use crate::Engine;

/// Memory is short when no more than this part of the limit is free.
const SHORT_DIVISOR: usize = 16;
/// When compression is turned off, values become plain only while this part of their memory stays free for writes.
const KEPT_ROOM_DIVISOR: usize = 8;
/// While memory is short, a value is in use only if it was used within this time.
const URGENT_IDLE: Duration = Duration::from_secs(1);

pub(crate) struct Compressing<'a> {
    pub(super) state: &'a mut Compression,
    pub(super) keyspace: &'a mut Keyspace,
    /// The data that are being loaded beside the others.
    pub(super) incoming: Option<&'a mut Keyspace>,
    pub(super) config: &'a Config,
    pub(super) access: Access,
    /// A module has the address of a string, so no value may move.
    pub(super) has_lent_string: bool,
    pub(super) is_loading: bool,
    is_saving: bool,
}

impl<'a> Compressing<'a> {
    /// `None` if `value-compression` has never been on.
    #[inline]
    pub fn of(engine: &'a mut Engine) -> Option<Compressing<'a>> {
        let settings = &engine.config.value_compression;
        if engine.background.compression.compressor.is_none() {
            let compressor = settings.enabled.then(|| Compressor::new(engine.load_limits(), settings.all))?;
            engine.background.compression.compressor = Some(Box::new(compressor));
            // A replay can add much before the first tick has measured the room.
            let limit = Some(engine.config.maxmemory_bytes as usize).filter(|bytes| *bytes > 0);
            engine.background.compression.data_bytes_max = limit;
        }
        Some(Compressing {
            has_lent_string: engine.hosting.has_lent_string(),
            is_loading: engine.persistence.loading().is_some(),
            is_saving: engine.persistence.saving_for().is_some(),
            state: &mut engine.background.compression,
            keyspace: &mut engine.keyspace,
            incoming: engine.following.incoming.as_mut(),
            config: &engine.config,
            access: engine.access,
        })
    }

    /// [`Compressing::of`] that also measures the room for data. Without `maxmemory`, the limit is three quarters of the
    /// memory that the process may use. With cold values it is their threshold, since compression comes first.
    pub fn measured(engine: &'a mut Engine, now: Now) -> Option<Compressing<'a>> {
        Compressing::of(engine)?;
        let limit = match (&engine.flex, engine.config.maxmemory_bytes) {
            (Some(flex), _) => flex.threshold_bytes,
            (None, 0) => (engine.usable_memory_bytes() / 4 * 3) as usize,
            (None, bytes) => bytes as usize,
        };
        let uncounted =
            engine.keyspace.memory_bytes() + engine.memory_not_evictable() + engine.unfreed_bytes();
        let others = engine.used_memory().saturating_sub(uncounted);
        let state = &mut engine.background.compression;
        (state.data_bytes_max, state.now) =
            (Some(limit.saturating_sub(others)), (now.mono, now.wall.millis()));
        Compressing::of(engine)
    }

    /// Begins a pass if one is due. While there is one, it returns the memory of the data.
    pub fn tick(mut self) -> Option<usize> {
        self.state.compressor.iter().for_each(|compressor| self.keyspace.close_opened(compressor));
        self.tend_compressor();
        let is_urgent = self.is_short_of_memory() || self.is_loading && self.is_enabled();
        let is_outrun = self.state.pass.as_ref().is_some_and(|pass| is_urgent && !pass.is_urgent);
        if is_outrun || self.state.pass.is_none() && self.state.schedule.is_due(is_urgent, self.state.now.0) {
            self.begin_pass(is_urgent);
        }
        self.state.pass.is_some().then(|| self.keyspace.memory_bytes())
    }

    fn tend_compressor(&mut self) {
        let has_keys = !self.keyspace.is_empty() || self.is_loading;
        let Some(compressor) = &mut self.state.compressor else { return };
        compressor.tend(has_keys && self.config.value_compression.enabled);
        let figures = compressor.figures();
        self.state.schedule.has_news |= figures.decompressions != self.state.decompressions_seen;
        if !self.is_enabled() && figures.usage.values == 0 {
            (self.state.pass, self.state.schedule.has_news) = (None, false);
        }
    }

    /// One step in the background. An ordinary pass waits for a snapshot, whose child would get a copy of each changed page.
    pub fn step_in_background(mut self, now: Now) -> bool {
        self.state.now = (now.mono, now.wall.millis());
        let may_run = self.state.pass.as_ref().is_some_and(|pass| pass.is_urgent || !self.is_saving);
        may_run && !self.has_lent_string && self.step().is_some()
    }

    pub(super) fn is_enabled(&self) -> bool {
        self.config.value_compression.enabled
    }

    /// What may be added to the data before they reach the limit. `None` if they are beyond it.
    pub(super) fn room_bytes(&self) -> Option<usize> {
        self.state.data_bytes_max.unwrap_or(usize::MAX).checked_sub(self.keyspace.memory_bytes())
    }

    pub(super) fn is_short_of_memory(&self) -> bool {
        self.is_enabled()
            && self.room_bytes().is_none_or(|it| it <= self.keyspace.memory_bytes() / SHORT_DIVISOR)
    }

    /// The time without use after which a value is compressed.
    pub(super) fn idle(&self, is_urgent: bool) -> Duration {
        let usual = Duration::from_secs(self.config.value_compression.idle_seconds.into());
        if is_urgent { usual.min(URGENT_IDLE) } else { usual }
    }

    pub(super) fn begin_pass(&mut self, is_urgent: bool) {
        let until_ms = self.rules(is_urgent).in_use_after_ms.min(self.state.now.1);
        self.state.pass = Some(Pass::new(is_urgent, until_ms));
        self.state.first_data_bytes = self.keyspace.memory_bytes();
        self.state.schedule.on_begin();
        if self.is_enabled() {
            self.state.compressor.iter_mut().for_each(|compressor| compressor.begin_samples());
        }
    }

    fn rules(&self, is_urgent: bool) -> Rules {
        let (now_ms, is_forced) = (self.state.now.1, self.config.value_compression.all);
        Rules {
            is_enabled: self.is_enabled(),
            access: self.access,
            now_ms,
            in_use_after_ms: if is_forced {
                i64::MAX
            } else {
                now_ms - self.idle(is_urgent).as_millis() as i64
            },
            tried_until_ms: self.state.tried_until_ms,
        }
    }

    /// Does one task, or looks at one bucket. Returns the work in bytes, or `None` if the pass has ended.
    pub(super) fn step(&mut self) -> Option<usize> {
        worked!(1);
        let rules = self.rules(self.state.pass.as_ref()?.is_urgent);
        let (pass, compressor) = self.state.pass.as_mut().zip(self.state.compressor.as_mut())?;
        if let Some((db, name, task)) = pass.tasks.pop() {
            return Some(self.carry_out(db, &name, task).unwrap_or(LOOK_BYTES));
        }
        let work_bytes = self.keyspace.databases.get(pass.place.0).map(|it| pass.look(it, compressor, rules));
        work_bytes.or_else(|| self.end_pass().and(None))
    }

    /// `None` if the key has gone since it was chosen.
    fn carry_out(&mut self, db: usize, name: &[u8], task: Task) -> Option<usize> {
        let key = self.keyspace.hasher().key(name);
        let kept_bytes = self.keyspace.memory_bytes() / KEPT_ROOM_DIVISOR;
        let room_bytes = self.room_bytes().unwrap_or(0).saturating_sub(kept_bytes);
        let (pass, compressor) = self.state.pass.as_mut().zip(self.state.compressor.as_mut())?;
        let database = &mut self.keyspace.databases[db];
        let bytes = database.get(&key)?.plain_memory_bytes();
        match task {
            Task::Compress => {
                let freed_bytes = database.compress(&key, compressor);
                pass.freed_bytes += freed_bytes;
                self.state.freed_bytes += freed_bytes as u64;
            }
            Task::Decompress if bytes <= room_bytes => database.decompress(&key),
            Task::Decompress => pass.has_spared = true,
            Task::Close => database.close(&key),
        }
        self.state.data_bytes_seen = self.keyspace.memory_bytes();
        Some(bytes)
    }

    fn end_pass(&mut self) -> Option<()> {
        sometimes!("compression: pass ends");
        let (sizes, state) = ((self.keyspace.memory_bytes(), self.idle(false)), &mut *self.state);
        let (pass, compressor) = state.pass.take().zip(state.compressor.as_mut())?;
        compressor.end_samples();
        state.decompressions_seen = compressor.figures().decompressions;
        state.tried_until_ms = state.tried_until_ms.max(pass.tries_until_ms);
        state.schedule.has_news |= pass.has_spared;
        let Pass { is_urgent, keys, freed_bytes, .. } = pass;
        state.schedule.on_end(Outcome { is_urgent, keys, freed_bytes }, sizes, state.now.0);
        Some(())
    }
}
