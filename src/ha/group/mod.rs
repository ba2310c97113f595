//! Strong mode: servers that form a *group* keep one replication stream by consensus. No acknowledged write is lost
//! while a majority lives.
//!
//! The primary executes a command first, and replicates its effects. Followers write them to their AOF, and apply
//! them when they are committed. All output waits until what it shows is committed. So only a deposed primary ever
//! has data that must be undone, and it does that by loading its own files.
//!
//! What must hold:
//!
//! - A member is an address *and* a disk. A server that has lost what it had written is a new member.
//! - No vote or acknowledgement is sent before the state that it stands for is on disk.
//! - A snapshot replaces a part of a log only when that part is committed.
//! - No promise rests on a clock.
//!
//! | file | what it has |
//! |---|---|
//! | `raft` | the core: elections, replication, commit |
//! | `log`, `entry`, `membership`, `address` | what the core works on |
//! | `state`, `settings`, `timers`, `links` | what a server knows beside the core |
//! | `driving` | the core's inputs, timeouts and effects |
//! | `heartbeats` | when a primary sends them |
//! | `electing` | when a member stands for election |
//! | `linking` | links to other servers |
//! | `files` | what the node tells about files |
//! | `forming` | how a server comes into a group |
//! | `rivals` | other groups of the same name |
//! | `copies` | second processes with the disk ID of a member |
//! | `put_back` | a member that starts from a copy of its directory |
//! | `admitting` | changes of the membership, and the operator's commands |
//! | `fitness`, `obstacles`, `lag`, `clocks`, `parameters` | which member should be the primary |
//! | `comparing`, `comparison`, `sample` | the comparison of data, and repairs |
//! | `policy` | when entries are applied, and the log is compacted |
//! | `space` | what to do about a disk that fills |
//! | `report`, `warnings` | GROUP INFO |
//! | `directory` | the answers and events as a sentinel |
//! | `overview` | members and failovers, for the status page and traces |
//! | `frames`, `hello`, `header`, `saved`, `fields` | the formats on links and in files |

mod address;
mod admitting;
mod clocks;
mod comparing;
mod comparison;
mod copies;
mod directory;
mod driving;
mod electing;
mod entry;
mod faults;
mod fields;
mod files;
mod fitness;
mod forming;
mod frames;
mod header;
mod heartbeats;
mod hello;
mod lag;
mod linking;
mod links;
mod log;
mod membership;
mod obstacles;
mod overview;
mod parameters;
#[doc(hidden)]
pub mod policy;
mod put_back;
pub mod raft;
mod report;
mod rivals;
mod sample;
mod saved;
mod settings;
#[doc(hidden)]
pub mod space;
mod state;
#[cfg(test)]
mod tests;
mod timers;
mod warnings;

pub use address::Address;
pub use directory::Directory;
pub use entry::{Base, Entry, Epoch, Note, Position};
pub use faults::GroupFaults;
pub use header::Header;
pub use links::LinkId;
pub use log::Log;
pub use membership::{DiskId, Member, Membership};
pub use saved::{STATE_FILE, SavedState};
pub use settings::Settings;
pub use state::{Effect, Group, Local};
#[doc(hidden)]
pub use {
    directory::ListedMember,
    frames::{missing_frame_bytes, reencode},
    obstacles::{Obstacle, Obstacles},
    sample::{Sample, SampledKey},
    saved::SYNCED_FILE,
};
