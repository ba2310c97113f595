//! The proxies of a run: sidecars on machines of their own, and one in each member.

use std::cell::Cell;
use std::net::SocketAddr;
use std::time::Duration;

use seawall_config::Config;

use crate::bugs::Bug;
use crate::deployment::{Number, address, config_of};
use crate::environment::{Life, NodeId, Status};
use crate::random::Random;
use crate::run::Run;
use crate::server::Process;
use crate::topology::Topology;
use crate::world::World;

/// The port of all proxies.
pub(in crate::scenario) const PORT: u16 = 6390;
/// The user as which half of the clients log in, and its password.
pub(super) const LOGIN: [&str; 2] = ["app", "app-secret"];
/// No outage of a run lasts so long, so no closed connection has that reason.
const ENDLESS_MS: u64 = 3_600_000;
/// `proxy-to` takes no more addresses.
const SEEDS_MAX: usize = 16;
const TIMEOUTS_MS: [u64; 6] = [1000, 2500, ENDLESS_MS, ENDLESS_MS, ENDLESS_MS, ENDLESS_MS];

/// What the seed decides about all proxies.
#[derive(Clone, Copy)]
pub(in crate::scenario) struct Plan {
    pub timeout: Duration,
    sidecars: usize,
}

impl Plan {
    pub fn draw(random: &mut Random) -> Plan {
        Plan { timeout: Duration::from_millis(random.pick(&TIMEOUTS_MS)), sidecars: random.pick(&[1, 1, 2]) }
    }

    /// Whether faults can outlast `proxy-timeout`.
    pub fn may_time_out(self) -> bool {
        self.timeout < Duration::from_millis(ENDLESS_MS)
    }

    /// Keepalive ends the links of a proxy whose machine has lost its power.
    pub(super) fn member_lines(self) -> String {
        let [user, password] = LOGIN;
        let users =
            format!("user sidecar on >sidecar-secret +proxy\nuser {user} on >{password} ~* &* +@all\n");
        format!("{}{users}tcp-keepalive 3\n", self.common_lines())
    }

    /// The sidecar is told of the first `nodes` servers.
    pub fn sidecar_lines(self, nodes: usize) -> String {
        let members: String = (0..nodes.min(SEEDS_MAX)).map(|node| format!(" {}", address(node))).collect();
        format!("{}proxy-to{members}\nmasteruser sidecar\nmasterauth sidecar-secret\n", self.common_lines())
    }

    fn common_lines(self) -> String {
        format!("proxy-port {PORT}\nproxy-timeout {}\n", self.timeout.as_millis())
    }
}

/// A machine that runs a proxy.
pub(super) struct Proxy {
    pub machine: NodeId,
    pub address: SocketAddr,
    /// `None` for a sidecar.
    pub member: Option<Number>,
    /// When the latest request was sent that it has answered.
    pub answered_at: Cell<Duration>,
}

impl Proxy {
    fn new(machine: NodeId, member: Option<Number>) -> Proxy {
        let ip = World::current().on_env(|env| env.node(machine).ip);
        Proxy { machine, address: SocketAddr::new(ip, PORT), member, answered_at: Cell::default() }
    }

    /// Its process, if it has one.
    pub fn process(&self) -> Option<Life> {
        let world = World::current();
        matches!(world.status(self.machine), Status::Running | Status::Paused)
            .then(|| world.life_of(self.machine))
    }
}

/// Starts the sidecars, which the faults of the deployment then strike like machines of clients. They come first.
pub(super) fn start(run: &Run<dyn Topology>, bug: Option<Bug>, plan: Plan) -> Vec<Proxy> {
    let config = config_of(Config::default(), plan.sidecar_lines(run.deployment.len()).as_bytes());
    let add_sidecar = |number| {
        let config = config.clone();
        Proxy::new(
            run.add_client(&format!("sidecar {number}"), None, move || serve(bug, config.clone())),
            None,
        )
    };
    let members = (0..run.deployment.len()).map(|node| Proxy::new(run.machine(node), Some(node)));
    (0..plan.sidecars).map(add_sidecar).chain(members.filter(|it| is_in_group(run, it))).collect()
}

async fn serve(bug: Option<Bug>, config: Config) {
    Process::default().run(bug, config, |_| ()).await;
}

/// An ordinary replica has no proxy.
fn is_in_group(run: &Run<dyn Topology>, proxy: &Proxy) -> bool {
    proxy.member.is_some_and(|node| run.deployment.lines(node).contains("proxy-port"))
}
