//! The clients and the operator of a replication scenario.

use std::time::Duration;

use super::modes::Mode;
use crate::failover::{Operator, Rule};
use crate::random::Random;
use crate::run::Run;
use crate::topology::Replicated;
use crate::workload::producer::Producer;
use crate::workload::replicated::{DATABASES, Reader, Writer};
use crate::workload::waiting::Waiter;
use crate::workload::wild;

const WRITERS: u8 = 4;
const PRODUCERS: u8 = 2;
const WILD_PAUSE_MAX: Duration = Duration::from_millis(800);
/// The number of the first producer's stream. The others follow it.
const PRODUCERS_FROM: u8 = 50;

/// Starts them, each on a machine of its own. The operator is the last, since fault injectors look for it there.
pub(super) fn add_all(run: &Run<Replicated>, mode: &'static Mode, random: &mut Random) {
    (0..WRITERS).for_each(|number| add_writer(run, mode, number));
    let (sim, shared) = (run.sim.clone(), run.shared.clone());
    run.add_client("reader", None, move || {
        Reader { shared: shared.clone(), random: sim.random("reader", 0) }.work()
    });
    let (sim, shared) = (run.sim.clone(), run.shared.clone());
    run.add_client("waiter", None, move || {
        Waiter { shared: shared.clone(), random: sim.random("waiter", 0) }.work()
    });
    (0..PRODUCERS).for_each(|number| add_producer(run, number));
    run.add_wild_client(wild::Options::pausing(WILD_PAUSE_MAX));
    run.add_resident_client();
    add_operator(run, mode, random);
}

fn add_writer(run: &Run<Replicated>, mode: &'static Mode, number: u8) {
    let (sim, shared, answers) = (run.sim.clone(), run.shared.clone(), run.expect_answers());
    let (asks, db) = (mode.asks[usize::from(number) % mode.asks.len()], usize::from(number) % DATABASES);
    let only_scripts = number < mode.scripters;
    run.add_client(&format!("writer {number}"), None, move || {
        let random = sim.random("writer", number.into());
        Writer { shared: shared.clone(), random, asks, db, only_scripts, rounds: answers.clone() }.work()
    });
}

fn add_producer(run: &Run<Replicated>, number: u8) {
    let (sim, shared, name) = (run.sim.clone(), run.shared.clone(), format!("producer {number}"));
    run.add_client(&name.clone(), None, move || {
        let (random, stream) =
            (sim.random("producer", number.into()), format!("stream:{}", PRODUCERS_FROM + number));
        Producer { shared: shared.clone(), random, name: name.clone(), stream }.work()
    });
}

fn add_operator(run: &Run<Replicated>, mode: &'static Mode, random: &mut Random) {
    let rule = mode.rules.get(random.below(mode.rules.len() as u64) as usize).copied();
    if let Some(rule) = rule {
        run.sim.count(&format!("promotion by rule {rule:?}").to_lowercase());
    }
    let down_after = Duration::from_millis(500 + random.below(1500));
    let (sim, shared, busy) = (run.sim.clone(), run.shared.clone(), run.is_failing_over());
    run.add_client("operator", None, move || {
        let operator = Operator {
            shared: shared.clone(),
            random: sim.random("operator", 0),
            rule: rule.unwrap_or(Rule::Furthest),
            shape: mode.shape,
            promotes: rule.is_some(),
            down_after,
            busy: busy.clone(),
            replication_id: String::new(),
        };
        operator.keep_watch()
    });
}
