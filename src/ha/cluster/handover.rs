//! CLUSTER FAILOVER. The primary pauses writes and names its final offset. The replica reaches that offset, and
//! asks for votes.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use tracing::{info, warn};

use super::attempt::{ExpiredHandover, Handover, Request};
use super::election::is_of_same_stream;
use super::id::NodeId;
use super::message::{Body, Header, flag};
use super::restart::START_DELAY;
use super::state::Cluster;

/// The pause outlasts the replica's attempt by this time, so that news of a late success can arrive.
const PAUSE_MARGIN: Duration = Duration::from_secs(1);

/// The forms of CLUSTER FAILOVER.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FailoverMode {
    /// With the primary's help. No write is lost.
    Coordinated,
    /// FORCE: without the primary, but with votes.
    Force,
    /// TAKEOVER: without any other node.
    Takeover,
}

impl Cluster {
    /// CLUSTER FAILOVER.
    pub fn fail_over(&mut self, mode: FailoverMode) -> Result<(), String> {
        let primary = self.primary_to_replace(mode)?;
        info!("Manual failover user request accepted ({mode:?}).");
        if mode == FailoverMode::Takeover {
            self.raise_config_epoch();
            self.replace_primary(self.current_epoch, "CLUSTER FAILOVER TAKEOVER");
            sometimes!("cluster: takeover");
        } else if !self.request.is_some_and(|request| request.is_ready) {
            let is_ready = mode == FailoverMode::Force;
            self.request =
                Some(Request { since: self.now.mono, final_offset: None, paused_at: None, is_ready });
            self.candidacy = None;
            if !is_ready {
                self.send(&[primary], &self.message(Body::HandoverRequest));
            }
        } else if let Some(request) = self.request.as_mut().filter(|_| mode == FailoverMode::Force) {
            request.paused_at = None;
        }
        Ok(())
    }

    /// The form of a forced failover that the primary orders as it shuts down. The order can come late, when the primary
    /// accepts writes again. So a primary with Seawall, which stays to help, is asked for its final offset.
    pub fn mode_of_order(&self) -> FailoverMode {
        let is_seawall = self.my_primary().is_some_and(|primary| primary.status.is_some());
        if is_seawall { FailoverMode::Coordinated } else { FailoverMode::Force }
    }

    fn primary_to_replace(&self, mode: FailoverMode) -> Result<NodeId, &'static str> {
        if self.myself().is_primary() {
            return Err("ERR You should send CLUSTER FAILOVER to a replica");
        }
        let primary = self.my_primary().ok_or("ERR I'm a replica but my master is unknown to me")?;
        if mode == FailoverMode::Coordinated && (primary.has_failed() || self.link_to(primary.id).is_none()) {
            return Err("ERR Master is down or failed, please use CLUSTER FAILOVER FORCE");
        }
        Ok(primary.id)
    }

    /// Whether writes must wait, because a replica is taking over.
    pub fn is_handing_over(&self) -> bool {
        self.handover.is_some()
    }

    /// Whether this node neither wants to take over, nor has waited longer than this for an answer of another.
    pub fn is_calm(&self, patience: std::time::Duration) -> bool {
        let mut awaited = self.members().filter_map(|member| member.contact.awaited_since);
        self.request.is_none()
            && self.candidacy.is_none()
            && self.service.expired_handover.is_none()
            && awaited.all(|since| self.now.mono - since <= patience)
    }

    /// The flag that tells the replica which takes over that the offset is final.
    pub(super) fn pause_flag(&self, receiver: NodeId) -> u8 {
        if self.local.is_quiet && self.handover.is_some_and(|handover| handover.to == receiver) {
            flag::PAUSED
        } else {
            0
        }
    }

    fn handover_time(&self) -> Duration {
        Duration::from_millis(self.settings.manual_failover_timeout_ms)
    }

    pub(super) fn on_handover_request(&mut self, header: &Header) {
        // Two replicas could win one after the other, and the writes between would be lost.
        if let Some(other) = self.handover.filter(|handover| handover.to != header.sender) {
            warn!("Manual failover of {} refused: {} is taking over", header.sender, other.to);
            sometimes!("cluster: second handover is refused");
        } else if header.claim.primary == Some(self.id) && self.myself().is_primary() {
            info!("Manual failover requested by replica {}.", header.sender);
            let ends_at = self.now.mono + self.handover_time() + PAUSE_MARGIN;
            let ends_at = self.handover.map_or(ends_at, |earlier| earlier.ends_at.max(ends_at));
            // This handover also decides about an earlier one whose result is unknown.
            let earlier =
                self.service.expired_handover.take().map(|expired| expired.handover).or(self.handover);
            let epoch =
                earlier.map_or(header.current_epoch, |earlier| earlier.epoch.min(header.current_epoch));
            self.handover = Some(Handover { to: header.sender, ends_at, is_told: false, epoch });
        }
    }

    /// The replica asks for votes. Writes that are accepted after it has won would be lost.
    pub(super) fn extend_handover(&mut self, candidate: NodeId) {
        let ends_at = self.now.mono + self.handover_time();
        if let Some(handover) = self.handover.as_mut().filter(|handover| handover.to == candidate) {
            handover.ends_at = handover.ends_at.max(ends_at);
        }
    }

    /// Only an answer to a later PING proves that the pause is that of this attempt, and not of an earlier one.
    pub(super) fn note_final_offset(&mut self, header: &Header, asked_at: Option<Monotonic>) {
        let is_paused = header.flags & flag::PAUSED != 0 && self.myself().primary() == Some(header.sender);
        let Some(request) = self
            .request
            .as_mut()
            .filter(|request| is_paused && (!request.is_ready || request.paused_at.is_some()))
        else {
            return;
        };
        if asked_at.is_some_and(|at| at >= request.since) {
            request.final_offset = Some(header.offset);
            request.paused_at = request.paused_at.max(asked_at);
            sometimes!("cluster: replica learns the final offset");
        } else {
            self.ping(header.sender);
            sometimes!("cluster: final offset may be outdated");
        }
    }

    pub(super) fn tick_handover(&mut self) {
        if let Some(handover) = &mut self.handover {
            handover.is_told = false;
        }
    }

    pub(super) fn continue_handover(&mut self) {
        match self.handover {
            Some(handover) if self.now.mono >= handover.ends_at => {
                warn!("Manual failover timed out: replica {} has not taken over", handover.to);
                sometimes!("cluster: handover times out at the primary");
                self.handover = None;
                self.service.expired_handover =
                    Some(ExpiredHandover { handover, confirmed_at: None, change: None });
            }
            Some(handover) if !handover.is_told && self.local.is_quiet => {
                self.handover = Some(Handover { is_told: true, ..handover });
                self.ping(handover.to);
            }
            _ => self.continue_request(),
        }
    }

    fn continue_request(&mut self) {
        let Some(request) = self.request else { return };
        let is_linked =
            self.local.linked_at.is_some() && is_of_same_stream(self.my_head(), Some(self.status()));
        if self.age(request.since) >= self.handover_time() {
            self.give_up_request(request);
        } else if request.paused_at.is_some_and(|at| self.age(at) >= START_DELAY) {
            // The primary may have restarted, and so have forgotten the pause. It could accept writes from now on.
            self.request = Some(Request { final_offset: None, paused_at: None, is_ready: false, ..request });
            self.candidacy = None;
            sometimes!("cluster: pause of the primary is no longer proven");
        } else if !request.is_ready
            && is_linked
            && request.final_offset.is_some_and(|offset| self.myself().offset >= offset)
        {
            info!("All master replication stream processed, manual failover can start.");
            self.request = Some(Request { is_ready: true, ..request });
            sometimes!("cluster: replica has reached the final offset");
        }
    }

    fn give_up_request(&mut self, request: Request) {
        let reason = match request {
            _ if !self.my_head().is_voter() => "the primary owns no slots",
            Request { is_ready: true, .. } => "too few primaries voted",
            _ if self.local.linked_at.is_none() => "the replication link is down",
            Request { final_offset: Some(_), .. } => "this replica did not catch up",
            _ => "the primary did not pause its writes",
        };
        warn!("Manual failover timed out: {reason}");
        sometimes!("cluster: handover times out at the replica");
        self.report.last_failover = format!("CLUSTER FAILOVER timed out because {reason}");
        self.request = None;
        self.candidacy = None;
    }
}
