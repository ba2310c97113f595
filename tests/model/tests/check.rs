//! The true core breaks no property, and each injected bug breaks one.

use seawall_ha::group::GroupFaults;
use seawall_model::{BUGS, SMALL, Verdict, check, moves};

#[test]
fn the_core_is_safe_and_each_goal_is_reached() {
    for configuration in SMALL {
        let report = check(configuration, GroupFaults::default());
        println!("{configuration}\n{report}");
        assert!(report.verdict == Verdict::Safe, "{} has failed", configuration.name);
    }
}

#[test]
fn each_injected_bug_breaks_a_property() {
    for bug in BUGS {
        let report = check(&bug.found_by, bug.faults());
        let is_found = matches!(report.verdict, Verdict::Violation { .. });
        assert!(is_found, "{} is not found by {}\n{report}", bug.name, bug.found_by);
    }
}

#[test]
fn a_search_is_repeatable() {
    let search = || check(&BUGS[0].found_by, BUGS[0].faults()).to_string();
    assert_eq!(search(), search());
}

#[test]
fn moves_are_safe_and_can_always_end() {
    for configuration in moves::all().filter(|it| !it.name.ends_with("-large")) {
        let report = configuration.check(None);
        println!("{configuration}\n{report}");
        assert!(report.verdict == Verdict::Safe, "{} has failed", configuration.name);
    }
}

#[test]
fn each_injected_bug_of_moves_breaks_a_property() {
    for (configuration, bug) in moves::all().flat_map(|it| it.bugs.iter().map(move |bug| (it, *bug))) {
        let report = configuration.check(Some(bug));
        assert!(
            matches!(report.verdict, Verdict::Violation { .. }),
            "{bug} is not found by {configuration}\n{report}"
        );
    }
}
