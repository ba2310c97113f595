//! Conditions under which a group would not survive a failure as it should.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::time::Monotonic;

/// Something that an operator should change before a server fails.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Risk {
    /// The quorum is smaller than a majority of the sentinels.
    LowQuorum,
    /// The quorum is larger than the number of sentinels.
    HighQuorum,
    /// A sentinel listens at the primary's address.
    NotAServer,
    /// Too few sentinels can be reached to elect one of them.
    NoMajority,
    /// No replica has the data that it would need to replace the primary.
    NoReplica,
    /// Another sentinel uses this one's id, so they count as one.
    SharedId,
    /// The primary is a replica of a server outside the group.
    Standby,
    /// A replica keeps data that the primary has lost, and is not promoted.
    RefusedResync,
    /// The group has as many sentinels as it can have.
    TooManySentinels,
}

impl Risk {
    /// The events that report its begin and its end.
    fn events(self) -> [&'static str; 2] {
        match self {
            Risk::LowQuorum => ["+low-quorum", "-low-quorum"],
            Risk::HighQuorum => ["+high-quorum", "-high-quorum"],
            Risk::NotAServer => ["+not-a-server", "-not-a-server"],
            Risk::NoMajority => ["+no-majority", "-no-majority"],
            Risk::NoReplica => ["+no-good-slave", "-no-good-slave"],
            Risk::SharedId => ["+shared-id", "-shared-id"],
            Risk::Standby => ["+master-is-slave", "-master-is-slave"],
            Risk::RefusedResync => ["+resync-refused", "-resync-refused"],
            Risk::TooManySentinels => ["+too-many-sentinels", "-too-many-sentinels"],
        }
    }
}

/// A risk that exists.
#[derive(Debug)]
struct Finding {
    since: Monotonic,
    is_reported: bool,
}

/// The risks of a group.
#[derive(Debug, Default)]
pub struct Risks {
    found: BTreeMap<Risk, Finding>,
    /// When they were last looked for.
    pub(super) examined_at: Option<Monotonic>,
    /// When another sentinel was last heard that uses this one's id.
    pub(super) shared_id_at: Option<Monotonic>,
}

impl Risks {
    /// Notes whether a risk exists. Returns the event to publish: at its end, or when it has lasted for
    /// `patience`.
    pub(super) fn note(
        &mut self,
        risk: Risk,
        exists: bool,
        patience: Duration,
        now: Monotonic,
    ) -> Option<&'static str> {
        let [begin, end] = risk.events();
        if !exists {
            return self.found.remove(&risk).filter(|finding| finding.is_reported).map(|_| end);
        }
        let finding = self.found.entry(risk).or_insert(Finding { since: now, is_reported: false });
        if finding.is_reported || now - finding.since < patience {
            return None;
        }
        finding.is_reported = true;
        Some(begin)
    }
}
