//! Follows the primaries of each region: which batches they have had, and how far their clocks have gone. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use seawall_checker::regions::{Dot, Vector};
use seawall_ha::group::Epoch;

use crate::events::{Finding, Rule};

pub const CONFIRMED: Rule =
    Rule::new("region-wait", "A write that REGION WAIT has confirmed survives the loss of its region.")
        .of("P16");
const COMMITTED: Rule =
    Rule::new("region-committed", "A group keeps each write that it has sent or confirmed to a peer.")
        .of("P16");

pub(super) type Checked = Result<(), Box<Finding>>;

/// A primary at one moment.
#[derive(Clone, PartialEq)]
pub(super) struct Primary {
    /// `None` until its first batch.
    pub writer: Option<u64>,
    /// `None` unless it leads a group.
    pub epoch: Option<Epoch>,
    pub vector: Vector,
}

struct Writer {
    region: usize,
    epoch: Option<Epoch>,
    /// Its region has had another primary since its first batch.
    is_superseded: bool,
}

#[derive(Default)]
struct Region {
    nodes: Range<usize>,
    is_forgotten: bool,
    /// The latest time that one of its primaries has had on its clock.
    clock_max_ms: i64,
    /// All that its primaries have had.
    reached: Vector,
    /// The entries that its primaries have had in their vectors for writers other than themselves.
    entries: BTreeSet<Dot>,
    /// What it has sent or confirmed to peers.
    promised: Vector,
    /// The latest epoch of its group, and what the primary had when that began.
    latest: Option<(Epoch, Vector)>,
}

/// All writers and regions of a run.
#[derive(Default)]
pub(super) struct Writers {
    writers: BTreeMap<u64, Writer>,
    regions: Vec<Region>,
    /// For each batch, the `clock_max_ms` of its region then.
    clocks: BTreeMap<Dot, i64>,
}

impl Writers {
    pub fn new(regions: impl Iterator<Item = Range<usize>>) -> Writers {
        let regions = regions.map(|nodes| Region { nodes, ..Region::default() }).collect();
        Writers { writers: BTreeMap::new(), regions, clocks: BTreeMap::new() }
    }

    pub fn set_forgotten(&mut self, region: usize, is_forgotten: bool) {
        self.regions[region].is_forgotten = is_forgotten;
    }

    fn region_of(&self, node: usize) -> usize {
        self.regions.iter().position(|it| it.nodes.contains(&node)).expect("each server is in a region")
    }

    pub fn on_clock(&mut self, node: usize, wall_ms: i64) {
        let region = self.region_of(node);
        self.regions[region].clock_max_ms = self.regions[region].clock_max_ms.max(wall_ms);
    }

    pub fn clock_max_ms(&self, node: usize) -> i64 {
        self.regions[self.region_of(node)].clock_max_ms
    }

    pub fn on_batch(&mut self, node: usize, dot: Dot, epoch: Option<Epoch>) {
        let region = self.region_of(node);
        self.writers.entry(dot.writer).or_insert(Writer { region, epoch, is_superseded: false });
        self.clocks.insert(dot, self.regions[region].clock_max_ms);
    }

    /// A server has become a primary, or a primary has changed.
    pub fn on_primary(&mut self, node: usize, Primary { writer, epoch, vector }: &Primary) -> Checked {
        let own = self.region_of(node);
        let others = self.writers.iter_mut().filter(|(id, it)| it.region == own && Some(**id) != *writer);
        others.for_each(|(_, it)| it.is_superseded = true);
        let region = &mut self.regions[own];
        region.reached.extend(vector.dots());
        region.entries.extend(vector.dots().filter(|dot| Some(dot.writer) != *writer));
        epoch.map_or(Ok(()), |epoch| region.on_epoch(epoch, vector))?;
        vector.dots().try_for_each(|dot| self.on_received(own, dot))
    }

    fn on_received(&mut self, receiver: usize, dot: Dot) -> Checked {
        let Some(writer) = self.writers.get(&dot.writer).filter(|it| it.region != receiver) else {
            return Ok(());
        };
        let origin = &mut self.regions[writer.region];
        origin.promised.extend([dot]);
        match origin
            .latest
            .as_ref()
            .is_some_and(|(epoch, kept)| Some(*epoch) > writer.epoch && !kept.covers(dot))
        {
            true => Err(COMMITTED
                .broken(format!("a peer has the batch {dot}, which its group has rolled back"))
                .into()),
            false => Ok(()),
        }
    }

    pub fn on_confirmed(&mut self, node: usize, vector: &Vector, peers: usize) -> Checked {
        let has_all = |it: &&mut Region| !it.nodes.contains(&node) && it.reached.lacks(vector).is_none();
        let having = Vec::from_iter(self.regions.iter_mut().filter(has_all));
        let count = having.len();
        if count < peers {
            return Err(CONFIRMED
                .broken(format!("REGION WAIT counts {peers} peers, and {count} have had the writes"))
                .into());
        }
        having.into_iter().filter(|_| count == peers).for_each(|it| it.promised.extend(vector.dots()));
        Ok(())
    }

    /// Whether each peer of this server can have reported another writer as its own, and this dot as its last one of
    /// the dot's writer.
    pub fn may_have_ended(&self, node: usize, dot: Dot) -> bool {
        self.regions.iter().all(|it| it.nodes.contains(&node) || it.is_forgotten || it.entries.contains(&dot))
    }

    /// Whether this server has to wait for a batch before it deletes a key with this expiry. It need not if the batch
    /// may be in a lost tail, or if a clock in the batch's region had passed the expiry before. Nor is its own region
    /// a peer: a primary that sentinels have deposed knows nothing of its successor.
    pub fn is_in_time(&self, node: usize, dot: Dot, expiry_ms: i64) -> bool {
        let writer = &self.writers[&dot.writer];
        let is_forgotten =
            [writer.region, self.region_of(node)].iter().any(|it| self.regions[*it].is_forgotten);
        writer.region != self.region_of(node)
            && !writer.is_superseded
            && !is_forgotten
            && self.clocks[&dot] < expiry_ms
    }
}

impl Region {
    fn on_epoch(&mut self, epoch: Epoch, vector: &Vector) -> Checked {
        if self.latest.as_ref().is_some_and(|(latest, _)| *latest >= epoch) {
            return Ok(());
        }
        self.latest = Some((epoch, vector.clone()));
        let text = |dot| {
            format!("a group has rolled back the batch {dot}, which it had sent or confirmed to a peer")
        };
        vector.lacks(&self.promised).map_or(Ok(()), |dot| Err(COMMITTED.broken(text(dot)).into()))
    }
}
