//! Sentinel: watches groups of servers, and replaces a primary that has failed.
//!
//! A [`Sentinel`] is a pure state machine. It gets ticks, replies, messages, and the outcome of saves. It
//! returns [effects](effects::Effect): connections to open, bytes to send, events to publish, a state to save.
//! The node does these things, and the commands of SENTINEL read and change the state.
//!
//! | file | what it does |
//! |---|---|
//! | `state` | the sentinel as a whole, and its inputs |
//! | `group`, `server`, `common` | what it knows of a group, of a server, and for all groups |
//! | `address`, `info`, `hello` | addresses; replies to INFO; hello messages |
//! | `link`, `pulse`, `contact` | connections and their requests; PINGs |
//! | `upkeep` | keeps connections, and sends PING, INFO and hello messages |
//! | `busy` | ends scripts that keep servers from answering |
//! | `discovery`, `configuration` | new servers and sentinels; which configuration is valid |
//! | `health`, `tilt` | which instances are down; whether this sentinel can tell |
//! | `election`, `choice`, `failover`, `turning`, `orders` | votes; the replica to promote; the steps of a failover |
//! | `manual`, `fence` | failovers that an operator requests; delays writes that would be lost |
//! | `risks`, `warnings` | reports what would prevent a failover |
//! | `repair`, `confirmation` | corrects servers with the wrong role; asks the other sentinels first |
//! | `demoted` | what to do about a primary that says that it is a replica |
//! | `forget` | forgets what is gone for good |
//! | `crash` | crashes on request, for tests |
//! | `conf` | sentinel.conf |
//! | `manage`, `adjust` | what operators change: groups; options |
//! | `saves` | which changes are on disk |
//! | `faults` | injected bugs |
//! | `report`, `explain` | what was decided about a failure, and why |
//! | `events`, `effects`, `scripts`, `periods`, `settings` | what their names say |
//!
//! Guarantees:
//!
//! - No vote, and no epoch that this sentinel has begun, is sent before it is on disk.
//! - Nothing here reads a clock. The time in which the sentinel was stopped does not count.

pub mod address;
pub mod adjust;
mod busy;
pub mod choice;
pub mod common;
mod conf;
mod configuration;
mod confirmation;
pub mod contact;
pub mod crash;
mod demoted;
mod discovery;
pub mod effects;
mod election;
pub mod events;
mod explain;
mod failover;
pub mod faults;
mod fence;
mod forget;
pub mod group;
mod health;
pub mod hello;
pub mod info;
pub mod link;
mod manage;
mod manual;
mod orders;
pub mod periods;
pub mod pulse;
mod repair;
pub mod report;
pub mod risks;
pub mod scripts;
pub mod server;
pub mod settings;
mod state;
#[cfg(test)]
mod tests;
pub mod tilt;
mod turning;
mod upkeep;
mod warnings;

pub use seawall_base::saves;
pub use state::Sentinel;
