//! Writes that are hard to move, and clients that watch a move.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_data::keyspace::hash_slot;

use super::{ClusterRun, Move, faults};
use crate::client::Client;
use crate::cluster::awkward::{self, key};
use crate::cluster::{TAGS, pass};
use crate::deployment::{Number, address};
use crate::events::Rule;
use crate::faults::apply;

use crate::session::{Session, words};
use crate::topology::Topology;

const HIDDEN: Rule =
    Rule::new("hidden-keys", "No client sees an imported key before the claim, or gets ASK.").of("P11");
const RELEASED: Rule = Rule::new("released", "No client stays blocked on a slot that has moved.").of("P11");
const OTHER_SLOTS: Rule =
    Rule::new("other-slots", "Requests for slots that stay do not wait for a migration.").of("P11");

const THROTTLED: Rule =
    Rule::new("throttled", "A migration ends however fast clients write to its slots.").of("P11");

const TIMEOUT: Duration = Duration::from_secs(1);
const RELEASE_MAX: Duration = Duration::from_secs(30);
/// Shorter than any lease, and longer than a request may take on a busy processor.
const CUT: Duration = Duration::from_millis(700);
const REQUEST_MAX: Duration = Duration::from_millis(400);
/// A flood writes several times as much as the link to the target carries.
const FLOOD_VALUE_BYTES: usize = 50_000;
const FLOODED_BYTES_PER_SECOND: u64 = 1_000_000;
const FLOODED_LATENCY: Duration = Duration::from_millis(15);
/// Writers may add 4 MB before they are slowed down.
const FLOOD_BYTES_MAX: usize = 10_000_000;

/// Starts a client whose writes only the comparison of source and target judges.
pub(super) fn add_awkward_writer(run: &ClusterRun) {
    let own = run.clone();
    run.add_client("awkward writer", None, move || write_awkwardly(own.clone()));
}

async fn write_awkwardly(run: ClusterRun) {
    let (mut session, mut random) =
        (Session::new(run.topology.way(1), TIMEOUT), run.sim.random("awkward", 0));
    let databases = run.databases() as u64;
    while !run.shared.stop.get() {
        let (tag, select) = (random.pick(&TAGS), words(&["SELECT", &random.below(databases).to_string()]));
        for commands in
            awkward::requests(tag, &mut random).into_iter().filter(|_| crate::variation::keeps_round())
        {
            session.request(tag.as_bytes(), &[vec![select.clone()], commands].concat()).await;
        }
        pass(2 * random.below(run.pause_max_ms())).await;
    }
}

/// Asks both sides about the slots until the target's shard claims them. Returns only if it sees too much.
pub(super) async fn look_for_hidden_keys(moving: &Move<'_>) -> Result<(), String> {
    let (run, slot, targets) = (moving.run, hash_slot(moving.tag.as_bytes()), moving.side(moving.to));
    // The target's shard may get another primary meanwhile.
    let has_claimed = |node| run.nodes.sees(node, |it| it.myself().slots.contains(slot));
    let claimed = async {
        while !moving.side(moving.to).into_iter().chain(targets.clone()).any(has_claimed) {
            run.sim.next_event(|met| met.name.starts_with(faults::STEP)).await;
        }
    };
    tokio::select! { biased; () = claimed => std::future::pending().await, seen = look_at(moving, &targets) => seen }
}

async fn look_at(moving: &Move<'_>, targets: &[Number]) -> Result<(), String> {
    let run = moving.run;
    loop {
        let (node, command) = (run.pick(targets), run.pick(&["KEYS *", "SCAN 0 COUNT 1000", "RANDOMKEY"]));
        if let Some(key) =
            run.nodes.call(node, command).await.ok().and_then(|reply| moving_key(moving, &reply))
        {
            let text =
                format!("{command} at node {node} shows {}, which is not imported yet", key.escape_ascii());
            return Err(HIDDEN.broken(text).servers([node]).key(key).into());
        }
        let reply = run.nodes.call(moving.from, &format!("GET {}", moving.key("missing"))).await;
        if let Some(text) = reply.err().filter(|text| text.contains(": ASK ")) {
            return Err(HIDDEN.broken(text).servers([moving.from]).into());
        }
        pass(run.below(run.pause_max_ms())).await;
    }
}

fn moving_key(moving: &Move<'_>, reply: &Value) -> Option<Vec<u8>> {
    let is_moving = |key: &&[u8]| key.contains(&b'{') && moving.slots.contains(hash_slot(key));
    let own = reply.as_bytes().filter(is_moving).map(<[u8]>::to_vec);
    own.or_else(|| reply.as_values()?.iter().find_map(|part| moving_key(moving, part)))
}

/// A client that waits at the source for a list that never comes, with the source and the number of its process.
pub(super) async fn block(moving: &Move<'_>) -> Option<(Client, Number, u32)> {
    let source = moving.side(moving.from)[0];
    let mut client = Client::connect(address(source), RELEASE_MAX).await.ok()?;
    client.send(&[words(&["BLPOP", &moving.key("never"), "0"])]).await.ok()?;
    Some((client, source, moving.run.deployment.life(source)))
}

/// A machine that has lost its power closes no connection.
pub(super) async fn check_released(
    moving: &Move<'_>,
    blocked: Option<(Client, Number, u32)>,
) -> Result<(), String> {
    let is_same = |node, life| moving.run.deployment.look(node).is_some_and(|look| look.life == life);
    let Some((mut client, source, _)) = blocked.filter(|(_, node, life)| is_same(*node, *life)) else {
        return Ok(());
    };
    match client.receive().await {
        Err(error) if error.kind() == std::io::ErrorKind::TimedOut => {
            Err(RELEASED.broken(format!("BLPOP still waits at node {source}")).servers([source]).into())
        }
        _ => Ok(()),
    }
}

/// The job stands still at one of its steps, while a client writes to another slot of the source.
pub(super) async fn time_other_slots(moving: &Move<'_>) -> Result<(), String> {
    let Move { run, from, to, .. } = *moving;
    let cut = async {
        faults::reach_step(moving, 8).await;
        apply::part(&run.sim, &[run.machine(from)], &[run.machine(to)], CUT).await
    };

    tokio::select! { biased; (moved, ()) = async { tokio::join!(moving.complete(), cut) } => moved, late = write_elsewhere(moving) => late }
}

async fn write_elsewhere(Move { run, from, slots, .. }: &Move<'_>) -> Result<(), String> {
    let stays = |slot| !slots.contains(slot) && run.nodes.owner(slot) == Ok(*from);
    let key =
        (0..u16::MAX).map(|tag| key(&tag.to_string(), "stays")).find(|key| stays(hash_slot(key.as_bytes())));
    let request = format!("INCR {}", key.ok_or("no slot stays")?);
    loop {
        let began = run.now();
        let (reply, took) = (run.nodes.call(*from, &request).await, run.now() - began);
        if reply.is_err() || took > REQUEST_MAX {
            return Err(OTHER_SLOTS
                .broken(format!("{request} got {reply:?} after {took:?}"))
                .servers([*from])
                .into());
        }
        pass(10).await;
    }
}

/// A client writes to a moving slot faster than the target can follow. The job must succeed all the same.
pub(super) async fn flood(moving: &Move<'_>) -> Result<(), String> {
    let Move { run, from, to, .. } = *moving;

    run.nodes.call(from, "CONFIG SET cluster-slot-migration-handoff-max-lag-bytes 1000 slot-migration-max-bytes-per-second 0").await?;
    run.sim
        .change_link(run.machine(from), run.machine(to), |link| link.rate = Some(FLOODED_BYTES_PER_SECOND));
    // Without a delay the job could fit between two writes.
    run.sim.change_link(run.machine(to), run.machine(from), |link| {
        link.latency = FLOODED_LATENCY..2 * FLOODED_LATENCY
    });
    tokio::select! { biased; moved = moving.complete() => moved, failed = write_flood(moving) => failed }
}

async fn write_flood(moving: &Move<'_>) -> Result<(), String> {
    let run = moving.run;
    let (mut session, key) = (Session::new(run.topology.way(0), RELEASE_MAX), moving.key("flood"));
    // The key does not stay, since each comparison of data would read it.
    let request = [words(&["SET", &key, &"x".repeat(FLOOD_VALUE_BYTES)]), words(&["DEL", &key])];
    for _ in 0..FLOOD_BYTES_MAX / FLOOD_VALUE_BYTES {
        session.request(key.as_bytes(), &request).await;
    }
    let reasons: Vec<_> = run.nodes.jobs(moving.from).into_iter().map(|job| job.message).collect();
    Err(THROTTLED
        .broken(format!("a migration does not keep up with a writer: {reasons:?}"))
        .servers([moving.from])
        .into())
}
