//! The page of one run. That of a failed run opens with the five sentences, and the tracks of the witness.

use std::time::Duration;

use seawall_report::markup::{escape, part, table};
use seawall_report::page::{Ending, document, folded, preformatted};

use super::Explanation;
use super::tracks::Chart;
use super::witness::distinct;
use crate::environment::NodeId;
use crate::events::{Event, Record, What, seconds};

/// The first chart shows at least this time before the cause.
const BEFORE_MIN: Duration = Duration::from_secs(2);
/// It shows no step that is longer before the cause, or after it.
const AROUND_MAX: Duration = Duration::from_secs(15);
/// Most tracks in the first chart.
const TRACKS_MAX: usize = 5;
/// The events in the table: this many before the cause, and this many after it.
const ROWS: (usize, usize) = (40, 15);
/// Most lines of the log. The last ones are shown.
const LINES_MAX: usize = 5000;

/// What a page says about a run, besides its events. All is plain text.
#[derive(Clone, Debug)]
pub struct Page {
    /// The scenario and the seed.
    pub title: String,
    /// What the program has printed about the run.
    pub printed: String,
    /// How to repeat the run: commands and the commit, each with its label.
    pub footer: Vec<(&'static str, String)>,
}

impl Page {
    /// The page of a failed run.
    pub fn of_failure(&self, explanation: &Explanation) -> String {
        let Explanation { record, story, witness, cause, .. } = explanation;
        let nodes = distinct(witness.nodes.iter().copied().chain(cause.steps.iter().map(|step| step.node)));
        let body = [
            format!("<p>{}</p>\n", Ending::Broken.badge()),
            story.html(),
            close_up(explanation).html(&nodes[..nodes.len().min(TRACKS_MAX)]),
            part("Events on these nodes around the cause", &events_around(record, &nodes, cause.at)),
            part("The whole run", &whole(record, Some(cause))),
            part("The verdict", &preformatted(&self.printed)),
            details(record),
        ];
        document(&self.title, &body.concat(), &self.footer)
    }

    /// The page of a run that has not failed. The record has to be a detailed one.
    pub fn of_run(&self, ending: Ending, record: &Record) -> String {
        let chart = part("What happened when", &whole(record, None));
        let body = format!(
            "<p>{}</p>\n{chart}{}{}",
            ending.badge(),
            part("The verdict", &preformatted(&self.printed)),
            details(record)
        );
        document(&self.title, &body, &self.footer)
    }
}

/// The tracks of the servers in a run of a user's program, as markup.
pub fn servers_of_program(record: &Record, until: Duration, has_log: bool) -> String {
    let servers = Chart { record, from: Duration::ZERO, until, cause: None }.html(&record.servers());
    if has_log { servers + &details(record) } else { servers }
}

/// The chart of the time around the cause.
fn close_up(Explanation { record, witness, cause, .. }: &Explanation) -> Chart<'_> {
    let times = || cause.steps.iter().rev().take(super::STEPS_MAX).map(|step| step.at).chain([witness.since]);
    let near = || times().filter(|at| at.abs_diff(cause.at) <= AROUND_MAX);
    let from = near().fold(cause.at.saturating_sub(BEFORE_MIN), Duration::min);
    let until = near().fold(cause.at, Duration::max);
    let margin = (until - from) / 8;
    Chart {
        record,
        from: from.saturating_sub(margin),
        until: (until + margin).min(record.end),
        cause: Some(cause),
    }
}

fn whole(record: &Record, cause: Option<&super::Cause>) -> String {
    Chart { record, from: Duration::ZERO, until: record.end, cause }.html(&record.servers())
}

fn events_around(record: &Record, nodes: &[NodeId], at: Duration) -> String {
    let is_shown = |event: &&Event| match &event.what {
        What::FaultBegins(index) | What::FaultEnds(index) => {
            nodes.iter().any(|node| super::cause::strikes(&record.faults[*index], *node))
        }
        _ => nodes.contains(&event.node),
    };
    let events: Vec<&Event> = record.events.iter().filter(is_shown).collect();
    let middle = events.partition_point(|event| event.at <= at);
    let row = |event: &&Event| {
        let what = escape(&record.describe(&event.what));
        let what = if event.at == at { format!("<strong>{what}</strong>") } else { what };
        vec![seconds(event.at), escape(record.name(event.node)).replace('-', "\u{2011}"), what]
    };
    let rows: Vec<Vec<String>> =
        events[middle.saturating_sub(ROWS.0)..events.len().min(middle + ROWS.1)].iter().map(row).collect();
    format!("<div class=\"events\">{}</div>\n", table(&["#time", "node", "event"], &rows))
}

/// All faults and the log, folded.
fn details(record: &Record) -> String {
    let row = |fault: &crate::events::Fault| {
        let until = fault.until.map_or("the end".into(), seconds);
        vec![seconds(fault.from), until, escape(&record.describe_fault(fault))]
    };
    let faults: Vec<Vec<String>> = record.faults.iter().map(row).collect();
    let last = &record.events[record.events.len().saturating_sub(LINES_MAX)..];
    let log: String = last.iter().map(|event| record.line(event) + "\n").collect();
    folded(&format!("Faults: {}", faults.len()), &table(&["#from", "#until", "fault"], &faults))
        + &folded(
            &format!("Log: the last {} of {} events", last.len(), record.events.len()),
            &preformatted(&log),
        )
}
