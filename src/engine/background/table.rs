//! How each kind of background work is done. A new kind needs a [name](Kind), and a row here.

use std::time::Duration;

use seawall_base::time::Now;
use seawall_base::tuned;

use super::kind::Kind;
use super::scheduler::{Backlog, Terms};
use crate::Engine;
use crate::activity::Activity;
use crate::keys::compression::Compressing;
use crate::keys::defrag::compaction;
use crate::keys::expiry::searches;
use crate::keys::names;
use crate::roles::regions;
use crate::state::Urgency;

/// The values of [`Row::steps_max`].
const EXPIRY_STEPS_MAX: usize = 256;
const EVICTION_STEPS_MAX: usize = 16;
const WALK_STEPS_MAX: usize = 4096;
const SNAPSHOT_STEPS_MAX: usize = 64;

/// How one kind of work is done.
pub struct Row {
    /// Begins the work that is due at a tick, and reports the backlog. `None` if there is nothing to do.
    pub(super) tick: fn(&mut Engine, Now) -> Option<Backlog>,
    /// Its share of the time.
    pub terms: fn(&Engine) -> Terms,
    /// Does one bounded step. True if another can follow at once.
    pub step: fn(&mut Engine, Now) -> bool,
    /// The most steps in an ordinary slice. The limit is needed in simulations, in which code takes no time.
    pub steps_max: fn() -> usize,
    /// Records how long a slice has taken.
    pub after_slice: fn(&mut Engine, Duration, Now),
    /// The work also waits for a disk or for peers, so a task of its own runs the slices, and not the tick.
    pub has_own_task: bool,
    /// Its allocations must not come from the cache of the thread.
    pub avoids_allocation_cache: bool,
}

impl Kind {
    /// Its row in the table.
    pub fn row(self) -> &'static Row {
        match self {
            Kind::Expiry => &EXPIRY,
            Kind::Eviction => &EVICTION,
            Kind::Freeing => &FREEING,
            Kind::Defrag => &DEFRAG,
            Kind::Compaction => &COMPACTION,
            Kind::Names => &NAMES,
            Kind::Snapshot => &SNAPSHOT,
            Kind::Indexing => &INDEXING,
            Kind::Merging => &MERGING,
            Kind::Compression => &COMPRESSION,
        }
    }
}

/// What a row has unless it says otherwise.
const USUAL: Row = Row {
    tick: |_, _| None,
    terms: |_| Terms::with_idle_time(25, 50),
    step: |_, _| false,
    steps_max: || 1,
    after_slice: |_, _, _| (),
    has_own_task: false,
    avoids_allocation_cache: false,
};

const EXPIRY: Row = Row {
    tick: |engine, now| {
        let age = searches::begin(engine, now)?;
        Some(Backlog { size: searches::backlog_size(engine), age: Some(age) })
    },
    // As in Redis, each further level of effort adds two to the share. To remove a key can cost more than to write it.
    terms: |engine| Terms::resting(23 + 2 * engine.config.active_expire_effort.clamp(1, 10), 80),
    step: searches::step,
    steps_max: || tuned!(EXPIRY_STEPS_MAX, 1..=8),
    after_slice: |engine, lasted, now| {
        engine.stats.expire_cycle_cpu += lasted;
        engine.note_latency("expire-cycle", lasted, now);
    },
    ..USUAL
};

const EVICTION: Row = Row {
    tick: |engine, _| Some(Backlog::of_size(engine.used_memory())),
    terms: |_| Terms::resting(10, 50),
    step: Engine::evict_step,
    steps_max: || tuned!(EVICTION_STEPS_MAX, 1..=2),
    ..USUAL
};

const FREEING: Row = Row {
    tick: |engine, _| engine.has_garbage().then(|| Backlog::of_size(engine.garbage_bytes())),
    step: |engine, _| engine.free_garbage(),
    ..USUAL
};

const DEFRAG: Row = Row {
    tick: |engine, now| (engine.begin_defrag(now.mono) || engine.defrag.is_running()).then(Backlog::default),
    // The parameters say how its share grows with the fragmentation.
    terms: |engine| {
        let percent = engine.defrag_cpu_percent();
        Terms::resting(percent, percent).at_least(Duration::from_micros(engine.config.defrag.cycle_us.into()))
    },
    step: |engine, now| engine.may_run(Activity::KeyWalk, now.mono) && engine.defrag_step(now.mono),
    steps_max: || tuned!(WALK_STEPS_MAX, 1..=16),
    after_slice: |engine, lasted, now| engine.note_latency("active-defrag-cycle", lasted, now),
    avoids_allocation_cache: true,
    ..USUAL
};

const COMPACTION: Row = Row {
    tick: |engine, now| compaction::surplus_to_free(engine, now.mono).map(Backlog::of_size),
    terms: |_| Terms::resting(10, 25),
    step: |engine, now| {
        engine.may_run(Activity::KeyWalk, now.mono)
            && !compaction::must_wait(engine)
            && compaction::step(engine)
    },
    steps_max: || tuned!(WALK_STEPS_MAX, 1..=16),
    ..USUAL
};

const NAMES: Row = Row {
    tick: |engine, now| names::begin(engine, now.mono).then(Backlog::default),
    terms: |_| Terms::resting(10, 10),
    step: names::step,
    steps_max: || WALK_STEPS_MAX,
    ..USUAL
};

/// The node takes its steps, since it has the bytes. Its backlog cannot grow, because a snapshot shows one moment.
const SNAPSHOT: Row = Row {
    tick: |engine, _| engine.persistence.saving_for().map(|_| Backlog::default()),
    terms: |_| Terms::with_idle_time(33, 33),
    steps_max: || tuned!(SNAPSHOT_STEPS_MAX, 1..=4),
    has_own_task: true,
    ..USUAL
};

/// Its backlog cannot grow far, because writers take steps themselves when the state falls behind.
const INDEXING: Row = Row {
    tick: |engine, _| engine.has_state().then(Backlog::default),
    terms: |_| Terms::with_idle_time(25, 25),
    step: |engine, now| engine.step_state(Urgency::Background, now) || engine.state_waits_for_disk(),
    has_own_task: true,
    ..USUAL
};

const MERGING: Row = Row {
    tick: |engine, _| regions::Figures::of(engine).keys_to_merge().map(Backlog::of_size),
    step: regions::step,
    has_own_task: true,
    ..USUAL
};

const COMPRESSION: Row = Row {
    tick: |engine, now| Compressing::measured(engine, now)?.tick().map(Backlog::of_size),
    terms: |_| Terms::resting(25, 50),
    step: |engine, now| {
        engine.may_run(Activity::KeyWalk, now.mono)
            && Compressing::of(engine).is_some_and(|it| it.step_in_background(now))
    },
    steps_max: || tuned!(WALK_STEPS_MAX, 1..=16),
    ..USUAL
};
