//! Tests the checkers of locks and jobs on made-up records.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_checker::jobs::Event::{Accepted, Done, Queued, QueuedUnknown};
use seawall_checker::locks::Hold;
use seawall_checker::{jobs, locks};

fn at(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// A hold of lock 0 that was asked for half a second before it began.
fn hold(from: u64, until: u64, token: i64) -> Hold {
    Hold { lock: 0, asked: at(from) - at(1) / 2, from: at(from), until: at(until), token: Some(token) }
}

#[test]
fn holders_that_take_turns_or_have_other_locks_share_nothing() {
    let report = locks::check(&[hold(3, 5, 2), hold(1, 3, 1), Hold { lock: 1, ..hold(2, 4, 1) }], None);
    assert_eq!(report.to_string(), "3 granted; never two holders; no token went back");
    assert!(report.broken.is_empty());
}

#[test]
fn time_with_three_holders_counts_once() {
    let holds = [hold(1, 10, 1), hold(2, 5, 2), hold(3, 4, 3), hold(4, 6, 4), hold(9, 12, 5)];
    let report = locks::check(&holds, Some(at(2)));
    assert_eq!((report.shared, report.granted_twice, report.first_shared), (at(5), 4, Some(at(2))));
    assert!(report.broken.is_empty());
}

#[test]
fn a_second_holder_before_the_first_fault_breaks_the_promise() {
    for lossy_from in [None, Some(at(3))] {
        let broken = locks::check(&[hold(1, 4, 1), hold(2, 5, 2)], lossy_from).broken;
        assert!(matches!(&broken[..], [only] if only.contains("second holder at 2.000 s")), "{broken:?}");
    }
}

#[test]
fn tokens_are_stale_until_they_pass_the_highest() {
    let holds = [hold(1, 2, 7), hold(3, 4, 6), hold(5, 6, 7), hold(7, 8, 8)];
    let report = locks::check(&holds, Some(at(4)));
    assert_eq!((report.stale_tokens, report.broken.len()), (Some(2), 1));
    assert!(report.broken[0].contains("token 6 after 7"));
}

#[test]
fn a_reply_that_was_overtaken_has_no_stale_token() {
    let late = Hold { asked: at(1), ..hold(5, 5, 1) };
    assert_eq!(locks::check(&[late, hold(3, 4, 2)], None).stale_tokens, Some(0));
}

#[test]
fn a_job_is_lost_only_if_it_was_accepted_and_is_gone() {
    let accepted = (1..=3).flat_map(|job| [Queued(job), Accepted(job)]);
    let events: Vec<_> = accepted.chain([Queued(4), Done(1, at(1))]).collect();
    let check = |lossy_from| jobs::check(&events, &BTreeSet::from([1, 2]), lossy_from);
    assert_eq!(check(None).to_string(), "3 accepted, 1 done, 1 still queued; 1 lost (3); none done twice");
    assert_eq!((check(None).broken.len(), check(Some(at(9))).broken.len()), (1, 0));
}

#[test]
fn a_retry_or_an_earlier_fault_explains_a_job_that_was_done_twice() {
    let broken = |more: &[jobs::Event], lossy_from| {
        let events = [&[Queued(1), Done(1, at(1)), Done(1, at(3))], more].concat();
        let report = jobs::check(&events, &BTreeSet::new(), lossy_from);
        assert_eq!(report.repeated, [1]);
        report.broken.len()
    };
    assert_eq!([broken(&[], None), broken(&[], Some(at(4)))], [1, 1]);
    assert_eq!(
        [broken(&[], Some(at(2))), broken(&[Queued(1)], None), broken(&[QueuedUnknown], None)],
        [0; 3]
    );
}

#[test]
fn no_fault_explains_a_job_that_was_never_queued() {
    assert_eq!(jobs::check(&[Done(1, at(5))], &BTreeSet::from([2]), Some(at(0))).broken.len(), 2);
}
