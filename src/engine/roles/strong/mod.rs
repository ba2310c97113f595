//! The engine's part of a strong cluster: it connects requests, the group's log and the keys with [`seawall_ha::shard`].
//!
//! | file | what it does |
//! |---|---|
//! | `state` | what the engine keeps |
//! | `records` | how the shard's state follows the log and the files |
//! | `gate` | redirects requests |
//! | `keyless` | decides about requests without keys |
//! | `members` | the version of the members, and superseded copies |
//! | `reports` | hints from and for other shards |
//! | `exporting`, `importing` | the two sides of a move |
//! | `disks` | whether the disks of the target have room |
//! | `admin` | the operator's commands |

mod admin;
mod disks;
mod exporting;
pub(super) mod gate;
mod importing;
pub(super) mod keyless;
pub(super) mod members;
mod records;
mod reports;
mod state;

pub use importing::ImportTerms;
pub use members::resume;
pub use state::Strong;
