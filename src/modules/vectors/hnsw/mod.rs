//! A hierarchical navigable small world graph (Malkov and Yashunin, 2016) whose links are mutual.
//!
//! **The graph is a function of the insertions and removals.** A [`Node`] is a position in the saved order: a new node
//! comes last, and the last one takes the place of a removed one. Ties go by that order, the links of a node are saved in
//! their order, and the entry is the first node of the highest level. So a loaded graph goes on exactly as the saved one.
//!
//! **Each level stays connected.** A link is dropped only if a path of two links replaces it, and a removal joins the
//! neighbours of the removed node.

mod graph;
mod insert;
mod level;
mod near;
mod ordered;
mod remove;
mod restore;
mod search;
mod space;
mod visited;
mod walk;

pub use graph::{Graph, LEVEL_MAX, NODES_MAX};
pub use near::{Near, Nearest, Node};
#[doc(hidden)]
pub use ordered::{OrderedSearch, Progress};
pub use restore::Restoring;
pub use search::{FilteredSearch, Search};
pub use space::Space;
pub use walk::Target;
