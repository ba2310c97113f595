//! A run's entry in results.json. Programs read it, so the fields here keep their names.

use std::collections::BTreeMap;

use seawall_checker::loss::{self, Durability, Report, Tally};
use serde::Serialize;
use serde_json::Value;

use super::s;
use crate::deployment::{Change, Role, Turn};
use crate::nemesis::{Window, completed_moves};
use crate::run::Outcomes;
use crate::tally::{Counts, Row, by_kind};
use crate::verdict::{Promise, Verdict};
use crate::workload::account::{Consistency, Loss, Place};

/// The results of a run as JSON. Times are in seconds since the start of the clients, nodes are numbered from
/// 1.
pub fn json(seed: u64, promise: &Promise, outcomes: &Outcomes, verdict: &Verdict) -> Value {
    serde_json::json!(RunEntry::new(seed, promise, outcomes, verdict))
}

#[derive(Serialize)]
struct RunEntry<'a> {
    seed: u64,
    promise: PromiseEntry,
    verdict: &'static str,
    why: &'a [String],
    attempted: u64,
    acknowledged: u64,
    refused: BTreeMap<String, u64>,
    unknown: BTreeMap<String, u64>,
    operations: Vec<KindEntry>,
    survived: u64,
    lost: u64,
    lost_percent: f64,
    durabilities: Option<Vec<DurabilityEntry<'a>>>,
    losses: Vec<LossEntry<'a>>,
    recovered: u64,
    consistency: Option<ConsistencyEntry<'a>>,
    faults: Vec<FaultEntry<'a>>,
    roles: Vec<RoleEntry>,
    beliefs: Vec<BeliefEntry>,
    faults_without_effect: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    moves: Option<u64>,
    without_writes_s: f64,
    worked_s: f64,
    healed_s: f64,
}

impl<'a> RunEntry<'a> {
    fn new(seed: u64, promise: &Promise, outcomes: &'a Outcomes, verdict: &'a Verdict) -> Self {
        let Outcomes { account, record, .. } = outcomes;
        let Counts { refused, unknown, .. } = Counts::of(&record.operations);
        let (verdict, why) = match verdict {
            Verdict::Held => ("kept", &[][..]),
            Verdict::Broken(why) => ("broken", &why[..]),
            Verdict::Inconclusive(why) => ("inconclusive", &why[..]),
        };
        RunEntry {
            seed,
            promise: PromiseEntry { id: promise.id, text: promise.text },
            verdict,
            why,
            attempted: account.attempted,
            acknowledged: account.acknowledged,
            refused,
            unknown,
            operations: by_kind(&record.operations).iter().map(KindEntry::new).collect(),
            survived: account.survived,
            lost: account.lost,
            lost_percent: account.lost_percent(),
            durabilities: account.meter.as_ref().map(DurabilityEntry::all),
            losses: account.losses.iter().map(|(place, loss)| LossEntry::new(place, loss)).collect(),
            recovered: account.recovered,
            consistency: account.consistency.as_ref().map(ConsistencyEntry::new),
            faults: record.faults.iter().map(FaultEntry::new).collect(),
            roles: record.roles.iter().map(RoleEntry::new).collect(),
            beliefs: outcomes.beliefs.iter().map(BeliefEntry::new).collect(),
            faults_without_effect: record.faults.iter().filter(|fault| fault.effect.is_err()).count(),
            moves: completed_moves(&record.faults),
            without_writes_s: s(record.without_writes()),
            worked_s: s(outcomes.worked),
            healed_s: s(outcomes.healed),
        }
    }
}

#[derive(Serialize)]
struct PromiseEntry {
    id: &'static str,
    text: &'static str,
}

/// The operations of one kind.
#[derive(Serialize)]
struct KindEntry {
    kind: String,
    done: u64,
    refused: u64,
    unknown: u64,
    median_s: Option<f64>,
    p99_s: Option<f64>,
    longest_s: Option<f64>,
}

impl KindEntry {
    fn new(row: &Row) -> Self {
        let Row { done, refused, unknown, .. } = *row;
        let [median_s, p99_s, longest_s] = row.latencies.summary().map(|latency| latency.map(s));
        KindEntry { kind: row.kind.to_string(), done, refused, unknown, median_s, p99_s, longest_s }
    }
}

/// A row of the loss meter's table, with the causes of its losses.
#[derive(Serialize)]
struct DurabilityEntry<'a> {
    durability: String,
    acknowledged: usize,
    survived: usize,
    recovered: usize,
    open: usize,
    lost: usize,
    lost_percent: f64,
    causes: Vec<CauseEntry<'a>>,
}

impl<'a> DurabilityEntry<'a> {
    fn all(meter: &'a Report) -> Vec<Self> {
        meter.tallies.iter().map(|(durability, tally)| Self::new(*durability, tally, &meter.rows)).collect()
    }

    fn new(durability: Durability, tally: &Tally, rows: &'a [loss::Row]) -> Self {
        DurabilityEntry {
            durability: durability.to_string(),
            acknowledged: tally.acknowledged,
            survived: tally.survived,
            recovered: tally.recovered,
            open: tally.open,
            lost: tally.lost,
            lost_percent: tally.lost_percent(),
            causes: rows.iter().filter(|row| row.durability == durability).map(CauseEntry::new).collect(),
        }
    }
}

#[derive(Serialize)]
struct CauseEntry<'a> {
    cause: String,
    during: Option<&'a str>,
    count: usize,
    oldest_before_s: f64,
    newest_after_s: f64,
}

impl<'a> CauseEntry<'a> {
    fn new(row: &'a loss::Row) -> Self {
        CauseEntry {
            cause: row.cause.to_string(),
            during: row.window.as_deref(),
            count: row.lost,
            oldest_before_s: s(row.oldest),
            newest_after_s: s(row.newest_after),
        }
    }
}

/// Lost writes that one node acknowledged under the same faults.
#[derive(Serialize)]
struct LossEntry<'a> {
    node: usize,
    faults: &'a [String],
    cause: Option<String>,
    count: u64,
    first_s: f64,
    last_s: f64,
}

impl<'a> LossEntry<'a> {
    fn new(place: &'a Place, loss: &Loss) -> Self {
        LossEntry {
            node: place.node + 1,
            faults: &place.faults,
            cause: place.cause.map(|cause| cause.to_string()),
            count: loss.count,
            first_s: s(loss.first),
            last_s: s(loss.last),
        }
    }
}

#[derive(Serialize)]
struct ConsistencyEntry<'a> {
    found: &'a str,
    anomalies: &'a [String],
}

impl<'a> ConsistencyEntry<'a> {
    fn new(consistency: &'a Consistency) -> Self {
        ConsistencyEntry { found: &consistency.found, anomalies: &consistency.anomalies }
    }
}

#[derive(Serialize)]
struct FaultEntry<'a> {
    name: &'a str,
    kind: &'static str,
    nodes: Vec<usize>,
    from_s: f64,
    until_s: f64,
    took_effect: bool,
    effect: &'a str,
}

impl<'a> FaultEntry<'a> {
    fn new(fault: &'a Window) -> Self {
        let (Ok(effect) | Err(effect)) = &fault.effect;
        FaultEntry {
            name: &fault.name,
            kind: fault.kind,
            nodes: fault.nodes.iter().map(|node| node + 1).collect(),
            from_s: s(fault.from),
            until_s: s(fault.until),
            took_effect: fault.effect.is_ok(),
            effect,
        }
    }
}

/// A change of a node's role.
#[derive(Serialize)]
struct RoleEntry {
    at_s: f64,
    node: usize,
    role: String,
}

impl RoleEntry {
    fn new(change: &Change) -> Self {
        let role = match change.role {
            Role::Silent => "silent".into(),
            Role::Primary => "primary".into(),
            Role::Replica(None) => "replica".into(),
            Role::Replica(Some(of)) => format!("replica of {}", of + 1),
        };
        RoleEntry { at_s: s(change.at), node: change.node + 1, role }
    }
}

/// A change of what a node, or the sentinel on it, believes.
#[derive(Serialize)]
struct BeliefEntry {
    at_s: f64,
    node: usize,
    epoch: u64,
    primary: Option<usize>,
}

impl BeliefEntry {
    fn new(turn: &Turn) -> Self {
        BeliefEntry {
            at_s: s(turn.at),
            node: turn.node + 1,
            epoch: turn.belief.epoch,
            primary: turn.belief.primary.map(|node| node + 1),
        }
    }
}
