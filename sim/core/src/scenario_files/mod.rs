//! The deployments and faults that users describe by options or in scenario files. `play`, `serve` and `test` share them.
//!
//! | file | what it does |
//! |---|---|
//! | `deploy`, `leeway` | starts the servers; what a user's settings excuse |
//! | `faults`, `procedures` | injects the faults of machines, and those of operators |
//! | `cases`, `case_table` | the standard faults |

mod case_table;
pub mod cases;
pub mod deploy;
pub mod faults;
pub mod leeway;
mod procedures;

use seawall_scenario::Request;

/// Why a request of a scenario file cannot have a command of this name, which is in upper case.
pub fn refusal(name: &[u8]) -> Option<&'static str> {
    Request::refusal(name).or(matches!(name, b"GROUP" | b"SHARD").then_some("faults change the deployment"))
}
