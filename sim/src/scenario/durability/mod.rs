//! One node with some form of persistence, clients whose writes can be recognised after a restart, and a disk
//! with faults. The node is killed, loses its power, or is told to stop. This may happen in the middle of a
//! save, a rewrite or a start.
//!
//! These promises are checked after each restart, based only on what the clients were told:
//!
//! - All writes that the mode promises to keep are there.
//! - The data are those of some moment before the end.
//! - Atomic batches are there as a whole or not at all.
//! - Expired keys do not come back.

mod modes;
mod wild;

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::History;
use seawall_checker::durability::{self, Log, Promise, Reading};
use seawall_config::Config;
use seawall_runtime::Runtime;

use super::harness::{self, ADDRESS, Judged, NODE_IP};
use super::{Judgement, Report, Scenario, Settings, witness};
use crate::NodeId;
use crate::bugs::Bug;
use crate::crashes::{Asked, CrashInjector, DiskFault, End};
use crate::environment::Status;
use crate::events::{Rule, Step};
use crate::invariant;
use crate::node_files;
use crate::probe::write_counts;
use crate::runtime::SimRuntime;
use crate::server::Process;
use crate::simulation::Simulation;
use crate::workload::durable::{self, Journal, Worker};
use crate::workload::keeper::{Keeper, Weakening};
use modes::Mode;

const STARTS: Rule =
    Rule::new("starts-again", "What a crash leaves on the disk always loads, and the node serves again.")
        .after(Step::Start);

macro_rules! scenarios {
    ($($(#[$doc:meta])* $name:ident, $mode:ident: $about:literal;)*) => {
        $($(#[$doc])* pub(super) const $name: Scenario = Scenario {
            name: modes::$mode.name,
            about: $about,
            run: |settings| run(&modes::$mode, settings, |sim, bug| simulate(sim, bug, &modes::$mode)),
        };)*
    };
}

scenarios! {
    /// Without persistence. No data are there after a crash.
    NONE, WITHOUT: "One node without persistence that is killed or loses power. It restarts empty.";
    /// With snapshots that a client requests.
    RDB, SNAPSHOTS:
        "One node with snapshots by SAVE and BGSAVE, with disk faults and crashes. It restarts with one \
        complete snapshot, and keeps TTLs.";
    /// With snapshots that the node saves by itself.
    SAVE_POINTS, SELF_SAVING:
        "One node with snapshots by save points, with disk faults and crashes. It restarts with one \
        complete snapshot, and keeps TTLs.";
    /// With the AOF and `appendfsync always`.
    ALWAYS, LOG_ALWAYS:
        "One node with appendfsync always and BGREWRITEAOF, with disk faults and crashes. No acknowledged \
        write is lost, and transactions are complete.";
    /// With the AOF and `appendfsync everysec`.
    EVERY_SECOND, LOG_EVERY_SECOND:
        "One node with appendfsync everysec, with disk faults and crashes. At most the last two seconds of \
        writes are lost. Time in which the disk blocked or failed does not count.";
    /// With the AOF and `appendfsync no`.
    UNSYNCED, LOG_UNSYNCED:
        "One node with appendfsync no, with disk faults and crashes. It restarts with an earlier state.";
    /// With the AOF and snapshots.
    BOTH, BOTH:
        "One node with appendfsync always, save points, SAVE, BGSAVE and BGREWRITEAOF, with disk faults \
        and crashes. No acknowledged write is lost.";
    /// With the AOF and `no-appendfsync-on-rewrite`.
    REWRITE_UNSYNCED, REWRITE_UNSYNCED:
        "One node with appendfsync always and no-appendfsync-on-rewrite, with disk faults and crashes. \
        Writes before the first rewrite since the start are kept.";
    /// With an AOF that is turned off and on.
    SWITCHED, SWITCHED:
        "One node with appendfsync always whose AOF is turned off and on, with disk faults and crashes. \
        Writes while it was on are kept.";
}

const CLIENTS: u8 = 5;
const LIVES: u32 = 4;
/// A run in which fewer atomic batches were answered proves nothing.
const ANSWERED_MIN: usize = 100;
/// Once no more faults occur, the node has to serve clients within this time.
const RETURN_MAX: Duration = Duration::from_secs(20);
/// Values are padded up to this number of bytes, so that a write covers several sectors.
const PADDING_MAX: u64 = 1500;
/// The limit of padding if power loss may leave holes in files. It is so small that no hole lies within a
/// value, since nothing would detect a hole behind the last checksum of the AOF.
const PADDING_MAX_WITH_HOLES: u64 = 300;

fn run<F>(mode: &Mode, settings: Settings, simulate: fn(Simulation, Option<Bug>) -> F) -> Report
where
    F: Future<Output = (Result<(), String>, Log)> + 'static,
{
    harness::run(mode.name, settings, simulate, judge)
}

fn judge(log: Log) -> Judged {
    let (judgement, summary) = match durability::check(&log) {
        Ok(statistics) if statistics.acknowledged < ANSWERED_MIN => {
            let why = format!("only {} batches were answered: nothing was tried", statistics.acknowledged);
            (Judgement::Inconclusive(why), statistics.to_string())
        }
        Ok(statistics) => (Judgement::Passed, statistics.to_string()),
        Err(broken) => (
            Judgement::Failed(witness::of_restart(&broken, &log).into()),
            format!("{} batches", log.batches().len()),
        ),
    };
    Judged { judgement, summary, history: History::new(), loss: None }
}

/// The state of a run.
struct Run {
    sim: Simulation,
    node: NodeId,
    process: Process,
    mode: &'static Mode,
    journal: Journal,
    /// Whether clients may send requests.
    gate: Rc<Cell<bool>>,
    stop: Rc<Cell<bool>>,
    asked: Rc<Asked>,
    weakening: Rc<Weakening>,
    /// Whether a power loss may leave zeros within a file.
    has_holes: bool,
    /// `aof-load-truncated`
    loads_truncated: bool,
    padding_max: u64,
    wild: wild::Known,
}

/// Runs the scenario. Returns `Err` if the node does not serve clients again.
async fn simulate(sim: Simulation, bug: Option<Bug>, mode: &'static Mode) -> (Result<(), String>, Log) {
    let mut random = sim.random("durability", 0);
    let choose = |among: &&'static [&'static str]| among[random.below(among.len() as u64) as usize];
    let variant: Vec<&str> = mode.variants.iter().map(choose).collect();
    variant.iter().for_each(|line| sim.count(&format!("with {}", line.replace('\n', ", "))));
    let (config, tails_in_order) = (config(mode, &variant), random.below(2) == 0);
    let process = Process::default();
    let process_there = process.clone();
    let node = sim.add_node("node", NODE_IP, move || {
        let (process, config) = (process_there.clone(), config.clone());
        async move { process.run(bug, config, |_| ()).await.unwrap_or_default() }
    });
    sim.change_disk(node, |disk| {
        disk.power_loss.names_in_order = random.below(2) == 0;
        disk.power_loss.tails_in_order = tails_in_order;
        disk.short_io = random.pick(&[0.0, 0.2]);
        disk.lies = crate::bugs::lies(bug);
    });
    let mut journal = Journal::new(&sim, node);
    let broken = invariant::watch_single(node, &process, journal.acks.insert(Rc::default()));
    let run = Rc::new(Run {
        wild: wild::Known::default(),
        journal,
        gate: Rc::new(Cell::new(true)),
        stop: Rc::default(),
        asked: Rc::default(),
        weakening: Rc::default(),
        has_holes: !tails_in_order,
        loads_truncated: !variant.contains(&"aof-load-truncated no"),
        padding_max: if tails_in_order { PADDING_MAX } else { PADDING_MAX_WITH_HOLES },
        sim,
        node,
        process,
        mode,
    });
    run.weakening.by_rewrites.set(mode.weakened_by_rewrites);
    run.add_clients();
    run.add_wild_client();
    run.add_feature_clients();
    let outcome = write_counts::during(run.lives()).await;
    run.stop.set(true);
    (broken.take().map_or(outcome, Err), run.journal.log())
}

fn config(mode: &Mode, variant: &[&str]) -> Config {
    let mut config = Config::default();
    // Small thresholds make large encodings occur.
    let thresholds = "list-max-listpack-size 3\nset-max-listpack-entries 3\n";
    let text = format!("{}\n{}\n{thresholds}", mode.config, variant.join("\n"));
    let loaded = config.load(mode.name, text.as_bytes(), &mut |_| Ok(Vec::new()));
    loaded.unwrap_or_else(|e| panic!("the configuration of {} is refused: {e:?}", mode.name));
    config
}

impl Run {
    async fn lives(&self) -> Result<(), String> {
        let mut crashes = CrashInjector {
            simulation: self.sim.clone(),
            node: self.node,
            process: self.process.clone(),
            address: ADDRESS,
            random: self.sim.random("wrecker", 0),
            faults: self.mode.faults,
            tellings: self.mode.tellings,
            journal: self.journal.clone(),
            asked: self.asked.clone(),
            fault: DiskFault::Nothing,
        };
        for _ in 0..LIVES {
            if self.mode.saves_itself {
                self.journal.saves_itself();
            }
            let end = crashes.end_life().await;
            self.gate.set(false);
            crashes.revive().await;
            let reading = self.read().await.map_err(|why| format!("after the end at {:?}: {why}", end.at))?;
            self.check_wild_keys(self.promise(end))?;
            self.journal.note_disk();
            self.journal.restart(end.at, self.promise(end), reading);
            self.weakening.end();
            self.gate.set(true);
        }
        Ok(())
    }

    /// The promise that holds for the data after this end of a life.
    fn promise(&self, end: End) -> Promise {
        match (self.weakening.since(), self.mode.promise) {
            (weak, _) if end.keeps_all && (weak.is_none() || self.mode.weakened_by_rewrites) => {
                Promise::Always
            }
            (Some(at), Promise::Always) => Promise::Before { at },
            (Some(_), _) => Promise::Unsynced,
            (None, promise) => promise,
        }
    }

    fn add_clients(&self) {
        for number in 0..CLIENTS {
            let (world, journal, padding_max) = (self.sim.clone(), self.journal.clone(), self.padding_max);
            let (gate, stop) = (self.gate.clone(), self.stop.clone());
            self.sim.add_node(&format!("client {number}"), [10, 0, 1, number + 1], move || {
                let random = world.random("client", number.into());
                let (journal, gate, stop) = (journal.clone(), gate.clone(), stop.clone());
                Worker { address: ADDRESS, journal, random, gate, stop, padding_max }.work()
            });
        }
        let (world, journal, commands) = (self.sim.clone(), self.journal.clone(), self.mode.keeping);
        let (gate, stop) = (self.gate.clone(), self.stop.clone());
        let (asked, weakening) = (self.asked.clone(), self.weakening.clone());
        self.sim.add_node("keeper", [10, 0, 2, 1], move || {
            let keeper = Keeper {
                address: ADDRESS,
                journal: journal.clone(),
                random: world.random("keeper", 0),
                gate: gate.clone(),
                stop: stop.clone(),
                commands,
                asking: asked.clone(),
                promise: weakening.clone(),
            };
            keeper.work()
        });
    }

    /// Reads all data as soon as the node serves clients.
    async fn read(&self) -> Result<Reading, String> {
        let deadline = SimRuntime::now() + RETURN_MAX;
        let mut may_mend = true;
        let explains = |end: Vec<u8>| !self.loads_truncated || self.has_holes && end.contains(&0);
        loop {
            let trouble = match durable::read_all(ADDRESS, &self.journal).await {
                Ok(reading) => return Ok(reading),
                Err(trouble) => trouble,
            };
            if self.sim.status(self.node) == Status::Ended {
                if !std::mem::take(&mut may_mend)
                    || !node_files::cut_log(&self.sim, self.node).is_some_and(explains)
                {
                    let why = self.sim.error_of(self.node).unwrap_or("has stopped in order".into());
                    let text = format!("the node has ended, and no fault explains that. It {why}");
                    return Err(STARTS.broken(text).into());
                }
                self.sim.count("log mended by the operator");
                self.sim.restart(self.node);
            }
            if SimRuntime::now() > deadline {
                let text = format!("the node does not serve within {RETURN_MAX:?}: {trouble}");
                return Err(STARTS.broken(text).into());
            }
            SimRuntime::sleep(Duration::from_millis(50)).await;
        }
    }
}
