//! Applies a path to a document. `state` says how a search stops at the end of its budget, and goes on later.

mod compare;
mod evaluate;
mod frame;
mod functions;
mod numbers;
mod operand;
mod results;
mod slice;
mod state;
mod walk;

pub(crate) use frame::{Edge, Walk, follow};
pub use operand::Found;
pub use results::Results;
pub(crate) use state::Search;
