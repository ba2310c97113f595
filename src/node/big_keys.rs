//! MEMORY BIGKEYS: walks through the keys in slices, between which other tasks run.

use std::time::Duration;

use seawall_base::tuned;
use seawall_engine::activity::Activity;
use seawall_engine::big_keys::{Search, Step};
use seawall_engine::session::SessionHandle;
use seawall_runtime::Runtime;

use super::clock::now;
use super::shared::Shared;

const SLICE: Duration = Duration::from_micros(250);
/// Needed in simulations in which code takes no time.
const SLICE_STEPS_MAX: usize = 256;
/// A walk that waits for another client's looks again after this time.
const RECHECK: Duration = Duration::from_millis(5);

/// Runs a client's search, and adds its reply.
pub(super) async fn run<R: Runtime>(
    shared: &Shared<R>,
    search: Search,
    client: SessionHandle,
    output: &mut Vec<u8>,
) {
    shared.engine.borrow_mut().big_keys.enqueue(client, search);
    loop {
        shared.wait_for(Activity::KeyWalk).await;
        match run_slice(shared, client, output) {
            Step::More => R::yield_between_slices().await,
            Step::Waiting => R::sleep(RECHECK).await,
            Step::Done => return,
        }
    }
}

fn run_slice<R: Runtime>(shared: &Shared<R>, client: SessionHandle, output: &mut Vec<u8>) -> Step {
    let (mut engine, start) = (shared.engine.borrow_mut(), now::<R>());
    for _ in 0..tuned!(SLICE_STEPS_MAX, 1..=4) {
        let step = engine.find_big_keys(client, output, start);
        if step != Step::More || R::now() - start.mono > SLICE {
            return step;
        }
    }
    Step::More
}
