//! Checks trimming with ACKED: skipping what earlier trimmings have checked must not change the result.

use proptest::collection::vec;
use proptest::prelude::*;

use super::choice::Choice;
use super::references::Referrers;
use super::*;

const LIMITS: NodeLimits = NodeLimits { bytes_max: 0, entries_max: 5 };
const GROUPS: [&[u8]; 2] = [b"g", b"h"];

fn id(ms: u64) -> StreamId {
    StreamId { ms, seq: 0 }
}

fn add(stream: &mut Stream, count: u64) {
    for _ in 0..count {
        let next = id(stream.log().figures().last_id.ms + 1);
        stream.log_mut().append(next, [&b"f"[..], b"1"].into_iter(), LIMITS);
    }
}

/// Delivers the next unread entries of a group to a consumer.
fn deliver(stream: &mut Stream, group: &[u8], consumer: u8, count: usize) {
    let Some((mut group, log)) = stream.group_with_log(group) else { return };
    let (consumer, _) = group.consumer_or_new(&[consumer], 0);
    let entries = log.entries(id(group.last_id.ms + 1), StreamId::MAX).take(count);
    for entry in entries {
        group.assign(entry.id, Pending { consumer, delivered_ms: 0, deliveries: 1 });
        group.last_id = entry.id;
    }
}

#[derive(Clone, Debug)]
enum Step {
    Add(u64),
    Deliver(usize, u8, usize),
    Acknowledge(usize, u64),
    RemoveConsumer(usize, u8),
    Create(usize, u64),
    Destroy(usize),
    Come(usize, u64),
    Delete(u64),
    /// Sets the last ID to the smallest value that XSETID allows.
    SetBack,
    Trim(Trimming),
}

fn step() -> impl Strategy<Value = Step> {
    let group = 0..2usize;
    let keep = prop_oneof![(0..60u64).prop_map(Keep::Newest), (0..150u64).prop_map(|ms| Keep::From(id(ms)))];
    let trimming =
        (keep, any::<bool>(), prop_oneof![Just(0), 1..20u64]).prop_map(|(keep, whole_nodes, limit)| {
            Trimming { keep, whole_nodes, limit, references: References::Respect }
        });
    prop_oneof![
        4 => (1..30u64).prop_map(Step::Add),
        6 => (group.clone(), 0..2u8, 1..40usize).prop_map(|(group, name, count)| Step::Deliver(group, name, count)),
        12 => (group.clone(), 0..150u64).prop_map(|(group, ms)| Step::Acknowledge(group, ms)),
        1 => (group.clone(), 0..2u8).prop_map(|(group, name)| Step::RemoveConsumer(group, name)),
        2 => (group.clone(), 0..100u64).prop_map(|(group, ms)| Step::Create(group, ms)),
        1 => group.clone().prop_map(Step::Destroy),
        1 => (group, 0..150u64).prop_map(|(group, ms)| Step::Come(group, ms)),
        2 => (0..150u64).prop_map(Step::Delete),
        1 => Just(Step::SetBack),
        12 => trimming.prop_map(Step::Trim),
    ]
}

fn apply(stream: &mut Stream, step: &Step) {
    match *step {
        Step::Add(count) => add(stream, count),
        Step::Deliver(group, consumer, count) => deliver(stream, GROUPS[group], consumer, count),
        Step::Acknowledge(group, ms) => {
            stream.edit_group(GROUPS[group]).map(|mut group| group.acknowledge(id(ms)));
        }
        Step::RemoveConsumer(group, name) => {
            stream.edit_group(GROUPS[group]).map(|mut group| group.remove_consumer(&[name]));
        }
        Step::Create(group, ms) => {
            stream.groups_mut().create(GROUPS[group], Group::new(id(ms), None));
        }
        Step::Destroy(group) => {
            stream.groups_mut().remove(GROUPS[group]);
        }
        Step::Come(group, ms) => {
            stream.edit_group(GROUPS[group]).into_iter().for_each(|mut group| group.last_id = id(ms));
        }
        Step::Delete(ms) => _ = stream.log_mut().delete(id(ms)),
        Step::SetBack => {
            let first = stream.log().last_live_id().max(stream.log().figures().max_deleted_id);
            stream.log_mut().set_figures(first, None, None);
        }
        Step::Trim(_) => {}
    }
}

/// Trims a stream. Returns the number of removed entries, the recorded changes, and the entries that are
/// left.
fn trimmed(stream: &mut Stream, trimming: &Trimming) -> (usize, Removed, Vec<StreamId>) {
    let mut removed = Removed::default();
    let count = stream.trim(trimming, &mut removed);
    (count, removed, stream.log().entries(StreamId::MIN, StreamId::MAX).map(|entry| entry.id).collect())
}

proptest! {
    #[test]
    fn earlier_trimmings_make_no_difference(steps in vec(step(), 0..120)) {
        let mut stream = Stream::default();
        for step in steps {
            apply(&mut stream, &step);
            if let Step::Trim(trimming) = step {
                let mut fresh = stream.clone();
                fresh.log_mut().passed = None;
                prop_assert_eq!(trimmed(&mut stream, &trimming), trimmed(&mut fresh, &trimming));
            }
        }
    }
}

#[test]
fn what_is_pending_in_a_node_that_is_skipped_stays() {
    let trimming =
        Trimming { keep: Keep::Newest(0), whole_nodes: false, limit: 0, references: References::Respect };
    let mut stream = Stream::default();
    add(&mut stream, 15);
    stream.groups_mut().create(b"g", Group::default());
    deliver(&mut stream, b"g", 1, 15);
    assert_eq!(trimmed(&mut stream, &trimming).0, 0);
    for ms in [1, 2, 3, 4, 5, 15] {
        stream.edit_group(b"g").expect("it is there").acknowledge(id(ms));
    }
    let (count, removed, left) = trimmed(&mut stream, &trimming);
    assert_eq!((count, removed.entries), (6, vec![id(15)]));
    assert_eq!(left, (6..15).map(id).collect::<Vec<_>>());
}

#[test]
fn what_is_pending_is_passed_over_once() {
    let trimming =
        Trimming { keep: Keep::Newest(100), whole_nodes: false, limit: 0, references: References::Respect };
    let mut stream = Stream::default();
    add(&mut stream, 5000);
    stream.groups_mut().create(b"g", Group::default());
    deliver(&mut stream, b"g", 1, 5000);
    assert_eq!(stream.trim(&trimming, &mut Removed::default()), 0);
    let nodes = |stream: &mut Stream| {
        let mut passed = stream.log_mut().passed.take().expect("it was trimmed");
        passed.collect(stream.groups());
        let mut choice = Choice::new(stream.log(), &trimming, Some(Referrers::of(stream)), &mut passed);
        let nodes = std::iter::successors(stream.log().nodes.first(), |node| choice.node_behind(*node));
        nodes.map(|node| node.base.ms).collect::<Vec<_>>()
    };
    assert_eq!(nodes(&mut stream.clone()), [1, 4996], "the first and the last");
    stream.edit_group(b"g").expect("it is there").acknowledge(id(2500));
    assert_eq!(nodes(&mut stream.clone()), [1, 2496, 4996]);
    assert_eq!(stream.trim(&trimming, &mut Removed::default()), 1);
    assert_eq!(nodes(&mut stream), [1, 4996]);
}
