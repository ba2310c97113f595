//! Judges whether a run kept what the servers promise. Pure.

use std::fmt;
use std::time::Duration;

use crate::nemesis::{Window, completed_moves};
use crate::record::Record;
use crate::workload::account::Account;

/// A run with fewer acknowledged writes is inconclusive.
const ACKNOWLEDGED_MIN: u64 = 50;
/// A run in which a smaller share of the writes was acknowledged is inconclusive.
const SHARE_MIN: f64 = 0.05;

/// If the harness was stalled for longer, it has not followed its schedule: a partition may have had no
/// duration.
const STALLED_MAX: Duration = Duration::from_secs(3);

/// Most proofs that are listed.
const BROKEN_MAX: usize = 3;

/// How much of what was acknowledged may be lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bound {
    /// Nothing. Also, no client may have read a value that was lost later.
    Nothing,
    /// No acknowledged write. But a client may have read a value before it was confirmed, and that value may
    /// be lost.
    NoWrite,
    /// Only what was acknowledged at most this long before a fault.
    Before(Duration),
    /// Nothing is promised. The loss is only measured.
    Unpromised,
    /// A known loss of at least this percentage. If the harness does not see it, the harness is wrong.
    AtLeast(u32),
}

/// A promise that servers make about acknowledged writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Promise {
    /// Its ID in docs/promises.md.
    pub id: &'static str,
    /// Its text.
    pub text: &'static str,
    /// The loss that it allows.
    pub bound: Bound,
}

/// The promises of docs/promises.md that this harness can test.
pub mod promises {
    use std::time::Duration;

    use super::{Bound, Promise};

    const fn unpromised(id: &'static str, text: &'static str) -> Promise {
        Promise { id, text, bound: Bound::Unpromised }
    }

    /// One node with `appendfsync always`.
    pub const ALWAYS: Promise =
        Promise { id: "P1", text: "nothing acknowledged is lost in a crash", bound: Bound::Nothing };
    /// One node with `appendfsync always`, for workloads in which clients observe each other.
    pub const ONE_COPY: Promise = Promise {
        id: "P1, P12",
        text: "one server that does one thing after the other, and forgets nothing in a crash",
        bound: Bound::Nothing,
    };
    /// One node that saves, and that is only stopped in an orderly way.
    pub const STOPPED: Promise =
        Promise { id: "P1", text: "an orderly stop takes nothing acknowledged", bound: Bound::Nothing };
    /// One node with `appendfsync everysec`.
    pub const EVERYSEC: Promise = Promise {
        id: "P2",
        text: "a crash takes at most two seconds of acknowledged writes",
        bound: Bound::Before(Duration::from_secs(2)),
    };
    /// One node without an AOF.
    pub const SNAPSHOTS: Promise = unpromised("P3", "a crash takes what came after the last save");
    /// One node in whose files a bit is flipped.
    pub const SOUND: Promise = Promise {
        id: "P2",
        text: "a file with a wrong bit is noticed, and not loaded",
        bound: Bound::Nothing,
    };
    /// One node whose data is removed.
    pub const NO_DISK: Promise = unpromised("none", "who loses his disk loses his data");
    /// Several nodes, without WAIT.
    pub const REPLICATION: Promise = unpromised("P4", "a failover can lose acknowledged writes");
    /// Several nodes with WAIT.
    pub const WAIT: Promise = unpromised("P6", "WAIT makes a loss less likely, and is no strong consistency");
    /// Several nodes with WAIT, where the operator promotes the replica with the highest offset among a
    /// majority. The loss meter reports violations.
    pub const MAJORITY: Promise =
        unpromised("P6", "what WAIT has confirmed to be on a majority survives a failover");
    /// One node with WAITAOF.
    pub const SYNCED: Promise =
        Promise { id: "P7", text: "what WAITAOF has confirmed survives a crash", bound: Bound::NoWrite };
    /// Several nodes with WAITAOF.
    pub const WAITAOF: Promise =
        unpromised("P7", "WAITAOF makes a loss by a failover less likely, and is no strong consistency");
    /// Several nodes with WAITAOF, where the operator promotes the replica with the highest offset among a
    /// majority. The loss meter reports violations.
    pub const SYNCED_MAJORITY: Promise =
        unpromised("P7", "what WAITAOF has confirmed to be on a majority survives crashes and failovers");
    /// A group.
    pub const GROUP: Promise = Promise {
        id: "P14",
        text: "no acknowledged write is lost, and reads see the last write",
        bound: Bound::Nothing,
    };
    /// A group behind a proxy.
    pub(crate) const ONE_ADDRESS: Promise = Promise {
        id: "P22",
        text: "clients see a failover as a pause, and each request takes effect once",
        bound: Bound::Nothing,
    };
    /// A group with wrong clocks, whose clients rely on the TTLs of locks.
    pub const GROUP_LOCKS: Promise =
        unpromised("P14", "TTLs follow the primary's clock, so a wrong clock can end a lock early");
    /// A cluster.
    pub const CLUSTER: Promise = unpromised(
        "P9",
        "a failover can lose acknowledged writes, on the minority's side those of about the node timeout",
    );
}

/// Whether a run kept a promise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The promise was kept.
    Held,
    /// The promise was broken, with proofs.
    Broken(Vec<String>),
    /// The run proves nothing, with the reasons.
    Inconclusive(Vec<String>),
}

impl Verdict {
    /// Judges a run. `stalled` is the longest time that the harness itself was stalled.
    pub fn of(promise: &Promise, account: &Account, faults: &[Window], stalled: Duration) -> Verdict {
        let broken = broken(promise, account);
        if !broken.is_empty() {
            return Verdict::Broken(broken);
        }
        let mut gaps = Vec::new();
        let share = account.acknowledged as f64 / account.attempted.max(1) as f64;
        let is_too_few = account.acknowledged < ACKNOWLEDGED_MIN || share < SHARE_MIN;
        if account.acknowledged == 0 || is_too_few && !account.is_spelt_out {
            gaps.push(format!(
                "only {} of {} writes were acknowledged",
                account.acknowledged, account.attempted
            ));
        }
        let needs_fault = !(account.is_spelt_out && faults.is_empty());
        if needs_fault && !faults.iter().any(|fault| fault.effect.is_ok()) {
            gaps.push("no fault took effect".into());
        }
        if completed_moves(faults) == Some(0) {
            gaps.push("no move of slots was completed".into());
        }
        gaps.extend(account.consistency.iter().flat_map(|consistency| consistency.gaps.iter().cloned()));
        if stalled > STALLED_MAX {
            gaps.push(format!("the harness itself was stopped for {:.0} s", stalled.as_secs_f64()));
        }
        if gaps.is_empty() { Verdict::Held } else { Verdict::Inconclusive(gaps) }
    }

    /// The exit status: 0 if the promise was kept, 1 if it was broken, 3 if the run was inconclusive. (2
    /// means that a requirement is missing.)
    pub fn exit_status(&self) -> u8 {
        match self {
            Verdict::Held => 0,
            Verdict::Broken(_) => 1,
            Verdict::Inconclusive(_) => 3,
        }
    }
}

/// What a reader has to know before the figures of a run with replicas in which none was promoted. Such a run loses
/// nothing, and that must not reassure anybody.
pub fn missing_failover(record: &Record) -> Option<&'static str> {
    (record.nodes > 1 && record.rises().is_empty())
        .then_some("no primary was replaced, so the run does not show what a failover loses")
}

fn broken(promise: &Promise, account: &Account) -> Vec<String> {
    let mut proofs = account.broken.clone();
    if let (Bound::Nothing, Some(consistency)) = (promise.bound, &account.consistency) {
        proofs.extend(consistency.anomalies.iter().cloned());
    }
    let mut broken: Vec<String> = proofs.iter().take(BROKEN_MAX).cloned().collect();
    if proofs.len() > BROKEN_MAX {
        broken.push(format!("and {} more like these", proofs.len() - BROKEN_MAX));
    }
    if let Bound::AtLeast(percent) = promise.bound
        && account.lost_percent() < f64::from(percent)
    {
        broken.push(format!("{:.1} % are lost, and {percent} % should be", account.lost_percent()));
    }
    let is_too_much = match promise.bound {
        Bound::Unpromised | Bound::AtLeast(_) => false,
        Bound::Nothing | Bound::NoWrite => account.lost > 0,
        Bound::Before(longest) => account.oldest_loss.is_none_or(|oldest| oldest > longest),
    };
    if is_too_much {
        broken.push(format!(
            "{} acknowledged writes are lost that should be there ({})",
            account.lost, promise.id
        ));
    }
    broken
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::Held => f.write_str("kept"),
            Verdict::Broken(why) => write!(f, "BROKEN: {}", why.join("; ")),
            Verdict::Inconclusive(why) => write!(f, "INCONCLUSIVE: {}", why.join("; ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::account::Consistency;

    fn fault(effect: Result<String, String>) -> Window {
        let at = Duration::ZERO;
        Window { name: "kill n1".into(), kind: "kill", nodes: vec![0], from: at, until: at, effect }
    }

    fn account(lost: u64) -> Account {
        let (acknowledged, oldest_loss) = (1000, Some(Duration::from_secs(3)));
        Account {
            attempted: 1000,
            acknowledged,
            lost,
            survived: 1000 - lost,
            oldest_loss,
            ..Account::default()
        }
    }

    fn verdict(bound: Bound, account: &Account) -> u8 {
        Verdict::of(
            &Promise { id: "P", text: "", bound },
            account,
            &[fault(Ok(String::new()))],
            Duration::ZERO,
        )
        .exit_status()
    }

    #[test]
    fn a_loss_breaks_only_a_promise_that_was_made() {
        assert_eq!(verdict(Bound::Unpromised, &account(500)), 0);
        assert_eq!(verdict(Bound::AtLeast(50), &account(500)), 0);
        assert_eq!(verdict(Bound::AtLeast(50), &account(499)), 1);
        assert_eq!(verdict(Bound::Nothing, &account(0)), 0);
        assert_eq!(verdict(Bound::Nothing, &account(1)), 1);
        assert_eq!(verdict(Bound::NoWrite, &account(1)), 1);
        assert_eq!(verdict(Bound::Before(Duration::from_secs(3)), &account(1)), 0);
        assert_eq!(verdict(Bound::Before(Duration::from_secs(2)), &account(1)), 1);
        assert_eq!(verdict(Bound::Unpromised, &Account { broken: vec!["a hole".into()], ..account(0) }), 1);
    }

    #[test]
    fn several_copies_may_disagree_where_a_loss_is_allowed() {
        let consistency = Consistency { anomalies: vec!["stale".into()], ..Consistency::default() };
        let account = Account { consistency: Some(consistency), ..account(0) };
        assert_eq!(verdict(Bound::Nothing, &account), 1);
        assert_eq!(verdict(Bound::NoWrite, &account), 0);
        assert_eq!(verdict(Bound::Unpromised, &account), 0);
    }

    #[test]
    fn a_run_in_which_nothing_happened_proves_nothing() {
        let promise = Promise { id: "P", text: "", bound: Bound::Nothing };
        let of =
            |faults: &[Window], stalled| Verdict::of(&promise, &account(0), faults, stalled).exit_status();
        assert_eq!(of(&[], Duration::ZERO), 3);
        let with_moves = |effect| [fault(Ok(String::new())), Window { kind: "move-slots", ..fault(effect) }];
        assert_eq!(of(&with_moves(Err("refused".into())), Duration::ZERO), 3);
        assert_eq!(of(&with_moves(Ok("1 of 9 moves completed".into())), Duration::ZERO), 0);
        assert_eq!(of(&[fault(Err("no".into()))], Duration::ZERO), 3);
        assert_eq!(of(&[fault(Ok(String::new()))], Duration::from_secs(60)), 3);
        assert_eq!(verdict(Bound::Nothing, &Account { acknowledged: 49, ..account(0) }), 3);
        assert_eq!(verdict(Bound::Nothing, &Account { attempted: 100_000, ..account(0) }), 3);
        let untested = Consistency { gaps: vec!["nobody saw anything".into()], ..Consistency::default() };
        assert_eq!(verdict(Bound::Nothing, &Account { consistency: Some(untested), ..account(0) }), 3);
    }
}
