//! Injects the faults of `sim-fault` lines.

use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::loss::Kept;
use seawall_runtime::Runtime;
use seawall_scenario::{Harm, Host, SimFault, SimHarm};

use super::Shared;
use crate::environment::{NodeId, Status};
use crate::faults::apply;
use crate::options::{DiskSettings, LinkSettings};
use crate::runtime::SimRuntime;

/// An aimed fault waits for its point for this time.
const POINT_MAX: Duration = Duration::from_secs(30);

/// Starts all faults. `clients` are the clients' machines.
pub(super) fn start(shared: &Rc<Shared>, clients: &[NodeId], told: &Rc<RefCell<Vec<String>>>) {
    for fault in &shared.scenario.plan.sim_faults {
        let injector = Injector { shared: shared.clone(), clients: clients.to_vec(), fault: fault.clone() };
        let told = told.clone();
        shared.run.inject(async move {
            let line = injector.strike().await;
            told.borrow_mut().push(line);
        });
    }
}

struct Injector {
    shared: Rc<Shared>,
    clients: Vec<NodeId>,
    fault: SimFault,
}

impl Injector {
    /// Returns a line about what was done.
    async fn strike(&self) -> String {
        let (Shared { run, began, .. }, fault) = (&*self.shared, &self.fault);
        SimRuntime::sleep((*began + fault.at).saturating_sub(run.now())).await;
        if !self.wait_for_point().await {
            return format!("{}: not injected, since no server has reached its point", fault.what());
        }
        let from = run.now();
        let window = run.shared.ledger.borrow_mut().fault_begins(&fault.what(), from);
        self.set(true);
        SimRuntime::sleep(fault.lasting).await;
        for host in fault.hosts.iter().filter(|_| fault.harm == SimHarm::SlowCpu) {
            run.sim.finish_slow_work(self.machine(*host)).await;
        }
        self.set(false);
        run.shared.ledger.borrow_mut().fault_ends(window, run.now());
        let seconds = |at: Duration| (at - *began).as_secs_f64();
        format!("{} from {:.1} to {:.1} s", fault.what(), seconds(from), seconds(run.now()))
    }

    /// False if the fault is aimed at a point that no server reaches in time.
    async fn wait_for_point(&self) -> bool {
        let Some(point) = self.fault.point.clone() else { return true };
        let met = self.shared.run.sim.next_event(move |met| met.name == point);
        SimRuntime::timeout(POINT_MAX, met).await.is_ok()
    }

    /// Applies the fault, or undoes it.
    fn set(&self, is_on: bool) {
        let (sim, fault) = (&self.shared.run.sim, &self.fault);
        if fault.harm == SimHarm::ShortIo {
            return sim.set_short_io(if is_on { self.severity() } else { 0.0 });
        }
        for host in &fault.hosts {
            if fault.peers.is_empty() {
                if is_on { self.harm(*host) } else { self.mend(*host) }
            }
            let ways = if fault.is_two_way { 0b11 } else { 0b01 };
            let links = fault
                .peers
                .iter()
                .flat_map(|peer| apply::directions(self.machine(*host), self.machine(*peer), ways));
            links.for_each(|(from, to)| self.set_link(from, to, is_on));
        }
    }

    fn set_link(&self, from: NodeId, to: NodeId, is_on: bool) {
        let (sim, usual) = (&self.shared.run.sim, LinkSettings::default());
        match self.fault.harm {
            SimHarm::Reset if is_on => _ = sim.reset_connections(from, to),
            SimHarm::Reset => {}
            harm => sim.change_link(from, to, |link| match harm {
                SimHarm::Slow => link.latency = if is_on { self.times() } else { usual.latency },
                SimHarm::Lossy => link.loss = if is_on { self.severity() } else { usual.loss },
                SimHarm::Thin => link.rate = is_on.then_some(self.severity() as u64),
                _ => link.down = is_on,
            }),
        }
    }

    fn harm(&self, host: Host) {
        let (sim, machine) = (&self.shared.run.sim, self.machine(host));
        match self.fault.harm {
            // A client that started again would send its requests twice.
            SimHarm::Kill | SimHarm::PowerLoss | SimHarm::Wipe if matches!(host, Host::Client(_)) => {
                sim.pause(machine)
            }
            SimHarm::Kill => apply::end_process(sim, machine, Harm::Kill),
            SimHarm::PowerLoss => apply::end_process(sim, machine, Harm::PowerLoss),
            SimHarm::Wipe => self.wipe(host),
            SimHarm::Pause => sim.pause(machine),
            SimHarm::SlowCpu => sim.set_cpu_slowdown(machine, Some(self.severity() as u64)),
            SimHarm::Jump => sim.jump_wall_clock(machine, (self.severity() * 1e6) as i64),
            SimHarm::Drift => sim.set_clock_drift(machine, self.severity() as i64),
            SimHarm::SlowDisk => sim.change_disk(machine, |disk| disk.sync_latency = self.times()),
            _ => sim.change_disk(machine, |disk| disk.write_latency = self.times()),
        }
    }

    fn wipe(&self, host: Host) {
        if let Host::Node(node) = host {
            self.shared.run.before_destroying_disk(node, Harm::Wipe);
        }
        apply::end_process(&self.shared.run.sim, self.machine(host), Harm::Wipe);
    }

    fn mend(&self, host: Host) {
        let (sim, machine, usual) = (&self.shared.run.sim, self.machine(host), DiskSettings::default());
        match self.fault.harm {
            SimHarm::Kill | SimHarm::PowerLoss | SimHarm::Wipe if !matches!(host, Host::Client(_)) => {
                self.restart(host)
            }
            SimHarm::Jump | SimHarm::Drift => {}
            SimHarm::SlowCpu => sim.set_cpu_slowdown(machine, None),
            SimHarm::SlowDisk => sim.change_disk(machine, |disk| disk.sync_latency = usual.sync_latency),
            SimHarm::SlowWrites => sim.change_disk(machine, |disk| disk.write_latency = usual.write_latency),
            _ => sim.resume_if_paused(machine),
        }
    }

    fn restart(&self, host: Host) {
        let (run, machine) = (&self.shared.run, self.machine(host));
        match host {
            Host::Node(node) if self.fault.harm == SimHarm::Wipe => run.shared.restart(node, Kept::Nothing),
            Host::Node(node) => {
                run.shared.restart(node, run.persistence.kept(node == run.shared.primary.get()))
            }
            _ if matches!(run.sim.status(machine), Status::Ended | Status::Off) => run.sim.restart(machine),
            _ => {}
        }
    }

    fn machine(&self, host: Host) -> NodeId {
        let run = &self.shared.run;
        match host {
            Host::Node(node) => run.machine(node),
            Host::Sentinel(number) => run.topology.machines()[number].id,
            Host::Operator => run.topology.machines()[0].id,
            Host::Client(number) => self.clients[number],
        }
    }

    fn severity(&self) -> f64 {
        self.fault.by.unwrap_or_default()[0]
    }

    fn times(&self) -> Range<Duration> {
        let [least, most] = self.fault.by.unwrap_or_default().map(Duration::from_secs_f64);
        least..most
    }
}
