//! The value of a key: elements, their vectors and their graph, all in the same order.

mod contents;
mod load;
mod metered;
mod query;
mod save;
#[cfg(test)]
mod tests;
mod value;

pub use contents::{Contents, M_DEFAULT, M_RANGE};
pub use metered::{Allowance, BYTES_PER_UNIT};
pub use query::{Query, Querying};
pub use value::{LOADER, VectorSet};
