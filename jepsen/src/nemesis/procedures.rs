//! What operators do to pods: files, members, roles and restarts.

use std::time::{Duration, Instant};

use seawall_scenario::{Harm, Procedure};

use super::applied::{AppliedFault, names};
use super::backups;
use crate::deployment::{Deployment, Nodes, PORT, Pods, Process, Service, Topology};
use crate::network::{MachineId, address};

/// Longest wait for a healthy deployment, or for a new primary.
const PATIENCE: Duration = Duration::from_secs(40);
/// How long a machine is still on the network after its processes have ended, so that their last packets
/// arrive.
const LAST_PACKETS: Duration = Duration::from_millis(100);
/// The pause of writes that the chart's hook for the server asks for, in milliseconds.
const HOOK_PAUSE_MS: &str = "22000";
/// The hooks of server and sentinel run independently. This much later the second asks for the failover. It
/// is longer than the period of hello messages, so that one of them meets the pause.
const HOOK_GAP: Duration = Duration::from_millis(2500);
/// How long a pod is away in a rolling restart.
const RESTART_GAP: Duration = Duration::from_secs(1);

/// Carries out procedures.
#[derive(Clone, Copy)]
pub struct Operator<'a> {
    deployment: &'a Deployment,
    nodes: &'a Nodes,
    pods: &'a Pods,
}

impl<'a> Operator<'a> {
    /// The operator of a deployment, which has to consist of pods.
    pub fn of(deployment: &'a Deployment) -> Result<Operator<'a>, String> {
        let pods = deployment.topology.pods().ok_or("this needs --topology sentinel")?;
        Ok(Operator { deployment, nodes: &deployment.nodes, pods })
    }

    /// Waits until earlier procedures are done and the deployment is healthy. Then carries out this one on
    /// the nodes that `choose` returns.
    pub fn carry_out(
        self,
        procedure: Procedure,
        lasting: Duration,
        choose: impl FnOnce() -> Vec<MachineId>,
    ) -> Result<AppliedFault<'a>, String> {
        let _turn = self.pods.operator();
        self.await_health()?;
        let nodes = match procedure {
            Procedure::ScaleUp => vec![self.pods.take_spare()?],
            _ => choose(),
        };
        if nodes.is_empty() {
            return Err("there is nobody to strike".into());
        }
        let effect = self.begin(procedure, &nodes, lasting)?;
        let (name, struck) =
            (format!("{} {}", Harm::Operator(procedure).name(), names(&nodes)), nodes.clone());
        let undo = move || self.finish(procedure, &struck).map(|more| format!("{effect}{more}"));
        Ok(AppliedFault { name, nodes, undo: Box::new(undo) })
    }

    fn begin(
        self,
        procedure: Procedure,
        nodes: &[MachineId],
        lasting: Duration,
    ) -> Result<&'static str, String> {
        // Kubernetes takes the pods of a StatefulSet from the last to the first.
        let each = |act: &dyn Fn(MachineId) -> Result<(), String>, effect| {
            nodes.iter().rev().try_for_each(|node| act(*node)).map(|()| effect)
        };
        match procedure {
            Procedure::ResetSentinel => self.reset_sentinels(nodes).map(|()| "started with the first file"),
            Procedure::ResetServer => each(&|node| self.reset_server(node), "started with the first file"),
            Procedure::FollowSelf => {
                each(&|node| self.follow_self(node, lasting), "started as its own replica")
            }
            Procedure::Replace => each(&|node| self.replace(node), "a new pod took its place"),
            Procedure::ScaleUp => each(&|node| self.add(node), "joined"),
            Procedure::ScaleDown | Procedure::SwitchOff => {
                each(&|node| self.switch_off(node), "was switched off")
            }
            Procedure::SwapRoles => each(&|node| self.swap_roles(node), "took the role of its primary"),
            Procedure::Restore => each(
                &|node| backups::restore(self.deployment, self.pods, node, lasting),
                "started with the backup",
            ),
            Procedure::RollingRestart => each(&|node| self.restart_with_hooks(node), "restarted in turn"),
            Procedure::LeftoverFiles => each(
                &|node| backups::leave_files(self.deployment, node, lasting),
                "started with its earlier files",
            ),
            Procedure::ChangeAddress | Procedure::Flush | Procedure::RestartInMove => {
                Err("only the simulator does that".into())
            }
        }
    }

    /// What happens when the fault's time is over. Returns what to add to its effect.
    fn finish(self, procedure: Procedure, nodes: &[MachineId]) -> Result<&'static str, String> {
        match procedure {
            Procedure::SwitchOff => {
                nodes.iter().try_for_each(|node| self.switch_on(*node)).map(|()| ", and on")
            }
            Procedure::ResetSentinel => self.correct_sentinels(nodes),
            _ => Ok(""),
        }
    }

    fn await_health(self) -> Result<(), String> {
        let healthy = retry(|| self.pods.whole(self.nodes));
        healthy.map(drop).map_err(|why| format!("the operator does not go on: {why}"))
    }

    fn await_primary(self) -> Result<MachineId, String> {
        retry(|| {
            self.pods.named(self.nodes).ok_or_else(|| "no sentinel names a primary that is there".into())
        })
    }

    fn sentinel(self, node: MachineId) -> Result<&'a Service, String> {
        self.nodes.all[node].sentinel.as_ref().ok_or_else(|| "it has no sentinel".into())
    }

    fn stop_sentinel(self, node: MachineId) -> Result<(), String> {
        let process = self.sentinel(node)?.process().take();
        process.ok_or("its sentinel does not run")?.end()
    }

    /// All stop before the first starts. Otherwise the others would tell it what its file does not.
    fn reset_sentinels(self, nodes: &[MachineId]) -> Result<(), String> {
        let all: Vec<MachineId> = nodes.iter().flat_map(|node| self.pods.machine(*node)).collect();
        all.iter().try_for_each(|node| self.stop_sentinel(*node))?;
        all.iter().try_for_each(|node| {
            self.sentinel(*node)?.reset().map_err(|e| e.to_string())?;
            self.nodes.start(*node, self.sentinel(*node)?)
        })
    }

    /// Gives the address of the primary to sentinels that have not found it. Between two primaries the
    /// operator does not choose, so that the run ends with both.
    fn correct_sentinels(self, nodes: &[MachineId]) -> Result<&'static str, String> {
        let [primary] = self.deployment.primaries()[..] else { return Ok("") };
        let all = nodes.iter().flat_map(|node| self.pods.machine(*node));
        let wrong: Vec<MachineId> =
            all.filter(|node| self.pods.named_by(self.nodes, *node) != Some(primary)).collect();
        wrong.iter().try_for_each(|node| self.stop_sentinel(*node))?;
        for node in &wrong {
            self.monitor(*node, primary)?;
            self.nodes.start(*node, self.sentinel(*node)?)?;
        }
        Ok(if wrong.is_empty() { "" } else { ", and had to be told the primary" })
    }

    /// Writes a new file for a sentinel that does not run.
    fn monitor(self, node: MachineId, primary: MachineId) -> Result<(), String> {
        let conf = self.pods.sentinel.conf_for(&address(primary).to_string());
        self.sentinel(node)?.configure(&conf).map_err(|e| e.to_string())
    }

    /// Names a primary in the file of a server that does not run.
    fn follow(self, node: MachineId, primary: MachineId) -> Result<(), String> {
        let line = format!("replicaof {} {PORT}", address(primary));
        self.nodes.all[node].server.add_line(&line).map_err(|e| e.to_string())
    }

    fn reset_server(self, node: MachineId) -> Result<(), String> {
        let server = &self.nodes.all[node].server;
        self.nodes.end(node, Process::end)?;
        server.reset().map_err(|e| e.to_string())?;
        self.nodes.start(node, server)
    }

    fn follow_self(self, node: MachineId, after: Duration) -> Result<(), String> {
        backups::save(self.nodes, node)?;
        std::thread::sleep(after);
        self.nodes.end(node, Process::kill)?;
        self.follow(node, node)?;
        self.nodes.start(node, &self.nodes.all[node].server)
    }

    /// SIGTERM for all processes of the machine. Then its address is silent.
    fn switch_off(self, node: MachineId) -> Result<(), String> {
        let machine = self.pods.machine(node);
        machine.iter().for_each(|node| self.pods.set_member(*node, false));
        machine.iter().try_for_each(|node| self.stop_sentinel(*node))?;
        self.nodes.end(node, Process::end)?;
        std::thread::sleep(LAST_PACKETS);
        machine.iter().for_each(|node| self.nodes.network.switch.links().plug(*node, false));
        Ok(())
    }

    fn switch_on(self, node: MachineId) -> Result<(), String> {
        let machine = self.pods.machine(node);
        machine.iter().for_each(|node| self.nodes.network.switch.links().plug(*node, true));
        self.nodes.start(node, &self.nodes.all[node].server)?;
        for node in machine {
            self.nodes.start(node, self.sentinel(node)?)?;
            self.pods.set_member(node, true);
        }
        Ok(())
    }

    /// Starts a new pod, which asks the sentinels for the primary, as the start scripts of charts do.
    fn add(self, node: MachineId) -> Result<(), String> {
        let primary = self.await_primary()?;
        self.follow(node, primary)?;
        self.monitor(node, primary)?;
        self.switch_on(node)
    }

    fn replace(self, node: MachineId) -> Result<(), String> {
        self.await_health()?;
        let new = self.pods.take_spare()?;
        self.switch_off(node)?;
        self.add(new)
    }

    fn swap_roles(self, replica: MachineId) -> Result<(), String> {
        let primary = self.await_primary()?;
        if primary == replica {
            return Err(format!("n{} is the primary already", replica + 1));
        }
        self.nodes.order(replica, &["REPLICAOF", "NO", "ONE"])?;
        self.nodes.order(primary, &["REPLICAOF", &address(replica).to_string(), &PORT.to_string()])
    }

    /// The chart's pods keep their names and the ids of their sentinels, so here a pod keeps its address.
    fn restart_with_hooks(self, node: MachineId) -> Result<(), String> {
        self.await_health()?;
        if self.await_primary()? == node {
            self.nodes.order(node, &["CLIENT", "PAUSE", HOOK_PAUSE_MS, "WRITE"])?;
            std::thread::sleep(HOOK_GAP);
            self.pods.hand_over(self.nodes, node)?;
        }
        self.switch_off(node)?;
        std::thread::sleep(RESTART_GAP);
        self.follow(node, self.await_primary()?)?;
        self.switch_on(node)
    }
}

/// Tries until it succeeds, for at most [`PATIENCE`].
fn retry<T>(attempt: impl Fn() -> Result<T, String>) -> Result<T, String> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        match attempt() {
            Err(_) if Instant::now() < deadline => std::thread::sleep(Duration::from_millis(250)),
            result => return result,
        }
    }
}
