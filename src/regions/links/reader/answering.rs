//! What a reader tells its sender after each turn: what it has applied, what may be left out, and that it wants a merge.

use std::time::Duration;

use seawall_base::time::Monotonic;

use super::{Ended, Phase, Reader};
use crate::links::admission;
use crate::links::message::Message;
use crate::links::notice::Notice;
use crate::links::peer::{Incoming, State};
use crate::links::peers::{HEARTBEAT, Local};

/// How long a gap waits for other links to catch up, since they may close it.
const CATCH_UP_MAX: Duration = Duration::from_secs(5);

impl Reader {
    /// Acknowledges what has been applied, and asks for a merge when it is time.
    pub fn answer(&mut self, local: &mut Local<'_>, out: &mut Vec<u8>) -> Result<(), Ended> {
        self.check_membership(local)?;
        self.follow_other_links(local, out);
        self.acknowledge(local, out)?;
        if let Phase::Gap(number, since) = self.phase
            && self.may_merge(since, local)
        {
            // The sender must not stage a batch that this server has: it may have removed its cells since.
            self.send_ack(local, out);
            (self.phase, local.peers.merging) = (Phase::Asked, Some(self.link));
            Message::WantMerge(number).write(out);
        }
        let direct = matches!(self.phase, Phase::Streaming | Phase::Rewinding).then_some(self.writer);
        let link =
            self.state(local).map(|state| Incoming { state, direct, is_behind: self.lag_ms.is_some() });
        local.peers.get(&self.peer)?.incoming.extend(link.map(|link| (self.link, link)));
        Ok(())
    }

    /// Fails if the sender's region has been removed since the link has begun.
    fn check_membership(&self, local: &mut Local<'_>) -> Result<(), Ended> {
        let is_removed =
            local.store.vector.is_removed(&self.peer) && !matches!(self.phase, Phase::Greeting(_));
        let is_joining = local.peers.get(&self.peer)?.has_linked;
        if is_removed && !is_joining { Err(Ended::refused(admission::removal(&self.peer))) } else { Ok(()) }
    }

    /// Tells the sender what it may leave out, and rewinds the link if that does not come.
    fn follow_other_links(&mut self, local: &mut Local<'_>, out: &mut Vec<u8>) {
        let (is_paused, now) = (self.is_paused(local), local.now.mono);
        let Some(extension) = self.extension.as_mut().filter(|_| !matches!(self.phase, Phase::Greeting(_)))
        else {
            return;
        };
        if is_paused {
            return extension.needs.note_pause(now);
        }
        let direct = local.peers.direct_writers(self.writer);
        let (gives_up, passing_from) =
            (extension.needs.give_up(&local.store.vector, &direct, now), extension.passing_from);
        extension.needs.tell(direct, now, out);
        if gives_up {
            self.send_ack(local, out);
            Notice::Rewind(passing_from).send(out);
            local.peers.reports.remove(&self.link);
            self.phase = Phase::Rewinding;
        }
    }

    /// A sender that knows notices asks when a client waits. Any other is told of each write.
    fn acknowledge(&mut self, local: &mut Local<'_>, out: &mut Vec<u8>) -> Result<(), Ended> {
        let is_news = |dot: crate::Dot| dot.writer != local.peers.writer && !self.acknowledged.covers(dot);
        if local.now.mono < self.ack_at
            && (self.extension.is_some() || !local.store.vector.dots().any(is_news))
        {
            return Ok(());
        }
        self.send_ack(local, out);
        // A sender that does not read from this server has no other way to learn that its keys may expire.
        let is_unheard = local.now.mono > local.peers.get(&self.peer)?.ack_at + 5 * HEARTBEAT;
        if let Some(extension) = self.extension.as_mut().filter(|_| is_unheard && local.may_walk) {
            let changes = local.store.extensions().beyond(&extension.told_extensions);
            extension.told_extensions.join(&changes);
            Notice::Extensions(local.now.wall.millis(), changes).send(out);
        }
        Ok(())
    }

    fn send_ack(&mut self, local: &Local<'_>, out: &mut Vec<u8>) {
        let changes = local.store.vector.beyond(&self.acknowledged);
        self.acknowledged.join(&changes);
        self.ack_at = local.now.mono + HEARTBEAT;
        Message::Ack(local.now.wall.millis(), changes).write(out);
    }

    fn may_merge(&self, since: Monotonic, local: &Local<'_>) -> bool {
        let mut others = local
            .peers
            .all
            .iter()
            .filter(|it| it.state() == State::Streaming && it.progress.region != self.peer);
        let is_free = local.peers.merging.is_none()
            && !local.store.has_pending_keys()
            && !local.store.has_staged_parts();
        is_free
            && local.may_apply
            && (others.all(|it| it.heartbeat_at > since + HEARTBEAT) || local.now.mono > since + CATCH_UP_MAX)
    }

    fn state(&self, local: &Local<'_>) -> Option<State> {
        match self.phase {
            _ if self.is_paused(local) => Some(State::Paused),
            Phase::Greeting(_) | Phase::Resuming => None,
            Phase::Streaming | Phase::Rewinding => Some(State::Streaming),
            _ => Some(State::Merging),
        }
    }
}
