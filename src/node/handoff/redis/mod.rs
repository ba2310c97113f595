//! Atomic slot migration with Redis 8.4 and later. Seawall speaks this protocol only to Redis.
//!
//! The target opens two connections, and logs in with the internal secret. `…` is `CLUSTER SYNCSLOTS`.
//!
//! | connection | target | source |
//! |---|---|---|
//! | main | `… CONF NODE-ID id`, `… SYNC name first last` | `+OK`, `+RDBCHANNELSYNCSLOTS` |
//! | snapshot | `… RDBCHANNEL name` | `+SLOTSSNAPSHOT`, functions, keys, `… SNAPSHOT-EOF` |
//! | main | `… ACK state bytes`, from the end of the snapshot on | changes; after an ACK that is near, a pause and `… STREAM-EOF` |
//!
//! | file | what it does |
//! |---|---|
//! | `client` | requests to a Redis |
//! | `target` | imports from it |
//! | `accepting` | takes the connections of a Redis that imports |
//! | `source` | exports to it |
//! | `asking` | asks it to import, and whether it still does |

pub(crate) mod accepting;
pub(super) mod asking;
mod client;
mod source;
pub(super) mod target;

pub(super) use client::is_redis;
