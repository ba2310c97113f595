//! Runs the scripts that a sentinel calls for its events.

use std::future::poll_fn;
use std::rc::Rc;

use seawall_ha::sentinel::{CANNOT_RUN, Script};
use seawall_runtime::{Ended, Program, Runtime};
use tokio::sync::oneshot;
use tracing::warn;

use super::with;
use crate::shared::Shared;

/// Runs a script, and tells the sentinel how it has ended.
pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>, Script { number, words }: Script) {
    let ended = match R::start_program(&words) {
        Ok(program) => {
            with(&shared, |sentinel, _| sentinel.script_started(number, program.id()));
            let (sender, killed) = oneshot::channel();
            shared.sentinel.scripts.borrow_mut().insert(number, sender);
            let ended = end_of(program, killed).await;
            shared.sentinel.scripts.borrow_mut().remove(&number);
            ended
        }
        Err(e) => {
            warn!("Can't run {}: {e}", words.first().map_or("", String::as_str));
            CANNOT_RUN
        }
    };
    with(&shared, |sentinel, now| sentinel.script_ended(number, ended, now));
}

/// Waits for the end of a program, and kills it when told to.
async fn end_of(mut program: Box<dyn Program>, killed: oneshot::Receiver<()>) -> Ended {
    tokio::select! {
        biased;
        Ok(()) = killed => program.kill(),
        ended = poll_fn(|cx| program.poll_ended(cx)) => return ended,
    }
    poll_fn(|cx| program.poll_ended(cx)).await
}

/// Kills a script that runs. Its end is reported as usual.
pub(super) fn kill<R: Runtime>(shared: &Shared<R>, number: u64) {
    if let Some(killed) = shared.sentinel.scripts.borrow_mut().remove(&number) {
        // An error means that it has just ended.
        let _ = killed.send(());
    }
}
