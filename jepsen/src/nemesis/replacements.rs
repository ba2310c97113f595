//! Limits how many members of a group are without their data at a time. A group promises nothing once a majority
//! has lost its disks.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use crate::deployment::{Group, Nodes};
use crate::network::MachineId;

/// How often a waiting fault checks whether it can go on.
const PERIOD: Duration = Duration::from_millis(100);

/// Counts the faults that have taken a member's data, and whose member has no vote yet.
#[derive(Debug, Default)]
pub(super) struct Replacements(AtomicUsize);

/// The permission to take one member's data. Dropping it lets the next fault begin.
pub(super) struct Permit<'a>(&'a Replacements);

impl Replacements {
    /// Waits until fewer than `tolerated` are under way. `None` if `gives_up` is true before.
    pub fn acquire(&self, tolerated: usize, gives_up: impl Fn() -> bool) -> Option<Permit<'_>> {
        let add = |count| (count < tolerated).then_some(count + 1);
        while self.0.try_update(Ordering::SeqCst, Ordering::SeqCst, add).is_err() {
            std::thread::sleep(PERIOD);
            if gives_up() {
                return None;
            }
        }
        Some(Permit(self))
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        self.0.0.fetch_sub(1, Ordering::SeqCst);
    }
}

/// Waits until the node has a vote, or the run is over. Returns whether it has one.
pub(super) fn await_vote(group: &Group, nodes: &Nodes, node: MachineId, is_over: &AtomicBool) -> bool {
    while !group.votes(nodes, node) {
        if is_over.load(Ordering::Relaxed) {
            return false;
        }
        std::thread::sleep(PERIOD);
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_more_permits_are_out_than_the_group_tolerates() {
        let replacements = Replacements::default();
        let acquire = || replacements.acquire(2, || true);
        let (first, second) = (acquire(), acquire());
        assert!(first.is_some() && second.is_some() && acquire().is_none());
        drop(first);
        assert!(acquire().is_some());
    }
}
