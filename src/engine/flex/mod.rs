//! Cold values on an SSD (`enable-flex`): when requests wait, and what counts against `maxmemory`.
//!
//! Handlers see only hot values. The gate has them fetched in the background, and what it cannot foresee is read while the
//! node waits. So a missed fetch is slow, and never wrong. Spills and fetches have no effects, so each server decides for itself.
//!
//! | file | what it has |
//! |---|---|
//! | `state` | the engine's part, and its parameters |
//! | `gate`, `keys` | delays requests and applied commands; the keys that they need |
//! | `batch` | makes room between the commands of a transaction, a script or an applied batch |
//! | `blocks` | limits on work that needs a long list or stream whole |
//! | `process` | what the process takes beyond the counted memory, and what it may take |
//! | `memory` | whether writers wait, or keys are evicted |
//! | `limit` | raises the default limit of the file for data that cannot be refused |
//! | `stepping` | the work in the background, and values that cannot be read |

pub(crate) mod batch;
pub(crate) mod blocks;
pub(crate) mod gate;
mod keys;
mod limit;
mod memory;
pub(crate) mod process;
pub(crate) mod state;
mod stepping;

#[doc(hidden)]
pub use blocks::{check_room_for_copy, make_room_for_rewrite, uses_rdb_preamble};
#[doc(hidden)]
pub use limit::raise_default_limit;
pub use process::{hot_room_bytes, note_process_memory, wants_process_memory};
pub use state::{Flex, STATE_WAITER};
pub use stepping::Stepped;
