//! What a scenario can do with the server's named points, and with the time that its code takes.

use std::time::Duration;

use seawall_runtime::Runtime;

use crate::coverage::Counter;
use crate::environment::NodeId;
use crate::events::{FaultKind, faults};
use crate::probe::{self, Met};
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;
use crate::trace::Kind;
use crate::world::World;

impl Simulation {
    /// Makes this run harder for the servers that start from now on. Their code takes time, and a poll that does too
    /// much work ends the run. With a quarter of the seeds some of their limits are small. While a fault injector that
    /// resets connections runs, they take rare branches.
    pub fn stress(&self) {
        probe::stress();
    }

    /// Counts that two actions have overlapped.
    #[doc(hidden)]
    pub fn count_pair(&self, one: &str, other: &str) {
        let name = format!("{}{} + {}", probe::PAIR_PREFIX, one.min(other), one.max(other));
        World::current().on_env(|env| env.coverage.count_named(&name));
    }

    /// No reading of a clock on this node takes milliseconds.
    #[doc(hidden)]
    pub fn spare_hiccups(&self, node: NodeId) {
        World::current().on_env(|env| env.node_mut(node).cpu.has_hiccups = false);
    }

    /// Waits until a server reaches a named point that `wants` accepts. The server's current poll runs to its end, and
    /// the waiting task runs before the server's next one. `wants` is called within the server's poll, and must not
    /// use the simulation.
    pub fn next_event<F: FnMut(&Met) -> bool + 'static>(
        &self,
        wants: F,
    ) -> impl Future<Output = Met> + use<F> {
        probe::next_event(wants)
    }

    /// Makes a node's code slower by this factor. `None` ends that. It also works in a run in which code
    /// otherwise takes no time.
    pub fn set_cpu_slowdown(&self, node: NodeId, factor: Option<u64>) {
        faults::lasting(FaultKind::Other("slow CPU"), &[node], || {
            factor.map(|factor| format!("{factor} times"))
        });
        World::current().on_env(|env| {
            env.node_mut(node).cpu.set_slowdown(factor);
            env.record(Kind::Fault, node.0.into(), 300 + factor.unwrap_or(0));
        });
    }

    /// Waits until a slow node has done the work that it has begun, which can take seconds. Its fault lasts that long.
    #[doc(hidden)]
    pub async fn finish_slow_work(&self, node: NodeId) {
        let left = World::current().on_env(|env| {
            let now = env.now;
            let cpu = &mut env.node_mut(node).cpu;
            cpu.set_slowdown(cpu.is_slow().then_some(1));
            cpu.time(now) - now
        });
        SimRuntime::sleep(Duration::from_nanos(left)).await;
    }

    /// Holds back one direction of one connection between these pairs of nodes, until `release` is ready.
    pub(crate) async fn hold_one_connection(
        &self,
        pairs: &[(NodeId, NodeId)],
        choice: u64,
        release: impl Future,
    ) {
        let Some((end, nodes)) = World::current().on_network(|network, _| network.choose(pairs, choice))
        else {
            return;
        };
        let hold = |is_held: bool| {
            World::current().on_network(|network, env| {
                env.count(Counter::LinkChanges);
                network.hold(env, end, is_held)
            });
            faults::lasting(FaultKind::Other("held connection"), &nodes, || is_held.then(String::new));
        };
        hold(true);
        release.await;
        hold(false);
    }

    /// Resets one connection that `from` has made to `to`, which `choice` selects. Unless `is_noticed`, `to` learns of
    /// that only when it next sends.
    #[doc(hidden)]
    pub fn reset_one_connection(&self, from: NodeId, to: NodeId, choice: u64, is_noticed: bool) {
        faults::instant(FaultKind::Other("reset of one connection"), &[from, to], String::new);
        World::current().on_network(|network, env| network.reset_one(env, [from, to], choice, is_noticed));
    }

    /// Delays one direction of one connection between one of these pairs of nodes: what is sent there within `lasting`
    /// arrives after that time. `choice` selects it. Returns false if there is no connection.
    pub fn delay_one_connection(&self, pairs: &[(NodeId, NodeId)], choice: u64, lasting: Duration) -> bool {
        let delayed = World::current().on_network(|network, env| {
            env.record(Kind::Fault, choice, 299);
            env.count(Counter::LinkChanges);
            let (end, nodes) = network.choose(pairs, choice)?;
            network.delay(end, env.now + lasting.as_nanos() as u64);
            Some(nodes)
        });
        let detail = || format!("from the first to the second, for {:.3} s", lasting.as_secs_f64());
        delayed
            .inspect(|nodes| faults::instant(FaultKind::Other("delayed connection"), nodes, detail))
            .is_some()
    }
}
