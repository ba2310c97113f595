//! A node: the engine connected to a runtime. This is the only module that awaits and starts tasks.
//!
//! There is a task for each listener, for each client, for the periodic work, and for the link to the
//! primary. They share the engine through `shared::Shared` and never hold it across an await, so requests are
//! atomic. Type parameters (`R: Runtime`) stop in this module.
//!
//! | file | what it does |
//! |---|---|
//! | `start` | starts and stops a node |
//! | `clients`, `listeners`, `switch` | accept clients, and serve each in a task |
//! | `connection` | reads a client's requests, runs them, sends the replies; serves busy ones in rounds |
//! | `io_thread`, `lending` | I/O threads, and how busy connections are lent to them |
//! | `jobs`, `configure`, `config_file`, `acl_file` | what commands leave to the node: CONFIG SET and REWRITE, saves, SHUTDOWN |
//! | `cron`, `shutdown` | the periodic work; the steps of a shutdown |
//! | `replication` | the connections to replicas, and to the primary |
//! | `peer` | connections to other servers, and the task of each link of Sentinel and Cluster |
//! | `wire` | TLS on any of these connections |
//! | `cluster` | the bus and the file of a node in a cluster |
//! | `group` | the links and files of a member of a group |
//! | `proxy` | the proxy of a member or a sidecar |
//! | `http`, `traces` | health checks, metrics and the status page; sends spans to a collector |
//! | `state` | the background work of a module's state |
//! | `big_keys`, `defrag` | the slices of MEMORY BIGKEYS, and of active defragmentation |
//! | `migrate` | sends keys to another server |
//! | `sentinel` | the connections, saves and scripts of a sentinel |
//! | `saver` | saves sentinel.conf or nodes.conf, and waits until a change is on disk |
//! | `users` | saves shared users, and exchanges them with other nodes |
//! | `persistence` | the data on disk |
//! | `flex` | the file of cold values |
//! | `effects` | passes the effects of commands to the AOF and the replicas |
//! | `gate` | holds output back until the writes before it are as durable as promised |
//! | `waiting` | lets a task wait until its activity may run |
//! | `shared`, `scratch` | the state that all these tasks share |
//! | `options`, `clock` | what a node needs to start; the time |

mod acl_file;
mod audit;
mod background;
mod big_keys;
mod clients;
mod clock;
mod cluster;
mod config_file;
mod configure;
mod connection;
mod cron;
mod dry_run;
mod effects;
mod flex;
mod gate;
mod group;
mod handoff;
mod host;
mod http;
mod io_thread;
mod jobs;
mod lending;
mod listeners;
mod log_text;
mod long_read;
mod memory_limit;
mod migrate;
mod options;
mod peer;
mod persistence;
mod proxy;
mod ready_waker;
mod regions;
mod released;
mod replication;
mod saver;
mod scratch;
mod sentinel;
mod shards;
mod shared;
mod shutdown;
mod start;
mod state;
mod strong;
mod switch;
mod test_clock;
mod traces;
mod users;
mod waiting;
mod wire;

pub use dry_run::check_config;
#[doc(hidden)]
pub use flex::opening::flex_warnings;
pub use options::{ApplyHook, Faults, NodeOptions};
pub use persistence::check_data_files;
#[allow(deprecated, reason = "programs of earlier versions use them")]
pub use released::{HostHook, Options};
pub use start::Node;
