//! The phase with random faults.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_engine::Engine;
use seawall_runtime::Runtime;

use super::setup::RegionRun;
use crate::client::Client;
use crate::cluster::pass;
use crate::deployment::{Number, address};
use crate::environment::Status;
use crate::faults::Fault;
use crate::faults::actions::Action;
use crate::faults::apply::LinkFault;
use crate::faults::regions::RegionFault;
use crate::regions::vector_of;
use crate::runtime::SimRuntime;
use crate::topology::regions::Shape;
use crate::topology::{Topology, ask};

/// A reader dials again within this time.
const MERGE_WAIT: Duration = Duration::from_millis(1500);
/// With a processor that is this many times slower, the last steps of a merge take milliseconds.
const SLOWDOWN: u64 = 300;
const POLICIES: [&str; 3] = ["allkeys-random", "allkeys-lru", "volatile-ttl"];

impl RegionRun {
    /// Lets faults strike for this time, and longer while the model has fewer writes. Then they are undone.
    pub async fn inject_faults(&self, lasting: Duration, writes_min: u64) -> Result<(), String> {
        let (run, stop) = (&self.run, Rc::new(Cell::new(false)));
        self.start_injectors(&stop);
        run.let_faults_strike(lasting..5 * lasting, || self.checker.writes() >= writes_min).await?;
        stop.set(true);
        run.finish_faults(Duration::ZERO).await?;
        run.heal();
        self.lift_memory_limits().await?;
        run.repair_a_part_first().await
    }

    fn start_injectors(&self, stop: &Rc<Cell<bool>>) {
        let (run, faults) =
            (&self.run, self.run.pick(&[Fault::HARMLESS, Fault::ALL_BUT_FAILOVER, Fault::ALL_BUT_FAILOVER]));
        let of_regions =
            RegionFault::ALL.into_iter().chain([RegionFault::Merge; 2]).map(|it| it.action(run)).collect();
        let leading = [of_regions, self.own_actions(), faults.iter().copied().map(Action::Fault).collect()];
        for (number, first) in (0..).zip(leading.clone()) {
            let (injector, own) = (run.injector(number, faults, stop), leading[..2].concat());
            run.inject(async move { injector.run_episodes(&first, &own).await });
        }
        run.inject(run.injector(leading.len() as u64, faults, stop).provoke());
        run.inject(self.clone().disturb_merges(stop.clone()));
    }

    /// Keys are pending too briefly for requests to meet them by chance. So a server that commits a merge is paused until
    /// some have arrived.
    async fn disturb_merges(self, stop: Rc<Cell<bool>>) {
        while !stop.get() {
            let commit = self.run.sim.next_event(|met| met.name == "region: merge commits");
            let Ok(met) = SimRuntime::timeout(Duration::from_secs(1), commit).await else { continue };
            if self.run.sim.status(met.node) == Status::Running {
                self.run.sim.pause(met.node);
                self.hurry.notify_waiters();
                pass(1 + self.run.below(10)).await;
                self.run.sim.resume_if_paused(met.node);
            }
        }
    }

    fn own_actions(&self) -> Vec<Action> {
        let mut all = vec![
            self.action("eviction", |it, node| async move { it.evict(node).await }),
            self.action("lost files", |it, node| async move { it.lose_files(node) }),
            self.action("rewrite within a merge", |it, node| async move { it.rewrite_in_merge(node).await }),
        ];
        if !matches!(self.run.topology.all[0].shape, Shape::Replicated(_)) {
            all.push(
                self.action("handover", |it, node| async move { _ = it.run.topology.hand_over(node).await }),
            );
            all.extend(vec![
                self.action("deposed primary", |it, node| async move { it.depose(node).await });
                3
            ]);
        }
        all
    }

    fn action<F: Future<Output = ()> + 'static>(
        &self,
        name: &'static str,
        act: fn(RegionRun, Number) -> F,
    ) -> Action {
        let regions = self.clone();
        Action::Own(name, Rc::new(move |node| Box::pin(act(regions.clone(), node))))
    }

    /// A slow primary begins a rewrite when it has staged a part of a merge. Later it starts from those files.
    async fn rewrite_in_merge(&self, node: Number) {
        let (run, node) = (&self.run, self.run.topology.of(node).primary());
        RegionFault::Merge.inflict(run.clone(), node).await;
        let Ok(mut client) = Client::connect(address(node), MERGE_WAIT).await else { return };
        let is_staged = SimRuntime::timeout(MERGE_WAIT, self.slow_down_until_staged(node)).await.is_ok();
        let is_begun = is_staged && client.call(&["BGREWRITEAOF"]).await.is_ok();
        run.sim.set_cpu_slowdown(run.machine(node), None);
        if is_begun {
            pass(100 + run.below(400)).await;
            run.sim.crash(run.machine(node));
            run.revive(node);
        }
    }

    /// A staged part counts as a change, and leaves the vector as it is.
    async fn slow_down_until_staged(&self, node: Number) {
        let look = || self.run.deployment.inspect(node, |engine| (engine.changes, vector_of(engine)));
        self.run.sim.set_cpu_slowdown(self.run.machine(node), Some(SLOWDOWN));
        loop {
            let before = look();
            pass(1).await;
            if before.zip(look()).is_some_and(|(before, now)| before.0 < now.0 && before.1 == now.1) {
                return;
            }
        }
    }

    /// For a while, a primary may use a little less memory than it does.
    async fn evict(&self, node: Number) {
        let (run, node) = (&self.run, self.run.topology.of(node).primary());
        let used = |engine: &Engine| (engine.used_memory() - engine.memory_not_evictable()) as u64;
        let limit =
            run.deployment.inspect(node, used).unwrap_or(0).saturating_sub(run.below(1000)).to_string();
        ask(node, &["CONFIG", "SET", "maxmemory-policy", run.pick(&POLICIES), "maxmemory", &limit]).await;
        pass(run.below(500)).await;
        ask(node, &["CONFIG", "SET", "maxmemory", "0"]).await;
    }

    /// A fault may have kept a server from hearing that its limit has ended, and a sentinel may have saved the limit.
    async fn lift_memory_limits(&self) -> Result<(), String> {
        for node in 0..self.run.deployment.len() {
            while self.run.deployment.inspect(node, |engine| engine.config.maxmemory_bytes) != Some(0) {
                self.await_start(node).await?;
                ask(node, &["CONFIG", "SET", "maxmemory", "0"]).await;
            }
        }
        Ok(())
    }

    /// Only a single server loses its files. Others would also forget their role, which other scenarios are about.
    pub fn lose_files(&self, node: Number) {
        if self.run.topology.of(node).shape == Shape::SERVER {
            self.run.sim.crash(self.run.machine(node));
            self.run.sim.erase_disk(self.run.machine(node));
            self.run.revive(node);
        }
    }

    /// A primary is cut off from the rest of its region. Its clients and its peers still reach it.
    async fn depose(&self, node: Number) {
        let (run, region) = (&self.run, self.run.topology.of(node));
        let (primary, sentinels) = (run.machine(region.primary()), region.topology.machines());
        let others = region.nodes.clone().map(|it| run.machine(it)).chain(sentinels.iter().map(|it| it.id));
        let cut = LinkFault::cut(
            others.filter(|it| *it != primary).flat_map(|it| [(primary, it), (it, primary)]).collect(),
        );
        cut.begin(&run.sim);
        pass(1000 + run.below(4000)).await;
        cut.end(&run.sim);
    }
}
