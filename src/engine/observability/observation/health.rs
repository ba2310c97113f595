//! The answers to health checks. An error is the reason, in one line.
//!
//! Readiness judges this node alone. If it followed the primary or the cluster's state, one failure would take all
//! nodes out of service, and a new deployment could never form. But a node that has just started is not ready before
//! it could stand in for another: a rolling restart stops the next one then.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_ha::replication::{Link, Upstream};
use seawall_ha::sentinel::{Group, Sentinel};

use super::LinkEnd;
use crate::request::gates;
use crate::roles::group::GroupState;
use crate::roles::group::gate::DISK_FULL;
use crate::roles::regions::figures::Figures;
use crate::{Engine, Failure};

/// After this time a sentinel has heard all that answer. It may be the only one.
const ACQUAINTANCE: Duration = Duration::from_secs(5);

type Verdict = Result<(), String>;

fn check_region(figures: Figures<'_>) -> Verdict {
    figures.unreadiness().map_or(Ok(()), |why| Err(why.to_owned()))
}

fn require(holds: bool, otherwise: &str) -> Verdict {
    if holds { Ok(()) } else { Err(otherwise.to_owned()) }
}

/// `/readyz`
impl Engine {
    /// Whether clients may be sent here, and the next node may be restarted.
    pub fn check_ready(&self, now: Monotonic) -> Verdict {
        require(!self.shutdown.is_under_way(), "This node is shutting down.")?;
        if self.config.proxy.is_sidecar() {
            return self.check_proxy();
        }
        self.check_loaded()?;
        require(!self.has_outdated_role(), "This node is changing its role.")?;
        check_region(Figures::of(self))?;
        match (&self.sentinel, &self.group, &self.replication.upstream) {
            (Some(sentinel), ..) => self.check_sentinel(sentinel, now),
            (_, Some(state), _) if !self.follows_outsider() => self.check_member(state, now),
            (.., Some(upstream)) => self.check_resynced(upstream),
            _ => Ok(()),
        }
    }

    /// `/proxy`: whether the proxy of this process takes clients, and has a primary for them.
    #[doc(hidden)]
    pub fn check_proxy(&self) -> Verdict {
        let figures = self.proxies.own.ok_or("This node has no proxy.")?;
        require(!self.shutdown.is_under_way(), "This node is shutting down.")?;
        require(figures.has_primary, "The proxy has no primary. The log tells why.")
    }

    fn check_loaded(&self) -> Verdict {
        let is_loading = self.persistence.loading().is_some() && !self.is_async_loading();
        require(self.observation.has_started && !is_loading, "This node is loading its data.")
    }

    fn check_sentinel(&self, sentinel: &Sentinel, now: Monotonic) -> Verdict {
        let has_waited = now - self.identity.started.mono >= ACQUAINTANCE;
        let is_acquainted = has_waited || sentinel.groups().all(Group::is_acquainted);
        require(is_acquainted, "This sentinel has not heard all servers and sentinels yet.")
    }

    /// A member that has just started has no primary either. It is ready when that has lasted.
    fn check_member(&self, state: &GroupState, now: Monotonic) -> Verdict {
        let (group, word) = (&state.group, state.group.state_word());
        let has_waited = self.observation.has_been_in_group || !state.awaits_successor(now);
        let is_left_out = group.hears_of_primary() && !self.observation.has_been_in_group;
        match (word, group.primary_address()) {
            ("primary" | "follower", Some(_)) => Ok(()),
            ("primary" | "follower", None) if self.observation.has_been_in_group => Ok(()),
            ("electing" | "forming", None) if has_waited && !is_left_out => Ok(()),
            _ => Err(group.problem().unwrap_or("This member is catching up with its group.".into())),
        }
    }

    fn check_resynced(&self, upstream: &Upstream) -> Verdict {
        let is_talking = matches!(upstream.link, Link::Transfer { .. });
        let is_primary_gone = self.observation.link_end == LinkEnd::Unreachable && !is_talking;
        let has_data = self.replication.has_loaded || upstream.has_position;
        let has_resynced = self.following.was_linked && upstream.has_position || upstream.is_connected();
        if has_resynced || self.replication.faults.is_ready_early {
            return Ok(());
        }
        let why = upstream.failure.as_ref().map(|why| format!(" {why}")).unwrap_or_default();
        let is_all_there_is = has_data && (is_primary_gone || self.is_refusing());
        require(is_all_there_is, &format!("This replica has not finished a resync.{why}"))
    }
}

/// `/primary` and `/replica`
impl Engine {
    /// Whether this is a primary that would accept a write now. A lack of memory does not count: clients have to
    /// reach this node to delete keys.
    pub fn check_primary(&self, now: Monotonic) -> Verdict {
        require(self.sentinel.is_none(), "This node is a sentinel.")?;
        require(!self.config.proxy.is_sidecar(), "This node is a sidecar. See /proxy.")?;
        self.check_loaded()?;
        self.check_role(now)?;
        check_region(Figures::of(self))?;
        gates::writes_refused(self, now).map_or(Ok(()), |failure| Err(failure.to_string()))?;
        match self.write_delay(now) {
            None | Some("slow_replica" | "migration") => Ok(()),
            Some("script") if !self.is_busy(now) => Ok(()),
            Some(reason) => Err(format!("Writes wait: {reason}.")),
        }
    }

    /// The error that a SET would get at this primary for lack of memory, disk or replicas.
    #[doc(hidden)]
    pub fn write_error(&self, now: Monotonic) -> Option<Failure> {
        let is_primary = self.sentinel.is_none() && self.check_role(now).is_ok();
        let of_memory = self.cannot_make_room().then_some(Failure::OOM);
        let of_log = self.group.as_ref().filter(|state| state.group.lacks_space()).map(|_| DISK_FULL);
        of_log.or(of_memory).or_else(|| gates::writes_refused(self, now)).filter(|_| is_primary)
    }

    fn check_role(&self, now: Monotonic) -> Verdict {
        if let Some(state) = self.group.as_ref().filter(|state| !state.is_serving()) {
            return Err(state.group.problem().unwrap_or("This member is not the primary.".into()));
        }
        require(!self.replication.is_replica(), "This node is a replica.")?;
        require(self.routes().is_none_or(|routes| routes.owns_slots()), "This node has no slots.")?;
        self.cluster_outage(now).map_or(Ok(()), |why| Err(format!("The cluster is down: {why}.")))
    }

    fn is_busy(&self, now: Monotonic) -> bool {
        let patience = Duration::from_millis(self.config.busy_reply_threshold_ms);
        self.long_run().is_some_and(|long| now - long.since >= patience)
    }

    /// Whether this is a replica that follows its primary, and has heard it within this time.
    pub fn check_replica(&self, lag_max: Option<Duration>, now: Monotonic) -> Verdict {
        let upstream = self.replication.upstream.as_ref().ok_or("This node is not a replica.")?;
        require(!self.shutdown.is_under_way(), "This node is shutting down.")?;
        self.check_loaded()?;
        require(self.group.as_ref().is_none_or(|it| !it.is_without_data()), "This member has no data.")?;
        require(upstream.is_connected(), "The link to the primary is down.")?;
        let silence = self.primary_silence(now).unwrap_or_default();
        let is_recent = lag_max.is_none_or(|limit| silence <= limit);
        require(is_recent, &format!("The primary was last heard {:.1} s ago.", silence.as_secs_f64()))
    }

    /// For how long a replica with a link has not heard its primary.
    pub(super) fn primary_silence(&self, now: Monotonic) -> Option<Duration> {
        let upstream = self.replication.upstream.as_ref().filter(|upstream| upstream.is_connected())?;
        let in_group = self.group.as_ref().and_then(|state| state.group.primary_heard_at());
        Some(now - in_group.unwrap_or(upstream.heard_at))
    }
}
