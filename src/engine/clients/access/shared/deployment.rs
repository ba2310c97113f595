//! Which deployment the changes of users belong to. A node that joins another one *sets its own changes aside*.
//!
//! Outside a cluster, a node belongs to its primary's deployment if that has all its marks. A replica that an operator
//! promotes gets a further mark, and so does a server that starts with a copy of the data. So the old primary still passes
//! its last changes on to its successor, but a copy that returns to the original passes on nothing.
//!
//! In a cluster, one common mark is enough. Its first primaries each bring a mark, and unite them. From then on the cluster
//! is *formed*, and a primary with other marks has to join it. Two formed clusters whose nodes have met exchange nothing.

use std::collections::BTreeSet;

use seawall_base::{injected, sometimes};
use siphasher::sip::SipHasher13;
use tracing::warn;

use super::file::line;
use super::marks::{FORMED, Introduction, Mark, Marks, name_of};
use super::note::Note;
use super::state::SharedUsers;
use crate::{Call, Engine, Failure};

/// The code lets the sender try again without a warning, since one of the two nodes is about to join the other.
const OTHER_DEPLOYMENT: Failure =
    Failure::fixed("TRYAGAIN The users of the two nodes belong to different deployments");
/// The log names this many of the users that are set aside.
const NAMES_MAX: usize = 10;

/// How this node changes its deployment.
#[derive(Debug, Default)]
pub(super) struct Joining {
    /// The start has found no file of users.
    pub lacks_file: bool,
    /// The primary's snapshot that is loaded next.
    pub snapshot: Option<Snapshot>,
    /// The lines that were set aside, until they are saved.
    pub aside: Option<Vec<u8>>,
    /// How often this process has left a deployment.
    pub departures: u64,
    /// [`SharedUsers::own_changes`] when the marks were last looked at.
    pub own_changes: u64,
}

/// What a replica knows of a snapshot before it loads that.
#[derive(Clone, Copy, Debug)]
pub struct Snapshot {
    /// Whether the replica is a node of Cluster.
    pub is_in_cluster: bool,
    /// It comes from the primary that this node has followed before, which has started without data.
    pub is_of_emptied_primary: bool,
}

/// A node's place among others, as far as its users depend on that.
#[derive(Debug)]
pub struct Place {
    /// The mark that the first primary of its group makes. A deposed one has then made the same as its successor.
    group_mark: Option<Mark>,
    is_in_cluster: bool,
    /// At a primary of a cluster: the ID of its shard, and those of the shards that have slots.
    shards: Option<(String, BTreeSet<String>)>,
}

impl Place {
    /// The place of an engine at this moment.
    pub fn of(engine: &Engine) -> Place {
        let owners = || {
            let all = engine.shard_views().into_iter().filter(|shard| !shard.ranges.is_empty());
            (engine.shard_id().to_string(), all.map(|shard| shard.id.to_string()).collect())
        };
        let group = engine.group.as_ref().and_then(|state| state.group.id());
        Place {
            group_mark: group.map(|id| SipHasher13::new().hash(id.as_bytes()) | 1),
            is_in_cluster: engine.is_in_cluster(),
            shards: engine.routes().is_some_and(|routes| routes.is_primary()).then(owners),
        }
    }

    /// Whether the node is part of a cluster of either kind.
    pub fn is_in_cluster(&self) -> bool {
        self.is_in_cluster
    }
}

/// Which of two nodes has asked the other. Outside a cluster, the one that follows asks.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Asking,
    Asked,
}

/// Which marks count if those of the data and those that the node knows have nothing in common.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Authority {
    /// At a replica or a member, whose data come from its deployment.
    Data,
    /// At a primary of Cluster, whose data may be from before it has joined.
    Node,
    /// At any other primary, which has been given these data to serve.
    Both,
}

enum Relation {
    Same,
    /// This node has to join the other's deployment.
    Joins,
    Foreign,
}

impl SharedUsers {
    /// How often this process has left a deployment.
    pub fn departures(&self) -> u64 {
        self.joining.departures
    }

    /// Whether the owners of all slots of this node's cluster have had the same marks.
    pub fn is_formed(&self) -> bool {
        self.known.get(&name_of(FORMED)).is_some()
    }

    /// Call it when an exchange has succeeded with the owners of all slots.
    pub fn on_formed(&mut self) {
        if self.known.has_marks() {
            self.add_marks([FORMED]);
        }
    }

    /// Call it before a primary's snapshot is loaded.
    pub fn expect_snapshot(&mut self, snapshot: Snapshot) {
        self.joining.snapshot = Some(snapshot);
    }

    fn add_marks(&mut self, marks: impl IntoIterator<Item = Mark>) {
        for note in marks.into_iter().filter_map(Note::of_mark) {
            if self.known.get(note.name()).is_none() {
                self.learn(note);
            }
        }
    }

    pub(super) fn introduction(&self, place: &Place) -> Introduction {
        Introduction {
            marks: self.known.marks(),
            is_formed: self.is_formed(),
            shard: place.shards.as_ref().map(|(own, owners)| (own.clone(), owners.contains(own))),
        }
    }

    /// Takes the marks of another node, or fails if its notes do not count here.
    pub(super) fn meet(&mut self, place: &Place, other: &Introduction, side: Side) -> Result<(), Failure> {
        let own = self.introduction(place);
        let relation = match place.is_in_cluster {
            _ if injected!("joining-node-keeps-users") => Relation::Same,
            true => relation_in_cluster(place, &own, other, side),
            false => {
                let (follower, primary) = if side == Side::Asking { (&own, other) } else { (other, &own) };
                let belongs =
                    follower.marks.difference(&primary.marks).all(|it| Some(*it) == place.group_mark);
                if belongs { Relation::Same } else { Relation::Foreign }
            }
        };
        match relation {
            Relation::Same => {}
            Relation::Joins => self.set_aside(|_, _| true),
            Relation::Foreign => return Err(OTHER_DEPLOYMENT),
        }
        self.add_marks(other.marks.iter().copied().chain(other.is_formed.then_some(FORMED)));
        Ok(())
    }

    /// Call it when the primary whose stream this node gets has turned out to be of another deployment.
    pub fn on_foreign_primary(&mut self) {
        if !self.known.marks().is_subset(&self.live.marks()) {
            self.follow_data();
        }
    }

    /// Call it when a primary's snapshot has replaced the notes of the data.
    pub(super) fn on_snapshot(&mut self, Snapshot { is_in_cluster, is_of_emptied_primary }: Snapshot) {
        let (own, theirs) = (self.known.marks(), self.live.marks());
        if own.is_subset(&theirs) {
            return;
        }
        if is_of_emptied_primary && self.live.notes().all(|note| note.mark().is_some()) {
            // It is the same deployment under a new mark, and the primary has to get its revocations back.
            sometimes!("users: an emptied primary gets them back");
            self.forget_marks();
            self.unmerged.extend(self.live.notes().map(|note| note.name().to_vec()));
        } else if !is_in_cluster && !theirs.is_empty() {
            self.follow_data();
        }
    }

    fn forget_marks(&mut self) {
        for name in self.known.marks().into_iter().chain([FORMED]).map(name_of) {
            self.known.remove(&name);
            self.unpublished.remove(&name);
            self.file.note_change(&name);
        }
        self.file.invalidate();
    }

    /// Whether the data and what this node knows belong to different deployments.
    pub(super) fn has_foreign_data(&self) -> bool {
        let is_common = |mark: Mark| self.known.get(&name_of(mark)).is_some();
        self.live.has_marks() && self.known.has_marks() && !self.live.each_mark().any(is_common)
    }

    /// Whether the notes of the data may be merged into those that this node knows.
    pub(super) fn admit_data(&mut self, authority: Authority) -> bool {
        let is_foreign = self.has_foreign_data();
        if is_foreign && authority == Authority::Data {
            self.follow_data();
        }
        !is_foreign || authority != Authority::Node
    }

    /// Joins the deployment of the data.
    fn follow_data(&mut self) {
        if !injected!("joining-node-keeps-users") {
            self.set_aside(|users, note| users.live.lacks(note));
            self.unmerged.extend(self.live.notes().map(|note| note.name().to_vec()));
        }
    }

    /// Forgets all notes. A user of the configuration keeps its rules, so that no password is lifted here.
    fn set_aside(&mut self, is_lost: impl Fn(&SharedUsers, &Note) -> bool) {
        let lost = Vec::from_iter(self.known.notes().filter(|it| it.mark().is_none() && is_lost(self, it)));
        if !lost.is_empty() {
            sometimes!("users: a joining node sets its changes aside");
            let names = lost.iter().take(NAMES_MAX).map(|note| format!("'{}'", note.name().escape_ascii()));
            let more = lost.len().saturating_sub(NAMES_MAX);
            warn!(
                "This node has joined another deployment, and sets its own changes of users aside: {}{}. They are kept \
                 in the file that ends in '.users.aside'. Send those that this deployment needs to its primary.",
                Vec::from_iter(names).join(", "),
                if more > 0 { format!(" and {more} more") } else { String::new() },
            );
            let line = |note: &Note| line(note, &self.sources.get(note.name()).cloned().unwrap_or_default());
            self.joining.aside = Some(self.known.notes().flat_map(line).collect());
        }
        self.forget_known();
    }
}

fn relation_in_cluster(place: &Place, own: &Introduction, other: &Introduction, side: Side) -> Relation {
    // A node without marks must not take those of any stranger that calls.
    let is_unmarked = other.marks.is_empty() || own.marks.is_empty() && side == Side::Asking;
    if is_unmarked || !own.marks.is_disjoint(&other.marks) {
        return Relation::Same;
    }
    let (Some((shard, owners)), Some((other_shard, other_has_slots))) = (&place.shards, &other.shard) else {
        return Relation::Foreign;
    };
    let has_slots = owners.contains(shard);
    if owners.contains(other_shard) && (!has_slots || other.is_formed && !own.is_formed) {
        Relation::Joins
    } else if !own.is_formed && !other.is_formed && has_slots == *other_has_slots {
        Relation::Same
    } else {
        Relation::Foreign
    }
}

/// What a node is, as far as its need of a mark depends on that.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// A primary outside groups and clusters.
    PlainPrimary,
    OtherPrimary,
    /// A server that waits for a group, and follows no primary.
    Waiting,
    Follower,
}

impl SharedUsers {
    /// Whether this node has to make a mark: as a primary that has none or has started with a copy of the data, or for the
    /// changes of a server that waits for a group. Call it again and again once the data are loaded.
    pub(super) fn prepare_mark(&mut self, role: Role) -> bool {
        if !self.file.is_kept || !self.unmerged.is_empty() {
            return false;
        }
        let has_changed =
            std::mem::replace(&mut self.joining.own_changes, self.own_changes) != self.own_changes;
        if role == Role::Waiting && has_changed && !self.live.has_marks() {
            // It may have asked a group for its users, but is no member.
            self.forget_marks();
        }
        let lacks_file = std::mem::take(&mut self.joining.lacks_file);
        match role {
            Role::PlainPrimary => lacks_file || !self.known.has_marks(),
            Role::OtherPrimary => !self.known.has_marks(),
            Role::Waiting => !self.known.has_marks() && self.known.notes().len() > 0,
            Role::Follower => false,
        }
    }

    pub(super) fn make_mark(&mut self, place: &Place, random: u64) {
        self.add_marks([place.group_mark.unwrap_or(random | 1)]);
    }
}

impl Call<'_> {
    /// Call it before REPLICAOF changes this node's role or its primary. A sentinel stays within its deployment.
    pub fn mark_users_before_replicaof(&mut self, is_promotion: bool) {
        let (known, upstream) = (&self.engine.shared_users.known, self.engine.replication.upstream.as_ref());
        let is_needed = match known.has_marks() {
            true => is_promotion && upstream.is_some(),
            // These changes have come from no primary.
            false => !is_promotion && known.notes().len() > 0 && upstream.is_none_or(|it| !it.has_position),
        };
        if is_needed && !self.session().name.starts_with(b"sentinel-") {
            let mark = self.engine.random() | 1;
            self.engine.shared_users.add_marks([mark]);
        }
    }
}

/// The marks among the notes that an older version has sent, which tells nothing else of its deployment.
pub(super) fn marks_among(texts: &[&[u8]]) -> Marks {
    texts.iter().filter_map(|text| Note::parse(text)?.mark()).filter(|mark| *mark != FORMED).collect()
}
