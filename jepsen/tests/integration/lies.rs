//! Tests the harness itself: each workload must detect the bugs that concern it, and must accept a correct
//! server. Clients take turns, so every run is the same.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "real sockets and clocks")]

use std::time::{Duration, Instant};

use seawall_checker::loss::{Durability, Kept};
use seawall_jepsen::client::{Session, Way};
use seawall_jepsen::deployment::{Change, Role};
use seawall_jepsen::nemesis::Window;
use seawall_jepsen::record::{Operation, Record};
use seawall_jepsen::verdict::{Verdict, promises};
use seawall_jepsen::workload::account::Account;
use seawall_jepsen::workload::{Append, Queue, Set, Stream, Strings, Use, Workload};

use crate::stand_in::{self, Lie};

const CLIENTS: usize = 3;
const OPERATIONS: u64 = 600;
/// A timeout for slow machines. The stand-in answers at once.
const PATIENCE: Duration = Duration::from_secs(60);

const SET: Set = Set { keys: 2 };
const APPEND: Append = Append { groups: 1 };
const REGISTER: Strings = Strings { usage: Use::Register, keys: 2 };
const COUNTER: Strings = Strings { usage: Use::Counter, keys: 2 };
const QUEUE: Queue = Queue { keys: 2 };
const STREAM: Stream = Stream { keys: 2 };

fn operate(
    workload: &dyn Workload,
    session: &mut Session,
    began: Instant,
    client: usize,
    number: u64,
) -> Operation {
    let from = began.elapsed();
    let answer = workload.operate(session, number);
    let (kind, until, durability) = (workload.kind(number), began.elapsed(), Durability::Async);
    Operation { client, number, kind, from, until, answer, durability }
}

/// Runs the workload's clients on a stand-in, one operation at a time.
fn judge(workload: &dyn Workload, lie: Lie) -> (Account, Verdict) {
    let (server, began) = (stand_in::start(lie), Instant::now());
    let session = || Session::new(Way::Fixed(server), PATIENCE);
    let mut sessions: Vec<Session> = (0..CLIENTS).map(|_| session()).collect();
    let turn = |number: u64| {
        let client = number as usize % CLIENTS;
        operate(workload, &mut sessions[client], began, client, number)
    };
    conclude(workload, (0..OPERATIONS).map(turn).collect(), &mut session())
}

/// Judges the run under a promise that nothing is lost, with a fault that cannot cause a loss.
fn conclude(workload: &dyn Workload, operations: Vec<Operation>, reader: &mut Session) -> (Account, Verdict) {
    let end = operations.last().map(|operation| operation.until).unwrap_or_default();
    let fault = Window {
        name: "pause n1".into(),
        kind: "pause",
        nodes: vec![0],
        from: Duration::ZERO,
        until: end,
        effect: Ok("it stood still".into()),
    };
    let record = Record {
        nodes: 1,
        has_one_primary: true,
        kept: Kept::All,
        operations,
        faults: vec![fault],
        roles: vec![Change { node: 0, after: Duration::ZERO, at: Duration::ZERO, role: Role::Primary }],
        choices: Vec::new(),
    };
    let account = workload.conclude(reader, &record).expect("the stand-in can be read");
    let verdict = Verdict::of(&promises::ONE_COPY, &account, &record.faults, Duration::ZERO);
    (account, verdict)
}

fn convicts(workload: &dyn Workload, lie: Lie, proof: &str) {
    let (account, verdict) = judge(workload, lie);
    let Verdict::Broken(_) = &verdict else { panic!("{lie:?} passes: {verdict:?}") };
    let consistency = account.consistency.unwrap_or_default();
    let mut proofs = account.broken.iter().chain(&consistency.anomalies);
    assert!(proofs.any(|found| found.contains(proof)), "{lie:?}: no {proof:?} in {verdict}");
}

#[test]
fn an_honest_server_is_acquitted() {
    for workload in [&SET as &dyn Workload, &APPEND, &REGISTER, &COUNTER, &QUEUE, &STREAM] {
        let (account, verdict) = judge(workload, Lie::None);
        assert_eq!(verdict, Verdict::Held);
        assert_eq!(account.lost, 0);
    }
}

#[test]
fn an_honest_server_is_acquitted_by_clients_that_do_not_wait_for_each_other() {
    for workload in [&SET as &dyn Workload, &APPEND, &REGISTER, &COUNTER, &QUEUE, &STREAM] {
        let (server, began) = (stand_in::start(Lie::None), Instant::now());
        let work = |client: usize| {
            let mut session = Session::new(Way::Fixed(server), PATIENCE);
            let numbers = (0..OPERATIONS).filter(|number| *number as usize % CLIENTS == client);
            numbers.map(|number| operate(workload, &mut session, began, client, number)).collect::<Vec<_>>()
        };
        let mut operations: Vec<Operation> = std::thread::scope(|scope| {
            let clients: Vec<_> = (0..CLIENTS).map(|client| scope.spawn(move || work(client))).collect();
            clients.into_iter().flat_map(|client| client.join().expect("it only asks")).collect()
        });
        operations.sort_by_key(|operation| operation.from);
        let mut reader = Session::new(Way::Fixed(server), PATIENCE);
        assert_eq!(conclude(workload, operations, &mut reader).1, Verdict::Held);
    }
}

#[test]
fn who_acknowledges_and_forgets_is_convicted() {
    convicts(&SET, Lie::Forgets, "had to survive");
    convicts(&APPEND, Lie::Forgets, "had to survive");
    convicts(&REGISTER, Lie::Forgets, "Not linearizable");
    convicts(&COUNTER, Lie::Forgets, "Not linearizable");
    convicts(&STREAM, Lie::Forgets, "is lost");
    let (account, verdict) = judge(&QUEUE, Lie::Forgets);
    assert!(account.lost > 0 && verdict.exit_status() == 1, "{verdict}");
}

#[test]
fn who_serves_stale_reads_is_convicted() {
    convicts(&APPEND, Lie::Stale, "-realtime");
    convicts(&REGISTER, Lie::Stale, "Not linearizable");
    convicts(&COUNTER, Lie::Stale, "Not linearizable");
}

#[test]
fn who_carries_out_a_write_twice_is_convicted() {
    convicts(&APPEND, Lie::Twice, "duplicate-elements");
    convicts(&REGISTER, Lie::Twice, "Not linearizable");
    convicts(&COUNTER, Lie::Twice, "Not linearizable");
    convicts(&QUEUE, Lie::Twice, "given out 2 times");
    convicts(&STREAM, Lie::Twice, "one XADD left two entries");
}

#[test]
fn who_carries_out_half_of_a_transaction_is_convicted() {
    convicts(&APPEND, Lie::Half, "in part only");
}

#[test]
fn who_shows_half_of_a_transaction_is_convicted() {
    convicts(&APPEND, Lie::Splits, "P12: fractured-read");
}

#[test]
fn who_swaps_transactions_is_convicted() {
    convicts(&APPEND, Lie::Swaps, "-realtime");
}
