//! The state machines of a shard, driven by their inputs. Their assertions run after each one.

use std::time::Duration;

use seawall_base::time::Monotonic;

use super::*;
use crate::cluster::{NodeId, SlotSet};

const TIMEOUT: Duration = Duration::from_secs(1);

fn id(number: u8) -> NodeId {
    NodeId::parse(&[b'0' + number; 40]).unwrap()
}

/// Shard 1 owns all slots, and has begun to move slot 7 to shard 2.
struct Pair {
    source: Source,
    from: ShardState,
    target: Target,
    to: ShardState,
    moved: Move,
}

impl Pair {
    fn new() -> Pair {
        let mut from = ShardState::first(id(0), id(1), String::new());
        let to = ShardState::joining(id(0), id(2), String::new(), from.map.clone());
        let mut source = Source::default();
        from.apply(&source.begin(&from, id(2), SlotSet::from_iter([7])).unwrap());
        let moved = from.move_at(Stage::Exporting).unwrap().clone();
        Pair { source, from, target: Target::default(), to, moved }
    }

    /// Sends a request to the target. Returns whether the reply is OK.
    fn ask(&mut self, connection: u64, request: Request) -> bool {
        let answer = self.target.on_request(&self.to, connection, request, &self.moved);
        if let Ok(Some(record)) = &answer {
            self.to.apply(record);
        }
        answer.is_ok()
    }

    /// Does the source's next step. Each record is committed at once.
    fn step(&mut self, is_connected: bool) -> Step {
        let step = self.source.next(&self.from, &self.from).unwrap();
        let is_ok = match &step {
            Step::Record(record) => {
                self.from.apply(record);
                true
            }
            Step::Import(_) => is_connected && self.ask(1, Request::Import),
            Step::Copy(_) => is_connected && self.ask(1, Request::Seal),
            Step::Take(_) => is_connected && self.ask(1, Request::Take),
        };
        self.source.on_outcome(&step, is_ok);
        step
    }
}

#[test]
fn a_source_that_has_given_its_slots_repeats_take_until_the_target_answers() {
    let mut pair = Pair::new();
    let moved = pair.moved.clone();
    assert_eq!(pair.step(true), Step::Import(moved.clone()));
    assert_eq!(pair.step(true), Step::Copy(moved.clone()));
    assert_eq!(pair.step(true), Step::Record(Record::Give));
    assert_eq!(pair.step(false), Step::Take(moved.clone()));
    assert_eq!(pair.step(true), Step::Take(moved));
    assert_eq!(pair.step(true), Step::Record(Record::Done));
    assert!(pair.to.owned.contains(7) && !pair.from.stored().contains(7));
}

#[test]
fn an_import_that_arrives_after_its_drop_is_refused() {
    let mut pair = Pair::new();
    assert!(pair.ask(2, Request::Drop));
    assert!(!pair.ask(1, Request::Import));
}

#[test]
fn a_refused_import_leaves_the_running_one_its_connection() {
    let mut pair = Pair::new();
    assert!(pair.ask(1, Request::Import));
    assert!(!pair.ask(2, Request::Import));
    assert!(pair.ask(1, Request::Seal));
}

#[test]
fn an_older_map_does_not_bring_back_a_removed_shard() {
    let mut older = ClusterMap::default();
    older.shards.insert(id(2), Vec::new());
    let mut later = older.clone();
    later.remove(id(2));
    assert!(!later.clone().merge(&older));
    assert!(older.merge(&later));
    assert_eq!(older, later);
}

#[test]
fn the_status_of_a_silent_shard_expires_as_a_change() {
    let Pair { from, mut to, .. } = Pair::new();
    to.map.shards.insert(to.id, Vec::new());
    let status = Status {
        epoch: Default::default(),
        down: Vec::new(),
        needs_repair: false,
        revision: 0,
        late: LateHandoffs::default(),
    };
    let report = Report { status: Some(status), ..Hints::new(&to).report(true, false) };
    let mut hints = Hints::new(&from);
    assert!(hints.on_report(&report, Monotonic(0)));
    let changes = hints.changes();
    hints.expire(TIMEOUT, Monotonic(0) + 2 * TIMEOUT);
    assert!(hints.status(to.id).is_none() && hints.changes() > changes);
}

#[test]
fn a_primary_does_not_serve_while_another_shard_objects() {
    let (mut answers, primary) = (Answers::default(), "10.0.0.1:6379".parse().unwrap());
    answers.tick(TIMEOUT, Monotonic(0));
    answers.on_objection(id(2), TIMEOUT, Monotonic(0));
    answers.tick(TIMEOUT, Monotonic(0) + TIMEOUT);
    assert_eq!(answers.recognition(&primary, 0), Recognition::Awaited);
    answers.retain_objections(|_| false);
    answers.tick(TIMEOUT, Monotonic(0) + TIMEOUT);
    answers.tick(TIMEOUT, Monotonic(0) + 2 * TIMEOUT);
    assert_eq!(answers.recognition(&primary, 0), Recognition::Granted);
}
