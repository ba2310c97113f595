//! What is measured in a run of a written scenario.

use std::fmt;
use std::time::Duration;

use seawall_checker::loss::{self, Fate, Ledger, Write};
use seawall_data::keyspace::{SLOT_COUNT, hash_slot};
use seawall_scenario::{Attempt, Scenario, without_writes};

/// If one of so many writes at the start of a run is lost, earlier ones would be too.
const FIRST_WRITES: usize = 20;
const WITHOUT_WRITES: &str = "seconds without writes";

/// A number that a run has measured. More is worse.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Figure {
    /// What it counts, with the unit: `seconds without writes`.
    pub name: &'static str,
    /// The number.
    pub value: f64,
    /// The number of digits that are shown behind the point.
    pub decimals: usize,
}

/// The names of the figures that a user can limit.
#[doc(hidden)]
impl Figure {
    pub const WRITES_LOST: &str = "writes lost";
    pub const JOBS_LOST: &str = "jobs lost";
    pub const JOBS_DONE_TWICE: &str = "jobs done twice";
    pub const SECOND_HOLDERS: &str = "grants to a second holder";
}

/// Shows the value.
impl fmt::Display for Figure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{:.*}", self.decimals, self.value))
    }
}

/// The times in which no write was acknowledged.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Outage {
    /// To any client, by the shard that fared worst.
    of_shard: Duration,
    /// To the client that fared worst.
    of_client: Duration,
    /// Whether the last write to some shard was not acknowledged.
    is_open: bool,
    /// Whether regions take the place of shards.
    has_regions: bool,
}

impl Outage {
    /// `None` if the clients have recorded no writes.
    pub fn of(ledger: &Ledger, scenario: &Scenario) -> Option<Outage> {
        let shards = if scenario.topology.has_slots() { scenario.primaries } else { scenario.region_count() };
        let has_regions = scenario.has_regions();
        let shard =
            |write: &Write| if has_regions { write.client as usize % shards } else { shard(write, shards) };
        let worst = |group: &dyn Fn(&Write) -> usize| {
            without_writes(ledger.writes().iter().map(|write| (group(write), attempt(write))))
        };
        (!ledger.writes().is_empty()).then(|| Outage {
            of_shard: worst(&shard),
            has_regions,
            of_client: worst(&|write| write.client as usize),
            is_open: (0..shards).any(|number| {
                let last = ledger.writes().iter().rfind(|write| shard(write) == number);
                last.is_some_and(|write| write.acknowledged.is_none())
            }),
        })
    }

    pub fn figures(self, lost: usize) -> Vec<Figure> {
        vec![
            Figure { name: Figure::WRITES_LOST, value: lost as f64, decimals: 0 },
            Figure { name: WITHOUT_WRITES, value: self.of_shard.as_secs_f64(), decimals: 1 },
        ]
    }

    /// The names of the figures that a longer run would make larger.
    pub fn cut_short(self, loss: &loss::Report) -> Vec<&'static str> {
        // In a cluster the first writes go to different shards.
        let has_lost_all =
            loss.fates.iter().flatten().take(FIRST_WRITES).any(|fate| matches!(fate, Fate::Lost(_)));
        [(has_lost_all, Figure::WRITES_LOST), (self.is_open, WITHOUT_WRITES)]
            .into_iter()
            .filter_map(|(is, name)| is.then_some(name))
            .collect()
    }

    pub fn line(self) -> (&'static str, String) {
        let [shard, client] = [self.of_shard, self.of_client].map(|time| time.as_secs_f64());
        let part = if self.has_regions { "region" } else { "shard" };
        (
            "no writes",
            format!(
                "for {shard:.1} s to the {part} that fared worst; for {client:.1} s at the client that fared worst"
            ),
        )
    }
}

fn attempt(write: &Write) -> Attempt {
    let until = write.acknowledged.unwrap_or(write.invoked);
    Attempt { from: write.invoked, until, is_acknowledged: write.acknowledged.is_some() }
}

/// The shards begin with equal ranges of the hash slots.
fn shard(write: &Write, shards: usize) -> usize {
    let slot = write.effects.first().map_or(0, |effect| usize::from(hash_slot(effect.key())));
    (1..shards).filter(|shard| shard * usize::from(SLOT_COUNT) / shards <= slot).count()
}
