//! A deployment that is in order, as the program's machine in the simulated world sees it.

use std::cell::Cell;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use seawall_scenario::Scenario;
use tokio::sync::mpsc::UnboundedSender;

use super::messages::{Outward, Reach};
use crate::environment::{NodeId, Status};
use crate::run::Run;
use crate::session::Way;
use crate::topology::{OperatedGroup, Topology};
use crate::world::World;
use crate::{deployment, sentinels};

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
    /// The local port of each of them.
    pub ports: Vec<u16>,
    /// The machine from which the program's connections come.
    pub program: NodeId,
    /// The true time at which the ports were bound.
    pub began: Duration,
    /// The real Unix time at that moment.
    pub began_unix: Duration,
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

    /// Prints a line for the user, with the time.
    pub fn print(&self, text: &str) {
        _ = self.outward.send(Outward::Line(format!("{:>6.1} s {text}", self.now().as_secs_f64())));
    }

    /// Sets all wall clocks to the real one, which programs use for EXPIREAT.
    pub fn set_clocks(&self) {
        set_clocks(&self.run, &self.endpoints, self.began_unix + self.now());
    }

    pub fn reach(&self, endpoint: &Endpoint) -> Reach {
        let is_cut =
            |from, to| World::current().on_network(|network, _| network.links.settings(from, to).down);
        match self.run.sim.status(endpoint.machine) {
            _ if is_cut(self.program, endpoint.machine) || is_cut(endpoint.machine, self.program) => {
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
