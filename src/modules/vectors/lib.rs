//! Vector sets: named vectors with attributes, and the search for the most similar ones.
//!
//! | module, from the top layer down | what it is |
//! |---|---|
//! | `commands` | VADD, VSIM and the others |
//! | `set` | the value of a key: how it is changed, searched, saved and loaded |
//! | [`filter`] | the expressions of FILTER |
//! | `elements` | names and attributes |
//! | [`vectors`], `projection` | quantised vectors and their distances; REDUCE |
//! | [`hnsw`] | the graph. It knows neither commands nor names nor a metric |
//! | [`kernels`], `rows` | dot products; arrays in shared pages |

mod commands;
mod elements;
pub mod filter;
pub mod hnsw;
pub mod kernels;
mod projection;
mod released;
#[doc(hidden)]
pub mod rows;
mod set;
pub mod vectors;

pub use commands::{COMMANDS, MODULE};
pub use set::VectorSet;
