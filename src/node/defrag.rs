//! Runs a pass of active defragmentation in slices, and sleeps between them to keep within its share of the time.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::tuned;
use seawall_engine::Engine;
use seawall_engine::activity::Activity;
use seawall_runtime::Runtime;

use super::clock::now;
use super::shared::Shared;

/// Needed in simulations in which code takes no time.
const SLICE_STEPS_MAX: usize = 4096;
/// A shorter slice would take less time than its wake-up.
const SLICE_MIN: Duration = Duration::from_micros(100);
/// Timers count milliseconds. So a pass may make up for this much delay.
const DELAY_MAX: Duration = Duration::from_millis(2);

pub(super) fn begin_if_due<R: Runtime>(shared: &Rc<Shared<R>>) {
    if shared.engine.borrow_mut().begin_defrag(R::now()) {
        R::spawn(run(shared.clone()));
    }
}

async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    let mut due = R::now();
    loop {
        shared.wait_for(Activity::KeyWalk).await;
        let began = R::now();
        let Some(period) = run_slice::<R>(&mut shared.engine.borrow_mut()) else { return };
        due = began + period.saturating_sub((began - due.min(began)).min(DELAY_MAX));
        if due > R::now() { R::sleep_until(due).await } else { R::yield_between_slices().await }
    }
}

/// Returns the time from its beginning to that of the next slice, if there is one.
fn run_slice<R: Runtime>(engine: &mut Engine) -> Option<Duration> {
    let (began, length) =
        (R::now(), Duration::from_micros(engine.config.defrag.cycle_us.into()).max(SLICE_MIN));
    R::without_allocation_cache(|| {
        (0..tuned!(SLICE_STEPS_MAX, 1..=16)).all(|_| engine.defrag_step(began) && R::now() - began <= length)
    });
    let lasted = R::now() - began;
    engine.note_latency("active-defrag-cycle", lasted, now::<R>());
    (lasted * 100).checked_div(engine.defrag_cpu_percent())
}
