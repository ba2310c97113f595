//! The device for the file of cold values. Nothing on it is durable, so it needs no model of power loss.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use seawall_runtime::direct::{Operation, Outcome};

use super::EIO;
use crate::clock::Nanos;
use crate::random::Random;

const PAGE_BYTES: usize = 4096;
/// Each machine has one of these as the longest usual time of an operation.
pub(crate) const LATENCIES_MAX: [Nanos; 3] = [100_000, 400_000, 2_000_000];

/// What is wrong with an SSD. Probabilities are per operation.
#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct SsdFaults {
    /// The probability that an operation takes `delay` longer.
    pub slow: f64,
    pub delay: Range<Duration>,
    pub delays_only_reads: bool,
    /// Until this true time only reads end, as in a frozen file system.
    pub writes_paused_until: Nanos,
    /// Until this true time no read ends.
    pub reads_paused_until: Nanos,
    pub read_error: f64,
    /// It strikes each offset at most once, so a repeated read succeeds.
    pub single_read_error: f64,
    /// A part of such a write arrives. Allocations and releases fail too.
    pub write_error: f64,
    /// No allocation succeeds.
    pub is_full: bool,
    pub lost_write: f64,
    /// The write lands on the place of the one before.
    pub misplaced_write: f64,
    pub flipped_in_write: f64,
    pub flipped_in_read: f64,
}

/// A sparse file. Holes read as zeros.
#[derive(Clone, Debug, Default)]
struct Image(BTreeMap<u64, Vec<u8>>);

/// The numbers of the pages that a range touches, each with its part of the page and of the range.
fn pages(offset: u64, length: usize) -> impl Iterator<Item = (u64, Range<usize>, Range<usize>)> {
    let mut done = 0;
    std::iter::from_fn(move || {
        let (page, start) =
            ((offset + done as u64) / PAGE_BYTES as u64, (offset as usize + done) % PAGE_BYTES);
        let count = (PAGE_BYTES - start).min(length - done);
        done += count;
        (count > 0).then(|| (page, start..start + count, done - count..done))
    })
}

impl Image {
    fn read(&self, offset: u64, length: usize) -> Vec<u8> {
        let mut bytes = vec![0; length];
        for (page, within, part) in pages(offset, length) {
            if let Some(page) = self.0.get(&page) {
                bytes[part].copy_from_slice(&page[within]);
            }
        }
        bytes
    }

    fn write(&mut self, offset: u64, bytes: &[u8]) {
        for (page, within, part) in pages(offset, bytes.len()) {
            self.0.entry(page).or_insert_with(|| vec![0; PAGE_BYTES])[within].copy_from_slice(&bytes[part]);
        }
    }

    /// Segments are whole pages.
    fn release(&mut self, offset: u64, length: usize) {
        pages(offset, length).for_each(|(page, ..)| _ = self.0.remove(&page));
    }
}

/// The SSD of one machine. It has one file.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct Ssd {
    /// The directory at which it is mounted, unless that is `dir`.
    pub mount: Option<PathBuf>,
    /// The free space that a server finds at its start.
    pub free_bytes: Option<u64>,
    pub faults: SsdFaults,
    /// Whether a fault has struck since the file was opened. A lack of space does not count.
    pub has_failed: bool,
    /// The number of operations so far.
    pub operations: u64,
    /// Two operations whose result depends on which ends first.
    pub race: Option<String>,
    actual: Image,
    /// What the file would hold if no write had been damaged.
    meant: Image,
    last_write_offset: u64,
    /// Where `single_read_error` has struck.
    failed_offsets: BTreeSet<u64>,
}

impl Ssd {
    /// Empties the file.
    pub fn open(&mut self) {
        (self.actual, self.meant, self.has_failed, self.failed_offsets) = Default::default();
    }

    /// The space that the file has left free.
    pub fn left_bytes(&self) -> Option<u64> {
        Some(self.free_bytes?.saturating_sub(self.meant.0.len() as u64 * PAGE_BYTES as u64))
    }

    /// Ends all faults, and undoes their damage.
    pub fn repair(&mut self) {
        (self.faults, self.actual) = (SsdFaults::default(), self.meant.clone());
    }

    pub fn inspect(&self, offset: u64, length: usize) -> Vec<u8> {
        self.meant.read(offset, length)
    }

    /// How much longer than usual the next operation takes.
    pub fn delay(&mut self, operation: &Operation, now: Nanos, random: &mut Random) -> Nanos {
        let is_read = matches!(operation, Operation::Read { .. });
        let is_meant = is_read || !self.faults.delays_only_reads;
        let delay =
            if is_meant && random.chance(self.faults.slow) { random.nanos(&self.faults.delay) } else { 0 };
        self.has_failed |= Duration::from_nanos(delay) > Duration::from_secs(20);
        let pause_end =
            if is_read { self.faults.reads_paused_until } else { self.faults.writes_paused_until };
        delay + pause_end.saturating_sub(now)
    }

    /// An operation takes effect at its end.
    pub fn perform(&mut self, operation: &Operation, random: &mut Random) -> Outcome {
        self.operations += 1;
        match *operation {
            Operation::Read { offset, length, .. } => return self.read(offset, length, random),
            Operation::Write { offset, ref bytes } => self.write(offset, bytes, random)?,
            Operation::Allocate { .. } => self.allocate(random)?,
            Operation::Release { offset, length } => {
                self.may_fail(self.faults.write_error, random)?;
                [&mut self.actual, &mut self.meant].into_iter().for_each(|it| it.release(offset, length));
            }
        }
        Ok(Vec::new())
    }

    fn allocate(&mut self, random: &mut Random) -> io::Result<()> {
        match self.faults.is_full {
            true => Err(io::ErrorKind::StorageFull.into()),
            false => self.may_fail(self.faults.write_error, random),
        }
    }

    fn read(&mut self, offset: u64, length: usize, random: &mut Random) -> Outcome {
        self.may_fail(self.faults.read_error, random)?;
        if !self.failed_offsets.contains(&offset) {
            self.may_fail(self.faults.single_read_error, random)
                .inspect_err(|_| _ = self.failed_offsets.insert(offset))?;
        }
        Ok(self.may_flip(self.actual.read(offset, length), self.faults.flipped_in_read, random))
    }

    fn write(&mut self, offset: u64, bytes: &[u8], random: &mut Random) -> io::Result<()> {
        self.may_fail(self.faults.write_error, random)
            .inspect_err(|_| self.actual.write(offset, &bytes[..bytes.len() / 2]))?;
        self.meant.write(offset, bytes);
        let other = std::mem::replace(&mut self.last_write_offset, offset);
        let place = if self.strikes(self.faults.misplaced_write, random) { other } else { offset };
        if !self.strikes(self.faults.lost_write, random) {
            let bytes = self.may_flip(bytes.to_vec(), self.faults.flipped_in_write, random);
            self.actual.write(place, &bytes);
        }
        Ok(())
    }

    fn may_flip(&mut self, mut bytes: Vec<u8>, probability: f64, random: &mut Random) -> Vec<u8> {
        if self.strikes(probability, random) {
            let bit = random.below(8 * bytes.len() as u64) as usize;
            bytes[bit / 8] ^= 1 << (bit % 8);
        }
        bytes
    }

    fn may_fail(&mut self, probability: f64, random: &mut Random) -> io::Result<()> {
        if self.strikes(probability, random) { Err(io::Error::from_raw_os_error(EIO)) } else { Ok(()) }
    }

    fn strikes(&mut self, probability: f64, random: &mut Random) -> bool {
        let strikes = random.chance(probability);
        self.has_failed |= strikes;
        strikes
    }
}
