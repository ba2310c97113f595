//! The end of a link that sends batches.

use std::collections::BTreeMap;

use seawall_base::time::Monotonic;
use seawall_base::{injected, tuned};

use super::admission::{self, Side};
use super::merge::Export;
use super::message::Message;
use super::notice::{Notice, Obstacle, Standing};
use super::peer::Outgoing;
use super::peers::{HEARTBEAT, Local, Peers};
use super::relay::Omissions;
use super::settling::Settling;
use crate::format::Batch;
use crate::format::codec::{Dot, Input, Output};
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
    /// The reader has been told why it gets nothing, and ends the link.
    Refused,
}

impl Phase {
    fn is_streaming(&self) -> bool {
        matches!(self, Phase::Streaming)
    }
}

/// What only an extended link has.
#[derive(Default)]
struct Extension {
    /// What the reader has said of itself at the beginning, and what it was last told.
    theirs: Standing,
    told: Option<Standing>,
    told_reports: BTreeMap<u64, Vector>,
    omissions: Omissions,
    /// The offset in the backlog from which notices are for this reader.
    passing_from: u64,
    /// [`Peers::want_acks`] as far as the reader has been asked.
    wanted_acks: u64,
    /// The reader's batches that may have extended a TTL.
    extensions: Vector,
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
    /// The size of this server's vector when the link was last found to be admitted.
    checked_writers: usize,
    extension: Option<Box<Extension>>,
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
            checked_writers: usize::MAX,
            extension: None,
        }
    }

    /// For a reader that knows notices.
    #[doc(hidden)]
    pub fn extended(self) -> Sender {
        Sender { extension: Some(Box::default()), ..self }
    }

    pub fn is_streaming(&self) -> bool {
        self.phase.is_streaming()
    }

    pub fn on_message(
        &mut self,
        message: Message<'_>,
        local: &mut Local<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), String> {
        match (message, &self.phase) {
            (Message::Hello(writer, clock_ms, vector), Phase::Greeting) => {
                self.tell_standing(local, out);
                Message::Hello(local.peers.writer, local.now.wall.millis(), local.store.vector.clone())
                    .write(out);
                self.on_hello(writer, clock_ms, vector, local)?;
            }
            (_, Phase::Refused) => {}
            (Message::Batches(items), _) if self.extension.is_some() => {
                for notice in Input(items).items(|input| Notice::parse(input.text()?)) {
                    self.on_notice(notice.ok_or("a damaged notice has arrived")?, local, out)?;
                }
            }
            (Message::Ack(clock_ms, changes), _) => {
                let link = local.peers.get(&self.peer)?.outgoing.get_mut(&self.link);
                link.into_iter().for_each(|link| link.settling.on_ack(&changes));
                self.on_ack(clock_ms, &changes, local)?;
            }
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
        let mut settling = Settling::default();
        settling.on_ack(&vector);
        // A writer has all its own batches.
        vector.raise(Dot { time: u64::MAX, writer }, "");
        if injected!("region-filters-by-region") {
            let of_region = local.store.vector.writers().iter().filter(|it| it.region == self.peer);
            of_region.for_each(|it| vector.raise(it.last, ""));
        }
        let link = Outgoing { writer, acknowledged: Vector::default(), needed: 0, settling };
        let peer = local.peers.get(&self.peer)?;
        peer.outgoing.insert(self.link, link);
        peer.calls += 1;
        local.peers.membership.on_standing(self.extension.as_ref().map(|it| it.theirs));
        self.extension.iter_mut().for_each(|it| it.passing_from = local.store.backlog.end());
        self.phase = Phase::Resuming;
        self.on_ack(clock_ms, &vector, local)
    }

    fn on_ack(&mut self, clock_ms: i64, changes: &Vector, local: &mut Local<'_>) -> Result<(), String> {
        let (writer, peer) = (local.peers.writer, local.peers.get(&self.peer)?);
        let link = peer.outgoing.get_mut(&self.link).ok_or("the peer has been forgotten")?;
        link.acknowledged.join(changes);
        self.theirs.join(changes);
        let (confirmed, reader) = (link.acknowledged.time_of(writer), link.writer);
        if peer.was_dialled(reader) {
            peer.note_confirmed(confirmed);
            peer.note_clock(clock_ms, local.now);
            peer.ack_at = local.now.mono;
        }
        (self.theirs.writers().len() <= 2 * crate::WRITERS_MAX)
            .then_some(())
            .ok_or_else(|| "too many writers".into())
    }

    fn on_notice(
        &mut self,
        notice: Notice<'_>,
        local: &mut Local<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), String> {
        let Some(extension) = &mut self.extension else { return Ok(()) };
        match notice {
            Notice::Standing(standing) => extension.theirs = standing,
            Notice::Direct(writers) => extension.omissions.direct = writers,
            Notice::Rewind(passing_from) => self.rewind(passing_from, local, out)?,
            Notice::Extensions(clock_ms, changes) => {
                extension.extensions.join(&changes);
                let is_complete = local.store.vector.covers_all(&extension.extensions);
                local.peers.follow_members(&local.store.vector, local.now.mono);
                let peer = local.peers.get(&self.peer)?;
                // One of two primaries cannot tell which TTLs the other has extended.
                let is_alone =
                    |writer| peer.incoming.values().filter_map(|it| it.direct).all(|it| it == writer);
                let writer = peer.outgoing.get(&self.link).map(|link| link.writer);
                if is_complete && writer.is_some_and(|it| peer.was_dialled(it) && is_alone(it)) {
                    peer.extensions_complete_ms = clock_ms;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Begins again with what the reader has acknowledged.
    fn rewind(&mut self, passing_from: u64, local: &mut Local<'_>, out: &mut Vec<u8>) -> Result<(), String> {
        let link = local.peers.get(&self.peer)?.outgoing.get(&self.link);
        let (Some(link), Some(extension), Phase::Streaming | Phase::Waiting) =
            (link, &mut self.extension, &self.phase)
        else {
            return Err("an unexpected message has arrived".into());
        };
        extension.omissions.rewind();
        extension.told_reports.clear();
        extension.passing_from = extension.passing_from.max(passing_from);
        extension.wanted_acks = 0;
        (self.theirs, self.offset, self.queued, self.phase) =
            (link.acknowledged.clone(), 0, None, Phase::Resuming);
        Notice::Rewound.send(out);
        Ok(())
    }

    /// Why the reader may get nothing. This server's data may have changed since the link has begun.
    fn obstacle(&mut self, local: &Local<'_>) -> Option<(Obstacle, String)> {
        let (vector, theirs) =
            (&local.store.vector, self.extension.as_ref().map(|it| it.theirs).unwrap_or_default());
        if vector.is_removed(&self.peer) {
            // A fresh server is admitted when this region has dialled it.
            let is_fresh = admission::is_fresh(&self.theirs, vector);
            return Some((
                if is_fresh { Obstacle::Passing } else { Obstacle::ReaderIsOutside },
                admission::removal(&self.peer),
            ));
        }
        if vector.format() > self.theirs.format().max(theirs.format()) {
            let why =
                format!("region {} has a server of an older version. Upgrade all its servers", self.peer);
            return Some((Obstacle::Lasting, why));
        }
        if std::mem::replace(&mut self.checked_writers, vector.writers().len()) == vector.writers().len() {
            return None;
        }
        let own = Side { region: &local.peers.region, vector, has_keys: !local.keyspace.is_empty() };
        let link = local.peers.all.iter().find_map(|peer| peer.outgoing.get(&self.link))?;
        let reader = Side { region: &self.peer, vector: &link.acknowledged, has_keys: theirs.has_keys };
        let refusal = admission::check(own, reader).err()?;
        let is_outside = refusal.outsider.as_ref() == Some(&self.peer);
        Some((if is_outside { Obstacle::ReaderIsOutside } else { Obstacle::Lasting }, refusal.reason))
    }

    /// Whether the reader may get anything.
    fn admit(&mut self, local: &mut Local<'_>, out: &mut Vec<u8>) -> Result<bool, String> {
        if matches!(self.phase, Phase::Greeting | Phase::Refused) {
            return Ok(false);
        }
        let Some((obstacle, why)) = self.obstacle(local) else {
            let is_member = local.store.vector.is_member(&self.peer);
            local.peers.get(&self.peer)?.has_linked |= !is_member;
            return Ok(true);
        };
        local.peers.close(self.link);
        self.phase = Phase::Refused;
        // A reader of the first format knows only refusals that it finds itself, in the vector that it has just been sent.
        self.extension.iter().for_each(|_| Notice::Refused(obstacle, &why).send(out));
        Ok(false)
    }

    /// Sends what is due. True if there is more at once.
    pub fn step(&mut self, local: &mut Local<'_>, out: &mut Vec<u8>) -> Result<bool, String> {
        if !self.admit(local, out)? {
            return Ok(false);
        }
        self.check_gap(local, out)?;
        self.keep_alive(local, out);
        let sends = matches!(self.phase, Phase::Streaming | Phase::Walking(_) | Phase::Ending);
        let has_more = sends && self.walk(local, out) | self.keep_up(local, out)?;
        self.ask_for_ack(local, out);
        if let Some(link) = local.peers.get(&self.peer)?.outgoing.get_mut(&self.link) {
            link.needed = if sends { self.offset } else { u64::MAX };
        }
        Ok(has_more)
    }

    fn tell_standing(&mut self, local: &Local<'_>, out: &mut Vec<u8>) {
        let standing = local.peers.standing(!local.keyspace.is_empty(), local.now.mono);
        if self.extension.as_mut().is_some_and(|it| it.told.replace(standing) != Some(standing)) {
            Notice::Standing(standing).send(out);
        }
    }

    /// Tells the reader of the batches that were left out. Must precede each message that counts on it having them.
    fn tell_needs(&mut self, out: &mut Vec<u8>) {
        let mut items = Vec::new();
        self.extension.iter_mut().for_each(|it| it.omissions.tell(&mut items));
        if !items.is_empty() {
            Message::Batches(&items).write_briefly(out);
        }
    }

    fn ask_for_ack(&mut self, local: &Local<'_>, out: &mut Vec<u8>) {
        let (wanted, has_sent_all) = (local.peers.wanted_acks, self.offset == local.store.backlog.end());
        if has_sent_all
            && self.is_streaming()
            && self
                .extension
                .as_mut()
                .is_some_and(|it| std::mem::replace(&mut it.wanted_acks, wanted) != wanted)
        {
            self.tell_needs(out);
            Notice::WantAck.send(out);
        }
    }

    fn check_gap(&mut self, local: &mut Local<'_>, out: &mut Vec<u8>) -> Result<(), String> {
        match (&self.phase, self.theirs.covers_all(&local.store.backlog.missing)) {
            (Phase::Resuming | Phase::Waiting | Phase::Asked, true) => {
                self.phase = Phase::Streaming;
                Message::Resume.write(out);
            }
            (Phase::Resuming | Phase::Streaming, false) => {
                (self.phase, self.gaps, self.queued) = (Phase::Waiting, self.gaps + 1, None);
                self.tell_needs(out);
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
        let data_bytes =
            local.keyspace.memory_bytes() + local.store.memory_bytes() - local.store.staged_bytes().0;
        self.extension.iter().for_each(|_| Notice::DataBytes(data_bytes as u64).send(out));
        Message::MergeBegin(self.seed, vector.clone()).write(out);
        self.phase = Phase::Walking(Box::new(Export::new(self.seed, vector.clone(), self.theirs.clone())));
        self.theirs.join(vector);
        self.offset = local.store.backlog.end();
        Ok(())
    }

    fn keep_alive(&mut self, local: &Local<'_>, out: &mut Vec<u8>) {
        if local.now.mono < self.heartbeat_at {
            return;
        }
        self.heartbeat_at = local.now.mono + HEARTBEAT;
        self.tell_standing(local, out);
        if !(self.is_streaming() && self.queued.is_none() && local.may_walk) {
            return Message::Batches(b"").write(out);
        }
        let heartbeat = Message::Heartbeat(local.peers.progress(self.link, &local.store.vector, local.now));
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
        match self.extension {
            _ if batches.is_empty() => {}
            Some(_) => Message::Batches(&batches).write_briefly(out),
            None => Message::Batches(&batches).write(out),
        }
        if let Some((_, message)) = self.queued.take_if(|_| self.offset == end) {
            self.tell_needs(out);
            self.tell_reports(local, out);
            message.write(out);
            if !std::mem::replace(&mut self.phase, Phase::Streaming).is_streaming() {
                // A reader that has started waits for the next heartbeat.
                self.heartbeat_at = local.now.mono;
            }
        }
        Ok(self.offset < local.store.backlog.end())
    }

    fn tell_reports(&mut self, local: &Local<'_>, out: &mut Vec<u8>) {
        let Some(Extension { omissions, told_reports, .. }) = self.extension.as_deref_mut() else { return };
        let had_some = !told_reports.is_empty();
        let reports = local.peers.reports_for(&self.peer, &omissions.direct, told_reports);
        if had_some || !reports.is_empty() {
            Notice::Reports(reports).send(out);
        }
    }

    /// Copies the next batches that the reader lacks, and the notices between them. Returns the offset behind them.
    fn collect(&mut self, local: &mut Local<'_>, end: u64, items: &mut Vec<u8>) -> Result<u64, String> {
        let (peer, mut left) = (local.peers.get(&self.peer)?, tuned!(STEP_BYTES, 100..=2000));
        for (item, behind) in local.store.backlog.read(self.offset).take_while(|(_, behind)| *behind <= end) {
            let is_sent = match Batch::parse(item) {
                Some(batch) if self.theirs.covers(batch.dot) => false,
                Some(batch) => {
                    self.theirs.raise(batch.dot, "");
                    peer.note_sent(batch.dot.time);
                    // A merge pauses the reader's other links.
                    !(self.phase.is_streaming()
                        && self.extension.as_mut().is_some_and(|it| it.omissions.omit(batch.dot)))
                }
                None => self.extension.as_ref().is_some_and(|it| it.wants(item)),
            };
            if is_sent {
                self.extension.iter_mut().for_each(|it| it.omissions.tell(items));
                items.text(item);
            }
            let Some(rest) = left.checked_sub(item.len()) else { return Ok(behind) };
            left = rest;
        }
        Ok(end)
    }
}

impl Extension {
    fn wants(&self, notice: &[u8]) -> bool {
        matches!(Notice::parse(notice), Some(Notice::Passing(offset, _)) if offset >= self.passing_from)
    }
}
