//! Bitmaps as values of the keyspace, and their form in RDB files.
//!
//! The form is 33 in Redis's numbering, since Redis 8.12. It is the length in bytes, and then a text in Roaring's
//! portable form for 64 bits. A *bucket* has the chunks whose offsets share their high 32 bits. Numbers are little-endian.
//!
//! | field of the text | bytes |
//! |---|---|
//! | the number of buckets | 8 |
//! | for each bucket, in ascending order: its high bits, and the fields below | 4 |
//! | if no chunk has runs: [`COOKIE`], and the number of chunks | 4, 4 |
//! | otherwise: [`COOKIE_WITH_RUNS`], the number of chunks minus one, and a bit for each that has runs | 2, 2, as needed |
//! | for each chunk: its number within the bucket, and its set bits minus one | 2, 2 |
//! | for each chunk, unless there are runs and fewer than 4 chunks: where its container begins, from the cookie on | 4 |
//! | the containers | as needed |

use std::hash::Hasher;
use std::ops::Range;

use seawall_data::types::module::tree::Item;
use seawall_data::types::module::{DigestSum, Fields, Framing, ModuleValue, Piece, ValueType};
use seawall_data::types::{Movable, Moves};

use crate::Bitmap;
use crate::chunk::{COOKIE, COOKIE_WITH_RUNS, Chunk};

pub static TYPE: ValueType = ValueType {
    name: "bitmap",
    encoding: "bitmap-roaring",
    framing: Framing::Own { form: 33, number: 8 },
    small: None,
};

/// The low bits of a chunk's number, which tell it from the others of its bucket.
pub const KEY_BITS: u32 = 16;

/// Whether the head of a bucket says where its containers begin.
pub fn has_offsets(chunks: usize, has_runs: bool) -> bool {
    !has_runs || chunks >= 4
}

/// How much of a bitmap has been saved. The text begins with its length, so a first pass measures it.
#[derive(Default)]
pub struct Progress {
    is_measured: bool,
    buckets: u64,
    buckets_bytes: usize,
    /// The ranks of the chunks that are left of the current bucket.
    rest: Range<usize>,
}

/// The chunks of a bucket.
struct Bucket<'a> {
    bitmap: &'a Bitmap,
    high: u32,
    ranks: Range<usize>,
}

impl<'a> Bucket<'a> {
    fn from(bitmap: &'a Bitmap, rank: usize) -> Option<Bucket<'a>> {
        let high = bitmap.chunks.get(rank)?.number >> KEY_BITS;
        Some(Bucket { bitmap, high: high as u32, ranks: rank..bitmap.seek((high + 1) << KEY_BITS).0 })
    }

    fn chunks(&self) -> impl Iterator<Item = &'a Chunk> {
        self.bitmap.chunks.iter_from(self.ranks.start).take(self.ranks.len())
    }

    /// All that precedes its containers.
    fn head(&self) -> Vec<u8> {
        let (count, has_runs) = (self.ranks.len(), self.chunks().any(Chunk::has_runs));
        let mut head = self.high.to_le_bytes().to_vec();
        if has_runs {
            let mut flags = vec![0; count.div_ceil(8)];
            self.chunks()
                .enumerate()
                .for_each(|(at, it)| flags[at / 8] |= u8::from(it.has_runs()) << (at % 8));
            head.extend([COOKIE_WITH_RUNS, (count - 1) as u16].map(u16::to_le_bytes).as_flattened());
            head.extend(flags);
        } else {
            head.extend([COOKIE, count as u32].map(u32::to_le_bytes).as_flattened());
        }
        for chunk in self.chunks() {
            head.extend(
                [chunk.number as u16, (chunk.ones() - 1) as u16].map(u16::to_le_bytes).as_flattened(),
            );
        }
        let mut offset = head.len() - size_of_val(&self.high) + 4 * count;
        for chunk in self.chunks().take_while(|_| has_offsets(count, has_runs)) {
            head.extend((offset as u32).to_le_bytes());
            offset += chunk.saved_bytes();
        }
        head
    }
}

/// Measures the next bucket. After the last it writes all that precedes the first.
fn measure(bitmap: &Bitmap, progress: &mut Progress, out: &mut Fields<'_>) {
    if let Some(bucket) = Bucket::from(bitmap, progress.rest.end) {
        let head_bytes = bucket.head().len();
        out.count_work(head_bytes);
        progress.buckets_bytes += head_bytes + bucket.chunks().map(Chunk::saved_bytes).sum::<usize>();
        (progress.buckets, progress.rest) = (progress.buckets + 1, bucket.ranks);
        return;
    }
    // The containers are compressed already, so LZF is not tried.
    out.piece(Piece::Length(bitmap.len_bytes));
    out.piece(Piece::Length((size_of_val(&progress.buckets) + progress.buckets_bytes) as u64));
    out.bytes(&progress.buckets.to_le_bytes());
    (progress.is_measured, progress.rest) = (true, 0..0);
}

impl ModuleValue for Bitmap {
    type Progress = Progress;

    fn value_type(&self) -> &'static ValueType {
        &TYPE
    }

    fn encoding_version(&self) -> u16 {
        0
    }

    fn len(&self) -> usize {
        self.chunks.len()
    }

    fn memory_bytes(&self) -> usize {
        self.chunks.memory_bytes()
    }

    fn unshared_bytes(&self) -> usize {
        self.chunks.unshared_bytes()
    }

    fn save(&self, progress: &mut Progress, out: &mut Fields<'_>) -> bool {
        if !progress.is_measured {
            measure(self, progress, out);
        } else if let Some(chunk) = progress.rest.next().and_then(|rank| self.chunks.get(rank)) {
            out.bytes(&chunk.container());
        } else if let Some(bucket) = Bucket::from(self, progress.rest.end) {
            out.bytes(&bucket.head());
            progress.rest = bucket.ranks;
        }
        progress.is_measured && progress.rest.start == self.chunks.len()
    }

    fn dismantle(&mut self, mut pages: usize) -> bool {
        self.chunks.free_step(&mut pages)
    }

    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.chunks.defrag(moves)
    }

    /// The kinds of containers are left out, since Redis chooses others for the same bits.
    fn fingerprint(&self, hasher: &mut dyn Hasher) {
        hasher.write(&self.len_bytes.to_le_bytes());
        for chunk in self.chunks.iter_from(0) {
            hasher.write([chunk.number, chunk.ones()].map(u64::to_le_bytes).as_flattened());
            hasher.write(&chunk.canonical_bytes());
        }
    }

    /// The length, and both ends of each longest run of set bits.
    fn digest(&self, sum: &mut dyn DigestSum) {
        let mut add = |number: u64| sum.ordered(itoa::Buffer::new().format(number).as_bytes());
        add(self.len_bytes);
        let mut end = None;
        self.each_run(true, 0..=self.len_bytes * 8, &mut |run| {
            if end != Some(run.start) {
                end.into_iter().chain([run.start]).for_each(&mut add);
            }
            end = Some(run.end);
            true
        });
        end.into_iter().for_each(add);
    }
}
