//! Deployments, workloads and faults as data, with the names that people write. The simulator runs them with
//! simulated nodes, the harness with real servers.
//!
//! What these programs and `ci/kill` have to agree on is here, too: what an error reply means for the data,
//! and the decisions of an operator that promotes.
//!
//! A new fault needs a variant of [`Harm`], its name in the table there, and code in the simulator and the
//! harness that applies it.

pub mod conf;
mod copies;
mod fault;
mod metered;
mod operator;
mod outage;
mod plan;
mod procedure;
pub mod recipes;
mod refusal;
mod regions;
mod request;
mod scenario;
pub mod schedule;
mod severity;
mod shape;
mod sim_fault;
mod state;
mod succession;
pub mod work;

pub use copies::Copies;
pub use fault::{Fault, Harm, Strike, Victim};
pub use metered::{Metered, Usage, can_change_any_key, limits_memory};
pub use operator::{Operator, Order, Rule, View, is_failing_over};
pub use outage::{Attempt, without_writes};
pub use plan::Plan;
pub use procedure::Procedure;
pub use refusal::{Work, error_code, is_refusal};
pub use request::{CLIENTS_MAX, Command, Form, Request};
pub use scenario::{Arrangement, Kinds, Persistence, Preference, Scenario, Seats, Task};
pub use severity::{BadLink, LINK_LOSS, SLOW_SYNC, clock_error};
pub use shape::{Shape, sides};
pub use sim_fault::{Host, SimFault, SimHarm};
pub use state::{ReadInfo, State};
pub use succession::{Candidates, Silence, Successor};

/// A node's number, counted from 0. In texts nodes are counted from 1.
pub type Number = usize;
