//! Fault injectors for a deployment. They break links between nodes, processes, clocks and disks.
//!
//! Each injector plays one episode after the other, and several run at a time. An injector undoes its own fault when
//! the fault ends, so injectors do not disturb each other. A *spared* node is never the target of a fault. The loss
//! meter's ledger records when each fault began and ended, and which data a restarted process came back with.
//!
//! | file | what it does |
//! |---|---|
//! | `apply` | changes the world for a fault whose details are all given |
//! | `strike` | draws the details of a fault, applies it and undoes it. Every random injector calls it |
//! | `injector` | chooses times, kinds and victims among the servers of a deployment |
//! | `actions` | the table of actions, and episodes |
//! | `provoke` | holds the clients, and strikes at the moment when a server does something new |
//! | `sentinels` | chooses times, kinds and victims among sentinels |
//! | `repeat`, `go_back` | earlier requests arrive again; machines get earlier files |
//! | `regions` | the actions that strike a whole region |
//! | `failover`, `stop` | faults that are commands to a server |

#[doc(hidden)]
pub mod actions;
#[doc(hidden)]
pub mod apply;
mod failover;
mod fault;
mod go_back;
mod injector;
mod persistence;
mod provoke;
#[doc(hidden)]
pub mod regions;
mod repeat;
mod sentinels;
mod stop;
#[doc(hidden)]
pub mod strike;

pub use fault::Fault;
pub use injector::FaultInjector;
pub use persistence::Persistence;
pub use sentinels::SentinelInjector;
