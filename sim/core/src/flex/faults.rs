//! Faults of the SSD in groups and clusters. Each lasts as long as a fault of the machine's other disk, when the checks
//! already expect less of that machine. None loses a value, so none ends a process.

use std::time::Duration;

use super::{invariants, is_on, on_ssd};
use crate::disk::ssd::SsdFaults;
use crate::environment::NodeId;
use crate::simulation::Simulation;
use crate::variation;

/// Its name, and how it begins.
type Fault = (&'static str, fn(&mut SsdFaults));

const FAULTS: [Fault; 5] = [
    ("slow", |it| (it.slow, it.delay) = (0.1, Duration::ZERO..Duration::from_millis(15))),
    ("full", |it| it.is_full = true),
    ("write errors", |it| it.write_error = 0.1),
    ("no writes", |it| it.write_error = 1.0),
    ("single read errors", |it| it.single_read_error = 0.3),
];

/// Draws from a stream of its own, so the injector's other choices stay the same.
pub(crate) fn break_ssd(sim: &Simulation, node: NodeId) {
    if is_on() && invariants::is_member(node) && variation::takes_place(|| "ssd") {
        let number = sim.true_time().as_nanos() as u64 + u64::from(node.0);
        let (name, begin) = sim.random("ssd faults", number).pick(&FAULTS);
        sim.count(&format!("ssd: {name}"));
        on_ssd(node, |ssd| begin(&mut ssd.faults));
    }
}

pub(crate) fn mend_ssd(node: NodeId) {
    if is_on() {
        on_ssd(node, |ssd| ssd.faults = SsdFaults::default());
    }
}
