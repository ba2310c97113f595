//! Version vectors: for each writer, the time of its last batch that a server has applied.

use xxhash_rust::xxh3::xxh3_64;

use crate::format::codec::{Dot, Input, Output};

/// Writers are never forgotten, so their number has a limit. A further one is refused its writes.
pub const WRITERS_MAX: usize = 65_535;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Writer {
    pub last: Dot,
    /// Empty in a vector that is only compared.
    pub region: String,
    /// Its only dot stands for the keys that a server had when it became a region.
    pub is_adoption: bool,
}

/// Sorted by the writers' IDs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Vector(Vec<Writer>);

impl Vector {
    pub fn of(writer: Option<Writer>) -> Vector {
        Vector(writer.into_iter().collect())
    }

    pub fn writers(&self) -> &[Writer] {
        &self.0
    }

    pub fn dots(&self) -> impl Iterator<Item = Dot> {
        self.0.iter().map(|writer| writer.last)
    }

    #[inline]
    fn find(&self, writer: u64) -> Result<usize, usize> {
        self.0.binary_search_by_key(&writer, |it| it.last.writer)
    }

    /// 0 for an unknown writer.
    #[inline]
    pub fn time_of(&self, writer: u64) -> u64 {
        self.find(writer).map_or(0, |at| self.0[at].last.time)
    }

    pub fn region_of(&self, writer: u64) -> &str {
        self.find(writer).map_or("", |at| &self.0[at].region)
    }

    #[inline]
    pub fn covers(&self, dot: Dot) -> bool {
        dot.time <= self.time_of(dot.writer)
    }

    pub fn covers_all(&self, other: &Vector) -> bool {
        other.dots().all(|dot| self.covers(dot))
    }

    pub fn latest_time(&self) -> u64 {
        self.dots().map(|dot| dot.time).max().unwrap_or(0)
    }

    /// Makes it cover a dot. The region counts only if the writer is new.
    #[inline]
    pub fn raise(&mut self, dot: Dot, region: &str) {
        match self.find(dot.writer) {
            Ok(at) => self.0[at].last.time = self.0[at].last.time.max(dot.time),
            Err(at) => self.0.insert(at, Writer { last: dot, region: region.to_owned(), is_adoption: false }),
        }
    }

    pub fn join(&mut self, other: &Vector) {
        for writer in &other.0 {
            match self.find(writer.last.writer) {
                Ok(_) => self.raise(writer.last, ""),
                Err(at) => self.0.insert(at, writer.clone()),
            }
        }
    }

    /// The writers of which it has more than another vector.
    pub fn beyond(&self, other: &Vector) -> Vector {
        Vector(self.0.iter().filter(|writer| !other.covers(writer.last)).cloned().collect())
    }

    pub fn digest(&self) -> u64 {
        let mut bytes = Vec::new();
        self.write(&mut bytes);
        xxh3_64(&bytes)
    }

    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        out.number(self.0.len() as u64);
        for writer in &self.0 {
            out.whole_dot(writer.last);
            out.text(writer.region.as_bytes());
            out.byte(writer.is_adoption.into());
        }
    }

    pub(crate) fn read(input: &mut Input<'_>) -> Option<Vector> {
        let count = input.size()?;
        let read = |_| {
            Some(Writer {
                last: input.whole_dot()?,
                region: input.name()?.to_owned(),
                is_adoption: input.flag()?,
            })
        };
        let writers: Vec<Writer> = (0..count).map(read).collect::<Option<_>>()?;
        writers.is_sorted_by(|a, b| a.last.writer < b.last.writer).then_some(Vector(writers))
    }
}
