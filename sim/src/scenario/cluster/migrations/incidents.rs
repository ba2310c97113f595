//! The first move of a run meets one known difficulty, in a calm cluster. Random faults would rarely bring it about.

use std::time::Duration;

use seawall_data::keyspace::hash_slot;
use seawall_runtime::Runtime;

use super::{Move, clients};
use crate::cluster::pass;
use crate::deployment::Number;
use crate::events::Rule;
use crate::runtime::SimRuntime;
use crate::session::{Session, Way, words};

const KEEPS: Rule =
    Rule::new("source-keeps", "A source keeps its keys until the target has served them.").of("P11");

const STEP_MAX: Duration = Duration::from_secs(1);
/// A replica that lacks writes waits 10 s for its primary.
const FAILOVER_MAX: Duration = Duration::from_secs(30);
const CLOCK_AHEAD_US: i64 = 10_000_000;

#[derive(Clone, Copy, Debug)]
pub(super) enum Incident {
    /// The source's shard does not hear the claim for a while.
    LateClaim,
    /// The target's replicas get nothing of the import, and the target dies.
    LaggingReplica,
    /// The target's replicas do not hear its claim for a while.
    UnconfirmedClaim,
    /// The source dies when it has given the slots.
    SourceDies,
    /// The source's replica takes over while the claim is not on disk yet.
    EpochRace,
    /// The target has a key from a MIGRATE that was given up.
    OldKey,
    /// By the target's clock a key has expired, before the source takes its TTL away.
    ClockAhead,
    Flood,
    OtherSlots,
}

pub(super) const ALL: [Incident; 9] = {
    use Incident::*;
    [
        LateClaim,
        LaggingReplica,
        UnconfirmedClaim,
        SourceDies,
        EpochRace,
        OldKey,
        ClockAhead,
        Flood,
        OtherSlots,
    ]
};

impl Incident {
    pub async fn happen(self, moving: &Move<'_>) -> Result<(), String> {
        moving.run.sim.count(&format!("incident {self:?}"));
        moving.run.nodes.call(moving.from, &format!("SET {} 1", moving.key("first"))).await?;
        match self {
            Incident::LateClaim => moving.beside(hide_claim(moving)).await,
            Incident::LaggingReplica => moving.beside(kill_target(moving)).await,
            Incident::UnconfirmedClaim => moving.beside(delay_service(moving)).await,
            Incident::SourceDies => moving.beside(kill_source(moving)).await,
            Incident::EpochRace => moving.beside(race_epochs(moving)).await,
            Incident::OldKey if !moving.run.can_move_single_keys() => moving.complete().await,
            Incident::OldKey => move_over_old_key(moving).await,
            Incident::ClockAhead => move_to_later_clock(moving).await,
            Incident::Flood => clients::flood(moving).await,
            Incident::OtherSlots => clients::time_other_slots(moving).await,
        }
    }
}

impl Move<'_> {
    async fn beside(&self, fault: impl Future<Output = Result<(), String>>) -> Result<(), String> {
        tokio::try_join!(async { fault.await.map(|()| self.run.heal()) }, self.complete()).map(drop)
    }

    /// False if the job does not get there soon.
    async fn reach(&self, point: &'static str) -> bool {
        SimRuntime::timeout(STEP_MAX, self.run.sim.next_event(move |met| met.name == point)).await.is_ok()
    }

    /// False if it has none.
    fn cut_from_replicas(&self, primary: Number) -> bool {
        let [replicas, _] = self.run.sides(&self.run.nodes.replicas(primary));
        self.run.sim.partition(&[self.run.machine(primary)], &replicas);
        !replicas.is_empty()
    }

    /// Returns a little after its replica has taken over, if it has one.
    async fn kill(&self, primary: Number) -> Result<(), String> {
        let (run, replicas) = (self.run, self.run.nodes.replicas(primary));
        run.sim.power_loss(run.machine(primary));
        let is_over =
            || replicas.is_empty() || run.nodes.primaries().iter().any(|node| replicas.contains(node));
        run.shared
            .wait(FAILOVER_MAX, "in a migration", || {
                is_over().then_some(()).ok_or("no replica takes over".into())
            })
            .await?;
        run.pass(STEP_MAX).await
    }
}

async fn hide_claim(moving: &Move<'_>) -> Result<(), String> {
    moving.reach("migration: target claims").await;
    moving.run.isolate(&moving.side(moving.from));
    moving.run.pass(STEP_MAX).await
}

async fn kill_target(moving: &Move<'_>) -> Result<(), String> {
    moving.cut_from_replicas(moving.to);
    moving.reach("migration: target claims").await;
    pass(50).await;
    moving.kill(moving.to).await
}

async fn delay_service(moving: &Move<'_>) -> Result<(), String> {
    let (Move { run, from, to, .. }, slot) = (moving, hash_slot(moving.tag.as_bytes()));
    if !(moving.reach("migration: target claims").await && moving.cut_from_replicas(*to)) {
        return Ok(());
    }
    pass(300).await;
    let is_trimmed = run.deployment.inspect(*from, |engine| engine.keyspace.slot_len(slot)) == Some(0);
    match is_trimmed && run.nodes.sees(*to, |cluster| cluster.holds(slot)) {
        true => Err(KEEPS
            .broken(format!("node {from} has trimmed slot {slot} too early"))
            .servers([*from])
            .into()),
        false => Ok(()),
    }
}

async fn kill_source(moving: &Move<'_>) -> Result<(), String> {
    moving.reach("migration: GIVEN is safe").await;
    moving.kill(moving.from).await
}

/// Only the source's replicas are cut off from the target, which goes on when one of them has won.
async fn race_epochs(moving: &Move<'_>) -> Result<(), String> {
    let (Move { run, to, .. }, replicas) = (moving, moving.run.nodes.replicas(moving.from));
    let Some(successor) = replicas.first() else { return Ok(()) };
    moving.reach("migration: target claims").await;
    run.sim.pause(run.machine(*to));
    run.sim.partition(&run.sides(&replicas)[0], &[run.machine(*to)]);
    run.nodes.call(*successor, "CLUSTER FAILOVER").await?;
    run.pass(STEP_MAX / 2).await?;
    run.sim.resume_if_paused(run.machine(*to));

    run.pass(STEP_MAX / 2).await
}

async fn move_over_old_key(moving: &Move<'_>) -> Result<(), String> {
    let (Move { run, from, to, .. }, slot) = (moving, hash_slot(moving.tag.as_bytes()));
    run.nodes.call(*to, &format!("CLUSTER SETSLOT {slot} IMPORTING {}", run.nodes.name(*from)?)).await?;
    let write = [words(&["ASKING"]), words(&["SET", &moving.key("old"), "1"])];
    Session::new(Way::Fixed(*to), STEP_MAX).request_at(*to, &write).await;
    run.nodes.call(*to, &format!("CLUSTER SETSLOT {slot} STABLE")).await?;
    moving.complete().await
}

async fn move_to_later_clock(moving: &Move<'_>) -> Result<(), String> {
    let (Move { run, from, to, .. }, key) = (moving, moving.key("persisted"));
    let persist = async {
        moving.reach("migration: snapshot is sent").await;
        run.sim.change_link(run.machine(*to), run.machine(*from), |link| link.down = true);
        pass(400).await;
        _ = run.nodes.call(*from, &format!("PERSIST {key}")).await;
        Ok(())
    };
    run.nodes.call(*from, &format!("SET {key} 1 EX 5")).await?;
    run.sim.jump_wall_clock(run.machine(*to), CLOCK_AHEAD_US);
    moving.beside(persist).await
}
