//! All known nodes, with the indexes that keep the work for a message independent of their number.
//!
//! | to change | use |
//! |---|---|
//! | slots | [`Members::set_slots`] |
//! | anything else that nodes.conf or CLUSTER SLOTS shows | [`Members::edit`] |
//! | what the [`Census`] counts, with each message | [`Members::update`] |
//! | the rest | [`Members::get_mut`] |

use std::cell::{Cell, OnceCell};
use std::ops::Index;

use foldhash::fast::FixedState;
use indexmap::IndexMap;
use seawall_base::hash_slot::SLOT_COUNT;

use super::census::{Census, Entry};
use super::id::NodeId;
use super::member::{Member, Number};
use super::slots::SlotSet;

const NO_OWNER: Number = Number::MAX;

/// All known nodes. This node has the number 0.
#[derive(Debug)]
pub(super) struct Members {
    /// A member's number is its place here. The last member takes the number of one that is removed.
    all: IndexMap<NodeId, Member, FixedState>,
    by_id: Vec<Number>,
    /// By slot.
    owners: Vec<Number>,
    /// The lines of nodes.conf, by number.
    lines: Vec<OnceCell<Box<str>>>,
    census: Census,
    version: u64,
    visits: Cell<u64>,
}

/// Lookups.
impl Members {
    pub fn new(myself: Member, hasher: FixedState) -> Members {
        let mut members = Members {
            all: IndexMap::with_hasher(hasher),
            by_id: Vec::new(),
            owners: vec![NO_OWNER; SLOT_COUNT.into()],
            lines: Vec::new(),
            census: Census::default(),
            version: 0,
            visits: Cell::new(0),
        };
        members.insert(myself);
        members
    }

    pub fn len(&self) -> usize {
        self.all.len()
    }

    pub fn census(&self) -> &Census {
        &self.census
    }

    /// It rises with each change of what nodes.conf or CLUSTER SLOTS shows.
    pub fn version(&self) -> u64 {
        self.version
    }

    pub fn myself(&self) -> &Member {
        self.numbered(0)
    }

    pub fn get(&self, id: NodeId) -> Option<&Member> {
        self.all.get(&id)
    }

    pub fn contains(&self, id: NodeId) -> bool {
        self.all.contains_key(&id)
    }

    pub fn number_of(&self, id: NodeId) -> Option<Number> {
        self.all.get_index_of(&id).map(|number| number as Number)
    }

    pub fn numbered(&self, number: Number) -> &Member {
        &self.all[usize::from(number)]
    }

    pub fn owner(&self, slot: u16) -> Option<&Member> {
        self.all.get_index(usize::from(*self.owners.get(usize::from(slot))?)).map(|(_, owner)| owner)
    }

    /// The owners of any of these slots, by ID.
    pub fn owners_of(&self, slots: &SlotSet) -> Vec<&Member> {
        if let Some(sole) = slots.iter().next().and_then(|first| self.owner(first))
            && sole.slots == *slots
        {
            return vec![sole];
        }
        let mut numbers: Vec<Number> = slots.iter().map(|slot| self.owners[usize::from(slot)]).collect();
        numbers.retain(|number| *number != NO_OWNER);
        numbers.dedup();
        numbers.sort_unstable_by_key(|number| self.numbered(*number).id);
        numbers.dedup();
        numbers.into_iter().map(|number| self.visit(number)).collect()
    }

    /// By ID.
    pub fn replicas_of(&self, primary: NodeId) -> impl Iterator<Item = &Member> {
        self.census.replicas_of(primary).map(|number| self.visit(number))
    }
}

/// Passes.
impl Members {
    /// How many members all passes have visited.
    pub fn visits(&self) -> u64 {
        self.visits.get()
    }

    /// A step of a pass.
    pub fn visit(&self, number: Number) -> &Member {
        self.visits.set(self.visits.get() + 1);
        self.numbered(number)
    }

    /// By ID.
    pub fn iter(&self) -> impl Iterator<Item = &Member> {
        self.by_id.iter().map(|number| self.visit(*number))
    }

    /// By number, from this one on. The first member follows the last.
    pub fn round_from(&self, first: usize) -> impl Iterator<Item = &Member> {
        (first..self.len()).chain(0..first).map(|number| self.visit(number as Number))
    }

    /// By falling ID, from the one before this ID. The highest ID comes before the lowest.
    pub fn before(&self, id: NodeId) -> impl Iterator<Item = &Member> {
        let (lower, rest) = self.by_id.split_at(self.rank_of(id));
        rest.iter().chain(lower).rev().map(|number| self.visit(*number))
    }

    /// By ID, each with its line of nodes.conf if that is known.
    pub fn lines(&self) -> impl Iterator<Item = (&Member, &OnceCell<Box<str>>)> {
        self.by_id.iter().map(|number| (self.visit(*number), &self.lines[usize::from(*number)]))
    }

    fn rank_of(&self, id: NodeId) -> usize {
        self.by_id.partition_point(|number| self.numbered(*number).id < id)
    }
}

/// Changes.
impl Members {
    /// Its ID must be new, and its slots must have no owner.
    pub fn insert(&mut self, member: Member) {
        let (id, number) = (member.id, self.len() as Number);
        self.by_id.insert(self.rank_of(id), number);
        self.lines.push(OnceCell::new());
        self.census.replace(number, None, Some(Entry::of(&member)));
        set_owner(&mut self.owners, &member.slots, (NO_OWNER, number));
        let earlier = self.all.insert(id, member);
        debug_assert!(earlier.is_none(), "an ID has one member");
        self.outdate(id);
    }

    pub fn remove(&mut self, id: NodeId) -> Option<Member> {
        let number = self.number_of(id)?;
        debug_assert!(number != 0, "a node never forgets itself");
        self.outdate(id);
        self.by_id.remove(self.rank_of(id));
        self.lines.swap_remove(number.into());
        let member = self.all.swap_remove(&id)?;
        self.census.replace(number, Some(Entry::of(&member)), None);
        set_owner(&mut self.owners, &member.slots, (number, NO_OWNER));
        self.all.values_mut().for_each(|other| _ = other.reports.remove(&number));
        self.renumber(self.len() as Number, number);
        Some(member)
    }

    fn renumber(&mut self, from: Number, to: Number) {
        let Some((_, moved)) = self.all.get_index(to.into()) else { return };
        self.census.replace(from, Some(Entry::of(moved)), None);
        self.census.replace(to, None, Some(Entry::of(moved)));
        set_owner(&mut self.owners, &moved.slots, (from, to));
        self.by_id.iter_mut().filter(|number| **number == from).for_each(|number| *number = to);
        for Member { reports, .. } in self.all.values_mut() {
            reports.remove(&from).into_iter().for_each(|at| _ = reports.insert(to, at));
        }
    }

    /// Forgets all nodes, and makes this one another.
    pub fn restart_as(&mut self, myself: Member) {
        *self = Members { version: self.version + 1, ..Members::new(myself, self.all.hasher().clone()) };
    }

    pub fn get_mut(&mut self, id: NodeId) -> Option<&mut Member> {
        self.all.get_mut(&id)
    }

    pub fn update<T>(&mut self, id: NodeId, change: impl FnOnce(&mut Member) -> T) -> Option<T> {
        let (number, _, member) = self.all.get_full_mut(&id)?;
        let shown = |member: &Member| (member.never_fails_over, member.offset == 0);
        let (counted, was_shown) = (Entry::of(member), shown(member));
        let result = change(member);
        if Entry::of(member) != counted {
            self.census.replace(number as Number, Some(counted), Some(Entry::of(member)));
        }
        if shown(member) != was_shown {
            self.outdate(id);
        }
        Some(result)
    }

    pub fn edit<T>(&mut self, id: NodeId, change: impl FnOnce(&mut Member) -> T) -> Option<T> {
        self.outdate(id);
        self.update(id, change)
    }

    /// The slots that it gains must have no owner.
    pub fn set_slots(&mut self, id: NodeId, slots: SlotSet) {
        let Some((number, _, member)) = self.all.get_full(&id) else { return };
        set_owner(&mut self.owners, &member.slots.without(&slots), (number as Number, NO_OWNER));
        set_owner(&mut self.owners, &slots.without(&member.slots), (NO_OWNER, number as Number));
        self.edit(id, |member| member.slots = slots);
    }

    /// A replica's line shows the epoch of its primary, and the shard ID of that node's primary.
    fn outdate(&mut self, id: NodeId) {
        self.version += 1;
        let replicas = self.census.replicas_of(id);
        let chained =
            replicas.clone().flat_map(|number| self.census.replicas_of(self.all[usize::from(number)].id));
        for number in self.number_of(id).into_iter().chain(replicas).chain(chained) {
            self.lines[usize::from(number)].take();
        }
    }
}

/// Invariants. Their checks count no visits, since only some builds have them.
impl Members {
    pub fn uncounted(&self) -> impl Iterator<Item = &Member> {
        self.all.values()
    }

    pub fn assert_invariants(&self) {
        debug_assert!(self.census == Census::of(self.uncounted()), "the census is up to date");
        debug_assert!(self.has_right_owners(), "the table names the owners");
        debug_assert!(
            self.uncounted().all(|member| member.is_primary() || !member.is_voter()),
            "only primaries own slots"
        );
    }

    /// [`set_owner`] checks the slots between the ends of a range.
    fn has_right_owners(&self) -> bool {
        self.uncounted().zip(0..).all(|(member, number)| {
            let mut ends = member.slots.ranges().flat_map(|range| [*range.start(), *range.end()]);
            ends.all(|slot| self.owners[usize::from(slot)] == number)
        })
    }
}

impl Index<&NodeId> for Members {
    type Output = Member;

    fn index(&self, id: &NodeId) -> &Member {
        &self.all[id]
    }
}

fn set_owner(owners: &mut [Number], slots: &SlotSet, (former, owner): (Number, Number)) {
    for range in slots.ranges() {
        let owners = &mut owners[usize::from(*range.start())..=usize::from(*range.end())];
        debug_assert!(owners.iter().all(|it| *it == former), "no slot has two owners");
        owners.fill(owner);
    }
}
