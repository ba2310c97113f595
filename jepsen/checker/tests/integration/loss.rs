//! Tests that the loss meter accepts correct failovers, reports what they lose, and finds losses that are not
//! allowed.

use proptest::prelude::*;
use seawall_checker::durability::{Content, Effect, Found, Reading};
use seawall_checker::loss::{
    Allowance, Cause, Durability, Fate, Kept, Ledger, Promise, Promotion, Report, Settings, WriteId,
    elements, measure,
};
use std::time::Duration;

use crate::failovers::{Ended, Shape, run};

const fn at(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// A record written by hand: elements of one list, each acknowledged 5 ms after it was sent.
struct Story {
    ledger: Ledger,
}

impl Story {
    /// Three nodes. Node 0 is the primary.
    fn new() -> Story {
        Story { ledger: Ledger::new(3, 0) }
    }

    fn append(&mut self, node: u32, element: &str, sent: u64) -> WriteId {
        let effect = Effect::Append { key: b"list".to_vec(), element: element.into() };
        let write = self.ledger.begin(1, node, vec![effect], at(sent));
        self.ledger.acknowledge(write, &[], at(sent + 5));
        write
    }

    fn append_and_wait(&mut self, node: u32, element: &str, sent: u64, durability: Durability) {
        let write = self.append(node, element, sent);
        self.ledger.assure(write, durability, at(sent + 8));
    }

    fn promote(&mut self, node: u32, compared: &[u32], is_furthest: bool, decided: u64) {
        self.ledger.promoted(Promotion {
            node,
            compared: compared.to_vec(),
            is_furthest,
            decided: at(decided),
            done: at(decided + 10),
            handed_over_by: None,
        });
    }

    fn ends_with(&mut self, elements: &[&str]) -> Report {
        self.read(elements);
        measure(&self.ledger, &Settings::default())
    }

    fn read(&mut self, elements: &[&str]) {
        let mut reading = Reading::default();
        let list = elements.iter().map(|element| element.as_bytes().to_vec()).collect();
        reading.keys.insert(b"list".to_vec(), Found { content: Content::List(list), deadline_ms: None });
        self.ledger.read(at(100_000), reading);
    }
}

fn promises(report: &Report) -> Vec<Promise> {
    report.broken.iter().map(|broken| broken.promise).collect()
}

fn causes(report: &Report) -> Vec<Cause> {
    report.rows.iter().map(|row| row.cause).collect()
}

#[test]
fn a_failover_may_lose_the_last_part() {
    let mut story = Story::new();
    story.append(0, "a", 10);
    story.append(0, "b", 20);
    story.append(0, "c", 30);
    let cut = story.ledger.fault_begins("partition", at(15));
    story.promote(1, &[1, 2], true, 1000);
    story.append(1, "d", 1020);
    story.ledger.fault_ends(cut, at(2000));
    let report = story.ends_with(&["a", "d"]);
    assert_eq!((promises(&report), causes(&report)), (vec![], vec![Cause::PromotedFurthest]));
    let total = report.total();
    assert_eq!((total.acknowledged, total.survived, total.lost), (4, 2, 2));
    assert_eq!(report.oldest(), at(975), "b was acknowledged at 25");
    assert_eq!(report.rows[0].window.as_deref(), Some("partition"));
}

#[test]
fn a_hole_is_found() {
    let mut story = Story::new();
    for (element, sent) in ["a", "b", "c"].into_iter().zip([10, 20, 30]) {
        story.append(0, element, sent);
    }
    story.promote(1, &[1, 2], true, 1000);
    let report = story.ends_with(&["a", "c"]);
    assert_eq!(promises(&report), [Promise::P4], "{report}");
}

/// "a" got no reply, "b" was acknowledged, then "a" was sent again and acknowledged. Either attempt at "a"
/// may have taken effect.
fn sent_again() -> Story {
    let mut story = Story::new();
    let effect = Effect::Append { key: b"list".to_vec(), element: b"a".to_vec() };
    let first = story.ledger.begin(1, 0, vec![effect], at(10));
    story.append(0, "b", 20);
    let again = story.ledger.begin_again(first, 2, 0, at(30));
    story.ledger.acknowledge(again, &[], at(35));
    story
}

#[test]
fn a_write_that_was_sent_again_is_there_once() {
    for elements in [["a", "b"], ["b", "a"]] {
        assert_eq!(promises(&sent_again().ends_with(&elements)), []);
    }
    assert_eq!(promises(&sent_again().ends_with(&["a", "b", "a"])), [Promise::P4], "twice");
    assert_eq!(promises(&sent_again().ends_with(&["b"])), [Promise::P4], "lost");
    let mut story = sent_again();
    story.promote(1, &[1, 2], true, 1000);
    assert_eq!(
        promises(&story.ends_with(&["a"])),
        [],
        "no hole: the first attempt was replicated, b was not"
    );
}

#[test]
fn what_no_failover_explains_is_found() {
    let mut story = Story::new();
    story.append(0, "a", 10);
    story.append(0, "b", 20);
    let report = story.ends_with(&["a"]);
    assert_eq!((promises(&report), causes(&report)), (vec![Promise::P4], vec![Cause::Unexplained]));
}

#[test]
fn wait_holds_where_the_furthest_of_enough_is_promoted() {
    let judge = |replicas: u32, compared: &[u32], is_furthest: bool| {
        let mut story = Story::new();
        story.append_and_wait(0, "a", 10, Durability::Wait(replicas));
        story.promote(1, compared, is_furthest, 1000);
        promises(&story.ends_with(&[]))
    };
    assert_eq!(judge(1, &[1, 2], true), [Promise::P6]);
    assert_eq!(judge(2, &[1], true), [Promise::P6]);
    assert_eq!(judge(1, &[1], true), [], "it may be on the other one");
    assert_eq!(judge(2, &[1, 2], false), [], "another was further");
    assert_eq!(judge(0, &[1, 2], true), [], "nobody had it");
}

#[test]
fn what_wait_said_after_the_choice_is_worth_nothing() {
    let mut story = Story::new();
    let write = story.append(0, "a", 900);
    story.promote(1, &[1, 2], true, 1000);
    story.ledger.assure(write, Durability::Wait(1), at(1003));
    let report = story.ends_with(&[]);
    assert_eq!((promises(&report), causes(&report)), (vec![], vec![Cause::PromotedFurthest]));
}

#[test]
fn a_replica_that_came_back_empty_counts_no_more() {
    let judge = |durability: Durability, kept: Kept| {
        let mut story = Story::new();
        story.append_and_wait(0, "a", 10, durability);
        story.ledger.restarted(1, kept, at(500));
        story.promote(2, &[1, 2], true, 1000);
        promises(&story.ends_with(&[]))
    };
    assert_eq!(judge(Durability::Wait(1), Kept::Nothing), []);
    assert_eq!(judge(Durability::Wait(1), Kept::Synced), []);
    assert_eq!(judge(Durability::Wait(1), Kept::All), [Promise::P6]);
    assert_eq!(judge(Durability::Wait(2), Kept::Nothing), [Promise::P6]);
    assert_eq!(judge(Durability::WaitAof { local: 1, replicas: 1 }, Kept::Synced), [Promise::P7]);
}

#[test]
fn what_the_primary_synced_survives_its_restart() {
    let judge = |durability: Durability, kept: Kept| {
        let mut story = Story::new();
        story.append_and_wait(0, "a", 10, durability);
        story.ledger.restarted(0, kept, at(500));
        promises(&story.ends_with(&[]))
    };
    assert_eq!(judge(Durability::WaitAof { local: 1, replicas: 0 }, Kept::Synced), [Promise::P7]);
    assert_eq!(judge(Durability::WaitAof { local: 1, replicas: 0 }, Kept::Nothing), []);
    assert_eq!(judge(Durability::Async, Kept::Synced), []);
    assert_eq!(judge(Durability::Async, Kept::All), [Promise::P4]);
}

#[test]
fn a_deposed_primary_answers_in_vain() {
    let mut story = Story::new();
    story.append(0, "a", 10);
    story.promote(1, &[1, 2], true, 1000);
    story.append_and_wait(0, "b", 1500, Durability::Wait(1));
    story.append(1, "c", 1500);
    let report = story.ends_with(&["a", "c"]);
    assert_eq!((promises(&report), causes(&report)), (vec![], vec![Cause::Deposed]));
    assert_eq!(report.rows[0].newest_after, at(505));
}

#[test]
fn a_handover_loses_nothing() {
    let mut story = Story::new();
    let handover = Promotion {
        node: 1,
        compared: vec![0, 1, 2],
        is_furthest: true,
        decided: at(1000),
        done: at(1100),
        handed_over_by: Some(0),
    };
    story.append(0, "a", 10);
    story.append(0, "b", 1010);
    story.ledger.promoted(handover);
    story.append(1, "c", 1050);
    story.append(1, "d", 1200);
    assert_eq!(promises(&story.ends_with(&["a", "b", "c", "d"])), []);
    assert_eq!(promises(&story.ends_with(&["a", "c", "d"])), [Promise::P4]);
    assert_eq!(promises(&story.ends_with(&["b", "c", "d"])), [Promise::P4, Promise::P4], "and a hole");
}

#[test]
fn what_comes_back_is_recovered() {
    let mut story = Story::new();
    story.append(0, "a", 10);
    story.read(&[]);
    let report = story.ends_with(&["a"]);
    assert_eq!(report.fates, [Some(Fate::Recovered)]);
}

#[test]
fn a_window_is_measured() {
    let judge = |last: u64| {
        let mut story = Story::new();
        story.append(0, "a", 1000);
        story.append(0, "b", last);
        story.promote(1, &[1, 2], true, 60_000);
        story.read(&[]);
        let settings = Settings { window_max: Some(at(11_000)) };
        promises(&measure(&story.ledger, &settings))
    };
    // The first lost write was acknowledged at 1005. The time of the last reply does not matter.
    assert_eq!(judge(12_005), []);
    assert_eq!(judge(12_006), [Promise::P5]);
}

#[test]
fn what_cannot_be_there_is_found() {
    let judge = |elements: &[&str]| {
        let mut story = Story::new();
        story.append(0, "a", 10);
        story.append(0, "b", 20);
        let refused = story.append(0, "c", 30);
        story.ledger.refuse(refused);
        promises(&story.ends_with(elements))
    };
    assert_eq!(judge(&["a", "b"]), []);
    assert_eq!(judge(&["a", "b", "b"]), [Promise::P4]);
    assert_eq!(judge(&["b", "a"]), [Promise::P4]);
    assert_eq!(judge(&["a", "b", "c"]), [Promise::P4]);
    assert_eq!(judge(&["a", "b", "x"]), [Promise::P4]);
}

#[test]
fn elements_in_the_wrong_order_are_named() {
    let mut story = Story::new();
    story.append(0, "a", 10);
    story.append(0, "b", 20);
    let text = "list list holds a behind what was sent only after its reply: append b to list";
    assert_eq!(story.ends_with(&["b", "a"]).broken[0].text, text);
}

#[test]
fn half_a_transaction_is_found() {
    let mut story = Story::new();
    let effects = ["x", "y"].map(|element| Effect::Append { key: b"list".to_vec(), element: element.into() });
    let write = story.ledger.begin(1, 0, effects.to_vec(), at(10));
    story.ledger.acknowledge(write, &[], at(15));
    story.promote(1, &[1, 2], true, 1000);
    assert_eq!(promises(&story.ends_with(&["x"])), [Promise::P12]);
}

#[test]
fn the_table_can_be_read() {
    let mut story = Story::new();
    story.append(0, "a", 10);
    story.append_and_wait(0, "b", 20, Durability::Wait(1));
    story.append(0, "c", 30);
    let crash = story.ledger.fault_begins("crash of the primary", at(500));
    story.promote(1, &[1, 2], true, 1000);
    story.ledger.fault_ends(crash, at(1500));
    let expected = "\
durability     acknowledged  survived  recovered   open   lost  percent
async                     2         1          0      0      1   50.00%
wait 1                    1         1          0      0      0    0.00%
lost           cause                          during                  count  acknowledged
async          furthest promoted              crash of the primary        1  up to 0.965 s before
";
    assert_eq!(story.ends_with(&["a", "b"]).to_string(), expected);
}

#[test]
fn elements_of_a_set_are_counted_by_fault() {
    let mut ledger = Ledger::new(2, 0);
    let mut add = |element: &str, sent: u64, is_answered: bool| {
        let effect = Effect::Append { key: b"set".to_vec(), element: element.into() };
        let write = ledger.begin(1, 0, vec![effect], at(sent));
        if is_answered {
            ledger.acknowledge(write, &[], at(sent + 5));
        }
    };
    add("a", 10, true);
    add("b", 20, true);
    ["c", "d"].into_iter().zip([110, 120]).for_each(|(element, sent)| add(element, sent, true));
    ["e", "f"].into_iter().zip([130, 140]).for_each(|(element, sent)| add(element, sent, false));
    let cut = ledger.fault_begins("partition", at(100));
    ledger.fault_ends(cut, at(200));
    let set = |members: &[&str]| {
        let members = members.iter().map(|member| member.as_bytes().to_vec()).collect();
        let found = Found { content: Content::Set(members), deadline_ms: None };
        Reading { keys: [(b"set".to_vec(), found)].into(), ..Reading::default() }
    };
    // The first read began before b was acknowledged. The second misses it 1.5 s later.
    ledger.client_read(at(22), set(&["a"]));
    ledger.client_read(at(1525), set(&["a", "c"]));
    ledger.read(at(5000), set(&["a", "b", "c", "e", "z"]));
    let expected = "\
added during           acknowledged  survived   lost  percent  stale  unknown  there
no fault                          2         2      0    0.00%      1        0      0  stale up to 1.500 s
partition                         2         1      1   50.00%      0        2      1
all                               4         3      1   25.00%      1        2      1  stale up to 1.500 s
key set holds z, which nobody wrote
";
    assert_eq!(elements(&ledger).to_string(), expected);
}

fn shape() -> impl Strategy<Value = Shape> {
    (2..5_u32, 1..150_u32, 0..30_u64).prop_map(|(nodes, steps, trouble_percent)| Shape {
        nodes,
        steps,
        trouble_percent,
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn honest_failovers_are_accepted(shape in shape(), seed: u64) {
        let Ended { mut ledger, reading, now, .. } = run(shape, seed);
        ledger.read(now, reading);
        let report = measure(&ledger, &Settings::default());
        prop_assert!(report.broken.is_empty(), "{report}\n{ledger:#?}");
        let total = report.total();
        prop_assert_eq!(total.acknowledged, total.survived + total.recovered + total.open + total.lost);
    }

    #[test]
    fn what_is_taken_out_of_the_middle_leaves_a_hole(shape in shape(), seed: u64, choice: prop::sample::Index) {
        let Ended { mut ledger, mut reading, now, epochs } = run(shape, seed);
        let Some(Found { content: Content::List(list), .. }) = reading.keys.get_mut(&b"list"[..]) else { return Ok(()) };
        let position = |element: &Vec<u8>| ledger.writes().iter().position(|write| {
            matches!(&write.effects[0], Effect::Append { element: other, .. } if other == element)
        }).expect("all elements were written");
        let followed: Vec<usize> = (1..list.len()).map(|next| next - 1).filter(|at| {
            let [one, next] = [position(&list[*at]), position(&list[at + 1])];
            let [first, second] = [&ledger.writes()[one], &ledger.writes()[next]];
            first.acknowledged.is_some() && second.acknowledged.is_some() && epochs[one] == epochs[next]
                && first.node == second.node
        }).collect();
        prop_assume!(!followed.is_empty());
        list.remove(*choice.get(&followed));
        ledger.read(now, reading);
        let report = measure(&ledger, &Settings::default());
        prop_assert!(report.broken.iter().any(|broken| broken.text.contains("a hole")), "{report}");
    }
}

/// The loss of a write of a cluster. Its node is down from 1 s to 2 s, between two other faults.
fn allowed_loss(
    sent: u64,
    time: std::ops::Range<Duration>,
    cause: Cause,
) -> (Option<String>, Duration, Duration) {
    let mut story = Story { ledger: Ledger::of_cluster(2) };
    story.append(0, "a", sent);
    for (name, from, until) in [("slow", 0, 50), ("kill", 1000, 2000), ("pause", 8000, 9000)] {
        let fault = story.ledger.fault_begins(name, at(from));
        story.ledger.fault_ends(fault, at(until));
    }
    story.ledger.allow(Allowance::Acknowledged { node: 0, time, cause });
    let row = story.ends_with(&[]).rows.remove(0);
    (row.window, row.oldest, row.newest_after)
}

#[test]
fn a_loss_in_a_cluster_names_its_fault_and_its_age() {
    let kill = |before, after| (Some("kill".to_owned()), at(before), at(after));
    assert_eq!(allowed_loss(95, at(0)..at(2010), Cause::Restarted), kill(1910, 0));
    assert_eq!(allowed_loss(95, at(90)..at(1500), Cause::PromotedBehind), kill(1400, 0));
    assert_eq!(allowed_loss(95, at(0)..Duration::MAX, Cause::Restarted), kill(900, 0));
    assert_eq!(allowed_loss(2095, at(1500)..at(8500), Cause::Deposed), kill(0, 600));
}

#[test]
fn a_failover_that_outlasts_its_fault_names_it() {
    let mut story = Story::new();
    let pause = story.ledger.fault_begins("pause", at(0));
    story.ledger.fault_ends(pause, at(900));
    story.append(0, "a", 950);
    story.promote(1, &[1, 2], true, 1000);
    assert_eq!(story.ends_with(&[]).rows[0].window.as_deref(), Some("pause"));
}
