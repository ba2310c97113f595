//! What has really happened to the servers during a load. The reasons of waits and refusals are tested against this, and
//! not against what a server says.

use std::ops::Range;
use std::time::Duration;

use crate::deployment::Number;

/// Leftovers are seen only by samples, and a server needs a moment to catch up after one.
const LEFTOVER_MARGIN: Duration = Duration::from_millis(400);

/// What has been done to a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Breakage {
    /// Its process has ended, and its machine refuses connections.
    Killed,
    PowerOff,
    Paused,
    /// Nothing passes between it and the other machines, in one direction or both.
    Cut,
    /// Its links are narrow.
    Throttled,
    /// It has started again, and its links are narrow.
    Restarted,
}

/// A breakage of a server, with its true time.
#[derive(Clone, Debug)]
pub(super) struct Fault {
    pub node: Number,
    pub breakage: Breakage,
    pub time: Range<Duration>,
}

/// The faults of one load, and their consequences. It is plain data.
#[derive(Debug, Default)]
pub(crate) struct Circumstances {
    faults: Vec<Fault>,
    /// The moments at which a server had another role than just before, or took part in an election.
    failovers: Vec<Duration>,
    /// The primaries that a replica has moved to from another, each with the moment. It needs their data.
    adoptions: Vec<(Number, Duration)>,
    /// The moments at which a *leftover* of the time before the load was under way: a segment that TCP repeats, a slow
    /// disk, a script, or a request that reads many cold values one by one.
    leftovers: Vec<Duration>,
}

impl Circumstances {
    /// A fault begins. It lasts until [`Circumstances::note_repair`].
    pub fn note_fault(&mut self, node: Number, breakage: Breakage, at: Duration) {
        self.faults.push(Fault { node, breakage, time: at..Duration::MAX });
    }

    pub fn note_repair(&mut self, node: Number, breakage: Breakage, at: Duration) {
        let repaired = self.faults.iter_mut().filter(|it| (it.node, it.breakage) == (node, breakage));
        repaired.for_each(|fault| fault.time.end = fault.time.end.min(at));
    }

    pub fn note_failover(&mut self, at: Duration) {
        self.failovers.push(at);
    }

    pub fn note_adoption(&mut self, primary: Number, at: Duration) {
        self.adoptions.push((primary, at));
    }

    pub fn note_leftover(&mut self, at: Duration) {
        self.leftovers.push(at);
    }

    pub fn has_faults(&self) -> bool {
        !self.faults.is_empty()
    }

    /// The faults that were in effect at some moment of this time.
    pub(super) fn faults_in(&self, time: &Range<Duration>) -> impl Iterator<Item = &Fault> {
        self.faults.iter().filter(|it| it.time.start <= time.end && time.start <= it.time.end)
    }

    /// For how much of this time a server was broken.
    pub(super) fn broken_for(&self, node: Number, time: &Range<Duration>) -> Duration {
        let own = self.faults_in(time).filter(|it| it.node == node);
        own.map(|it| it.time.end.min(time.end) - it.time.start.max(time.start)).sum()
    }

    /// Whether a failover took place in this time, or within `margin` of it.
    pub(super) fn has_failover(&self, time: &Range<Duration>, margin: Duration) -> bool {
        is_near(&self.failovers, time, margin)
    }

    /// Whether a replica has moved to this primary in this time.
    pub(super) fn has_adoption(&self, primary: Number, time: &Range<Duration>) -> bool {
        self.adoptions.iter().any(|(node, at)| *node == primary && (time.start..=time.end).contains(at))
    }

    /// Whether a leftover was under way in this time.
    pub(super) fn has_leftover(&self, time: &Range<Duration>) -> bool {
        is_near(&self.leftovers, time, LEFTOVER_MARGIN)
    }
}

fn is_near(moments: &[Duration], time: &Range<Duration>, margin: Duration) -> bool {
    moments.iter().any(|at| *at + margin >= time.start && *at <= time.end + margin)
}
