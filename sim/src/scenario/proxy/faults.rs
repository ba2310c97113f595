//! Faults of the links between proxies and primaries, and of sidecars. They overlap with those of the deployment.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::load::{Entry, Load};
use crate::cluster::pass;
use crate::deployment::Number;
use crate::environment::NodeId;
use crate::faults::actions::Action;
use crate::faults::apply::{self, LinkFault};
use crate::faults::strike::{Kind, Severity, Striker, Target};
use crate::runtime::SimRuntime;
use crate::topology::{Pending, Topology, ask};

/// Its name, and what it does.
type Fault = (&'static str, fn(&Pair) -> Pending<'_, ()>);

const FAULTS: [Fault; 12] = [
    ("reset link", |it| Box::pin(async { it.reset(true) })),
    ("abandoned link", |it| Box::pin(async { it.reset(false) })),
    ("abandoned links", |it| Box::pin(it.abandon_many())),
    ("delayed link", |it| Box::pin(it.strike(Kind::DelayedConnection))),
    ("held link", |it| Box::pin(it.strike(Kind::HeldConnection))),
    ("lost replies", |it| Box::pin(it.lose_replies(async {}))),
    ("lost replies", |it| Box::pin(it.lose_replies(async {}))),
    ("lost replies and failover", |it| Box::pin(it.lose_replies(it.fail_over()))),
    ("lost replies and kill", |it| Box::pin(it.lose_replies(it.kill(vec![it.primary])))),
    ("lost replies and restart", |it| Box::pin(it.lose_replies(it.rewrite_and_restart()))),
    ("silent proxy", |it| Box::pin(it.outlast_registration())),
    ("harmed sidecar", |it| Box::pin(it.harm_sidecar())),
];

/// Most of the connections that a sidecar has to a primary.
const ABANDONED_MAX: usize = 6;
/// A new primary counts a proxy's silence from its own beginning, which an overlapping fault can delay by this time.
const FAILOVER_MAX: Duration = Duration::from_secs(3);
/// A clock with this drift shows a twentieth of the time that passes.
const SLOW_CLOCK_PPB: i64 = -950_000_000;

/// Injects faults for this time.
pub(super) fn start(load: &Rc<Load>, lasting: Duration) {
    let (stop, actions) = (Rc::new(Cell::new(false)), FAULTS.map(|fault| action(load, fault)));
    let injector = load.run.injector(70, &[], &stop);
    load.run.inject(async move { injector.run_episodes(&actions, &actions).await });
    SimRuntime::spawn(async move {
        SimRuntime::sleep(lasting).await;
        stop.set(true);
    });
}

fn action(load: &Rc<Load>, (name, fault): Fault) -> Action {
    let load = load.clone();
    Action::Own(
        name,
        Rc::new(move |_| {
            let pair = Pair::draw(&load);
            Box::pin(async move { fault(&pair).await })
        }),
    )
}

/// A proxy and a primary.
struct Pair {
    load: Rc<Load>,
    proxy: NodeId,
    is_sidecar: bool,
    primary: Number,
    striker: Striker,
}

impl Pair {
    fn draw(load: &Rc<Load>) -> Pair {
        let (run, mut random) = (&load.run, load.run.sim.random("proxy fault", load.run.below(u64::MAX)));
        let entry = if random.percent(85) { Entry::Sidecar } else { Entry::Member };
        let (proxy, primary) =
            (load.choose(entry, &mut random).machine, random.pick(&run.topology.primaries()));
        let striker = Striker::new(&run.sim, random, Severity::USUAL);
        Pair { load: load.clone(), proxy, is_sidecar: entry == Entry::Sidecar, primary, striker }
    }

    fn server(&self) -> NodeId {
        self.load.run.machine(self.primary)
    }

    /// Resets one connection. Unless `is_noticed`, the primary keeps its session.
    fn reset(&self, is_noticed: bool) {
        self.load.run.sim.reset_one_connection(
            self.proxy,
            self.server(),
            self.striker.below(u64::MAX),
            is_noticed,
        );
    }

    /// Their requests may be blocked, or wait for the end of a pause, while new links are opened.
    async fn abandon_many(&self) {
        if self.striker.below(2) == 0 {
            ask(self.primary, &["CLIENT", "PAUSE", "150", "WRITE"]).await;
            pass(100).await;
        }
        (0..ABANDONED_MAX).for_each(|_| self.reset(false));
    }

    async fn strike(&self, kind: Kind) {
        let target = Target { victims: vec![self.proxy], peers: vec![self.server()] };
        let restart = |machine| self.striker.restart_if_down(machine);
        self.striker.strike(kind, &target, self.striker.millis(10, 1500), &restart).await;
    }

    async fn harm_sidecar(&self) {
        let kinds = [Kind::End(Harm::Kill), Kind::End(Harm::PowerLoss), Kind::Pause, Kind::Jump, Kind::Drift];
        if self.is_sidecar {
            self.strike(self.striker.pick(&kinds)).await;
        }
    }

    /// Requests take effect, and their replies never reach the proxy.
    async fn lose_replies(&self, meanwhile: impl Future<Output = ()>) {
        let (sim, fault) = (&self.load.run.sim, LinkFault::cut(vec![(self.server(), self.proxy)]));
        self.load.run.shared.pace.hurry(Duration::from_millis(200));
        fault.begin(sim);
        SimRuntime::sleep(self.striker.millis(10, 200)).await;
        meanwhile.await;
        sim.reset_connections(self.server(), self.proxy);
        fault.end(sim);
    }

    async fn fail_over(&self) {
        ask(self.primary, &["FAILOVER"]).await;
        pass(self.striker.below(100)).await;
    }

    /// The proxy reaches no member before all have loaded the remembered replies from their new bases.
    async fn rewrite_and_restart(&self) {
        let run = &self.load.run;
        let members = run
            .topology
            .group_of(self.primary)
            .map_or_else(|| run.topology.members(), |it| it.group.members());
        let restart = async {
            for node in &members {
                ask(*node, &["BGREWRITEAOF"]).await;
            }
            pass(200).await;
            self.kill(members.clone()).await;
        };
        let machines =
            Vec::from_iter(members.iter().map(|node| run.machine(*node)).filter(|it| *it != self.proxy));
        apply::part_until(&run.sim, &[self.proxy], &machines, restart).await;
    }

    /// Another fault starts the servers that it has ended.
    async fn kill(&self, mut nodes: Vec<Number>) {
        let run = &self.load.run;
        nodes.retain(|node| run.deployment.is_up(*node));
        nodes.iter().for_each(|node| run.sim.crash(run.machine(*node)));
        SimRuntime::sleep(self.striker.millis(1, 300)).await;
        nodes.into_iter().for_each(|node| run.revive(node));
    }

    /// The group forgets a sidecar whose clock is so slow that its clients still wait.
    async fn outlast_registration(&self) {
        let (run, plan) = (&self.load.run, self.load.plan);
        if self.is_sidecar && plan.may_time_out() {
            let members = run.deployment.ids();
            let lasting = 2 * plan.timeout + FAILOVER_MAX;
            run.sim.set_clock_drift(self.proxy, SLOW_CLOCK_PPB);
            self.lose_replies(apply::part(&run.sim, &[self.proxy], &members, lasting)).await;
            run.sim.set_clock_drift(self.proxy, 0);
        }
    }
}
