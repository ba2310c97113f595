//! MIGRATE: sends keys to another server with RESTORE, and deletes those that it has acknowledged.

pub(super) mod pool;
mod transfer;

pub(super) use transfer::{connect, log_in_with, run};
