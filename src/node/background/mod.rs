//! Runs the slices of [background work](seawall_engine::background), and gives clients a turn between them.

mod training;
pub(super) mod turn;

use std::rc::Rc;

use seawall_engine::Engine;
use seawall_engine::background::{self, Kind};
use seawall_runtime::Runtime;

use self::turn::give_turn;
use super::clock::now;
use super::effects::flush_effects;
use super::shared::Shared;

/// Gives each kind of work that is due a slice, and a task if that was not enough.
pub(super) fn tick<R: Runtime>(shared: &Rc<Shared<R>>) {
    Kind::ALL.iter().for_each(|kind| tick_kind(shared, *kind));
    training::begin_if_due(shared);
}

/// [`tick`] for one kind of work.
pub(super) fn tick_kind<R: Runtime>(shared: &Rc<Shared<R>>, kind: Kind) {
    let has_work = background::tick(&mut shared.engine.borrow_mut(), kind, now::<R>());
    let is_running = &shared.background[kind as usize];
    if has_work && !kind.row().has_own_task && !is_running.get() && run_slice(shared, kind) {
        is_running.set(true);
        R::spawn(run_to_end(shared.clone(), kind));
    }
}

async fn run_to_end<R: Runtime>(shared: Rc<Shared<R>>, kind: Kind) {
    while shared.background[kind as usize].get() {
        give_turn(&shared, kind).await;
        shared.wait_while_frozen().await;
        shared.background[kind as usize].set(run_slice(&shared, kind));
    }
    shared.wake_waiters(&shared.engine.borrow());
}

/// Runs a slice, and passes its effects on. True if there is more to do.
pub(super) fn run_slice<R: Runtime>(shared: &Rc<Shared<R>>, kind: Kind) -> bool {
    let mut engine = shared.engine.borrow_mut();
    let (writes, has_more) = (engine.effects.writes(), take_steps::<R>(&mut engine, kind));
    let has_written = engine.effects.writes() != writes;
    drop(engine);
    if has_written {
        flush_effects(shared);
        shared.deliver();
    }
    has_more
}

fn take_steps<R: Runtime>(engine: &mut Engine, kind: Kind) -> bool {
    let (row, at) = (kind.row(), now::<R>());
    let terms = (row.terms)(engine);
    let slice = engine.background.scheduler.begin(kind, terms, R::stopwatch());
    let mut steps =
        (0..slice.scale() * (row.steps_max)()).take_while(|it| *it == 0 || !slice.is_over(R::stopwatch()));
    let mut run = || steps.all(|_| (row.step)(engine, at));
    let has_more = if row.avoids_allocation_cache { R::without_allocation_cache(run) } else { run() };
    let lasted = engine.background.scheduler.end(kind, terms, (slice, has_more), R::stopwatch());
    (row.after_slice)(engine, lasted, at);
    has_more
}
