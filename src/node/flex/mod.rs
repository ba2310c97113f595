//! The I/O for cold values (`enable-flex`). One task passes operations between the engine and the file.

mod limit;
pub(crate) mod opening;
pub(crate) mod tasks;
mod waiting;

use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use seawall_data::flex::Store;
use seawall_engine::flex::{note_process_memory, wants_process_memory};
use seawall_runtime::Runtime;

use super::clock::now;
use super::effects::flush_effects;
use super::shared::Shared;
use opening::Opened;

const TICK: Duration = Duration::from_millis(100);

/// Runs until the node ends.
pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>, opened: Rc<Opened>) {
    let Some(store) = shared.engine.borrow().flex.as_ref().map(|flex| flex.tiering.store.clone()) else {
        return;
    };
    shared.flex.directory.get_or_init(|| opened.path.with_file_name(""));
    let mut tick = pin!(R::sleep(TICK));
    poll_fn(|cx| {
        shared.flex.waker.take();
        opened.file.take_ended(cx).into_iter().for_each(|(id, outcome)| store.on_outcome(id, outcome));
        while tick.as_mut().poll(cx).is_ready() {
            tick.set(R::sleep(TICK));
            shared.engine.borrow_mut().tick_flex(TICK);
        }
        match step(&shared, &store, &opened) {
            true => R::come_back(cx),
            false => shared.flex.waker.set(Some(cx.waker().clone())),
        }
        Poll::<()>::Pending
    })
    .await;
}

/// True if more can be done.
fn step<R: Runtime>(shared: &Rc<Shared<R>>, store: &Store, opened: &Opened) -> bool {
    if wants_process_memory(&shared.engine.borrow()) {
        note_process_memory(&mut shared.engine.borrow_mut(), R::process_memory());
    }
    let writes = shared.engine.borrow().effects.writes();
    let stepped = shared.engine.borrow_mut().step_flex(now::<R>());
    if store.has_operations() {
        opened.file.submit(store.take_operations());
    }
    if shared.engine.borrow().effects.writes() != writes {
        flush_effects(shared);
    }
    if stepped.wakes_state {
        shared.state_work.notify_one();
    }
    shared.deliver();
    shared.flex.stepped.notify_waiters();
    shared.raise_flex_limit() || stepped.has_more
}
