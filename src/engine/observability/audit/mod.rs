//! The audit log: who has logged in, was denied, or has run which command.
//!
//! The engine makes one line of JSON for each event, and the node appends them to the file. The rows of audited commands
//! get a handler that wraps their own. So no path to a handler can skip the record, and other commands pay nothing.
//!
//! What must hold:
//!
//! - No record has a password or a key's value, and no text of a client can end a string or a line.
//! - Records are dropped only while the file fails or stalls, and a record in their place counts them. So the buffer is also
//!   handed to the file within a batch, and a full buffer waits for it.
//! - A file that works has the record of an administrative command before any output leaves.
//! - A command has at most one record. Applied commands have none, since their primary has made it.
//!
//! | file | what it does |
//! |---|---|
//! | `events` | which commands are recorded |
//! | `arguments` | which arguments a record may show |
//! | `text` | the fields of a record, in JSON |
//! | `merging` | the limit on records of failed logins and denials |
//! | `recent` | the newest records, for AUDIT RECENT |
//! | `state` | the buffer, and what the node asks of it |
//! | `commands`, `logins`, `runs` | make the records |

mod arguments;
pub(crate) mod commands;
mod events;
pub(crate) mod logins;
mod merging;
mod recent;
mod runs;
mod state;
mod text;

pub(crate) use commands::on_new_commands;
pub use commands::start;
pub(crate) use events::Context;
pub use state::{Audit, Need, Sink};
