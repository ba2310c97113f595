//! The proxies of a run: sidecars on machines of their own, and one in each member.

use std::cell::Cell;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use seawall_config::Config;
use seawall_runtime::Runtime;

use crate::bugs::Bug;
use crate::deployment::{Number, address, config_of};
use crate::environment::{Life, NodeId, Status};
use crate::random::Random;
use crate::run::Run;
use crate::runtime::SimRuntime;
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
/// The address of a former member, which `proxy-to` still has.
const FREED: Ipv4Addr = Ipv4Addr::new(10, 7, 0, 1);
const TIMEOUTS_MS: [u64; 6] = [1000, 2500, ENDLESS_MS, ENDLESS_MS, ENDLESS_MS, ENDLESS_MS];

/// What the seed decides about all proxies.
#[derive(Clone, Copy)]
pub(in crate::scenario) struct Plan {
    pub timeout: Duration,
    sidecars: usize,
    /// When another group takes the address [`FREED`], if one does.
    taken_after: Option<Duration>,
}

impl Plan {
    pub fn draw(random: &mut Random) -> Plan {
        Plan {
            timeout: Duration::from_millis(random.pick(&TIMEOUTS_MS)),
            sidecars: random.pick(&[1, 1, 2]),
            taken_after: None,
        }
    }

    /// In half of the runs of a group, another group takes the address of a former member.
    pub fn with_other_group(self, random: &mut Random) -> Plan {
        let after = random.duration(&(Duration::ZERO..Duration::from_secs(8)));
        Plan { taken_after: random.percent(50).then_some(after), ..self }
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
        // A sidecar may start again while both groups answer.
        let freed = self.taken_after.map(|_| format!(" {FREED}\nproxy-group main")).unwrap_or_default();
        format!(
            "{}proxy-to{members}{freed}\nmasteruser sidecar\nmasterauth sidecar-secret\n",
            self.common_lines()
        )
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
    if let Some(after) = plan.taken_after {
        let lines =
            format!("{}appendonly yes\ngroup staging {FREED}\ngroup-timeout 500\n", plan.member_lines());
        run.sim.count("another group takes a former member's address");
        run.sim.add_node("staging", FREED, move || {
            let config = config_of(Config::default(), lines.as_bytes());
            async move {
                SimRuntime::sleep(after).await;
                serve(bug, config).await
            }
        });
    }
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
