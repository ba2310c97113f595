//! The file of cold values (`enable-flex`): a log of records in segments. It knows nothing of databases.
//!
//! The file extends memory, and is no persistence. It is never synced and is emptied at each start, so its format may
//! change freely. Nothing here does I/O: operations are queued, and the node brings their outcomes.
//!
//! | file | what it has |
//! |---|---|
//! | `extent`, `record`, `value` | where a record is, its bytes, and the value in it |
//! | `segments`, `space` | the live bytes of each segment; which segments are free |
//! | `orders` | the operations that have not ended |
//! | `store` | all of these together, as databases and snapshots share them |
//! | `appending`, `reading`, `scanning` | writes records, reads one, reads all of a segment |
//! | `blocks` | the inner nodes of long lists and streams, which are spilled one by one |
//! | `compressed` | the stage before the file: values that stay in memory, compressed. It needs no file |

pub(crate) mod appending;
pub(crate) mod blocks;
#[doc(hidden)]
pub mod compressed;
pub(crate) mod extent;
mod orders;
pub(crate) mod reading;
pub(crate) mod record;
pub(crate) mod scanning;
pub(crate) mod segments;
mod sizes;
mod space;
pub(crate) mod store;
pub(crate) mod value;

pub use extent::Extent;
pub use sizes::Sizes;
pub use store::{BlockingDisk, Counters, Counts, Status, Store};
pub use value::{stored_bytes, type_name};

#[cfg(test)]
pub(crate) use crate::dump::tests::limits as test_limits;
#[doc(hidden)]
pub use crate::types::block::KnownFiles;
