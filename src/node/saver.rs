//! Saves the file in which a state machine keeps its votes and epochs, and waits until a change is on disk.
//!
//! The state machine's [`Saves`] decides when a save begins, so only one runs at a time. Messages that depend on a
//! change wait in the state machine. Replies to clients wait in [`wait_until_saved`].

use std::rc::Rc;

use seawall_base::saves::{Change, Saves};
use seawall_base::sometimes;
use seawall_engine::Engine;
use seawall_runtime::Runtime;

use super::shared::Shared;

/// One save of a state machine's file.
pub(super) trait StateFile: 'static {
    /// Which changes are on disk. `None` if the node does not have this state machine.
    fn saves(engine: &Engine) -> Option<&Saves>;

    /// Writes the file durably. The error says why that is not possible.
    async fn write<R: Runtime>(self, shared: &Shared<R>) -> Result<(), String>;

    /// Gives the state machine the result, and does what it then asks for.
    fn on_saved<R: Runtime>(shared: &Rc<Shared<R>>, result: Result<(), String>);
}

/// Begins a save that the state machine has asked for.
pub(super) fn begin<R: Runtime, F: StateFile>(shared: &Rc<Shared<R>>, file: F) {
    let shared = shared.clone();
    R::spawn(async move {
        let result = file.write(&shared).await;
        sometimes!("state: file cannot be saved", result.is_err());
        sometimes!("state: file is saved", result.is_ok());
        F::on_saved(&shared, result);
        shared.state_saved.notify_waiters();
    });
}

/// Waits until a change is on disk, or its save has failed. The state machine's effects must have been flushed,
/// or the save may not have begun.
pub(super) async fn wait_until_saved<R: Runtime, F: StateFile>(
    shared: &Shared<R>,
    change: Change,
) -> Result<(), String> {
    loop {
        match F::saves(&shared.engine.borrow()) {
            Some(saves) if saves.has(change) => return Ok(()),
            Some(saves) if !saves.has_refused(change) => {}
            saves => return Err(saves.and_then(|saves| saves.failure.clone()).unwrap_or_default()),
        }
        shared.state_saved.notified().await;
    }
}
