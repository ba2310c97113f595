//! Lets the reply to a change of users wait for the disk, the primary and the replicas. The change is in force meanwhile.
//!
//! A failing disk does not change the reply: ACL SAVE tells of that. Nor does the lack of a primary, since the node then
//! speaks only for itself. But if there is a primary, OK means that its replication stream has the change.
//! At a primary it also means that the replicas have it, which a failover could promote.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::saves::Change;
use seawall_engine::session::SessionHandle;
use seawall_engine::{Engine, Failure};
use seawall_runtime::{Monotonic, Runtime};

use super::exchange::pass_on;
use super::{peers, spreading};
use crate::effects::flush_effects;
use crate::shared::Shared;

const INCOMPLETE: &str = "INCOMPLETE The change is in force here, but";
const WAIT_MAX: Duration = Duration::from_secs(2);
/// The stream wakes no task when it brings a change back.
const POLL: Duration = Duration::from_millis(2);

/// Does the work for shared users that is due.
pub(crate) fn tick<R: Runtime>(shared: &Rc<Shared<R>>) {
    if shared.engine.borrow().config.shares_users() {
        pass_on(shared);
        spreading::begin_due(shared);
    }
}

/// Whether this node is a primary, or gets the stream of one.
fn has_stream(engine: &Engine) -> bool {
    match engine.group.as_ref().filter(|_| !engine.follows_outsider()) {
        Some(state) => state.is_serving() || peers::has_link(engine) && !engine.keeps_only_log(),
        None => !engine.replication.is_replica() || peers::has_link(engine),
    }
}

fn is_settled<R: Runtime>(shared: &Shared<R>, change: Change) -> bool {
    let engine = shared.engine.borrow();
    let is_passed_on = || {
        engine.shared_users.has_published(change)
            || !has_stream(&engine)
            || spreading::refusal_of_primary(shared).is_some()
    };
    engine.shared_users.saves().is_settled(change) && is_passed_on()
}

pub(crate) async fn confirm<R: Runtime>(
    shared: &Rc<Shared<R>>,
    client: SessionHandle,
    change: Change,
) -> Result<(), Failure> {
    let deadline = R::now() + WAIT_MAX;
    // A slow disk must not keep the change from the replicas.
    flush_effects(shared);
    tick(shared);
    while !is_settled(shared, change) && R::now() < deadline {
        _ = R::timeout(POLL, shared.state_saved.notified()).await;
        tick(shared);
    }
    // WAIT has to cover a change that was published after its command.
    shared.engine.borrow_mut().note_write(client);
    check_published(shared, change)?;
    wait_for_replicas(shared, deadline.max(R::now() + WAIT_MAX / 2)).await
}

/// A group's reply waits for the commit instead.
async fn wait_for_replicas<R: Runtime>(shared: &Rc<Shared<R>>, deadline: Monotonic) -> Result<(), Failure> {
    let offset = shared.engine.borrow().replication_offset();
    let behind = || replica_behind(&shared.engine.borrow(), offset);
    if behind().is_some() {
        ask_for_acks(shared);
    }
    while let Some(replica) = behind() {
        if R::now() >= deadline {
            return Err(Failure::new(format!(
                "{INCOMPLETE} the replica {replica} has not confirmed it yet."
            )));
        }
        R::sleep(POLL).await;
    }
    Ok(())
}

/// A replica in a resync cannot be promoted, and gets the change before it can.
fn replica_behind(engine: &Engine, offset: u64) -> Option<String> {
    let is_asked = engine.group.is_none() && !engine.replication.is_replica();
    let mut replicas = engine.replication.served().map(|(_, replica)| replica).filter(|_| is_asked);
    let behind = replicas.find(|it| it.capabilities.shared_users && it.is_online() && it.acked() < offset)?;
    Some(format!("{}:{}", behind.address().escape_default(), behind.port))
}

/// A failover or a shutdown waits until replicas have the whole stream, which must not grow then.
fn ask_for_acks<R: Runtime>(shared: &Rc<Shared<R>>) {
    let mut engine = shared.engine.borrow_mut();
    engine.replication.serving.wants_acks |=
        !engine.replication.serving.holds_pings && !engine.replication.is_replica();
    drop(engine);
    flush_effects(shared);
}

fn check_published<R: Runtime>(shared: &Shared<R>, change: Change) -> Result<(), Failure> {
    let engine = shared.engine.borrow();
    if !has_stream(&engine) || engine.shared_users.has_published_rules(change) {
        return Ok(());
    }
    let why = spreading::refusal_of_primary(shared).map(|why| format!(" The primary answers: {why}"));
    Err(Failure::new(format!(
        "{INCOMPLETE} is not in the replication stream yet.{}",
        why.unwrap_or_default()
    )))
}

/// [`confirm`] for a change that a job has just made.
pub(crate) async fn confirm_last<R: Runtime>(
    shared: &Rc<Shared<R>>,
    client: SessionHandle,
) -> Result<(), Failure> {
    let change = Some(shared.engine.borrow())
        .filter(|it| it.config.shares_users())
        .map(|it| it.shared_users.saves().last());
    match change {
        Some(change) => confirm(shared, client, change).await,
        None => Ok(()),
    }
}
