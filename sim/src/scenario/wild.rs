//! The steps of the scenarios in which the wild client is alone. Without a ledger it may flush
//! and evict everything. Between their phases it is held, so that data can be compared exactly.

use std::rc::Rc;
use std::time::Duration;

use seawall_checker::History;
use seawall_checker::loss::Kept;
use seawall_runtime::Runtime;

use super::Judgement;
use super::harness::Judged;
use crate::cluster::pass;
use crate::deployment::{Deployment, Number};
use crate::events::keys::Mismatch;
use crate::invariant::SAME_DATA;
use crate::random::Random;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::topology::Topology;
use crate::workload::replicated::Shared;
use crate::workload::wild::{Contents, Control, Options, PARAMETERS, recount};

/// The number of rounds in a phase.
const ROUNDS: u64 = 20;
const STEP_MAX: Duration = Duration::from_secs(60);
/// The expiry cycle has to delete a few keys within this time.
const EXPIRY_MAX: Duration = Duration::from_secs(5);
const COMPARISON_PERIOD_MS: u64 = 10;

/// The types that the client uses, and how long.
#[derive(Clone, Copy)]
pub(super) struct Plan {
    pub has_modules_only: bool,
    pub phases: usize,
}

impl Plan {
    pub const fn of_all_types(phases: usize) -> Plan {
        Plan { has_modules_only: false, phases }
    }

    pub const fn of_modules(phases: usize) -> Plan {
        Plan { has_modules_only: true, phases }
    }
}

/// Limits of encodings and parameters of modules that differ from node to node, and the form of the AOF's base.
pub(super) fn lines_of_node(random: &mut Random) -> String {
    let limits =
        ["hash-max-listpack", "set-max-listpack", "set-max-intset", "zset-max-listpack", "stream-node-max"];
    let limits = limits.map(|name| format!("{name}-entries {}\n", random.pick(&[2, 4, 128]))).concat();
    let (list, preamble) = (random.pick(&[2, -2]), random.pick(&["yes", "no"]));
    let modules = PARAMETERS.map(|(name, choices)| format!("{name} '{}'\n", random.pick(choices))).concat();
    format!("{limits}{modules}list-max-listpack-size {list}\naof-use-rdb-preamble {preamble}\n")
}

/// The verdict on a run with this number of rounds. All checks have been made while it ran.
pub(super) fn judge(rounds: u64) -> Judged {
    Judged { summary: format!("{rounds} rounds"), ..Judged::of_history(Judgement::Passed, History::new()) }
}

/// A run whose only client is wild.
pub(super) struct WildRun<T> {
    run: Run<T>,
    pub control: Rc<Control>,
}

impl<T: Topology + 'static> WildRun<T> {
    pub fn new(run: &Run<T>, tags: &'static [&'static str], plan: Plan) -> WildRun<T> {
        let options =
            Options { is_alone: true, may_evict: true, tags, ..Options::pausing(Duration::from_millis(20)) };
        let control =
            run.add_wild_client(if plan.has_modules_only { options.with_modules_only() } else { options });
        control.is_held.set(true);
        SimRuntime::spawn(compare_copies(run.shared.clone()));
        WildRun::with_control(run, control)
    }

    /// For other clients that obey this control.
    pub fn with_control(run: &Run<T>, control: Rc<Control>) -> WildRun<T> {
        WildRun { run: run.clone(), control }
    }

    /// Lets the client work while a fault is injected, and then waits until the deployment is in order and at rest.
    pub async fn phase(&self, fault: impl Future<Output = Result<(), String>>) -> Result<(), String> {
        self.control.is_held.set(false);
        self.work(ROUNDS / 2).await?;
        fault.await?;
        self.work(ROUNDS / 2).await?;
        self.control.is_held.set(true);
        self.rest().await
    }

    /// Ends all faults, and waits until the deployment is in order and at rest.
    pub async fn rest(&self) -> Result<(), String> {
        self.run.heal();
        self.wait("after a phase", || self.check_rest()).await?;
        self.recount()
    }

    /// Checks the label index and the counted memory of each node.
    pub fn recount(&self) -> Result<(), String> {
        let check = |node| Some(self.run.deployment.inspect(node, recount::check)??.servers([node]));
        (0..self.run.deployment.len()).find_map(check).map_or(Ok(()), |finding| Err(finding.into()))
    }

    async fn work(&self, rounds: u64) -> Result<(), String> {
        let goal = self.control.rounds.get() + rounds;
        let is_done =
            || (self.control.rounds.get() >= goal).then_some(()).ok_or("the client is not served".into());
        self.wait("in a phase", is_done).await
    }

    fn check_rest(&self) -> Result<(), String> {
        if self.control.is_in_round.get() {
            return Err("the client's round does not end".into());
        }
        // Trimmed keys leave the index of labels in steps.
        let is_trimming = |engine: &seawall_engine::Engine| engine.is_in_cluster() && engine.has_garbage();
        if let Some(node) = (0..self.run.deployment.len())
            .find(|node| self.run.deployment.inspect(*node, is_trimming) == Some(true))
        {
            return Err(format!("node {node} is still freeing keys"));
        }
        self.run.topology.check_order().and_then(|()| self.run.topology.check_copies())
    }

    async fn wait(&self, when: &str, check: impl Fn() -> Result<(), String>) -> Result<(), String> {
        self.run.shared.wait(STEP_MAX, when, check).await
    }

    pub fn contents(&self, node: Number) -> Result<Contents, String> {
        self.run.deployment.inspect(node, Contents::of).ok_or_else(|| format!("node {node} does not run"))
    }

    pub fn wall_ms(&self, node: Number) -> i64 {
        self.run.sim.wall_clock_of(self.run.machine(node)).millis()
    }

    /// Stops a node in order, or kills it if it is a primary with an AOF. Its files must bring back what it had.
    pub async fn restart(&self, node: Number) -> Result<(), String> {
        let (run, before) = (&self.run, self.contents(node)?);
        self.stop(node).await?;
        // A resync would hide what the files lack.
        let others: Vec<_> = run.deployment.ids().into_iter().filter(|id| *id != run.machine(node)).collect();
        run.sim.partition(&[run.machine(node)], &others);
        run.shared.restart(node, Kept::All);
        self.wait("after a restart", || check_loaded(&run.deployment, node)).await?;
        run.sim.count("data compared across a restart");
        if let Some(change) = before.change(&self.contents(node)?, "its restart", self.wall_ms(node), 0) {
            return Err(change.servers([node]).into());
        }
        run.heal();
        self.wait("after a restart", || self.check_rest()).await?;
        self.recount()
    }

    /// All nodes lose their power. They must come back with what the primary had. That is the test for members of a
    /// group, which apply the end of their log only when a majority is there.
    pub async fn restart_all(&self) -> Result<(), String> {
        let (run, before) = (&self.run, self.contents(self.run.shared.primary.get())?);
        run.deployment.ids().into_iter().for_each(|id| run.sim.power_loss(id));
        run.heal();
        self.wait("after a restart", || self.check_rest()).await?;
        run.sim.count("data compared across a restart");
        let node = run.shared.primary.get();
        let change = before.change(&self.contents(node)?, "the restart", self.wall_ms(node), 0);
        change.map_or(Ok(()), |change| Err(change.servers([node]).into()))
    }

    async fn stop(&self, node: Number) -> Result<(), String> {
        let Run { deployment, sim, topology, .. } = &self.run;
        let has_aof = deployment.inspect(node, |engine| engine.config.appendonly) == Some(true);
        if has_aof && topology.primaries().contains(&node) && self.run.below(2) == 0 {
            sim.power_loss(deployment.id(node));
        }
        // A node refuses to stop while it writes its first AOF, as after a full resync.
        let is_down = || {
            deployment.inspect(node, |_| ()).map_or(Ok(()), |()| {
                deployment.terminate(node);
                Err(format!("node {node} does not stop"))
            })
        };
        self.wait("after SIGTERM", is_down).await
    }

    /// Checks that the primaries delete what has expired, although no client asks for it.
    pub async fn check_expiry(&self) -> Result<(), String> {
        for node in self.run.topology.primaries() {
            let now_ms = self.wall_ms(node);
            let is_clean = || match self.contents(node)?.expired_at(now_ms) {
                Some(key) => Err(format!("node {node} does not delete what has expired in {key}")),
                None => Ok(()),
            };
            self.run.shared.wait(EXPIRY_MAX, "after the last write", is_clean).await?;
        }
        Ok(())
    }
}

fn check_loaded(deployment: &Deployment, node: Number) -> Result<(), String> {
    let is_loaded = deployment.inspect(node, |engine| engine.persistence.loading().is_none());
    is_loaded.filter(|is_loaded| *is_loaded).map(drop).ok_or(format!("node {node} has not loaded its files"))
}

/// Compares replicas with their primaries after nearly every round. The invariant on data takes fewer samples, and
/// the next rounds might overwrite a difference.
async fn compare_copies(shared: Shared) {
    let deployment = &shared.deployment;
    let mut compared = vec![None; deployment.len()];
    loop {
        pass(COMPARISON_PERIOD_MS).await;
        for (node, compared) in compared.iter_mut().enumerate() {
            if let Some((primary, offset)) = level_with(deployment, node)
                && compared.replace(offset) != Some(offset)
                && let fingerprints = [node, primary].map(|it| deployment.fingerprint(it).unwrap_or_default())
                && fingerprints[0] != fingerprints[1]
            {
                let text = format!("node {node} holds other data at {offset} than node {primary}");
                let places = [node, primary].map(|it| format!("on server-{it}"));
                let text = Mismatch { text, fingerprints, places }.note();
                return shared.onlooker.accuse(SAME_DATA.broken(text).servers([node, primary]).into());
            }
        }
    }
}

/// The primary of a replica that has all of its replication stream, and their offset.
fn level_with(deployment: &Deployment, node: Number) -> Option<(Number, u64)> {
    let look = deployment.look(node).filter(|look| look.is_connected() && look.is_settled)?;
    let primary = look.upstream?.0;
    let theirs = deployment.look(primary).filter(|theirs| theirs.is_settled && !theirs.is_in_script)?;
    ((look.id(), look.offset) == (theirs.id(), theirs.offset)).then_some((primary, look.offset))
}
