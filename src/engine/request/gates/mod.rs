//! The checks that a request must pass before its command runs.
//!
//! | file | what it has |
//! |---|---|
//! | `table` | the list of all gates: their order, and where each applies |
//! | `admission` | what a gate looks at, and its verdict |
//! | `checks` | the gates that belong to no other module |
//! | `resolving` | the check before all gates: the command exists, and has its arguments |
//!
//! What a request may do comes from its intent, not from the command's flags, since EXEC and scripts do more than
//! their flags say. `Command::keys_of` finds the request's keys, and what it does with each.

pub(crate) mod admission;
pub(crate) mod checks;
pub(crate) mod resolving;
mod table;

pub(crate) use admission::{Admission, Candidate, Place, Verdict};
pub(crate) use checks::{MASTER_DOWN, READ_ONLY, disk_failure, writes_refused};
pub(crate) use resolving::{is_http, resolve};
