//! The faults of a written scenario that an operator causes, and `rot`.

use std::path::Path;
use std::time::Duration;

use seawall_checker::loss::Kept;
use seawall_runtime::Runtime;
use seawall_scenario::{Harm, Procedure, Victim};

use super::faults::{FaultInjector, names};
use crate::deployment::Number;
use crate::events::faults::{self as events, FaultKind};
use crate::node_files;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::topology::pods::{self, Done, Operated};

/// A server has refused a damaged file, or begun to load it, after this time.
const REFUSAL_MAX: Duration = Duration::from_secs(2);

impl FaultInjector {
    /// Waits until earlier procedures are done and the deployment is in order. Only then is the victim chosen.
    pub(super) async fn operate(
        &self,
        harm: Harm,
        victim: &Victim,
        lasting: Duration,
        random: &mut Random,
    ) -> String {
        let topology = self.run.topology.operated();
        let _turn = match topology {
            Some(topology) => Some(topology.pods().turn.lock().await),
            None => None,
        };
        let done = async {
            // Applications send FLUSHALL too, whatever the state of the replicas.
            if harm != Harm::Operator(Procedure::Flush) {
                pods::await_order(&*self.run.topology).await?;
            }
            let nodes = self.victims(victim, harm, random);
            let done = self.during(harm, &nodes, self.carry_out(topology, harm, &nodes, lasting)).await?;
            self.run.sim.count(&format!("operator {}", harm.name()));
            Ok::<_, String>(format!("{}: {done}", names(&nodes)))
        };
        done.await.unwrap_or_else(|why| format!("given up: {}", why.lines().next().unwrap_or_default()))
    }

    /// Shows a procedure in reports, and tells the invariants of it.
    async fn during(&self, harm: Harm, nodes: &[Number], procedure: impl Future<Output = Done>) -> Done {
        let machines: Vec<_> = nodes.iter().map(|node| self.run.machine(*node)).collect();
        events::lasting(FaultKind::Other(harm.name()), &machines, || Some(String::new()));
        let done = self.in_effect(false, procedure).await;
        events::lasting(FaultKind::Other(harm.name()), &machines, || None);
        done
    }

    /// Runs a fault. If an operator acts in this deployment, its invariants learn that it is not healthy meanwhile.
    pub(super) async fn in_effect<T>(&self, delays_messages: bool, fault: impl Future<Output = T>) -> T {
        match self.run.topology.operated() {
            Some(topology) if delays_messages => topology.record().during_delay(fault).await,
            Some(topology) => topology.record().during_fault(fault).await,
            None => fault.await,
        }
    }

    async fn carry_out(
        &self,
        topology: Option<&dyn Operated>,
        harm: Harm,
        nodes: &[Number],
        lasting: Duration,
    ) -> Done {
        let first = *nodes.first().ok_or("nobody to strike")?;
        if let Some(group) = self.run.topology.group_of(first) {
            return group.leave(first, lasting).await;
        }
        match (topology, harm) {
            (Some(topology), Harm::Operator(procedure)) => {
                topology.carry_out(procedure, nodes, lasting).await
            }
            _ if nodes.iter().any(|node| self.run.topology.primaries().contains(node)) => {
                Err("a primary has to hand over first".into())
            }
            (Some(topology), _) => topology.leave(first, lasting).await,
            (None, _) => self.leave(first, lasting).await,
        }
    }

    /// Without sentinels or a cluster, nothing has to forget a replica that leaves.
    async fn leave(&self, node: Number, lasting: Duration) -> Done {
        pods::stop(&self.run.deployment, node).await;
        self.run.sim.erase_disk(self.run.machine(node));
        SimRuntime::sleep(lasting).await;
        self.run.shared.restart(node, Kept::Nothing);
        Ok("was gone, and came back as a new one".into())
    }

    /// Kills a server, and flips a bit that a checksum or the file's format covers. If the server then refuses to
    /// start, the bit is restored, as an operator would restore a copy of the file.
    pub(super) async fn rot(&self, node: Number, lasting: Duration, random: &mut Random) -> String {
        self.run.sim.crash(self.run.machine(node));
        let Some((path, byte)) = self.guarded_byte(node, random) else {
            self.restart(node, false);
            return format!("{} had saved nothing", names(&[node]));
        };
        let bit = 1 << random.below(8);
        self.run.before_destroying_disk(node, Harm::Rot);
        self.flip(node, &path, byte, bit);
        SimRuntime::sleep(lasting).await;
        self.restart(node, false);
        SimRuntime::sleep(REFUSAL_MAX).await;
        let is_refused = !self.run.deployment.is_up(node);
        if is_refused {
            self.flip(node, &path, byte, bit);
            self.restart(node, false);
        }
        let outcome = if is_refused { "was refused" } else { "did not stop the start" };
        format!("{}: byte {byte} of {} was another, and {outcome}", names(&[node]), path.display())
    }

    fn guarded_byte(&self, node: Number, random: &mut Random) -> Option<(std::path::PathBuf, usize)> {
        let (sim, machine) = (&self.run.sim, self.run.machine(node));
        let mut files = node_files::files(sim, machine);
        random.shuffle(&mut files);
        files.into_iter().find_map(|path| {
            let guarded = node_files::guarded(&path, &sim.read_file(machine, &path).ok()?);
            (!guarded.is_empty()).then(|| (path, random.pick(&guarded) as usize))
        })
    }

    /// Another fault may have removed or shortened the file.
    fn flip(&self, node: Number, path: &Path, byte: usize, bit: u8) {
        let (sim, machine) = (&self.run.sim, self.run.machine(node));
        let mut content = sim.read_file(machine, path).unwrap_or_default();
        if let Some(byte) = content.get_mut(byte) {
            *byte ^= bit;
            sim.write_file(machine, path, &content).expect("the file has just been read");
        }
    }
}
