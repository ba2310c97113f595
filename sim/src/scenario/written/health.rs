//! Health checks: a rolling restart that waits for `/readyz` loses nothing, and `/primary` and `/readyz` agree with
//! what a client experiences at the same node.

use std::cell::OnceCell;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use seawall_checker::loss::Kept;
use seawall_data::keyspace::hash_slot;
use seawall_engine::Engine;
use seawall_runtime::Runtime;
use seawall_scenario::Arrangement;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::operators::parse_file;
use super::{FaultInjector, act, deploy};
use crate::bugs::Bug;
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::events::Rule;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::scenario::harness::{self, Judged};
use crate::scenario::metered::{self, Seen};
use crate::scenario::{Judgement, Scenario};
use crate::sentinels;
use crate::simulation::Simulation;
use crate::topology::{Machine, Topology};

type AnyRun = Run<dyn Topology>;

pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: "rolling-restart",
    about: "Each node of any topology is stopped and started under load, the next when /readyz allows it. Nothing \
        is lost. Meanwhile, and in a partition afterwards, /primary and /readyz agree with what clients get.",
    run: |settings| harness::run("rolling-restart", settings, simulate, judge),
};

const NOTHING_LOST: Rule =
    Rule::new("rolling-restart", "A rolling restart that waits for /readyz loses no acknowledged write.");
const AGREES: Rule = Rule::new("health-checks", "/primary and /readyz agree with what clients experience.");

const HTTP_PORT: u16 = 9121;
const PATIENCE: Duration = Duration::from_secs(1);
const STEP_MAX: Duration = Duration::from_secs(30);
const ACKNOWLEDGED_MIN: usize = 50;
/// The seed takes them in turn.
const TOPOLOGIES: [&str; 5] = [
    "topology single\nnodes 1",
    "topology replicated\nnodes 3",
    "topology sentinel\nnodes 3\nquorum 2",
    "topology cluster\nprimaries 3\nreplicas 1",
    "topology group\nnodes 3",
];

fn file(sim: &Simulation) -> String {
    let (mut random, topology) =
        (sim.random("health", 0), TOPOLOGIES[deploy::seed() as usize % TOPOLOGIES.len()]);
    let has_aof = topology.contains("group") || random.below(2) == 0;
    let files = if has_aof { "persistence everysec" } else { "set save 3600 1" };
    let delay = random.pick(&[0, 0, 2]);
    format!(
        "{topology}\n{files}\nclients 3\nrate 30\noperations 600\ndown-after-ms 2000\nset http-port {HTTP_PORT}\n\
         set http-bind 0.0.0.0\nset key-load-delay 50000\nset repl-diskless-sync-delay {delay}\n"
    )
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, Seen) {
    let text = file(&sim);
    let scenario = Arc::new(parse_file(&text));
    let (run, topology) = (deploy::start(&sim, &scenario, bug), scenario.topology);
    let injector = FaultInjector { run: run.clone(), scenario, told: Rc::default() };
    let events = async |run: &AnyRun| {
        run.topology.members().into_iter().for_each(|node| SimRuntime::spawn(compare(run.clone(), node)));
        let clients = OnceCell::new();
        tokio::try_join!(biased; act(run, &injector, deploy::seed(), &clients), restart_all(run, topology))?;
        cut_primary_off(run).await
    };
    let outcome = run.play(events).await.map_err(|why| format!("{why}The scenario file:\n{text}"));
    (outcome, Seen::of(&run.shared, ACKNOWLEDGED_MIN))
}

fn judge(seen: Seen) -> Judged {
    let judged = metered::judge(seen);
    let lost = judged.loss.as_ref().map_or(0, |report| report.total().lost);
    let broken =
        Judgement::Failed(NOTHING_LOST.broken(format!("{lost} acknowledged writes are lost")).into());
    if lost > 0 { Judged { judgement: broken, ..judged } } else { judged }
}

/// The status of the response to a GET.
pub(in crate::scenario) async fn get(server: SocketAddr, path: &str) -> Option<u16> {
    let exchange = async {
        let (mut stream, mut response) =
            (SimRuntime::connect((server.ip(), HTTP_PORT).into()).await?, String::new());
        stream.write_all(format!("GET {path} HTTP/1.1\r\n\r\n").as_bytes()).await?;
        stream.read_to_string(&mut response).await?;
        io::Result::Ok(response)
    };
    SimRuntime::timeout(PATIENCE, exchange).await.ok()?.ok()?.split(' ').nth(1)?.parse().ok()
}

async fn pause_up_to(run: &AnyRun, millis: u64) -> Result<(), String> {
    run.pass(Duration::from_millis(1 + run.below(millis))).await
}

/// Pods of a chart have a server and a sentinel each, and are restarted in any order.
async fn restart_all(run: &AnyRun, topology: Arrangement) -> Result<(), String> {
    let (mut left, machines) = (run.topology.members(), run.topology.machines());
    run.pass(Duration::from_secs(1)).await?;
    while !left.is_empty() {
        let node = left.swap_remove(run.below(left.len() as u64) as usize);
        restart_server(run, topology, node).await?;
        if topology == Arrangement::Sentinel {
            restart_sentinel(run, machines[node], node).await?;
        }
    }
    Ok(())
}

/// Without sentinels, a cluster or a group it is the operator who hands the primary's role over.
async fn restart_server(run: &AnyRun, topology: Arrangement, node: Number) -> Result<(), String> {
    if topology == Arrangement::Replicated && run.shared.primary.get() == node {
        hand_over(run, node, (node + 1) % run.deployment.len()).await?;
    }
    let mut client = Client::connect(address(node), STEP_MAX).await.map_err(|e| e.to_string())?;
    // There is a reply only if the node does not stop.
    let _ = client.call(&["SHUTDOWN", "FAILOVER"]).await;
    let has_ended = || (!run.deployment.is_up(node)).then_some(()).ok_or(format!("node {node} still runs"));
    run.shared.wait(STEP_MAX, "after SHUTDOWN", has_ended).await?;
    pause_up_to(run, if topology == Arrangement::Single { 300 } else { 3000 }).await?;
    run.shared.restart(node, Kept::All);
    run.sim.count("restart by /readyz");
    wait_until_ready(run, address(node)).await
}

/// After an earlier handover the heir may still follow the primary through another replica, which FAILOVER refuses.
async fn hand_over(run: &AnyRun, primary: Number, heir: Number) -> Result<(), String> {
    let is_direct = || {
        let look = run.deployment.look(primary);
        let is_fed = look.is_some_and(|look| look.streaming.iter().any(|(replica, _)| *replica == heir));
        is_fed.then_some(()).ok_or(format!("node {heir} is no replica of node {primary}"))
    };
    run.shared.wait(STEP_MAX, "before FAILOVER", is_direct).await?;
    run.topology.hand_over(heir).await.map(drop).ok_or("FAILOVER has failed".into())
}

async fn restart_sentinel(run: &AnyRun, Machine { id, .. }: Machine, number: usize) -> Result<(), String> {
    run.sim.crash(id);
    let mut text = run.sim.read_file(id, sentinels::CONFIG_FILE.as_ref()).map_err(|e| e.to_string())?;
    text.extend(format!("\nhttp-port {HTTP_PORT}\nhttp-bind 0.0.0.0\n").bytes());
    run.sim.write_file(id, sentinels::CONFIG_FILE.as_ref(), &text).map_err(|e| e.to_string())?;
    run.sim.restart(id);
    wait_until_ready(run, sentinels::address(number)).await
}

async fn wait_until_ready(run: &AnyRun, server: SocketAddr) -> Result<(), String> {
    let deadline = run.now() + STEP_MAX;
    while get(server, "/readyz").await != Some(200) {
        if run.now() > deadline {
            return Err(AGREES.broken(format!("{server} is not ready {STEP_MAX:?} after its start")).into());
        }
        pause_up_to(run, 40).await?;
    }
    Ok(())
}

/// The clients have ended, so nothing can be lost.
async fn cut_primary_off(run: &AnyRun) -> Result<(), String> {
    run.recover().await?;
    run.shared.wait(STEP_MAX, "after the restarts", || run.topology.check_copies()).await?;
    let primary = run.machine(run.pick(&run.topology.primaries()));
    let machines = run.topology.machines().into_iter().map(|machine| machine.id);
    let others: Vec<_> =
        run.deployment.ids().into_iter().chain(machines).filter(|id| *id != primary).collect();
    run.sim.partition(&[primary], &others);
    run.pass(Duration::from_secs(4)).await?;
    run.sim.heal();
    run.pass(Duration::from_secs(1)).await
}

/// The state may change between a check and a request, but not there and back twice in a row.
async fn compare(run: AnyRun, node: Number) {
    while !run.shared.stop.get() {
        if disagreement(&run, node).await.is_some()
            && let Some(text) = disagreement(&run, node).await
        {
            return run
                .shared
                .onlooker
                .accuse(AGREES.broken(format!("node {node}: {text}")).servers([node]).into());
        }
        SimRuntime::sleep(Duration::from_millis(20 + run.below(300))).await;
    }
}

/// Asks both checks, sends a write that changes nothing, and asks them again.
async fn disagreement(run: &AnyRun, node: Number) -> Option<String> {
    let checks = async || Some([get(address(node), "/primary").await?, get(address(node), "/readyz").await?]);
    let (before, key) = (checks().await?, run.deployment.inspect(node, own_key)?);
    let reply = Client::connect(address(node), PATIENCE).await.ok()?.call(&["DEL", &key]).await.ok()?;
    let is_unsynced =
        run.deployment.inspect(node, |it| it.replication.is_replica() && !it.following.was_linked)?;
    let [is_primary, is_ready] = checks().await.filter(|after| *after == before)?.map(|status| status == 200);
    run.sim.count(if is_primary { "health check: accepts writes" } else { "health check: refuses writes" });
    match reply.as_error() {
        error if error.is_none() != is_primary => {
            Some(format!("/primary answers {}, and a write gets {reply:?}", before[0]))
        }
        Some(error) if is_ready && error.starts_with(b"LOADING") => Some("it is ready, and loading".into()),
        Some(_) if is_ready && is_unsynced && has_own_link(run, node) => {
            Some("it is ready before its resync".into())
        }
        _ => None,
    }
}

/// Whether it follows a primary by ordinary replication, and that runs.
fn has_own_link(run: &AnyRun, node: Number) -> bool {
    let primary = run.deployment.look(node).and_then(|look| look.upstream).map(|(primary, _)| primary);
    run.topology.groups().is_empty()
        && primary.is_some_and(|it| it < run.deployment.len() && run.deployment.is_up(it))
}

/// A key that does not exist. In a cluster it is in a slot of the node's shard.
fn own_key(engine: &Engine) -> String {
    let slots =
        engine.cluster.as_ref().map(|cluster| &cluster.my_head().slots).filter(|slots| !slots.is_empty());
    let is_own = |key: &String| slots.is_none_or(|slots| slots.contains(hash_slot(key.as_bytes())));
    (0..).map(|number| format!("absent:{number}")).find(is_own).unwrap_or_default()
}
