//! A run in which the simulation has fallen behind the real clock may have failed for that reason: to the program, its
//! servers seemed to stand still. Such a run is repeated, and is never held against the program.

use std::time::Duration;

use seawall_report::markup::counted;
use seawall_sim::verdict::{Comeback, Kind, Verdict};

use super::judging::Judging;

/// A run is made at most this often.
pub const ATTEMPTS_MAX: usize = 3;

/// Whether a run has not passed for a reason that a stall can cause. A server that has lost a write has done so at any
/// speed.
pub fn depends_on_time(verdict: &Verdict, judging: &Judging) -> bool {
    verdict.findings.iter().any(|it| it.kind != Kind::Lost && judging.fails(it, verdict))
        || verdict.doubt.is_some()
}

/// Takes back what the lag may have caused.
pub fn excuse(verdict: &mut Verdict, lag: Duration, attempts: usize) {
    let seen = verdict.findings.extract_if(.., |it| it.kind != Kind::Lost && !it.is_accepted);
    let seen = Vec::from_iter(seen.map(|it| it.summary).chain(verdict.doubt.take()));
    verdict.comeback = Comeback::Unknown;
    verdict.doubt = Some(format!(
        "the simulator was up to {:.1} s behind the real clock, in {}. The machine is too busy, or the \
        program sends more than can be simulated. That may be why {}. --max-lag any judges the run all the same",
        lag.as_secs_f64(),
        counted(attempts as u64, "attempt"),
        seen.first().map_or("it did not pass", String::as_str)
    ));
}
