//! Tests of the configuration from outside: parameters compared with the reference table, errors and warnings
//! in redis.conf, CONFIG GET, SET and REWRITE, and the command line.
//!
//! `../data/config.json` holds names and defaults as real servers report them.

mod arguments;
mod dry_run;
mod effects;
mod files;
mod get_and_set;
mod loadable;
mod moving;
mod newer;
mod pipes;
mod properties;
mod reference_table;
#[cfg(target_os = "linux")]
mod restricted;
mod rewriting;
mod rule_limits;
mod running;
mod samples;
mod sentinel;
mod sentinel_process;
mod sidecar;
mod support;
mod users;
