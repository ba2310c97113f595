//! What holds for the peers of a region. Only builds with assertions check it.

use seawall_base::injected;

use super::peers::Peers;
use crate::vector::Vector;

impl Peers {
    /// Checks what holds after [`Peers::follow_members`] for this vector, whatever peers and operators do.
    pub(super) fn check_invariants(&self, vector: &Vector) {
        if !cfg!(debug_assertions) {
            return;
        }
        for name in vector
            .members()
            .filter(|name| *name != self.region && !injected!("region-ignores-unlisted-members"))
        {
            debug_assert!(
                self.counted().any(|it| it.name() == name),
                "a member that is not waited for loses keys"
            );
        }
        for (at, peer) in self.all.iter().enumerate() {
            debug_assert!(peer.name() != self.region, "a region would wait for itself");
            debug_assert!(
                self.all[..at].iter().all(|it| it.name() != peer.name()),
                "a peer would count twice"
            );
            debug_assert_eq!(peer.is_removed, vector.is_removed(peer.name()), "the data say who is removed");
            debug_assert!(peer.is_listed || vector.is_member(peer.name()), "a stranger would be waited for");
        }
    }
}
