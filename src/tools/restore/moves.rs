//! The records of atomic slot migrations in a source, and the state to which they lead. Pure.

use std::collections::BTreeMap;

use seawall_base::protocol::Request;
use seawall_engine::imports::{Imports, slot_range};
use seawall_ha::cluster::SlotSet;
use seawall_ha::shard::{Record, ShardState};

/// What a node with the bus has of a slot. Of two nodes with keys, the greater has the later ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Holding {
    /// A target has a part of the keys.
    Importing,
    /// A source takes no more writes.
    Given,
    /// A target has all keys, and may own them.
    Ready,
    /// No move is under way.
    Settled,
}

/// Jobs with the bus have names.
#[derive(Clone)]
pub enum Event {
    Shard(Record),
    Reached(String, Holding, SlotSet),
    Ended(String),
}

impl Event {
    pub fn of_aux(name: &[u8], value: &[u8]) -> Option<Event> {
        match (str::from_utf8(name).ok()?, str::from_utf8(value).ok()?) {
            (ShardState::AUX, text) => Some(Event::Shard(Record::State(Box::new(text.parse().ok()?)))),
            (Imports::AUX, text) => Event::of_job(text),
            ("cluster-asm-task", text) => Event::of_task(text),
            _ => None,
        }
    }

    /// A record that is malformed fails later, when it is applied.
    pub fn of_command(command: Request<'_>) -> Option<Event> {
        let is = |at, word: &str| command.get(at).is_some_and(|it| it.eq_ignore_ascii_case(word.as_bytes()));
        if is(0, "shard") && is(1, "record") {
            return str::from_utf8(command.get(2)?).ok()?.parse().ok().map(Event::Shard);
        }
        let words =
            || Vec::from_iter(command.iter_from(2).map(|it| String::from_utf8_lossy(it).to_lowercase()));
        Event::of_syncslots(&(is(0, "cluster") && is(1, "syncslots")).then(words)?)
    }

    fn of_syncslots(words: &[String]) -> Option<Event> {
        let after = |name: &str| words.iter().position(|it| it == name).map(|at| &words[at + 1..]);
        let value = |name: &str| after(name)?.first().cloned();
        match words.first()?.as_str() {
            "establish" => {
                let bounds = after("slotsrange")?.as_chunks::<2>().0.iter().map(|it| (&*it[0], &*it[1]));
                Some(Event::Reached(value("name")?, Holding::Importing, slots_of(bounds)))
            }
            "finish" => value("name").map(Event::Ended),
            "handoff" => Event::of_job(words.get(1)?),
            "handoff-end" => words.get(1).cloned().map(Event::Ended),
            _ => Event::of_task(&value("asm-task")?),
        }
    }

    /// `NAME:RANGES`, or for a handoff `STAGE,NAME,...:RANGES`.
    fn of_job(text: &str) -> Option<Event> {
        let (head, ranges) = text.rsplit_once(':')?;
        Some(match Vec::from_iter(head.split(','))[..] {
            ["given", name, ..] => Event::reached(name, Holding::Given, ranges),
            ["ready", name, ..] => Event::reached(name, Holding::Ready, ranges),
            _ => Event::reached(head, Holding::Importing, ranges),
        })
    }

    /// Redis's `ID:SOURCE:TARGET:OPERATION:STATE:RANGES`.
    fn of_task(text: &str) -> Option<Event> {
        match Vec::from_iter(text.split(':'))[..] {
            [name, _, _, "import", "completed" | "failed" | "canceled", ..] => {
                Some(Event::Ended(name.into()))
            }
            [name, _, _, "import", _, ranges, ..] => Some(Event::reached(name, Holding::Importing, ranges)),
            _ => None,
        }
    }

    fn reached(name: &str, holding: Holding, ranges: &str) -> Event {
        Event::Reached(name.into(), holding, slots_of(ranges.split(' ').filter_map(|it| it.split_once('-'))))
    }
}

fn slots_of<'a>(bounds: impl Iterator<Item = (&'a str, &'a str)>) -> SlotSet {
    let ranges = bounds.map_while(|(first, last)| slot_range(first.as_bytes(), last.as_bytes()));
    ranges.fold(SlotSet::default(), |all, range| all.or(&range))
}

/// The part of a source in moves, at the moment that is restored.
#[derive(Default)]
pub struct Moves {
    /// In a strong cluster.
    pub shard: Option<ShardState>,
    /// The jobs that are under way, by name.
    pub jobs: BTreeMap<String, (Holding, SlotSet)>,
    /// The jobs that it has ended after giving their slots.
    pub given: Vec<String>,
    /// The imports that get all their keys only after that moment.
    pub later: BTreeMap<String, SlotSet>,
}

impl Moves {
    pub fn apply(&mut self, event: &Event) {
        match event {
            Event::Shard(Record::State(state)) => self.shard = Some((**state).clone()),
            Event::Shard(record) => self.shard.iter_mut().for_each(|state| state.apply(record)),
            Event::Reached(name, holding, slots) => {
                let earlier = self.jobs.get(name).map_or(*holding, |it| it.0);
                self.jobs.retain(|_, (_, other)| !other.overlaps(slots));
                self.jobs.insert(name.clone(), (earlier.max(*holding), slots.clone()));
            }
            Event::Ended(name) => {
                self.given
                    .extend(self.jobs.remove(name).filter(|it| it.0 == Holding::Given).map(|_| name.clone()));
            }
        }
    }

    pub fn note_later(&mut self, event: &Event) {
        if let Event::Reached(name, Holding::Ready, slots) = event
            && self.jobs.get(name).is_none_or(|it| it.0 != Holding::Ready)
        {
            self.later.insert(name.clone(), slots.clone());
        }
    }

    pub fn holding(&self, slot: u16) -> Holding {
        self.jobs.values().find(|(_, slots)| slots.contains(slot)).map_or(Holding::Settled, |it| it.0)
    }
}
