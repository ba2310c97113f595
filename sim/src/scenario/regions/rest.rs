//! What must hold when faults and writes have ended.

use std::cell::Cell;
use std::time::Duration;

use seawall_engine::{Engine, regions};

use super::setup::RegionRun;
use crate::deployment::Number;
use crate::events::Rule;
use crate::topology::{Topology, ask};

const AT_REST: Rule = Rule::new(
    "region-rest",
    "When faults and writes have ended, merges stop, and no tombstone outlives its counter.",
)
.of("P16");
pub(super) const MEMBERS: Rule = Rule::new(
    "region-members",
    "All servers come to agree on the deployment's ID, its format and its members.",
)
.of("P16");
pub(super) const STEP_MAX: Duration = Duration::from_secs(30);
/// A reader dials again after a second, so merges that cause each other follow within this time.
const QUIET: Duration = Duration::from_millis(2500);

impl RegionRun {
    pub async fn come_to_rest(&self) -> Result<(), String> {
        self.run.recover().await?;
        self.run.shared.stop.set(true);
        self.await_last_merge().await?;
        self.await_equality().await?;
        self.await_members().await?;
        self.check_nothing_stays().await
    }

    pub async fn await_equality(&self) -> Result<(), String> {
        let topology = &self.run.topology;
        let check = || topology.check_order().and_then(|()| topology.check_copies());
        self.run.await_recovery("after the last write", check).await
    }

    /// Waits until all regions are members of one deployment in the present format.
    pub async fn await_members(&self) -> Result<(), String> {
        let (deployment, count) = (&self.run.deployment, self.run.topology.all.len());
        let agrees = |engine: &Engine| {
            let (own, first) = (
                regions::Figures::of(engine),
                deployment.inspect(0, |it| regions::Figures::of(it).deployment()),
            );
            own.deployment().is_some()
                && Some(own.deployment()) == first
                && own.format() == 3
                && own.members().len() == count
        };
        let agreed = self
            .await_all("has another deployment, format or list of members", &deployment.members(), agrees)
            .await;
        agreed.map_err(|why| MEMBERS.broken(why).into())
    }

    /// Waits until a server has loaded its files. It may still be catching up.
    pub async fn await_start(&self, node: Number) -> Result<(), String> {
        self.await_all("does not start", &[node], |engine| engine.persistence.loading().is_none()).await
    }

    /// Waits until each of these servers meets a condition. `otherwise` says what is wrong with one that does not.
    pub async fn await_all(
        &self,
        otherwise: &str,
        nodes: &[Number],
        holds: impl Fn(&Engine) -> bool,
    ) -> Result<(), String> {
        let failing = || nodes.iter().find(|node| self.run.deployment.inspect(**node, &holds) != Some(true));
        let check = || failing().map_or(Ok(()), |node| Err(format!("node {node} {otherwise}")));
        self.run.shared.wait(STEP_MAX, "of regions", check).await
    }

    async fn await_last_merge(&self) -> Result<(), String> {
        let (run, last) = (&self.run, Cell::new((u64::MAX, Duration::ZERO)));
        let is_quiet = || {
            let merges = self.total(|engine| regions::Figures::of(engine).merges());
            last.update(|last| if last.0 == merges { last } else { (merges, run.now()) });
            if run.now() >= last.get().1 + QUIET {
                Ok(())
            } else {
                Err(AT_REST.broken("merges do not stop").into())
            }
        };
        run.shared.wait(STEP_MAX, "after the last write", is_quiet).await
    }

    /// Without keys there is no counter, so all tombstones must go. A request that a fault has delayed may still add a key.
    async fn check_nothing_stays(&self) -> Result<(), String> {
        for _ in 0..STEP_MAX.as_secs() {
            if self.total(|engine| engine.keyspace.len() as u64) > 0 {
                ask(self.run.pick(&self.run.topology.primaries()), &["FLUSHALL"]).await;
            } else if self.total(|engine| regions::Figures::of(engine).tombstones() as u64) == 0 {
                return Ok(());
            }
            self.run.pass(Duration::from_secs(1)).await?;
        }
        Err(AT_REST
            .broken(format!("keys or tombstones stay after FLUSHALL\n{}", self.run.deployment.describe_all()))
            .into())
    }

    pub fn total(&self, count: fn(&Engine) -> u64) -> u64 {
        (0..self.run.deployment.len()).filter_map(|node| self.run.deployment.inspect(node, count)).sum()
    }
}
