//! Asks a Redis to import slots, and whether it still does.

use seawall_engine::slot_jobs::{JobState, SlotJob};
use seawall_ha::cluster::{NodeId, TICK};
use seawall_runtime::Runtime;

use super::client::{self, Client};
use crate::handoff::replies::field;
use crate::handoff::steps;
use crate::shared::Shared;

/// The states of an import before it has a snapshot, and after its end. Each other one may lead to a claim, also one
/// that a later version adds.
const STATES_WITHOUT_DATA: [&str; 11] = [
    "none",
    "connecting",
    "auth-reply",
    "send-handshake",
    "handshake-reply",
    "send-syncslots",
    "syncslots-reply",
    "init-rdbchannel",
    "completed",
    "failed",
    "canceled",
];

/// Runs a queued export. Redis begins a job under a name of its own, which takes the place of this one.
pub(in crate::handoff) async fn request_import<R: Runtime>(
    shared: &Shared<R>,
    job: &SlotJob,
) -> Result<(), String> {
    if !shared.engine.borrow().config.slot_migration().accepts_internal_secret {
        return Err(
            "Slots can move to Redis only with 'cluster-accept-internal-secret yes' at the source".into()
        );
    }
    let mut target = Client::connect(shared, job.target).await?;
    let reply = target.ask(&format!("CLUSTER MIGRATION IMPORT {}", job.bounds())).await?;
    let task = reply.as_bytes().and_then(NodeId::parse).ok_or("Redis has not named its task")?;
    let result = follow(shared, &mut target, job.name, task).await;
    if !shared.engine.borrow().slot_jobs.all().any(|job| job.name == task && job.state == JobState::Success) {
        client::cancel(shared, job.target, task).await;
    }
    result
}

/// Waits until the job has ended, or Redis cannot begin it.
async fn follow<R: Runtime>(
    shared: &Shared<R>,
    target: &mut Client<R>,
    name: NodeId,
    task: NodeId,
) -> Result<(), String> {
    loop {
        let _ = R::timeout(TICK, shared.slot_job_news.notified()).await;
        let (state, error) = status(target, task).await?;
        let Some(is_cancelled) = shared.engine.borrow().slot_jobs.get(name).map(|job| job.is_cancelled)
        else {
            break;
        };
        if is_cancelled || state == "failed" || state == "canceled" {
            return Err(format!("The task of Redis has ended ({state}). {error}"));
        }
    }
    steps::wait_for_end(shared, name).await;
    Ok(())
}

/// Whether the attempt that was given the slots has ended. A further attempt gets no snapshot meanwhile.
pub(in crate::handoff) async fn has_import_ended<R: Runtime>(
    shared: &Shared<R>,
    name: NodeId,
    target: NodeId,
) -> Result<bool, String> {
    // All attempts have one name, and a late answer says nothing about the next.
    let attempt = || shared.engine.borrow().slot_jobs.get(name).map(|job| job.created_at);
    let asked_about = attempt();
    let (state, _) = status(&mut Client::connect(shared, target).await?, name).await?;
    Ok(STATES_WITHOUT_DATA.contains(&&*state) && attempt() == asked_about)
}

/// The state and the last error of a task. One that Redis does not know has failed.
async fn status<R: Runtime>(target: &mut Client<R>, name: NodeId) -> Result<(String, String), String> {
    let reply = target.ask(&format!("CLUSTER MIGRATION STATUS ID {name}")).await?;
    let text = |task, name| String::from_utf8_lossy(field(task, name).unwrap_or_default()).into_owned();
    Ok(match reply.as_values().ok_or("Redis does not list its tasks")?.first() {
        Some(task) => (text(task, b"state"), text(task, b"last_error")),
        None => ("failed".into(), String::new()),
    })
}
