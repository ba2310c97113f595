//! All that is known of the nodes: what the playground has done to them, and what they said last.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use chrono::{DateTime, Utc};

use super::observation::{Claim, Observation, Role};
use super::plan::{NodeId, Topology};

/// Later events of the same report are dropped.
const EVENTS_MAX: usize = 500;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum State {
    Running,
    /// By SIGSTOP.
    Stopped,
    /// It has no process.
    #[default]
    Down,
}

impl State {
    pub fn word(self) -> &'static str {
        match self {
            State::Running => "running",
            State::Stopped => "stopped",
            State::Down => "down",
        }
    }
}

#[derive(Clone, Default)]
pub struct Node {
    pub state: State,
    /// Nodes reach those with the same side. It is 0 unless the node was cut off.
    pub side: u32,
    /// The number of its group in a strong cluster. Otherwise 0.
    pub group: u8,
    /// It is kept while the node does not answer.
    pub observation: Observation,
    /// When the last poll began, if it was answered.
    pub answered_at: Option<Instant>,
}

#[derive(Clone)]
pub struct Event {
    pub at: DateTime<Utc>,
    pub text: String,
}

#[derive(Clone)]
pub struct View {
    pub topology: Topology,
    pub nodes: BTreeMap<NodeId, Node>,
    /// The side to which the writing client is confined. Without one it reaches all nodes.
    pub client_side: Option<u32>,
    /// Since the last report.
    pub events: Vec<Event>,
    /// Takes the place of an epoch where replicas are promoted by hand.
    promotions: u64,
}

impl View {
    pub fn new(topology: Topology) -> View {
        View { topology, nodes: BTreeMap::new(), client_side: None, events: Vec::new(), promotions: 0 }
    }

    pub fn node(&mut self, id: NodeId) -> &mut Node {
        self.nodes.entry(id).or_default()
    }

    pub fn state(&self, id: NodeId) -> State {
        self.nodes.get(&id).map_or(State::Down, |node| node.state)
    }

    pub fn select(&self, is_wanted: impl Fn(NodeId, &Node) -> bool) -> Vec<NodeId> {
        self.nodes.iter().filter(|(id, node)| is_wanted(**id, node)).map(|(id, _)| *id).collect()
    }

    pub fn client_reaches(&self, id: NodeId) -> bool {
        self.client_side.is_none_or(|side| self.nodes.get(&id).is_some_and(|node| node.side == side))
    }

    pub fn in_state(&self, state: State) -> Vec<NodeId> {
        self.select(|_, node| node.state == state)
    }

    pub fn record(&mut self, id: NodeId, mut new: Observation, asked_at: Instant, at: DateTime<Utc>) {
        let old = std::mem::take(&mut self.node(id).observation);
        if !self.topology.fails_over() && new.role == Role::Primary {
            new.claim = Some(old.claim.unwrap_or_else(|| self.claim_by_hand(id, &old.role)));
        }
        let place =
            if new.role == old.role { self.events.len() } else { self.place_before_followers(id, at) };
        let at = self.events.get(place).map_or(at, |event| event.at);
        let facts = new.facts.iter().filter(|fact| !old.facts.contains(fact));
        self.events.splice(place..place, facts.map(|fact| Event { at, text: fact.clone() }));
        self.events.truncate(EVENTS_MAX);
        let node = self.node(id);
        (node.observation, node.answered_at) = (new, Some(asked_at));
    }

    /// The polls can see that a node follows a new primary before they see its promotion.
    fn place_before_followers(&self, primary: NodeId, now: DateTime<Utc>) -> usize {
        let follows = format!(" follows {primary} ");
        let is_effect =
            |it: &Event| (now - it.at).num_milliseconds() < 500 && format!("{} ", it.text).contains(&follows);
        self.events.iter().position(is_effect).unwrap_or(self.events.len())
    }

    /// The replica that was promoted last is the primary.
    fn claim_by_hand(&mut self, id: NodeId, role_before: &Role) -> Claim {
        self.promotions += u64::from(*role_before != Role::Unknown);
        Claim::of_all_slots(id, self.promotions)
    }

    /// The observations with a claim. That of a node that does not answer yields to another of the same epoch.
    fn ranked_claims(&self) -> impl Iterator<Item = ((u64, bool), &Claim, &Observation)> {
        self.nodes.values().filter(|node| !self.is_outranked(node)).filter_map(|node| {
            let claim = node.observation.claim.as_ref()?;
            Some(((claim.epoch, node.answered_at.is_some()), claim, &node.observation))
        })
    }

    /// In a strong cluster each group has its own epochs, and the member that knows best tells its slots.
    fn is_outranked(&self, node: &Node) -> bool {
        let rank = |it: &Node| {
            Some((
                it.observation.claim.as_ref()?.epoch,
                it.answered_at.is_some(),
                it.observation.role == Role::Primary,
            ))
        };
        self.topology == Topology::StrongCluster
            && self.nodes.values().any(|it| it.group == node.group && rank(it) > rank(node))
    }

    /// Each group of a strong cluster, as if it were alone.
    pub fn groups(&self) -> impl Iterator<Item = View> {
        let mut all = BTreeMap::new();
        for (id, mut node) in self.nodes.clone() {
            node.observation.claim =
                node.observation.claim.map(|it| Claim::of_all_slots(it.primary, it.epoch));
            all.entry(node.group).or_insert_with(|| View::new(Topology::Group)).nodes.insert(id, node);
        }
        all.into_values()
    }

    /// Where a client would send a write. A failed primary remains that until it is replaced.
    pub fn primary_of(&self, slot: u16) -> Option<NodeId> {
        if self.topology == Topology::Regions {
            return self.nodes.keys().next().copied();
        }
        let claims =
            self.ranked_claims().filter(|(_, claim, _)| claim.slots.iter().any(|it| it.contains(&slot)));
        claims.max_by_key(|(rank, ..)| *rank).map(|(_, claim, _)| claim.primary)
    }

    /// In the order of their slots.
    pub fn primaries(&self) -> Vec<NodeId> {
        if self.topology == Topology::Regions {
            return self.select(|_, _| true);
        }
        let firsts = self.ranked_claims().filter_map(|(_, claim, _)| Some(*claim.slots.first()?.start()));
        let by_slot: BTreeMap<u16, NodeId> =
            firsts.filter_map(|slot| Some((slot, self.primary_of(slot)?))).collect();
        let drained =
            self.ranked_claims().filter(|(_, claim, _)| claim.slots.is_empty()).map(|(_, it, _)| it.primary);
        let all: Vec<NodeId> = by_slot.into_values().chain(drained).collect();
        all.iter().enumerate().filter(|(at, id)| !all[..*at].contains(id)).map(|(_, id)| *id).collect()
    }

    /// The servers that are no primary, in the order of their shards. Those that are down come last.
    pub fn replicas(&self) -> Vec<NodeId> {
        let primaries = self.primaries();
        let mut replicas = self.select(|id, _| !id.is_sentinel() && !primaries.contains(&id));
        replicas.sort_by_key(|id| {
            let shard = primaries.iter().position(|primary| self.follows(*id, *primary));
            (self.state(*id) == State::Down, shard.unwrap_or(usize::MAX))
        });
        replicas
    }

    pub fn follows(&self, id: NodeId, primary: NodeId) -> bool {
        self.nodes.get(&id).is_some_and(|node| node.observation.role == Role::Replica(Some(primary)))
    }

    /// The nodes of which a failover needs a majority.
    pub fn voters(&self) -> Vec<NodeId> {
        match self.topology {
            Topology::Sentinel => self.select(|id, _| id.is_sentinel()),
            Topology::Group => match self.ranked_claims().max_by_key(|(rank, ..)| *rank) {
                Some((_, _, latest)) => latest.voters.clone(),
                None => self.select(|_, _| true),
            },
            _ => self.primaries(),
        }
    }
}

/// A value that threads share. A panic ends the program, so no lock is ever poisoned.
pub struct Shared<T>(Arc<Mutex<T>>);

impl<T> Shared<T> {
    pub fn new(value: T) -> Shared<T> {
        Shared(Arc::new(Mutex::new(value)))
    }

    pub fn lock(&self) -> MutexGuard<'_, T> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T> Clone for Shared<T> {
    fn clone(&self) -> Shared<T> {
        Shared(self.0.clone())
    }
}
