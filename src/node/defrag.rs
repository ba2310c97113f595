//! Runs a pass of active defragmentation or compaction in slices, and sleeps between them to keep within its share of the time.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::tuned;
use seawall_engine::activity::Activity;
use seawall_engine::{Engine, compaction};
use seawall_runtime::Runtime;

use super::clock::{TICK_MAX, now};
use super::shared::Shared;

/// Needed in simulations in which code takes no time.
const SLICE_STEPS_MAX: usize = 4096;
/// A shorter slice would take less time than its wake-up.
const SLICE_MIN: Duration = Duration::from_micros(100);
/// Timers count milliseconds. So a pass may make up for this much delay.
const DELAY_MAX: Duration = Duration::from_millis(2);
/// Compaction takes one part in so many of the time.
const COMPACTION_DIVISOR: u32 = 10;

/// Runs a slice, and returns the time from its beginning to that of the next one, if there is one.
type Slice = fn(&mut Engine) -> Option<Duration>;

pub(super) fn begin_if_due<R: Runtime>(shared: &Rc<Shared<R>>) {
    if shared.engine.borrow_mut().begin_defrag(R::now()) {
        R::spawn(run(shared.clone(), defragment::<R>));
    } else if compaction::begin(&mut shared.engine.borrow_mut(), R::now()) {
        R::spawn(run(shared.clone(), compact::<R>));
    }
}

async fn run<R: Runtime>(shared: Rc<Shared<R>>, slice: Slice) {
    let mut due = R::now();
    loop {
        shared.wait_for(Activity::KeyWalk).await;
        let began = R::now();
        let Some(period) = slice(&mut shared.engine.borrow_mut()) else { return };
        due = began + period.saturating_sub((began - due.min(began)).min(DELAY_MAX));
        if due > R::now() { R::sleep_until(due).await } else { R::yield_between_slices().await }
    }
}

fn compact<R: Runtime>(engine: &mut Engine) -> Option<Duration> {
    if compaction::must_wait(engine) {
        return Some(TICK_MAX);
    }
    let began = R::stopwatch();
    let mut steps =
        (0..tuned!(SLICE_STEPS_MAX, 1..=16)).take_while(|it| *it == 0 || R::stopwatch() - began <= SLICE_MIN);
    steps.all(|_| compaction::step(engine)).then_some(SLICE_MIN * COMPACTION_DIVISOR)
}

fn defragment<R: Runtime>(engine: &mut Engine) -> Option<Duration> {
    let (began, length) =
        (R::now(), Duration::from_micros(engine.config.defrag.cycle_us.into()).max(SLICE_MIN));
    R::without_allocation_cache(|| {
        (0..tuned!(SLICE_STEPS_MAX, 1..=16)).all(|_| engine.defrag_step(began) && R::now() - began <= length)
    });
    let lasted = R::now() - began;
    engine.note_latency("active-defrag-cycle", lasted, now::<R>());
    (lasted * 100).checked_div(engine.defrag_cpu_percent())
}
