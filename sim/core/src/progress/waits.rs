//! Each wait has a reason. A request may wait for the work ahead of it, and beyond that only as the rows of [`REASONS`]
//! allow. They are those of docs/waits.md that a steady load can meet. Pure.

use std::ops::Range;
use std::time::Duration;

use super::circumstances::{Breakage, Circumstances};
use crate::deployment::Number;
use crate::events::{Finding, Rule};

const WAIT_HAS_REASON: Rule =
    Rule::new("wait-reason", "A request waits only for the work ahead of it, or for a reason that holds.")
        .of("P18");

/// Round trips, syncs and one tick.
const USUAL_MAX: Duration = Duration::from_millis(200);
/// A failover explains what happens so shortly before or after a change of roles.
pub(super) const FAILOVER_MARGIN: Duration = Duration::from_secs(3);
/// A primary that has stood still for this time may ask its replicas. The server's own limit is a little longer.
const STALL_MIN: Duration = Duration::from_millis(350);
const ANSWER_MAX: Duration = Duration::from_millis(2300);
const ORDER_MAX: Duration = Duration::from_millis(15_300);
const SLOW_REPLICA_MAX: Duration = Duration::from_millis(80);

/// The time from the moment at which a request was the first of its connection until its reply.
#[derive(Clone, Debug)]
pub(crate) struct Wait {
    pub node: Number,
    pub command: String,
    pub time: Range<Duration>,
    /// How long the processors that it needs have worked meanwhile.
    pub work: Duration,
    /// The reason that the server has last given for a long wait.
    pub claimed: Option<String>,
}

/// The name of a reason, and how much of a wait it explains.
type Reason = (&'static str, fn(&Wait, &Circumstances) -> Duration);

const REASONS: [Reason; 5] = [
    ("a fault of its server", |wait, world| world.broken_for(wait.node, &wait.time)),
    ("a failover", |wait, world| wait.all_if(world.has_failover(&wait.time, FAILOVER_MARGIN))),
    ("an earlier fault or script", |wait, world| wait.all_if(world.has_leftover(&wait.time))),
    ("its question after a stall", stall),
    ("a slow replica", |_, world| SLOW_REPLICA_MAX * u32::from(world.has_faults())),
];

/// A replica that has been killed refuses connections. Any other that has left may have been promoted.
fn stall(wait: &Wait, world: &Circumstances) -> Duration {
    let recent = wait.time.start.saturating_sub(ORDER_MAX)..wait.time.end;
    let may_have_left = |breakage| !matches!(breakage, Breakage::Killed | Breakage::Paused);
    if world.broken_for(wait.node, &recent) + wait.work < STALL_MIN {
        Duration::ZERO
    } else if world.faults_in(&recent).any(|it| it.node != wait.node && may_have_left(it.breakage)) {
        ORDER_MAX
    } else {
        ANSWER_MAX
    }
}

impl Wait {
    /// Whether it needs no reason, so that it need not be kept.
    pub fn is_usual(&self) -> bool {
        self.length() <= self.work + USUAL_MAX
    }

    pub fn check(&self, world: &Circumstances) -> Option<Finding> {
        let explained = REASONS.map(|(name, explains)| (name, explains(self, world)));
        let allowed = explained.iter().map(|(_, time)| *time).sum::<Duration>() + self.work + USUAL_MAX;
        (self.length() > allowed).then(|| self.finding(allowed, &explained))
    }

    fn finding(&self, allowed: Duration, explained: &[(&str, Duration)]) -> Finding {
        let Wait { node, command, work, .. } = self;
        let holding = explained.iter().filter(|(_, time)| !time.is_zero());
        let reasons: String = holding.map(|(name, time)| format!(", {time:.2?} for {name}")).collect();
        let claimed = self.claimed.as_ref().map(|it| format!("; the server calls it '{it}'"));
        let text = format!(
            "{command} waits for {:.2?} at node {node}, and only {allowed:.2?} have a reason: {USUAL_MAX:?} as usual, \
             {work:.2?} for the work ahead of it{reasons}{}",
            self.length(),
            claimed.unwrap_or_default()
        );
        WAIT_HAS_REASON.broken(text).servers([*node]).since(self.time.start).at(self.time.end)
    }

    fn length(&self) -> Duration {
        self.time.end - self.time.start
    }

    fn all_if(&self, holds: bool) -> Duration {
        if holds { self.length() } else { Duration::ZERO }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn is_legal(wait_ms: u64, work_ms: u64, world: &Circumstances) -> bool {
        let (time, work) = (at(1000)..at(1000 + wait_ms), at(work_ms));
        Wait { node: 0, command: "INCR".into(), time, work, claimed: None }.check(world).is_none()
    }

    #[test]
    fn without_faults_only_work_explains_a_wait() {
        assert!(is_legal(500, 300, &Circumstances::default()));
        assert!(!is_legal(500, 100, &Circumstances::default()));
    }

    #[test]
    fn a_stalled_primary_waits_long_only_for_a_replica_that_may_still_run() {
        let after_stall = |breakage| {
            let mut world = Circumstances::default();
            world.note_fault(0, Breakage::Paused, at(1000));
            world.note_fault(1, breakage, at(1100));
            world.note_repair(0, Breakage::Paused, at(1600));
            world
        };
        assert!(is_legal(2600, 0, &after_stall(Breakage::Killed)));
        assert!(!is_legal(15_000, 0, &after_stall(Breakage::Killed)));
        assert!(is_legal(15_000, 0, &after_stall(Breakage::PowerOff)));
    }

    #[test]
    fn a_broken_replica_is_no_reason_to_wait() {
        let mut world = Circumstances::default();
        world.note_fault(1, Breakage::Throttled, at(0));
        assert!(!is_legal(1000, 0, &world));
        world.note_failover(at(1500));
        assert!(is_legal(1000, 0, &world));
    }
}
