//! The injected bugs that have no variant of [`Bug`](super::Bug). A new bug gets its row here.

use super::Injection::Line;
use super::Row;

pub(super) const ADDED_ROWS: &[Row] = &[Row {
    name: "region-lookup-deletes-hidden-key",
    about: "A write command deletes each hidden key that it looks up, also one that it only reads.",
    scenario: "regions-wild",
    symptoms: &["region-expiry"],
    injection: Line,
}];
