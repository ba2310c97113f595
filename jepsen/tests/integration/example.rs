//! The outcomes of an invented run, for the tests of reports.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::loss::{Cause, Durability, Kept, Report, Tally};
use seawall_jepsen::client::{Answer, Outcome};
use seawall_jepsen::deployment::{Belief, Change, Role, Turn};
use seawall_jepsen::nemesis::Window;
use seawall_jepsen::network::at;
use seawall_jepsen::record::{Kind, Operation, Record};
use seawall_jepsen::run::Outcomes;
use seawall_jepsen::workload::account::{Account, Loss, Place};

const S: Duration = Duration::from_secs(1);
/// Markup that a page must not execute.
pub const HOSTILE: &str = "<script>console.error('carried out')</script>";

fn operations() -> Vec<Operation> {
    let outcome = |number: u64| match number % 50 {
        7 => Outcome::Refused("READONLY".into()),
        9 => Outcome::Unknown(HOSTILE.into()),
        _ => Outcome::Done(Value::Integer(1)),
    };
    let operation = |number: u64| {
        let from = Duration::from_millis(20 * number);
        let answer = Answer { outcome: outcome(number), server: Some(at(0, 6379)) };
        Operation {
            client: 0,
            number,
            kind: if number.is_multiple_of(3) { Kind::Read } else { Kind::Write },
            from,
            until: from + Duration::from_micros(300 + number % 97 * 50),
            answer,
            durability: Durability::Async,
        }
    };
    (0..2000).map(operation).collect()
}

/// A report with the longest numbers that occur.
fn meter() -> Report {
    let tally =
        Tally { acknowledged: 1_234_567, survived: 1_000_000, recovered: 0, open: 12_345, lost: 222_222 };
    let durability = Durability::WaitAof { local: 1, replicas: 2 };
    Report { tallies: [(Durability::Async, tally), (durability, tally)].into(), ..Report::default() }
}

/// Three nodes. The first one is cut off and loses what it acknowledges.
pub fn outcomes() -> Outcomes {
    let fault = |kind, name: &str, from: u32, until: u32, effect| Window {
        name: name.into(),
        kind,
        nodes: vec![0],
        from: from * S,
        until: until * S,
        effect,
    };
    let change = |node, at: u32, role| Change { node, after: at * S, at: at * S, role };
    let turn = |node, at: u32, epoch, primary| Turn {
        node,
        at: at * S,
        belief: Belief { epoch, primary: Some(primary) },
    };
    let place = Place { node: 0, faults: vec!["partition 1".into()], cause: Some(Cause::Deposed) };
    let record = Record {
        nodes: 3,
        has_one_primary: true,
        kept: Kept::All,
        operations: operations(),
        faults: vec![
            fault("partition", "partition 1 (n1 | n2 n3)", 5, 40, Ok("9 packets stopped".into())),
            fault("kill", "kill n3", 10, 11, Err(HOSTILE.into())),
        ],
        roles: vec![
            change(0, 0, Role::Primary),
            change(1, 0, Role::Replica(Some(0))),
            change(2, 0, Role::Silent),
            change(1, 12, Role::Primary),
        ],
        choices: Vec::new(),
    };
    let account = Account {
        attempted: 2000,
        acknowledged: 1920,
        survived: 1000,
        lost: 920,
        lost_at: (0..920).map(|number| 12 * S + Duration::from_millis(30 * number)).collect(),
        losses: [(place, Loss { count: 920, first: 12 * S, last: 39 * S })].into(),
        broken: vec![HOSTILE.into()],
        meter: Some(meter()),
        ..Account::default()
    };
    let beliefs = vec![turn(0, 0, 0, 0), turn(1, 0, 0, 0), turn(1, 12, 1, 1), turn(1, 13, 2, 1)];
    Outcomes {
        record,
        beliefs,
        account,
        worked: 40 * S,
        stalled: Duration::ZERO,
        healed: S,
        primaries: vec![1],
    }
}
