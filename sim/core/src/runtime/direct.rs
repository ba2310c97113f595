//! The open file of cold values. Each operation takes a time of its own, so they end in any order.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Waker};
use std::time::Duration;

use seawall_runtime::Monotonic;
use seawall_runtime::direct::{DirectFile, Operation, Outcome};

use super::sleep::Sleep;
use crate::clock::Nanos;
use crate::disk::ssd::{LATENCIES_MAX, Ssd};
use crate::environment::Life;
use crate::probe;
use crate::random::Random;
use crate::trace::Kind;
use crate::world::World;

/// How far the time of a poll may be ahead of the world while faults still delay it.
const AHEAD_MAX: Nanos = 2_000_000_000;

pub(super) struct SimDirectFile {
    world: Rc<World>,
    life: Life,
    latency_max: Nanos,
    random: RefCell<Random>,
    /// By the time of their end, and their ID.
    running: RefCell<BTreeMap<(Monotonic, u64), Operation>>,
    timer: RefCell<Option<Sleep>>,
    waker: RefCell<Waker>,
}

/// Reads the SSD of the machine whose code runs, if it is mounted at this directory.
pub(super) fn mounted_at<T>(directory: &Path, look: impl FnOnce(&Ssd) -> T) -> Option<T> {
    let world = World::current();
    world.on_disk(world.life().node, |disk, _| {
        (disk.ssd.mount.as_deref() == Some(directory)).then(|| look(&disk.ssd))
    })
}

impl SimDirectFile {
    pub fn open(world: Rc<World>) -> SimDirectFile {
        let life = world.life();
        let mut random = world.on_disk(life.node, |disk, env| {
            disk.ssd.open();
            env.seeds.stream("ssd", u64::from(life.node.0) << 32 | u64::from(life.number))
        });
        let (latency_max, waker) = (random.pick(&LATENCIES_MAX), Waker::noop().clone().into());
        let (running, timer) = Default::default();
        SimDirectFile { world, life, latency_max, random: random.into(), running, timer, waker }
    }

    fn on_ssd<T>(&self, action: impl FnOnce(&mut Ssd, &mut Random) -> T) -> T {
        self.world.on_disk(self.life.node, |disk, _| action(&mut disk.ssd, &mut self.random.borrow_mut()))
    }

    fn now(&self) -> Monotonic {
        let node = self.life.node;
        self.world.on_env(|env| env.node(node).clock.monotonic(env.node(node).cpu.time(env.now)))
    }

    /// A poll that has waited for long cannot know whether a fault still lasts, so its further operations are not delayed.
    fn latency(&self, operation: &Operation) -> Nanos {
        let (now, true_now) = self.world.on_env(|env| (env.node(self.life.node).cpu.time(env.now), env.now));
        let is_ahead = now > true_now + AHEAD_MAX;
        self.on_ssd(|ssd, random| {
            1 + random.below(self.latency_max) + if is_ahead { 0 } else { ssd.delay(operation, now, random) }
        })
    }

    fn perform(&self, operation: &Operation) -> Outcome {
        let (_, range) = describe(operation);
        self.world.on_env(|env| env.record(Kind::Disk, range.start, range.end));
        self.on_ssd(|ssd, random| ssd.perform(operation, random))
    }

    fn note_race(&self, operation: &Operation) {
        let (kind, range) = describe(operation);
        let races = |(other, at): &(&str, Range<u64>)| {
            at.start < range.end && range.start < at.end && [kind, *other] != ["read"; 2]
        };
        if let Some((other, at)) = self.running.borrow().values().map(describe).find(races) {
            self.on_ssd(|ssd, _| {
                ssd.race = Some(format!("a {kind} of {range:?} races with a {other} of {at:?}"))
            });
        }
    }

    fn set_timer(&self) {
        let (next, waker) = (self.running.borrow().keys().next().copied(), self.waker.borrow());
        let mut timer = next.map(|(end, _)| Sleep::until(self.world.clone(), end));
        if timer.as_mut().is_some_and(|it| Pin::new(it).poll(&mut Context::from_waker(&waker)).is_ready()) {
            waker.wake_by_ref();
        }
        self.timer.replace(timer);
    }
}

fn describe(operation: &Operation) -> (&'static str, Range<u64>) {
    let (kind, offset, length) = match *operation {
        Operation::Read { offset, length, .. } => ("read", offset, length),
        Operation::Write { offset, ref bytes } => ("write", offset, bytes.len()),
        Operation::Allocate { offset, length } => ("reservation", offset, length),
        Operation::Release { offset, length } => ("release", offset, length),
    };
    (kind, offset..offset + length as u64)
}

impl DirectFile for SimDirectFile {
    fn submit(&self, operations: Vec<(u64, Operation)>) {
        for (id, operation) in operations {
            self.note_race(&operation);
            self.running
                .borrow_mut()
                .insert((Monotonic(self.now().0 + self.latency(&operation)), id), operation);
        }
        self.set_timer();
    }

    fn take_ended(&self, cx: &mut Context<'_>) -> Vec<(u64, Outcome)> {
        let ended =
            Vec::from_iter(self.running.borrow_mut().extract_if(..=(self.now(), u64::MAX), |_, _| true));
        self.waker.borrow_mut().clone_from(cx.waker());
        self.set_timer();
        ended.into_iter().map(|((_, id), operation)| (id, self.perform(&operation))).collect()
    }

    fn wait_for_ended(&self, longest: Duration) -> Vec<(u64, Outcome)> {
        let (now, longest) = (self.now().0, longest.as_nanos() as Nanos);
        let first = self.running.borrow_mut().extract_if(..(Monotonic(now + longest), 0), |_, _| true).next();
        super::wait_for_disk(first.as_ref().map_or(longest, |((end, _), _)| end.0.saturating_sub(now)));
        self.waker.borrow().wake_by_ref();
        Vec::from_iter(first.map(|((_, id), operation)| (id, self.perform(&operation))))
    }

    fn read_blocking(&self, offset: u64, length: usize) -> Outcome {
        let read = Operation::Read { offset, length, is_urgent: true };
        self.note_race(&read);
        super::wait_for_disk(self.latency(&read));
        self.perform(&read)
    }

    fn inspect(&self, offset: u64, length: usize) -> Outcome {
        Ok(self.on_ssd(|ssd, _| ssd.inspect(offset, length)))
    }

    fn is_inspected(&self) -> bool {
        probe::is_observing()
    }
}
