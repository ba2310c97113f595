//! A chart with a track for each process of a program, which shows what has become of its requests.
//!
//! A *track* is one row of the chart. It has a *band* for each outcome of a request. The time is divided into *bins*,
//! and each bin and band gets at most one bar, so the page does not grow with the traffic.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use seawall_report::markup::escape;
use seawall_report::page::legend;
use seawall_report::plot::{axis, bar, row, text};
use seawall_report::span::{Span, WIDTH};

use super::Observed;
use super::evidence::Evidence;

/// Further processes share the last track.
const TRACKS_MAX: usize = 8;
const BAND_PX: u32 = 7;
const OVERVIEW_PX: u32 = 16;
/// The most faults that get a row, and the most bars in the other rows above the tracks.
const FAULTS_MAX: usize = 6;
const TIMES_MAX: usize = 200;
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
    let heads = overview(evidence.observed, &span, until);
    format!("<div class=\"chart\">\n{heads}{rows}{}</div>\n{}", axis(&span), legend(BANDS.into_iter()))
}

/// The rows above the tracks: the faults, and the times in which the servers and the program did not work.
fn overview(observed: &Observed, span: &Span, until: Duration) -> String {
    let labelled = |class: &str, time: &Range<Duration>, label: &str| {
        let edges = (span.x(time.start), span.x(time.end));
        (bar(class, edges, (0, OVERVIEW_PX), label), fitting(edges.0, label))
    };
    let faults = observed.faults.iter().take(FAULTS_MAX).map(|fault| {
        let (shape, label) = labelled(
            "fault",
            &(fault.from..fault.until.unwrap_or(until)),
            &observed.secrets().mask_text(&fault.text),
        );
        row("fault", "track", OVERVIEW_PX, &shape, &label)
    });
    let lasting = |name: &str, class: &str, times: &[Range<Duration>]| {
        let times =
            Vec::from_iter(times.iter().map(|it| it.start..it.end.min(until)).filter(|it| !it.is_empty()));
        let total: Duration = times.iter().map(|it| it.end - it.start).sum();
        let shapes: String = times.iter().take(TIMES_MAX).map(|it| labelled(class, it, "").0).collect();
        let label = times.first().map(|it| {
            text(span.x(it.start), WIDTH, OVERVIEW_PX - 4, &format!("{:.1} s", total.as_secs_f64()))
        });
        label.map(|label| row(name, "track", OVERVIEW_PX, &shapes, &label)).unwrap_or_default()
    };
    faults.collect::<String>()
        + &lasting("servers not ready", "fault", observed.outages.all())
        + &lasting("without service", "refused", &observed.recovery.without_service)
}

/// A label from this position on, or else from the left edge.
fn fitting(x: u32, label: &str) -> String {
    [x, 0]
        .map(|x| text(x, WIDTH, OVERVIEW_PX - 4, label))
        .into_iter()
        .find(|it| !it.is_empty())
        .unwrap_or_default()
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
