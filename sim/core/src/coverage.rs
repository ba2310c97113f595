//! Counters of the events and faults in a run, by name. A run that passes without losing a segment says
//! nothing about lost segments.

use std::collections::BTreeMap;

macro_rules! counters {
    ($($name:ident => $text:literal),* $(,)?) => {
        /// An event that the simulated world counts.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Counter { $(#[doc = concat!("Name in reports: ", $text, ".")] $name),* }
        const NAMES: &[&str] = &[$($text),*];
    };
}

counters! {
    Polls => "polls",
    TimersFired => "timers fired",
    SegmentsDelivered => "segments delivered",
    SegmentsLost => "segments lost",
    ConnectsMade => "connects made",
    ConnectsRefused => "connects refused",
    ConnectsTimedOut => "connects timed out",
    BacklogOverflows => "backlog overflows",
    ResetsDelivered => "resets delivered",
    ResetsInjected => "resets injected",
    StreamsTimedOut => "streams timed out",
    WindowsFull => "windows full",
    ShortReads => "short reads",
    ShortWrites => "short writes",
    LinkChanges => "link changes",
    FileWrites => "file writes",
    FileSyncs => "file syncs",
    DirectorySyncs => "directory syncs",
    DiskReadErrors => "disk read errors",
    DiskWriteErrors => "disk write errors",
    DiskSyncErrors => "disk sync errors",
    DiskFull => "disk full",
    DiskShortWrites => "disk short writes",
    SectorsKept => "unsynced sectors kept",
    SectorsLost => "unsynced sectors lost",
    NamesKept => "unsynced name changes kept",
    NamesLost => "unsynced name changes lost",
    DiskStalls => "disk stalls",
    TrapsSprung => "traps sprung",
    BitsFlipped => "bits flipped",
    ClockJumps => "clock jumps",
    ClockDrifts => "clock drifts",
    NodeStarts => "node starts",
    NodeExits => "node exits",
    NodeCrashes => "node crashes",
    NodePowerLosses => "node power losses",
    NodePauses => "node pauses",
    NameChanges => "name changes",
    LookupsFailed => "lookups failed",
    LookupsOutdated => "lookups outdated",
}

/// The counters of the world, and those that a scenario has named.
#[derive(Clone, Debug)]
pub struct Coverage {
    world: [u64; NAMES.len()],
    named: BTreeMap<String, u64>,
}

impl Default for Coverage {
    fn default() -> Self {
        Coverage { world: [0; NAMES.len()], named: BTreeMap::new() }
    }
}

impl Coverage {
    /// Adds one to a counter.
    pub fn count(&mut self, counter: Counter) {
        self.add(counter, 1);
    }

    /// Adds an amount to a counter.
    pub fn add(&mut self, counter: Counter, amount: u64) {
        self.world[counter as usize] += amount;
    }

    /// The current value of a counter.
    pub fn of(&self, counter: Counter) -> u64 {
        self.world[counter as usize]
    }

    /// Adds one to a counter that the scenario names.
    pub fn count_named(&mut self, name: &str) {
        match self.named.get_mut(name) {
            Some(count) => *count += 1,
            None => drop(self.named.insert(name.into(), 1)),
        }
    }

    /// All counters by name, including those that are zero.
    pub fn report(&self) -> BTreeMap<String, u64> {
        let world = NAMES.iter().zip(self.world).map(|(name, count)| ((*name).to_string(), count));
        world.chain(self.named.clone()).collect()
    }
}
