//! Nodes of a cluster as processes: their files, their bus, and MIGRATE.

mod atomic;
mod databases;
mod files;
mod indexes;
mod loading;
mod migrate;
mod open_slot;
mod shutdown;
mod strangers;
