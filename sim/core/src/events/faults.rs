//! Turns changes of the world into faults with a begin and an end.
//!
//! The world reports the new state of a link, a disk or a process. A fault begins when that state becomes unusual,
//! and ends when it is usual again, whichever injector did that.

use std::time::Duration;

use super::What;
use super::sink::{self, Sink};
use crate::coverage::Counter;
use crate::environment::NodeId;
use crate::options::{DiskSettings, LinkSettings};

macro_rules! kinds {
    ($($kind:ident => $name:literal,)*) => {
        /// The kind of a fault.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[non_exhaustive]
        pub enum FaultKind {
            $(#[doc = concat!("Name in reports: ", $name, ".")] $kind,)*
            /// Another kind, with its name in reports.
            Other(&'static str),
        }

        impl FaultKind {
            /// Its name in reports.
            pub fn name(self) -> &'static str {
                match self {
                    $(FaultKind::$kind => $name,)*
                    FaultKind::Other(name) => name,
                }
            }
        }
    };
}

kinds! {
    Kill => "kill",
    PowerLoss => "power loss",
    Terminate => "SIGTERM",
    Pause => "pause",
    Partition => "partition",
    Cut => "cut",
    SlowLink => "slow link",
    LossyLink => "lossy link",
    ThinLink => "thin link",
    ResettingLink => "resetting link",
    LateSegments => "late segments",
    Reset => "reset",
    ShortIo => "short I/O",
    NameChange => "name change",
    ClockJump => "clock jump",
    ClockDrift => "clock drift",
    SlowDisk => "slow disk",
    FullDisk => "full disk",
    DiskErrors => "disk errors",
    Trap => "disk trap",
    FlippedBit => "flipped bit",
    ErasedDisk => "erased disk",
    ReplacedFile => "replaced file",
}

/// One direction of a link.
type Link = (NodeId, NodeId);

/// Something that the world has done to machines.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Fault {
    /// Its kind.
    pub kind: FaultKind,
    /// The machines that it strikes; none if it strikes all. Of a partition: those that are cut off.
    pub nodes: Vec<NodeId>,
    /// The links that it strikes, each in one direction.
    pub links: Vec<(NodeId, NodeId)>,
    /// How severe it is, or what else there is to know. May be empty.
    pub detail: String,
    /// When it began.
    pub from: Duration,
    /// When it ended: `from` if it took no time, `None` if it outlasted the run. A kill ends with the restart.
    pub until: Option<Duration>,
}

/// The faults that have not ended: their indexes, each with the links that it still strikes.
#[derive(Default)]
pub(super) struct OpenFaults(Vec<(usize, Vec<Link>)>);

impl Sink {
    fn add_fault(&mut self, kind: FaultKind, nodes: Vec<NodeId>, links: Vec<Link>, detail: String) -> usize {
        let (index, first) = (self.record.faults.len(), nodes.first().copied());
        self.record.faults.push(Fault { kind, nodes, links, detail, from: self.now, until: None });
        self.push(first.unwrap_or(NodeId::SCENARIO), What::FaultBegins(index));
        index
    }

    fn open_fault(&mut self, kind: FaultKind, nodes: Vec<NodeId>, links: Vec<Link>, detail: String) {
        let index = self.add_fault(kind, nodes, links.clone(), detail);
        self.open.0.push((index, links));
    }

    /// Ends the open faults that meet a condition. It may take links from them.
    fn close_faults(&mut self, is_over: impl Fn(&Fault, &mut Vec<Link>) -> bool) {
        let faults = &self.record.faults;
        let over = self.open.0.extract_if(.., |(index, links)| is_over(&faults[*index], links));
        for (index, _) in over.collect::<Vec<_>>() {
            let fault = &mut self.record.faults[index];
            fault.until = Some(self.now);
            let first = fault.nodes.first().copied();
            self.push(first.unwrap_or(NodeId::SCENARIO), What::FaultEnds(index));
        }
    }

    fn set_fault(&mut self, kind: FaultKind, nodes: &[NodeId], detail: Option<String>) {
        let is_meant = |fault: &Fault| fault.kind == kind && fault.nodes == nodes && fault.links.is_empty();
        let is_same = |fault: &Fault| is_meant(fault) && Some(&fault.detail) == detail.as_ref();
        if !self.open.0.iter().any(|(index, _)| is_same(&self.record.faults[*index])) {
            self.close_faults(|fault, _| is_meant(fault));
            detail.into_iter().for_each(|detail| self.open_fault(kind, nodes.to_vec(), Vec::new(), detail));
        }
    }

    fn set_link_fault(&mut self, kind: FaultKind, link: Link, detail: Option<String>) {
        let is_meant = |fault: &Fault| {
            fault.kind == kind || (fault.kind, kind) == (FaultKind::Partition, FaultKind::Cut)
        };
        let has_it = |(index, links): &(usize, Vec<Link>)| {
            is_meant(&self.record.faults[*index]) && links.contains(&link)
        };
        match (detail, self.open.0.iter().any(has_it)) {
            (Some(detail), false) => self.strike_link(kind, link, detail),
            (None, true) => self.close_faults(|fault, links| {
                is_meant(fault)
                    && links.extract_if(.., |other| *other == link).count() > 0
                    && links.is_empty()
            }),
            _ => {}
        }
    }

    /// Links that get the same fault in one step are one fault.
    fn strike_link(&mut self, kind: FaultKind, link: Link, detail: String) {
        let is_last = |index: usize| {
            self.record.events.last().is_some_and(|event| event.what == What::FaultBegins(index))
        };
        let is_same = |fault: &Fault| (fault.kind, fault.from, &fault.detail) == (kind, self.now, &detail);
        let last = self
            .open
            .0
            .last_mut()
            .filter(|(index, _)| is_last(*index) && is_same(&self.record.faults[*index]));
        let Some((index, links)) = last else {
            return self.open_fault(kind, vec![link.0, link.1], vec![link], detail);
        };
        links.push(link);
        let fault = &mut self.record.faults[*index];
        fault.links.push(link);
        let more: Vec<NodeId> =
            [link.0, link.1].into_iter().filter(|node| !fault.nodes.contains(node)).collect();
        fault.nodes.extend(more);
    }
}

/// Notes a fault that takes no time.
pub(crate) fn instant(kind: FaultKind, nodes: &[NodeId], detail: impl FnOnce() -> String) {
    sink::with(|sink| {
        let index = sink.add_fault(kind, nodes.to_vec(), Vec::new(), detail());
        sink.record.faults[index].until = Some(sink.now);
    });
}

/// Notes that a fault of these machines is in force from now on, with these details. With `None` it is not.
#[doc(hidden)]
pub fn lasting(kind: FaultKind, nodes: &[NodeId], detail: impl FnOnce() -> Option<String>) {
    sink::with(|sink| sink.set_fault(kind, nodes, detail()));
}

/// Notes that a process has started, which ends the kill or power loss before it.
pub(crate) fn process_started(node: NodeId) {
    super::servers::on_start(node);
    sink::with(|sink| {
        [FaultKind::Kill, FaultKind::PowerLoss]
            .into_iter()
            .for_each(|kind| sink.set_fault(kind, &[node], None));
        sink.push(node, What::Started);
    });
}

/// Notes that a process has ended in this way. The pairs count the lost sectors and changes of names.
pub(crate) fn process_ended(node: NodeId, how: Counter, before: [u64; 2], after: [u64; 2]) {
    let lost = || match [after[0] - before[0], after[1] - before[1]] {
        [0, 0] => String::new(),
        [sectors, names] => format!("unsynced and lost: {sectors} sectors, {names} changes of file names"),
    };
    sink::with(|sink| {
        sink.set_fault(FaultKind::Pause, &[node], None);
        match how {
            Counter::NodeCrashes => sink.set_fault(FaultKind::Kill, &[node], Some(String::new())),
            Counter::NodePowerLosses => sink.set_fault(FaultKind::PowerLoss, &[node], Some(lost())),
            _ => sink.push(node, What::Exited),
        }
    });
}

/// Notes a partition, before its links are cut. It lasts until the last of them is restored.
pub(crate) fn partition(group: &[NodeId], others: &[NodeId]) {
    sink::with(|sink| {
        let both = |one: NodeId| others.iter().flat_map(move |other| [(one, *other), (*other, one)]);
        let links: Vec<Link> = group.iter().copied().flat_map(both).collect();
        if !links.is_empty() {
            sink.open_fault(FaultKind::Partition, group.to_vec(), links, String::new());
        }
    });
}

/// Notes the new settings of one direction of a link.
pub(crate) fn link_changed(from: NodeId, to: NodeId, settings: &LinkSettings) {
    sink::with(|sink| {
        of_link(settings)
            .into_iter()
            .for_each(|(kind, detail)| sink.set_link_fault(kind, (from, to), detail));
    });
}

/// Notes the new settings of all links that were not changed individually.
pub(crate) fn all_links_changed(settings: &LinkSettings) {
    sink::with(|sink| {
        of_link(settings).into_iter().for_each(|(kind, detail)| sink.set_fault(kind, &[], detail))
    });
}

/// Notes that all links have the common settings again.
pub(crate) fn links_healed() {
    sink::with(|sink| sink.close_faults(|fault, _| !fault.links.is_empty()));
}

/// Notes the new settings of a disk. Its lies are injected bugs, not faults.
pub(crate) fn disk_changed(node: NodeId, settings: &DiskSettings) {
    sink::with(|sink| {
        of_disk(settings).into_iter().for_each(|(kind, detail)| sink.set_fault(kind, &[node], detail))
    });
}

/// Each fault that a link can have, with its details if it has it.
fn of_link(link: &LinkSettings) -> [(FaultKind, Option<String>); 6] {
    let is_slow = link.latency.end > LinkSettings::default().latency.end;
    let share = |chance: f64| (chance > 0.0).then(|| format!("{:.0} % of the segments", chance * 100.0));
    [
        (FaultKind::Cut, link.down.then(String::new)),
        (FaultKind::SlowLink, is_slow.then(|| format!("up to {:.0?}", link.latency.end))),
        (FaultKind::LossyLink, share(link.loss)),
        (FaultKind::ResettingLink, share(link.reset)),
        (FaultKind::ThinLink, link.rate.map(|rate| format!("{rate} bytes a second"))),
        (
            FaultKind::LateSegments,
            link.late.map(|(text, delay)| format!("those with {text:?} by {delay:.0?}")),
        ),
    ]
}

/// Each fault that a disk can have, with its details if it has it.
fn of_disk(disk: &DiskSettings) -> [(FaultKind, Option<String>); 3] {
    let longest = disk.sync_latency.end.max(disk.read_latency.end).max(disk.write_latency.end);
    let is_slow = longest > DiskSettings::default().sync_latency.end;
    let chances = [("reads", disk.read_error), ("writes", disk.write_error), ("syncs", disk.sync_error)];
    let failing = chances.into_iter().filter(|(_, chance)| *chance > 0.0);
    let failing: Vec<String> =
        failing.map(|(name, chance)| format!("{:.0} % of the {name}", chance * 100.0)).collect();
    [
        (FaultKind::SlowDisk, is_slow.then(|| format!("up to {longest:.0?}"))),
        (
            FaultKind::FullDisk,
            (disk.capacity_bytes < u64::MAX).then(|| format!("at {} bytes", disk.capacity_bytes)),
        ),
        (FaultKind::DiskErrors, (!failing.is_empty()).then(|| failing.join(", "))),
    ]
}
