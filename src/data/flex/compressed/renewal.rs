//! Decides when a new dictionary is worth a try, and collects its samples.
//!
//! There are two reasons. The data may have *grown*, so that more samples are to be had than the last training got. Or they
//! may have *drifted*: new values shrink by another ratio than the first ones with this dictionary did.

use std::sync::Arc;

use seawall_base::{sometimes, tuned};

use super::training::{SAMPLE_BYTES_MAX, Samples};

/// Zstandard gains little from more.
const SAMPLES_BYTES_MAX: usize = 4 << 20;
/// With less than this part of that, a dictionary would take more memory than it saves.
const SAMPLES_DIVISOR: usize = 32;
/// This part of it serves as a dictionary until one is trained.
const UNTRAINED_DIVISOR: usize = 64;
/// The data have grown when the compressed values are this multiple of the last samples.
const GROWTH_FACTOR: usize = 4;
const DRIFT_PERCENT: usize = 15;
/// After each training in vain, the ratio is taken over twice as many values. This limits the doublings.
const DOUBLINGS_MAX: u32 = 6;
/// Collecting is given up when this number of random values has come for each sample, with ten samples as credit.
const RANDOM_PER_SAMPLE_MAX: usize = 100;

fn samples_bytes_max() -> usize {
    tuned!(SAMPLES_BYTES_MAX, 2048..=16384)
}

#[derive(Default)]
enum Phase {
    #[default]
    Idle,
    /// With the number of random values that were passed over.
    Collecting(Samples, usize),
    Ready(Samples),
    Training,
}

#[derive(Default)]
pub(super) struct Renewal {
    phase: Phase,
    /// The most samples that a training has had, or could have had.
    tried_bytes: usize,
    /// The plain and the stored bytes of the latest attempts.
    window: (usize, usize),
    /// The ratio of the first full window since the last training.
    usual_permille: Option<usize>,
    has_drifted: bool,
    doublings: u32,
}

impl Renewal {
    /// Notes what has become of a value. One that has not shrunk counts with its plain size.
    pub fn note(&mut self, plain_bytes: usize, stored_bytes: usize) {
        let weight = plain_bytes.min(SAMPLE_BYTES_MAX);
        self.window = (self.window.0 + weight, self.window.1 + stored_bytes * weight / plain_bytes.max(1));
        if self.window.0 >= samples_bytes_max() << self.doublings {
            let (plain, stored) = std::mem::take(&mut self.window);
            let permille = stored * 1000 / plain;
            let usual = *self.usual_permille.get_or_insert(permille);
            self.has_drifted |= permille.abs_diff(usual) * 100 > usual * DRIFT_PERCENT;
            sometimes!("compression: data drift", self.has_drifted);
        }
    }

    /// Whether a value that has shrunk by this ratio is one of those that a new dictionary should suit.
    pub fn is_unusual(&self, plain_bytes: usize, stored_bytes: usize) -> bool {
        let is_above = |usual| stored_bytes * 100_000 > plain_bytes * usual * (100 + DRIFT_PERCENT);
        self.has_drifted && self.usual_permille.is_some_and(is_above)
    }

    /// Begins to collect if there is a reason, and drops earlier samples. The compressed values took `plain_bytes`.
    pub fn begin(&mut self, plain_bytes: usize) {
        let has_grown = !self.has_had_enough() && plain_bytes >= self.tried_bytes * GROWTH_FACTOR;
        if matches!(self.phase, Phase::Idle | Phase::Collecting(..)) && (has_grown || self.has_drifted) {
            self.phase = Phase::Collecting(Samples::default(), 0);
        }
    }

    /// Whether more samples would give no better dictionary.
    pub fn has_had_enough(&self) -> bool {
        self.tried_bytes >= samples_bytes_max()
    }

    pub fn is_collecting(&self) -> bool {
        matches!(self.phase, Phase::Collecting(..))
    }

    /// Whether a better dictionary may come within about a second.
    pub fn is_training(&self) -> bool {
        matches!(self.phase, Phase::Ready(_) | Phase::Training)
    }

    /// A dictionary for the time until the first training has ended, as soon as there are some samples.
    pub fn untrained(&self) -> Option<Arc<[u8]>> {
        let Phase::Collecting(samples, _) = &self.phase else { return None };
        (samples.bytes() >= samples_bytes_max() / UNTRAINED_DIVISOR).then(|| samples.untrained())
    }

    /// `None` stands for a value that looks random.
    pub fn add(&mut self, sample: Option<&[u8]>) {
        let Phase::Collecting(samples, random) = &mut self.phase else { return };
        sample.into_iter().for_each(|bytes| samples.add(bytes));
        *random += usize::from(sample.is_none());
        if samples.bytes() >= samples_bytes_max() {
            self.phase = Phase::Ready(std::mem::take(samples));
        } else if *random > (samples.len() + 10) * RANDOM_PER_SAMPLE_MAX {
            self.phase = Phase::Idle;
        }
    }

    /// All keys have been looked at since [`Renewal::begin`].
    pub fn end(&mut self, plain_bytes: usize) {
        let Phase::Collecting(samples, _) = &mut self.phase else { return };
        let samples = std::mem::take(samples);
        let wanted_bytes = if self.has_drifted { 0 } else { 2 * self.tried_bytes };
        if samples.bytes() >= wanted_bytes.max(samples_bytes_max() / SAMPLES_DIVISOR) {
            return self.phase = Phase::Ready(samples);
        }
        (self.phase, self.has_drifted) = (Phase::Idle, false);
        if self.tried_bytes > 0 {
            self.tried_bytes = self.tried_bytes.max(plain_bytes / 2);
        }
    }

    /// [`Renewal::on_trained`] must follow.
    pub fn take_samples(&mut self) -> Option<Samples> {
        let Phase::Ready(samples) = &mut self.phase else { return None };
        let samples = std::mem::take(samples);
        (self.phase, self.tried_bytes) = (Phase::Training, self.tried_bytes.max(samples.bytes()));
        Some(samples)
    }

    /// False if the samples were of data that are gone.
    pub fn on_trained(&mut self, is_better: bool) -> bool {
        let is_awaited = matches!(self.phase, Phase::Training);
        if is_awaited {
            let doublings = if is_better { 0 } else { (self.doublings + 1).min(DOUBLINGS_MAX) };
            *self = Renewal { tried_bytes: self.tried_bytes, doublings, ..Renewal::default() };
        }
        is_awaited
    }

    pub fn memory_bytes(&self) -> usize {
        match &self.phase {
            Phase::Collecting(samples, _) | Phase::Ready(samples) => samples.bytes(),
            Phase::Idle | Phase::Training => 0,
        }
    }
}
