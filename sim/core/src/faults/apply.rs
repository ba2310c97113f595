//! Applies faults to the simulated world. All fault injectors call this, so that a kind of fault does the
//! same in every scenario. An injector chooses when a fault happens, which nodes it affects, and how severe it
//! is.
//!
//! [`Harm`] says what each kind means.

use std::ops::Range;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::{BadLink, Harm, LINK_LOSS};

use crate::environment::NodeId;
use crate::options::{DiskSettings, LinkSettings};
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;

/// A fault of links.
#[doc(hidden)]
pub struct LinkFault {
    /// The links, each in one direction.
    pub links: Vec<(NodeId, NodeId)>,
    /// Slow, lossy or thin. `None` means that nothing passes.
    pub harm: Option<Harm>,
    /// How bad slow and thin links are.
    pub bad: BadLink,
}

impl LinkFault {
    /// Nothing passes over these links.
    pub fn cut(links: Vec<(NodeId, NodeId)>) -> LinkFault {
        LinkFault { links, harm: None, bad: BadLink::default() }
    }

    /// Applies the fault.
    pub fn begin(&self, sim: &Simulation) {
        self.change(sim, |link| match self.harm {
            Some(Harm::Slow) => link.latency = self.bad.latency.clone(),
            Some(Harm::Lossy) => link.loss = LINK_LOSS,
            Some(_) => link.rate = Some(self.bad.rate),
            None => link.down = true,
        });
    }

    /// Undoes this fault. Others of the same links stay.
    pub fn end(&self, sim: &Simulation) {
        let usual = LinkSettings::default();
        self.change(sim, |link| match self.harm {
            Some(Harm::Slow) => link.latency = usual.latency.clone(),
            Some(Harm::Lossy) => link.loss = usual.loss,
            Some(_) => link.rate = usual.rate,
            None => link.down = usual.down,
        });
    }

    fn change(&self, sim: &Simulation, change: impl Fn(&mut LinkSettings)) {
        self.links.iter().for_each(|(from, to)| sim.change_link(*from, *to, &change));
    }
}

/// One or both directions of the link between two machines. The lowest two bits of `bits` choose them.
#[doc(hidden)]
pub fn directions(one: NodeId, other: NodeId, bits: u64) -> Vec<(NodeId, NodeId)> {
    let both = [(one, other), (other, one)].into_iter().enumerate();
    both.filter(|(bit, _)| bits >> bit & 1 != 0).map(|(_, link)| link).collect()
}

/// Cuts off a group of machines from others for this time.
#[doc(hidden)]
pub async fn part(sim: &Simulation, group: &[NodeId], others: &[NodeId], lasting: Duration) {
    part_until(sim, group, others, SimRuntime::sleep(lasting)).await
}

#[doc(hidden)]
pub async fn part_until(sim: &Simulation, group: &[NodeId], others: &[NodeId], end: impl Future) {
    sim.partition(group, others);
    end.await;
    sim.join(group, others);
}

/// Stops processes for this time. One that is killed meanwhile is not continued.
#[doc(hidden)]
pub async fn pause(sim: &Simulation, nodes: &[NodeId], lasting: Duration) {
    pause_until(sim, nodes, SimRuntime::sleep(lasting)).await
}

pub(super) async fn pause_until(sim: &Simulation, nodes: &[NodeId], end: impl Future) {
    nodes.iter().for_each(|node| sim.pause(*node));
    end.await;
    nodes.iter().for_each(|node| sim.resume_if_paused(*node));
}

/// Ends a process: by a power loss, or by SIGKILL. With [`Harm::Wipe`] its disk is empty afterwards.
#[doc(hidden)]
pub fn end_process(sim: &Simulation, node: NodeId, harm: Harm) {
    match harm {
        Harm::PowerLoss => sim.power_loss(node),
        _ => sim.crash(node),
    }
    if harm == Harm::Wipe {
        sim.erase_disk(node);
    }
}

/// Sets the wall clocks right that are wrong by more than this.
#[doc(hidden)]
pub fn correct_clocks(sim: &Simulation, nodes: &[NodeId], error_max_ms: i64) {
    for node in nodes {
        let error_ms = sim.wall_clock_of(*node).millis() - sim.wall_clock_of(NodeId::SCENARIO).millis();
        if error_ms.abs() > error_max_ms {
            sim.jump_wall_clock(*node, -1000 * error_ms);
        }
    }
}

/// How long the operations of a slow disk take.
#[doc(hidden)]
pub struct SlowDisk {
    /// A sync.
    pub sync: Range<Duration>,
    /// A read or a write, which block the process.
    pub block: Range<Duration>,
}

/// Makes a disk slow or full, or makes its syncs fail. An SSD with cold values may get a fault too.
#[doc(hidden)]
pub fn break_disk(sim: &Simulation, node: NodeId, harm: Harm, slow: &SlowDisk) {
    crate::flex::break_ssd(sim, node);
    let used = sim.used_bytes(node);
    sim.change_disk(node, |disk| match harm {
        Harm::FullDisk => disk.capacity_bytes = used,
        Harm::SyncErrors => disk.sync_error = 1.0,
        _ => {
            disk.sync_latency = slow.sync.clone();
            disk.read_latency = slow.block.clone();
            disk.write_latency = slow.block.clone();
        }
    });
}

/// Undoes [`break_disk`]. Other faults of the disk stay.
#[doc(hidden)]
pub fn mend_disk(sim: &Simulation, node: NodeId, harm: Harm) {
    crate::flex::mend_ssd(node);
    let usual = DiskSettings::default();
    sim.change_disk(node, |disk| match harm {
        Harm::FullDisk => disk.capacity_bytes = usual.capacity_bytes,
        Harm::SyncErrors => disk.sync_error = usual.sync_error,
        _ => {
            disk.sync_latency = usual.sync_latency;
            disk.read_latency = usual.read_latency;
            disk.write_latency = usual.write_latency;
        }
    });
}
