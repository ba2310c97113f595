//! Seawall: a Redis-compatible datastore, built so that a simulator can replay every run of it from a seed.
//!
//! The modules, from the top layer to the bottom. A module imports only modules below it;
//! `tests/engine/purity/layers.rs` lists which. They stand in crates of their own, and are re-exported here.
//!
//! | module | crate | what it does |
//! |---|---|---|
//! | [`loadable`](seawall_loadable) | loadable | the C API for modules |
//! | [`node`] | node | the layer that awaits: sockets, timers, files, tasks; generic over [`runtime::Runtime`] |
//! | [`tls`] | tls | certificates, keys and cipher suites |
//! | [`runtime`] | runtime | the only access to time, randomness, network, disk and tasks |
//! | [`commands`] | commands | a folder for each command group; a command's entry stands beside its handler |
//! | [`engine`] | engine | runs one request at a time to completion: lookup, gates, handler, effects |
//! | [`script`] | engine | the Lua machine, which knows neither commands nor keys |
//! | [`stats`] | engine | counters of INFO |
//! | [`regions`] | regions | active-active: cells, their merge, and the links between regions |
//! | [`proxy`] | ha | one address: a client's connection at a proxy, and the replies that a group remembers for it |
//! | [`shard`] | ha | a group's part in a strong cluster: its slots, their moves, hints about other shards |
//! | [`group`] | ha | strong mode: a member's part in a group that keeps one log by consensus |
//! | [`cluster`] | ha | a node's part in a cluster: gossip, failures, elections, slots |
//! | [`sentinel`] | ha | watches groups of servers, and replaces a primary that has failed |
//! | [`replication`] | ha | replication IDs, the backlog, how far each replica is |
//! | [`overview`] | ha | members and failovers, in one form for all of these |
//! | [`persistence`] | data | the formats of RDB file and AOF, and when the AOF is written and synced |
//! | [`compression`](seawall_data::compression) | data | LZ4 and Zstandard for whole files and links |
//! | [`keyspace`] | data | databases, expiry, eviction, snapshot |
//! | [`flex`] | data | the file of cold values |
//! | [`dump`] | data | values in the encoding of RDB files, both ways |
//! | [`types`] | data | data structures: the hash table, listpacks, and every type of value |
//! | [`config`] | config | parameters and redis.conf |
//! | [`acl`] | config | users and their rules |
//! | [`protocol`] | base | RESP2, RESP3, inline requests |
//! | [`text`] | base | numbers, quoting, patterns, sizes: how Redis writes them |

pub use seawall_base::{probe, protocol, text};
pub use seawall_commands as commands;
pub use seawall_config as config;
pub use seawall_config::acl;
#[doc(hidden)]
pub use seawall_data::flex;
pub use seawall_data::{dump, keyspace, persistence, types};
pub use seawall_engine as engine;
pub use seawall_engine::{lua as script, stats};
pub use seawall_ha::{cluster, group, overview, replication, sentinel};
#[doc(hidden)]
pub use seawall_ha::{proxy, shard};
pub use seawall_node as node;
#[doc(hidden)]
pub use seawall_regions as regions;
pub use seawall_runtime as runtime;
pub use seawall_tls as tls;
