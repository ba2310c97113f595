//! Each check has a broken deployment, which is a sound one with a few other replies.

mod broken;
mod outlook;
mod sound;

use std::collections::BTreeSet;

use super::checks;
use super::report::Report;
use crate::deployment::Kind;
use sound::{Model, cluster, group, replicas, sentinel, strong_cluster};

fn report(model: &Model) -> Report {
    Report::of(&model.survey(), &[])
}

/// As in `no-replica! link-down`: dangers have a mark.
fn found(model: &Model) -> String {
    let findings = report(model).findings;
    let names = findings.iter().map(|it| it.check.to_owned() + ["", "!"][it.finding.severity as usize - 1]);
    let mut names: Vec<String> = names.collect();
    names.dedup();
    names.join(" ")
}

#[test]
fn a_sound_deployment_has_no_finding_and_no_gap() {
    let kinds = [Kind::Replicas, Kind::Sentinel, Kind::Cluster, Kind::Group, Kind::Cluster];
    for (model, kind) in [replicas(), sentinel(), cluster(), group(), strong_cluster()].iter().zip(kinds) {
        assert_eq!(model.survey().deployment.kind, kind);
        let text = report(model).text();
        assert!(text.ends_with("\nNo findings.\n") && report(model).status() == 0, "{text}");
    }
}

#[test]
fn a_broken_deployment_has_exactly_its_findings() {
    let cases = broken::all().into_iter().enumerate();
    let wrong = cases.filter(|(_, (expected, model))| found(model) != *expected);
    let wrong: Vec<String> =
        wrong.map(|(n, (it, model))| format!("case {n}, '{it}':\n{}", report(&model).text())).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn each_check_has_a_broken_deployment_and_a_line_in_the_manual() {
    let cases = broken::all();
    let tested: BTreeSet<&str> = cases.iter().flat_map(|(names, _)| names.split([' ', '!'])).collect();
    let manual =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/doctor.md")).unwrap();
    for check in checks::all() {
        assert!(tested.contains(check.name), "{} has no test", check.name);
        assert!(manual.contains(&format!("| `{}` |", check.name)), "{} is not in docs/doctor.md", check.name);
    }
}

#[test]
fn the_status_is_that_of_the_worst_finding_that_is_not_ignored() {
    let survey =
        replicas().with(0, "status:ok", "status:err").with(1, "maxmemory:1000000000", "maxmemory:0").survey();
    let status = |ignored: &[&str]| {
        Report::of(&survey, &Vec::from_iter(ignored.iter().map(|it| it.to_string()))).status()
    };
    assert_eq!([status(&[]), status(&["failed-save"]), status(&["failed-save", "no-maxmemory"])], [2, 1, 0]);
}

#[test]
fn findings_name_the_nodes_and_the_figures() {
    let text = report(&cluster().with(
        2,
        "myself,master - 0 0 3 connected 10923-16383",
        "myself,master - 0 0 3 connected 10923-16383 7 9-10",
    ))
    .text();
    assert!(text.contains("At:    10.0.0.3:6379\n") && text.contains("3 slots (7, 9-10)"), "{text}");
    let text = report(&replicas().writing(100 << 10)).text();
    assert!(
        text.contains("At 100.00K a second, its backlog of 1.00M lasts 10 s. A minute needs 5.86M."),
        "{text}"
    );
}

#[test]
fn what_a_server_does_not_tell_is_a_gap_and_no_finding() {
    let model = replicas().everywhere("save=3600 1", "save=").denying("CONFIG GET").denying("ACL LIST");
    let report = report(&model);
    assert_eq!(found(&model), "");
    let gaps: Vec<_> =
        report.not_checked.iter().map(|it| (&it.what[..5], &*it.why, it.nodes.len())).collect();
    assert_eq!(
        gaps,
        [("Save ", "CONFIG GET: ERR unknown command", 2), ("Users", "ACL LIST: ERR unknown command", 2)]
    );
}

#[test]
fn neither_passwords_nor_control_characters_are_printed() {
    let model =
        replicas().with(1, "link_status:up", "link_status:down\nmaster_link_down_reason:\x1b[2J\u{202e}");
    let report = report(&model.with(0, "masterauth=secret", "masterauth=hunter2"));
    for text in [report.text(), report.json()] {
        assert!(text.contains("u{1b}[2J") && text.contains("would refuse its masterauth"), "{text}");
        assert!(
            !text.contains(['\x1b', '\u{202e}']) && !text.contains("hunter2") && !text.contains("2bb80d"),
            "{text}"
        );
    }
}

#[test]
fn agreement_on_shared_users_needs_every_server() {
    let shared = || broken::sharing(cluster());
    assert!(report(&shared()).text().contains("All servers agree on the 1 shared user"));
    for model in
        [shared().silent(4), shared().with(4, ":aa", ":bb"), shared().with(4, "shadowed:0", "shadowed:1")]
    {
        assert!(report(&model).text().contains("Only 5 of 6 servers"), "{}", report(&model).text());
    }
    let plain = report(&cluster()).json();
    assert!(["shared_users", "triggers", "audit"].iter().all(|it| !plain.contains(it)), "{plain}");
}

#[test]
fn proxies_are_counted_only_where_there_are_some() {
    let text = report(&broken::with_sidecars()).text();
    assert!(text.contains("\n10.0.0.1:6379 serves 7 connections through 2 proxies.\n"), "{text}");
    let without = report(&broken::with_sidecars().everywhere("registered:2", "registered:0")).json();
    assert!(!without.contains("proxies"), "{without}");
}
