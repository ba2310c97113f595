//! Properties of the checker of transactions. It accepts what a database with some isolation level did. Its
//! verdicts agree with trying every serial order, and with an independent implementation.

use proptest::prelude::*;
use proptest::sample::Index;
use seawall_checker::transactions::{
    Anomaly, Done, Fate, Key, Kind, Level, Log, MicroOp, Report, Transaction, Verdict, check, notation,
};
use seawall_checker::{edn, transactions};
use std::collections::BTreeMap;

use crate::databases::{Isolation, Shape, run};

fn judge(log: &Log) -> Report {
    check(log).expect("it is well-formed")
}

fn is_broken(log: &Log, level: Level) -> bool {
    judge(log).verdict(level) == Verdict::Broken
}

/// Whether some order of the transactions explains all reads. With `is_strict`, the order must agree with
/// real time and with each client's own order.
fn has_serial_order(log: &Log, is_strict: bool) -> bool {
    let possible = log.transactions().iter().filter(|transaction| transaction.fate != Fate::Refused);
    some_order(&possible.collect::<Vec<_>>(), &BTreeMap::new(), is_strict)
}

type Lists = BTreeMap<Key, Vec<i64>>;

fn some_order(left: &[&Transaction], lists: &Lists, is_strict: bool) -> bool {
    if left.iter().all(|transaction| transaction.fate == Fate::Unknown) {
        return true;
    }
    (0..left.len()).any(|index| {
        let mut rest = left.to_vec();
        let next = rest.remove(index);
        let must_wait = is_strict && rest.iter().any(|other| comes_before(other, next));
        !must_wait && execute(next, lists).is_some_and(|lists| some_order(&rest, &lists, is_strict))
    })
}

fn comes_before(one: &Transaction, other: &Transaction) -> bool {
    let are_known = one.fate == Fate::Acknowledged && other.fate == Fate::Acknowledged;
    one.precedes(other) || are_known && one.client == other.client && one.invoked < other.invoked
}

/// The state after the transaction; `None` if its reads are not possible.
fn execute(transaction: &Transaction, lists: &Lists) -> Option<Lists> {
    let mut lists = lists.clone();
    for done in transaction.done() {
        match done {
            Done::Appended(key, element) => lists.entry(key).or_default().push(element),
            Done::Found(..) if transaction.fate == Fate::Unknown => {}
            Done::Found(key, list) if lists.get(&key).map_or(&[][..], Vec::as_slice) != list => return None,
            Done::Found(..) => {}
        }
    }
    Some(lists)
}

/// The verdict of the crate `adya` for a history as `history.edn`.
fn others_opinion(history: &adya::History, level: Level) -> adya::Valid {
    let models = vec![level.to_string().replace(' ', "-")];
    let options = adya::Opts { models, ..adya::Opts::default() };
    adya::check(history, adya::Workload::ListAppend, &options).valid
}

/// The log with one read changed. `how` selects the change.
fn with_changed_read(log: &Log, which: Index, how: u32) -> Option<Log> {
    let mut changed = Log::new();
    for number in 0..log.key_count() {
        changed.key(&number.to_string());
    }
    let reads = log.transactions().iter().enumerate();
    let reads: Vec<(usize, usize)> = reads
        .flat_map(|(at, transaction)| (0..transaction.reads.len()).map(move |read| (at, read)))
        .collect();
    let (at, read) = *(!reads.is_empty()).then(|| which.get(&reads))?;
    for (position, transaction) in log.transactions().iter().enumerate() {
        let mut transaction = transaction.clone();
        if position == at {
            change(&mut transaction.reads[read], how);
        }
        changed.push(transaction);
    }
    Some(changed)
}

fn change(list: &mut Vec<i64>, how: u32) {
    let length = list.len();
    match how {
        0 => drop(list.pop()),
        1 if length > 1 => list.swap(length - 1, length - 2),
        2 if length > 0 => drop(list.remove(0)),
        3 => list.clear(),
        4 if length > 0 => list.push(list[0]),
        _ => list.push(1),
    }
}

/// Whether each step of a cycle is explained, and reads that miss appends occur only where the kind of the
/// cycle allows them.
fn is_told_as_what_it_is(anomaly: &Anomaly) -> bool {
    let Kind::Cycle(kind, _) = anomaly.kind else { return true };
    let steps = || anomaly.example.text.lines().filter(|line| line.contains(" comes before "));
    let misses: Vec<bool> = steps().map(|step| step.contains(" without ")).collect();
    let (count, next) = (misses.iter().filter(|misses| **misses).count(), misses.iter().cycle().skip(1));
    let has_two_in_a_row = misses.iter().zip(next).any(|(one, next)| *one && *next);
    let is_right = match kind {
        transactions::Shape::G0 | transactions::Shape::G1c => count == 0,
        transactions::Shape::GSingle => count == 1,
        transactions::Shape::GNonadjacent => count > 1 && !has_two_in_a_row,
        transactions::Shape::G2Item => has_two_in_a_row,
    };
    is_right
        && misses.len() == anomaly.example.transactions.len()
        && steps().all(|step| !step.ends_with(": ."))
}

/// Whether a transaction read what another one appended to one list, and a second list without anything that
/// the other appended there.
fn has_fractured_read(log: &Log) -> bool {
    let all = log.transactions();
    let appended = |writer: &Transaction, of: Key| -> Vec<i64> {
        let element = |op: &MicroOp| match op {
            MicroOp::Append(key, element) if *key == of => Some(*element),
            _ => None,
        };
        writer.ops.iter().filter_map(element).collect()
    };
    let is_half = |reader: &Transaction, writer: &Transaction| {
        let shows = |(key, list): (Key, &[i64])| appended(writer, key).iter().any(|one| list.contains(one));
        let misses = |(key, list): (Key, &[i64])| {
            let all = appended(writer, key);
            !all.is_empty() && !all.iter().any(|one| list.contains(one))
        };
        let shown: Vec<Key> = reader.found().filter(|read| shows(*read)).map(|(key, _)| key).collect();
        reader.found().any(|read| misses(read) && shown.iter().any(|key| *key != read.0))
    };
    let writers = || all.iter().filter(|writer| writer.fate != Fate::Refused);
    all.iter().any(|reader| writers().any(|writer| !std::ptr::eq(reader, writer) && is_half(reader, writer)))
}

fn isolation() -> impl Strategy<Value = Isolation> {
    prop::sample::select(vec![
        Isolation::Strict,
        Isolation::Snapshot,
        Isolation::Careless,
        Isolation::Committed,
        Isolation::Uncommitted,
    ])
}

fn tiny() -> impl Strategy<Value = Shape> {
    (isolation(), 1..5_u32, 1..8_usize, 1..4_usize, 1..4_u32, 0..30_u32).prop_map(
        |(isolation, clients, transactions, keys, ops_max, unknown_percent)| Shape {
            isolation,
            clients,
            transactions,
            keys,
            length_max: 100,
            ops_max,
            unknown_percent,
        },
    )
}

fn small() -> impl Strategy<Value = Shape> {
    (tiny(), 1..10_u32, 1..80_usize, 1..20_usize).prop_map(|(shape, clients, transactions, length_max)| {
        Shape { clients, transactions, length_max, ..shape }
    })
}

/// Compares the verdicts for both serializable levels with trying all orders.
fn agrees_with_trying_everything(log: &Log) -> Result<(), TestCaseError> {
    let report = judge(log);
    for (level, is_strict) in [(Level::Serializable, false), (Level::StrictSerializable, true)] {
        let is_broken = report.verdict(level) == Verdict::Broken;
        let expected = !has_serial_order(log, is_strict);
        prop_assert_eq!(is_broken, expected, "{}\n{}{}", level, notation::write(log), report);
    }
    Ok(())
}

/// Compares the verdicts for all levels with the other implementation. There are three known differences:
///
/// - It does not report elements that were never appended.
/// - If two reads disagree on an order, it uses the longer one, and may conclude that writes were not ordered
///   either. Here only the part on which they agree counts.
/// - It reports a transaction that reads its own later append only in the first read.
fn agrees_with_others(log: &Log) -> Result<(), TestCaseError> {
    let report = judge(log);
    let has = |kind: Kind| report.anomalies.iter().any(|anomaly| anomaly.kind == kind);
    let is_open = |level: &Level| match level {
        Level::ReadUncommitted => has(Kind::IncompatibleOrder),
        Level::ReadCommitted => has(Kind::FutureRead),
        _ => false,
    };
    if has(Kind::Unwritten) {
        return Ok(());
    }
    let history = adya::History::from_edn(&edn::transactions(log)).expect("it can be read");
    for level in Level::ALL.into_iter().filter(|level| !is_open(level)) {
        let is_broken = report.verdict(level) == Verdict::Broken;
        let opinion = others_opinion(&history, level);
        let expected = opinion == adya::Valid::False;
        prop_assert_eq!(is_broken, expected, "{} {:?}\n{}{}", level, opinion, notation::write(log), report);
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(3000))]

    #[test]
    fn the_verdict_agrees_with_trying_everything(shape in tiny(), seed: u64) {
        agrees_with_trying_everything(&run(shape, seed))?;
    }

    #[test]
    fn so_it_does_where_a_read_is_changed(shape in tiny(), seed: u64, which: Index, how in 0..6_u32) {
        if let Some(changed) = with_changed_read(&run(shape, seed), which, how) {
            agrees_with_trying_everything(&changed)?;
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1000))]

    #[test]
    fn what_a_level_allows_is_accepted(shape in small(), seed: u64) {
        let level = match shape.isolation {
            Isolation::Strict => Level::StrictSerializable,
            Isolation::Snapshot => Level::SnapshotIsolation,
            Isolation::Committed => Level::ReadCommitted,
            Isolation::Uncommitted => Level::ReadUncommitted,
            Isolation::Careless => return Ok(()),
        };
        let log = run(shape, seed);
        prop_assert!(!is_broken(&log, level), "{}{}", notation::write(&log), judge(&log));
    }

    #[test]
    fn the_steps_of_a_cycle_have_reasons_of_its_kind(shape in small(), seed: u64, which: Index, how in 0..6_u32) {
        let log = run(shape, seed);
        for log in with_changed_read(&log, which, how).into_iter().chain([log]) {
            let report = judge(&log);
            prop_assert!(report.anomalies.iter().all(is_told_as_what_it_is), "{}", report);
        }
    }

    #[test]
    fn fractured_reads_are_found(shape in small(), seed: u64, which: Index, how in 0..6_u32) {
        let log = run(shape, seed);
        for log in with_changed_read(&log, which, how).into_iter().chain([log]) {
            let report = judge(&log);
            let has = |kind: Kind| report.anomalies.iter().any(|anomaly| anomaly.kind == kind);
            // If a list has no certain order, or a transaction contradicts itself, a fractured read may be
            // missed.
            let may_pass = [Kind::IncompatibleOrder, Kind::Duplicate, Kind::Internal].into_iter().any(has);
            let (found, expected) = (has(Kind::FracturedRead), has_fractured_read(&log));
            prop_assert!(found == expected || may_pass && expected, "{}{}", notation::write(&log), report);
        }
    }

    #[test]
    fn the_verdict_agrees_with_others(shape in small(), seed: u64) {
        agrees_with_others(&run(shape, seed))?;
    }

    #[test]
    fn others_find_nothing_more_where_a_read_is_changed(
        shape in small(), seed: u64, which: Index, how in 0..6_u32,
    ) {
        if let Some(changed) = with_changed_read(&run(shape, seed), which, how) {
            agrees_with_others(&changed)?;
        }
    }
}
