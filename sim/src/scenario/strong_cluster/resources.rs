//! Work that may exceed a resource, without any fault. The seed draws the data, the disks, the pace and the loads.

use std::rc::Rc;
use std::time::Duration;

use seawall_data::keyspace::hash_slot;
use seawall_engine::Engine;

use super::{Run, Stop};
use crate::bugs::Bug;
use crate::cluster::pass;
use crate::events::Rule;
use crate::faults::Persistence;
use crate::resources;
use crate::scenario::metered::{self, Seen};
use crate::scenario::{Scenario, harness};
use crate::session::{Outcome, Session, Way, Words, words};
use crate::simulation::Simulation;
use crate::topology::{Shard, StrongCluster, Topology};
use crate::workload::values;

pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: "strong-cluster-resources",
    about: "A move and an index are short of disk, time or memory. They may fail or pause, but all clients are served.",
    run: |settings| harness::run("strong-cluster-resources", settings, simulate, metered::judge),
};

const SERVED: Rule =
    Rule::new("move-spares-clients", "Without faults, no write is refused or waits long because of a move.");
const MOVES: Rule = Rule::new("move-succeeds", "Without faults, a move fails only for a disk that it names.");
const MEMORY: Rule = Rule::new("index-memory", "A backfill ends near maxmemory.");

const SOURCE: Shard = 0;
const TARGET: Shard = 1;
const TIMEOUT: Duration = Duration::from_millis(500);
const VALUE_BYTES: u64 = 32 << 10;
/// One slice of a backfill may add this.
const SPARE_MEMORY_BYTES: usize = 512 << 10;
const MOVE_MAX: Duration = Duration::from_secs(60);

/// The hash tag of a slot, and the number of its values.
type Slot = (String, u64);

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, Seen) {
    crate::probe::keep_limits();
    let cluster = StrongCluster::start(&sim, bug, (2, 3), TIMEOUT, |_| "save ''\nio-threads 1".into());
    let run = Run::new(Rc::new(cluster), Persistence::Always);
    (run.play(work).await, Seen::of(&run.shared, 0))
}

async fn work(run: &Run) -> Result<(), String> {
    let slot = |shard, number, counts: &[u64]| (tag(run, shard, number), run.pick(counts));
    let slots = [slot(SOURCE, 0, &[2, 2, 30, 240]), slot(SOURCE, 1, &[2, 30]), slot(TARGET, 0, &[2, 2, 60])];
    if run.below(2) == 0 {
        build_index(run, &slots[1].0).await?;
    }
    for (tag, count) in &slots {
        for number in 0..*count {
            write(run, tag, set(run, tag, number)).await?;
        }
    }
    size_disks(run, SOURCE, slots[0].1 + slots[1].1);
    size_disks(run, TARGET, slots[2].1);
    move_under_load(run, slots).await
}

/// A tag whose slot the shard owns.
fn tag(run: &Run, shard: Shard, number: usize) -> String {
    let is_owned =
        |tag: &String| run.topology.state(shard, |it| it.owned.contains(hash_slot(tag.as_bytes())));
    (0..99).map(|it| format!("t{it}")).filter(|it| is_owned(it) == Some(true)).nth(number).unwrap_or_default()
}

fn set(run: &Run, tag: &str, number: u64) -> Words {
    let value = values::incompressible(VALUE_BYTES as usize, run.below(u64::MAX));
    vec![b"SET".into(), format!("unnoted:{{{tag}}}{number}").into(), value]
}

async fn write(run: &Run, tag: &str, command: Words) -> Result<(), String> {
    let mut session = Session::new(Way::Cluster { nodes: run.deployment.len(), entry: 0 }, 3 * TIMEOUT);
    let problem = match session.request(tag.as_bytes(), &[command]).await {
        Outcome::Answered { replies, .. } => replies[0].as_error().map(|it| it.escape_ascii().to_string()),
        _ => Some("no answer".into()),
    };
    problem.map_or(Ok(()), |it| Err(SERVED.broken(format!("a write to the slot of {tag} gets {it}")).into()))
}

fn size_disks(run: &Run, shard: Shard, values: u64) {
    let bytes = run.pick(&[1, 1, 100]) * resources::disk_bytes(values * VALUE_BYTES);
    for node in run.topology.group(shard).members() {
        run.sim.change_disk(run.machine(node), |disk| disk.capacity_bytes = bytes);
    }
}

async fn build_index(run: &Run, tag: &str) -> Result<(), String> {
    for number in 0..150 {
        let text = Vec::from_iter((0..200).map(|_| format!("w{:x}", run.below(1 << 30)))).join(" ");
        write(run, tag, words(&["HSET", &format!("unnoted:text{{{tag}}}{number}"), "text", &text])).await?;
    }
    let used = |engine: &Engine| engine.used_memory() - engine.memory_not_evictable();
    let used = || run.deployment.inspect(run.topology.primary(SOURCE), used).unwrap_or_default();
    let limit = used() + run.pick(&[0, 100 << 10, 10 << 20]);
    run.topology.call(SOURCE, &["CONFIG", "SET", "maxmemory", &limit.to_string()]).await?;
    _ = run.topology.call(SOURCE, &["FT.CREATE", "texts", "SCHEMA", "text", "TEXT"]).await;
    run.pass(TIMEOUT).await?;
    if used() > limit + SPARE_MEMORY_BYTES {
        return Err(MEMORY
            .broken(format!("the data take {} bytes with a maxmemory of {limit}", used()))
            .into());
    }
    run.topology.call(SOURCE, &["CONFIG", "SET", "maxmemory", "0"]).await.map(drop)
}

/// The move may fail. The writers go on for a while after it.
async fn move_under_load(run: &Run, [(moved, count), (kept, _), (own, _)]: [Slot; 3]) -> Result<(), String> {
    let (cluster, stop) = (&run.topology, Stop::default());
    let rate = (count * VALUE_BYTES).checked_div(run.pick(&[0, 2, 8])).unwrap_or(0);
    cluster
        .call(SOURCE, &["CONFIG", "SET", "slot-migration-max-bytes-per-second", &rate.to_string()])
        .await?;
    resources::set_time_of_command("setbit", Duration::from_millis(run.pick(&[0, 10])));
    let flip_bit = |_: &Run, tag: &str, number: u64| {
        words(&["SETBIT", &format!("unnoted:{{{tag}}}bits"), "0", &(number % 2).to_string()])
    };
    keep_writing(run, &stop, moved.clone(), 5, flip_bit);
    keep_writing(run, &stop, kept, run.pick(&[15, 500]), |run, tag, _| set(run, tag, 0));
    keep_writing(run, &stop, own, 100, flip_bit);
    cluster.begin_move(SOURCE, TARGET, &[hash_slot(moved.as_bytes())].into_iter().collect()).await?;
    let is_idle = || (!cluster.has_job(SOURCE)).then_some(()).ok_or("the move has not ended".into());
    run.shared.wait(MOVE_MAX, "without faults", is_idle).await?;
    run.pass(2 * TIMEOUT).await?;
    super::finish(run, &stop).await?;
    check_outcome(run).await
}

async fn check_outcome(run: &Run) -> Result<(), String> {
    let jobs = run.topology.call(SOURCE, &["CLUSTER", "GETSLOTMIGRATIONS"]).await?;
    let fields = jobs.as_values().into_iter().flatten().filter_map(|job| job.as_values()).flatten();
    let texts = Vec::from_iter(fields.filter_map(|it| it.as_bytes()).map(String::from_utf8_lossy));
    match texts.iter().any(|it| it == "failed") && !texts.iter().any(|it| it.contains("disk")) {
        true => Err(MOVES.broken(format!("the move has failed: {}", texts.join(" "))).into()),
        false => Ok(()),
    }
}

fn keep_writing(
    run: &Run,
    stop: &Stop,
    tag: String,
    pause_ms: u64,
    command: impl Fn(&Run, &str, u64) -> Words + 'static,
) {
    let (own, stop) = (run.clone(), stop.clone());
    run.inject(async move {
        for number in (0..).take_while(|_| !stop.get()) {
            write(&own, &tag, command(&own, &tag, number))
                .await
                .unwrap_or_else(|why| own.shared.onlooker.accuse(why));
            pass(pause_ms).await;
        }
    });
}
