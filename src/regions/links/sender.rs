//! The end of a link that sends batches.

use seawall_base::time::Monotonic;
use seawall_base::{injected, tuned};

use super::merge::Export;
use super::message::Message;
use super::peers::{HEARTBEAT, Local, Outgoing, Peers};
use crate::format::codec::{Dot, Output};
use crate::vector::Vector;

const GROWTH_BYTES_MAX: u64 = 4 << 20;
/// A frame has about this much of the backlog. The reader applies it in one go.
const STEP_BYTES: usize = 64 << 10;

enum Phase {
    /// The reader's vector has not come yet.
    Greeting,
    Resuming,
    Streaming,
    /// The reader has been told of a gap.
    Waiting,
    /// The reader wants a merge. It begins when no key is pending here.
    Asked,
    Walking(Box<Export>),
    /// The batches from the time of the walk are still being sent.
    Ending,
}

pub struct Sender {
    pub link: u64,
    peer: String,
    phase: Phase,
    /// What the reader has when it has applied all that was sent.
    theirs: Vector,
    /// The offset in the backlog.
    offset: u64,
    /// The end of the backlog at the last step.
    end_seen: u64,
    /// A heartbeat, or the end of a merge. It must follow the batches before its offset.
    queued: Option<(u64, Message<'static>)>,
    gaps: u64,
    heartbeat_at: Monotonic,
    seed: u64,
}

impl Sender {
    pub fn new(peer: &str, peers: &mut Peers, seed: u64) -> Sender {
        let (link, peer, (theirs, heartbeat_at)) = (peers.new_link(), peer.to_owned(), Default::default());
        Sender {
            link,
            peer,
            phase: Phase::Greeting,
            theirs,
            offset: 0,
            end_seen: 0,
            queued: None,
            gaps: 0,
            heartbeat_at,
            seed,
        }
    }

    pub fn is_streaming(&self) -> bool {
        matches!(self.phase, Phase::Streaming)
    }

    pub fn on_message(
        &mut self,
        message: Message<'_>,
        local: &mut Local<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), String> {
        match (message, &self.phase) {
            (Message::Hello(writer, clock_ms, vector), Phase::Greeting) => {
                Message::Hello(local.peers.writer, local.now.wall.millis(), local.store.vector.clone())
                    .write(out);
                self.on_hello(writer, clock_ms, vector, local)?;
            }
            (Message::Ack(clock_ms, changes), _) => self.on_ack(clock_ms, &changes, local)?,
            (Message::WantMerge(gap), Phase::Waiting) if gap == self.gaps => self.phase = Phase::Asked,
            // It has crossed the message that ended its gap.
            (Message::WantMerge(_), _) => {}
            _ => return Err("an unexpected message has arrived".into()),
        }
        Ok(())
    }

    fn on_hello(
        &mut self,
        writer: u64,
        clock_ms: i64,
        mut vector: Vector,
        local: &mut Local<'_>,
    ) -> Result<(), String> {
        // A writer has all its own batches.
        vector.raise(Dot { time: u64::MAX, writer }, "");
        if injected!("region-filters-by-region") {
            let of_region = local.store.vector.writers().iter().filter(|it| it.region == self.peer);
            of_region.for_each(|it| vector.raise(it.last, ""));
        }
        let link = Outgoing { writer, acknowledged: Vector::default(), needed: 0 };
        local.peers.get(&self.peer)?.outgoing.insert(self.link, link);
        self.phase = Phase::Resuming;
        self.on_ack(clock_ms, &vector, local)
    }

    fn on_ack(&mut self, clock_ms: i64, changes: &Vector, local: &mut Local<'_>) -> Result<(), String> {
        let (writer, peer) = (local.peers.writer, local.peers.get(&self.peer)?);
        let link = peer.outgoing.get_mut(&self.link).ok_or("the peer has been forgotten")?;
        link.acknowledged.join(changes);
        self.theirs.join(changes);
        let confirmed = link.acknowledged.time_of(writer);
        peer.note_confirmed(confirmed);
        peer.note_clock(clock_ms, local.now);
        (self.theirs.writers().len() <= 2 * crate::WRITERS_MAX)
            .then_some(())
            .ok_or_else(|| "too many writers".into())
    }

    /// Sends what is due. True if there is more at once.
    pub fn step(&mut self, local: &mut Local<'_>, out: &mut Vec<u8>) -> Result<bool, String> {
        self.check_gap(local, out)?;
        self.keep_alive(local, out);
        let sends = matches!(self.phase, Phase::Streaming | Phase::Walking(_) | Phase::Ending);
        let has_more = sends && self.walk(local, out) | self.keep_up(local, out)?;
        if let Some(link) = local.peers.get(&self.peer)?.outgoing.get_mut(&self.link) {
            link.needed = if sends { self.offset } else { u64::MAX };
        }
        Ok(has_more)
    }

    fn check_gap(&mut self, local: &mut Local<'_>, out: &mut Vec<u8>) -> Result<(), String> {
        match (&self.phase, self.theirs.covers_all(&local.store.backlog.missing)) {
            (Phase::Resuming | Phase::Waiting | Phase::Asked, true) => {
                self.phase = Phase::Streaming;
                Message::Resume.write(out);
            }
            (Phase::Resuming | Phase::Streaming, false) => {
                (self.phase, self.gaps, self.queued) = (Phase::Waiting, self.gaps + 1, None);
                Message::Gap(self.gaps).write(out);
            }
            (Phase::Asked, false) if !local.store.has_pending_keys() => self.begin_merge(local, out)?,
            (Phase::Walking(_) | Phase::Ending, false) => {
                return Err("the backlog lacks batches from the time of the merge".into());
            }
            _ => {}
        }
        Ok(())
    }

    fn begin_merge(&mut self, local: &mut Local<'_>, out: &mut Vec<u8>) -> Result<(), String> {
        let vector = &local.store.vector;
        local.peers.get(&self.peer)?.note_sent(vector.latest_time());
        Message::MergeBegin(self.seed, vector.clone()).write(out);
        self.phase = Phase::Walking(Box::new(Export::new(self.seed, vector.clone(), self.theirs.clone())));
        self.theirs.join(vector);
        self.offset = local.store.backlog.end();
        Ok(())
    }

    fn keep_alive(&mut self, local: &Local<'_>, out: &mut Vec<u8>) {
        if local.now.mono < self.heartbeat_at || matches!(self.phase, Phase::Greeting) {
            return;
        }
        self.heartbeat_at = local.now.mono + HEARTBEAT;
        if !(self.is_streaming() && self.queued.is_none() && local.may_walk) {
            return Message::Batches(b"").write(out);
        }
        let heartbeat = Message::Heartbeat(local.peers.progress(&local.store.vector, local.now));
        self.queued = Some((local.store.backlog.end(), heartbeat));
    }

    /// True if the walk of a merge can go on at once.
    fn walk(&mut self, local: &Local<'_>, out: &mut Vec<u8>) -> bool {
        let (Phase::Walking(export), true) = (&mut self.phase, local.may_walk) else { return false };
        if !export.slice(local, out) {
            self.phase = Phase::Ending;
            self.queued = Some((local.store.backlog.end(), Message::MergeEnd(local.store.vector.clone())));
        }
        true
    }

    /// Sends a frame more than the backlog has grown since the last step, so that many clients do not outrun one link.
    fn keep_up(&mut self, local: &mut Local<'_>, out: &mut Vec<u8>) -> Result<bool, String> {
        let end = local.store.backlog.end();
        let goal = self.offset + (end - std::mem::replace(&mut self.end_seen, end)).min(GROWTH_BYTES_MAX);
        while self.offset < goal && self.send_batches(local, out)? {}
        self.send_batches(local, out)
    }

    fn send_batches(&mut self, local: &mut Local<'_>, out: &mut Vec<u8>) -> Result<bool, String> {
        let end = self.queued.as_ref().map_or(local.store.backlog.end(), |(offset, _)| *offset);
        let mut batches = Vec::with_capacity((end - self.offset).min(2 * STEP_BYTES as u64) as usize);
        self.offset = self.collect(local, end, &mut batches)?;
        if !batches.is_empty() {
            Message::Batches(&batches).write(out);
        }
        if let Some((_, message)) = self.queued.take_if(|_| self.offset == end) {
            message.write(out);
            self.phase = Phase::Streaming;
        }
        Ok(self.offset < local.store.backlog.end())
    }

    /// Copies the next batches that the reader lacks, and returns the offset behind them.
    fn collect(&mut self, local: &mut Local<'_>, end: u64, batches: &mut Vec<u8>) -> Result<u64, String> {
        let (peer, mut left) = (local.peers.get(&self.peer)?, tuned!(STEP_BYTES, 100..=2000));
        for (batch, behind) in local.store.backlog.read(self.offset).take_while(|(_, behind)| *behind <= end)
        {
            if !self.theirs.covers(batch.dot) {
                self.theirs.raise(batch.dot, "");
                peer.note_sent(batch.dot.time);
                batches.text(batch.bytes);
            }
            let Some(rest) = left.checked_sub(batch.bytes.len()) else { return Ok(behind) };
            left = rest;
        }
        Ok(end)
    }
}
