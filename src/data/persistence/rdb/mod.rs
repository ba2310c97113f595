//! RDB files: all data of a server at one moment, in Redis's format.
//!
//! A file is a header, a sequence of parts, and a checksum. Each part begins with an opcode. [`Saver`] writes
//! a file, [`Loader`] reads one, and [`Check`] describes one and its errors. The format is taken from `rdb.h`
//! and `rdb.c` of Redis and Valkey.
//!
//! Guarantees:
//!
//! - A file that was cut is never taken for complete. A file that was changed is only accepted if it has no
//!   checksum.
//! - In addition to the loaded data, reading needs memory for one element of a value. It never needs more
//!   than the length of the file, whatever lengths the file contains. In a file that is compressed as a whole, an element
//!   has a limit instead.

mod activity;
mod ahead;
mod check;
mod command;
mod compressed;
mod finishing;
mod input;
mod load;
mod metadata;
mod parse;
mod parts;
mod save;
#[cfg(test)]
mod tests;

pub use activity::{ACTIVITY, Activity};
#[doc(hidden)]
pub use ahead::{Preparation, Preparer};
pub use check::{Check, Keys, Report};
#[doc(hidden)]
pub use command::{COMMAND, command_of};
#[doc(hidden)]
pub use compressed::{TEXT_BYTES_ALLOWED, TRAILING_DATA};
#[doc(hidden)]
pub use finishing::{Draft, Finisher};
pub use load::{Broken, Loader};
pub use parts::{Part, Used};
pub use save::{Options, Saver};

/// The loader returns an AUX field of this name before each key that BLESS has protected from eviction. Its value is the key.
#[doc(hidden)]
pub const BLESSED: &[u8] = b"blessed-key";

/// How an RDB file begins, whether it is compressed as a whole or not.
#[doc(hidden)]
pub const MAGIC: [&[u8]; 6] = {
    let [a, b, c, d] = crate::compression::MAGIC;
    [b"REDIS", b"VALKEY", a, b, c, d]
};

/// Length of the header: magic and version.
pub const HEADER_BYTES: usize = 9;

/// The opcode before a part. Every other byte is the encoding of a value, and a key with this value follows.
pub(crate) mod code {
    /// In files of Redis since 8.12: the next key is protected from eviction.
    pub const NO_EVICT: u8 = 241;
    /// In files of Redis since 8.10: the names of fields that several hashes share. In files of Valkey since 9.2: a command
    /// that ran while the snapshot was made.
    pub const HASH_TEMPLATE: u8 = 242;
    /// In files of Redis: metadata of modules for the next key. In files of Valkey: hash slots that were
    /// being migrated to the node.
    pub const KEY_METADATA: u8 = 243;
    /// Numbers of keys in a hash slot.
    pub const SLOT_INFO: u8 = 244;
    /// A library of functions.
    pub const LIBRARY: u8 = 245;
    /// A library of functions, in the format of release candidates of Redis 7.0.
    pub const LIBRARY_OLD: u8 = 246;
    /// Data of a module that belongs to no key.
    pub const MODULE: u8 = 247;
    /// Seconds since the next key was accessed.
    pub const IDLE: u8 = 248;
    /// LFU counter of the next key.
    pub const FREQUENCY: u8 = 249;
    /// An AUX field: a name and a value.
    pub const AUX: u8 = 250;
    /// Numbers of keys in the current database.
    pub const SIZES: u8 = 251;
    /// Expiry of the next key, in Unix milliseconds.
    pub const EXPIRY_MS: u8 = 252;
    /// Expiry of the next key, in Unix seconds.
    pub const EXPIRY_SECONDS: u8 = 253;
    /// The database of the keys that follow.
    pub const DATABASE: u8 = 254;
    /// The end of the file, before the checksum.
    pub const END: u8 = 255;
}
