//! A chart with a track for each process of a program, which shows what has become of its requests.
//!
//! A *track* is one row of the chart. It has a *band* for each outcome of a request. The time is divided into *bins*,
//! and each bin and band gets at most one bar, so the page does not grow with the traffic.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_report::markup::escape;
use seawall_report::page::legend;
use seawall_report::plot::{axis, bar, row};
use seawall_report::span::Span;

use super::evidence::Evidence;

/// Further processes share the last track.
const TRACKS_MAX: usize = 8;
const BAND_PX: u32 = 7;
/// The bands of a track from the top: the class of each, and its meaning.
const BANDS: [(&str, &str); 4] =
    [("kept", "answered"), ("lost", "acknowledged and lost"), ("unknown", "no reply"), ("refused", "error")];

/// The chart as HTML, from the start of the program until this time.
pub(super) fn html(evidence: &Evidence<'_>, until: Duration) -> String {
    let (span, mut tracks) = (Span::new(until), BTreeMap::<usize, BTreeMap<(usize, usize), usize>>::new());
    for (id, operation) in evidence.all().filter(|(_, it)| it.uses_data) {
        let track = tracks.entry(evidence.process(id).min(TRACKS_MAX)).or_default();
        track.entry((span.bin(operation.sent), band(evidence, id))).or_insert(id);
    }
    let rows: String =
        tracks.iter().map(|(process, firsts)| track(evidence, &span, *process, firsts)).collect();
    format!("<div class=\"chart\">\n{rows}{}</div>\n{}", axis(&span), legend(BANDS.into_iter()))
}

/// The place in [`BANDS`] of an operation's outcome.
fn band(evidence: &Evidence<'_>, id: usize) -> usize {
    match evidence.operation(id).reply() {
        None => 2,
        Some(reply) if reply.as_error().is_some() => 3,
        Some(_) => usize::from(evidence.is_lost(id) && evidence.is_acknowledged(id)),
    }
}

/// The HTML of one process's track. `firsts` has the first operation of each bin and band, which the bar shows as its
/// title.
fn track(
    evidence: &Evidence<'_>,
    span: &Span,
    process: usize,
    firsts: &BTreeMap<(usize, usize), usize>,
) -> String {
    let shapes = firsts.iter().map(|((bin, band), id)| {
        let title = evidence.log.line(evidence.operation(*id));
        bar(BANDS[*band].0, span.edges(*bin), (*band as u32 * BAND_PX, BAND_PX), &title)
    });
    let name =
        if process < TRACKS_MAX { evidence.log.process_name(process) } else { "other processes".into() };
    row(&escape(&name), "track", BANDS.len() as u32 * BAND_PX, &shapes.collect::<String>(), "")
}
