//! Incidents that make the preconditions of the sentinels' limits true (`invariant/limits/`). Random faults seldom do:
//! most limits demand something only if a single fault strikes a deployment that has been calm.
//!
//! Only the stall has a rule of its own. Node 0 is the primary, and has three replicas.

use std::rc::Rc;
use std::time::Duration;

use seawall_checker::loss::Kept;
use seawall_scenario::Harm;

use super::circumstance::Circumstance;
use super::{ANSWERED_MIN, SentinelRun, THINK_MAX, servers};
use crate::bugs::Bug;
use crate::client::Client;
use crate::deployment::{Deployment, Number, address};
use crate::environment::NodeId;
use crate::events::Rule;
use crate::faults::apply;
use crate::run::Run;
use crate::scenario::metered::{Seen, judge};
use crate::scenario::{Scenario, harness};
use crate::sentinels::{Options, Sentinels};
use crate::simulation::Simulation;
use crate::topology::Sentinel;
use crate::workload::replicated::lay_ballast;

pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: "sentinel-limits",
    about: "One fault in a calm deployment, chosen so that a rule of the sentinels has to hold: the fence, \
        the quorum, the majority, priorities, patience, parallel-syncs, and the return of the old primary.",
    run: |settings| harness::run("sentinel-limits", settings, simulate, judge),
};

const ASKS: Rule = Rule::new(
    "stall",
    "A primary that was replaced while it stood still acknowledges no write of that time.",
);

const SERVERS: usize = 4;
/// After this time the sentinels know the present parameters of all servers.
const CALM: Duration = Duration::from_secs(6);

#[derive(Clone, Copy, Debug)]
enum Incident {
    /// The primary is cut off with a minority of the sentinels, and with all clients.
    Minority,
    /// All replicas and most sentinels are killed.
    ProcessesDie,
    /// Fewer sentinels than the quorum lose the primary.
    BelowQuorum,
    /// The primary dies when a majority of the sentinels is gone.
    BelowMajority,
    /// The primary stops for less than `down-after-milliseconds`.
    ShortPause,
    /// The primary stops until it is replaced.
    Stall,
    /// The replicas have different priorities. The primary dies, and returns after the failover.
    Priorities,
    /// The primary and all replicas die, and one replica restarts.
    OneRestarts,
    /// The primary restarts at once without its data, while the sentinels are down.
    Emptied,
}

const ALL: [Incident; 11] = [
    Incident::Minority,
    Incident::Minority,
    Incident::ProcessesDie,
    Incident::BelowQuorum,
    Incident::BelowMajority,
    Incident::ShortPause,
    Incident::Stall,
    Incident::Priorities,
    Incident::Priorities,
    Incident::OneRestarts,
    Incident::Emptied,
];

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, Seen) {
    let incident = sim.random("incident", 0).pick(&ALL);
    sim.count(&format!("incident {incident:?}"));
    let (run, options) = start(&sim, bug, incident);
    run.add_clients();
    let outcome = match lay_ballast(&run.shared).await {
        Ok(()) => run.play(async |_| incident.happen(&run, &options).await).await,
        Err(e) => Err(format!("the first writes fail: {e}")),
    };
    (outcome, Seen::of(&run.shared, ANSWERED_MIN / 5))
}

fn start(sim: &Simulation, bug: Option<Bug>, incident: Incident) -> (SentinelRun, Options) {
    let mut random = sim.random("sentinel", 0);
    let (mut nodes, persistence) = servers(Circumstance::None, &mut random);
    nodes.resize(SERVERS, nodes[1].clone());
    if matches!(incident, Incident::Priorities) {
        let priorities =
            [100, random.pick(&[0, 100]), random.pick(&[0, 10, 100]), random.pick(&[10, 50, 200])];
        nodes
            .iter_mut()
            .zip(priorities)
            .for_each(|((lines, _), it)| *lines += &format!("\nreplica-priority {it}"));
    }
    let count = random.pick(&[3, 3, 4, 5]);
    let options = Options {
        quorum: if matches!(incident, Incident::BelowMajority) {
            1
        } else {
            2 + random.below(count as u64 - 1) as usize
        },
        down_after_ms: 2000 + random.below(4000),
        failover_timeout_ms: 10_000 + random.below(5000),
        parallel_syncs: 1,
        has_names: false,
    };
    let deployment = Deployment::start_with_files(sim, bug, &nodes);
    let sentinels = Sentinels::start(sim, bug, count, &options);
    for id in deployment.ids().into_iter().chain(sentinels.ids()) {
        sim.change_disk(id, |disk| disk.lies = crate::bugs::lies(bug));
    }
    let topology = Sentinel::new(&deployment, sentinels, Duration::from_millis(options.down_after_ms));
    let mut run = Run::new(Rc::new(topology), persistence);
    run.shared.think_max = THINK_MAX;
    (SentinelRun(run), options)
}

impl Incident {
    async fn happen(self, run: &SentinelRun, options: &Options) -> Result<(), String> {
        run.pass(CALM + Duration::from_millis(run.below(1000))).await?;
        let (down_after, sentinels) =
            (Duration::from_millis(options.down_after_ms), run.topology.sentinels.ids());
        let (minority, majority) = sentinels.split_at((sentinels.len() - 1) / 2);
        match self {
            Incident::Minority => cut_off(run, minority, majority, down_after).await,
            Incident::ProcessesDie => kill(run, &[1, 2, 3], majority, down_after * 2 + CALM).await,
            Incident::BelowQuorum => {
                run.sim.partition(&[run.machine(0)], &sentinels[..options.quorum - 1]);
                run.pass(down_after + CALM / 2).await
            }
            Incident::BelowMajority => {
                kill(run, &[0], &sentinels[sentinels.len() / 2..], down_after + CALM).await
            }
            Incident::ShortPause => {
                apply::pause(&run.sim, &[run.machine(0)], down_after * (6 + run.below(8) as u32) / 10).await;
                run.pass(CALM / 2).await
            }
            Incident::Stall => stall(run).await,
            Incident::Priorities => replace(run).await,
            Incident::OneRestarts => restart_one(run, down_after).await,
            Incident::Emptied => empty(run, &sentinels).await,
        }?;
        run.revive_sentinels();
        Ok(())
    }
}

/// A client that stays with the primary shows whether writes wait there.
async fn cut_off(
    run: &SentinelRun,
    near: &[NodeId],
    far: &[NodeId],
    down_after: Duration,
) -> Result<(), String> {
    let near = [near, &[run.machine(0)]].concat();
    let far = [far, &run.deployment.ids()[1..]].concat();
    run.sim.partition(&near, &far);
    let until = run.now() + down_after + CALM + Duration::from_millis(run.below(3000));
    while run.now() < until {
        append_at(run, 0).await;
        run.pass(Duration::from_millis(200)).await?;
    }
    Ok(())
}

/// Sends a recorded write to this server.
async fn append_at(run: &SentinelRun, node: Number) {
    let Ok(mut client) = Client::connect(address(node), Duration::from_millis(500)).await else { return };
    let (shared, value) = (&run.shared, run.shared.new_value());
    let effect = seawall_checker::durability::Effect::Append {
        key: b"list:0".to_vec(),
        element: value.clone().into(),
    };
    let write =
        shared.ledger.borrow_mut().begin(shared.new_connection(), node as u32, vec![effect], run.now());
    if client.call(&["RPUSH", "list:0", &value]).await.is_ok_and(|reply| reply.as_error().is_none()) {
        shared.ledger.borrow_mut().acknowledge(write, &[], run.now());
    }
}

async fn kill(
    run: &SentinelRun,
    servers: &[Number],
    sentinels: &[NodeId],
    lasting: Duration,
) -> Result<(), String> {
    servers
        .iter()
        .map(|node| run.machine(*node))
        .chain(sentinels.iter().copied())
        .for_each(|id| run.sim.crash(id));
    run.pass(lasting).await
}

async fn replace(run: &SentinelRun) -> Result<(), String> {
    let old = run.kill_primary();
    run.replaced(old).await?;
    run.pass(CALM).await?;
    run.revive(old);
    run.pass(CALM).await
}

/// The rule covers the replicas that have followed the primary at its last tick.
async fn stall(run: &SentinelRun) -> Result<(), String> {
    let are_linked = || run.deployment.look(0).is_some_and(|it| it.streaming.len() == SERVERS - 1);
    let (mut client, were_linked) =
        (Client::connect(address(0), CALM).await.map_err(|e| e.to_string())?, are_linked());
    run.pass(Duration::from_millis(200)).await?;
    let is_covered = were_linked && are_linked();
    run.sim.pause(run.machine(0));
    run.replaced(0).await?;
    let resume = async {
        _ = run.pass(Duration::from_millis(1 + run.below(2000))).await;
        run.sim.resume(run.machine(0));
    };
    match tokio::join!(client.call(&["SET", "unnoted:stalled", "1"]), resume).0 {
        Ok(reply) if reply.is_ok() && is_covered => Err(ASKS
            .broken("node 0 acknowledges a write that was sent after its replacement".to_owned())
            .into()),
        _ => Ok(()),
    }
}

async fn restart_one(run: &SentinelRun, down_after: Duration) -> Result<(), String> {
    kill(run, &[2, 3], &[], Duration::from_secs(2)).await?;
    kill(run, &[0, 1], &[], Duration::from_millis(run.below(1000))).await?;
    run.revive(1);
    run.pass(down_after + CALM * 3).await
}

async fn empty(run: &SentinelRun, sentinels: &[NodeId]) -> Result<(), String> {
    sentinels.iter().for_each(|id| run.sim.crash(*id));
    apply::end_process(&run.sim, run.machine(0), Harm::Wipe);
    run.shared.restart(0, Kept::Nothing);
    run.pass(Duration::from_secs(run.pick(&[5, 20, 55]))).await
}
