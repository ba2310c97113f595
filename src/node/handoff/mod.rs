//! Atomic slot migrations in a cluster with the bus: their connections, and the task that completes their handoffs.
//!
//! | file | what it does |
//! |---|---|
//! | `steps` | the steps that wait, for any protocol |
//! | `replies` | reads whole replies of another node |
//! | `link` | the connection of Valkey's protocol, which Seawall also uses between its own nodes |
//! | `source`, `target` | the two ends of that protocol |
//! | `outcome` | asks a target of another kind whether it may still claim the slots |
//! | `redis` | Redis's protocol |
//! | `requests` | the imports of CLUSTER MIGRATION, also in a strong cluster |

mod link;
mod outcome;
pub(crate) mod redis;
mod replies;
pub(crate) mod requests;
mod source;
mod steps;
pub(crate) mod target;

use std::rc::Rc;

use seawall_engine::Engine;
use seawall_engine::slot_jobs::SlotJob;
use seawall_ha::cluster::TICK;
use seawall_runtime::Runtime;

use crate::clock::now;
use crate::shared::Shared;

/// Starts the tasks. The data must have been loaded.
pub(super) fn start<R: Runtime>(shared: &Rc<Shared<R>>) {
    R::spawn(run_exports(shared.clone()));
    R::spawn(complete_handoffs(shared.clone()));
    R::spawn(outcome::ask_targets(shared.clone()));
}

/// Runs the queued exports, one at a time.
async fn run_exports<R: Runtime>(shared: Rc<Shared<R>>) {
    loop {
        let next = shared.engine.borrow_mut().slot_jobs.start_next_export(now::<R>().wall);
        match next {
            Some(job) => run_export(&shared, &job).await,
            None => shared.slot_job_news.notified().await,
        }
    }
}

async fn run_export<R: Runtime>(shared: &Rc<Shared<R>>, job: &SlotJob) {
    let result = match redis::is_redis(shared, job.target) {
        true => redis::asking::request_import(shared, job).await,
        false => source::export(shared, job).await,
    };
    steps::unlink(shared, job.name, result);
}

/// Clients wait for a handoff, so this looks often after each step, and ever more rarely if nothing follows.
async fn complete_handoffs<R: Runtime>(shared: Rc<Shared<R>>) {
    loop {
        steps::wait_for_jobs(&shared).await;
        shared.wait_while_frozen().await;
        steps::with(&shared, Engine::advance_handoffs);
        let last_step =
            shared.engine.borrow().cluster.as_ref().and_then(|cluster| cluster.last_handoff_step());
        let _ =
            R::timeout(last_step.map_or(TICK, steps::poll_interval::<R>), shared.slot_job_news.notified())
                .await;
    }
}
