//! Strong clusters whose slots move all the time. No acknowledged write may be lost, and each key must behave like a
//! single copy. The invariants of [`crate::invariant::shards`] and of each group are checked all the time.
//!
//! | file | what it has |
//! |---|---|
//! | `clients` | cluster clients that prefer the slots that move |
//! | `faults` | the faults of groups in any shard, and shards that leave and join |
//! | `steps` | faults that are aimed at the steps of a move |
//! | `addresses` | new addresses, old machines that return, and lasting cuts |
//! | `repair` | a shard loses a majority of its disks |
//! | `resources` | a move and an index are short of disk, time or memory |
//! | `size` | a hundred shards |

mod addresses;
mod clients;
mod faults;
mod repair;
pub(super) mod resources;
pub(super) mod size;
mod steps;

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::{History, StringKey};
use seawall_data::keyspace::hash_slot;

use super::harness::{self, Judged};
use super::metered::{self, Seen};
use super::wild::lines_of_node;
use super::{Judgement, Scenario};
use crate::bugs::Bug;
use crate::cluster::TAGS;
use crate::faults::Persistence;
use crate::random::Random;
use crate::simulation::Simulation;
use crate::topology::StrongCluster;
use crate::workload::Recorder;
use crate::workload::wild::recount;

type Run = crate::run::Run<StrongCluster>;
/// Set to end the faults and the moves.
type Stop = Rc<Cell<bool>>;

pub(super) const FAULTS_LAST: Duration = Duration::from_secs(6);
/// Trimmed keys leave the index of labels in steps.
const TRIM_MAX: Duration = Duration::from_secs(5);
const ACKNOWLEDGED_MIN: usize = 5;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    Faults,
    Steps,
    Disks,
    Wild,
    Addresses,
}

/// The modes in which neither GROUP FORCE nor FLUSHALL takes values away.
pub(super) const WITHOUT_LOSS: [Mode; 3] = [Mode::Faults, Mode::Steps, Mode::Addresses];

macro_rules! scenarios {
    ($($constant:ident: $name:literal, $mode:ident, $about:literal;)*) => {$(
        pub(super) const $constant: Scenario = Scenario {
            name: $name,
            about: $about,
            run: |settings| harness::run($name, settings, |sim, bug| simulate(sim, bug, Mode::$mode), judge),
        };
    )*};
}

scenarios! {
    FAULTS: "strong-cluster", Faults,
        "Two or three groups as a cluster, under the faults of groups. Slots move, and shards leave and join. Nothing is \
        lost, and each key is linearizable.";
    STEPS: "strong-cluster-steps", Steps,
        "Source or target fails at a step of a move, also twice. A slot has one owner, and arrives with all its keys.";
    DISKS: "strong-cluster-disks", Disks,
        "Disks are lost and members replaced while slots move. At last a shard needs GROUP FORCE, and the cluster a \
        repair. The slots of the other shards lose nothing.";
    WILD: "strong-cluster-wild", Wild,
        "Every write command, flushes, eviction and search, while moves meet faults. A move changes no key.";
    ADDRESSES: "strong-cluster-addresses", Addresses,
        "Shards get new addresses, their old machines return, and links between shards stay cut. One copy serves, \
        handoffs end, and all members tell the truth.";
}

async fn simulate(sim: Simulation, bug: Option<Bug>, mode: Mode) -> (Result<(), String>, (Seen, History)) {
    let (run, recorder) = (start(&sim, bug, mode, ""), Recorder::new(&sim));
    let outcome = run
        .play(async |run| {
            clients::add_all(run, mode, &recorder);
            disturb(run, mode).await
        })
        .await;
    let acknowledged_min = if mode == Mode::Wild { 0 } else { ACKNOWLEDGED_MIN };
    run.topology
        .rules
        .borrow()
        .ended
        .iter()
        .for_each(|job| sim.count(&format!("job ended as {:?}", job.stage)));
    (outcome, (Seen::of(&run.shared, acknowledged_min), recorder.history()))
}

/// Each member gets `lines` beside those of the mode.
pub(super) fn start(sim: &Simulation, bug: Option<Bug>, mode: Mode, lines: &str) -> Run {
    let mut random = sim.random("strong cluster", 0);
    let (shards, members) =
        random.pick(&[(2, 3), (2, 3), (2, 3), (2, 3), (2, 3), (3, 3), (3, 3), (3, 3), (3, 3), (2, 5)]);
    let (timeout, has_log_members) =
        (Duration::from_millis(random.pick(&[500, 500, 500, 1000])), random.percent(30));
    // Without this line the seed gives the servers I/O threads, which make a run costly.
    let threads = if random.percent(75) { "io-threads 1\n" } else { "" };
    let config =
        |node| config(&mut random, has_log_members && node / shards == node % shards) + threads + lines;
    let sites = if mode == Mode::Addresses { 2 } else { 1 };
    let cluster = StrongCluster::start_at_sites(sim, bug, (sites, shards, members), timeout, config);
    cluster
        .shards()
        .for_each(|shard| cluster.group(shard).rules.borrow_mut().has_sound_disks = mode != Mode::Disks);
    Run::new(Rc::new(cluster), Persistence::Always)
}

fn config(random: &mut Random, keeps_only_log: bool) -> String {
    let (role, rewrites) =
        (if keeps_only_log { "log" } else { "data" }, random.pick(&["64mb", "64mb", "32kb"]));
    format!(
        "save ''\nlatency-tracking no\ngroup-role {role}\nauto-aof-rewrite-min-size {rewrites}\n{}",
        lines_of_node(random)
    )
}

pub(super) async fn disturb(run: &Run, mode: Mode) -> Result<(), String> {
    run.pass(Duration::from_millis(300)).await?;
    let stop = start_moves(run);
    faults::start(run, mode, &stop);
    let lasting = if matches!(mode, Mode::Disks | Mode::Addresses) { FAULTS_LAST / 2 } else { FAULTS_LAST };
    run.pass_with_writes(lasting, 0).await?;
    finish(run, &stop).await?;
    if mode == Mode::Disks {
        let stop = start_moves(run);
        repair::lose_majority(run).await?;
        finish(run, &stop).await?;
    } else if mode == Mode::Addresses {
        addresses::disturb(run).await?;
    }
    move_last(run).await?;
    run.shared.wait(TRIM_MAX, "after the last trim", || check_counts(run)).await
}

fn check_counts(run: &Run) -> Result<(), String> {
    let check = |node| Some(run.deployment.inspect(node, recount::check)??.servers([node]));
    (0..run.deployment.len()).find_map(check).map_or(Ok(()), |finding| Err(finding.into()))
}

/// In some runs two operators get in each other's way.
fn start_moves(run: &Run) -> Stop {
    let stop = Stop::default();
    for _ in 0..run.pick(&[1, 1, 2]) {
        let (cluster, stop, stream) = (run.topology.clone(), stop.clone(), run.below(u64::MAX));
        run.inject(async move { _ = cluster.keep_moving(stream, || stop.get()).await });
    }
    stop
}

async fn finish(run: &Run, stop: &Stop) -> Result<(), String> {
    stop.set(true);
    run.finish_faults(Duration::ZERO).await?;
    run.repair_a_part_first().await?;
    run.topology.settle().await
}

/// Whatever the faults have left behind must not keep a slot from moving.
async fn move_last(run: &Run) -> Result<(), String> {
    let (cluster, slot) = (&run.topology, hash_slot(run.pick(&TAGS).as_bytes()));
    let owner =
        cluster.shards().find(|shard| cluster.state(*shard, |it| it.owned.contains(slot)) == Some(true));
    let source = owner.ok_or(format!("slot {slot} has no owner"))?;
    cluster.give(source, (source + 1) % cluster.shards().len(), &[slot].into_iter().collect()).await
}

fn judge((seen, history): (Seen, History)) -> Judged {
    let judged = metered::judge(seen);
    let judgement = match judged.judgement {
        Judgement::Passed => harness::judge_order(&history, &StringKey, "key", 0),
        other => other,
    };
    Judged { judgement, history, ..judged }
}
