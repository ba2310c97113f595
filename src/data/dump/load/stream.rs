//! Reading streams: nodes, then counts and IDs, then groups, then idempotent producers.

use std::collections::BTreeMap;

use super::{counts, pack};
use crate::dump::form::Form;
use crate::dump::reader::Reader;
use crate::types::stream::{
    ConsumerId, Group, Log, Pending, ProducerCounts, ProducerLimits, Producers, Stream, StreamId, Unordered,
};

/// When a pending entry was last delivered (Unix time in milliseconds), and how many times. Its consumer is
/// read later.
type Delivered = (i64, i64);

/// A stream that is being read.
#[derive(Debug)]
pub(super) struct Building {
    form: Form,
    pub(super) stream: Stream,
    stage: Stage,
    unordered: Unordered,
}

/// Sorting may make a stream this many times larger. An entry repeats at most the names of its node, and with Redis's
/// default limits a node has 100 entries.
const SORTED_GROWTH_MAX: usize = 256;

/// What to read next, and how many of it are left.
#[derive(Debug)]
enum Stage {
    Nodes(usize),
    Groups(usize),
    /// A group is being read. The number is that of the groups after it.
    Group(Box<GroupBuilding>, usize),
    /// Idempotent producers.
    Producers(usize),
    Ended,
}

impl Building {
    pub(super) fn begin(form: Form, from: &mut Reader<'_>) -> Option<Building> {
        Some(Building {
            form,
            stream: Stream::default(),
            stage: Stage::Nodes(from.count()?),
            unordered: Unordered::default(),
        })
    }

    pub(super) fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Stream> {
        while !matches!(self.stage, Stage::Ended) {
            from.whole(|from| self.step(from))?;
        }
        Some(std::mem::take(&mut self.stream))
    }

    fn step(&mut self, from: &mut Reader<'_>) -> Option<()> {
        let (form, stream) = (self.form, &mut self.stream);
        match &mut self.stage {
            Stage::Nodes(0) if !self.unordered.is_empty() => {
                let (bytes, sorted_bytes) = self.unordered.bytes_with(stream.log());
                (sorted_bytes / SORTED_GROWTH_MAX <= bytes).then_some(())?;
                from.check_allocation(sorted_bytes)?;
                let sorted = std::mem::take(&mut self.unordered).sorted_with(stream.log())?;
                *stream.log_mut() = sorted;
                from.correct("the order of the entries");
            }
            Stage::Nodes(0) => {
                figures(from, form, &mut stream.log_mut())?;
                self.stage = Stage::Groups(from.count()?);
            }
            Stage::Nodes(left) => {
                let base = id_of((*from.text()?).try_into().ok()?);
                let node = pack::padded(from)?;
                let mut add = |node: &[u8]| {
                    stream.log_mut().add_node(base, node.to_vec()) || self.unordered.add(base, node.to_vec())
                };
                if !add(&node) {
                    add(&counts::node(&node)?).then_some(())?;
                    from.correct("the number of entries or elements of a node");
                }
                *left -= 1;
            }
            Stage::Groups(0) if form.has_producers() => {
                let limits = ProducerLimits::new(from.length()?, from.length()?)?;
                // These forms have limits also for a stream that is yet to get the configured ones.
                if limits != ProducerLimits::default() {
                    stream.producers_mut().set_limits(limits);
                }
                self.stage = Stage::Producers(from.count()?);
            }
            Stage::Groups(0) => self.stage = Stage::Ended,
            Stage::Producers(0) => {
                let counts = ProducerCounts { added: from.length()?, duplicates: from.length()? };
                stream.producers_mut().set_counts(counts);
                self.stage = Stage::Ended;
            }
            Stage::Producers(left) => {
                producer(from, &mut stream.producers_mut())?;
                *left -= 1;
            }
            Stage::Ended => {}
            Stage::Groups(left) => {
                let group = GroupBuilding::begin(from, form, stream.log())?;
                self.stage = Stage::Group(Box::new(group), *left - 1);
            }
            Stage::Group(building, left) => {
                if let Some(group) = building.step(from, form)? {
                    if !stream.groups_mut().create(&building.name, group) {
                        return None;
                    }
                    self.stage = Stage::Groups(*left);
                }
            }
        }
        Some(())
    }
}

/// Reads the counts and IDs of a stream. If they contradict the entries, they are corrected.
fn figures(from: &mut Reader<'_>, form: Form, log: &mut Log) -> Option<()> {
    let (len, last_id) = (from.length()?, id(from)?);
    if log.is_empty() && len > 0 {
        // The file says that there are entries, but has none. So entries are lost, and not only their number
        // is wrong.
        return None;
    }
    let (found, newest_id) = (log.len() as u64, log.last_live_id());
    if len != found {
        from.correct("the number of entries");
    }
    if last_id < newest_id {
        from.correct("the last ID");
    }
    let (added, max_deleted_id) = match form {
        Form::StreamOld => (found, StreamId::MIN),
        _ => {
            // The first ID is ignored, because the entries show it.
            let (_first_id, max_deleted_id) = (id(from)?, id(from)?);
            (from.length()?, max_deleted_id)
        }
    };
    if added < found {
        from.correct("the number of entries ever added");
    }
    if max_deleted_id > last_id.max(newest_id) {
        from.correct("the greatest deleted ID");
    }
    log.set_figures(last_id.max(newest_id), Some(added.max(found)), Some(max_deleted_id));
    Some(())
}

/// Reads the name of a producer, and its idempotent IDs with the entries that were added with them.
fn producer(from: &mut Reader<'_>, producers: &mut Producers) -> Option<()> {
    let name = from.text()?;
    for _ in 0..from.count()? {
        let idempotent_id = from.text()?;
        if !producers.record(&name, &idempotent_id, id(from)?) {
            return None;
        }
    }
    Some(())
}

/// Reads an ID as two numbers.
fn id(from: &mut Reader<'_>) -> Option<StreamId> {
    Some(StreamId { ms: from.length()?, seq: from.length()? })
}

/// Makes an ID from 16 bytes in big endian, which have the same order as IDs.
fn id_of(bytes: [u8; 16]) -> StreamId {
    let wide = u128::from_be_bytes(bytes);
    StreamId { ms: (wide >> 64) as u64, seq: wide as u64 }
}

/// What to report as corrected if pending entries have no consumer or two.
const CONSUMER: &str = "the consumer of pending entries";

/// A consumer group that is being read: pending entries, then consumers, each with the IDs of its own pending
/// entries, then the IDs of those without a consumer.
#[derive(Debug)]
struct GroupBuilding {
    name: Vec<u8>,
    group: Group,
    /// Pending entries whose consumer has not been read yet.
    pending: BTreeMap<StreamId, Delivered>,
    pending_left: usize,
    /// The number of consumers left. `None` before it has been read.
    consumers_left: Option<usize>,
    /// The consumer whose pending entries are being read, and how many are left.
    consumer: Option<(ConsumerId, usize)>,
    /// The number of pending entries without a consumer that are left. `None` before it has been read.
    nacked_left: Option<usize>,
}

impl GroupBuilding {
    fn begin(from: &mut Reader<'_>, form: Form, log: &Log) -> Option<GroupBuilding> {
        let name = from.text()?.into_owned();
        let last_id = id(from)?;
        let entries_read = if form == Form::StreamOld {
            log.entries_until(last_id).map(|read| read as i64)
        } else {
            // -1 means that the number is not known.
            Some(from.length()? as i64).filter(|read| *read != -1)
        };
        Some(GroupBuilding {
            name,
            group: Group::new(last_id, entries_read),
            pending: BTreeMap::new(),
            pending_left: from.count()?,
            consumers_left: None,
            consumer: None,
            nacked_left: (form != Form::StreamNacked).then_some(0),
        })
    }

    /// Reads the next part. Returns the group when it is complete.
    fn step(&mut self, from: &mut Reader<'_>, form: Form) -> Option<Option<Group>> {
        if self.pending_left > 0 {
            return self.pending(from);
        }
        let Some(left) = self.consumers_left else {
            self.consumers_left = Some(from.count()?);
            return Some(None);
        };
        match &mut self.consumer {
            Some((consumer, entries_left)) if *entries_left > 0 => {
                let id = id_of(from.array()?);
                let delivered = self.pending.remove(&id).or_else(|| {
                    // Redis 8 accepts an entry that two consumers have. The later consumer gets it.
                    let there = self.group.pending(id).filter(|there| there.consumer != *consumer)?;
                    from.correct(CONSUMER);
                    Some((there.delivered_ms, there.deliveries))
                });
                let (delivered_ms, deliveries) = delivered?;
                self.group.assign(id, Pending { consumer: *consumer, delivered_ms, deliveries });
                *entries_left -= 1;
            }
            _ if left > 0 => {
                self.consumer(from, form)?;
                self.consumers_left = Some(left - 1);
            }
            _ if self.nacked_left != Some(0) => self.nacked(from)?,
            _ => {
                self.adopt(from);
                return Some(Some(std::mem::take(&mut self.group)));
            }
        }
        Some(None)
    }

    /// Reads the number of entries that were given back, or the ID of the next one.
    fn nacked(&mut self, from: &mut Reader<'_>) -> Option<()> {
        self.nacked_left = Some(match self.nacked_left {
            None => from.count()?,
            Some(left) => {
                let id = id_of(from.array()?);
                self.group.nack(id, self.pending.remove(&id)?.1);
                left - 1
            }
        });
        Some(())
    }

    /// Gives pending entries that are in no list to a consumer with an empty name. Redis loads such entries
    /// too. So XAUTOCLAIM can find them.
    fn adopt(&mut self, from: &mut Reader<'_>) {
        let Some(seen_ms) = self.pending.values().map(|(delivered_ms, _)| *delivered_ms).max() else {
            return;
        };
        from.correct(CONSUMER);
        let (consumer, _) = self.group.consumer_or_new(b"", seen_ms);
        for (id, (delivered_ms, deliveries)) in std::mem::take(&mut self.pending) {
            self.group.assign(id, Pending { consumer, delivered_ms, deliveries });
        }
    }

    fn pending(&mut self, from: &mut Reader<'_>) -> Option<Option<Group>> {
        let id = id_of(from.array()?);
        let delivered: Delivered = (from.millis()?, from.length()? as i64);
        if self.pending.insert(id, delivered).is_some() {
            return None;
        }
        self.pending_left -= 1;
        Some(None)
    }

    fn consumer(&mut self, from: &mut Reader<'_>, form: Form) -> Option<()> {
        let (name, seen_ms) = (from.text()?, from.millis()?);
        let active_ms =
            if form == Form::StreamActive || form.has_producers() { from.millis()? } else { seen_ms };
        let entries = from.count()?;
        let (consumer, created) = self.group.consumer_or_new(&name, seen_ms);
        if !created {
            return None;
        }
        self.group.consumer_mut(consumer).active_ms = Some(active_ms).filter(|at_ms| *at_ms != -1);
        self.consumer = Some((consumer, entries));
        Some(())
    }
}
