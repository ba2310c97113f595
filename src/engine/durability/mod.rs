//! How changes outlive the process: effects, the AOF, snapshots, backups and the shutdown.

pub mod aof;
pub mod backup;
pub mod effects;
pub mod persistence;
pub mod shutdown;
