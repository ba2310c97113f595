//! The servers and sentinels that a monitor watches, and its only access to the world.

use std::rc::Rc;
use std::time::Duration;

use seawall_engine::Engine;

use super::scene::{LinkState, Machine, MachineState, Scene};
use crate::coverage::Counter;
use crate::cpu::STALL_MAX;
use crate::deployment::{Deployment, Number, Stopped};
use crate::disk::Disk;
use crate::environment::{Environment, NodeId, Status};
use crate::options::LinkSettings;
use crate::sentinels::Sentinels;
use crate::server::Process;
use crate::world::World;

/// A link with a higher latency counts as bad.
const LATENCY_MAX: Duration = Duration::from_millis(10);

/// The servers of a run.
pub(super) enum Servers {
    Deployment(Deployment),
    Single(NodeId, Process),
}

/// Servers, sentinels and their world.
pub(super) struct Subjects {
    world: Rc<World>,
    servers: Servers,
    sentinels: Option<Sentinels>,
    /// The servers, and then the sentinels.
    pub ids: Vec<NodeId>,
    pub server_count: usize,
}

/// How often each kind of fault has occurred.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Counts {
    /// Starts, ends and pauses of processes.
    pub processes: u64,
    pub links: u64,
    pub jumps: u64,
    pub drifts: u64,
    /// Events that may disturb any connection.
    pub disturbances: u64,
}

impl Subjects {
    pub fn new(servers: Servers, sentinels: Option<Sentinels>) -> Subjects {
        let mut ids = match &servers {
            Servers::Deployment(deployment) => deployment.ids(),
            Servers::Single(id, _) => vec![*id],
        };
        let server_count = ids.len();
        ids.extend(sentinels.iter().flat_map(Sentinels::ids));
        Subjects { world: World::current(), servers, sentinels, ids, server_count }
    }

    pub fn name(&self, machine: Machine) -> String {
        match machine.checked_sub(self.server_count) {
            Some(number) => format!("sentinel {number}"),
            None => format!("node {machine}"),
        }
    }

    /// Reads an engine, if its process runs.
    pub fn engine<T>(&self, machine: Machine, look: impl FnOnce(&Engine) -> T) -> Option<T> {
        match (machine.checked_sub(self.server_count), &self.servers) {
            (Some(number), _) => self.sentinels.as_ref()?.engine(number, look),
            (None, Servers::Deployment(deployment)) => deployment.inspect(machine, look),
            (None, Servers::Single(_, process)) => process.inspect(look),
        }
    }

    /// The last state of a server that has stopped in order.
    pub fn stopped(&self, node: Number) -> Option<Stopped> {
        match &self.servers {
            Servers::Deployment(deployment) => deployment.stopped(node),
            Servers::Single(..) => None,
        }
    }

    pub fn life(&self, machine: Machine) -> u32 {
        self.world.life_of(self.ids[machine]).number
    }

    pub fn disk<T>(&self, machine: Machine, look: impl FnOnce(&mut Disk) -> T) -> T {
        self.world.on_disk(self.ids[machine], |disk, _| look(disk))
    }

    /// Whether only its own process has changed a disk since that process started.
    pub fn is_untouched(&self, scene: &Scene, machine: Machine) -> bool {
        let started = match machine.checked_sub(self.server_count) {
            Some(number) => scene.sentinels[number].started,
            None => scene.servers[machine].since.life,
        };
        self.disk(machine, |disk| disk.touched_at()).is_none_or(|at| at <= started + Duration::from_millis(1))
    }

    /// Counts an event for the coverage, and nowhere else.
    pub fn count(&self, name: &str) {
        self.world.on_env(|env| env.coverage.count_named(name));
    }

    /// The name of a machine in reports.
    pub fn host(&self, machine: Machine) -> String {
        self.world.on_env(|env| env.node(self.ids[machine]).name.clone())
    }

    pub fn counts(&self) -> Counts {
        use Counter::*;
        self.world.on_env(|env| {
            let of = |counter| env.coverage.of(counter);
            let ends = of(NodeExits) + of(NodeCrashes) + of(NodePowerLosses);
            Counts {
                processes: of(NodeStarts) + ends + of(NodePauses) + of(DiskStalls),
                links: of(LinkChanges),
                jumps: of(ClockJumps),
                drifts: of(ClockDrifts),
                disturbances: of(ResetsInjected) + of(NameChanges) + of(LookupsFailed) + of(LookupsOutdated),
            }
        })
    }

    pub fn state(&self, machine: Machine) -> MachineState {
        self.world.on_env(|env| machine_state(env, self.ids[machine]))
    }

    pub fn slow_machines(&self) -> Vec<Machine> {
        self.world.on_env(|env| {
            (0..self.ids.len()).filter(|machine| env.node(self.ids[*machine]).cpu.is_slow()).collect()
        })
    }

    pub fn read_links(&self, mut note: impl FnMut(Machine, Machine, LinkState)) {
        self.world.on_network(|network, env| {
            for (from, sender) in self.ids.iter().enumerate() {
                for (to, receiver) in self.ids.iter().enumerate().filter(|(to, _)| *to != from) {
                    let is_slow = env.node(*sender).cpu.is_slow() || env.node(*receiver).cpu.is_slow();
                    note(from, to, link_state(network.links.settings(*sender, *receiver), is_slow));
                }
            }
        });
    }

    /// The highest drift of a clock, as a share of true time.
    pub fn drift(&self) -> f64 {
        const SECOND: u64 = 1_000_000_000;
        self.world.on_env(|env| {
            let drift = |id: &NodeId| {
                let [now, later] = [env.now, env.now + SECOND].map(|at| env.node(*id).clock.monotonic(at).0);
                (later - now).abs_diff(SECOND) as f64 / SECOND as f64
            };
            self.ids.iter().map(drift).fold(0.0, f64::max)
        })
    }
}

fn machine_state(env: &Environment, id: NodeId) -> MachineState {
    let node = env.node(id);
    match node.status {
        Status::Running if !node.cpu.is_slow() && node.cpu.time(env.now) > env.now + STALL_MAX => {
            MachineState::Paused
        }
        Status::Running => MachineState::Running,
        Status::Paused if node.stalled_until.is_some_and(|until| until <= env.now + STALL_MAX) => {
            MachineState::Stalled
        }
        Status::Paused => MachineState::Paused,
        Status::Ended => MachineState::Ended,
        Status::Off => MachineState::Off,
    }
}

fn link_state(link: &LinkSettings, has_slow_end: bool) -> LinkState {
    let is_fast =
        !has_slow_end && link.latency.end <= LATENCY_MAX && link.rate.is_none() && link.late.is_none();
    match (link.down, is_fast && link.loss <= 0.0 && link.reset <= 0.0) {
        (true, _) => LinkState::Cut,
        (false, true) => LinkState::Sound,
        (false, false) => LinkState::Bad,
    }
}
