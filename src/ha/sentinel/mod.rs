//! Sentinel: watches groups of servers, and replaces a primary that has failed.
//!
//! A [`Sentinel`] is a pure state machine. It gets ticks, replies, messages, and the outcome of saves. It
//! returns [effects](Effect): connections to open, bytes to send, events to publish, a state to save.
//! The node does these things, and the commands of SENTINEL call its methods: the state itself is private.
//!
//! | file | what it does |
//! |---|---|
//! | `state` | the sentinel as a whole, and its inputs |
//! | `replies` | passes each reply to the handler of its request |
//! | `view`, `flags` | what other modules may read; the flags that clients get |
//! | `group`, `server`, `context` | what it knows of a group, of a server, and for all groups |
//! | `address`, `info`, `hello` | addresses; replies to INFO; hello messages |
//! | `link`, `pulse`, `contact` | connections and their requests; PINGs |
//! | `upkeep` | keeps connections, and sends PING, INFO and hello messages |
//! | `busy` | ends scripts that keep servers from answering |
//! | `discovery`, `configuration` | new servers and sentinels; which configuration is valid |
//! | `health`, `tilt` | which instances are down; whether this sentinel can tell |
//! | `election`, `choice`, `selection` | votes; the candidates; which of them is to be the primary |
//! | `stage`, `failover`, `reconfiguring`, `orders` | the stages of a failover, and what is done in each |
//! | `manual`, `fence` | failovers that an operator requests; delays writes that would be lost |
//! | `risks`, `warnings` | reports what would prevent a failover |
//! | `repair`, `confirmation` | corrects servers with the wrong role; asks the other sentinels first |
//! | `demoted` | what to do about a primary that says that it is a replica |
//! | `forget` | forgets what is gone for good |
//! | `crash` | crashes on request, for tests |
//! | `conf` | sentinel.conf |
//! | `manage`, `adjust` | what operators change: groups; options |
//! | `invariants` | what holds after every input |
//! | `faults` | injected bugs |
//! | `report`, `explain`, `json` | what was decided about a failure, and why; its form for subscribers |
//! | `overview` | groups and failovers, for the status page and traces |
//! | `events`, `effects`, `scripts`, `periods`, `settings` | what their names say |
//!
//! For each group, a tick runs these steps: `keep_connections`, `publish_to_peers`, `update_careful_start`,
//! `check_down`, `update_fence`, `check_risks`, `forget_gone`, `reconcile` (which is `advance_failover`, then
//! `repair`) and `explain_inaction`. Handlers are named for their message: `on_hello`, `on_info`.
//!
//! Guarantees:
//!
//! - No vote, and no epoch that this sentinel has begun, is sent before it is on disk.
//! - Nothing here reads a clock. The time in which the sentinel was stopped does not count.

mod busy;
mod conf;
mod configuration;
mod confirmation;
mod context;
mod demoted;
mod discovery;
mod election;
mod explain;
mod failover;
pub mod faults;
mod fence;
mod flags;
mod forget;
mod health;
mod invariants;
mod json;
mod manage;
mod manual;
mod orders;
mod overview;
mod reconfiguring;
mod released;
mod repair;
mod replies;
mod selection;
mod stage;
mod state;
#[cfg(test)]
mod tests;
mod upkeep;
mod view;
mod warnings;

// Public only for programs of earlier versions. `#[deprecated]` on a module would also mark the names that are
// re-exported from it below.
#[doc(hidden)]
pub mod address;
#[doc(hidden)]
pub mod adjust;
#[doc(hidden)]
pub mod choice;
#[doc(hidden)]
pub mod contact;
#[doc(hidden)]
pub mod crash;
#[doc(hidden)]
pub mod effects;
#[doc(hidden)]
pub mod events;
#[doc(hidden)]
pub mod group;
#[doc(hidden)]
pub mod hello;
#[doc(hidden)]
pub mod info;
#[doc(hidden)]
pub mod link;
#[doc(hidden)]
pub mod periods;
#[doc(hidden)]
pub mod pulse;
#[doc(hidden)]
pub mod report;
#[doc(hidden)]
pub mod risks;
#[doc(hidden)]
pub mod scripts;
#[doc(hidden)]
pub mod server;
#[doc(hidden)]
pub mod settings;
#[doc(hidden)]
pub mod tilt;
#[doc(hidden)]
pub use {released::common, seawall_base::saves};

pub use address::Address;
pub use adjust::{Refusal, has_control_characters};
pub use contact::Contact;
pub use context::Peer;
pub use crash::Moment;
pub use effects::Effect;
pub use election::{Ballot, Opinion};
pub use events::{Event, Level};
pub use faults::SentinelFaults;
pub use group::{Answer, Group, Member, Options, Vote};
pub use hello::HELLO_CHANNEL;
pub use info::{Info, Role, Upstream};
pub use link::{ConnectionId, ServerId};
pub use periods::Periods;
pub use report::{Detail, Details, REPORT_CHANNEL, Report};
pub use saves::{Change, NO_CHANGE};
pub use scripts::{CANNOT_RUN, Job, Script, Scripts};
pub use server::Server;
pub use settings::Settings;
pub use stage::{Failover, Request, Stage};
pub use state::Sentinel;
pub use tilt::Tilt;
