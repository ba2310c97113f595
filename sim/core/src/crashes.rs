//! A fault injector for tests of durability. It ends the lives of one node, and injects one disk fault into
//! each life.
//!
//! A life ends by a crash, a power loss or an orderly stop. This happens at a random time, or at a chosen
//! operation on the disk. The node may be struck again while it restarts.
//!
//! [`crate::nemesis`] disturbs a node that has to survive. The [`CrashInjector`] tests which data are left
//! afterwards. It counts which faults took effect, and at which operation on which kind of file.

use std::cell::Cell;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use crate::client::Client;
use crate::coverage::Counter;
use crate::disk::{Effect, Operation, Strike, Trap, When};
use crate::environment::{NodeId, Status};
use crate::faults::strike::trap_in_save;
use crate::node_files;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::server::Process;
use crate::simulation::Simulation;
use crate::workload::durable::Journal;
use crate::workload::keeper::Wake;

/// What happens to the disk during a life, before its end.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DiskFault {
    /// No fault. The life ends at a random time.
    Nothing,
    /// No fault. The life ends at one disk operation, counted from a random moment or from the next request
    /// for a save.
    Step,
    /// The disk is nearly full for some time.
    Full,
    /// Writes fail.
    WriteErrors,
    /// Syncs fail. The data that they should have made durable are given up.
    SyncErrors,
    /// Reads fail while the node restarts.
    ReadErrors,
    /// Syncs are slow, and writes block the process.
    Slow,
    /// Syncs take longer than the promises allow a lost write to be old.
    Stuck,
    /// A bit of a file flips while the node is down.
    Rot,
}

impl DiskFault {
    /// All faults. [`DiskFault::Step`] is twice as likely as the others.
    pub const ALL: &[DiskFault] = &[
        DiskFault::Nothing,
        DiskFault::Step,
        DiskFault::Step,
        DiskFault::Full,
        DiskFault::WriteErrors,
        DiskFault::SyncErrors,
        DiskFault::ReadErrors,
        DiskFault::Slow,
        DiskFault::Stuck,
        DiskFault::Rot,
    ];

    /// Its name in the report's counters.
    fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    /// Whether it can keep the node from writing its data, so that an orderly stop guarantees nothing.
    fn is_error(self) -> bool {
        matches!(self, DiskFault::Full | DiskFault::WriteErrors | DiskFault::SyncErrors)
    }
}

/// How a life ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct End {
    /// When it ended, by true time. Never earlier than it really did.
    pub at: Duration,
    /// The node stopped in order, in a way that keeps all data, and no fault interfered.
    pub keeps_all: bool,
}

/// A way to tell a node to stop.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Telling {
    /// The command. If it is empty, the node gets SIGTERM.
    pub words: &'static [&'static str],
    /// Whether all data are kept in that case.
    pub keeps_all: bool,
}

/// A trap skips fewer operations than 2 to the power of a number below this. A save takes about six
/// operations, a rewrite more.
const STEPS_BITS: u64 = 7;
/// The limit of [`STEPS_BITS`] for a trap on one kind of file.
const STEPS_BITS_ON_PATH: u64 = 3;
/// The limit of [`STEPS_BITS`] for a trap while the node restarts.
const STEPS_BITS_AT_START: u64 = 4;
/// The paths that a trap may match. An empty one matches all files.
const PATHS: [&str; 9] = ["", "", "", "manifest", "temp-", "base", "incr", "appendonlydir", ".rdb"];
/// The longest time that a node may take for an orderly stop.
const ENDING_MAX: Duration = Duration::from_secs(8);

/// Ends the lives of one node, with a disk fault in each. See [`DiskFault`].
#[derive(Debug)]
pub struct CrashInjector {
    /// The simulated world.
    pub simulation: Simulation,
    /// The node that it strikes.
    pub node: NodeId,
    /// The node's process.
    pub process: Process,
    /// The address on which the node listens.
    pub address: SocketAddr,
    /// Its own random numbers.
    pub random: Random,
    /// The faults that it may inject.
    pub faults: &'static [DiskFault],
    /// The ways in which the node may be told to stop.
    pub tellings: &'static [Telling],
    /// The journal that records the save at an orderly stop.
    pub journal: Journal,
    /// Set when a save or rewrite was requested.
    pub asked: Rc<Asked>,
    /// The fault of the current life.
    pub fault: DiskFault,
}

/// Whether a save or rewrite was requested since the flag was last cleared.
#[derive(Debug, Default)]
pub struct Asked(Cell<bool>);

impl Wake for Asked {
    fn wake(&self) {
        self.0.set(true);
    }
}

/// The counters at some moment, to tell later what has changed.
#[derive(Clone, Copy)]
struct Marks {
    strikes: usize,
    full: u64,
    syncs: u64,
}

impl CrashInjector {
    /// Lets the node live for some time with a fault, and then ends its life.
    pub async fn end_life(&mut self) -> End {
        self.fault = self.faults[self.random.below(self.faults.len() as u64) as usize];
        if self.fault != DiskFault::Nothing
            && !crate::variation::takes_place(|| format!("disk {}", self.fault.name()))
        {
            self.fault = DiskFault::Nothing;
        }
        let before = self.marks();
        self.sleep(300, 3000).await;
        self.inflict().await;
        self.sleep(1, 1500).await;
        let is_over = self.random.below(2) == 0;
        if is_over {
            self.recover();
        }
        let end = self.await_end(before, is_over).await;
        self.count_effect(before);
        self.recover();
        end
    }

    fn marks(&self) -> Marks {
        Marks {
            strikes: self.simulation.strikes(self.node).len(),
            full: self.simulation.counted(Counter::DiskFull),
            syncs: self.simulation.counted(Counter::FileSyncs),
        }
    }

    /// Counts whether the fault took effect.
    fn count_effect(&self, before: Marks) {
        let now = self.marks();
        let took = match self.fault {
            DiskFault::Nothing => true,
            DiskFault::Step | DiskFault::WriteErrors | DiskFault::SyncErrors => now.strikes > before.strikes,
            DiskFault::Full => now.full > before.full,
            DiskFault::Slow | DiskFault::Stuck => now.syncs > before.syncs,
            // These faults are injected while the node is down, or when it restarts.
            DiskFault::ReadErrors | DiskFault::Rot => return,
        };
        self.count_fault(if took { "took effect" } else { "came to nothing" });
        self.count_strikes(before.strikes, "");
    }

    fn count_fault(&self, what: &str) {
        self.simulation.count(&format!("fault {}: {what}", self.fault.name()));
    }

    /// Counts at which operations the node was struck.
    fn count_strikes(&self, since: usize, during: &str) {
        for strike in &self.simulation.strikes(self.node)[since..] {
            let what = match strike.effect {
                Effect::Fail | Effect::Full => "error",
                Effect::Crash(_) | Effect::PowerLoss(_) => "end",
            };
            let operation = format!("{:?}", strike.operation).to_lowercase();
            self.simulation
                .count(&format!("{during}{what} at {operation} of {}", node_files::kind(&strike.path)));
        }
    }

    /// Waits a moment for an end by a trap. If there is none, stops or kills the node.
    async fn await_end(&mut self, before: Marks, is_over: bool) -> End {
        for _ in 0..1000 {
            if !self.is_up() {
                break;
            }
            SimRuntime::sleep(Duration::from_millis(1)).await;
        }
        if self.is_up() && !self.tellings.is_empty() && self.random.below(3) == 0 {
            let is_sure = !self.fault.is_error() && (is_over || self.fault != DiskFault::Step);
            let keeps_all = self.shut_down(is_sure).await;
            if !self.is_up() {
                self.simulation.count(if is_sure { "shut down" } else { "shut down beside a fault" });
                let at = self.struck_at(before).unwrap_or_else(|| self.simulation.true_time());
                return End { at, keeps_all };
            }
            self.simulation.count("did not shut down");
        }
        if self.is_up() {
            let at = self.simulation.true_time();
            self.kill();
            return End { at, keeps_all: false };
        }
        let at = self.struck_at(before).unwrap_or_else(|| {
            // It ended by itself, perhaps some time ago. The current time is safe, since nothing happened
            // after it.
            self.simulation.count("ended by itself");
            self.simulation.true_time()
        });
        End { at, keeps_all: false }
    }

    /// When a trap ended this life, if one did.
    fn struck_at(&self, before: Marks) -> Option<Duration> {
        let is_end = |strike: &&Strike| matches!(strike.effect, Effect::Crash(_) | Effect::PowerLoss(_));
        self.simulation.strikes(self.node)[before.strikes..].iter().find(is_end).map(|strike| strike.at)
    }

    /// Tells the node to stop, and waits until it has. A power loss may follow at once. Returns whether all
    /// data must have been kept.
    async fn shut_down(&mut self, is_sure: bool) -> bool {
        let Telling { words, keeps_all } =
            self.tellings[self.random.below(self.tellings.len() as u64) as usize];
        // The node may save a snapshot when it stops.
        let save = keeps_all.then(|| self.journal.save());
        if words.is_empty() {
            drop(self.simulation.run_on(self.node, self.process.terminate()));
        } else if let Ok(mut client) = Client::connect(self.address, ENDING_MAX).await {
            // There is a reply only if the node does not stop.
            let _ = client.call(words).await;
        }
        for _ in 0..ENDING_MAX.as_millis() {
            if !self.is_up() {
                break;
            }
            SimRuntime::sleep(Duration::from_millis(1)).await;
        }
        let is_done = !self.is_up() && is_sure;
        save.filter(|_| is_done).into_iter().for_each(|save| self.journal.saved(save));
        if !self.is_up() && self.random.below(2) == 0 {
            self.simulation.power_loss(self.node);
        }
        keeps_all && is_done
    }

    /// Starts the fault of this life. If the fault ends by itself, waits for that.
    async fn inflict(&mut self) {
        let times = 1 + self.random.below(4);
        let (path, skip) = self.place();
        let (simulation, node) = (self.simulation.clone(), self.node);
        let fail = |operations| {
            simulation.set_trap(node, Trap { path, skip, times, ..Trap::on(operations, Effect::Fail) });
        };
        if matches!(self.fault, DiskFault::Step | DiskFault::WriteErrors | DiskFault::SyncErrors) && times > 2
        {
            let harm = (!self.fault.is_error()).then_some(self.random.pick(&[Harm::Kill, Harm::PowerLoss]));
            (0..times).for_each(|_| simulation.set_trap(node, trap_in_save(&mut self.random, harm)));
            return self.sleep(500, 3000).await;
        }
        match self.fault {
            DiskFault::Nothing | DiskFault::ReadErrors | DiskFault::Rot => {}
            DiskFault::Step => self.set_end().await,
            DiskFault::Full => self.fill(),
            DiskFault::WriteErrors => fail(Operation::WRITES),
            DiskFault::SyncErrors => fail(&[Operation::Sync, Operation::DirectorySync]),
            DiskFault::Slow => simulation.change_disk(node, |disk| {
                disk.sync_latency = Duration::from_millis(50)..Duration::from_millis(900);
                disk.write_latency = Duration::ZERO..Duration::from_millis(30);
            }),
            DiskFault::Stuck => simulation.change_disk(node, |disk| {
                disk.sync_latency = Duration::from_secs(1)..Duration::from_secs(6);
            }),
        }
    }

    fn fill(&mut self) {
        let room = self.simulation.used_bytes(self.node) + self.random.below(4000);
        self.simulation.change_disk(self.node, |disk| disk.capacity_bytes = room);
    }

    /// Makes the life end at one of the next disk operations. In half of the cases these count from the next
    /// request for a save.
    async fn set_end(&mut self) {
        self.asked.0.set(false);
        if self.random.below(2) == 0 {
            for _ in 0..3000 {
                if self.asked.0.get() {
                    break;
                }
                SimRuntime::sleep(Duration::from_millis(1)).await;
            }
        }
        let (path, skip) = self.place();
        self.set_end_at(Operation::CHANGES, path, skip);
    }

    /// Chooses the path that a trap matches, and how many operations it skips.
    fn place(&mut self) -> (String, u64) {
        let path = PATHS[self.random.below(PATHS.len() as u64) as usize];
        let skip = self.some(if path.is_empty() { STEPS_BITS } else { STEPS_BITS_ON_PATH });
        (path.into(), skip)
    }

    fn set_end_at(&mut self, operations: &'static [Operation], path: String, skip: u64) {
        let when = [When::Before, When::Midway, When::After][self.random.below(3) as usize];
        let effect = if self.random.below(2) == 0 { Effect::Crash(when) } else { Effect::PowerLoss(when) };
        self.simulation.set_trap(self.node, Trap { path, skip, ..Trap::on(operations, effect) });
    }

    /// Starts the node again. It may be struck a few times while it starts. After that, nothing disturbs it.
    pub async fn revive(&mut self) {
        while self.random.below(3) == 0 {
            self.strike_at_start().await;
        }
        let before = self.marks().strikes;
        match self.fault {
            DiskFault::Rot => self.revive_rotten().await,
            DiskFault::ReadErrors => {
                let skip = self.some(STEPS_BITS_AT_START);
                self.simulation
                    .set_trap(self.node, Trap { skip, ..Trap::on(&[Operation::Read], Effect::Fail) });
                self.simulation.restart(self.node);
                self.sleep(100, 500).await;
                let took = self.marks().strikes > before;
                self.count_fault(if took { "took effect" } else { "came to nothing" });
                self.count_strikes(before, "start: ");
            }
            DiskFault::Full if self.random.below(2) == 0 => {
                self.fill();
                self.simulation.restart(self.node);
                self.sleep(100, 2000).await;
            }
            _ => self.simulation.restart(self.node),
        }
        self.recover();
        if !self.is_up() {
            self.simulation.count("refused to start");
            self.simulation.restart(self.node);
        }
    }

    async fn strike_at_start(&mut self) {
        let before = self.marks().strikes;
        let skip = self.some(STEPS_BITS_AT_START);
        let operations: &[Operation] =
            if self.random.below(2) == 0 { &[Operation::Read] } else { Operation::CHANGES };
        self.set_end_at(operations, String::new(), skip);
        self.simulation.restart(self.node);
        self.sleep(1, 300).await;
        self.simulation.clear_traps(self.node);
        self.count_strikes(before, "start: ");
        self.simulation.count(match self.marks().strikes - before {
            0 => "killed soon after the start",
            _ => "struck at the start",
        });
        self.kill();
        self.sleep(1, 300).await;
    }

    /// Flips a bit of a file and restarts the node. The node has to refuse the file, or the damage must not
    /// matter. If the file is refused, the operator restores it from a copy.
    async fn revive_rotten(&mut self) {
        let files = node_files::files(&self.simulation, self.node);
        let guarded = |path: PathBuf| {
            let content = self.simulation.read_file(self.node, &path).ok()?;
            let positions = node_files::guarded(&path, &content);
            (!positions.is_empty()).then_some((path, content, positions))
        };
        let mut files: Vec<_> = files.into_iter().filter_map(guarded).collect();
        if files.is_empty() {
            self.count_fault("came to nothing");
            return self.simulation.restart(self.node);
        }
        let (path, content, positions) = files.swap_remove(self.random.below(files.len() as u64) as usize);
        let position = positions[self.random.below(positions.len() as u64) as usize];
        // This cannot fail, since the file exists.
        let _ = self.simulation.rot_at(self.node, &path, position);
        self.simulation.restart(self.node);
        self.sleep(1000, 2000).await;
        let what = node_files::kind(&path.to_string_lossy());
        if self.is_up() {
            self.count_fault(&format!("{what} did not matter"));
            return;
        }
        self.count_fault("took effect");
        self.count_fault(&format!("{what} was refused"));
        // This cannot fail, since the disk has no faults now.
        let _ = self.simulation.write_file(self.node, &path, &content);
    }

    /// Ends all faults of the disk.
    fn recover(&self) {
        self.simulation.clear_traps(self.node);
        self.simulation.change_disk(self.node, |disk| {
            *disk = crate::DiskSettings {
                lies: disk.lies.clone(),
                power_loss: disk.power_loss,
                short_io: disk.short_io,
                ..crate::DiskSettings::default()
            };
        });
    }

    fn kill(&mut self) {
        if self.random.below(2) == 0 {
            self.simulation.crash(self.node);
        } else {
            self.simulation.power_loss(self.node);
        }
    }

    fn is_up(&self) -> bool {
        matches!(self.simulation.status(self.node), Status::Running | Status::Paused)
    }

    /// A random number that is more often small than large.
    fn some(&mut self, bits: u64) -> u64 {
        let limit = 1 << self.random.below(bits);
        self.random.below(limit)
    }

    async fn sleep(&mut self, least_ms: u64, most_ms: u64) {
        let millis = least_ms + self.random.below(most_ms - least_ms);
        SimRuntime::sleep(Duration::from_millis(millis)).await;
    }
}
