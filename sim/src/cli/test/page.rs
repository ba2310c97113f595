//! The page of `--report`: the table of all runs, and then each run with its findings and a chart.

use seawall_report::markup::{escape, table};
use seawall_report::page::{Ending, document, folded};
use seawall_sim::explain;
use seawall_sim::serve::Ended;
use seawall_sim::verdict::Finding;

use super::judged::Judged;
use super::judging::Judging;

/// The most sections for runs that have passed, and the most for the others.
const SECTIONS_MAX: usize = 40;
const HEADINGS: [&str; 6] = ["run", "what happens", "result", "#without service", "#recovery", "findings"];

/// The runs so far, as markup.
#[derive(Default)]
pub struct Page {
    rows: Vec<Vec<String>>,
    /// The sections of the runs that have not passed, and those of the others.
    sections: [Vec<String>; 2],
}

impl Page {
    pub fn add(&mut self, judged: &Judged, judging: &Judging) {
        let (ending, number) = (judging.ending(&judged.verdict), self.rows.len() + 1);
        let name = escape(&if judged.seed == 1 {
            judged.case.into()
        } else {
            format!("{}, seed {}", judged.case, judged.seed)
        });
        let (sections, mut link) = (&mut self.sections[usize::from(ending == Ending::Held)], name.clone());
        if sections.len() < SECTIONS_MAX {
            sections.push(format!(
                "<h2 id=\"run-{number}\">{name} {}</h2>\n{}",
                badge(ending),
                section(judged, judging)
            ));
            link = format!("<a href=\"#run-{number}\">{name}</a>");
        }
        let without = format!("{:.1} s", judged.verdict.without_service.as_secs_f64());
        self.rows.push(vec![
            link,
            escape(judged.about),
            badge(ending),
            without,
            judged.recovery(),
            escape(&judged.found()),
        ]);
    }

    /// `notes` and `result` are plain text.
    pub fn html(&self, result: &str, notes: &[String], command: String) -> String {
        let notes: String = notes.iter().map(|note| format!("<li>{}</li>\n", escape(note))).collect();
        let body = [
            format!("<p><strong>{}</strong></p>\n", escape(result)),
            table(&HEADINGS, &self.rows),
            "<p><small>Without service: the time in which some of the program's work was not done. \
            Recovery: the longest part of that in which the servers worked again.</small></p>\n"
                .into(),
            if notes.is_empty() { notes } else { format!("<h3>Not tried</h3>\n<ul>\n{notes}</ul>\n") },
            self.sections.concat().concat(),
        ];
        document("Your program under faults", &body.concat(), &[("command", command)])
    }
}

fn badge(ending: Ending) -> String {
    let (class, word) = match ending {
        Ending::Held => ("held", "✓ ok"),
        Ending::Broken => ("broken", "✗ failed"),
        Ending::Inconclusive => ("open", "? no proof"),
    };
    format!("<span class=\"badge {class}\">{word}</span>")
}

fn section(judged: &Judged, judging: &Judging) -> String {
    let texts = [judged.about].into_iter().chain(judged.verdict.doubt.as_deref());
    let opening: String = texts.map(|text| format!("<p>{}</p>\n", escape(text))).collect();
    let findings: String = judged.verdict.findings.iter().map(|it| story(judged, judging, it)).collect();
    opening + &findings + &judged.charts + &list(&[("repeat", "steps", vec![judged.replay.clone()])])
}

fn story(judged: &Judged, judging: &Judging, finding: &Finding) -> String {
    let accept = finding.accept.iter().filter(|_| judging.fails(finding, &judged.verdict));
    list(&[
        (&judged.word(finding, judging).to_lowercase(), "cause", vec![finding.summary.clone()]),
        ("requests", "steps", finding.requests.clone()),
        ("why", "", vec![finding.cause.clone()]),
        ("output", "steps", judged.output_for(finding).to_vec()),
        ("prevent", "", vec![finding.remedy.clone()]),
        ("accept", "steps", accept.cloned().collect()),
    ])
}

/// Lines of plain text, each group with its label and its class.
fn list(groups: &[(&str, &str, Vec<String>)]) -> String {
    let group = |(label, class, lines): &(&str, &str, Vec<String>)| {
        let lines = lines.iter().filter(|line| !line.is_empty());
        let lines: String =
            lines.map(|line| format!("<dd class=\"{class}\">{}</dd>\n", escape(line))).collect();
        if lines.is_empty() { lines } else { format!("<dt>{label}</dt>{lines}") }
    };
    format!("<dl class=\"story\">\n{}</dl>\n", groups.iter().map(group).collect::<String>())
}

/// The chart of the program's requests, and a folded one of the servers. Only a run that has not passed gets their log.
pub fn charts(ended: &Ended, ending: Ending) -> String {
    let Some((observed, (record, until))) = ended.observed.as_ref().zip(ended.timeline()) else {
        return String::new();
    };
    observed.tracks(until)
        + &folded(
            "What the servers did",
            &explain::servers_of_program(&record, until, ending != Ending::Held),
        )
}
