//! *Marks* are entries of the version vector that stand for facts about the deployment, and not for writers.
//!
//! A mark is set by a batch without sections. So it reaches replicas, files and peers as every write does, and in the same
//! order. Its ID is below that of any writer.
//!
//! | mark | its time |
//! |---|---|
//! | the format | 1 once the regions use the second format, and 2 with the third |
//! | a deployment | random. With the random ID it makes the deployment's ID |
//! | a member, whose ID follows from its name | its *generation*: odd while it is a member, and even once it is removed |
//!
//! What must hold: a member's generation rises by one at a time. Then two regions that make the same change at once make
//! the same batch.

use xxhash_rust::xxh3::xxh3_64;

use crate::format::OpenBatch;
use crate::format::codec::Dot;
use crate::vector::{Vector, Writer};

/// The latest format that this version knows.
pub(crate) const FORMAT_MAX: u8 = 3;
const FORMAT: u64 = 1;
const FIRST_DEPLOYMENT: u64 = 1 << 30;
const FIRST_MEMBER: u64 = 1 << 31;
const FIRST_WRITER: u64 = 1 << 32;

fn id_of_member(name: &str) -> u64 {
    FIRST_MEMBER + xxh3_64(name.as_bytes()) % (FIRST_WRITER - FIRST_MEMBER)
}

/// The ID of a new writer.
#[doc(hidden)]
pub fn writer_id(random: u64) -> u64 {
    random | FIRST_WRITER
}

/// The change of one mark.
#[doc(hidden)]
pub struct Mark {
    dot: Dot,
    previous: u64,
    member: String,
}

impl Mark {
    /// The step to the format after this one.
    pub(crate) fn next_format(present: u8) -> Mark {
        let time = u64::from(present);
        Mark { dot: Dot { time, writer: FORMAT }, previous: time - 1, member: String::new() }
    }

    pub(crate) fn deployment(random: u64) -> Mark {
        let dot = Dot { time: (random >> 32).max(1), writer: FIRST_DEPLOYMENT + random % FIRST_DEPLOYMENT };
        Mark { dot, previous: 0, member: String::new() }
    }

    /// The next step towards a region's being a member, or being removed. `None` if it is that already.
    pub fn membership(vector: &Vector, name: &str, is_member: bool) -> Option<Mark> {
        let (writer, previous) = (id_of_member(name), vector.generation(name));
        let is_done = if is_member { vector.is_member(name) } else { vector.is_removed(name) };
        (!is_done).then(|| Mark {
            dot: Dot { time: previous + 1, writer },
            previous,
            member: name.to_owned(),
        })
    }

    /// Its batch, as a record.
    pub fn encode(&self) -> Vec<u8> {
        let (mut batch, mut bytes) = (OpenBatch::default(), Vec::new());
        batch.begin(self.dot, self.previous, &self.member);
        batch.end(|batch| bytes = batch.bytes.to_vec());
        bytes
    }
}

#[doc(hidden)]
impl Vector {
    fn split_marks(&self) -> (&[Writer], &[Writer]) {
        self.writers().split_at(self.writers().partition_point(|it| it.last.writer < FIRST_WRITER))
    }

    /// The entries that are no marks.
    pub fn real_writers(&self) -> &[Writer] {
        self.split_marks().1
    }

    /// Whether batches and files may have what servers of the first format cannot read.
    #[inline]
    pub fn has_format_2(&self) -> bool {
        self.writers().first().is_some_and(|it| it.last.writer == FORMAT)
    }

    /// The latest format that all servers of the deployment know.
    #[inline]
    pub fn format(&self) -> u8 {
        let mark = self.writers().first().filter(|it| it.last.writer == FORMAT);
        mark.map_or(1, |it| it.last.time.min(254) as u8 + 1)
    }

    /// The ID of the deployment. Regions that do not list each other may have made one each, and then the least counts.
    pub fn deployment(&self) -> Option<u64> {
        let dots = self.split_marks().0.iter().map(|it| it.last);
        let mut ids = dots.filter(|dot| (FIRST_DEPLOYMENT..FIRST_MEMBER).contains(&dot.writer));
        ids.next().map(|dot| dot.time << 32 | dot.writer)
    }

    fn generation(&self, name: &str) -> u64 {
        self.time_of(id_of_member(name))
    }

    pub fn is_member(&self, name: &str) -> bool {
        self.generation(name) % 2 == 1
    }

    pub fn is_removed(&self, name: &str) -> bool {
        self.generation(name) > 0 && !self.is_member(name)
    }

    /// The names of the members.
    pub fn members(&self) -> impl Iterator<Item = &str> {
        let is_member = |it: &&Writer| it.last.writer >= FIRST_MEMBER && it.last.time % 2 == 1;
        self.split_marks().0.iter().filter(is_member).map(|it| &*it.region)
    }

    /// Whether both have batches of some writer, so that their servers have been linked, directly or not.
    pub(crate) fn shares_history(&self, other: &Vector) -> bool {
        self.real_writers().iter().any(|it| other.time_of(it.last.writer) > 0)
    }
}
