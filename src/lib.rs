//! Seawall: a Redis-compatible datastore, built so that a simulator can replay every run of it from a seed.
//!
//! The modules, from the top layer to the bottom. A module imports only modules below it; `tests/purity.rs` lists which.
//!
//! | module | what it does |
//! |---|---|
//! | [`node`] | the layer that awaits: sockets, timers, files, tasks; generic over [`runtime::Runtime`] |
//! | [`commands`] | a folder for each command group; a command's entry stands beside its handler |
//! | [`engine`] | runs one request at a time to completion: lookup, gates, handler, effects |
//! | [`cluster`] | a node's part in a cluster: gossip, failures, elections, slots: decisions only |
//! | [`sentinel`] | watches groups of servers, and replaces a primary that has failed: decisions only |
//! | [`persistence`] | the formats of RDB file and AOF, and when the AOF is written and synced |
//! | [`script`] | the Lua machine, which knows neither commands nor keys |
//! | [`dump`] | values in the encoding of RDB files, both ways |
//! | [`keyspace`] | databases, expiry, eviction, snapshot |
//! | [`replication`] | replication IDs, the backlog, how far each replica is: decisions only |
//! | [`tls`] | certificates, keys and cipher suites |
//! | [`config`] | parameters and redis.conf |
//! | [`acl`] | users and their rules |
//! | [`stats`] | counters of INFO |
//! | [`types`] | data structures: the hash table, listpacks, and every type of value |
//! | [`protocol`] | RESP2, RESP3, inline requests |
//! | [`text`] | numbers, quoting, patterns, sizes: how Redis writes them |
//! | [`runtime`] | the only access to time, randomness, network, disk and tasks |
pub mod acl;
pub mod cluster;
pub mod commands;
pub mod config;
pub mod dump;
pub mod engine;
pub mod keyspace;
pub mod node;
pub mod persistence;
pub mod protocol;
pub mod replication;
pub mod runtime;
pub mod script;
pub mod sentinel;
pub mod stats;
pub mod text;
pub mod tls;
pub mod types;
