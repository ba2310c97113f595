//! What clients and operators see of a strong cluster of real processes. The simulator has the faults.

mod copies;
mod imports;
mod messages;
mod moves;
mod queries;
mod shards;
mod views;
