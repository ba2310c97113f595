//! One address: a proxy whose clients see a failover of a group as a pause.
//!
//! The proxy opens a *link* to the primary for each client. The primary answers in *frames*, which hold the client's output
//! and the changes of its session. All frames of a connection form one stream, whose positions count bytes and go on across
//! links. When a request has effects, the primary logs the frames that the proxy may still lack, in the same atomic batch.
//!
//! After a broken link, the proxy tells the primary its position, and gets the logged frames behind it. The requests that
//! are still unanswered then have changed nothing, so it sends them again.
//!
//! | file | what it has |
//! |---|---|
//! | `frames`, `requests` | what the primary sends on a link, and what the proxy sends |
//! | `settings`, `session` | the state of a session that a new link restores |
//! | `relay` | the proxy's side of a connection to one group |
//! | `router`, `branch`, `sharded/` | a client's connection, which has a relay for each shard that it uses |
//! | `unlogged` | the primary's side: the frames that are neither logged nor acknowledged |
//! | `notes`, `table` | what the log has about proxies, and what members make of it |
//! | `messages`, `scripts` | the parts of the table for subscribers and for EVALSHA |
//! | `tie` | which deployment a proxy serves |
//! | `reports`, `slots` | how a proxy finds the primary, and the shards |
//! | `fields`, `queue` | the encoding of numbers, and a queue of bytes |

mod branch;
mod fields;
mod frames;
mod messages;
mod notes;
mod queue;
mod relay;
mod reports;
mod requests;
mod router;
mod scripts;
mod session;
mod settings;
mod sharded;
mod slots;
mod table;
mod tie;
mod unlogged;

pub use branch::Branch;
pub use frames::{Change, Flags, Frame, Malformed, PART_BYTES_MAX, Space, write_frames};
pub use messages::Message;
pub use notes::{Acknowledgements, ENDED, LinkName, Note, Registration, is_note};
pub use queue::ByteQueue;
pub use relay::{Loss, Relay};
pub use reports::{Identity, Primary, Report, Reports};
pub use requests::{LinkInput, LinkReader, Resume};
pub use router::Router;
pub use settings::{SETTINGS_BYTES_MAX, Settings};
pub use sharded::{Merge, Piece, Route, Rule, ScriptUse, Target};
pub use slots::{ONLY_GROUP, Shard, SlotMap};
pub use table::Table;
pub use tie::{Answer, Tie};
pub use unlogged::Unlogged;

/// The error code of a member that does not serve as the primary. The proxy tries again.
pub const NOT_PRIMARY: &str = "NOTPRIMARY";
/// The code of the error by which a member of an old copy of a shard refuses to name its primary.
pub const SUPERSEDED: &str = "SUPERSEDED";
/// The error code for a proxy that the group does not know. The proxy registers again.
pub const UNKNOWN_PROXY: &str = "NOPROXY";
/// The error code for a connection that cannot continue.
pub const CANNOT_CONTINUE: &str = "NOSESSION";
