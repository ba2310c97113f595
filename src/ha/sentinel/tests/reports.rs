//! What a sentinel reports about failures.

use super::trial::Trial;
use crate::sentinel::address::Address;
use crate::sentinel::report::{Detail, Details, Report};
use crate::sentinel::stage::Request;

/// The latest report.
fn report(trial: &Trial) -> Details {
    trial.sentinel.groups["main"].reports.all().next().map(Report::fields).unwrap_or_default()
}

fn detail<'a>(details: &'a Details, name: &str) -> &'a Detail {
    let found = details.iter().find(|(known, _)| *known == name);
    &found.unwrap_or_else(|| panic!("{name} in {details:#?}")).1
}

fn list<'a>(details: &'a Details, name: &str) -> &'a [Details] {
    let Detail::List(list) = detail(details, name) else { panic!("{name} is no list") };
    list
}

/// One detail of each element of a list, as text.
fn texts(list: &[Details], name: &str) -> Vec<String> {
    let text = |detail: &Detail| match detail {
        Detail::Text(text) => text.clone(),
        Detail::Number(number) => number.to_string(),
        Detail::List(_) => panic!("{name} is a list"),
    };
    list.iter().map(|details| text(detail(details, name))).collect()
}

fn events(trial: &Trial) -> Vec<String> {
    texts(list(&report(trial), "decisions"), "event")
}

#[test]
fn a_report_explains_the_failover_from_the_failure_to_the_new_primary() {
    let mut trial = Trial::new(3, "");
    trial.servers.get_mut(&7002).unwrap().offset = 130;
    trial.servers.get_mut(&7003).unwrap().link_down = Some(12);
    trial.kill(7000);
    trial.pass(4);
    let report = report(&trial);
    assert_eq!(detail(&report, "result"), &"new primary".into());
    assert_eq!(detail(&report, "new-primary"), &"127.0.0.1:7002".into());
    assert_eq!(events(&trial), ["down", "elected", "chosen", "sent", "answered", "new-primary", "finished"]);
    let decisions = list(&report, "decisions");
    assert_eq!(texts(list(&decisions[1], "sentinels"), "voted-for"), ["127.0.0.1:26379"; 3]);
    let candidates = list(&decisions[2], "candidates");
    assert_eq!(texts(candidates, "replica"), ["127.0.0.1:7002", "127.0.0.1:7001", "127.0.0.1:7003"]);
    let verdicts = ["chosen", "has 30 bytes less", "had lost the primary before that failed"];
    assert_eq!(texts(candidates, "verdict"), verdicts);
}

#[test]
fn a_report_says_why_the_primary_does_not_answer() {
    let mut trial = Trial::new(0, "");
    trial.kill(7000);
    trial.pass(4);
    let report = report(&trial);
    let down = &texts(list(&report, "decisions"), "text")[0];
    assert!(down.contains("Z (connection refused). 2 of 3 sentinels consider it down"), "{down}");
}

#[test]
fn an_operators_choice_is_compared_with_better_replicas() {
    let mut trial = Trial::new(2, "");
    trial.servers.get_mut(&7002).unwrap().offset = 130;
    let worse = trial.sentinel.groups["main"].find(&Address::new("127.0.0.1", 7001)).unwrap();
    trial.request(Request::Given(worse)).unwrap();
    trial.pass(3);
    let report = report(&trial);
    let candidates = list(&list(&report, "decisions")[0], "candidates");
    assert_eq!(texts(candidates, "verdict"), ["has 30 bytes more", "chosen"]);
}

#[test]
fn votes_stay_in_the_report_while_a_good_replica_is_awaited() {
    let mut trial = Trial::new(2, "");
    trial.servers.get_mut(&7001).unwrap().link_down = Some(60);
    trial.kill(7002);
    trial.kill(7000);
    trial.pass(9);
    assert_eq!(events(&trial), ["down", "elected", "no-good-replica", "advice"]);
    let report = report(&trial);
    let decisions = list(&report, "decisions");
    assert_eq!(texts(list(&decisions[1], "sentinels"), "voted-for"), ["127.0.0.1:26379"; 3]);
}

#[test]
fn a_primary_that_returns_shows_what_was_lost() {
    for (offset, lost) in [(100, 0), (170, 70)] {
        let mut trial = Trial::new(2, "");
        let mut old = trial.kill(7000);
        trial.pass(4);
        old.offset = offset;
        trial.servers.insert(7000, old);
        trial.pass(15);
        assert_eq!(detail(&report(&trial), "lost-bytes-max"), &Detail::Number(lost));
        assert_eq!(events(&trial).last().unwrap(), "returned");
    }
}

#[test]
fn a_failover_that_cannot_begin_is_reported_once() {
    let mut trial = Trial::new(1, "");
    for port in std::mem::take(&mut trial.others) {
        trial.drop_connections(port);
    }
    trial.kill(7000);
    trial.pass(30);
    assert_eq!(events(&trial), ["not-started"]);
    let texts = texts(list(&report(&trial), "decisions"), "text");
    assert!(texts[0].contains("2 are needed, and 1 can be reached"), "{texts:?}");
}
