//! Turns the faults of a recorded run into lines of a file: `fault` if that says the same, and otherwise `sim-fault`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seawall_scenario::{Harm, Host, SimFault, SimHarm, Strike, Victim, schedule};

use super::LeftOut;
use super::deployment::Machines;
use super::requests::{Order, Sent};
use crate::deployment::Number;
use crate::environment::NodeId;
use crate::events::{Fault, FaultKind, Record, What};
use crate::shrink::draft::Draft;

/// A fault that has outlasted the run ends this much later, since a check may take longer with other noise.
const OVERTIME: Duration = Duration::from_secs(1);
/// Syncs fail for this time before and after one that a trap has made fail.
const AROUND_TRAP: Duration = Duration::from_millis(20);
/// All servers of a file begin as members. So one that joins has to leave first, and comes back after this time.
const ABSENCE: Duration = Duration::from_millis(100);

pub(super) fn add(
    draft: &mut Draft,
    record: &Record,
    machines: &Machines,
    sent: &Sent,
    left_out: &mut LeftOut,
) {
    let mut writer = Writer { draft, record, machines, sent };
    sent.orders.iter().for_each(|order| writer.add_order(order));
    writer.add_moves();
    for fault in &record.faults {
        if writer.add_fault(fault).is_none() {
            left_out.insert(fault.kind.name().into());
        }
    }
}

struct Writer<'a> {
    draft: &'a mut Draft,
    record: &'a Record,
    machines: &'a Machines<'a>,
    sent: &'a Sent,
}

impl Writer<'_> {
    fn add_order(&mut self, order: &Order) {
        if order.is("SHUTDOWN") {
            self.add_stop(order.node, order.at);
        } else if order.is("CLUSTER FAILOVER") {
            self.push(Victim::Node(order.node), Harm::Failover, order.at, Duration::ZERO);
        } else if order.is("FAILOVER") && !order.is("FAILOVER ABORT") {
            self.push(Victim::Replica, Harm::Failover, order.at, Duration::ZERO);
        } else if order.is("GROUP LEAVE") || order.is("GROUP JOIN") {
            self.push(Victim::Node(order.node), Harm::Leave, order.at, ABSENCE);
        }
    }

    /// A file says for how long slots move, but not which.
    fn add_moves(&mut self) {
        let mut times = self.sent.orders.iter().filter(|it| it.is("CLUSTER MIGRATESLOTS")).map(|it| it.at);
        if let Some((first, last)) = times.next().zip(times.next_back()) {
            self.push(Victim::Any, Harm::MoveSlots, first, last.saturating_sub(first));
        }
    }

    /// `None` if a file cannot say it.
    fn add_fault(&mut self, fault: &Fault) -> Option<()> {
        let (at, lasting) = (fault.from, self.lasting(fault));
        let (harm, by) = match fault.kind {
            FaultKind::Kill | FaultKind::PowerLoss if self.has_meanwhile(fault, FaultKind::ErasedDisk) => {
                (SimHarm::Wipe, None)
            }
            FaultKind::Kill if self.is_group() && self.has_meanwhile(fault, FaultKind::FlippedBit) => {
                return self.add_server_fault(fault);
            }
            FaultKind::Kill => (SimHarm::Kill, None),
            FaultKind::PowerLoss => (SimHarm::PowerLoss, None),
            FaultKind::Pause => (SimHarm::Pause, None),
            FaultKind::Partition | FaultKind::Cut => (SimHarm::Cut, None),
            FaultKind::Reset => (SimHarm::Reset, None),
            FaultKind::SlowLink => (SimHarm::Slow, Some(up_to(amount(fault)?))),
            FaultKind::SlowDisk => (SimHarm::SlowDisk, Some(up_to(amount(fault)?))),
            FaultKind::LossyLink => (SimHarm::Lossy, Some([amount(fault)? / 100.0; 2])),
            FaultKind::ThinLink => (SimHarm::Thin, Some([amount(fault)?.max(100.0); 2])),
            FaultKind::ClockJump => (SimHarm::Jump, Some([amount(fault)?.clamp(-1e6, 1e6); 2])),
            FaultKind::ClockDrift => {
                (SimHarm::Drift, Some([(amount(fault)? * 1e7).round().clamp(-1e8, 1e8); 2]))
            }
            FaultKind::Other("slow CPU") => (SimHarm::SlowCpu, Some([amount(fault)?; 2])),
            FaultKind::ShortIo => (SimHarm::ShortIo, Some([0.3; 2])),
            _ => return self.add_server_fault(fault),
        };
        let lasting = if harm == SimHarm::Drift { Duration::ZERO } else { lasting };
        let blank = SimFault {
            harm,
            hosts: Vec::new(),
            peers: Vec::new(),
            is_two_way: false,
            by,
            at,
            lasting,
            point: None,
        };
        self.aim(blank, fault).into_iter().for_each(|fault| self.push_sim_fault(fault));
        Some(())
    }

    /// Adds a fault that has no `sim-fault`.
    fn add_server_fault(&mut self, fault: &Fault) -> Option<()> {
        let Host::Node(node) = self.machines.host(*fault.nodes.first()?)? else { return None };
        let (victim, at, detail) = (Victim::Node(node), fault.from, fault.detail.to_lowercase());
        let is_added = match fault.kind {
            FaultKind::Terminate => self.add_stop(node, at),
            FaultKind::FullDisk => self.push(victim, Harm::FullDisk, at, self.lasting(fault)),
            FaultKind::DiskErrors if detail.contains("sync") => {
                self.push(victim, Harm::SyncErrors, at, self.lasting(fault))
            }
            FaultKind::Trap if detail.contains("sync") && detail.contains("fail") => {
                self.push(victim, Harm::SyncErrors, at.saturating_sub(AROUND_TRAP), 2 * AROUND_TRAP)
            }
            FaultKind::Kill => self.push(victim, Harm::Rot, at, self.lasting(fault)),
            kind => kind == FaultKind::ErasedDisk || kind == FaultKind::FlippedBit && self.is_group(),
        };
        is_added.then_some(())
    }

    /// An orderly stop lasts until the next start.
    fn add_stop(&mut self, node: Number, at: Duration) -> bool {
        let mut starts =
            self.record.events.iter().filter(|event| event.what == What::Started && event.at >= at);
        let next = starts.find(|event| self.machines.host(event.node) == Some(Host::Node(node)));
        self.push(Victim::Node(node), Harm::Restart, at, next.map_or(self.record.end, |event| event.at) - at)
    }

    /// Returns false if a fault of that kind is in force then, which a file does not allow.
    fn push(&mut self, victim: Victim, harm: Harm, at: Duration, lasting: Duration) -> bool {
        self.draft.faults.push(Strike { fault: seawall_scenario::Fault::To(victim, harm), at, lasting });
        let is_allowed = schedule::check(&self.draft.faults, usize::MAX).is_ok();
        self.draft.faults.truncate(self.draft.faults.len() - usize::from(!is_allowed));
        is_allowed
    }

    fn push_sim_fault(&mut self, fault: SimFault) {
        let same = [
            (SimHarm::Kill, Harm::Kill),
            (SimHarm::PowerLoss, Harm::PowerLoss),
            (SimHarm::Pause, Harm::Pause),
            (SimHarm::Wipe, Harm::Wipe),
        ];
        match (&fault.hosts[..], same.iter().find(|(harm, _)| *harm == fault.harm)) {
            ([Host::Node(node)], Some((_, harm)))
                if self.push(Victim::Node(*node), *harm, fault.at, fault.lasting) => {}
            _ => self.draft.sim_faults.push(fault),
        }
    }

    /// Gives a fault its machines. Links that are not all those between two groups take several lines.
    fn aim(&self, blank: SimFault, fault: &Fault) -> Vec<SimFault> {
        let between = |from: &[NodeId], to: &[NodeId], is_two_way| {
            let (hosts, peers) = (self.hosts(from), self.hosts(to));
            (!hosts.is_empty() && peers.is_empty() == to.is_empty()).then(|| SimFault {
                hosts,
                peers,
                is_two_way,
                ..blank.clone()
            })
        };
        match blank.harm {
            SimHarm::ShortIo => vec![blank],
            SimHarm::Reset => Vec::from_iter(between(&fault.nodes[..1], &fault.nodes[1..], true)),
            SimHarm::Cut | SimHarm::Slow | SimHarm::Lossy | SimHarm::Thin => groups(&fault.links)
                .into_iter()
                .filter_map(|(from, to, is_two_way)| between(&from, &to, is_two_way))
                .collect(),
            _ => Vec::from_iter(between(&fault.nodes, &[], false)),
        }
    }

    fn hosts(&self, machines: &[NodeId]) -> Vec<Host> {
        let clients =
            self.sent.clients.iter().enumerate().filter(|(_, (machine, _))| machines.contains(machine));
        let others = machines.iter().filter_map(|machine| self.machines.host(*machine));
        Vec::from_iter(others.chain(clients.map(|(client, _)| Host::Client(client))).collect::<BTreeSet<_>>())
    }

    fn lasting(&self, fault: &Fault) -> Duration {
        fault.until.unwrap_or(self.record.end + OVERTIME) - fault.from
    }

    fn is_group(&self) -> bool {
        self.machines.topology.is_strong()
    }

    /// Whether a fault of this kind strikes the node while it is down.
    fn has_meanwhile(&self, end: &Fault, kind: FaultKind) -> bool {
        let is_meanwhile = |at: Duration| end.from <= at && at <= end.from + self.lasting(end);
        self.record.faults.iter().any(|it| it.kind == kind && it.nodes == end.nodes && is_meanwhile(it.from))
    }
}

/// Divides links into groups, each with all links from some machines to others, and whether it has those back too.
fn groups(links: &[(NodeId, NodeId)]) -> Vec<(Vec<NodeId>, Vec<NodeId>, bool)> {
    let (mut targets, mut sources) = (BTreeMap::<_, BTreeSet<_>>::new(), BTreeMap::<Vec<_>, Vec<_>>::new());
    links.iter().for_each(|(from, to)| _ = targets.entry(*from).or_default().insert(*to));
    targets.into_iter().for_each(|(from, to)| sources.entry(Vec::from_iter(to)).or_default().push(from));
    let each = sources.iter().map(|(to, from)| (from.clone(), to.clone(), sources.get(from) == Some(to)));
    each.filter(|(from, to, is_two_way)| !is_two_way || from <= to).collect()
}

/// The first number in the details of a fault. A time is in seconds.
fn amount(fault: &Fault) -> Option<f64> {
    let word = fault.detail.split(' ').find(|word| word.contains(|sign: char| sign.is_ascii_digit()))?;
    match word.strip_suffix("ms") {
        Some(millis) => millis.parse().ok().map(|millis: f64| millis / 1000.0),
        None => word.trim_end_matches('s').parse().ok(),
    }
}

/// The record has only the end of a range of times.
fn up_to(seconds: f64) -> [f64; 2] {
    [(seconds.min(60.0) * 250.0).floor() / 1000.0, seconds.min(60.0)]
}
