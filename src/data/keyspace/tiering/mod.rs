//! Decides which values are hot, and moves them between the databases and the [file](crate::flex).
//!
//! A value in memory is *hot*, and one that is only in the file is *cold*. To *spill* is to move it out, and to *fetch* is
//! to bring it back. Whatever has waited for the disk looks at its key again: a record counts only if the entry still
//! refers to it.
//!
//! | file | what it does |
//! |---|---|
//! | `state`, `stepping` | the parts, and the order in which they work |
//! | `fetching`, `waiters` | reads values for those who wait, and pins their keys |
//! | `admitting` | begins a read only when there is room for its value |
//! | `spilling`, `recency` | chooses values and writes them |
//! | `inspecting` | reads a value that stays cold |
//! | `compacting` | empties segments |
//! | `keyspaces` | finds the database of a record |
//! | `checking` | counts everything again, for tests |

mod admitting;
mod checking;
mod compacting;
mod fetching;
mod inspecting;
mod keyspaces;
mod recency;
mod spilling;
mod state;
mod stepping;
mod waiters;

pub use inspecting::Inspection;
pub use keyspaces::Keyspaces;
pub use state::{Memory, Tiering};
pub use stepping::LostValue;
pub use waiters::{WaiterId, Waiters};
