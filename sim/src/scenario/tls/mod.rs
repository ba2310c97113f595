//! TLS between nodes. One node sends keys to another by MIGRATE, through a proxy that disturbs each connection at another
//! byte. A replica follows the receiver over a link that loses segments and connections.
//!
//! Both ends of each connection are the server's own code. A key arrives whole or not at all, and it does arrive if
//! its connection was only delayed.

mod proxy;

use std::rc::Rc;

use seawall_base::protocol::client::Value;

use super::few_nodes::{self, compare, connect, demand};
use super::{Scenario, harness};
use crate::NodeId;
use crate::bugs::Bug;
use crate::client::Client;
use crate::cluster::pass;
use crate::events::Rule;
use crate::random::Random;
use crate::simulation::Simulation;
use proxy::{Cut, Harm, Proxy};

const WHOLE: Rule = Rule::new(
    "migrate-whole",
    "A key that MIGRATE sends arrives whole, or MIGRATE reports a broken connection.",
)
.of("P11");

/// The scenario `tls-streams`.
pub(super) const SCENARIO: Scenario = Scenario {
    name: "tls-streams",
    about: "MIGRATE over TLS through a proxy that delays, stalls or ends each connection at another byte, \
        and a replica behind a bad link. A key arrives whole or not at all, and does arrive after a \
        delay. The replica has the same data.",
    run: |settings| harness::run("tls-streams", settings, simulate, few_nodes::judge),
};

const FILES: [(&str, &[u8]); 2] = [
    ("node.pem", include_bytes!("../../../../tests/data/tls/node.pem")),
    ("authority.pem", include_bytes!("../../../../tests/data/tls/authority.pem")),
];
/// Turns on TLS at port 6380, with the files of [`install_files`].
pub(super) const LINES: &str = "tls-port 6380\ntls-cluster yes\ntls-replication yes\ntls-cert-file node.pem\ntls-key-file node.pem\n\
    tls-ca-cert-file authority.pem";
/// More than either end sends in a handshake and a small MIGRATE.
const BYTES: usize = 1000;
/// A run tries one in this many positions, in one direction.
const STRIDE: usize = 4;

/// Writes a certificate with its key, and that of the authority, to a node's disk.
pub(super) fn install_files(sim: &Simulation, node: NodeId) {
    FILES
        .iter()
        .for_each(|(name, text)| sim.write_file(node, name.as_ref(), text).expect("the disk is sound"));
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, [u64; 2]) {
    let mut random = sim.random("tls", 0);
    sim.trace_only_lengths();
    sim.set_short_io(random.pick(&[0.0, 0.3]));
    let lines = format!("{LINES}\ntls-protocols {}\n", random.pick(&["TLSv1.2", "TLSv1.3"]));
    let nodes = [(1, ""), (2, "replicaof 10.0.0.1 6380"), (3, "")].map(|(number, own)| {
        let node = few_nodes::add(&sim, number, &format!("{lines}{own}"), bug);
        install_files(&sim, node);
        node
    });
    let outcome = run(&sim, nodes, random).await;
    (outcome, ["arrived", "given up"].map(|name| sim.counted_by_name(name)))
}

async fn run(
    sim: &Simulation,
    [receiver, replica, _]: [NodeId; 3],
    mut random: Random,
) -> Result<(), String> {
    let proxy = Proxy::start(sim);
    sim.change_link(receiver, replica, |link| (link.loss, link.reset) = (0.01, 0.01));
    pass(10).await;
    let mut ends = Ends { proxy, sender: connect(3).await?, receiver: connect(1).await? };
    let is_upstream = random.percent(50);
    for at in (random.below(STRIDE as u64) as usize..BYTES).step_by(STRIDE) {
        if random.percent(3) {
            // The replica's encrypted connection then changes its thread.
            demand(&mut ends.receiver, &format!("CONFIG SET io-threads {}", 1 + random.below(3))).await?;
        }
        let cut = Cut { at, is_upstream, harm: random.pick(&[Harm::Delay, Harm::Close, Harm::Stall]) };
        let words = if random.percent(2) { random.below(30_000) } else { 1 };
        let value: String = (0..=words).map(|_| format!("{:016x}", random.bits())).collect();
        sim.count(if ends.migrate(cut, &value).await? { "arrived" } else { "given up" });
    }
    sim.change_link(receiver, replica, |link| (link.loss, link.reset) = (0.0, 0.0));
    compare(&mut ends.receiver, &mut connect(2).await?).await
}

struct Ends {
    proxy: Rc<Proxy>,
    sender: Client,
    receiver: Client,
}

impl Ends {
    /// Returns whether MIGRATE has succeeded. Each has its own timeout, so that it opens a new connection.
    async fn migrate(&mut self, cut: Cut, value: &str) -> Result<bool, String> {
        self.proxy.next.set(Some(cut));
        demand(&mut self.sender, &format!("SET {} {value}", cut.at)).await?;
        let sent =
            demand(&mut self.sender, &format!("MIGRATE 10.0.0.9 6380 {} 0 {}", cut.at, 500 + cut.at)).await;
        match (demand(&mut self.receiver, &format!("GET {}", cut.at)).await?, sent) {
            (_, Err(why)) if cut.harm == Harm::Delay || !why.contains("IOERR") => {
                Err(WHOLE.broken(format!("with {cut:?}: {why}")).key(cut.at.to_string()).into())
            }
            (Value::Null, Err(_)) => Ok(false),
            (found, sent) if found.as_bytes() == Some(value.as_bytes()) => Ok(sent.is_ok()),
            _ => Err(WHOLE
                .broken(format!("with {cut:?}, the key is missing or has another value"))
                .key(cut.at.to_string())
                .into()),
        }
    }
}
