//! A deployment that is in order, as the program's machines in the simulated world see it.

use std::cell::{Cell, RefCell};
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::Scenario;
use tokio::sync::mpsc::UnboundedSender;

use super::Options;
use super::messages::{Notice, Outward, Reach};
use super::pace::Pace;
use super::sides::Sides;
use crate::environment::{NodeId, Status};
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::session::Way;
use crate::topology::{OperatedGroup, Region, Topology};
use crate::verdict::Log;
use crate::world::World;
use crate::{deployment, sentinels};

/// The part of a jump that is simulated. Before it, the wall clocks are set forward by the rest.
const SIMULATED_JUMP_MAX: Duration = Duration::from_secs(120);

/// A server or sentinel that has a local port.
pub(super) struct Endpoint {
    /// `n1` or `s1`, as in scenario files.
    pub name: String,
    pub address: SocketAddr,
    pub machine: NodeId,
    pub is_sentinel: bool,
}

/// What all tasks of `serve` share.
pub(super) struct Served {
    pub run: Run<dyn Topology>,
    pub scenario: Arc<Scenario>,
    /// The servers by their numbers, and then the sentinels.
    pub endpoints: Vec<Endpoint>,
    /// The local port of each of them, and then perhaps those that lead to a primary.
    pub ports: Vec<u16>,
    pub control_port: u16,
    pub options: Options,
    pub sides: RefCell<Sides>,
    /// The traffic, if it is to be judged.
    pub log: RefCell<Option<Rc<RefCell<Log>>>>,
    pub pace: Pace,
    /// The true time at which the ports were bound.
    pub began: Duration,
    /// The real Unix time at that moment.
    pub began_unix: Duration,
    /// What jumps have added to the wall clocks without simulating it.
    pub stepped: Cell<Duration>,
    pub is_over: Cell<bool>,
    pub outward: UnboundedSender<Outward>,
}

impl Endpoint {
    pub fn all(run: &Run<dyn Topology>) -> Vec<Endpoint> {
        let find = |letter: char, number: usize, address: SocketAddr| {
            let machine = World::current().on_env(|env| env.node_at(NodeId::SCENARIO, address.ip()))?;
            Some(Endpoint {
                name: format!("{letter}{}", number + 1),
                address,
                machine,
                is_sentinel: letter == 's',
            })
        };
        let servers =
            (0..run.deployment.len()).filter_map(|number| find('n', number, deployment::address(number)));
        let sentinel =
            if !run.topology.groups().is_empty() && !matches!(run.topology.way(0), Way::Cluster { .. }) {
                OperatedGroup::sentinel_address
            } else {
                sentinels::address
            };
        servers.chain((0..).map_while(|number| find('s', number, sentinel(number)))).collect()
    }
}

impl Served {
    /// The time since the ports were bound.
    pub fn now(&self) -> Duration {
        self.run.now() - self.began
    }

    /// The time since then as TTLs count it. Verdicts have this one.
    pub fn wall_time(&self) -> Duration {
        self.now() + self.stepped.get()
    }

    /// Prints a line for the user, with the time.
    pub fn print(&self, text: &str) {
        let line = format!("{:>6.1} s {text}", self.now().as_secs_f64());
        _ = self.outward.send(Outward::Notice(Notice::Line(line)));
    }

    /// Sets all wall clocks to the real one, which programs use for EXPIREAT.
    pub fn set_clocks(&self) {
        set_clocks(&self.run, &self.endpoints, self.began_unix + self.wall_time());
    }

    /// Lets this much simulated time pass as fast as it can.
    pub async fn jump(&self, time: Duration) {
        let simulated = time.min(SIMULATED_JUMP_MAX);
        if simulated < time {
            self.stepped.update(|stepped| stepped + time - simulated);
            self.set_clocks();
        }
        self.pace.skipped.update(|skipped| skipped + simulated);
        self.pace.is_excused.set(true);
        SimRuntime::sleep(simulated).await;
    }

    /// Passes the log and the time to a function, while the traffic is noted.
    pub fn on_log<T>(&self, action: impl FnOnce(&mut Log, Duration) -> T) -> Option<T> {
        Some(action(&mut self.log.borrow().as_ref()?.borrow_mut(), self.wall_time()))
    }

    /// The endpoint for a new connection to the port with this number. A further port acts as a balancer on the side of
    /// that machine would: it leads to the primary, or else to a server that takes itself for one.
    pub fn route(&self, port: usize, (process, from): (usize, NodeId)) -> usize {
        if port < self.endpoints.len() {
            return port;
        }
        let (deployment, region) = (&self.run.deployment, self.region_for(port, (process, from)));
        let nodes = region.map_or(0..deployment.len(), |it| it.nodes.clone());
        let primaries = region.map_or_else(|| self.run.topology.primaries(), |it| vec![it.primary()]);
        let serves = |node: &usize| {
            self.run.sim.status(deployment.id(*node)) == Status::Running
                && !self.is_cut(from, self.endpoints[*node].machine)
                && deployment.look(*node).is_some_and(|look| look.upstream.is_none())
        };
        primaries.iter().copied().chain(nodes).find(serves).or(primaries.first().copied()).unwrap_or(0)
    }

    /// The region of a balancer's port. The first such port leads a process to the region of its side, if that is a
    /// server, and other processes to the regions in turn.
    fn region_for(&self, port: usize, (process, from): (usize, NodeId)) -> Option<&Region> {
        let regions = self.run.topology.regions();
        match (port.checked_sub(self.endpoints.len() + 1), self.sides.borrow().node_of(from)) {
            (Some(region), _) => regions.get(region),
            (None, Some(node)) => regions.iter().find(|region| region.nodes.contains(&node)),
            (None, None) => regions.get(process.checked_rem(regions.len())?),
        }
    }

    pub fn is_cut(&self, one: NodeId, other: NodeId) -> bool {
        self.run.sim.is_cut(one, other) || self.run.sim.is_cut(other, one)
    }

    /// A real port is the same for all processes. While only some are cut off, their connections are accepted, and get no reply.
    pub fn reach(&self, endpoint: &Endpoint) -> Reach {
        match self.run.sim.status(endpoint.machine) {
            _ if self.sides.borrow().in_use().all(|machine| self.is_cut(machine, endpoint.machine)) => {
                Reach::Silent
            }
            Status::Off => Reach::Silent,
            Status::Ended => Reach::Refusing,
            Status::Running | Status::Paused => Reach::Open,
        }
    }
}

pub(super) fn set_clocks(run: &Run<dyn Topology>, endpoints: &[Endpoint], unix: Duration) {
    let (sim, unix) = (&run.sim, unix.as_micros() as i64);
    endpoints.iter().for_each(|it| sim.jump_wall_clock(it.machine, unix - sim.wall_clock_of(it.machine).0));
}
