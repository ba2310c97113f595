//! What a graph needs to know about its vectors.

use super::near::{Near, Node};

/// The vectors of a graph's nodes, in any encoding. Distances are symmetric, never NaN, and the same on every machine.
pub trait Space {
    /// The vector of a node.
    fn vector(&self, node: Node) -> &[u8];

    /// The distance between two vectors.
    fn distance(&self, a: &[u8], b: &[u8]) -> f32;

    /// Appends these nodes with their distances from a vector. It can fetch one vector while it compares another.
    fn measure(&self, from: &[u8], nodes: &[Node], out: &mut Vec<Near>);

    /// Whether a change of the graph may go on, and look at this many links. After false the change ends soon, and
    /// leaves a graph that can only be dropped.
    fn may_go_on(&self, _links: usize) -> bool {
        true
    }

    /// The distance between two nodes.
    fn between(&self, a: Node, b: Node) -> f32 {
        self.distance(self.vector(a), self.vector(b))
    }
}
