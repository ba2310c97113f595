//! The virtual power loss. A wrong claim about a disk shows in a run only if the power fails in time, on the right
//! node. So when a node claims that something is durable, these invariants take what the worst power loss would leave
//! of its disk, load that, and demand what was claimed. The run is not disturbed.
//!
//! | file | job |
//! |---|---|
//! | `twin` | starts a second node on a copy of a disk, in a world of its own |
//! | `loads` | compares what a twin has loaded with a claim, and limits the time spent on twins |
//! | `writes` | claims about single writes: `always`, `everysec`, `waitaof` |
//! | `files` | claims about all data: `whole-aof`, `snapshot` |
//! | `state` | the other files: `nodes-conf`, `sentinel-conf`, `config-rewrite` |

mod files;
mod loads;
mod state;
pub(super) mod twin;
mod writes;

pub(super) use files::Files;
pub(super) use loads::Loads;
pub(super) use state::{States, saved_vote};
pub(super) use writes::{Witness, Writes};
