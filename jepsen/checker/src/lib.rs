//! Histories of concurrent operations, and checkers that judge them.
//!
//! A harness (the simulator, or one that runs real processes) records in a [`History`] what its clients
//! called and which replies they got. Afterwards the checkers decide whether a correct server could have
//! given these replies:
//!
//! - [`linearizability`]: every key behaved like one copy that executes one operation at a time.
//!   [`registers`] decides this without a search if every value is written once.
//! - [`transactions`]: how well transactions on lists were isolated from each other, with the cycles that
//!   prove it.
//! - [`totals`]: cheap checks of the data at the end.
//! - [`streams`]: what consumers of a stream received, compared with what was added.
//! - [`durability`]: the data after crashes, compared with what was acknowledged and promised.
//! - [`loss`]: how many acknowledged writes failovers lose, why, and whether that is allowed.
//! - [`locks`]: for how long a lock had two holders. [`jobs`]: which jobs were lost or done twice.
//! - `regions`: what a server of an active-active region must show, given the writes that it has.
//!
//! [`timeline`] prints a violation for a reader. [`notation`] saves and loads histories as text. [`edn`]
//! writes them for Jepsen's own checkers.
//!
//! The crate is pure: no clocks, files, sockets, threads or random numbers. The same history gives the same
//! verdict, in the same number of steps, on every machine.
//!
//! ```
//! use seawall_checker::{Call, History, Reply, StringKey, Verdict, linearizability};
//! use std::time::Duration;
//!
//! let at = Duration::from_millis;
//! let mut history = History::new();
//! let set = history.invoke(1, "x", Call::set("new"), at(0));
//! history.ok(set, Reply::Ok, at(5));
//! let get = history.invoke(2, "x", Call::Get, at(6));
//! history.ok(get, Reply::Nil, at(9));
//!
//! let verdict = linearizability::check(&history, &StringKey, linearizability::STEPS_MAX).unwrap();
//! assert!(matches!(verdict, Verdict::Violation(_)));
//! ```

mod board;
pub mod call;
pub mod durability;
pub mod edn;
pub mod history;
pub mod jobs;
pub mod linearizability;
pub mod locks;
pub mod loss;
pub mod model;
pub mod notation;
pub mod quote;
#[doc(hidden)]
pub mod regions;
pub mod registers;
mod released;
mod search;
mod seen;
pub mod store;
pub mod streams;
pub mod timeline;
pub mod totals;
pub mod transactions;

pub use call::{Call, Condition, Reply, Request};
pub use history::{History, Malformed, Moment, OpId, Operation, Outcome, WipeId};
pub use linearizability::{Verdict, Violation};
pub use model::{Model, Need, StringKey};
pub use store::Store;
