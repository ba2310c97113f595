//! The formats of RDB files and of the AOF, and the rules for writing the AOF. `node/persistence` opens the
//! files.
//!
//! Nothing here accesses a file, a clock or the keyspace. Bytes come in as they were read, in pieces of any
//! size, and go out to be written.

pub mod aof;
pub mod rdb;

pub use seawall_base::saves;
