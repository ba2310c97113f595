//! The results of runs as one HTML file, without scripts, fonts or network access.
//!
//! [`section`] renders a run as soon as it is over, so its record need not be kept. [`page`] joins the
//! sections. This is pure: data in, text out. Each colour has one meaning on the whole page, and nothing is
//! shown by colour alone.

mod faults;
mod nodes;
mod story;
mod tables;
mod traffic;

use std::fmt::Write as _;

use seawall_report::markup::{count, counted, escape, part, percent, table};
use seawall_report::page::{Ending, command, document, legend, preformatted as proof};
use seawall_report::plot;
use seawall_report::span::Span;

pub use story::explain;

use crate::deployment::Role;
use crate::run::Outcomes;
use crate::tally::Counts;
use crate::verdict::{Bound, Promise, Verdict, missing_failover};

/// Most counterexamples that are shown.
const PROOFS_MAX: usize = 5;

/// What is the same for all runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct About {
    /// The command line.
    pub command: Vec<String>,
    /// The server's version, as it reports it.
    pub server: String,
    /// The name of the topology.
    pub topology: String,
    /// SHA-256 of the server program, in hex.
    pub sha256: String,
}

/// One run's part of the page.
#[derive(Clone, Debug)]
pub struct Section {
    seed: u64,
    /// Its row in the table of all runs, without the seed.
    row: Vec<String>,
    html: String,
}

/// The section of a completed run.
pub fn section(seed: u64, promise: &Promise, outcomes: &Outcomes, verdict: &Verdict) -> Section {
    let account = &outcomes.account;
    let struck = outcomes.record.faults.iter().filter(|fault| fault.effect.is_ok()).count();
    let row = vec![
        badge(verdict),
        count(account.acknowledged),
        count(account.lost),
        percent(account.lost_percent()),
        format!("{struck} of {}", outcomes.record.faults.len()),
    ];
    let html = [
        headline(promise, outcomes, verdict),
        explain(promise, outcomes, verdict).map(|failure| failure.story.html()).unwrap_or_default(),
        part("What happened when", &timeline(outcomes)),
        part("Acknowledged writes", &tables::losses(outcomes)),
        part("What clients saw of each other", &consistency(outcomes, verdict)),
        part("What clients did", &(tables::kinds(outcomes) + &tables::reasons(outcomes))),
        part("What was broken", &tables::faults(&outcomes.record.faults)),
    ];
    Section { seed, row, html: html.concat() }
}

/// The section of a run that failed or could not be judged.
pub fn failed(seed: u64, why: &str) -> Section {
    let verdict = Verdict::Inconclusive(vec![why.into()]);
    let row = [badge(&verdict)].into_iter().chain((0..4).map(|_| String::new())).collect();
    Section { seed, row, html: format!("<p>{} {}</p>\n", badge(&verdict), escape(why)) }
}

/// The whole HTML file.
pub fn page(about: &About, sections: &[Section]) -> String {
    let mut body = String::new();
    if sections.len() > 1 {
        let link = |section: &Section| format!("<a href=\"#seed-{0}\">{0}</a>", section.seed);
        let row = |section: &Section| [vec![link(section)], section.row.clone()].concat();
        let rows: Vec<Vec<String>> = sections.iter().map(row).collect();
        let headings = ["#seed", "promise", "#acknowledged", "#lost", "#share", "#faults that struck"];
        body += &table(&headings, &rows);
    }
    for Section { seed, html, .. } in sections {
        let heading =
            if sections.len() > 1 { format!("<h2>Run with seed {seed}</h2>\n") } else { String::new() };
        let _ = writeln!(body, "<section id=\"seed-{seed}\">\n{heading}{html}</section>");
    }
    document(&title(about), &body, &foot(about))
}

/// The page's title: the server's name and version, and the topology.
fn title(about: &About) -> String {
    let server: Vec<&str> = about.server.split_whitespace().take(3).collect();
    format!("{}, {}: what became of acknowledged writes", server.join(" "), about.topology.to_lowercase())
}

fn foot(about: &About) -> [(&'static str, String); 4] {
    [
        ("command", command("ci/jepsen", &about.command)),
        ("server", about.server.clone()),
        ("its program's SHA-256", about.sha256.clone()),
        ("harness", format!("seawall-jepsen {}", env!("CARGO_PKG_VERSION"))),
    ]
}

fn badge(verdict: &Verdict) -> String {
    match verdict {
        Verdict::Held => Ending::Held.badge(),
        Verdict::Broken(_) => Ending::Broken.badge(),
        Verdict::Inconclusive(_) => Ending::Inconclusive.badge(),
    }
}

/// What was lost, what was promised, and why. It can be understood without the rest of the page.
fn headline(promise: &Promise, outcomes: &Outcomes, verdict: &Verdict) -> String {
    let account = &outcomes.account;
    let lost = match (account.lost, account.acknowledged) {
        (_, 0) => "No write was acknowledged".into(),
        (0, all) => format!("Nothing lost of {}", counted(all, "acknowledged write")),
        (lost, all) => format!(
            "<strong>{}</strong> of {} lost <strong>({})</strong>",
            count(lost),
            counted(all, "acknowledged write"),
            percent(account.lost_percent())
        ),
    };
    let warning = missing_failover(&outcomes.record)
        .map(|why| format!("<p><strong>No failover:</strong> {why}.</p>\n"));
    let warning = warning.unwrap_or_default();
    let causes = tables::causes(outcomes);
    let cause = |(number, why): &(u64, &str)| format!("<li><strong>{}</strong> {why}</li>\n", count(*number));
    let causes: String = causes.iter().map(cause).collect();
    format!(
        "<div class=\"verdict\">\n<p>Promised: “{}” ({}) {}</p>\n{}\
         {warning}<p class=\"lost\">{lost}</p>\n{}<ul>\n{causes}</ul>\n{}</div>\n",
        escape(promise.text),
        escape(promise.id),
        badge(verdict),
        reasons(verdict),
        shares(outcomes),
        if promise.bound == Bound::Unpromised && account.lost > 0 {
            "<p>These losses break no promise.</p>\n"
        } else {
            ""
        },
    )
}

fn reasons(verdict: &Verdict) -> String {
    let (Verdict::Broken(why) | Verdict::Inconclusive(why)) = verdict else { return String::new() };
    why.iter().map(|text| proof(text)).collect()
}

/// The result of the consistency check, counterexamples that break no promise, and open questions.
/// Counterexamples that break the promise are in the headline.
fn consistency(outcomes: &Outcomes, verdict: &Verdict) -> String {
    let Some(consistency) = &outcomes.account.consistency else { return String::new() };
    let is_new = |text: &&String| !matches!(verdict, Verdict::Broken(why) if why.contains(text));
    let proofs: String =
        consistency.anomalies.iter().filter(is_new).take(PROOFS_MAX).map(|text| proof(text)).collect();
    let gaps: String = consistency.gaps.iter().map(|gap| format!("<p>Open: {}</p>\n", escape(gap))).collect();
    format!("<p>{}</p>\n{proofs}{gaps}", escape(&consistency.found))
}

/// All operations as one bar, divided by how they ended, with a legend.
fn shares(outcomes: &Outcomes) -> String {
    let counts = Counts::of(&outcomes.record.operations);
    let lost = outcomes.account.lost.min(counts.done);
    let numbers = [counts.done - lost, lost, counts.unknown.values().sum(), counts.refused.values().sum()];
    let all = outcomes.record.operations.len().max(1) as f64;
    let (mut bars, mut names, mut x) = (String::new(), String::new(), 0.0);
    for ((class, name), number) in traffic::ENDS.iter().zip(numbers).filter(|(_, number)| *number > 0) {
        let share = 100.0 * number as f64 / all;
        let _ =
            writeln!(bars, "<rect class=\"{class}\" x=\"{x:.2}%\" width=\"{share:.2}%\" height=\"100%\"/>");
        let _ = writeln!(names, "<li><i class=\"{class}\"></i>{} {name}</li>", count(number));
        x += share;
    }
    let (writes, operations) = (outcomes.account.attempted, outcomes.record.operations.len() as u64);
    if writes < operations {
        let _ = writeln!(names, "<li>{} of {} operations write</li>", count(writes), count(operations));
    }
    format!("<svg class=\"shares\" height=\"18\">\n{bars}</svg>\n<ul class=\"key\">\n{names}</ul>\n")
}

fn timeline(outcomes: &Outcomes) -> String {
    let span = Span::new(outcomes.worked);
    let rows = [
        faults::faults(&outcomes.record.faults, &span),
        traffic::charts(outcomes, &span),
        nodes::rows(outcomes, &span),
        plot::axis(&span),
    ];
    format!(
        "<div class=\"chart\">\n{}</div>\n{}<p>Clients worked for {:.0} s. All was whole again {:.0} s after the last \
         fault had been undone.</p>\n",
        rows.concat(),
        key(outcomes),
        outcomes.worked.as_secs_f64(),
        outcomes.healed.as_secs_f64(),
    )
}

/// The legend of the timeline. It explains only what the timeline contains.
fn key(outcomes: &Outcomes) -> String {
    let record = &outcomes.record;
    let is_silent = record.roles.iter().any(|change| change.role == Role::Silent);
    let has_sentinels = outcomes.beliefs.iter().any(|turn| turn.belief.primary.is_some());
    let marks = [
        ("shade", "a fault is in force", !record.faults.is_empty()),
        ("median", "median latency of what was acknowledged", true),
        ("max", "99 % and longest", true),
        ("primary", "primary", true),
        ("replica", "replica", record.nodes > 1),
        ("silent", "no answer", is_silent),
        ("lost", "what the node acknowledged then is lost", outcomes.account.lost > 0),
        ("", "epoch: that of the node's sentinel, and where it sends clients", has_sentinels),
        ("", "epoch: that of the node's configuration", !outcomes.beliefs.is_empty() && !has_sentinels),
    ];
    legend(marks.into_iter().filter(|mark| mark.2).map(|(class, name, _)| (class, name)))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use seawall_base::protocol::client::Value;
    use seawall_checker::loss::{Durability, Kept};

    use super::*;
    use crate::client::{Answer, Outcome};
    use crate::record::{Kind, Operation, Record};
    use crate::verdict::promises;
    use crate::workload::account::Account;

    const S: Duration = Duration::from_secs(1);

    /// Outcomes of one node without faults. This many operations succeeded, one every 10 ms.
    fn calm(operations: u64) -> Outcomes {
        let operation = |number: u64| {
            let from = Duration::from_millis(10 * number);
            let answer = Answer { outcome: Outcome::Done(Value::Integer(1)), server: None };
            let (kind, until, durability) = (Kind::Add, from + S / 1000, Durability::Async);
            Operation { client: 0, number, kind, from, until, answer, durability }
        };
        let record = Record {
            nodes: 1,
            has_one_primary: true,
            kept: Kept::All,
            operations: (0..operations).map(operation).collect(),
            faults: Vec::new(),
            roles: Vec::new(),
            choices: Vec::new(),
        };
        Outcomes {
            record,
            beliefs: Vec::new(),
            account: Account { attempted: operations, acknowledged: operations, ..Account::default() },
            worked: Duration::from_millis(10 * operations),
            stalled: Duration::ZERO,
            healed: S,
            primaries: vec![0],
        }
    }

    fn of(outcomes: &Outcomes, verdict: &Verdict) -> String {
        page(&About::default(), &[section(1, &promises::ALWAYS, outcomes, verdict)])
    }

    #[test]
    fn where_nothing_happened_the_page_says_so() {
        let page = of(&calm(1234), &Verdict::Held);
        assert!(
            page.contains("Nothing lost of 1,234 acknowledged writes")
                && page.contains("Nothing was broken.")
        );
        assert!(!page.contains("<h3>Acknowledged writes") && !page.contains("class=\"shade\""));
        assert!(of(&calm(0), &Verdict::Held).contains("No write was acknowledged"));
    }

    #[test]
    fn a_run_without_a_failover_says_so_before_its_loss() {
        let mut outcomes = calm(100);
        outcomes.record.nodes = 3;
        let page = of(&outcomes, &Verdict::Held);
        assert!(page.find("No failover").expect("a warning") < page.find("Nothing lost").expect("the loss"));
        assert!(
            crate::report::text(&promises::REPLICATION, &outcomes, &Verdict::Held).starts_with("NO FAILOVER")
        );
    }

    #[test]
    fn a_counterexample_is_shown_line_by_line_as_text() {
        let broken = Verdict::Broken(vec!["T1 < T2\n  T2 < T1".into()]);
        assert!(of(&calm(10), &broken).contains("<pre>T1 &lt; T2\n  T2 &lt; T1</pre>"));
    }

    #[test]
    fn several_runs_begin_with_a_table_that_leads_to_each() {
        let run = section(7, &promises::ALWAYS, &calm(10), &Verdict::Held);
        let page = page(&About::default(), &[run, failed(8, "no <network>")]);
        for text in
            ["<a href=\"#seed-7\">", "<section id=\"seed-7\">", "<a href=\"#seed-8\">", "no &lt;network&gt;"]
        {
            assert!(page.contains(text), "{text}");
        }
    }

    #[test]
    fn a_hundred_times_the_operations_make_no_longer_page() {
        let length = |operations| of(&calm(operations), &Verdict::Held).len();
        assert!(length(100_000) < length(1000) * 3 && length(100_000) < 60_000);
    }
}
