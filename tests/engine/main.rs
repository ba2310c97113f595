//! Tests within one process: the engine without a node, its tables, and the rules of the source code.

mod audit;
mod big_keys;
mod budget;
mod command_table;
mod copy_budget;
mod defrag;
mod digest;
mod effects;
mod eviction;
mod expiring;
mod freeing;
mod gates;
mod group_core;
mod hot_keys;
mod info_fields;
mod module_states;
mod newer_commands;
mod newer_types;
mod pages;
mod permissions;
mod pipelines;
mod purity;
mod reference;
mod sanitized;
mod search_words;
mod shared_names;
mod shared_users;
mod shrinking;
mod sliced_reads;
mod spans;
mod stream_effects;
#[path = "../support/engine.rs"]
mod test_engine;
mod transfer;
mod triggers;
mod waiting;
