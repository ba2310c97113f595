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

pub mod node;
pub mod runtime;
pub mod tls;

pub use seawall_base::{protocol, text};
pub use seawall_commands as commands;
pub use seawall_config as config;
pub use seawall_config::acl;
pub use seawall_data::{dump, keyspace, persistence, types};
pub use seawall_engine as engine;
pub use seawall_engine::{lua as script, stats};
pub use seawall_ha::{cluster, replication, sentinel};
