//! Which server is to be the primary: [`compare`] says which of two has more data, and [`plan`] decides.
//!
//! Both are pure; `choice.rs` collects what they need. Lack of data excludes no server, it only ranks it last.

use std::cmp::{Ordering, Reverse};
use std::time::Duration;

use super::link::ServerId;

/// The longest wait for servers that may have more than the best one that answers.
pub(super) const GRACE_PERIOD: Duration = Duration::from_secs(10);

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
    /// All its data are from before its start.
    pub(super) has_restarted: bool,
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

/// Sorts replicas, the best first. A doubt is about writes that one may lack, so more than a good one has ends it.
pub(super) fn sort(replicas: &mut [Candidate]) {
    let good: Vec<_> = replicas.iter().filter(|it| it.standing == Standing::Good).cloned().collect();
    for replica in replicas.iter_mut().filter(|it| it.is_eligible() && !it.is_primary) {
        if good
            .iter()
            .any(|good| good.data == replica.data && compare(replica, good) == Some(Ordering::Greater))
        {
            replica.standing = Standing::Good;
        }
    }
    replicas.sort_by_key(Candidate::rank);
}

/// Decides about the named primary and its sorted replicas, when absent servers have had `waited` to come back.
pub(super) fn plan(state: Named, named: &Candidate, replicas: &[Candidate], waited: Duration) -> Plan {
    let all = || replicas.iter().chain([named]);
    let Some(winner) = winner(state, named, replicas) else {
        let is_missing = replicas.iter().any(|it| it.presence == Presence::Down) && waited < GRACE_PERIOD;
        return if is_missing && state != Named::Standby { Plan::Wait } else { Plan::GiveUp };
    };
    let is_sure = all()
        .any(|good| good.standing == Standing::Good && (good == winner || winner.has_all_of(good)))
        || winner.is_primary && !winner.has_restarted && winner.stream <= 1;
    let is_healing = replicas.iter().any(|it| it.presence == Presence::Returned);
    let is_awaited = |other: &Candidate| match other.presence {
        Presence::Here | Presence::Returned => false,
        Presence::Starting if winner.data == Data::Empty => true,
        _ if waited >= GRACE_PERIOD => false,
        // The primary has had `down-after-milliseconds` already. But after a stop of all servers it may start next.
        Presence::Down if other == named => !is_sure && (winner.data == Data::Empty || winner.has_restarted),
        Presence::Silent => winner.has_restarted || is_healing,
        Presence::Starting | Presence::Down => !is_sure || is_healing,
    };
    // A refusal ends soon, and a server that the primary follows takes writes.
    let is_urgent = winner.data == Data::Kept || state == Named::Follows(winner.id);
    match state {
        Named::Serves if winner == named => Plan::Keep,
        _ if !is_urgent && all().any(is_awaited) => Plan::Wait,
        _ if winner == named => Plan::Restore,
        _ => Plan::Promote(winner.id),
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
