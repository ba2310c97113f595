//! Incidents from the public trackers of Redis and Valkey, in which sentinels did the wrong thing or nothing.
//!
//! Each is a short script of faults. Its times are random, so that over many seeds a fault hits every step of a
//! failover.

use std::time::Duration;

use seawall_checker::loss::Kept;
use seawall_ha::sentinel::Stage;
use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::SentinelRun;
use crate::client::Client;
use crate::deployment::{Number, address as server};
use crate::environment::Status;
use crate::faults::apply;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::sentinels::{CONFIG_FILE, GROUP, address as sentinel};

/// How many incidents follow each other in a run.
const PER_RUN: usize = 3;
/// How long a script waits for a step of a failover.
const STEP_MAX: Duration = Duration::from_secs(20);

/// An incident.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Incident {
    /// The sentinel that wins the election dies at once.
    LeaderDies,
    /// The sentinel that wins the election stops before it promotes a replica, and continues when another one
    /// has done that.
    LeaderStops,
    /// The new primary dies right after its promotion.
    PromotedDies,
    /// All servers and sentinels lose their power during a failover.
    AllLosePower,
    /// A link between two halves of the sentinels comes and goes.
    HalvesPart,
    /// All sentinels are stopped for 3 s in every 20, and the primary dies.
    SentinelsStop,
    /// An old configuration file of a sentinel is restored during an election.
    OldFile,
    /// A sentinel loses its id, and starts with a new one.
    NewId,
    /// The disk of a sentinel is full during a failover.
    FullDisk,
    /// Operators request three failovers at almost the same time.
    ManyRequests,
    /// An operator promotes a replica by hand.
    PromotedByHand,
    /// A replica restarts without its data after the primary has died.
    EmptyReplica,
}

const ALL: [Incident; 12] = [
    Incident::LeaderDies,
    Incident::LeaderStops,
    Incident::PromotedDies,
    Incident::AllLosePower,
    Incident::HalvesPart,
    Incident::SentinelsStop,
    Incident::OldFile,
    Incident::NewId,
    Incident::FullDisk,
    Incident::ManyRequests,
    Incident::PromotedByHand,
    Incident::EmptyReplica,
];

impl SentinelRun {
    /// Lets some incidents happen. After each, everything has to be in order again.
    pub(super) async fn incidents(&self) -> Result<(), String> {
        let mut random = self.sim.random("incidents", 0);
        for _ in 0..PER_RUN {
            let incident = ALL[random.below(ALL.len() as u64) as usize];
            self.sim.count("incidents");
            self.sim.count(&format!("incident {incident:?}"));
            let happened = self.happen(incident, &mut random).await;
            happened.map_err(|why| format!("{incident:?}: {why}"))?;
            self.heal();
            self.revive_sentinels();
            self.recover().await.map_err(|why| format!("{incident:?}: {why}"))?;
            self.shared.onlooker.broken().map_or(Ok(()), Err)?;
        }
        Ok(())
    }

    pub(super) fn revive_sentinels(&self) {
        for id in self.topology.sentinels.ids() {
            self.sim.resume_if_paused(id);
            if self.sim.status(id) != Status::Running {
                self.sim.restart(id);
            }
        }
    }

    async fn happen(&self, incident: Incident, random: &mut Random) -> Result<(), String> {
        match incident {
            Incident::LeaderDies => self.leader_fails(|id| self.sim.crash(id), random).await,
            Incident::LeaderStops => self.leader_fails(|id| self.sim.pause(id), random).await,
            Incident::PromotedDies => self.promoted_dies(random).await,
            Incident::AllLosePower => self.all_lose_power(random).await,
            Incident::HalvesPart => self.halves_part(random).await,
            Incident::SentinelsStop => self.sentinels_stop(random).await,
            Incident::OldFile => self.old_file(random).await,
            Incident::NewId => self.new_id(random).await,
            Incident::FullDisk => self.full_disk(random).await,
            Incident::ManyRequests => self.many_requests(random).await,
            Incident::PromotedByHand => self.promoted_by_hand(random).await,
            Incident::EmptyReplica => self.empty_replica(random).await,
        }
    }

    /// The primary ends, and stays down until the incident is over.
    pub(super) fn kill_primary(&self) -> Number {
        let primary = self.shared.primary.get();
        apply::end_process(&self.sim, self.deployment.id(primary), Harm::Kill);
        primary
    }

    /// Waits until a sentinel has been elected. Returns its number.
    pub(super) async fn elected(&self) -> Option<usize> {
        let is_elected = |sight: &crate::sentinels::Sight| {
            let stage = sight.failover.as_ref().map(|failover| failover.stage);
            matches!(stage, Some(Stage::Selection | Stage::Promotion { .. }))
        };
        self.await_step(|| {
            self.topology
                .sentinels
                .look_at_all()
                .iter()
                .position(|sight| sight.as_ref().is_some_and(is_elected))
        })
        .await
    }

    /// Waits until the sentinels have another primary than this one.
    pub(super) async fn replaced(&self, old: Number) -> Result<(), String> {
        let replaced = self.await_step(|| (self.shared.primary.get() != old).then_some(())).await;
        replaced.ok_or(format!("node {old} is dead, and no other has become the primary within {STEP_MAX:?}"))
    }

    pub(super) async fn await_step<T>(&self, step: impl Fn() -> Option<T>) -> Option<T> {
        let until = self.shared.now() + STEP_MAX;
        while self.shared.now() < until {
            if let Some(found) = step() {
                return Some(found);
            }
            SimRuntime::sleep(Duration::from_micros(500)).await;
        }
        None
    }

    async fn leader_fails(&self, fail: impl Fn(crate::NodeId), random: &mut Random) -> Result<(), String> {
        let old = self.kill_primary();
        if let Some(leader) = self.elected().await {
            pause(random, 5).await;
            fail(self.topology.sentinels.ids()[leader]);
        }
        self.replaced(old).await?;
        pause(random, 3000).await;
        self.topology.sentinels.ids().into_iter().for_each(|id| self.sim.resume_if_paused(id));
        Ok(())
    }

    async fn promoted_dies(&self, random: &mut Random) -> Result<(), String> {
        let old = self.kill_primary();
        self.replaced(old).await?;
        pause(random, 1000).await;
        let second = self.kill_primary();
        self.replaced(second).await?;
        Ok(())
    }

    async fn all_lose_power(&self, random: &mut Random) -> Result<(), String> {
        self.kill_primary();
        pause(random, 4000).await;
        let machines: Vec<_> =
            self.deployment.ids().into_iter().chain(self.topology.sentinels.ids()).collect();
        machines.iter().for_each(|id| self.sim.power_loss(*id));
        pause(random, 2000).await;
        Ok(())
    }

    async fn halves_part(&self, random: &mut Random) -> Result<(), String> {
        let (sentinels, servers) = (self.topology.sentinels.ids(), self.deployment.ids());
        let (one, other) = sentinels.split_at(sentinels.len() / 2);
        let primary = [servers[self.shared.primary.get()]];
        let one: Vec<_> = one.iter().copied().chain(primary).collect();
        let others = servers.iter().filter(|id| !primary.contains(id)).chain(other);
        let others: Vec<_> = others.copied().collect();
        for _ in 0..5 {
            self.sim.partition(&one, &others);
            pause(random, 4000).await;
            self.sim.join(&one, &others);
            pause(random, 2000).await;
        }
        Ok(())
    }

    async fn sentinels_stop(&self, random: &mut Random) -> Result<(), String> {
        let sentinels = self.topology.sentinels.ids();
        apply::pause(&self.sim, &sentinels, Duration::from_secs(3)).await;
        pause(random, 17_000).await;
        let old = self.kill_primary();
        pause(random, 2000).await;
        apply::pause(&self.sim, &sentinels, Duration::from_secs(3)).await;
        self.replaced(old).await?;
        Ok(())
    }

    async fn old_file(&self, random: &mut Random) -> Result<(), String> {
        let victim = random.below(self.topology.sentinels.len() as u64) as usize;
        let id = self.topology.sentinels.ids()[victim];
        let file = self.topology.sentinels.file(victim).unwrap_or_default();
        let old = self.kill_primary();
        self.replaced(old).await?;
        self.heal();
        pause(random, 4000).await;
        self.kill_primary();
        self.elected().await;
        self.sim.crash(id);
        // It fails only if the disk does, and then there is no incident.
        let _ = self.sim.write_file(id, CONFIG_FILE.as_ref(), file.as_bytes());
        self.sim.restart(id);
        pause(random, 3000).await;
        Ok(())
    }

    async fn new_id(&self, random: &mut Random) -> Result<(), String> {
        let victim = random.below(self.topology.sentinels.len() as u64) as usize;
        let id = self.topology.sentinels.ids()[victim];
        let file = self.topology.sentinels.file(victim).unwrap_or_default();
        let without: String =
            file.lines().filter(|line| !line.contains("myid")).map(|line| format!("{line}\n")).collect();
        self.sim.crash(id);
        let _ = self.sim.write_file(id, CONFIG_FILE.as_ref(), without.as_bytes());
        self.sim.restart(id);
        pause(random, 3000).await;
        self.kill_primary();
        pause(random, 3000).await;
        Ok(())
    }

    async fn full_disk(&self, random: &mut Random) -> Result<(), String> {
        let victim =
            self.topology.sentinels.ids()[random.below(self.topology.sentinels.len() as u64) as usize];
        let unused =
            apply::SlowDisk { sync: Duration::ZERO..Duration::ZERO, block: Duration::ZERO..Duration::ZERO };
        apply::break_disk(&self.sim, victim, Harm::FullDisk, &unused);
        let old = self.kill_primary();
        self.replaced(old).await?;
        if random.below(2) == 0 {
            self.sim.crash(victim);
        }
        apply::mend_disk(&self.sim, victim, Harm::FullDisk);
        Ok(())
    }

    async fn many_requests(&self, random: &mut Random) -> Result<(), String> {
        for _ in 0..3 {
            let to = sentinel(random.below(self.topology.sentinels.len() as u64) as usize);
            if let Ok(mut client) = Client::connect(to, Duration::from_millis(500)).await {
                // It may be refused, since another one is in progress.
                let _ = client.call(&["SENTINEL", "FAILOVER", GROUP]).await;
            }
            pause(random, 1500).await;
        }
        pause(random, 5000).await;
        Ok(())
    }

    async fn promoted_by_hand(&self, random: &mut Random) -> Result<(), String> {
        let nodes = self.deployment.len();
        let replica = (self.shared.primary.get() + 1 + random.below(nodes as u64 - 1) as usize) % nodes;
        if let Ok(mut client) = Client::connect(server(replica), Duration::from_millis(500)).await {
            let _ = client.call(&["REPLICAOF", "NO", "ONE"]).await;
        }
        pause(random, 5000).await;
        Ok(())
    }

    async fn empty_replica(&self, random: &mut Random) -> Result<(), String> {
        let old = self.kill_primary();
        pause(random, 1000).await;
        let victim = (old + 1) % self.deployment.len();
        apply::end_process(&self.sim, self.deployment.id(victim), Harm::Wipe);
        pause(random, 300).await;
        self.shared.restart(victim, Kept::Nothing);
        self.replaced(old).await?;
        Ok(())
    }
}

/// Waits for a random time below this many milliseconds.
pub(super) async fn pause(random: &mut Random, millis_max: u64) {
    SimRuntime::sleep(Duration::from_micros(random.below(millis_max * 1000))).await;
}
