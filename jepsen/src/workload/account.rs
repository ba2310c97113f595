//! The fates of writes, determined by the checkers' loss meter, which the simulator uses too. Pure.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_checker::durability::{Effect, Reading};
use seawall_checker::loss::{
    Broken, Cause, Fate, Kept, Ledger, Promise, Promotion, Report, Settings, elements, measure,
};

use crate::client::Outcome;
use crate::network::MachineId;
use crate::record::{Operation, Record};

/// Kinds of faults after which the server runs as a new process.
const ENDINGS: &[&str] = &[
    "kill",
    "restart",
    "wipe",
    "power-loss",
    "rot",
    "leave",
    "full-disk",
    "sync-errors",
    "reset-server",
    "follow-self",
    "restore",
    "rolling-restart",
    "switch-off",
];

/// What a group of lost writes has in common.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The node that had acknowledged them.
    pub node: MachineId,
    /// The faults in effect at that time.
    pub faults: Vec<String>,
    /// The cause of the loss; `None` if there are several primaries.
    pub cause: Option<Cause>,
}

/// A group of lost writes with the same [`Place`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Loss {
    /// Number of lost writes.
    pub count: u64,
    /// When the first of them was acknowledged.
    pub first: Duration,
    /// When the last of them was acknowledged.
    pub last: Duration,
}

/// The fates of all writes of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Account {
    /// Writes that clients attempted.
    pub attempted: u64,
    /// Writes that were acknowledged.
    pub acknowledged: u64,
    /// Acknowledged writes that are present at the end.
    pub survived: u64,
    /// Acknowledged writes that are missing at the end.
    pub lost: u64,
    /// Writes with an unknown outcome that are present at the end.
    pub recovered: u64,
    /// When each lost write was acknowledged.
    pub lost_at: Vec<Duration>,
    /// The loss meter's report, by durability and cause; `None` if there are several primaries.
    pub meter: Option<Report>,
    /// Lost writes, grouped by node, faults and cause.
    pub losses: BTreeMap<Place, Loss>,
    /// The longest time between the acknowledgement of a lost write and the beginning of the next fault,
    /// which is 0 if a fault was in effect. `None` if a write was lost without a later fault.
    pub oldest_loss: Option<Duration>,
    /// Violations that no failover can explain, as text.
    pub broken: Vec<String>,
    /// The result of the consistency check, for workloads in which clients observe each other.
    pub consistency: Option<Consistency>,
    /// Whether the scenario spells out each request. Then it needs no fault, and no more writes than it has.
    pub is_spelt_out: bool,
}

/// Whether a deployment behaved like one server that executes one operation after the other.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Consistency {
    /// A summary in one line.
    pub found: String,
    /// Counterexamples, as text. They break a promise only if nothing may be lost.
    pub anomalies: Vec<String>,
    /// Why the check is inconclusive, if it is.
    pub gaps: Vec<String>,
    /// The record in the format of Jepsen's own checkers (history.edn); may be empty.
    pub history: String,
}

/// Builds the loss meter's ledger of a run. `effects` returns the effects of an operation, if it has any.
pub fn ledger(record: &Record, effects: impl Fn(&Operation) -> Vec<Effect>) -> Ledger {
    let primary = record.roles.iter().find(|change| change.role == crate::deployment::Role::Primary);
    let mut ledger = Ledger::new(record.nodes as u32, primary.map_or(0, |primary| primary.node as u32));
    for operation in &record.operations {
        let effects = effects(operation);
        if effects.is_empty() {
            continue;
        }
        let node = operation.answer.node().unwrap_or_default() as u32;
        let write = ledger.begin(operation.client as u32, node, effects, operation.from);
        match &operation.answer.outcome {
            Outcome::Done(reply) => {
                ledger.acknowledge(write, reply.as_integer().as_slice(), operation.until);
                ledger.assure(write, operation.durability, operation.until);
            }
            Outcome::Refused(_) => ledger.refuse(write),
            Outcome::Unknown(_) => {}
        }
    }
    for fault in record.faults.iter().filter(|fault| fault.effect.is_ok()) {
        let window = ledger.fault_begins(&fault.name, fault.from);
        ledger.fault_ends(window, fault.until);
    }
    tell_events(record, &mut ledger);
    ledger
}

/// Adds promotions and restarts to the ledger, in the order of their times.
fn tell_events(record: &Record, ledger: &mut Ledger) {
    let ended = record.faults.iter().filter(|fault| ENDINGS.contains(&fault.kind));
    let mut restarts: Vec<_> =
        ended.flat_map(|fault| fault.nodes.iter().map(move |node| (fault, *node))).collect();
    restarts.sort_by_key(|(fault, _)| fault.until);
    let mut restarts = restarts.into_iter().peekable();
    let mut restart_until = |until: Duration, ledger: &mut Ledger| {
        while let Some((fault, node)) = restarts.next_if(|(fault, _)| fault.until <= until) {
            let kept =
                if ["wipe", "leave", "restore"].contains(&fault.kind) { Kept::Nothing } else { record.kept };
            ledger.restarted(node as u32, kept, fault.until);
        }
    };
    for rise in record.rises() {
        restart_until(rise.after, ledger);
        ledger.promoted(Promotion {
            node: rise.node as u32,
            compared: rise.compared.iter().map(|node| *node as u32).collect(),
            is_furthest: !rise.compared.is_empty(),
            decided: rise.after,
            done: rise.at,
            handed_over_by: rise.handed_over_by.map(|node| node as u32),
        });
    }
    restart_until(Duration::MAX, ledger);
}

impl Account {
    /// Determines the fates from the ledger of this run and the final state.
    pub fn of(record: &Record, mut ledger: Ledger, reading: Reading) -> Account {
        ledger.read(Duration::MAX, reading);
        let (report, sums) = (measure(&ledger, &Settings::default()), elements(&ledger));
        let total = sums.total();
        let mut account = Account {
            attempted: ledger.writes().len() as u64,
            acknowledged: total.acknowledged as u64,
            recovered: total.unknown_there as u64,
            oldest_loss: Some(Duration::ZERO),
            ..Account::default()
        };
        // Writes on different primaries have no common order, so only P12 can be checked: a transaction is
        // atomic.
        let counts = |broken: &&Broken| record.has_one_primary || broken.promise == Promise::P12;
        account.broken = report.broken.iter().filter(counts).map(ToString::to_string).collect();
        if !record.has_one_primary {
            account.broken.extend(sums.unwritten);
        }
        account.survived =
            report.fates.iter().filter(|fate| matches!(fate, Some(Fate::Survived))).count() as u64;
        for (write, fate) in ledger.writes().iter().zip(&report.fates) {
            if let (Some(Fate::Lost(loss)), Some(at)) = (fate, write.acknowledged) {
                let cause = record.has_one_primary.then_some(loss.cause);
                let place = Place { node: write.node as usize, faults: record.faults_at(at), cause };
                account.lose(record, place, at);
            }
        }
        // Violations are already in the account, and the fates of single writes are not needed any more.
        let meter = Report { broken: Vec::new(), fates: Vec::new(), ..report };
        account.meter = record.has_one_primary.then_some(meter);
        account
    }

    /// The percentage of acknowledged writes that were lost.
    pub fn lost_percent(&self) -> f64 {
        if self.acknowledged == 0 { 0.0 } else { 100.0 * self.lost as f64 / self.acknowledged as f64 }
    }

    /// Counts a lost write that was acknowledged at `at`.
    pub fn lose(&mut self, record: &Record, place: Place, at: Duration) {
        let loss = self.losses.entry(place).or_insert(Loss { count: 0, first: at, last: at });
        loss.count += 1;
        loss.first = loss.first.min(at);
        loss.last = loss.last.max(at);
        self.lost += 1;
        self.lost_at.push(at);
        let later = record.faults.iter().filter(|fault| fault.until >= at);
        let next = later.map(|fault| fault.from.saturating_sub(at)).min();
        self.oldest_loss = self.oldest_loss.zip(next).map(|(oldest, next)| oldest.max(next));
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use seawall_base::protocol::client::Value;
    use seawall_checker::durability::{Content, Found};
    use seawall_checker::loss::Durability;

    use super::*;
    use crate::client::Answer;
    use crate::deployment::{Change, Role};
    use crate::nemesis::Window;
    use crate::network::at;
    use crate::record::Kind;

    const S: Duration = Duration::from_secs(1);

    fn operation(number: u64, node: MachineId, second: u32, outcome: Outcome) -> Operation {
        let answer = Answer { outcome, server: Some(at(node, 6379)) };
        let (from, until) = (second * S, second * S + S / 10);
        let (kind, durability) = (Kind::Add, Durability::Async);
        Operation { client: 0, number, kind, from, until, answer, durability }
    }

    fn done() -> Outcome {
        Outcome::Done(Value::Integer(1))
    }

    fn fault(kind: &'static str, from: u32, until: u32) -> Window {
        let (from, until) = (from * S, until * S);
        Window { name: kind.into(), kind, nodes: vec![0], from, until, effect: Ok(String::new()) }
    }

    fn account(record: &Record, there: &[u64]) -> Account {
        account_of(record, there, |operation| vec![operation.number])
    }

    /// The account of operations that add the numbers returned by `added`.
    fn account_of(record: &Record, there: &[u64], added: fn(&Operation) -> Vec<u64>) -> Account {
        let add = |number| Effect::Append { key: b"set".to_vec(), element: text(number) };
        let ledger = ledger(record, |operation| added(operation).into_iter().map(add).collect());
        let members: BTreeSet<Vec<u8>> = there.iter().copied().map(text).collect();
        let found = Found { content: Content::Set(members), deadline_ms: None };
        Account::of(record, ledger, Reading { keys: [(b"set".to_vec(), found)].into(), ..Reading::default() })
    }

    fn text(number: u64) -> Vec<u8> {
        number.to_string().into_bytes()
    }

    fn record(operations: Vec<Operation>, faults: Vec<Window>, rises_at: Option<u32>) -> Record {
        let change = |node, at: u32, role| Change { node, after: at * S, at: at * S, role };
        let mut roles = vec![change(0, 0, Role::Primary), change(1, 0, Role::Replica(Some(0)))];
        roles.extend(rises_at.map(|at| change(1, at, Role::Primary)));
        Record {
            nodes: 2,
            has_one_primary: true,
            kept: Kept::All,
            operations,
            faults,
            roles,
            choices: Vec::new(),
        }
    }

    #[test]
    fn what_a_deposed_primary_acknowledged_is_lost_with_a_cause() {
        let operations = vec![
            operation(0, 0, 1, done()),
            operation(1, 0, 3, done()),
            operation(2, 1, 6, done()),
            operation(3, 0, 7, done()),
            operation(4, 1, 8, Outcome::Unknown("late".into())),
            operation(5, 0, 8, Outcome::Refused("READONLY".into())),
        ];
        let account = account(&record(operations, vec![fault("partition", 2, 9)], Some(5)), &[0, 2, 4]);
        assert_eq!((account.attempted, account.acknowledged, account.survived), (6, 4, 2));
        assert_eq!((account.lost, account.recovered), (2, 1));
        assert_eq!(account.broken, Vec::<String>::new());
        let causes: Vec<Option<Cause>> = account.losses.keys().map(|place| place.cause).collect();
        assert_eq!(causes, [Some(Cause::PromotedBehind), Some(Cause::Deposed)]);
        assert_eq!(account.oldest_loss, Some(Duration::ZERO));
    }

    #[test]
    fn a_loss_that_nothing_explains_and_what_was_refused_and_is_there_are_found() {
        let operations = vec![operation(0, 0, 1, done()), operation(1, 0, 5, done())];
        let kept = account(&record(operations.clone(), vec![fault("kill", 2, 3)], None), &[0]);
        assert_eq!((kept.lost, kept.oldest_loss, kept.broken.len()), (1, None, 1));
        let refused = vec![operation(0, 0, 1, Outcome::Refused("OOM".into()))];
        assert_eq!(account(&record(refused, Vec::new(), None), &[0]).broken.len(), 1);
    }

    #[test]
    fn half_a_transaction_is_found_whether_there_is_one_primary_or_several() {
        for has_one_primary in [true, false] {
            let operations =
                vec![operation(0, 0, 1, done()), operation(2, 0, 1, Outcome::Unknown("late".into()))];
            let record = Record { has_one_primary, ..record(operations, Vec::new(), None) };
            let pair = |operation: &Operation| vec![operation.number, operation.number + 1];
            let broken = account_of(&record, &[0, 1, 2], pair).broken;
            assert!(broken.iter().any(|proof| proof.contains("in part only")), "{broken:?}");
        }
    }

    #[test]
    fn a_kill_may_take_what_a_node_does_not_keep() {
        let operations = vec![operation(0, 0, 1, done()), operation(1, 0, 5, done())];
        let mut record = record(operations, vec![fault("kill", 2, 3)], None);
        record.kept = Kept::Nothing;
        let account = account(&record, &[1]);
        assert_eq!((account.lost, account.oldest_loss, account.broken.len()), (1, Some(S - S / 10), 0));
    }
}
