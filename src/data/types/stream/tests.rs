//! Compares streams with a plain list of entries, and groups with a plain list of pending entries.

use std::collections::BTreeMap;

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use crate::types::Item;
use crate::types::size_class;

type Words = Vec<Vec<u8>>;

const LIMITS: NodeLimits = NodeLimits { bytes_max: 300, entries_max: 7 };

#[derive(Clone, Debug)]
enum Step {
    Add(WantedId, Words),
    Insert(StreamId, Words),
    Delete(usize),
    /// Deletes this number of the newest entries, and lowers the last ID as far as XSETID can.
    SetBack(usize),
    Trim(Result<usize, u64>, bool, u64),
}

/// A field name or a value. There are few names, so that entries often have the same fields.
fn words() -> impl Strategy<Value = Words> {
    let name = prop_oneof![3 => Just(b"a".to_vec()), 2 => Just(b"12".to_vec()), 1 => vec(any::<u8>(), 0..5)];
    let value = prop_oneof![
        vec(any::<u8>(), 0..40),
        any::<i64>().prop_map(|number| number.to_string().into_bytes()),
        Just(vec![b'x'; 320]),
    ];
    vec((name, value), 1..4)
        .prop_map(|pairs| pairs.into_iter().flat_map(|(name, value)| [name, value]).collect())
}

fn step() -> impl Strategy<Value = Step> {
    let wanted = prop_oneof![
        Just(WantedId::Any),
        (0..40u64).prop_map(WantedId::At),
        (0..40u64, any::<u64>()).prop_map(|(ms, seq)| WantedId::Exactly(StreamId { ms, seq })),
    ];
    prop_oneof![
        12 => (wanted, words()).prop_map(|(wanted, words)| Step::Add(wanted, words)),
        4 => (0..40u64, 1..3u64, words()).prop_map(|(ms, seq, words)| Step::Insert(StreamId { ms, seq }, words)),
        6 => any::<usize>().prop_map(Step::Delete),
        2 => (0..3usize).prop_map(Step::SetBack),
        1 => (prop_oneof![(0..30usize).prop_map(Ok), (0..40u64).prop_map(Err)], any::<bool>(), 0..12u64)
            .prop_map(|(keep, whole_nodes, limit)| Step::Trim(keep, whole_nodes, limit)),
    ]
}

/// The expected contents of a stream.
#[derive(Debug, Default)]
struct Model {
    entries: Vec<(StreamId, Words)>,
    figures: Figures,
}

fn read<'a>(entries: impl Iterator<Item = Entry<'a>>) -> Vec<(StreamId, Words)> {
    entries.map(|entry| (entry.id, entry.words().map(Item::to_vec).collect())).collect()
}

fn apply(step: Step, now_ms: i64, log: &mut Log, model: &mut Model) {
    match step {
        Step::Add(wanted, words) => {
            if let Ok(id) = log.next_id(wanted, now_ms) {
                assert!(id > model.figures.last_id);
                log.append(id, words.iter().map(Vec::as_slice), LIMITS);
                model.entries.push((id, words));
                model.figures.last_id = id;
                model.figures.entries_added += 1;
            }
        }
        Step::Insert(id, words) => insert(id, words, log, model),
        Step::Delete(index) if !model.entries.is_empty() => {
            let (id, _) = model.entries.remove(index % model.entries.len());
            assert!(log.delete(id) && !log.delete(id));
            model.figures.max_deleted_id = model.figures.max_deleted_id.max(id);
        }
        Step::Delete(_) => assert!(!log.delete(StreamId { ms: 1, seq: 1 })),
        Step::SetBack(count) => set_back(count, log, model),
        Step::Trim(keep, whole_nodes, limit) => trim(keep, whole_nodes, limit, log, model),
    }
    model.figures.len = model.entries.len();
    model.figures.first_id = model.entries.first().map_or(StreamId::MIN, |entry| entry.0);
}

fn insert(id: StreamId, words: Words, log: &mut Log, model: &mut Model) {
    log.insert(id, words.iter().map(Vec::as_slice), LIMITS);
    match model.entries.binary_search_by_key(&id, |entry| entry.0) {
        Ok(at) => model.entries[at].1 = words,
        Err(at) => {
            model.entries.insert(at, (id, words));
            model.figures.entries_added += 1;
        }
    }
    model.figures.last_id = model.figures.last_id.max(id);
}

fn set_back(count: usize, log: &mut Log, model: &mut Model) {
    for (id, _) in model.entries.split_off(model.entries.len().saturating_sub(count)) {
        assert!(log.delete(id));
    }
    let last_id = model.entries.last().map_or(StreamId::MIN, |entry| entry.0);
    log.set_figures(last_id, None, Some(last_id));
    (model.figures.last_id, model.figures.max_deleted_id) = (last_id, last_id);
}

fn trim(keep: Result<usize, u64>, whole_nodes: bool, limit: u64, log: &mut Log, model: &mut Model) {
    let (keep, excess) = match keep {
        Ok(count) => (Keep::Newest(count as u64), model.entries.len().saturating_sub(count)),
        Err(ms) => {
            let first = StreamId { ms, seq: 0 };
            (Keep::From(first), model.entries.iter().take_while(|entry| entry.0 < first).count())
        }
    };
    let limit = if whole_nodes { limit } else { 0 };
    let trimmed = log.trim(keep, whole_nodes, limit);
    assert!(trimmed <= excess, "no more goes than may");
    assert!(limit == 0 || trimmed as u64 <= limit);
    if !whole_nodes {
        assert_eq!(trimmed, excess);
    } else if limit == 0 {
        assert!(excess - trimmed <= LIMITS.entries_max as usize, "less than a node is left");
    }
    model.entries.drain(..trimmed);
}

/// The bytes of a log, counted again from its parts.
fn honest_bytes(log: &Log) -> usize {
    let copy = log.clone();
    copy.nodes().map(|node| size_class(node.bytes().len())).sum()
}

fn check(log: &Log, model: &Model) {
    assert_eq!(*log.figures(), model.figures);
    assert_eq!(read(log.entries(StreamId::MIN, StreamId::MAX)), model.entries);
    let mut back = read(log.entries_back(StreamId::MIN, StreamId::MAX));
    back.reverse();
    assert_eq!(back, model.entries);
    assert_eq!(log.last_live_id(), model.entries.last().map_or(StreamId::MIN, |entry| entry.0));
    assert_eq!(log.nodes().count(), log.node_count());
    for node in log.nodes() {
        let parsed = NodeRef::parse(node.base, node.bytes()).expect("nodes are well formed");
        assert!(parsed.master().live > 0);
    }
    let (counted, least) = (log.memory_bytes(), honest_bytes(log));
    assert!(counted >= least && counted <= 2 * least + 2000, "{counted} for {least}");
}

fn check_range(log: &Log, model: &Model, start: StreamId, end: StreamId) {
    let inside = |entry: &&(StreamId, Words)| (start..=end).contains(&entry.0);
    let expected: Vec<_> = model.entries.iter().filter(inside).cloned().collect();
    assert_eq!(read(log.entries(start, end)), expected);
    let mut back = read(log.entries_back(start, end));
    back.reverse();
    assert_eq!(back, expected);
    assert_eq!(log.get(start).is_some(), model.entries.iter().any(|entry| entry.0 == start));
}

/// Makes a log again from its nodes, as if they came from an RDB file.
fn reload(log: &Log) -> Log {
    let mut again = Log::default();
    for node in log.nodes() {
        assert!(again.add_node(node.base, node.bytes().to_vec()));
        assert!(!again.add_node(node.base, node.bytes().to_vec()), "nodes ascend");
    }
    let figures = log.figures();
    again.set_figures(figures.last_id, Some(figures.entries_added), Some(figures.max_deleted_id));
    again
}

proptest! {
    #[test]
    fn a_log_agrees_with_a_row_of_entries(steps in vec(step(), 0..80), from in 0..40u64, to in 0..40u64) {
        let (mut log, mut model) = (Log::default(), Model::default());
        for (i, step) in steps.into_iter().enumerate() {
            apply(step, i as i64 / 3, &mut log, &mut model);
            check(&log, &model);
        }
        check_range(&log, &model, StreamId { ms: from, seq: 0 }, StreamId { ms: to, seq: 1 });
        check(&reload(&log), &model);
        for (id, _) in std::mem::take(&mut model.entries) {
            prop_assert!(log.get(id).is_some());
            prop_assert!(log.delete(id));
        }
        prop_assert_eq!((log.len(), log.node_count(), log.memory_bytes()), (0, 0, 0));
    }

    #[test]
    fn a_walk_shows_the_entries_from_its_beginning(before in vec(step(), 0..80), during in vec(vec(step(), 0..8), 0..12)) {
        let (mut log, mut model) = (Log::default(), Model::default());
        before.into_iter().for_each(|step| apply(step, 20, &mut log, &mut model));
        let (expected, mut shown, mut during) = (model.entries.clone(), Vec::new(), during.into_iter());
        prop_assert!(log.nodes.begin_walk());
        loop {
            during.next().into_iter().flatten().for_each(|step| apply(step, 30, &mut log, &mut model));
            let show = &mut |node: NodeRef<'_>| shown.extend(read(entries::Entries::within(node, StreamId::MIN, StreamId::MAX)));
            if !log.nodes.walk(show) {
                break;
            }
        }
        prop_assert_eq!(shown, expected);
    }

    #[test]
    fn bytes_that_are_no_node_are_refused_or_can_be_walked(
        words in vec(words(), 1..6),
        places in vec((any::<usize>(), any::<u8>()), 0..4),
    ) {
        let mut log = Log::default();
        for (ms, words) in (1..).zip(&words) {
            log.append(StreamId { ms, seq: 0 }, words.iter().map(Vec::as_slice), NodeLimits { bytes_max: 0, entries_max: 0 });
        }
        let node = log.nodes().next().expect("there is a node");
        let (base, mut bytes) = (node.base, node.bytes().to_vec());
        for (place, byte) in places {
            let place = place % bytes.len();
            bytes[place] = byte;
        }
        let mut again = Log::default();
        if again.add_node(base, bytes) {
            let forward = read(again.entries(StreamId::MIN, StreamId::MAX));
            let mut back = read(again.entries_back(StreamId::MIN, StreamId::MAX));
            back.reverse();
            prop_assert_eq!(forward.len(), again.len());
            prop_assert_eq!(forward, back);
        }
    }

    #[test]
    fn a_group_agrees_with_a_list_of_who_has_what(
        steps in vec((0..5u8, 0..30u64, 0..4u8), 0..120),
    ) {
        let mut groups = Groups::default();
        groups.create(b"g", Group::default());
        groups.edit(b"g", None).expect("it is there").index_by_time();
        let empty = groups.memory_bytes();
        let mut model: BTreeMap<u64, u8> = BTreeMap::new();
        for (what, entry, name) in steps {
            let mut group = groups.edit(b"g", None).expect("it is there");
            let id = StreamId { ms: entry, seq: 0 };
            match what {
                0..=2 => {
                    let (consumer, _) = group.consumer_or_new(&[name], 0);
                    group.assign(id, Pending { consumer, delivered_ms: (entry * 7 % 5) as i64, deliveries: 2 });
                    model.insert(entry, name);
                }
                3 => prop_assert_eq!(group.acknowledge(id), model.remove(&entry).is_some()),
                _ => {
                    let before = model.len();
                    model.retain(|_, owner| *owner != name);
                    let removed = group.remove_consumer(&[name]);
                    prop_assert_eq!(removed.unwrap_or(0), before - model.len());
                }
            }
            drop(group);
            let group = groups.get(b"g").expect("it is there");
            let owner = |pending: &Pending| group.consumer(pending.consumer).name()[0];
            let held: BTreeMap<u64, u8> =
                group.pending_from(StreamId::MIN).map(|(id, pending)| (id.ms, owner(pending))).collect();
            prop_assert_eq!(&held, &model);
            for consumer in group.consumers() {
                let own: Vec<u64> = consumer.pending_from(StreamId::MIN).map(|id| id.ms).collect();
                let expected: Vec<u64> =
                    model.iter().filter(|(_, owner)| [**owner] == *consumer.name()).map(|(entry, _)| *entry).collect();
                prop_assert_eq!(own, expected);
            }
            let mut by_time: Vec<(u64, u64)> = model.keys().map(|entry| (entry * 7 % 5, *entry)).collect();
            by_time.sort_unstable();
            prop_assert_eq!(group.oldest_delivery(), by_time.first().map(|one| one.0 as i64));
            let until_3: Vec<u64> = by_time.iter().filter(|one| one.0 <= 3).map(|one| one.1).collect();
            prop_assert_eq!(group.delivered_until(3).map(|id| id.ms).collect::<Vec<_>>(), until_3);
            prop_assert_eq!(groups.pending_len(), model.len());
            prop_assert!(groups.memory_bytes() >= empty + model.len() * 56);
        }
        groups.remove(b"g");
        prop_assert_eq!((groups.memory_bytes(), groups.pending_len()), (0, 0));
    }
}

#[derive(Clone, Debug)]
enum ProducerStep {
    Record(u8, u8),
    Expire(i64, usize),
    Limit(u64, u64),
}

fn producer_step() -> impl Strategy<Value = ProducerStep> {
    prop_oneof![
        20 => (0..4u8, 0..12u8).prop_map(|(name, id)| ProducerStep::Record(name, id)),
        4 => (0..4i64, 0..9usize).prop_map(|(ms, count)| ProducerStep::Expire(ms, count)),
        1 => (1..3u64, 1..6u64).prop_map(|(duration_s, ids_max)| ProducerStep::Limit(duration_s, ids_max)),
    ]
}

proptest! {
    /// The time advances by one second with each step.
    #[test]
    fn producers_agree_with_a_list_of_ids(steps in vec(producer_step(), 0..200)) {
        let (mut producers, mut limits) = (Producers::default(), ProducerLimits::default());
        let mut model: BTreeMap<u8, Vec<(u8, StreamId)>> = BTreeMap::new();
        let mut added = 0;
        for (second, step) in (10..).zip(steps) {
            let now_ms = second as i64 * 1000;
            match step {
                ProducerStep::Record(name, id) => {
                    let entry = StreamId { ms: second * 1000, seq: 0 };
                    let known = model.entry(name).or_default();
                    let there = known.iter().find(|one| one.0 == id).map(|one| one.1);
                    prop_assert_eq!(producers.record(&[name], &[id], entry), there.is_none_or(|one| one == entry));
                    if there.is_none() {
                        known.push((id, entry));
                        known.drain(..known.len().saturating_sub(limits.ids_max() as usize));
                        added += 1;
                    }
                    prop_assert_eq!(producers.find(&[name], &[id], 0), there.or(Some(entry)));
                    let last_ms = there.unwrap_or(entry).ms as i64 + limits.duration_s() as i64 * 1000;
                    prop_assert!(producers.find(&[name], &[id], last_ms).is_some());
                    prop_assert!(producers.find(&[name], &[id], last_ms + 1).is_none());
                }
                ProducerStep::Expire(ahead_ms, count) => {
                    let now_ms = now_ms + ahead_ms;
                    let before = producers.ids_len();
                    producers.expire(now_ms, count);
                    prop_assert!(before - producers.ids_len() <= count, "no more work than asked for");
                    producers.expire(now_ms, usize::MAX);
                    let is_due = |entry: StreamId| (entry.ms as i64) + (limits.duration_s() as i64 * 1000) < now_ms;
                    for known in model.values_mut() {
                        let due = known.iter().take_while(|one| is_due(one.1)).count();
                        known.drain(..due);
                    }
                    prop_assert!(producers.soonest_expiry().is_none_or(|at_ms| at_ms >= now_ms));
                }
                ProducerStep::Limit(duration_s, ids_max) => {
                    let wanted = ProducerLimits::new(duration_s, ids_max).expect("it is in range");
                    if wanted != limits {
                        model.clear();
                    }
                    producers.set_limits(wanted);
                    limits = wanted;
                }
            }
            model.retain(|_, known| !known.is_empty());
            let held: BTreeMap<u8, Vec<(u8, StreamId)>> = producers
                .iter()
                .map(|(name, known)| (name[0], known.iter().map(|(id, entry)| (id[0], entry)).collect()))
                .collect();
            prop_assert_eq!(&held, &model);
            prop_assert_eq!(producers.ids_len(), model.values().map(Vec::len).sum::<usize>());
            prop_assert_eq!(producers.figures().counts.added, added);
            prop_assert!(producers.memory_bytes() >= producers.ids_len() * 48);
        }
        producers.expire(i64::MAX, usize::MAX);
        prop_assert_eq!((producers.memory_bytes(), producers.ids_len(), producers.len()), (0, 0, 0));
    }
}

#[test]
fn producers_have_limits_in_range() {
    assert_eq!(ProducerLimits::new(100, 100), Some(ProducerLimits::default()));
    for (duration_s, ids_max) in [(0, 1), (1, 0), (86_401, 1), (1, 10_001), (u64::MAX, u64::MAX)] {
        assert_eq!(ProducerLimits::new(duration_s, ids_max), None);
    }
}

#[test]
fn a_stream_is_freed_in_slices() {
    let mut stream = Stream::default();
    for ms in 1..=1000u64 {
        let entry = StreamId { ms, seq: 0 };
        assert!(stream.producers_mut().record(&(ms % 20).to_le_bytes(), &ms.to_le_bytes(), entry));
    }
    for ms in 1..=1000 {
        stream.log_mut().append(StreamId { ms, seq: 0 }, [&b"a"[..], b"b"].into_iter(), LIMITS);
    }
    stream.groups_mut().create(b"g", Group::default());
    let mut group = stream.edit_group(b"g").expect("it was made");
    let (consumer, _) = group.consumer_or_new(b"c", 0);
    for ms in 1..=1000 {
        group.assign(StreamId { ms, seq: 0 }, Pending { consumer, delivered_ms: 0, deliveries: 1 });
    }
    drop(group);
    assert_eq!(stream.len(), 3000);
    let slices = (1..).find(|_| stream.dismantle(100)).expect("it ends");
    assert!((35..=50).contains(&slices), "{slices}");
}

/// The node after `XADD s 1-1 a 1 b 2`, `XADD s 1-2 a x b -5`, `XADD s 3-0 c zz` and `XDEL s 1-2`, from DUMP
/// of redis-server 7.0.15.
#[test]
fn is_byte_for_byte_what_redis_writes() {
    let mut log = Log::default();
    let limits = NodeLimits { bytes_max: 4096, entries_max: 100 };
    let entries: [(u64, u64, &[&[u8]]); 3] =
        [(1, 1, &[b"a", b"1", b"b", b"2"]), (1, 2, &[b"a", b"x", b"b", b"-5"]), (3, 0, &[b"c", b"zz"])];
    for (ms, seq, words) in entries {
        log.append(StreamId { ms, seq }, words.iter().copied(), limits);
    }
    log.delete(StreamId { ms: 1, seq: 2 });
    let node = log.nodes().next().expect("there is a node");
    assert_eq!(node.bytes(), REDIS_NODE);
}

const REDIS_NODE: &[u8] = &[
    0x41, 0x00, 0x00, 0x00, 0x19, 0x00, 0x02, 0x01, 0x01, 0x01, 0x02, 0x01, 0x81, 0x61, 0x02, 0x81, 0x62,
    0x02, 0x00, 0x01, 0x02, 0x01, 0x00, 0x01, 0x00, 0x01, 0x01, 0x01, 0x02, 0x01, 0x05, 0x01, 0x03, 0x01,
    0x00, 0x01, 0x01, 0x01, 0x81, 0x78, 0x02, 0xDF, 0xFB, 0x02, 0x05, 0x01, 0x00, 0x01, 0x02, 0x01, 0xDF,
    0xFF, 0x02, 0x01, 0x01, 0x81, 0x63, 0x02, 0x82, 0x7A, 0x7A, 0x03, 0x06, 0x01, 0xFF,
];
