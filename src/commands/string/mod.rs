//! String commands.
//!
//! A string that is an integer in canonical form is stored as an integer. Clients can see this only through
//! OBJECT ENCODING.

pub(crate) mod counter;
mod digest;
mod get_set;
mod increx;
mod lcs;
mod multi;
mod options;
mod range;
pub(super) mod value;

use seawall_engine::command::Command;

/// The string commands.
pub const COMMANDS: &[Command] = &[
    range::APPEND,
    counter::DECR,
    counter::DECRBY,
    digest::DELEX,
    get_set::DELIFEQ,
    digest::DIGEST,
    get_set::GET,
    get_set::GETDEL,
    get_set::GETEX,
    range::GETRANGE,
    get_set::GETSET,
    counter::INCR,
    counter::INCRBY,
    counter::INCRBYFLOAT,
    increx::INCREX,
    lcs::LCS,
    multi::MGET,
    multi::MSET,
    multi::MSETEX,
    multi::MSETNX,
    get_set::PSETEX,
    get_set::SET,
    get_set::SETEX,
    get_set::SETNX,
    range::SETRANGE,
    range::STRLEN,
    range::SUBSTR,
];
