//! All shards and the network, and what can happen to them.

use std::fmt;

use seawall_base::injected;
use seawall_ha::shard::{Record, Request, Source, Stage, Step};

use super::Bounds;
use super::repair::{self, Repair};
use super::shard::{Call, FIRST_KEYS, Keys, Message, SLOTS, Shard, id_of, keys_in, keys_of, number_of};
use crate::moves::search::{Checked, System, fingerprint};

/// The slots of a job. With one slot that moves, only the first set is used.
const SETS: [&[u16]; 3] = [&[0], &[1], &[0, 1]];

#[derive(Clone, Hash)]
pub struct Cluster {
    pub shards: Vec<Shard>,
    /// All requests that were ever sent. Each may arrive at any time, again and again, or never.
    pub sent: Vec<Message>,
    pub acknowledged: Keys,
    /// What is left of the bounds.
    pub left: Bounds,
    pub repair: Repair,
}

/// What happens at a shard.
#[derive(Clone, Copy, Debug)]
pub enum Event {
    Begin {
        target: usize,
        slots: &'static [u16],
    },
    Write {
        slot: u16,
    },
    Commit,
    /// The new primary has only the committed entries. One that has more is this event after some commits.
    Failover,
    SourceStep,
    SendDrops,
    Receive(Message),
    Reply(Message),
    /// The source gets an error, or no reply.
    Failure(Message),
    /// The target sees the connection of its import end.
    Close,
    TargetStep,
    Learn {
        from: usize,
    },
    Repair(repair::Event),
}

impl System for Cluster {
    type Event = (usize, Event);

    fn events(&self) -> Vec<(usize, Event)> {
        let of = |at| self.own_events(at).chain(self.outer_events(at)).map(move |event| (at, event));
        (0..self.shards.len()).filter(|at| !self.shards[*at].is_lost).flat_map(of).collect()
    }

    fn apply(&mut self, (at, event): (usize, Event)) -> Checked {
        let shard = &mut self.shards[at];
        match event {
            Event::Begin { target, slots } => self.begin(at, target, slots),
            Event::Write { slot } => self.write(at, slot),
            Event::Commit => self.commit(at),
            Event::Failover => self.fail_over(at),
            Event::SourceStep => self.step(at),
            Event::SendDrops => self.send_drops(at),
            Event::Receive(message) => self.receive(at, message),
            Event::Reply(message) => self.end_call(at, message, true),
            Event::Failure(message) => self.end_call(at, message, false),
            Event::Close => shard.primary.target.connection = None,
            Event::TargetStep => {
                shard.primary.target.next(&shard.end().state).iter().for_each(|it| shard.record(it))
            }
            Event::Learn { from } => self.learn(at, from),
            Event::Repair(event) => self.on_repair_event(at, event)?,
        }
        self.forget_unneeded_revisions();
        self.check()
    }

    fn is_progress(&self, (_, event): (usize, Event)) -> bool {
        match event {
            Event::Repair(event) => event.is_progress(),
            // A request for which no source waits may be lost.
            Event::Receive(message) => self.shards[number_of(message.moved.source)]
                .primary
                .calls
                .iter()
                .any(|call| call.message == message),
            _ => !matches!(event, Event::Begin { .. } | Event::Write { .. } | Event::Failover),
        }
    }

    fn is_finished(&self) -> bool {
        let is_idle = |shard: &Shard| {
            let state = shard.committed.state;
            let has_told_all = state.aborted.iter().all(|it| self.shards[number_of(it.target)].is_lost);
            shard.tail.is_empty() && state.job.is_none() && has_told_all && !state.needs_repair
        };
        self.living().all(is_idle)
            && SLOTS.iter().all(|slot| self.living().any(|it| it.committed.serves(*slot)))
    }
}

/// Which events are possible.
impl Cluster {
    pub fn new(bounds: Bounds) -> Cluster {
        let shards = (0..bounds.shards).map(Shard::new).collect();
        Cluster {
            shards,
            sent: Vec::new(),
            acknowledged: FIRST_KEYS,
            left: bounds,
            repair: Repair::default(),
        }
    }

    pub fn living(&self) -> impl Iterator<Item = &Shard> {
        self.shards.iter().filter(|shard| !shard.is_lost)
    }

    fn own_events(&self, at: usize) -> impl Iterator<Item = Event> {
        let (Shard { primary, tail, .. }, state) = (&self.shards[at], self.shards[at].end().state);
        let is_calling = primary.calls.iter().any(|call| call.message.request != Some(Request::Drop));
        let events = [
            (!tail.is_empty()).then_some(Event::Commit),
            (self.left.failovers > 0).then_some(Event::Failover),
            (state.job.is_some() && !is_calling).then_some(Event::SourceStep),
            (!state.aborted.is_empty()).then_some(Event::SendDrops),
            primary.target.connection.map(|_| Event::Close),
            primary.target.next(&state).map(|_| Event::TargetStep),
        ];
        let ends = |call: &Call| {
            [
                Some(Event::Failure(call.message)),
                (call.reply_after == Some(0)).then_some(Event::Reply(call.message)),
            ]
        };
        events.into_iter().chain(primary.calls.iter().flat_map(ends)).flatten()
    }

    fn outer_events(&self, at: usize) -> impl Iterator<Item = Event> {
        let (left, others) = (self.left, (0..self.shards.len()).filter(move |other| *other != at));
        let sets = &SETS[..if left.jobs > 0 { (1 << left.slots) - 1 } else { 0 }];
        let jobs = others
            .clone()
            .flat_map(move |target| sets.iter().map(move |slots| Event::Begin { target, slots }));
        let writes = (0..left.slots).filter(move |_| left.writes > 0).map(|slot| Event::Write { slot });
        let hints = others.filter(move |_| left.has_hints).map(|from| Event::Learn { from });
        let messages = self.sent.iter().filter(move |it| it.target() == at).copied().map(Event::Receive);
        jobs.chain(writes).chain(hints).chain(messages).chain(self.repair_events(at).map(Event::Repair))
    }
}

/// The groups.
impl Cluster {
    fn write(&mut self, at: usize, slot: u16) {
        let shard = &mut self.shards[at];
        // A new primary aborts an export before it serves.
        let has_inherited = shard.primary.source == Source::default()
            && shard.end().state.move_at(Stage::Exporting).is_some();
        if shard.end().serves(slot) && !has_inherited && shard.primary.frozen & keys_of(slot) == 0 {
            shard.add_keys(FIRST_KEYS << self.left.writes & keys_of(slot));
            self.left.writes -= 1;
        }
    }

    pub fn commit(&mut self, at: usize) {
        let shard = &mut self.shards[at];
        let before = std::mem::replace(&mut shard.committed, shard.tail.remove(0));
        self.acknowledged |= shard.committed.keys & !before.keys & keys_in(&before.state.owned);
        self.calls_to(at).for_each(|call| call.reply_after = call.reply_after.map(|it| it.saturating_sub(1)));
    }

    fn fail_over(&mut self, at: usize) {
        self.left.failovers -= 1;
        self.depose(at);
    }

    /// The old primary may not know, and go on with its export. It then seals writes that are never committed.
    pub fn depose(&mut self, at: usize) {
        let shard = &mut self.shards[at];
        let end = shard.end();
        let next = shard.primary.source.next(&end.state, &shard.committed.state);
        (shard.primary, shard.tail) = Default::default();
        if let Some(Step::Import(moved) | Step::Copy(moved)) = next {
            self.send(Message::new(Some(Request::Seal), &moved, end.keys & keys_in(&moved.slots)));
        }
        self.calls_to(at).for_each(|call| _ = call.reply_after.take_if(|entries| *entries > 0));
    }

    fn learn(&mut self, at: usize, from: usize) {
        let hints = self.shards[from].committed.state.map.clone();
        self.shards[at].record(&Record::Learn(hints));
    }
}

/// What the node does around [`Source`].
impl Cluster {
    fn begin(&mut self, at: usize, target: usize, slots: &[u16]) {
        let shard = &mut self.shards[at];
        let state = shard.end().state;
        let is_free = shard.primary.calls.iter().all(|call| call.message.request == Some(Request::Drop));
        if is_free
            && let Ok(record) =
                shard.primary.source.begin(&state, id_of(target), slots.iter().copied().collect())
        {
            shard.record(&record);
            shard.primary.snapshot = None;
            self.left.jobs -= 1;
        }
    }

    fn step(&mut self, at: usize) {
        let shard = &mut self.shards[at];
        let end = shard.end();
        let message =
            match (shard.primary.source.next(&end.state, &shard.committed.state), shard.primary.snapshot) {
                (None, _) => return,
                (Some(Step::Record(record)), _) => return shard.record(&record),
                (Some(Step::Import(moved)), _) => Message::new(Some(Request::Import), &moved, 0),
                (Some(Step::Take(moved)), _) => Message::new(Some(Request::Take), &moved, 0),
                (Some(Step::Copy(moved)), None) => {
                    Message::new(None, &moved, end.keys & keys_in(&moved.slots))
                }
                (Some(Step::Copy(moved)), Some(snapshot)) => {
                    shard.primary.frozen = if injected!("no-freeze") { 0 } else { keys_in(&moved.slots) };
                    Message::new(Some(Request::Seal), &moved, end.keys & keys_in(&moved.slots) & !snapshot)
                }
            };
        self.call(at, message);
    }

    fn send_drops(&mut self, at: usize) {
        let (end, committed) = (self.shards[at].end().state, self.shards[at].committed.state);
        Source::drops(&end, &committed)
            .for_each(|moved| self.call(at, Message::new(Some(Request::Drop), moved, 0)));
    }

    fn call(&mut self, at: usize, message: Message) {
        let calls = &mut self.shards[at].primary.calls;
        if calls.iter().all(|call| call.message != message) {
            calls.push(Call { message, reply_after: None });
            calls.sort_by_key(|call| fingerprint(&call.message));
            self.send(message);
        }
    }

    fn end_call(&mut self, at: usize, message: Message, is_ok: bool) {
        let shard = &mut self.shards[at];
        shard.primary.calls.retain(|call| call.message != message);
        match message.step() {
            Some(_) if is_ok && message.request.is_none() => shard.primary.snapshot = Some(message.keys),
            Some(step) => shard.primary.source.on_outcome(&step, is_ok),
            None if is_ok => shard.record(&Record::Dropped((*message.moved).clone())),
            None => {}
        }
    }
}

/// The network.
impl Cluster {
    fn send(&mut self, message: Message) {
        if let Err(place) = self.sent.binary_search_by_key(&fingerprint(&message), fingerprint) {
            self.sent.insert(place, message);
        }
    }

    /// SEAL follows DATA on the connection, without waiting for a commit.
    fn receive(&mut self, at: usize, message: Message) {
        if self.shards[at].on_message(message) {
            let entries = if message.request.is_some_and(Request::awaits_commit) {
                self.shards[at].tail.len()
            } else {
                0
            };
            self.calls_to(at)
                .filter(|call| call.message == message)
                .for_each(|call| _ = call.reply_after.get_or_insert(entries));
        }
    }

    pub fn calls_to(&mut self, target: usize) -> impl Iterator<Item = &mut Call> {
        let calls = self.shards.iter_mut().flat_map(|shard| &mut shard.primary.calls);
        calls.filter(move |call| call.message.target() == target)
    }
}

impl fmt::Display for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let describe =
            |(number, shard): (usize, &Shard)| format!("{number}: {:?} + {:?}", shard.committed, shard.tail);
        f.write_str(&self.shards.iter().enumerate().map(describe).collect::<Vec<_>>().join("; "))
    }
}
