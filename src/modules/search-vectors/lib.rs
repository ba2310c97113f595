//! Vector fields of search indexes: FLAT and HNSW.
//!
//! An index keeps each distinct vector once, as a *code*: a rounded form with a bound on its error. Codes only choose
//! candidates. The distances in an answer are computed from the values of the keys.
//!
//! | module, from the top layer down | what it is |
//! |---|---|
//! | `search` | KNN and ranges, in slices |
//! | `saved` | a graph in parts, for snapshots |
//! | `index` | changes of the data, and how the graph follows them |
//! | `contents` | what a query reads: vectors, their documents and the graph |
//! | `table`, `bounds` | rows of codes; what two codes tell about the exact distance |
//! | `code`, `basis` | how a vector is rounded |
//! | `exact`, [`elements`] | exact distances; the six types of elements |
//! | `order`, `slab` | containers that grow and are freed page by page |

mod basis;
mod bounds;
mod code;
mod contents;
pub mod elements;
mod exact;
mod index;
mod order;
mod saved;
mod search;
mod slab;
mod table;
#[cfg(test)]
mod tests;

pub use exact::distance;
pub use index::{DIMENSIONS_MAX, VectorIndex, VectorSnapshot};
pub use saved::{Loading, Saving};
pub use search::{Documents, VectorSearch};
pub use seawall_vectors::kernels::prefetch;
