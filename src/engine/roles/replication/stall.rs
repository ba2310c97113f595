//! Connects [`StallWatch`] with ticks, acknowledgements and requests.

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};
use seawall_ha::replication::{Replica, ReplicaLink, StallWatch};
use tracing::{info, warn};

use crate::activity::Activity;
use crate::command::Flag;
use crate::request::gates::{Admission, Candidate, Place, Verdict};
use crate::{Engine, PauseScope};

/// Replicas report once a second. One that is silent for longer was not lost because of a stall.
const SILENCE_MAX_SECONDS: u64 = 2;

#[inline(always)]
pub(crate) fn was_stalled(admission: &Admission<'_>) -> bool {
    let &Admission { engine, row, intent, now, .. } = admission;
    let stalls = &engine.replication.serving.stalls;
    // PUBLISH does not wait: the order that ends the wait comes behind the hello messages of its sentinel.
    stalls.is_in_doubt(now.mono)
        && (intent.may_replicate()
            || stalls.holds_reads() && (intent.uses_data() || row.has(Flag::Protected)))
        && !row.has(Flag::PubSub)
        && !admission.is_queued()
}

/// Delays a write until this node knows that it has not been replaced.
#[cold]
pub(crate) fn wait_for_role(engine: &mut Engine, candidate: Candidate<'_>, _: Place) -> Verdict {
    note_running(engine, candidate.now.mono);
    match engine.replication.serving.stalls.delays_request() {
        true => engine.wait_until_woken(candidate.now.mono),
        false => Verdict::Pass,
    }
}

/// Call it at each tick. Sentinels get no PONG during a script or a pause of all clients, so those count as stalls.
pub fn tick(engine: &mut Engine, now: Monotonic) {
    if engine.is_script_suspended() || matches!(engine.pause.active(now), Some((PauseScope::All, _))) {
        return;
    }
    note_running(engine, now);
    let is_watched = (engine.has_sentinel() || engine.cluster.is_some()) && can_be_replaced(engine);
    let promotable = if is_watched { links(engine, now) } else { Vec::new() };
    engine.replication.serving.stalls.tick(&promotable, now);
    check_answers(engine, now);
}

/// A primary of a group acknowledges nothing without a majority anyway.
fn can_be_replaced(engine: &Engine) -> bool {
    let asks = engine.config.repl_ask_after_stall && !injected!("stalled-primary-acknowledges");
    asks && !engine.replication.is_replica() && engine.group.is_none()
}

fn note_running(engine: &mut Engine, now: Monotonic) {
    if !can_be_replaced(engine)
        && std::mem::take::<StallWatch>(&mut engine.replication.serving.stalls).is_asking()
    {
        sometimes!("primary: was replaced during a stall");
        engine.wake_held_back();
    }
    let offset = engine.replication_offset();
    if let Some(stall) = engine.replication.serving.stalls.note_running(offset, now) {
        info!(
            "This primary has stalled for {} ms. Writes wait until its replicas answer.",
            stall.as_millis()
        );
        ask(engine, now);
    }
}

/// A replica of Redis answers GETACK with the offset before it, so a PING comes first.
fn ask(engine: &mut Engine, now: Monotonic) {
    if engine.may_run(Activity::ReplicaProbe, now) && !engine.replication.serving.holds_pings {
        engine.tell_replicas(&[b"PING"]);
        engine.replication.serving.wants_acks = true;
    }
}

/// The hosts and ports of new replicas. The node tries once whether it can reach them. Only under Sentinel is the wait for a
/// replica that has left so long that this pays.
pub fn untried_replicas(engine: &mut Engine) -> Vec<(String, u16)> {
    if engine.has_sentinel() { engine.replication.serving.stalls.take_untried() } else { Vec::new() }
}

/// One of those has accepted the connection.
pub fn note_reachable(engine: &mut Engine, place: &(String, u16)) {
    engine.replication.serving.stalls.note_reachable(place);
}

/// The hosts and ports of the replicas that have left during a stall. The node tries whether they still listen.
pub fn missing_replicas(engine: &Engine, now: Monotonic) -> Vec<(String, u16)> {
    let stalls = &engine.replication.serving.stalls;
    match stalls.is_asking() && !injected!("stall-waits-for-stopped-replica") {
        true => stalls.missing(&links(engine, now)),
        false => Vec::new(),
    }
}

/// One of those has refused a connection that was begun at `tried_at`. So it has not replaced this primary.
pub fn note_stopped(engine: &mut Engine, place: (String, u16), tried_at: Monotonic, now: Monotonic) {
    sometimes!("primary: replica has stopped during a stall");
    info!("The replica {}:{} refuses connections, so it has not replaced this primary.", place.0, place.1);
    engine.replication.serving.stalls.note_stopped(place, tried_at);
    check_answers(engine, now);
}

/// Lets writes continue if their wait is over.
pub(super) fn check_answers(engine: &mut Engine, now: Monotonic) {
    if !engine.replication.serving.stalls.is_asking() {
        return;
    }
    // An answer that has waited through a further stall proves nothing.
    note_running(engine, now);
    let (links, has_sentinel) = (links(engine, now), engine.has_sentinel());
    let Some(is_answered) = engine.replication.serving.stalls.check_answers(&links, has_sentinel) else {
        return;
    };
    sometimes!("primary: is confirmed after a stall", is_answered);
    if !is_answered {
        warn!(
            "A replica has not answered after the stall. Writes continue, and are lost if it has been promoted."
        );
    }
    engine.wake_held_back();
}

/// Tools that follow the stream name no port.
fn links(engine: &Engine, now: Monotonic) -> Vec<ReplicaLink> {
    let link = |replica: &Replica| ReplicaLink {
        place: (replica.address(), replica.port),
        acked: replica.acked(),
        is_current: !replica.is_never_promoted
            && replica.is_online()
            && replica.lag_seconds(now) <= SILENCE_MAX_SECONDS,
    };
    engine.replication.replicas.values().filter(|replica| replica.port != 0).map(link).collect()
}
