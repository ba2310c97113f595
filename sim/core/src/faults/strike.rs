//! One fault from its beginning to its end. An injector chooses the kind, the machines and the duration. The
//! [`Striker`] draws how bad the fault is, applies it, waits, and undoes it.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::{BadLink, Harm};

use super::apply::{self, LinkFault, SlowDisk};
use crate::disk::{Effect, Held, Hold, Operation, Trap, When};
use crate::environment::{NodeId, Status};
use crate::events::{FaultKind, faults};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;
use crate::world::World;

/// By these factors a slow processor is slower. With the last one, a request takes milliseconds.
const SLOWDOWNS: [u64; 3] = [30, 200, 1000];
/// The largest drift of a clock, in parts per billion.
const DRIFT_MAX_PPB: i64 = 10_000_000;

/// What the world can do to machines.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub enum Kind {
    /// Links to the peers are slow, lossy, thin or (`None`) cut, in one direction or both.
    Links(Option<Harm>),
    /// Nothing passes between the victims and the peers.
    Partition,
    /// That partition begins and ends several times.
    Flapping,
    /// The connections to the peers are reset.
    Reset,
    /// One direction of one connection to a peer delivers nothing new. The other connections work.
    DelayedConnection,
    /// Like that, but it ends when a server is elected, promoted or resynced.
    HeldConnection,
    /// One write, sync or job of another thread ends only with the fault.
    HeldOperation,
    /// One operation on any file fails.
    FailedOperation,
    /// Earlier requests of other servers arrive again.
    Repeat,
    /// The name server is slow, or fails.
    Names,
    /// The names of the victims vanish for a moment, and caches keep that answer.
    CachedNames,
    /// Reads and writes on all sockets transfer fewer bytes than they could.
    ShortIo,
    Pause,
    /// The processes end by a kill or a power loss, and are started again.
    End(Harm),
    /// The power fails at some step of the next save of the file with this name.
    TornSave(&'static str),
    /// One step of the next save or rewrite fails, or (`Some`) the process ends there.
    Step(Option<Harm>),
    /// The wall clocks jump.
    Jump,
    /// The clocks run fast or slow from now on.
    Drift,
    /// The disks are slow or full, or their syncs fail.
    Disk(Harm),
    SlowCpu,
}

impl Kind {
    pub fn name(self) -> &'static str {
        match self {
            Kind::Links(None) => "cut",
            Kind::Links(Some(Harm::Slow)) => "slow link",
            Kind::Links(Some(Harm::Lossy)) => "lossy link",
            Kind::Links(Some(_)) => "thin link",
            Kind::Partition => "partition",
            Kind::Flapping => "flapping link",
            Kind::Reset => "reset",
            Kind::DelayedConnection => "delayed connection",
            Kind::HeldConnection => "held connection",
            Kind::HeldOperation => "held operation",
            Kind::FailedOperation => "failed operation",
            Kind::Repeat => "repeated requests",
            Kind::Names => "bad name server",
            Kind::CachedNames => "cached lack of a name",
            Kind::ShortIo => "short I/O",
            Kind::Pause => "pause",
            Kind::End(Harm::PowerLoss) => "power loss",
            Kind::End(_) => "crash",
            Kind::TornSave(_) => "torn save",
            Kind::Step(None) => "disk error",
            Kind::Step(Some(_)) => "end within a save",
            Kind::Jump => "clock jump",
            Kind::Drift => "clock drift",
            Kind::Disk(Harm::FullDisk) => "full disk",
            Kind::Disk(Harm::SyncErrors) => "sync errors",
            Kind::Disk(_) => "slow disk",
            Kind::SlowCpu => "slow CPU",
        }
    }
}

/// The machines that a fault affects.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Target {
    pub victims: Vec<NodeId>,
    /// The other ends of the links that it breaks.
    pub peers: Vec<NodeId>,
}

impl Target {
    /// One machine, without its links.
    pub fn of(victim: NodeId) -> Target {
        Target { victims: vec![victim], peers: Vec::new() }
    }

    fn pairs(&self) -> impl Iterator<Item = (NodeId, NodeId)> {
        self.victims.iter().flat_map(|victim| self.peers.iter().map(|peer| (*victim, *peer)))
    }
}

/// How bad faults can be.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub struct Severity {
    /// The lowest and the highest rate of a thin link.
    pub thin_bytes_per_second: (u64, u64),
    /// The probability that a read or write is short.
    pub short_io: f64,
    pub jump_max: Duration,
    /// Whether reads and writes of a slow disk block the process. Syncs are always slow.
    pub has_blocking_disks: bool,
    /// Whether a fault ends early when a server meets a rare point. Its victim then returns in the middle of something.
    pub ends_at_points: bool,
}

impl Severity {
    /// A thin link delivers the bytes that it has accepted at its low rate, even after the fault has ended. At the
    /// lowest rate here, a full window is through within half of the time in which the nodes have to converge.
    pub const USUAL: Severity = Severity {
        thin_bytes_per_second: (2500, 10_500),
        short_io: 0.3,
        jump_max: Duration::from_secs(10),
        has_blocking_disks: true,
        ends_at_points: false,
    };
}

/// Applies faults and undoes them.
#[doc(hidden)]
pub struct Striker {
    pub sim: Simulation,
    pub random: Rc<RefCell<Random>>,
    pub severity: Severity,
}

impl Striker {
    pub fn new(sim: &Simulation, random: Random, severity: Severity) -> Striker {
        Striker { sim: sim.clone(), random: Rc::new(RefCell::new(random)), severity }
    }

    /// Returns when the fault is undone. `restart` gets each machine whose process the fault may have ended.
    pub async fn strike(&self, kind: Kind, target: &Target, lasting: Duration, restart: &dyn Fn(NodeId)) {
        let sim = &self.sim;
        match kind {
            _ if !crate::variation::takes_place(|| kind.name()) => {
                SimRuntime::sleep(
                    lasting * u32::from(!matches!(kind, Kind::Reset | Kind::Jump | Kind::Drift)),
                )
                .await
            }
            Kind::HeldConnection => self.hold_connection(target, lasting).await,
            Kind::HeldOperation => self.hold_operation(target.victims[0], lasting).await,
            Kind::Repeat => self.repeat_requests(target.victims[0]).await,
            Kind::Names => self.break_names(SimRuntime::sleep(lasting)).await,
            Kind::CachedNames => self.hide_names(target, lasting).await,
            Kind::Links(harm) => self.break_links(harm, target, lasting).await,
            Kind::Partition => {
                apply::part_until(sim, &target.victims, &target.peers, self.last(lasting)).await
            }
            Kind::Flapping => self.flap(target).await,
            Kind::Reset => target.pairs().for_each(|(one, other)| _ = sim.reset_connections(one, other)),
            Kind::DelayedConnection => self.delay_connection(target, lasting).await,
            Kind::ShortIo => self.shorten_io(lasting).await,
            Kind::Pause => apply::pause_until(sim, &self.running(target), self.last(lasting)).await,
            Kind::Jump | Kind::Drift => {
                target.victims.iter().for_each(|victim| self.break_clock(kind, *victim))
            }
            _ => self.break_machines(kind, target, lasting, restart).await,
        }
    }

    async fn last(&self, lasting: Duration) {
        if !self.severity.ends_at_points {
            return SimRuntime::sleep(lasting).await;
        }
        let random = self.random.clone();
        let point = self.sim.next_event(move |met| random.borrow_mut().below(3 + met.times * met.times) == 0);
        _ = SimRuntime::timeout(lasting, point).await;
    }

    async fn break_links(&self, harm: Option<Harm>, target: &Target, lasting: Duration) {
        // Of several links, some stay sound.
        let least = u64::from(target.peers.len() == 1);
        let links = target
            .pairs()
            .flat_map(|(one, other)| apply::directions(one, other, least + self.below(4 - least)));
        let (slowest, fastest) = self.severity.thin_bytes_per_second;
        let latency = self.millis(20, 200)..self.millis(200, 900);
        let bad = BadLink { latency, rate: slowest + self.below(fastest - slowest) };
        let fault = LinkFault { links: links.collect(), harm, bad };
        fault.begin(&self.sim);
        self.last(lasting).await;
        fault.end(&self.sim);
    }

    async fn flap(&self, target: &Target) {
        for _ in 0..2 + self.below(8) {
            apply::part(&self.sim, &target.victims, &target.peers, self.millis(20, 900)).await;
            SimRuntime::sleep(self.millis(20, 600)).await;
        }
    }

    async fn delay_connection(&self, target: &Target, lasting: Duration) {
        let pairs: Vec<_> = target.pairs().collect();
        if self.sim.delay_one_connection(&pairs, self.below(u64::MAX), lasting) {
            SimRuntime::sleep(lasting).await;
        }
    }

    async fn hold_connection(&self, target: &Target, lasting: Duration) {
        let is_turn =
            |name: &str| ["primary serves", "promot", "elect", "resync"].iter().any(|it| name.contains(it));
        let release = SimRuntime::timeout(lasting, self.sim.next_event(move |met| is_turn(met.name)));
        self.sim
            .hold_one_connection(&target.pairs().collect::<Vec<_>>(), self.below(u64::MAX), release)
            .await;
    }

    async fn hold_operation(&self, victim: NodeId, lasting: Duration) {
        let kind = self.pick(&[Held::Write, Held::Sync, Held::Sync, Held::DirectorySync, Held::Job]);
        let next = Some((kind, self.pick(&[0, 0, 0, 1, 2, 5])));
        World::current().on_disk(victim, |disk, env| {
            disk.hold = Hold { next, until: disk.hold.until.max(env.now + lasting.as_nanos() as u64) }
        });
        let detail = || format!("{kind:?} for {:.3} s", lasting.as_secs_f64()).to_lowercase();
        faults::instant(FaultKind::Other("held operation"), &[victim], detail);
        SimRuntime::sleep(lasting).await;
    }

    pub async fn break_names<T>(&self, meanwhile: impl Future<Output = T>) -> T {
        let (latency, failure) = self.pick(&[(3000, 0.0), (5000, 1.0), (1, 1.0)]);
        let (latency, usual) = (Duration::from_millis(latency), crate::LookupSettings::default());
        self.sim.change_lookups(|it| (it.latency, it.failure) = (latency..latency, failure));
        let outcome = meanwhile.await;
        self.sim.change_lookups(|it| (it.latency, it.failure) = (usual.latency, usual.failure));
        outcome
    }

    async fn hide_names(&self, target: &Target, lasting: Duration) {
        self.sim.change_lookups(|it| it.cached = lasting);
        for victim in &target.victims {
            let name = World::current().on_env(|env| env.node(*victim).name.clone());
            self.sim.change_name(&name, &[]);
            self.sim.change_name(&name, &[*victim]);
        }
        SimRuntime::sleep(lasting).await;
    }

    async fn shorten_io(&self, lasting: Duration) {
        self.sim.set_short_io(self.severity.short_io);
        SimRuntime::sleep(lasting).await;
        self.sim.set_short_io(0.0);
    }

    fn break_clock(&self, kind: Kind, victim: NodeId) {
        let within = |limit: i64| self.below(2 * limit as u64) as i64 - limit;
        match kind {
            Kind::Jump => self.sim.jump_wall_clock(victim, within(self.severity.jump_max.as_micros() as i64)),
            _ => self.sim.set_clock_drift(victim, within(DRIFT_MAX_PPB)),
        }
    }

    async fn break_machines(&self, kind: Kind, target: &Target, lasting: Duration, restart: &dyn Fn(NodeId)) {
        // Another injector will restart or resume a process that does not run.
        let victims =
            if matches!(kind, Kind::End(_)) { self.running(target) } else { target.victims.clone() };
        if !victims.is_empty() {
            victims.iter().for_each(|victim| self.break_machine(kind, *victim));
            self.last(lasting).await;
            for victim in victims.iter().filter(|_| matches!(kind, Kind::SlowCpu)) {
                self.sim.finish_slow_work(*victim).await;
            }
            victims.iter().for_each(|victim| self.mend_machine(kind, *victim, restart));
        }
    }

    fn break_machine(&self, kind: Kind, victim: NodeId) {
        match kind {
            Kind::End(harm) => apply::end_process(&self.sim, victim, harm),
            Kind::Disk(harm) => self.break_disk(victim, harm),
            Kind::TornSave(file) => self.sim.set_trap(victim, self.torn_save(file)),
            Kind::FailedOperation => self.sim.set_trap(victim, self.failed_operation()),
            Kind::Step(harm) => self.sim.set_trap(victim, trap_in_save(&mut self.random.borrow_mut(), harm)),
            _ => self.sim.set_cpu_slowdown(victim, Some(self.pick(&SLOWDOWNS))),
        }
    }

    fn mend_machine(&self, kind: Kind, victim: NodeId, restart: &dyn Fn(NodeId)) {
        match kind {
            Kind::Disk(harm) => apply::mend_disk(&self.sim, victim, harm),
            Kind::TornSave(_) | Kind::Step(_) | Kind::FailedOperation => self.sim.clear_traps(victim),
            Kind::SlowCpu => self.sim.set_cpu_slowdown(victim, None),
            _ => {}
        }
        if !matches!(kind, Kind::SlowCpu | Kind::Disk(Harm::SlowDisk)) {
            restart(victim);
        }
    }

    /// Begins a fault of a disk, which [`apply::mend_disk`] ends.
    pub fn break_disk(&self, victim: NodeId, harm: Harm) {
        let latency = self.millis(5, 400);
        let block_max = if self.severity.has_blocking_disks { latency / 5 } else { Duration::ZERO };
        let slow = SlowDisk { sync: Duration::from_millis(1)..latency, block: Duration::ZERO..block_max };
        apply::break_disk(&self.sim, victim, harm, &slow);
    }

    /// Writes outnumber syncs.
    fn failed_operation(&self) -> Trap {
        Trap {
            skip: self.below(4),
            ..Trap::on(self.pick(&[Operation::CHANGES, &[Operation::Sync]]), Effect::Fail)
        }
    }

    fn torn_save(&self, file: &str) -> Trap {
        let effect = Effect::PowerLoss(self.pick(&[When::Before, When::Midway, When::After]));
        Trap { operations: Operation::CHANGES, path: file.into(), skip: self.below(12), times: 1, effect }
    }

    fn running(&self, target: &Target) -> Vec<NodeId> {
        target.victims.iter().copied().filter(|victim| self.sim.status(*victim) == Status::Running).collect()
    }
}

/// Each kind of step has the same chance, since appends to the AOF outnumber all others. Without a harm the step fails.
pub(crate) fn trap_in_save(random: &mut Random, harm: Option<Harm>) -> Trap {
    use Operation::{Create, DirectorySync, Remove, Rename, Sync, Write};
    let steps: [(&[Operation], &str); 7] = [
        (&[Create], ""),
        (&[Write], "temp-"),
        (&[Sync], "temp-"),
        (&[Rename], ""),
        (&[DirectorySync], ""),
        (&[DirectorySync], "appendonlydir"),
        (&[Remove], ""),
    ];
    let ((operations, path), when) =
        (random.pick(&steps), random.pick(&[When::Before, When::Midway, When::After]));
    let effect = harm.map_or(Effect::Fail, |it| {
        if it == Harm::Kill { Effect::Crash(when) } else { Effect::PowerLoss(when) }
    });
    Trap { operations, path: path.into(), skip: random.pick(&[0, 0, 1, 1, 2, 3]), times: 1, effect }
}

/// Shorthands for injectors.
impl Striker {
    pub fn restart_if_down(&self, machine: NodeId) {
        if matches!(self.sim.status(machine), Status::Ended | Status::Off) {
            self.sim.restart(machine);
        }
    }

    pub fn below(&self, limit: u64) -> u64 {
        self.random.borrow_mut().below(limit)
    }

    pub fn pick<T: Copy>(&self, from: &[T]) -> T {
        self.random.borrow_mut().pick(from)
    }

    pub fn millis(&self, least: u64, most: u64) -> Duration {
        Duration::from_micros(least * 1000 + self.below((most - least) * 1000))
    }
}
