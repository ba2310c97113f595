//! Decisions about a member's data and files. The node gathers the facts, asks here, and does what is answered.
//!
//! | file | what it decides |
//! |---|---|
//! | `applying` | the next step that makes the data follow the log |
//! | `compaction` | when a rewrite may take its snapshot, and replace the old files |

pub mod applying;
pub mod compaction;
