//! Shows a stream in slices, as it was at one moment, while it is being changed.
//!
//! Nodes are identified by their first ID, groups and producers by their name. All are shown in the order of
//! these keys. So it is enough to save a part under its key before it changes for the first time, if it has
//! not been shown yet. A node is saved alone, a group with all its pending entries, and a producer with all
//! its idempotent IDs.

use super::log::Figures;
use super::producers::ProducerFigures;

/// The number of parts of each kind in a stream.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PartCounts {
    /// The number of nodes.
    pub nodes: usize,
    /// The number of consumer groups.
    pub groups: usize,
    /// The number of idempotent producers.
    pub producers: usize,
}

impl PartCounts {
    /// The number of all parts, including the three that follow the nodes, the groups and the producers.
    pub fn total(self) -> usize {
        self.nodes + self.groups + self.producers + 3
    }
}

/// Which parts of a stream are being shown.
#[derive(Clone, Copy, Debug)]
pub(super) enum Stage {
    /// The nodes, then the counts and IDs of the stream.
    Nodes,
    /// The groups, then the limits for idempotent IDs.
    Groups,
    /// The producers, then their counts.
    Producers,
}

/// A walk over a whole stream, with the counts, IDs and limits from the moment when it began.
#[derive(Clone, Copy, Debug)]
pub(super) struct StreamWalk {
    pub(super) stage: Stage,
    pub(super) figures: Figures,
    pub(super) counts: PartCounts,
    pub(super) producer_figures: ProducerFigures,
}
