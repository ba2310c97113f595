//! Invariant: a healthy deployment serves. It is healthy while no fault is in effect and the operator does nothing.
//! Members that are gone for good are no fault.

use super::Watched;
use crate::events::Rule;

/// The rule that this invariant checks.
pub(crate) const SERVES: Rule = Rule::new(
    "healthy-serves",
    "A healthy deployment has one primary for each key, and clients can write to it.",
);

pub(super) fn check(topology: &dyn Watched) -> Result<(), String> {
    let (record, limit) = (topology.record(), topology.service_max());
    match record.faults.none_since() {
        Some(since) if record.shared.now() - since > limit => topology.check_service().map_err(|why| {
            let text = format!("a healthy deployment does not serve, {limit:?} after its last fault: {why}");
            SERVES.broken(text).since(since).into()
        }),
        _ => Ok(()),
    }
}
