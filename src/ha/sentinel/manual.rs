//! Failovers that an operator requests with SENTINEL FAILOVER while the primary works. They need not lose
//! writes.
//!
//! The primary hands its role over itself (its command FAILOVER): it delays writes until the replica has
//! received all earlier ones, and then both change their roles. Clients are disconnected once all sentinels
//! can name the new primary, so delayed writes reach it instead of being refused.
//!
//! If the primary refuses, an event says so. The sentinel then delays writes itself (CLIENT PAUSE), and
//! promotes the replica as if the primary had failed. Users of Redis's sentinels often have no permission for
//! FAILOVER.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::Sentinel;
use super::address::Address;
use super::choice::Standing;
use super::context::Context;
use super::events::Level;
use super::failover::INFO_WAIT;
use super::group::{Group, Subject};
use super::info::Role;
use super::link::{Question, ServerId};
use super::server::Server;
use super::stage::{Failover, Request, Stage};

/// How often the replica is asked for its role during a handover. Writes wait meanwhile.
const POLL: Duration = Duration::from_millis(10);
/// Writes never wait longer for a handover.
const HANDOVER_MAX: Duration = Duration::from_secs(5);
/// The primary ends an attempt by itself. It gets this much longer to say so.
const GRACE: Duration = Duration::from_millis(500);
/// A hello message without a reply for this long is taken to wait in a CLIENT PAUSE.
const BLOCKED_AFTER: Duration = Duration::from_millis(200);
/// The shortest time between two attempts to connect during a selection.
const RECONNECT_PAUSE: Duration = Duration::from_millis(100);
/// Parts of the errors of a primary that already hands its role over, or has done so.
const HANDED_OVER: [&str; 2] = ["already in progress", "is a replica"];

impl Sentinel {
    /// Begins a failover that an operator has requested. If that is impossible, returns the error reply.
    /// `None` if there is no such group.
    pub fn request_failover(
        &mut self,
        name: &str,
        request: Request,
        now: Monotonic,
    ) -> Option<Result<(), &'static str>> {
        let now = self.time(now);
        let group = self.groups.get_mut(name)?;
        let result = group.request_failover(&mut self.context, request, now);
        group.check_invariants(&self.context);
        Some(result)
    }
}

impl Group {
    fn request_failover(
        &mut self,
        context: &mut Context,
        request: Request,
        now: Monotonic,
    ) -> Result<(), &'static str> {
        if self.failover.is_some() && (request == Request::Coordinated || !self.is_selection_waiting(now)) {
            return Err("INPROG Failover already in progress");
        }
        if request == Request::Coordinated && self.primary().info.failover.is_empty() {
            return Err("NOGOODPRIMARY Primary does not support FAILOVER command");
        }
        if self.choose(request, now).is_none() {
            return Err("NOGOODSLAVE No suitable replica to promote");
        }
        self.failover = None;
        self.begin_failover(context, Some(request), now);
        Ok(())
    }

    /// Whether a failover that no operator has requested waits for absent servers. It has changed no server yet, so a
    /// request may take its place.
    fn is_selection_waiting(&self, now: Monotonic) -> bool {
        matches!(self.failover, Some(Failover { stage: Stage::Selection, request: None, since, .. })
            if now - since > INFO_WAIT)
    }

    /// Begins a failover without loss if the primary waits for one, because it is about to shut down.
    pub(super) fn consider_shutdown(&mut self, context: &mut Context, now: Monotonic) {
        let primary = self.primary();
        let is_asked =
            primary.info.wants_failover && primary.info.role == Role::Primary && primary.is_reachable();
        if !is_asked || context.saves.failure.is_some() || self.reachable_sentinels() < self.votes_needed() {
            return;
        }
        if now < self.next_attempt {
            return context.wake(self.next_attempt);
        }
        // If it is impossible, the primary shuts down after a while, and is replaced like any other.
        let _ = self.request_failover(context, Request::Coordinated, now);
    }

    /// Whether the selection that began at `since` has to wait for connections to the servers. Scripts pause
    /// writes before they request a failover. A hello message then blocks the connection, so it is replaced.
    pub(super) fn waits_for_links(
        &mut self,
        context: &mut Context,
        since: Monotonic,
        now: Monotonic,
    ) -> bool {
        let Some(primary) = self.servers.get_mut(&self.primary) else { return false };
        if primary.contact.link.next_question() == Some(&Question::Hello) && now - since >= BLOCKED_AFTER {
            primary.contact.restart(&mut context.out, now);
            self.set_stage(Stage::Selection, now);
            context.wake(now);
            return true;
        }
        self.reconnect(context, since, now)
    }

    /// Opens the links that have just been closed, and returns whether there are any. The last failover does that with
    /// CLIENT KILL.
    fn reconnect(&mut self, context: &mut Context, since: Monotonic, now: Monotonic) -> bool {
        let is_recent = |closed_at: Monotonic| now - closed_at.max(since) < INFO_WAIT;
        let is_awaited = |server: &&mut Server| {
            let is_closed = server.down_since.is_none() && !server.contact.link.is_open();
            is_closed && is_recent(server.contact.pulse.silent_since().unwrap_or(since))
        };
        let mut has_closed = false;
        for server in self.servers.values_mut().map(Box::as_mut).filter(is_awaited) {
            has_closed = true;
            if server.contact.link.has_rested(RECONNECT_PAUSE, now) {
                server.contact.restart(&mut context.out, now);
                context.wake(now);
            }
        }
        has_closed
    }

    /// The replica that a request promotes. While the primary works, one that lacks writes is promoted only
    /// if the operator names it.
    pub(super) fn choose(&self, request: Request, now: Monotonic) -> Option<ServerId> {
        if let Request::Given(id) = request {
            let is_replica = id != self.primary;
            return self.servers.get(&id).filter(|server| is_replica && server.is_reachable()).map(|_| id);
        }
        let best = self.candidates(now).into_iter().next()?;
        let is_fit = match best.standing {
            Standing::Good => true,
            Standing::Doubtful(_) => !self.primary().is_reachable(),
            Standing::Excluded(_) => false,
        };
        is_fit.then_some(best.id)
    }

    /// Promotes this replica with the primary's help, if that is possible.
    pub(super) fn select_for_operator(&mut self, context: &mut Context, id: ServerId, now: Monotonic) {
        self.tell(context, Level::Warning, "+selected-slave", Subject::Server(id), "");
        self.explain_choice(context, id, now);
        debug_assert!(self.is_failover_saved(context), "an epoch is on disk before a handover");
        self.set_stage(Stage::Handover { to: id }, now);
        self.explain_handover(context, id, now);
        sometimes!("sentinel: handover begins");
        match self.tell_to_hand_over(context, id, now) {
            Ok(()) => {}
            Err(_) if self.yields_to_other_handover() => {
                self.abort(context, "-failover-abort-in-progress", now)
            }
            Err(reason) => self.fail_handover(context, id, reason, now),
        }
    }

    /// Whether a coordinated failover ends without a word to the primary, which has got no FAILOVER from this
    /// sentinel. FAILOVER ABORT would give it its role back, though its replica may have taken over.
    fn yields_to_other_handover(&self) -> bool {
        let info = &self.primary().info;
        let is_handing_over = !info.failover.is_empty() && info.failover != "no-failover";
        self.is_coordinated() && (is_handing_over || info.role == Role::Replica)
    }

    fn is_coordinated(&self) -> bool {
        self.failover.as_ref().is_some_and(|failover| failover.request == Some(Request::Coordinated))
    }

    /// Tells the primary to hand its role over to this replica. An error says why that is impossible.
    fn tell_to_hand_over(
        &mut self,
        context: &mut Context,
        to: ServerId,
        now: Monotonic,
    ) -> Result<(), &'static str> {
        let primary = self.primary();
        if !primary.is_reachable() || primary.info.role != Role::Primary {
            return Err("the primary does not answer");
        }
        if primary.info.failover.is_empty() {
            return Err("the primary has no FAILOVER command");
        }
        let address = &self.servers[&to].address;
        let is_target = |(host, port): &&(String, u16)| Address::new(host, *port).is_same(address);
        // The primary compares the host as text, so it gets its own spelling.
        let target = primary.info.replicas.iter().find(is_target).cloned();
        let (host, port) = target.ok_or("the replica is not connected to the primary")?;
        let limit = self.handover_limit();
        let millis = limit.as_millis().to_string().into_bytes();
        let word = |text: &str| text.as_bytes().to_vec();
        let transaction = [
            vec![self.command("MULTI")],
            vec![self.command("CLIENT"), word("PAUSE"), millis.clone(), word("WRITE")],
            vec![
                self.command("FAILOVER"),
                word("TO"),
                host.into_bytes(),
                port.to_string().into_bytes(),
                word("TIMEOUT"),
                millis,
            ],
        ];
        let exec = self.command("EXEC");
        let Some(primary) = self.servers.get_mut(&self.primary) else { return Ok(()) };
        for request in &transaction {
            primary.contact.link.ask(&mut context.out, request, Question::Anything);
        }
        primary.contact.link.ask(&mut context.out, &[exec], Question::Handover);
        primary.paused_until = Some(now + limit);
        context.wake(now + POLL);
        Ok(())
    }

    /// How long writes may wait for a handover. Sentinels whose hello messages wait too must not consider the
    /// primary down.
    fn handover_limit(&self) -> Duration {
        HANDOVER_MAX.min(self.options.failover_timeout).min(self.options.down_after / 2)
    }

    /// Asks the replica whether it has its new role, until it is too late.
    pub(super) fn continue_handover(&mut self, context: &mut Context, to: ServerId, now: Monotonic) {
        let Some(since) = self.failover.as_ref().map(|failover| failover.since) else { return };
        if now - since > self.handover_limit() + GRACE {
            self.fail_handover(context, to, "the replica did not take over in time", now);
            // Writes have waited long enough.
            if let Some(Failover { stage: Stage::CatchingUp { .. }, .. }) = self.failover {
                self.begin_promotion(context, to, now);
            }
            return;
        }
        if self.has_given_up_handover(since) {
            return self.fail_handover(context, to, "the primary has ended its FAILOVER; see its log", now);
        }
        self.ask_info(context, to, POLL, now);
        self.ask_info(context, self.primary, POLL, now);
        context.wake(now + POLL);
    }

    /// Whether the primary has accepted FAILOVER since then, and is a plain primary again.
    fn has_given_up_handover(&self, since: Monotonic) -> bool {
        let primary = self.primary();
        let has_reported = primary.told_at.is_some_and(|told| told >= since && primary.said_at > Some(told));
        has_reported && primary.info.role == Role::Primary && primary.info.failover == "no-failover"
    }

    /// The primary has answered the transaction that asks for a handover.
    pub(super) fn on_handover_reply(&mut self, context: &mut Context, reply: &Value, now: Monotonic) {
        let Some(Failover { stage: Stage::Handover { to }, .. }) = self.failover else { return };
        let refusal = match reply {
            Value::Array(replies) => replies.iter().find_map(Value::as_error),
            reply => reply.as_error(),
        };
        let Some(refusal) = refusal.map(String::from_utf8_lossy) else {
            return self
                .servers
                .get_mut(&self.primary)
                .into_iter()
                .for_each(|server| server.told_at = Some(now));
        };
        // Then another sentinel replaces this primary, or has just done so. To promote a second replica would
        // give two primaries the same epoch.
        if HANDED_OVER.iter().any(|text| refusal.contains(text)) {
            self.abort(context, "-failover-abort-in-progress", now);
        } else {
            self.fail_handover(context, to, &refusal, now);
        }
    }

    /// The primary does not hand its role over.
    fn fail_handover(&mut self, context: &mut Context, to: ServerId, reason: &str, now: Monotonic) {
        self.tell(context, Level::Warning, "-coordinated-failover", Subject::Primary, &format!("#{reason}"));
        self.explain_refusal(context, reason, now);
        sometimes!("sentinel: handover fails");
        self.ask_primary(context, &["FAILOVER", "ABORT"]);
        if self.is_coordinated() {
            self.ask_primary(context, &["CLIENT", "UNPAUSE"]);
            self.set_pause(None);
            self.abort(context, "-failover-abort-master-timeout", now);
        } else if self.primary().is_reachable() {
            let limit = self.handover_limit();
            self.ask_primary(context, &["CLIENT", "PAUSE", &limit.as_millis().to_string(), "WRITE"]);
            self.set_pause(Some(now + limit));
            self.set_stage(Stage::CatchingUp { to }, now);
            sometimes!("sentinel: pauses writes in place of a handover");
            context.wake(now + POLL);
        } else {
            self.begin_promotion(context, to, now);
        }
    }

    /// Sends a command to the primary whose reply does not matter.
    fn ask_primary(&mut self, context: &mut Context, words: &[&str]) {
        let mut request: Vec<Vec<u8>> = words.iter().map(|word| word.as_bytes().to_vec()).collect();
        request[0] = self.command(words[0]);
        if let Some(primary) = self.servers.get_mut(&self.primary) {
            primary.contact.link.ask(&mut context.out, &request, Question::Anything);
        }
    }

    fn set_pause(&mut self, until: Option<Monotonic>) {
        if let Some(primary) = self.servers.get_mut(&self.primary) {
            primary.paused_until = until;
        }
    }

    /// Promotes the replica once it has received all writes, or if it takes too long.
    pub(super) fn continue_catching_up(&mut self, context: &mut Context, to: ServerId, now: Monotonic) {
        let Some(since) = self.failover.as_ref().map(|failover| failover.since) else { return };
        let primary = self.primary();
        let replica = self.servers.get(&to);
        // An earlier reply of the primary does not contain the last writes.
        let is_final = primary.said_at.is_some_and(|said| said > since);
        let has_all = is_final && replica.is_some_and(|replica| replica.info.offset >= primary.info.offset);
        if has_all || now - since > self.handover_limit() {
            return self.begin_promotion(context, to, now);
        }
        self.ask_info(context, self.primary, POLL, now);
        self.ask_info(context, to, POLL, now);
        context.wake(now + POLL);
    }

    /// Tells the old primary to follow the new one. This closes its clients, so it waits until the other
    /// sentinels have been told where the new one is. False while it waits.
    pub(super) fn reconfigure_replaced(&mut self, context: &mut Context, now: Monotonic) -> bool {
        if self.announced_at.is_none() {
            return false;
        }
        let old = self.failover.as_mut().and_then(|failover| failover.replaced.take());
        let new = self.primary().address.clone();
        if let Some(old) = old
            && self.tell_to_follow(context, old, Some(new), now)
        {
            self.tell(context, Level::Notice, "+slave-reconf-sent", Subject::Server(old), "");
        }
        true
    }
}
