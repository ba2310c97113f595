//! HOTKEYS: which keys take the most run time and traffic, between a start and a stop.

use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};
use seawall_base::process::ProcessCpu;
use seawall_base::time::{Monotonic, Now};
use seawall_data::keyspace::Key;
use seawall_ha::cluster::SlotSet;

use super::stats::{Cost, TopKeys};

/// The options of HOTKEYS START.
#[derive(Clone, Debug)]
pub struct Options {
    /// Whether keys are ranked by run time.
    pub by_cpu: bool,
    /// Whether keys are ranked by traffic.
    pub by_net: bool,
    /// The number of keys in a ranking.
    pub count: usize,
    /// Tracking stops by itself after this time.
    pub duration: Option<Duration>,
    /// One in so many commands is tracked. At least 1.
    pub sample_ratio: u64,
    /// Only commands for these hash slots are tracked. `None` for all.
    pub slots: Option<SlotSet>,
}

/// What has been collected since a start.
#[derive(Debug)]
pub struct Collection {
    /// The options that it was started with.
    pub options: Options,
    /// The weights are nanoseconds.
    pub by_cpu: Option<TopKeys>,
    /// The weights are bytes.
    pub by_net: Option<TopKeys>,
    /// The cost of all commands with keys.
    pub all: Cost,
    /// The part of `all` that is for the selected hash slots.
    pub selected: Cost,
    /// The part of `selected` that was sampled. The rankings divide it among keys.
    pub sampled: Cost,
    /// The time that the tracking itself has taken.
    pub overhead: Duration,
    /// When it began.
    pub began: Now,
    cpu_at_start: ProcessCpu,
    ended: Option<(Monotonic, ProcessCpu)>,
    /// A generator of its own, so that sampling changes no other random choice of the engine.
    random: ChaCha8Rng,
}

impl Collection {
    /// Counts a command for a hash slot. True if it is sampled, so that its keys have to be added.
    pub(crate) fn count(&mut self, slot: u16, cost: Cost) -> bool {
        self.all += cost;
        if self.options.slots.as_ref().is_some_and(|slots| !slots.contains(slot)) {
            return false;
        }
        self.selected += cost;
        // Every n-th command would miss keys of a client that repeats a sequence.
        let ratio = self.options.sample_ratio;
        let is_sampled = ratio == 1 || self.random.next_u64().is_multiple_of(ratio);
        if is_sampled {
            self.sampled += cost;
        }
        is_sampled
    }

    /// Adds a key's share of the cost of a command that has this number of keys.
    pub(crate) fn add_key(&mut self, key: Key<'_>, cost: Cost, keys: u64) {
        for (ranking, weight) in [(&mut self.by_cpu, cost.cpu_nanos), (&mut self.by_net, cost.net_bytes())] {
            if let Some(ranking) = ranking {
                ranking.add(key.bytes, key.hash, weight / keys);
            }
        }
    }

    /// How long it has lasted, up to its end or up to now.
    pub fn duration(&self, now: Monotonic) -> Duration {
        self.ended.map_or(now, |(ended, _)| ended) - self.began.mono
    }

    /// The process's user and system time during the collection.
    pub fn process_cpu(&self, now: ProcessCpu) -> (Duration, Duration) {
        let (start, end) = (self.cpu_at_start, self.ended.map_or(now, |(_, cpu)| cpu));
        (end.user.saturating_sub(start.user), end.system.saturating_sub(start.system))
    }
}

/// The state of HOTKEYS. It takes no memory before the first start and after a reset.
#[derive(Debug, Default)]
pub struct HotKeys {
    /// Whether there is a collection that has not ended. Each command reads this.
    is_tracking: bool,
    collection: Option<Box<Collection>>,
}

impl HotKeys {
    /// Whether commands are tracked.
    #[inline]
    pub fn is_tracking(&self) -> bool {
        self.is_tracking
    }

    /// The collection under way, or the last one.
    pub fn collection(&self) -> Option<&Collection> {
        self.collection.as_deref()
    }

    pub(crate) fn under_way(&mut self) -> Option<&mut Collection> {
        self.collection.as_deref_mut().filter(|_| self.is_tracking)
    }

    /// Begins a collection in the place of the last one.
    pub fn start(&mut self, options: Options, seed: u64, now: Now, cpu: ProcessCpu) {
        self.is_tracking = true;
        self.collection = Some(Box::new(Collection {
            by_cpu: options.by_cpu.then(|| TopKeys::new(options.count)),
            by_net: options.by_net.then(|| TopKeys::new(options.count)),
            options,
            all: Cost::default(),
            selected: Cost::default(),
            sampled: Cost::default(),
            overhead: Duration::ZERO,
            began: now,
            cpu_at_start: cpu,
            ended: None,
            random: ChaCha8Rng::seed_from_u64(seed),
        }));
    }

    /// Ends the collection and keeps its results. False if none is under way.
    pub fn stop(&mut self, now: Monotonic, cpu: ProcessCpu) -> bool {
        if let Some(collection) = self.under_way() {
            collection.ended = Some((now, cpu));
        }
        std::mem::take(&mut self.is_tracking)
    }

    /// Ends the collection if its duration has passed.
    pub fn stop_if_due(&mut self, now: Monotonic, cpu: ProcessCpu) {
        let end = self.under_way().and_then(|it| Some(it.began.mono + it.options.duration?));
        if let Some(end) = end.filter(|end| *end <= now) {
            self.stop(end, cpu);
        }
    }
}
