//! Runs that begin with many keys, and alternate bursts with rests.
//!
//! Sizes are drawn by orders of magnitude. Smaller data get slower processors, so that few requests are a high load. The
//! invariants that read all data several times a second are off. The copies are compared in the end.

use std::time::Duration;

use seawall_checker::durability::Reading;
use seawall_runtime::Runtime;

use super::burst::{Event, Plan};
use super::part::BREAKAGES;
use super::requests::{SLOW_LIST, key};
use crate::cluster::TAGS;
use crate::cpu::ELEMENT_NANOS;
use crate::deployment::Number;
use crate::overrides::{self, Overrides};
use crate::progress::Breakage;
use crate::random::Random;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::session::{Outcome, Session, Words, words};
use crate::topology::Topology;
use crate::workload::values::incompressible;
use crate::world::World;
use crate::{probe, progress, replies};

const ELEMENTS_PER_REQUEST: usize = 500;
const VALUE_BYTES: usize = 40;
const LARGE_LIST: &str = "large";
/// The clients that repeat a slow read take at most this time for one read each.
const TURN_MAX: Duration = Duration::from_millis(120);
const TIMEOUT: Duration = Duration::from_secs(60);

/// How much a run holds and does.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    pub keys: usize,
    pub bursts: u32,
    /// The least time from the beginning of one burst to that of the next.
    pub period: Duration,
}

impl Size {
    pub const HOUR: Size = Size { keys: 100_000, bursts: 20, period: Duration::from_secs(180) };

    pub fn draw(random: &mut Random) -> Size {
        let keys = random.pick(&[100, 1000, 3000, 10_000, 10_000, 30_000]);
        Size { keys, bursts: 3, period: Duration::from_secs(random.pick(&[8, 8, 8, 70])) }
    }
}

/// Call it before the first server starts. Shares and waits are promised for the real limits, so none is small.
pub fn begin() {
    overrides::set(Overrides { skips_invariants: true, ..Overrides::default() });
    replies::begin(false);
    probe::keep_limits();
}

impl<T: Topology + ?Sized + 'static> Run<T> {
    /// Goes through all phases, and then ends one of the servers.
    pub async fn play_large(&self, size: Size) -> Result<(), String> {
        self.read_by(|_| Reading::default());
        self.play(async |run| run.fill_and_load(size).await).await?;
        let finding = progress::check_uncounted_memory(&self.deployment, self.any_node());
        finding.map_or(Ok(()), |finding| Err(finding.into()))
    }

    async fn fill_and_load(&self, size: Size) -> Result<(), String> {
        self.fill(size.keys).await?;
        let slowdown = self.pick(&[1, 10, 30]).min(100_000 / size.keys as u64);
        let slow_down =
            |factor| self.deployment.ids().into_iter().for_each(|it| self.sim.set_cpu_slowdown(it, factor));
        slow_down(Some(slowdown).filter(|factor| *factor > 1));
        for number in 1..=size.bursts {
            let until = self.now() + size.period;
            let plan = self.prepare(self.sim.random("burst", number.into())).await?;
            self.burst(plan).await?;
            SimRuntime::sleep(until.saturating_sub(self.now())).await;
        }
        slow_down(None);
        Ok(())
    }

    /// Half of the keys have the first hash tag, and so are at the main server of the bursts.
    async fn fill(&self, keys: usize) -> Result<(), String> {
        for first in (0..keys).step_by(ELEMENTS_PER_REQUEST) {
            let tag = if self.below(2) == 0 { TAGS[0] } else { self.pick(&TAGS) };
            let pair = |it: usize| [key(tag, &it.to_string()).into(), incompressible(VALUE_BYTES, it as u64)];
            let pairs = (first..keys.min(first + ELEMENTS_PER_REQUEST)).flat_map(pair);
            self.store(tag, [b"MSET".into()].into_iter().chain(pairs).collect()).await?;
        }
        Ok(())
    }

    /// Draws a burst, and stores the lists that it needs.
    async fn prepare(&self, mut random: Random) -> Result<Plan, String> {
        let main = self.store(TAGS[0], words(&["DEL", &key(TAGS[0], SLOW_LIST)])).await?;
        let events = draw_events(&mut random);
        if events.iter().any(|event| matches!(event, Event::Command(words) if words[0] == b"UNLINK")) {
            self.store_list(LARGE_LIST, random.pick(&[100, 3000, 3000, 10_000])).await?;
        }
        let slow_readers = match random.percent(45) {
            true => self.prepare_slow_reads(main, &mut random).await?,
            false => (0, Duration::ZERO),
        };
        // The copies catch up, so that the burst's first requests do not wait for them.
        self.await_recovery("before a burst", || self.check_caught_up()).await?;
        let (lasting, rate) = (Duration::from_secs(random.pick(&[3, 4, 7])), random.pick(&[20, 60, 150]));
        Ok(Plan { random, lasting, rate, elements_max: 100, events, main: Some(main), slow_readers })
    }

    fn check_caught_up(&self) -> Result<(), String> {
        self.check_readable()?;
        let is_behind = |node: &Number| progress::has_unreplicated_writes(&self.deployment, *node);
        let behind = self.topology.primaries().into_iter().find(is_behind);
        behind.map_or(Ok(()), |node| Err(format!("the copies of node {node} do not catch up")))
    }

    /// Returns the number of readers, and the time of one read.
    async fn prepare_slow_reads(&self, main: Number, random: &mut Random) -> Result<(u32, Duration), String> {
        let (readers, turn) = (random.pick(&[4, 16]), TURN_MAX / random.pick(&[1, 1, 3, 10]));
        let percent = World::current().on_env(|env| env.node(self.machine(main)).cpu.percent());
        let element = Duration::from_nanos(ELEMENT_NANOS * percent / 100);
        let elements = ((turn / readers).as_nanos() / element.as_nanos()).min(20_000) as u32;
        self.store_list(SLOW_LIST, elements as usize).await?;
        Ok((readers, elements * element))
    }

    async fn store_list(&self, name: &str, elements: usize) -> Result<(), String> {
        let value_bytes = if name == SLOW_LIST { 1 } else { 8 * VALUE_BYTES };
        for first in (0..elements).step_by(ELEMENTS_PER_REQUEST) {
            let values = (first..elements.min(first + ELEMENTS_PER_REQUEST))
                .map(|it| incompressible(value_bytes, it as u64));
            self.store(TAGS[0], words(&["RPUSH", &key(TAGS[0], name)]).into_iter().chain(values).collect())
                .await?;
        }
        Ok(())
    }

    /// Returns the server that has taken the write.
    async fn store(&self, tag: &str, command: Words) -> Result<Number, String> {
        match Session::new(self.topology.way(0), TIMEOUT).request(tag.as_bytes(), &[command]).await {
            Outcome::Answered { node, replies } if replies[0].as_error().is_none() => Ok(node),
            Outcome::Answered { node, replies } => {
                Err(format!("node {node} refuses a write without a fault: {}", replies::told(&replies[0])))
            }
            _ => Err("a write without a fault gets no reply".into()),
        }
    }
}

fn draw_events(random: &mut Random) -> Vec<Event> {
    let all = [
        (
            70,
            Event::Break(random.pick(&[
                &BREAKAGES[..],
                &[Breakage::Killed],
                &[Breakage::Restarted],
                &[Breakage::Restarted],
            ])),
        ),
        (35, Event::Stall(Duration::from_millis(550 + random.below(900)))),
        (60, Event::Command(words(&["UNLINK", &key(TAGS[0], LARGE_LIST)]))),
        (55, Event::Command(words(&[random.pick(&["BGSAVE", "BGREWRITEAOF"])]))),
    ];
    all.into_iter().filter(|(percent, _)| random.percent(*percent)).map(|(_, event)| event).collect()
}
