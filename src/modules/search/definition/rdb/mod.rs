//! RediSearch's auxiliary data in RDB files. Each function takes the items behind the number that says whether they
//! stand before or after the keys.

mod dictionaries;
mod exact;
mod format;
mod load;
mod save;

pub use dictionaries::{DICTIONARIES_TYPE, DICTIONARIES_VERSION, load_dictionaries, save_dictionaries};
pub use exact::{decode, encode, needs_encoding};
pub use format::{INDEXES_TYPE, INDEXES_VERSION};
pub use load::load_indexes;
pub(crate) use load::load_single_index;
pub use save::save_indexes;
