//! Which server is to be the primary: [`compare`] says which of two has more data, and [`plan`] decides.
//!
//! Both are pure; `choice.rs` collects what they need.
//!
//! What must hold: **no plan drops acknowledged writes that Redis would keep.** Every server copies the one that
//! is chosen, also a server that is away now and returns with its disk. So:
//!
//! - Where Redis would promote a replica, the plan departs from its choice only on evidence.
//! - Where Redis would promote none, or none yet, the plan acts only if it evidently drops nothing.
//!
//! Only the operator overrules that: with SENTINEL FAILOVER TO, or with `promote-stale yes`.

use std::cmp::{Ordering, Reverse};
use std::time::Duration;

use super::link::ServerId;

/// The longest wait for servers that may have more than the best one that answers.
pub(super) const GRACE_PERIOD: Duration = Duration::from_secs(10);

/// Why a replica is doubtful whose link has broken before the primary failed.
pub(super) const CUT_OFF: &str = "had lost the primary before that failed";
/// The standing of a replica that Redis excludes for the age of its link.
pub(super) const STALE: Standing =
    Standing::Excluded("has had no link for more than ten times down-after-milliseconds");

/// Whether a replica may be promoted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Standing {
    /// It followed the primary when that failed.
    Good,
    /// It may lack writes that others have. It is promoted only if no good one comes back.
    Doubtful(&'static str),
    /// It must not be promoted.
    Excluded(&'static str),
}

/// What kind of data a server has, the best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Data {
    /// Those that the primary has lost in a restart, as the refusal of a replica shows.
    Kept,
    /// A part of one of the group's replication streams.
    Known,
    /// Keys under another replication ID, which a restart may have given them.
    Unknown,
    Empty,
}

/// Whether a server can tell what it has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Presence {
    Here,
    /// It has just come back. If a partition has ended, others follow in a moment.
    Returned,
    /// It is not down yet, but its reply is missing.
    Silent,
    /// It has data, and can be promoted soon.
    Starting,
    Down,
}

/// The state of the server that the sentinels name as the primary.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Named {
    Serves,
    Failed,
    /// It follows this server of the group, which is a primary.
    Follows(ServerId),
    /// It follows itself, its own replicas, or a server that is down.
    Orphaned,
    /// It has no link to a primary that may still serve.
    Unlinked,
    /// It gets its data from a primary outside the group, so a promotion would make a second one.
    Standby,
}

/// A server as a candidate for promotion.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Candidate {
    /// The server.
    pub id: ServerId,
    /// Whether it may be promoted.
    pub standing: Standing,
    /// `replica-priority`: lower ones are preferred.
    pub priority: u32,
    /// The place of its replication ID among those of the group. The latest has the lowest number.
    pub stream: usize,
    /// Its replication offset. Offsets can only be compared within one replication stream.
    pub offset: u64,
    /// The id of its process.
    pub run_id: String,
    pub(super) data: Data,
    /// The replication IDs of its data, the latest first, and how much it has of each.
    pub(super) history: Vec<(String, u64)>,
    pub(super) presence: Presence,
    pub(super) is_primary: bool,
    /// Its link is up, so the server that it follows may still take writes.
    pub(super) is_linked: bool,
    /// All its data are from before its start.
    pub(super) has_restarted: bool,
    /// Whether Redis would promote it.
    pub(super) in_redis: InRedis,
    /// It is the named primary, and its AOF has the writes that it acknowledged before a restart.
    pub(super) has_own_aof: bool,
}

/// What the sentinels of Redis would do with a server that answers, and has a priority.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum InRedis {
    /// They would promote it, if it is the best.
    Promotable,
    /// It has come back since their last attempt, so it would wait for the next one.
    Late,
    /// Its link has been down for too long.
    Stale,
}

/// What is known beside the servers.
#[derive(Clone, Copy, Debug)]
pub(super) struct Situation {
    pub named: Named,
    /// The time that absent servers have had to come back.
    pub waited: Duration,
    /// `promote-stale`: the operator prefers any primary to none.
    pub may_drop_writes: bool,
}

/// What is to be done.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Plan {
    /// The named primary stays.
    Keep,
    /// This server becomes the named primary. It may have the role already.
    Promote(ServerId),
    /// The named primary gets its role back.
    Restore,
    Wait,
    /// No server may be promoted.
    GiveUp,
}

impl Candidate {
    fn is_eligible(&self) -> bool {
        !matches!(self.standing, Standing::Excluded(_))
    }

    /// Redis's order, after the kind of data and doubts about them. A doubtful replica may be of any age, so
    /// its priority counts only among those with the same data.
    fn rank(&self) -> impl Ord + use<> {
        let class = (!self.is_eligible(), self.data, self.standing != Standing::Good);
        let preference =
            (self.standing == Standing::Good || self.data == Data::Empty).then_some(self.priority);
        (class, preference, self.stream, Reverse(self.offset), self.priority, self.run_id.clone())
    }

    fn has_all_of(&self, other: &Candidate) -> bool {
        compare(self, other).is_some_and(Ordering::is_ge)
    }
}

/// Whether one server has more data than the other. `None` if they have diverged, or nothing shows it.
pub(super) fn compare(one: &Candidate, other: &Candidate) -> Option<Ordering> {
    let kinds = [one.data, other.data];
    if kinds.contains(&Data::Empty) || kinds.contains(&Data::Kept) && one.data != other.data {
        return Some(other.data.cmp(&one.data));
    }
    let find = |id: &String| other.history.iter().position(|(theirs, _)| theirs == id);
    let (own, theirs) = one.history.iter().enumerate().find_map(|(own, (id, _))| Some((own, find(id)?)))?;
    let in_common = one.history[own].1.cmp(&other.history[theirs].1);
    match (own, theirs) {
        (0, 0) => Some(in_common),
        (_, 0) => in_common.is_ge().then_some(Ordering::Greater),
        (0, _) => in_common.is_le().then_some(Ordering::Less),
        _ => None,
    }
}

/// Sorts replicas, the best first.
pub(super) fn sort(replicas: &mut [Candidate], named: &Candidate) {
    admit_stale(replicas, named);
    end_doubts(replicas);
    replicas.sort_by_key(Candidate::rank);
    restore_priority(replicas);
}

/// A stale replica is admitted if it evidently has more than each server that could win in its place.
fn admit_stale(replicas: &mut [Candidate], named: &Candidate) {
    let others: Vec<_> = replicas.iter().chain([named]).filter(|it| it.is_eligible()).cloned().collect();
    for replica in replicas.iter_mut().filter(|it| it.standing == STALE && !others.is_empty()) {
        if others.iter().all(|other| compare(replica, other) == Some(Ordering::Greater)) {
            replica.standing = Standing::Doubtful(CUT_OFF);
        }
    }
}

/// A doubt is about writes that a replica may lack, so it ends if the replica has more than a good one.
fn end_doubts(replicas: &mut [Candidate]) {
    let good: Vec<_> = replicas.iter().filter(|it| it.standing == Standing::Good).cloned().collect();
    for replica in replicas.iter_mut().filter(|it| it.is_eligible() && !it.is_primary) {
        if good
            .iter()
            .any(|good| good.data == replica.data && compare(replica, good) == Some(Ordering::Greater))
        {
            replica.standing = Standing::Good;
        }
    }
}

/// A doubtful replica comes before one with a better priority only if it evidently has all of that one's data.
fn restore_priority(sorted: &mut [Candidate]) {
    let Some(best) = sorted.first().filter(|it| matches!(it.standing, Standing::Doubtful(_))) else { return };
    let is_preferred = |it: &Candidate| it.is_eligible() && it.priority < best.priority;
    let preferred =
        (0..sorted.len()).filter(|at| is_preferred(&sorted[*at])).min_by_key(|at| sorted[*at].priority);
    if let Some(at) = preferred.filter(|at| !best.has_all_of(&sorted[*at])) {
        sorted[..=at].rotate_right(1);
    }
}

/// Decides about the named primary and its sorted replicas.
pub(super) fn plan(situation: Situation, named: &Candidate, replicas: &[Candidate]) -> Plan {
    let Situation { named: state, waited, may_drop_writes } = situation;
    let servers = Servers { named, replicas };
    // A refusal ends soon, and a server that the primary follows takes writes.
    let is_urgent = |winner: &Candidate| winner.data == Data::Kept || state == Named::Follows(winner.id);
    let may_win = |winner: &&Candidate| {
        let is_free = state == Named::Serves || may_drop_writes || is_urgent(winner);
        is_free || servers.has_one_for_redis() || servers.drops_nothing(winner)
    };
    match winner(state, named, replicas).filter(may_win) {
        None if state != Named::Standby && waited < GRACE_PERIOD && servers.is_replica_down() => Plan::Wait,
        None => Plan::GiveUp,
        Some(winner) if winner == named && state == Named::Serves => Plan::Keep,
        Some(winner) if !is_urgent(winner) && servers.awaits_any(winner, waited) => Plan::Wait,
        Some(winner) if winner == named => Plan::Restore,
        Some(winner) => Plan::Promote(winner.id),
    }
}

/// The servers of a group.
#[derive(Clone, Copy)]
struct Servers<'a> {
    named: &'a Candidate,
    replicas: &'a [Candidate],
}

impl Servers<'_> {
    fn all(&self) -> impl Iterator<Item = &Candidate> {
        self.replicas.iter().chain([self.named])
    }

    fn is_replica_down(&self) -> bool {
        self.replicas.iter().any(|it| it.presence == Presence::Down)
    }

    /// Whether Redis would promote one of the replicas, now or at its next attempt.
    fn has_one_for_redis(&self) -> bool {
        self.has_eligible(InRedis::Promotable) || self.has_eligible(InRedis::Late)
    }

    fn has_eligible(&self, in_redis: InRedis) -> bool {
        self.replicas.iter().any(|it| it.is_eligible() && it.in_redis == in_redis)
    }

    /// Whether a server has followed the primary to its end, or has as much as one that has.
    fn is_sure(&self, winner: &Candidate) -> bool {
        self.all().any(|good| good.standing == Standing::Good && (good == winner || winner.has_all_of(good)))
            || winner.is_primary && !winner.has_restarted && winner.stream <= 1
    }

    /// Whether no server has writes that this one lacks.
    fn drops_nothing(&self, winner: &Candidate) -> bool {
        // The last report of an absent server shows only what it has at least. But its writes came from the named primary.
        let is_comparable = |other: &Candidate| {
            other.presence != Presence::Down || winner == self.named && !other.run_id.is_empty()
        };
        let has_all_of = |other: &Candidate| match compare(winner, other) {
            Some(Ordering::Less) => false,
            order => order.is_some() && is_comparable(other) || self.is_sure(winner),
        };
        // PINGs and messages raise the offsets of replicas, and not that of an AOF. So those cannot be compared.
        winner.has_own_aof || self.all().filter(|other| *other != winner).all(has_all_of)
    }

    /// Whether a server that cannot tell what it has still gets time, because it may have more than the winner.
    fn awaits_any(&self, winner: &Candidate, waited: Duration) -> bool {
        let is_sure = self.is_sure(winner);
        let is_healing = self.replicas.iter().any(|it| it.presence == Presence::Returned);
        let is_before_redis = self.has_eligible(InRedis::Late) && !self.has_eligible(InRedis::Promotable);
        self.all().any(|other| match other.presence {
            Presence::Here | Presence::Returned => false,
            Presence::Starting if winner.data == Data::Empty => true,
            Presence::Down if is_before_redis && (winner.is_linked || !self.drops_nothing(winner)) => true,
            _ if waited >= GRACE_PERIOD => false,
            // The primary has had `down-after-milliseconds` already. But after a stop of all servers it may start next.
            Presence::Down if other == self.named => {
                !is_sure && (winner.data == Data::Empty || winner.has_restarted)
            }
            Presence::Silent => winner.has_restarted || is_healing,
            Presence::Starting | Presence::Down => !is_sure || is_healing,
        })
    }
}

/// A server that has the role or the name keeps it if that loses nothing. In doubt the best replica wins, as in Redis.
fn winner<'a>(state: Named, named: &'a Candidate, replicas: &'a [Candidate]) -> Option<&'a Candidate> {
    let eligible = || replicas.iter().chain([named]).filter(|it| it.is_eligible());
    let best = replicas.first().filter(|it| it.is_eligible());
    let has_all = |one: &&Candidate| eligible().all(|other| other == *one || one.has_all_of(other));
    let promoted = eligible().filter(|it| it.is_primary).find(has_all);
    let restored = Some(named).filter(|it| it.is_eligible()).filter(has_all);
    // An operator may have chosen one that lacks writes, but not that it loses its data afterwards.
    let is_intact = |chosen: &&Candidate| {
        eligible()
            .all(|other| other.data != Data::Kept && (chosen.data < Data::Empty || other.data == Data::Empty))
    };
    match state {
        Named::Standby => None,
        Named::Serves => best.filter(|best| best.data == Data::Kept).or(Some(named)),
        Named::Follows(id) => replicas.iter().find(|it| it.id == id).filter(is_intact).or(restored).or(best),
        Named::Unlinked => {
            promoted.or(restored.filter(|_| best.is_some_and(|it| !it.has_all_of(named)))).or(best)
        }
        Named::Failed | Named::Orphaned => promoted.or(restored).or(best),
    }
}
