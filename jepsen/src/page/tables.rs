//! Tables of the page: fates of acknowledged writes, operations, and faults.

use std::collections::BTreeMap;

use seawall_checker::loss::{Cause, Durability, Report, Tally};
use seawall_report::markup::{count, escape, percent, table};

use crate::nemesis::Window;
use crate::run::Outcomes;
use crate::tally::{Counts, by_kind, millis};
use crate::workload::account::{Loss, Place};

/// Most rows in the table of losses; the largest losses are shown.
const LOSSES_MAX: usize = 25;
/// A table of more faults than this is collapsed.
const FAULTS_OPEN: usize = 12;

/// The cause of lost writes, in words for readers who do not know the loss meter.
pub fn why(cause: Option<Cause>) -> &'static str {
    match cause {
        Some(Cause::PromotedFurthest) => "had not reached any node that could be promoted",
        Some(Cause::PromotedBehind) => "had not reached the node that was promoted",
        Some(Cause::Restarted) => "were gone when the primary was back",
        Some(Cause::Deposed) => "were acknowledged by the old primary after another had taken its place",
        Some(Cause::Unexplained) => "should be there: nothing explains their loss",
        None => "were gone after a failover or a restart",
    }
}

/// Numbers of lost writes by cause, the largest first.
pub fn causes(outcomes: &Outcomes) -> Vec<(u64, &'static str)> {
    let mut sums = BTreeMap::new();
    for (place, loss) in &outcomes.account.losses {
        *sums.entry(why(place.cause)).or_default() += loss.count;
    }
    let mut sums: Vec<(u64, &str)> = sums.into_iter().map(|(why, count)| (count, why)).collect();
    sums.sort_by_key(|(count, _)| std::cmp::Reverse(*count));
    sums
}

/// Lost writes by durability, where the loss meter knows it, and by node, fault and cause.
pub fn losses(outcomes: &Outcomes) -> String {
    outcomes.account.meter.as_ref().map(durabilities).unwrap_or_default() + &places(outcomes)
}

fn durabilities(meter: &Report) -> String {
    let row = |(durability, tally): (&Durability, &Tally)| {
        let Tally { acknowledged, survived, recovered, open, lost } = *tally;
        let counts = [acknowledged, survived, recovered, open, lost].map(|number| count(number as u64));
        [durability.to_string()].into_iter().chain(counts).chain([percent(tally.lost_percent())]).collect()
    };
    let rows: Vec<Vec<String>> = meter.tallies.iter().map(row).collect();
    table(&["durability", "#acknowledged", "#survived", "#recovered", "#open", "#lost", "#share"], &rows)
}

fn places(outcomes: &Outcomes) -> String {
    let mut losses: Vec<(&Place, &Loss)> = outcomes.account.losses.iter().collect();
    if losses.is_empty() {
        return String::new();
    }
    losses.sort_by_key(|(_, loss)| (std::cmp::Reverse(loss.count), loss.first));
    let rows: Vec<Vec<String>> =
        losses.iter().take(LOSSES_MAX).map(|(place, loss)| loss_row(place, loss)).collect();
    let mut text = table(&["#lost", "acknowledged by", "when", "during", "because they"], &rows);
    if let Some(more) = losses.get(LOSSES_MAX..).filter(|more| !more.is_empty()) {
        let sum = more.iter().map(|(_, loss)| loss.count).sum();
        text +=
            &format!("<p>And {} in {} smaller groups; results.json has all.</p>\n", count(sum), more.len());
    }
    text
}

fn loss_row(place: &Place, loss: &Loss) -> Vec<String> {
    let during = if place.faults.is_empty() { "no fault".into() } else { escape(&place.faults.join(", ")) };
    vec![
        count(loss.count),
        format!("n{}", place.node + 1),
        format!("{:.1} to {:.1}\u{a0}s", loss.first.as_secs_f64(), loss.last.as_secs_f64()),
        during,
        why(place.cause).into(),
    ]
}

/// Operations by kind.
pub fn kinds(outcomes: &Outcomes) -> String {
    let rows: Vec<Vec<String>> = by_kind(&outcomes.record.operations)
        .into_iter()
        .map(|row| {
            let counts = [row.done, row.refused, row.unknown].map(count);
            let latencies = row.latencies.summary().map(|latency| latency.map(millis).unwrap_or_default());
            [row.kind.to_string()].into_iter().chain(counts).chain(latencies).collect()
        })
        .collect();
    table(&["operation", "#done", "#refused", "#unknown", "#median", "#99 %", "#longest"], &rows)
}

/// Why operations were refused, or had an unknown outcome.
pub fn reasons(outcomes: &Outcomes) -> String {
    let Counts { refused, unknown, .. } = Counts::of(&outcomes.record.operations);
    let all = outcomes.record.operations.len().max(1) as f64;
    let row = |end: &'static str| {
        move |(why, number): (&String, &u64)| {
            vec![end.into(), escape(why), count(*number), percent(100.0 * *number as f64 / all)]
        }
    };
    let rows: Vec<Vec<String>> =
        refused.iter().map(row("refused")).chain(unknown.iter().map(row("unknown"))).collect();
    if rows.is_empty() {
        String::new()
    } else {
        table(&["outcome", "because", "#operations", "#share"], &rows)
    }
}

/// All faults, with what shows that they took effect, or why they did not.
pub fn faults(faults: &[Window]) -> String {
    if faults.is_empty() {
        return "<p>Nothing was broken.</p>\n".into();
    }
    let row = |fault: &Window| {
        let effect = match &fault.effect {
            Ok(effect) => escape(effect),
            Err(why) => format!("<strong>no effect</strong>: {}", escape(why)),
        };
        let (from_s, until_s) = (fault.from.as_secs_f64(), fault.until.as_secs_f64());
        vec![escape(&fault.name), format!("{from_s:.1} to {until_s:.1} s"), effect]
    };
    let rows: Vec<Vec<String>> = faults.iter().map(row).collect();
    let all = table(&["fault", "when", "what shows that it took effect"], &rows);
    let struck = faults.iter().filter(|fault| fault.effect.is_ok()).count();
    let open = if faults.len() > FAULTS_OPEN { "" } else { " open" };
    format!(
        "<details{open}><summary>{struck} of {} faults took effect</summary>\n{all}</details>\n",
        faults.len()
    )
}
