//! Lists and streams whose blocks are spilled, compacted and read, beside the same values without a file.

use std::cell::{Cell, RefCell};
use std::io;
use std::rc::Rc;
use std::time::Duration;

use proptest::collection::vec;
use proptest::prelude::*;
use seawall_base::disk::{Operation, Outcome};
use seawall_base::time::Monotonic;

use super::snapshot_tests::{Step, World, step};
use super::tiering::{Keyspaces, Memory, Tiering};
use crate::flex::{BlockingDisk, Extent, Sizes, Store, test_limits};
use crate::types::list::{End, Limits};
use crate::types::stream::{Keep, Log, NodeLimits, StreamId};
use crate::types::{List, Payload, Stream};

/// All blocks are above the threshold, and one command may add 16 KB of them.
const MEMORY: Memory = Memory { used: 1 << 20, threshold: 0, limit: 1 << 20, ceiling: 1 << 20 };
/// The keys at which [`World`] has these types.
const LIST: u8 = 3;
const STREAM: u8 = 4;

#[derive(Default)]
struct Disk {
    bytes: RefCell<Vec<u8>>,
    losses: Cell<usize>,
}

impl Disk {
    fn perform(&self, operation: Operation) -> Outcome {
        let file = &mut *self.bytes.borrow_mut();
        match operation {
            Operation::Read { offset, length, .. } => return Ok(file[offset as usize..][..length].to_vec()),
            Operation::Write { offset, bytes } => {
                file[offset as usize..][..bytes.len()].copy_from_slice(&bytes)
            }
            Operation::Allocate { offset, length } => {
                file.resize(file.len().max(offset as usize + length), 0)
            }
            Operation::Release { offset, length } => file[offset as usize..][..length].fill(0),
        }
        Ok(Vec::new())
    }
}

impl BlockingDisk for Rc<Disk> {
    fn read(&self, extent: Extent) -> Outcome {
        self.perform(Operation::Read { offset: extent.offset(), length: extent.bytes(), is_urgent: true })
    }

    fn exchange(&self, operations: Vec<(u64, Operation)>, _: Duration) -> Vec<(u64, Outcome)> {
        operations.into_iter().map(|(id, operation)| (id, self.perform(operation))).collect()
    }

    fn is_inspected(&self) -> bool {
        false
    }

    fn give_up(&self, _: Extent, _: &io::Error) {
        self.losses.update(|count| count + 1);
    }
}

struct Server {
    world: World,
    tiering: Tiering,
    store: Rc<Store>,
    disk: Rc<Disk>,
}

impl Server {
    fn new() -> Server {
        let (mut world, disk) = (World::new(), Rc::<Disk>::default());
        let sizes = Sizes { segment_bytes: 4096, value_bytes_min: 16 };
        let store = Rc::new(Store::new(sizes, test_limits(), Box::new(disk.clone())));
        store.set_limit(1 << 30);
        world.keyspace.attach(&store);
        Server { world, tiering: Tiering::new(store.clone()), store, disk }
    }

    /// Whole values stay hot, since `World` does not fetch.
    fn work(&mut self, rounds: usize) {
        self.work_with(rounds, &|_| true);
    }

    /// Each round ends the operations of the one before.
    fn work_with(&mut self, rounds: usize, stays_hot: &dyn Fn(&[u8]) -> bool) {
        let keyspaces = &mut Keyspaces { live: &mut self.world.keyspace, incoming: None };
        for _ in 0..rounds {
            let ended = self.disk.exchange(self.store.take_operations(), Duration::ZERO);
            ended.into_iter().for_each(|(id, outcome)| self.store.on_outcome(id, outcome));
            self.tiering.hurry();
            self.tiering.finish(keyspaces, Monotonic(1));
            self.tiering.begin(keyspaces, MEMORY, stays_hot, Monotonic(1));
        }
    }

    /// Has a list and a stream of 4,000 elements each, whose blocks are cold and share their segments.
    fn with_queues() -> Server {
        let mut server = Server::new();
        for ms in 1..=4000 {
            let (text, limits) = ([b'a' + ms as u8 % 4; 50], NodeLimits { bytes_max: 0, entries_max: 4 });
            server.list(|it, limits| it.push(End::Back, [&text[..]].into_iter(), limits));
            server.log(|it| it.append(StreamId { ms, seq: 0 }, [&b"job"[..], &text].into_iter(), limits));
        }
        server.work(2000);
        assert_eq!(server.store.hot_block_bytes(), 0);
        server
    }

    fn list(&mut self, change: impl FnOnce(&mut List, Limits)) {
        self.world.change_as(0, LIST, |list| change(list, Limits::new(4, 0)));
    }

    fn log(&mut self, change: impl FnOnce(&mut Log)) {
        self.world.change_as(0, STREAM, |stream: &mut Stream| change(&mut stream.log_mut()));
    }
}

fn step_on_queues() -> impl Strategy<Value = Step> {
    let fill = (0..2_usize, LIST..=STREAM, 0..300_usize, any::<u64>());
    prop_oneof![3 => step(), 1 => fill.prop_map(|(db, key, count, seed)| Step::Fill(db, key, count, seed))]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn blocks_change_no_value_and_no_snapshot_and_are_all_freed(steps in vec((step_on_queues(), 0..12_usize), 0..150)) {
        let (mut server, mut plain) = (Server::new(), World::new());
        for (step, rounds) in steps {
            plain.apply(step.clone());
            server.world.apply(step);
            server.work(rounds);
            prop_assert_eq!(server.world.keyspace.fingerprints(), plain.keyspace.fingerprints());
        }
        prop_assert_eq!(server.world.all(), plain.all());
        prop_assert_eq!(server.tiering.check(&[&server.world.keyspace]), Ok(()));
        drop(server.world);
        prop_assert_eq!(server.store.counts(), Default::default());
        prop_assert_eq!((server.store.live_bytes(), server.store.block_memory_bytes(), server.disk.losses.get()), (0, 0, 0));
    }
}

#[test]
fn a_short_list_is_spilled_although_its_name_is_pinned_in_another_database() {
    let mut server = Server::new();
    let push = |list: &mut List| list.push(End::Back, [&[b'a'; 500][..]].into_iter(), Limits::new(4, 0));
    (0..2).for_each(|db| server.world.change_as(db, LIST, push));
    let key = server.world.keyspace.hasher().key(&[LIST]);
    server.tiering.pin(1, &server.world.keyspace.databases[0], &key);
    server.work_with(100, &|_| false);
    let is_cold = |db: usize| server.world.keyspace.databases[db].get(&key).unwrap().is_cold();
    assert_eq!([0, 1].map(is_cold), [false, true]);
}

#[test]
fn trimming_reads_nothing_and_compaction_moves_the_other_blocks() {
    let mut server = Server::with_queues();
    server.log(|log| assert_eq!(log.trim(Keep::From(StreamId { ms: 3901, seq: 0 }), true, 0), 3900));
    assert_eq!(server.store.counters.borrow().reads, 0);
    let (values, file_bytes) = (server.world.all(), server.store.file_bytes());
    server.work(4000);
    assert!(server.store.file_bytes() < file_bytes * 4 / 5);
    assert!(server.world.all() == values);
    assert_eq!(server.tiering.check(&[&server.world.keyspace]), Ok(()));
}

#[test]
fn consumers_find_their_blocks_read_ahead() {
    let mut server = Server::with_queues();
    for ms in 0..4000 {
        server.list(|list, limits| list.pop(End::Front, 1, limits, |_| ()));
        server.log(|log| assert_eq!(log.visit(StreamId { ms, seq: 1 }..=StreamId::MAX, 1, |_| ()), 1));
        server.work(1);
    }
    let counters = *server.store.counters.borrow();
    assert!((1990..=2000).contains(&counters.reads) && counters.blocking_reads <= 2, "{counters:?}");
}

#[test]
fn a_command_that_changes_each_block_spills_them_itself() {
    let mut server = Server::with_queues();
    server.list(|list, limits| assert_eq!(list.remove_equal(&[b'a'; 50], 0, limits), 1000));
    assert!(server.store.hot_block_bytes() < 20 << 10);
    assert_eq!(server.tiering.check(&[&server.world.keyspace]), Ok(()));
}

#[test]
fn a_lost_block_is_reported_and_its_command_still_ends() {
    let mut server = Server::with_queues();
    server.disk.bytes.borrow_mut().fill(7);
    server.list(|list, limits| assert!(list.set(2001, b"new", limits)));
    server.list(|list, _| list.view().take(End::Front, 1001, 1, |_| ()));
    server.log(|log| assert_eq!(log.trim(Keep::Newest(2001), false, 0), 1999));
    assert_eq!(server.disk.losses.get(), 3);
}
