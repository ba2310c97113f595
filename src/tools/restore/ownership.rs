//! Which slots a node with the bus owned at the restored moment. Its nodes.conf is of today, so the first later
//! command about each slot decides. Pure.

use seawall_base::hash_slot::hash_slot;
use seawall_base::protocol::Request;
use seawall_ha::cluster::SlotSet;

use super::moves::{Event, Holding, Moves};
use super::survey::is_named;

#[derive(Default)]
pub struct Ownership {
    /// It has handed these slots off later, or has deleted a key of them, as MIGRATE does.
    pub owned: SlotSet,
    /// It was handing these off at the moment, so their target is needed too.
    pub leaving: SlotSet,
    /// Keys of these slots have come from another node later.
    pub foreign: SlotSet,
    /// The slots of each move to it. Redis and Valkey log no handoff, so a whole import of theirs is one entry.
    arrivals: Vec<Vec<u16>>,
}

impl Ownership {
    pub fn at(moves: &Moves) -> Ownership {
        let mut new = Ownership::default();
        for (holding, slots) in moves.jobs.values() {
            let set = match holding {
                Holding::Importing => &mut new.foreign,
                Holding::Given => &mut new.leaving,
                _ => &mut new.owned,
            };
            *set = set.or(slots);
        }
        new
    }

    pub fn on_later(&mut self, command: Request<'_>) {
        let slot = || command.get(1).map(hash_slot);
        match Event::of_command(command) {
            Some(Event::Reached(_, Holding::Given, slots)) => self.on_departure(slots.iter()),
            Some(Event::Reached(_, Holding::Importing, slots)) => self.on_arrival(slots.iter()),
            Some(Event::Reached(.., slots)) => slots.iter().for_each(|it| self.on_arrival([it])),
            _ if is_named(command, b"restore-asking") => {
                self.on_arrival(slot().filter(|it| !self.foreign.contains(*it)))
            }
            _ if is_named(command, b"del") || is_named(command, b"unlink") => self.on_departure(slot()),
            _ => {}
        }
    }

    fn on_departure(&mut self, slots: impl IntoIterator<Item = u16>) {
        let own = slots.into_iter().filter(|it| !self.foreign.contains(*it) && !self.leaving.contains(*it));
        own.for_each(|it| _ = self.owned.insert(it));
    }

    fn on_arrival(&mut self, slots: impl IntoIterator<Item = u16>) {
        let slots = Vec::from_iter(slots.into_iter().filter(|it| !self.owned.contains(*it)));
        slots.iter().for_each(|it| _ = self.foreign.insert(*it));
        self.arrivals.extend((!slots.is_empty()).then_some(slots));
    }

    /// The slots that have come from a node which is not among the sources. Those had `known` at the moment.
    pub fn lacking(&self, known: &SlotSet) -> impl Iterator<Item = u16> {
        self.arrivals.iter().filter(|slots| !slots.iter().any(|it| known.contains(*it))).flatten().copied()
    }
}
