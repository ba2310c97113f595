//! The steps of a job that wait. Each error is the message with which the job fails.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::{Monotonic, Now};
use seawall_engine::Engine;
use seawall_engine::activity::Activity;
use seawall_engine::transfer::Peer;
use seawall_ha::cluster::{NodeId, SlotSet, TICK};
use seawall_runtime::Runtime;

use crate::clock::now;
use crate::cluster::flush_cluster_effects;
use crate::effects::flush_effects;
use crate::shared::Shared;

/// How long a job waits for the end of an earlier one with some of its slots.
const EARLIER_JOB_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs a step of the engine, and does what follows from it.
pub(super) fn with<R: Runtime, T>(shared: &Rc<Shared<R>>, step: impl FnOnce(&mut Engine, Now) -> T) -> T {
    let result = step(&mut shared.engine.borrow_mut(), now::<R>());
    flush_effects(shared);
    flush_cluster_effects(shared);
    result
}

/// The time until the next look at something that has been awaited since then.
pub(super) fn poll_interval<R: Runtime>(since: Monotonic) -> Duration {
    ((R::now() - since) / 16).clamp(Duration::from_micros(500), TICK)
}

/// `repl-timeout`, which limits each wait for another node.
pub(super) fn timeout<R: Runtime>(shared: &Shared<R>) -> Duration {
    Duration::from_secs(shared.engine.borrow().config.repl_timeout_seconds.into())
}

pub(super) async fn wait_for_jobs<R: Runtime>(shared: &Shared<R>) {
    while !shared.engine.borrow().has_slot_jobs() {
        shared.slot_job_news.notified().await;
    }
}

/// Waits for the end of the job that commands show under this name.
pub(super) async fn wait_for_end<R: Runtime>(shared: &Shared<R>, shown_name: NodeId) {
    let since = R::now();
    while shared.engine.borrow().slot_jobs.active().any(|job| job.shown_name == shown_name) {
        R::sleep(poll_interval::<R>(since)).await;
    }
}

/// Gives an earlier job with some of these slots time to end. Tools go on as soon as its other end shows success.
pub(super) async fn wait_for_earlier_job<R: Runtime>(shared: &Shared<R>, slots: &SlotSet) {
    let since = R::now();
    while shared.engine.borrow().is_ending_job_in(slots) && R::now() - since < EARLIER_JOB_TIMEOUT {
        R::sleep(poll_interval::<R>(since)).await;
    }
}

/// Does some work, but ends it if the job may not go on, also while the other node takes no bytes.
pub(super) async fn unless_failed<R: Runtime, T>(
    shared: &Shared<R>,
    name: NodeId,
    work: impl Future<Output = Result<T, String>>,
) -> Result<T, String> {
    let failure = async {
        loop {
            let _ = R::timeout(TICK, shared.slot_job_news.notified()).await;
            shared.engine.borrow().check_job(name, now::<R>())?;
        }
    };
    tokio::select! {
        biased;
        result = work => result,
        result = failure => result,
    }
}

/// Waits for a condition, which holds until the caller's next await.
async fn until<R: Runtime>(
    shared: &Rc<Shared<R>>,
    name: NodeId,
    mut holds: impl FnMut(&mut Engine, Now) -> bool,
) -> Result<(), String> {
    let since = R::now();
    loop {
        shared.wait_while_frozen().await;
        check_wait(shared, name, since)?;
        if with(shared, &mut holds) {
            return Ok(());
        }
        R::sleep(poll_interval::<R>(since)).await;
    }
}

/// Checks whether a job should still wait for replicas, the AOF and the other primaries.
pub(super) fn check_wait<R: Runtime>(
    shared: &Shared<R>,
    name: NodeId,
    since: Monotonic,
) -> Result<(), String> {
    let engine = shared.engine.borrow();
    engine.check_job(name, now::<R>())?;
    engine.check_shards(name)?;
    if R::now() - since <= timeout(shared) {
        return Ok(());
    }
    Err(match engine.cluster.as_ref().and_then(|cluster| cluster.lagging_replica()) {
        Some(replica) => format!("Timed out waiting for replica {replica}"),
        None => "Timed out waiting for the disk or for a majority of the primaries".into(),
    })
}

/// Waits until the replicas and the AOF have all changes so far.
pub(super) async fn catch_up<R: Runtime>(shared: &Rc<Shared<R>>, name: NodeId) -> Result<(), String> {
    mark_position(shared);
    until(shared, name, Engine::poll_position).await
}

/// Begins to make all changes so far safe.
pub(super) fn mark_position<R: Runtime>(shared: &Rc<Shared<R>>) {
    with(shared, Engine::mark_position);
    crate::persistence::tick(shared);
}

/// Makes writes to the exported slots wait.
pub(super) async fn pause<R: Runtime>(shared: &Rc<Shared<R>>, name: NodeId) -> Result<(), String> {
    wait_for_activity(shared, name, Activity::SlotHandover).await?;
    until(shared, name, |engine, now| engine.pause_export(name, now)).await
}

/// Records READY or GIVEN, and waits until that is safe.
async fn record<R: Runtime>(shared: &Rc<Shared<R>>, name: NodeId) -> Result<(), String> {
    let partner = shared.engine.borrow().slot_jobs.get(name).ok_or("The job has ended")?.partner();
    until(shared, name, |engine, now| engine.with_cluster(now, |it| it.ask_for_shard(partner)) == Some(true))
        .await?;
    wait_for_activity(shared, name, Activity::Trimming).await?;
    with(shared, |engine, now| engine.record_handoff(name, now))?;
    until(shared, name, Engine::poll_position).await
}

/// The target has all data. After this it may ask for the slots.
pub(super) async fn make_ready<R: Runtime>(shared: &Rc<Shared<R>>, name: NodeId) -> Result<(), String> {
    record(shared, name).await?;
    sometimes!("migration: READY is safe");
    Ok(())
}

/// Gives the slots up. After this the target may be told to take them, and only it can undo that.
pub(super) async fn give<R: Runtime>(shared: &Rc<Shared<R>>, name: NodeId) -> Result<(), String> {
    let target = shared.engine.borrow().slot_jobs.get(name).map(|job| job.target);
    if let Some(target) = target.filter(|id| shared.engine.borrow().peer_kind(*id) != Peer::Seawall) {
        wait_for_replicas_of(shared, name, target).await?;
    }
    record(shared, name).await?;
    sometimes!("migration: GIVEN is safe");
    unlink(shared, name, Ok(()));
    Ok(())
}

/// Redis and Valkey take slots whose keys their replicas still lack. The bus shows the offsets of those.
async fn wait_for_replicas_of<R: Runtime>(
    shared: &Rc<Shared<R>>,
    name: NodeId,
    target: NodeId,
) -> Result<(), String> {
    let (since, mut needed) = (R::now(), None);
    let have_all = |engine: &mut Engine, now| {
        let offsets = engine.with_cluster(now, |cluster| cluster.ask_for_offsets(target, since)).flatten();
        offsets.is_some_and(|(primary, least)| least >= *needed.get_or_insert(primary))
    };
    until(shared, name, have_all).await
}

/// Ends the use of a job's connection. Call it however that has gone.
pub(super) fn unlink<R: Runtime>(shared: &Rc<Shared<R>>, name: NodeId, result: Result<(), String>) {
    with(shared, |engine, now| engine.unlink_job(name, result, now));
}

async fn wait_for_activity<R: Runtime>(
    shared: &Shared<R>,
    name: NodeId,
    activity: Activity,
) -> Result<(), String> {
    while !shared.wait_at_most(TICK, activity).await {
        shared.engine.borrow().check_job(name, now::<R>())?;
    }
    Ok(())
}
