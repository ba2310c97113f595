//! Deployments, workloads and faults as data, with the names that people write. The simulator runs them with
//! simulated nodes, the harness with real servers.
//!
//! What these programs and `ci/kill` have to agree on is here, too: what an error reply means for the data,
//! and the decisions of an operator that promotes.
//!
//! A new fault needs a variant of [`Harm`], its name in the table there, and code in the simulator and the
//! harness that applies it.

mod copies;
mod fault;
mod operator;
mod outage;
mod procedure;
pub mod recipes;
mod refusal;
mod scenario;
pub mod schedule;
mod severity;
mod shape;
mod state;
mod succession;

pub use copies::Copies;
pub use fault::{Fault, Harm, Strike, Victim};
pub use operator::{Operator, Order, Rule, View, is_failing_over};
pub use outage::{Attempt, without_writes};
pub use procedure::Procedure;
pub use refusal::{Work, error_code, is_refusal};
pub use scenario::{Arrangement, Kinds, Persistence, Preference, Scenario, Seats, Task};
pub use severity::{BadLink, LINK_LOSS, SLOW_SYNC, clock_error};
pub use shape::{Shape, sides};
pub use state::{ReadInfo, State};
pub use succession::{Candidates, Silence, Successor};

/// A node's number, counted from 0. In texts nodes are counted from 1.
pub type Number = usize;
