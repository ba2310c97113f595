//! What has been seen of a sentinel. It is read after each of its polls, so reading allocates nothing.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use seawall_ha::sentinel::{self, Failover, Group, Request, Stage};

use crate::deployment::{Number, number_of};

/// How far a failover has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::invariant) enum Phase {
    Election,
    Selection,
    /// This server is becoming the primary.
    Promotion(Option<Number>),
    Reconfiguring,
}

/// The state of a sentinel that monitors one group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::invariant) struct SentinelState {
    pub life: u32,
    /// A hash of its id.
    pub name: u64,
    pub primary: Option<Number>,
    /// Whether it considers the primary down, and whether it believes that a quorum does.
    pub is_down: bool,
    pub is_agreed: bool,
    pub is_in_tilt: bool,
    /// The numbers of sentinels and of servers that it knows, with itself and the primary.
    pub sentinels: usize,
    pub servers: usize,
    /// Whether the primary had no keys when it last answered.
    pub saw_no_keys: bool,
    /// The epoch of its last vote, and the name of the sentinel that got it.
    pub vote: (u64, Option<u64>),
    /// Its failover: the epoch and the phase.
    pub failover: Option<(u64, Phase)>,
    /// What an operator has asked of that failover.
    pub request: Option<Request>,
    pub quorum: usize,
    pub down_after: Duration,
    pub failover_timeout: Duration,
    pub parallel_syncs: usize,
    /// Whether the fence is on, and no user's permissions can stand in its way.
    pub has_fence: bool,
    pub promotes_stale: bool,
}

impl SentinelState {
    /// `None` unless it monitors exactly one group.
    pub fn of(sentinel: &sentinel::Sentinel, life: u32) -> Option<SentinelState> {
        let group = sentinel.groups().next().filter(|_| sentinel.groups().len() == 1)?;
        let (options, vote) = (group.options(), group.vote());
        Some(SentinelState {
            life,
            name: name_of(sentinel.id()),
            primary: number_of(&group.primary().address().host),
            is_down: group.primary().down_since().is_some(),
            is_agreed: group.down_since().is_some(),
            is_in_tilt: sentinel.tilt().is_on(),
            sentinels: group.members().len() + 1,
            servers: group.servers().count(),
            saw_no_keys: group.keys() == Some(0),
            vote: (vote.epoch, vote.leader.as_deref().map(name_of)),
            failover: group.failover().map(|failover| (failover.epoch, phase_of(group, failover))),
            request: group.failover().and_then(|failover| failover.request),
            quorum: options.quorum as usize,
            down_after: options.down_after.min(Duration::from_secs(u32::MAX.into())),
            failover_timeout: options.failover_timeout,
            parallel_syncs: options.parallel_syncs as usize,
            promotes_stale: options.promote_stale,
            has_fence: options.fence && options.auth_user.is_empty(),
        })
    }

    /// What it knows of its group, and its settings.
    fn outlook(&self) -> impl PartialEq + use<> {
        let settings = (self.quorum, self.down_after, self.parallel_syncs, self.has_fence);
        (self.life, self.primary, self.sentinels, self.servers, self.is_in_tilt, settings)
    }
}

fn name_of(id: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    id.get(..8).unwrap_or(id).hash(&mut hasher);
    hasher.finish()
}

fn phase_of(group: &Group, failover: &Failover) -> Phase {
    match failover.stage {
        Stage::Election { .. } => Phase::Election,
        Stage::Selection => Phase::Selection,
        Stage::Handover { to } | Stage::CatchingUp { to } | Stage::Promotion { to, .. } => {
            let chosen = group.servers().find(|(id, _)| *id == to);
            Phase::Promotion(chosen.and_then(|(_, server)| number_of(&server.address().host)))
        }
        Stage::Reconfiguring => Phase::Reconfiguring,
    }
}

/// A sentinel and its past.
#[derive(Clone, Debug, Default)]
pub(in crate::invariant) struct Sentinel {
    pub state: Option<SentinelState>,
    /// When its process started. Zero for the first one.
    pub started: Duration,
    /// Since when it has had this process, primary, members and settings, and has been in TILT mode or not.
    pub steady_since: Duration,
    /// Since when its failover has been in this phase, or it has had none.
    pub phase_since: Duration,
    /// When it last stopped considering a primary down.
    pub down_until: Option<Duration>,
    /// The sentinel that it has voted for in each epoch, in any process.
    pub votes: BTreeMap<u64, u64>,
}

impl Sentinel {
    /// Returns the state before.
    pub fn set_state(&mut self, state: SentinelState, at: Duration) -> Option<SentinelState> {
        let before = self.state.replace(state);
        if before.is_some_and(|before| before.life != state.life) {
            self.started = at;
        }
        if before.is_none_or(|before| before.outlook() != state.outlook()) {
            self.steady_since = at;
        }
        if before.is_none_or(|before| before.failover != state.failover) {
            self.phase_since = at;
        }
        if before.is_some_and(|before| before.is_down) {
            self.down_until = Some(at);
        }
        if let (epoch, Some(leader)) = state.vote {
            self.votes.insert(epoch, leader);
        }
        before
    }
}
