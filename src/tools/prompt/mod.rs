//! What the prompts of `seawall cli` and of the playground share.
//!
//! | file | job |
//! |---|---|
//! | `editor` | reads lines from a terminal, with editing and history |
//! | `vocabulary` | the names and the syntax of commands, for completion and help |
//! | `hints` | the arguments that are still to be typed |
//! | `secrets` | which lines stay out of the history |
//! | `interrupt` | Ctrl-C while a command runs |
//! | `reply`, `json` | replies as a person reads them |

mod editor;
mod hints;
mod interrupt;
pub mod json;
pub mod reply;
mod secrets;
pub mod vocabulary;

pub use editor::{Editor, read_password};
pub use interrupt::Interrupt;
