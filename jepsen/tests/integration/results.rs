//! The format of results.json, which programs read.

use std::time::Duration;

use seawall_checker::loss::{Cause, Durability, Row};
use seawall_jepsen::report;
use seawall_jepsen::verdict::{Verdict, promises};
use seawall_jepsen::workload::account::Consistency;

use crate::example::outcomes;

#[test]
fn a_run_has_the_released_fields() {
    let mut outcomes = outcomes();
    outcomes.account.meter.as_mut().expect("the example has one").rows.push(Row {
        durability: Durability::Async,
        cause: Cause::Deposed,
        window: Some("partition 1".into()),
        lost: 920,
        oldest: Duration::from_millis(7500),
        newest_after: Duration::from_secs(27),
    });
    outcomes.account.consistency = Some(Consistency {
        found: "one anomaly".into(),
        anomalies: vec!["a stale read".into()],
        gaps: Vec::new(),
        history: String::new(),
    });
    let verdict = Verdict::Broken(vec!["a hole".into()]);
    let run = report::json(1, &promises::REPLICATION, &outcomes, &verdict);
    assert_eq!(format!("{run:#}\n"), include_str!("results.json"));
}
