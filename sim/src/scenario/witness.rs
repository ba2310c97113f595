//! Turns what the checkers of `seawall_checker` report into findings with a rule and a witness.

use seawall_checker::durability::{self, Effect, Kind};
use seawall_checker::linearizability::Violation;
use seawall_checker::loss::{self, Ledger};

use crate::events::{Finding, Rule, Step};
use crate::invariant::ATOMIC;
use crate::workload::batch::stored_key;

const LINEARIZABLE: Rule =
    Rule::new("linearizable", "Each key behaves like one copy that runs one operation at a time.").of("P0");

const DURABLE: Rule =
    Rule::new("durable", "A restart keeps the writes that the persistence mode promises to keep.")
        .after(Step::Start);
const EARLIER_STATE: Rule =
    Rule::new("earlier-state", "After a restart the data are those of one moment before the end.")
        .after(Step::Start);
const EXPIRY_KEPT: Rule =
    Rule::new("expiry-kept", "A restart changes no TTL, and brings no expired key back.")
        .of("P13")
        .after(Step::Start);

const SURVIVES: Rule = Rule::new(
    "write-survives",
    "An acknowledged write is lost only by a failover or restart that may lose it, and then with all later ones.",
);
const WRITTEN: Rule =
    Rule::new("only-written", "The data hold only what clients have written, once and in order.");
const LOSS_WINDOW: Rule = Rule::new(
    "loss-window",
    "A primary that is cut off loses at most min-replicas-max-lag seconds of writes.",
);

/// The finding for a key of a single node that is not linearizable.
pub(super) fn of_violation(violation: &Violation) -> Finding {
    let finding = LINEARIZABLE.broken(violation.to_string()).key(&violation.key);
    let Some(wrong) = violation.unplaced.first().map(|position| &violation.operations[*position]) else {
        return finding;
    };
    let (call, outcome, states) = (&wrong.call, &wrong.outcome, violation.states.join(" or "));
    let step = format!("answers {call} with {outcome}, although the key could only hold {states}");
    finding.step(step).since(wrong.invoked.at).at(wrong.completed.unwrap_or(wrong.invoked).at)
}

/// The finding for data that a single node must not have after a restart.
pub(super) fn of_restart(broken: &durability::Broken, log: &durability::Log) -> Finding {
    let restart = &log.restarts()[broken.restart];
    let promise = match restart.promise {
        durability::Promise::None => "P0",
        durability::Promise::Always | durability::Promise::Before { .. } => "P1",
        durability::Promise::EverySec { .. } | durability::Promise::Unsynced => "P2",
        durability::Promise::SnapshotOnly => "P3",
    };
    let rule = match broken.kind {
        Kind::Lost => DURABLE.of(promise),
        Kind::Half => ATOMIC.after(Step::Start),
        Kind::Expiry | Kind::Expired => EXPIRY_KEPT,
        Kind::Hole | Kind::TooNew | Kind::Strange | Kind::Order => EARLIER_STATE.of(promise),
    };
    let finding = rule.broken(&broken.text).at(restart.served.at);
    match (broken.batch(log), broken.kind) {
        (Some(batch), Kind::Lost | Kind::Hole | Kind::Half) => {
            with_write(finding, &batch.effects).since(batch.invoked.at)
        }
        _ => {
            broken.key(log).into_iter().map(stored_key).fold(finding, Finding::key).since(restart.crashed.at)
        }
    }
}

/// The finding for a promise that the loss meter has found broken.
pub(super) fn of_loss(broken: &loss::Broken, ledger: &Ledger, text: String) -> Finding {
    let key = broken.key(ledger);
    let rule = match broken.promise {
        loss::Promise::P12 => ATOMIC,
        loss::Promise::P5 => LOSS_WINDOW,
        _ if key.is_some() => WRITTEN,
        _ => SURVIVES,
    };
    let finding = rule.of(broken.number(ledger)).broken(text);
    match (key, broken.write(ledger)) {
        (None, Some(write)) => {
            with_write(finding, &write.effects).servers([write.node as usize]).since(write.invoked)
        }
        (key, _) => key.into_iter().map(stored_key).fold(finding, Finding::key),
    }
}

/// Adds the effects of a lost batch. Appended elements come first, since nothing overwrites them.
fn with_write(finding: Finding, effects: &[Effect]) -> Finding {
    let mut effects: Vec<&Effect> = effects.iter().collect();
    effects.sort_by_key(|effect| !matches!(effect, Effect::Append { .. }));
    effects.into_iter().fold(finding, |finding, effect| match effect {
        Effect::Append { key, element: text } | Effect::Write { key, value: text, .. } => {
            finding.lost(stored_key(key), Some(text))
        }
        Effect::Delete { key } | Effect::Increment { key, .. } => finding.lost(stored_key(key), None),
    })
}
