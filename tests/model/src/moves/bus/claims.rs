//! What nodes believe about the owner of the one slot that moves.

/// A primary: its shard, and the number of that shard's failovers before it.
#[derive(Clone, Copy, PartialEq, Hash, Debug)]
pub struct Node(pub usize, pub u8);

/// What a primary says about itself.
#[derive(Clone, Copy, PartialEq, Hash, Debug)]
pub struct Claim {
    pub node: Node,
    pub epoch: u8,
    pub has_slot: bool,
}

/// The last claim of the owner. One that no longer claims the slot stays its owner until another node does.
#[derive(Clone, Copy, PartialEq, Hash, Debug)]
pub struct View(pub Option<Claim>);

impl View {
    pub fn hear(&mut self, claim: Claim) {
        let prevails = match self.0 {
            Some(owner) if owner.node == claim.node => claim.epoch >= owner.epoch,
            owner => claim.has_slot && owner.is_none_or(|owner| !owner.has_slot || owner.epoch < claim.epoch),
        };
        self.0 = if prevails { Some(claim) } else { self.0 };
    }

    pub fn names(self, node: Node) -> bool {
        self.0.is_some_and(|owner| owner.node == node)
    }

    /// The UPDATE with which a node answers an outdated claim.
    pub fn correction(self, claim: Claim) -> Option<Claim> {
        self.0.filter(|owner| claim.has_slot && owner.has_slot && owner.epoch > claim.epoch)
    }
}
