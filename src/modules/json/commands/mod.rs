//! The commands.
//!
//! A JSONPath gives a result for each match, and null for a match of the wrong kind. With a legacy path a read answers for
//! the first match, and a write changes all and answers for the last.

mod arguments;
mod arrays;
mod base;
mod delete;
mod errors;
mod get;
mod inspect;
mod matches;
mod merge;
mod native;
mod origin;
mod propagation;
mod reading;
mod rules;
mod scalars;
mod set;
mod targets;
mod typed_arrays;
mod work;
mod writing;

use seawall_engine::command::Command;

/// The commands of this family.
pub const COMMANDS: &[Command] = &[
    arrays::ARRAPPEND,
    arrays::ARRINSERT,
    arrays::ARRPOP,
    arrays::ARRTRIM,
    delete::CLEAR,
    delete::DEL,
    delete::FORGET,
    get::GET,
    get::MGET,
    get::RESP,
    inspect::ARRINDEX,
    inspect::ARRLEN,
    inspect::DEBUG,
    inspect::OBJKEYS,
    inspect::OBJLEN,
    inspect::STRLEN,
    inspect::TYPE,
    merge::MERGE,
    scalars::NUMINCRBY,
    scalars::NUMMULTBY,
    scalars::NUMPOWBY,
    scalars::STRAPPEND,
    scalars::TOGGLE,
    set::MSET,
    set::SET,
];
