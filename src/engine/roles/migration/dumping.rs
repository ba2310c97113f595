//! DUMP within the budget of a request. For a large value of a module it is a long read.
//!
//! The length of a reply comes before its bytes. A short payload is kept until its length is known. A long one is only
//! measured, and then made again into the reply. So it is never held twice, and one beyond the budget not at all.

use std::collections::VecDeque;

use seawall_base::protocol::client::begin_argument;
use seawall_base::protocol::reply::Reply;
use seawall_base::tuned;
use seawall_data::dump::{self, Dialect, Dumping};
use seawall_data::keyspace::{Key, ObjectRef, Value};
use seawall_data::types::EntryRef;

use crate::roles::replication::rdb_dialect;
use crate::{Call, Failure, LongRead};

/// Larger values of modules are dumped in slices.
const WHOLE_BYTES_MAX: usize = 32 << 10;
const KEPT_BYTES_MAX: usize = 8 << 20;

const NO_MEMORY: Failure = Failure::fixed("OOM the system has no memory for the payload of DUMP");

impl Call<'_> {
    /// Answers with the payload of a key's value, or with null.
    #[doc(hidden)]
    pub fn reply_payload(&mut self, key: &Key<'_>) -> Result<(), Failure> {
        let (config, bytes_max) = (&self.engine.config, self.engine.whole_budget_bytes());
        let (version, compress) = (rdb_dialect(config), config.rdbcompression);
        match self.read(key) {
            (None, reply) => reply.null(),
            (Some(entry), reply) => match LongDump::begin(entry, version, compress, bytes_max) {
                Some(read) => self.read_in_slices(read),
                None => reply.bulk(
                    &dump::payload_within(entry.value(), version, compress, bytes_max)
                        .ok_or(Failure::OVER_BUDGET)?,
                ),
            },
        }
        Ok(())
    }
}

struct LongDump {
    /// The dump that finds the length, until it is complete.
    first: Option<Dumping>,
    second: Dumping,
    /// All pieces of the first dump that are not in the reply, or none if they were too long.
    kept: VecDeque<Vec<u8>>,
    kept_bytes: usize,
    /// What the two clones cannot share, such as their tables of pages.
    clones_bytes: usize,
    bytes_max: usize,
}

impl std::fmt::Debug for LongDump {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("LongDump")
    }
}

impl LongDump {
    /// `None` unless the value is a large one of a module. Other values can be frozen only once at a time.
    fn begin(entry: EntryRef<'_>, version: Dialect, compress: bool, bytes_max: usize) -> Option<LongDump> {
        let Value::Object(ObjectRef::Module(value)) = entry.value() else { return None };
        (entry.plain_memory_bytes() > tuned!(WHOLE_BYTES_MAX, 0..=512)).then_some(())?;
        let begin = || Dumping::begin(entry, version, compress);
        Some(LongDump {
            first: Some(begin()?),
            second: begin()?,
            kept: VecDeque::new(),
            kept_bytes: 0,
            clones_bytes: 2 * value.unshared_bytes(),
            bytes_max,
        })
    }

    fn measure(&mut self, reply: &mut Reply<'_>) -> Result<(), Failure> {
        let Some(first) = &mut self.first else { return Ok(()) };
        let ((pieces, is_done), len) = (next_pieces(first), first.payload_bytes());
        (len <= self.bytes_max).then_some(()).ok_or(Failure::OVER_BUDGET)?;
        self.keep(pieces, len);
        if is_done {
            self.first = None;
            can_allocate(len).then_some(()).ok_or(NO_MEMORY)?;
            begin_argument(reply.out(), len);
        }
        Ok(())
    }

    fn keep(&mut self, pieces: Vec<Vec<u8>>, len: usize) {
        if len > tuned!(KEPT_BYTES_MAX, 0..=1024) {
            (self.kept, self.kept_bytes) = (VecDeque::new(), 0);
        } else {
            self.kept.extend(pieces);
            self.kept_bytes = len;
        }
    }

    /// True if the payload is complete.
    fn write(&mut self, reply: &mut Reply<'_>) -> bool {
        if let Some(piece) = self.kept.pop_front() {
            self.kept_bytes -= piece.len();
            reply.raw(&piece);
            return self.kept.is_empty();
        }
        let (pieces, is_done) = next_pieces(&mut self.second);
        pieces.iter().for_each(|piece| reply.raw(piece));
        is_done
    }
}

/// The pieces of one step, and whether they are the last.
fn next_pieces(dumping: &mut Dumping) -> (Vec<Vec<u8>>, bool) {
    dumping.step().map_or_else(|| (dumping.take_pieces(), false), |pieces| (pieces, true))
}

/// An empty sketch takes no real memory, so the server may have less than its payload needs.
fn can_allocate(bytes: usize) -> bool {
    std::hint::black_box(&mut Vec::<u8>::new()).try_reserve_exact(bytes).is_ok()
}

impl LongRead for LongDump {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        if self.first.is_some() {
            return self.measure(reply).map_err(|failure| reply.error(failure.text())).is_err();
        }
        self.write(reply).then(|| reply.raw(b"\r\n")).is_some()
    }

    fn held_bytes(&self) -> usize {
        self.kept_bytes + self.clones_bytes
    }

    fn dismantle(&mut self) -> bool {
        self.first.take_if(Dumping::free_step);
        self.first.is_none() && self.second.free_step()
    }
}
