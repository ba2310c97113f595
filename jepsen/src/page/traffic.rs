//! Two charts over time: how operations ended, and how long acknowledgements took.

use std::fmt::Write as _;

use seawall_report::markup::count;
use seawall_report::plot::{bar, row, scale};
use seawall_report::span::{Span, round_step};

use super::faults::shades;
use crate::client::Outcome;
use crate::run::Outcomes;
use crate::tally::{Latencies, millis};

/// Height of the chart of rates, in pixels.
const RATES_PX: u32 = 130;
/// Height of the chart of latencies, in pixels.
const LATENCY_PX: u32 = 110;
/// Rates above this multiple of the median are cut off.
const PEAK_MAX: f64 = 4.0;
/// The lowest latency on the scale, as a power of ten of a second.
const SHORTEST: f64 = -4.0;

/// How an operation can end, in stacking order: CSS class and label.
pub const ENDS: [(&str, &str); 4] = [
    ("kept", "acknowledged, not lost"),
    ("lost", "acknowledged and lost"),
    ("unknown", "outcome unknown"),
    ("refused", "refused"),
];

/// The operations that ended within one bin of time.
#[derive(Clone, Debug, Default)]
struct Bin {
    /// Numbers of operations, in the order of [`ENDS`].
    ends: [u64; 4],
    /// Latencies of acknowledged operations.
    latencies: Latencies,
}

fn bins(outcomes: &Outcomes, span: &Span) -> Vec<Bin> {
    let mut bins = vec![Bin::default(); span.bins()];
    let mut latencies = vec![Vec::new(); bins.len()];
    for operation in &outcomes.record.operations {
        let bin = span.bin(operation.until);
        let end = match operation.answer.outcome {
            Outcome::Done(_) => {
                latencies[bin].push(operation.until.saturating_sub(operation.from));
                0
            }
            Outcome::Unknown(_) => 2,
            Outcome::Refused(_) => 3,
        };
        bins[bin].ends[end] += 1;
    }
    for at in &outcomes.account.lost_at {
        let [kept, lost, ..] = &mut bins[span.bin(*at)].ends;
        *kept = kept.saturating_sub(1);
        *lost += 1;
    }
    for (bin, latencies) in bins.iter_mut().zip(latencies) {
        bin.latencies = latencies.into_iter().collect();
    }
    bins
}

/// Both charts, for a run's section.
pub fn charts(outcomes: &Outcomes, span: &Span) -> String {
    let bins = bins(outcomes, span);
    let shades = |height| shades(&outcomes.record.faults, span, height);
    rates(&bins, span, &shades(RATES_PX)) + &latencies(&bins, span, &shades(LATENCY_PX))
}

fn rates(bins: &[Bin], span: &Span, shades: &str) -> String {
    let rate =
        |bin: usize, layers: usize| bins[bin].ends[..layers].iter().sum::<u64>() as f64 / span.lasts_s(bin);
    // Operations may end in bursts with empty bins between them. These would distort the median.
    let mut all: Vec<f64> =
        (0..bins.len()).map(|bin| rate(bin, ENDS.len())).filter(|rate| *rate > 0.0).collect();
    all.sort_by(f64::total_cmp);
    let median = all.get(all.len() / 2).copied().unwrap_or_default();
    let highest = all.last().copied().unwrap_or_default().max(1.0);
    // When servers are back, clients catch up. Such a burst would flatten the rest of the chart, so it is cut
    // off.
    let shown = highest.min((PEAK_MAX * median).max(1.0));
    let (step, top) = (round_step(shown / 3.0), shown * 1.05);
    let peak = if shown < highest { format!(", up to {}", count(highest as u64)) } else { String::new() };
    let y = |rate: f64| ((1.0 - rate / top).max(0.0) * f64::from(RATES_PX)).round() as u32;
    let mut shapes = shades.to_owned();
    for (layer, (class, _)) in ENDS.iter().enumerate() {
        if bins.iter().any(|bin| bin.ends[layer] > 0) {
            let area = area(bins.len(), span, |bin| (y(rate(bin, layer + 1)), y(rate(bin, layer))));
            let _ = writeln!(shapes, "<path class=\"{class}\" d=\"{area}\"/>");
        }
    }
    let (lines, names) = scale(
        (1..=3)
            .map(|line| f64::from(line) * step)
            .filter(|rate| *rate < top)
            .map(|rate| (y(rate), format!("{rate}"))),
    );
    shapes += &lines;
    shapes += &hints(bins, span, RATES_PX, |bin| {
        let ends = ENDS.iter().zip(bin.ends).filter(|(_, count)| *count > 0);
        ends.map(|((_, name), count)| format!("{count} {name}")).collect::<Vec<_>>().join(", ")
    });
    row(&format!("operations <small>a second{peak}</small>{names}"), "rates", RATES_PX, &shapes, "")
}

/// The outline of an area between two heights, with a step at each bin.
fn area(bins: usize, span: &Span, heights: impl Fn(usize) -> (u32, u32)) -> String {
    let mut path = format!("M0 {}", heights(0).1);
    for bin in 0..bins {
        let _ = write!(path, "V{}H{}", heights(bin).0, span.edges(bin).1);
    }
    for bin in (0..bins).rev() {
        let _ = write!(path, "V{}H{}", heights(bin).1, span.edges(bin).0);
    }
    path + "Z"
}

fn latencies(bins: &[Bin], span: &Span, shades: &str) -> String {
    let latency = |bin: &Bin, part: f64| bin.latencies.quantile(part).map(|latency| latency.as_secs_f64());
    let longest = bins.iter().filter_map(|bin| latency(bin, 1.0)).fold(0.001, f64::max);
    let top = (longest.log10() + 0.1).max(-2.0);
    let y = |time_s: f64| {
        let share = (time_s.log10().max(SHORTEST) - SHORTEST) / (top - SHORTEST);
        ((1.0 - share) * f64::from(LATENCY_PX - 2)).round() as u32 + 1
    };
    let mut shapes = shades.to_owned();
    for (class, quantile) in [("max", 1.0), ("p99", 0.99), ("median", 0.5)] {
        let mut path = String::new();
        for (number, bin) in bins.iter().enumerate() {
            if let Some(latency) = latency(bin, quantile) {
                let (from, until) = span.edges(number);
                let _ = write!(path, "M{from} {}H{until}", y(latency));
            }
        }
        let _ = writeln!(shapes, "<path class=\"{class}\" d=\"{path}\"/>");
    }
    let decades: [(f64, &str); 5] =
        [(0.001, "1 ms"), (0.01, "10 ms"), (0.1, "100 ms"), (1.0, "1 s"), (10.0, "10 s")];
    let shown = decades.into_iter().filter(|(time_s, _)| time_s.log10() < top);
    let (lines, names) = scale(shown.map(|(time_s, name)| (y(time_s), name.to_owned())));
    shapes += &lines;
    shapes += &hints(bins, span, LATENCY_PX, |bin| {
        let [Some(median), Some(p99), Some(max)] = bin.latencies.summary().map(|latency| latency.map(millis))
        else {
            return String::new();
        };
        format!("median {median}, 99 % within {p99}, longest {max}")
    });
    row(&format!("latency{names}"), "latency", LATENCY_PX, &shapes, "")
}

/// Invisible boxes that show text for each bin when the mouse is over it.
fn hints(bins: &[Bin], span: &Span, height: u32, describe: impl Fn(&Bin) -> String) -> String {
    let hint = |(number, bin): (usize, &Bin)| {
        let text = describe(bin);
        let title = format!("from {}: {text}", span.name(number));
        if text.is_empty() { text } else { bar("hint", span.edges(number), (0, height), &title) }
    };
    bins.iter().enumerate().map(hint).collect()
}
