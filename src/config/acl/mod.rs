//! Users and their rules, as ACL SETUSER and `user` lines give them, and the log of what was denied.
//!
//! Rules name commands by text. Which commands exist, and which keys a request has, is known to the engine
//! (`engine/clients/access/`). A password is hashed when its rule is read, and not kept.

mod commands;
mod limits;
pub mod log;
mod parts;
mod password;
mod patterns;
mod rules;
mod selector;
mod size;
mod user;

pub use commands::{Allowed, CommandRules};
pub use limits::Budget;
#[doc(hidden)]
pub use parts::{Part, Revoked};
pub use password::PasswordHash;
pub use patterns::{Access, Patterns};
pub use rules::{Grammar, Known, RuleError, SYNTAX, is_word};
pub use selector::Selector;
pub use user::{DEFAULT, User};

/// A map in the order of insertion. Only administrators choose its keys, so the hash needs no secret.
type Ordered<K, V> = indexmap::IndexMap<K, V, foldhash::fast::FixedState>;
