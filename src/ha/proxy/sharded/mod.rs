//! A client's connection to a strong cluster. Replies return in the order of the requests.
//!
//! Requests with keys are under way at several shards at once, and take effect in order within a slot. All others wait for
//! the earlier ones, and later ones wait for them.
//!
//! A request goes elsewhere only after its shard has said that it did not run. That shard ends the session too, so that no
//! later request overtakes it. The connection takes a new map of slots only while no request is under way.
//!
//! | file | what it has |
//! |---|---|
//! | `route` | where a request belongs |
//! | `pending`, `merging` | a request with its parts, and how their replies become one |
//! | `sessions` | the client's sessions at the shards |
//! | `scripts` | the scripts that it has sent |

mod merging;
mod pending;
mod route;
mod scripts;
mod sessions;

use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};

pub use merging::{Merge, Rule};
pub use route::{Piece, Route, ScriptUse, Target};

use super::branch::Branch;
use super::frames::{Flags, Frame, Malformed};
use super::relay::Loss;
use super::slots::{Shard, SlotMap};
use pending::Pending;
use scripts::SentScripts;
use sessions::Sessions;

/// Redirected requests wait between these times, the longer the more often it has happened.
const RETRY_MIN: Duration = Duration::from_millis(2);
const RETRY_MAX: Duration = Duration::from_millis(250);

/// The requests of a client, and its branches.
#[derive(Debug)]
pub struct Sharded<L> {
    sessions: Sessions<L>,
    map: Rc<SlotMap>,
    requests: VecDeque<Pending>,
    /// The number of the oldest of them, and how many of them have been given to branches.
    first_number: u64,
    sent: usize,
    request_bytes: usize,
    reply_bytes: usize,
    /// The shard of the transaction that the sent requests leave open.
    transaction: Option<Shard>,
    /// A request that is under way, or has just ended, may change the session.
    may_change_session: bool,
    /// The shard at which RESET is under way.
    reset_at: Option<Shard>,
    /// Since when redirections follow each other without an answer, and when requests are routed again.
    redirected_since: Option<Monotonic>,
    retry_at: Option<Monotonic>,
    scripts: SentScripts,
    loss: Option<Loss>,
}

/// What `Router` passes on.
impl<L> Sharded<L> {
    pub(super) fn new(map: Rc<SlotMap>, number: u64) -> Sharded<L> {
        let home = map.shards().nth(number as usize % map.shards().count().max(1)).unwrap_or_default();
        Sharded {
            sessions: Sessions::new(home),
            map,
            requests: VecDeque::new(),
            first_number: 0,
            sent: 0,
            request_bytes: 0,
            reply_bytes: 0,
            transaction: None,
            may_change_session: false,
            reset_at: None,
            redirected_since: None,
            retry_at: None,
            scripts: SentScripts::default(),
            loss: None,
        }
    }

    pub(super) fn branches(&self) -> &[Branch<L>] {
        &self.sessions.branches
    }

    pub(super) fn branches_mut(&mut self) -> &mut [Branch<L>] {
        &mut self.sessions.branches
    }

    pub(super) fn push(&mut self, request: &[u8], route: Route) {
        self.request_bytes += request.len();
        self.requests.push_back(Pending::new(request, route));
    }

    pub(super) fn unanswered_bytes(&self) -> usize {
        self.request_bytes
    }

    pub(super) fn memory_bytes(&self) -> usize {
        let of_requests = self.requests.capacity() * size_of::<Pending>() + 2 * self.request_bytes;
        of_requests + self.reply_bytes + self.scripts.memory_bytes()
    }

    pub(super) fn retry_at(&self) -> Option<(Monotonic, Monotonic)> {
        self.redirected_since.zip(self.retry_at)
    }
}

/// Frames from the shards.
impl<L> Sharded<L> {
    pub(super) fn on_frame(
        &mut self,
        index: usize,
        frame: &Frame<'_>,
        now: Monotonic,
        out: &mut Vec<u8>,
    ) -> Result<(), Malformed> {
        let branch = &mut self.sessions.branches[index];
        branch.relay.on_frame(frame, now)?;
        branch.partial.extend_from_slice(frame.output);
        if branch.relay.redirection.is_some() {
            self.on_redirection(index, now);
        } else if frame.flags.has(Flags::ANSWERS) {
            self.on_answer(index, out)?;
        } else if !frame.flags.has(Flags::PARTIAL) {
            out.append(&mut std::mem::take(&mut branch.partial));
            self.redirected_since.take_if(|_| branch.relay.is_blocked() && self.retry_at.is_none());
        }
        Ok(())
    }

    fn on_redirection(&mut self, index: usize, now: Monotonic) {
        sometimes!("proxy: requests are redirected");
        let branch = &mut self.sessions.branches[index];
        if let (Some((number, _)), Some(Some(slot))) = (branch.unanswered.front(), branch.relay.redirection) {
            self.requests[(number - self.first_number) as usize].learn_slot(slot);
        }
        branch.unanswered.clear();
        let since = *self.redirected_since.get_or_insert(now);
        self.retry_at = Some(now + ((now - since) / 4).clamp(RETRY_MIN, RETRY_MAX));
        self.scripts.forget_shards();
    }

    fn on_answer(&mut self, index: usize, out: &mut Vec<u8>) -> Result<(), Malformed> {
        let branch = &mut self.sessions.branches[index];
        let (number, part) = branch.unanswered.pop_front().ok_or(Malformed("a frame answers no request"))?;
        let (pending, mut reply) =
            (&mut self.requests[(number - self.first_number) as usize], std::mem::take(&mut branch.partial));
        if !pending.is_whole {
            out.extend(reply.drain(merging::reply_bytes(&reply)..));
        }
        self.reply_bytes += reply.len();
        (pending.parts[part].reply, pending.lacking) = (Some(reply), pending.lacking - 1);
        self.release(out);
        Ok(())
    }

    /// Gives the client the replies that no earlier request holds up.
    fn release(&mut self, out: &mut Vec<u8>) {
        while let Some(pending) = self.requests.pop_front_if(|it| it.is_answered() && self.loss.is_none()) {
            self.loss = pending.write_reply(self.first_number, out).err();
            self.request_bytes -= pending.request.len();
            self.reply_bytes -= pending.reply_bytes();
            (self.first_number, self.sent) = (self.first_number + 1, self.sent.saturating_sub(1));
            self.redirected_since.take_if(|_| self.retry_at.is_none());
        }
        if self.requests.is_empty() {
            self.requests.shrink_to(8);
        }
    }
}

/// Requests for the shards.
impl<L> Sharded<L> {
    pub(super) fn advance(&mut self, map: Rc<SlotMap>, now: Monotonic) -> Result<(), Loss> {
        self.loss.map_or(Ok(()), Err)?;
        let is_in_doubt = |it: &Branch<L>| {
            it.relay.has_been_sent_before() && !it.has_ended() && injected!("rerouted-without-answer")
        };
        if let Some(index) = self.branches().iter().position(is_in_doubt) {
            self.sessions.branches[index].relay.redirection = Some(None);
            self.on_redirection(index, now);
        }
        let is_quiet = self.branches().iter().all(|branch| branch.unanswered.is_empty());
        if self.branches().iter().any(|it| it.relay.has_ended())
            || self.retry_at.is_some_and(|at| !is_quiet || now < at)
        {
            return Ok(());
        }
        if is_quiet {
            self.settle(map)?;
        }
        while self.sent < self.requests.len() && self.may_send_next() {
            self.send_next();
        }
        Ok(())
    }

    /// Does what is possible only while no request is under way. Then the oldest request without a reply is sent next.
    fn settle(&mut self, map: Rc<SlotMap>) -> Result<(), Loss> {
        let was_redirected = self.retry_at.take().is_some();
        if let Some(shard) = self.reset_at.take().filter(|_| !was_redirected) {
            self.sessions.keep_only(shard);
        }
        if std::mem::take(&mut self.may_change_session) {
            self.sessions.align()?;
        }
        if was_redirected || !Rc::ptr_eq(&map, &self.map) {
            self.sessions.follow(&map);
            self.map = map;
        }
        let open =
            self.sessions.with_transaction().filter(|branch| branch.relay.settings().is_in_transaction);
        (self.transaction, self.sent) = (open.map(|branch| branch.shard), 0);
        Ok(())
    }

    fn may_send_next(&self) -> bool {
        let Some(before) = self.sent.checked_sub(1).map(|at| &self.requests[at].route.target) else {
            return true;
        };
        match self.transaction {
            Some(_) => !before.ends_transaction(),
            // Messages follow the replies of a subscriber, and would change their order with those that are held up.
            None => {
                before.is_concurrent()
                    && self.requests[self.sent].route.target.is_concurrent()
                    && !self.sessions.is_subscribed()
            }
        }
    }

    fn send_next(&mut self) {
        let (shard, number) = (self.shard_of_next(), self.first_number + self.sent as u64);
        let pending = &mut self.requests[self.sent];
        self.sent += 1;
        match shard {
            _ if pending.is_answered() => return,
            Some(shard) => pending.assign_whole(shard),
            None => pending.assign_parts(&self.map, self.sessions.home),
        }
        for (index, part) in pending.parts.iter().enumerate().filter(|(_, part)| part.reply.is_none()) {
            let (request, branch) = (pending.request_of(index), self.sessions.at(part.shard));
            let changed =
                pending.route.script.as_ref().and_then(|it| self.scripts.on_request(it, request, part.shard));
            branch.relay.push(changed.as_deref().unwrap_or(request));
            branch.unanswered.push_back((number, index));
        }
        self.may_change_session |= !pending.route.target.is_concurrent();
        match pending.route.target {
            Target::Multi => self.transaction = shard,
            Target::Reset => self.reset_at = shard,
            _ => {}
        }
    }

    /// `None` if the request has a part for each of several shards.
    fn shard_of_next(&self) -> Option<Shard> {
        let (home, watching) =
            (self.sessions.home, || self.sessions.with_transaction().map(|branch| branch.shard));
        let owner = |slot: Option<u16>| slot.and_then(|slot| self.map.owner(slot)).unwrap_or(home);
        self.transaction.or_else(|| match &self.requests[self.sent].route.target {
            Target::All(_) | Target::Split(..) => None,
            Target::Slot(slot) | Target::Blocking(slot) => Some(owner(Some(*slot))),
            Target::Home | Target::Reset => Some(home),
            Target::Watch(slot) => watching().or(Some(owner(Some(*slot)))),
            Target::Multi => watching().or_else(|| Some(owner(self.first_slot_of_transaction()))),
            Target::Unwatch | Target::EndOfTransaction => watching().or(Some(home)),
        })
    }

    /// Most libraries send a transaction at once. Otherwise it begins at the home, and moves when it is redirected.
    fn first_slot_of_transaction(&self) -> Option<u16> {
        let targets = self.requests.range(self.sent..).map(|pending| &pending.route.target);
        targets.take_while(|target| !target.ends_transaction()).find_map(Target::slot)
    }
}
