//! Values, the databases that hold them, and the files that store them. Nothing here knows a command or a parameter.

#[doc(hidden)]
pub mod compression;
pub mod dump;
#[doc(hidden)]
pub mod flex;
pub mod keyspace;
pub mod persistence;
pub mod types;
