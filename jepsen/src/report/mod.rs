//! The results of a run, on the terminal and in results.json.

mod json;

use std::fmt::Write as _;
use std::time::Duration;

use crate::nemesis::{Window, completed_moves};
use crate::record::Operation;
use crate::run::Outcomes;
use crate::tally::{Counts, Row, by_kind, millis};
use crate::verdict::{Promise, Verdict, missing_failover};
use crate::workload::account::{Account, Loss, Place};
pub use json::json;

/// Most faults that are listed.
const FAULTS_MAX: usize = 12;
/// Most lines of a counterexample that are printed.
const PROOF_LINES_MAX: usize = 12;
/// Most characters that are printed of each of these lines.
const PROOF_WIDTH: usize = 150;

/// A line for the terminal: a label and its text.
type Line = (&'static str, String);

/// The results of a run as text for the terminal.
pub fn text(promise: &Promise, outcomes: &Outcomes, verdict: &Verdict) -> String {
    let account = &outcomes.account;
    let before =
        [("promised", format!("{} ({})", promise.text, promise.id)), ("attempted", attempted(outcomes))];
    // If there is a report of the loss meter, its table replaces these sums and shows more.
    let became = account.meter.as_ref().map_or_else(|| written(&sums(account)), ToString::to_string);
    let mut after = Vec::new();
    if let Some(consistency) = &account.consistency {
        after.push(("consistency", consistency.found.clone()));
        after.extend(consistency.anomalies.first().into_iter().flat_map(|anomaly| proof(anomaly)));
    }
    after.push(("no writes", format!("for {:.1} s", s(outcomes.record.without_writes()))));
    after.extend(faults(&outcomes.record.faults));
    let primaries: Vec<String> = outcomes.primaries.iter().map(|node| format!("n{}", node + 1)).collect();
    after.push(("healed", format!("after {:.0} s, primary {}", s(outcomes.healed), primaries.join(", "))));
    after.extend(
        completed_moves(&outcomes.record.faults).map(|count| ("moves", format!("{count} completed"))),
    );
    after.extend(judgement(verdict));
    let did = kinds(&outcomes.record.operations) + &written(&reasons(outcomes));
    let warning = missing_failover(&outcomes.record).map(|text| ("NO FAILOVER", text.to_owned()));
    [written(warning.as_slice()), written(&before), did, became, written(&after)].concat()
}

fn written(lines: &[Line]) -> String {
    lines.iter().map(|(name, value)| format!("{}\n", format!("{name:<13} {value}").trim_end())).collect()
}

/// Operations by kind, in columns that match those of the loss meter.
fn kinds(operations: &[Operation]) -> String {
    let mut text = columns("operation", ["done", "refused", "unknown"], ["median", "99 %", "longest"]);
    for Row { kind, done, refused, unknown, latencies } in by_kind(operations) {
        let counts = [done, refused, unknown].map(|count| count.to_string());
        let latencies = latencies.summary().map(|latency| latency.map_or("-".into(), millis));
        text += &columns(
            &kind.to_string(),
            counts.each_ref().map(String::as_str),
            latencies.each_ref().map(String::as_str),
        );
    }
    text
}

fn columns(name: &str, [done, refused, unknown]: [&str; 3], [median, p99, longest]: [&str; 3]) -> String {
    format!("{name:<14} {done:>12} {refused:>9} {unknown:>10} {median:>11} {p99:>11} {longest:>11}\n")
}

/// Why operations were refused or had an unknown outcome.
fn reasons(outcomes: &Outcomes) -> Vec<Line> {
    let counts = Counts::of(&outcomes.record.operations);
    let refused = counts.refused.iter().map(|(why, count)| ("  refused", format!("{count} {why}")));
    let unknown = counts.unknown.iter().map(|(why, count)| ("  unknown", format!("{count} {why}")));
    let recovered = outcomes.account.recovered;
    let there = format!("  of these writes, there in the end: {recovered}");
    refused.chain(unknown).chain((recovered > 0).then_some(("", there))).collect()
}

/// The fates of acknowledged writes.
fn sums(account: &Account) -> Vec<Line> {
    let mut lines = vec![
        ("acknowledged", account.acknowledged.to_string()),
        ("survived", survived(account)),
        ("lost", format!("{} ({:.1} %)", account.lost, account.lost_percent())),
    ];
    let mut losses: Vec<(&Place, &Loss)> = account.losses.iter().collect();
    losses.sort_by_key(|(_, loss)| loss.first);
    lines.extend(losses.into_iter().map(|(at, loss)| ("", place(at, loss))));
    lines
}

/// The verdict, followed by its reasons.
fn judgement(verdict: &Verdict) -> Vec<Line> {
    let (word, why) = match verdict {
        Verdict::Held => ("kept", &[][..]),
        Verdict::Broken(why) => ("BROKEN", &why[..]),
        Verdict::Inconclusive(why) => ("INCONCLUSIVE", &why[..]),
    };
    let reasons = why.iter().flat_map(|reason| proof(reason));
    [("the promise", word.to_owned())].into_iter().chain(reasons).collect()
}

/// The number of attempted writes, and of all operations if some only read.
fn attempted(outcomes: &Outcomes) -> String {
    let (writes, operations) = (outcomes.account.attempted, outcomes.record.operations.len() as u64);
    let among = if writes == operations { "" } else { &*format!(" of {operations} operations") };
    format!("{writes}{among} in {:.0} s", s(outcomes.worked))
}

/// The number of writes that survived. Overwritten ones leave no trace, so their fate is unknown.
fn survived(account: &Account) -> String {
    match account.acknowledged.saturating_sub(account.survived + account.lost) {
        0 => account.survived.to_string(),
        rest => format!("{}; of {rest} others nobody can tell", account.survived),
    }
}

/// A checker's finding, cut to what fits on a terminal.
fn proof(text: &str) -> Vec<Line> {
    let cut = |line: &str| {
        let is_cut = line.chars().count() > PROOF_WIDTH;
        format!("  {line:.PROOF_WIDTH$}{}", if is_cut { "…" } else { "" })
    };
    let mut lines: Vec<Line> = text.lines().take(PROOF_LINES_MAX).map(|line| ("", cut(line))).collect();
    let more = text.lines().count() - lines.len();
    lines.extend((more > 0).then(|| ("", format!("  and {more} lines more, in report.html"))));
    lines
}

fn place(place: &Place, loss: &Loss) -> String {
    let faults =
        if place.faults.is_empty() { "no fault at that time".into() } else { place.faults.join(", ") };
    let cause = place.cause.map(|cause| format!("; {cause}")).unwrap_or_default();
    let (node, first, last) = (place.node + 1, s(loss.first), s(loss.last));
    format!("  {} by n{node} from {first:.1} to {last:.1} s, {faults}{cause}", loss.count)
}

fn faults(all: &[Window]) -> Vec<Line> {
    let struck = all.iter().filter(|fault| fault.effect.is_ok()).count();
    let mut lines = vec![("faults", format!("{struck} of {} took effect", all.len()))];
    for fault in all.iter().take(FAULTS_MAX) {
        let effect = fault.effect.as_ref().map_or_else(|why| format!("NO EFFECT: {why}"), Clone::clone);
        let (from, until) = (s(fault.from), s(fault.until));
        lines.push(("", format!("  {} from {from:.1} to {until:.1} s: {effect}", fault.name)));
    }
    if all.len() > FAULTS_MAX {
        lines.push(("", format!("  and {} more, in results.json", all.len() - FAULTS_MAX)));
    }
    lines
}

fn s(time: Duration) -> f64 {
    time.as_secs_f64()
}

/// All operations as a table with columns separated by tabs.
pub fn operations(operations: &[Operation]) -> String {
    let mut text = "number\tclient\tkind\tnode\tfrom_s\tuntil_s\toutcome\tdurability\n".to_owned();
    for Operation { client, number, kind, from, until, answer, durability } in operations {
        let node = answer.node().map_or_else(|| "-".into(), |node| (node + 1).to_string());
        let (from, until) = (s(*from), s(*until));
        let outcome = &answer.outcome;
        let durability = if outcome.is_done() { durability.to_string() } else { "-".into() };
        let _ = writeln!(
            text,
            "{number}\t{client}\t{kind}\t{node}\t{from:.6}\t{until:.6}\t{outcome}\t{durability}"
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_proof_stands_below_the_verdict_with_all_its_lines() {
        let broken =
            Verdict::Broken(vec!["P12: duplicate (2 found)\n  T1 read [1 1]".into(), "P4: a hole".into()]);
        let expected = "\
the promise   BROKEN
                P12: duplicate (2 found)
                  T1 read [1 1]
                P4: a hole
";
        assert_eq!(written(&judgement(&broken)), expected);
    }
}
