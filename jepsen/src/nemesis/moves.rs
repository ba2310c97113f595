//! Moves slots by CLUSTER MIGRATESLOTS, one job after the other. Each node is driven by a thread of its own, so a
//! stopped node delays no other, jobs collide, and a deposed primary tries too.

use std::ops::RangeInclusive;
use std::time::Duration;

use seawall_random::{Random, Seeds};

use crate::deployment::{Migration, Nodes, SlotMap};
use crate::network::MachineId;

/// Ranges are cut only at multiples of this, which bounds their number.
const BLOCK_SLOTS: u16 = 256;
/// Longest pause between two jobs of a node. Without one it would never be free to be a target.
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// How often a source is asked about its job.
const PERIOD: Duration = Duration::from_millis(50);
const CANCELLED_PERCENT: u64 = 5;

/// Moves slots until `is_over`. Fails if no move was completed. Otherwise the text begins with their number.
pub(super) fn move_slots(
    nodes: &Nodes,
    seeds: Seeds,
    is_over: &(dyn Fn() -> bool + Sync),
) -> Result<String, String> {
    let source = |node| Source { nodes, node, random: seeds.stream("source", node as u64), is_over };
    let attempts: Vec<Result<(), String>> = std::thread::scope(|scope| {
        let threads: Vec<_> = (0..nodes.len()).map(|node| scope.spawn(move || source(node).run())).collect();
        threads.into_iter().flat_map(|thread| thread.join().expect("it returns its errors")).collect()
    });
    match attempts.iter().flatten().count() {
        0 => Err(attempts.into_iter().find_map(Result::err).unwrap_or("no primary had slots to move".into())),
        completed => Ok(format!("{completed} of {} moves completed", attempts.len())),
    }
}

struct Source<'a> {
    nodes: &'a Nodes,
    node: MachineId,
    random: Random,
    is_over: &'a (dyn Fn() -> bool + Sync),
}

impl Source<'_> {
    fn run(mut self) -> Vec<Result<(), String>> {
        let mut attempts = Vec::new();
        while !(self.is_over)() {
            attempts.extend(self.choose_request().map(|request| self.export(&request)));
            std::thread::sleep(self.random.duration(&(PERIOD..PAUSE_MAX)));
        }
        attempts
    }

    /// Up to half of the node's slots, so that keys in use are likely among them. `None` if it has none to spare.
    fn choose_request(&mut self) -> Option<String> {
        let map = SlotMap::ask(self.nodes, self.node).ok()?;
        let mut blocks: Vec<(u16, u16)> = map.own_slots().iter().flat_map(blocks_of).collect();
        let targets = Some(map.other_owners()).filter(|targets| !targets.is_empty() && blocks.len() > 1)?;
        self.random.shuffle(&mut blocks);
        blocks.truncate(1 + self.random.below(blocks.len() as u64 / 2) as usize);
        blocks.sort_unstable();
        let ranges: Vec<String> = blocks.iter().map(|(first, last)| format!("{first} {last}")).collect();
        Some(format!(
            "CLUSTER MIGRATESLOTS SLOTSRANGE {} NODE {}",
            ranges.join(" "),
            self.random.pick(&targets)
        ))
    }

    /// Succeeds if this node reports the job's success. A job that its successor finishes is not counted.
    fn export(&mut self, request: &str) -> Result<(), String> {
        let earlier = Migration::all(self.nodes, self.node)?;
        // The reply may come too late although the job has begun.
        let begun = self.nodes.order(self.node, &request.split(' ').collect::<Vec<_>>());
        if self.random.percent(CANCELLED_PERCENT) {
            std::thread::sleep(self.random.duration(&(Duration::ZERO..PERIOD)));
            // It is refused if it comes too late.
            let _ = self.nodes.order(self.node, &["CLUSTER", "CANCELSLOTMIGRATIONS"]);
        }
        let Some(Migration { state, message, .. }) = self.await_job(&earlier) else {
            return begun.and(Err("a source does not list its job".into()));
        };
        (state == "success").then_some(()).ok_or_else(|| format!("a job's state is {state}. {message}"))
    }

    fn await_job(&self, earlier: &[Migration]) -> Option<Migration> {
        let is_new = |job: &Migration| job.is_export && earlier.iter().all(|old| old.name != job.name);
        loop {
            std::thread::sleep(PERIOD);
            match Migration::all(self.nodes, self.node).map(|all| all.into_iter().find(is_new)) {
                Ok(job) if !job.as_ref().is_some_and(Migration::is_running) => return job,
                last if (self.is_over)() => return last.ok().flatten(),
                _ => {}
            }
        }
    }
}

/// The first and the last slot of each part of a range.
fn blocks_of(range: &RangeInclusive<u16>) -> impl Iterator<Item = (u16, u16)> {
    let (first, last) = (*range.start(), *range.end());
    let starts = (first - first % BLOCK_SLOTS..=last).step_by(BLOCK_SLOTS.into());
    starts.map(move |start| (start.max(first), (start + BLOCK_SLOTS - 1).min(last)))
}
