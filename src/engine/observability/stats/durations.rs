//! A histogram of a command's run times, with the buckets of Redis's: two significant decimal digits.
//!
//! Up to 256 ns each nanosecond has a bucket. Beyond that each doubling has 128. Every request is counted here, and
//! the libraries for such histograms take five times the instructions for it.

/// The largest duration in a histogram, in nanoseconds. Longer ones count as this.
const NANOS_MAX: u64 = 1_000_000_000;
/// The number of buckets for each doubling is 2 to this power.
const STEP_BITS: u32 = 7;
const BUCKETS: usize = bucket_of(NANOS_MAX) + 1;
/// The first limit in [`Durations::cumulative`]. Each following limit is twice the one before.
const FIRST_LIMIT_NANOS: u64 = 1024;

/// A histogram of a command's run times.
#[derive(Clone, Debug)]
pub struct Durations([u64; BUCKETS]);

impl Default for Durations {
    #[inline(never)]
    fn default() -> Self {
        Durations([0; BUCKETS])
    }
}

impl Durations {
    /// Adds a run time.
    #[inline]
    pub fn record(&mut self, nanos: u64) {
        self.0[bucket_of(nanos.min(NANOS_MAX))] += 1;
    }

    /// The number of recorded runs.
    pub fn count(&self) -> u64 {
        self.0.iter().sum()
    }

    /// The run time that `percent` of the runs did not exceed, in microseconds.
    pub fn percentile_us(&self, percent: f64) -> f64 {
        let wanted = ((percent.min(100.0) / 100.0 * self.count() as f64).ceil() as u64).max(1);
        self.running_counts().position(|count| count >= wanted).map_or(0, longest_in) as f64 / 1000.0
    }

    /// Limits in microseconds, each about twice the one before, with the number of runs that did not exceed
    /// them. Limits that would add no runs are left out.
    pub fn cumulative(&self) -> Vec<(u64, u64)> {
        let (mut found, mut limit, mut counted, mut count) = (Vec::new(), FIRST_LIMIT_NANOS, 0, 0);
        while counted < BUCKETS {
            let end = (bucket_of(limit) + 1).min(BUCKETS);
            let added: u64 = self.0[counted..end].iter().sum();
            count += added;
            if added > 0 {
                found.push((longest_in(bucket_of(limit)) / 1000, count));
            }
            (limit, counted) = (limit * 2, end);
        }
        found
    }

    /// For each bucket the number of runs up to it.
    fn running_counts(&self) -> impl Iterator<Item = u64> {
        self.0.iter().scan(0, |sum, count| {
            *sum += count;
            Some(*sum)
        })
    }
}

#[inline]
const fn bucket_of(nanos: u64) -> usize {
    let dropped_bits = (nanos | 1 << STEP_BITS).ilog2() - STEP_BITS;
    ((dropped_bits as usize) << STEP_BITS) + (nanos >> dropped_bits) as usize
}

/// The longest run time that a bucket counts, in nanoseconds.
fn longest_in(bucket: usize) -> u64 {
    let dropped_bits = (bucket >> STEP_BITS).saturating_sub(1);
    (((bucket - (dropped_bits << STEP_BITS)) as u64 + 1) << dropped_bits) - 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_are_those_that_redis_shows() {
        let mut durations = Durations::default();
        for us in [0, 1, 3, 9, 20, 50, 100, 200, 400, 1000, 1_000_000, 5_000_000] {
            durations.record(us * 1000);
        }
        let limits: Vec<u64> = durations.cumulative().into_iter().map(|(us, _)| us).collect();
        assert_eq!(limits, [1, 4, 16, 33, 66, 132, 264, 528, 1056, 1_082_130]);
        assert_eq!(durations.cumulative().last(), Some(&(1_082_130, 12)));
    }

    #[test]
    fn a_percentile_is_at_most_one_per_cent_above_the_run_time_of_its_rank() {
        let mut durations = Durations::default();
        let times: Vec<u64> = (1..=1000).map(|rank| rank * rank * rank).collect();
        times.iter().for_each(|nanos| durations.record(*nanos));
        for (percent, rank) in [(0.0, 1), (0.5, 5), (25.0, 250), (50.0, 500), (75.0, 750), (100.0, 1000)] {
            let ratio = durations.percentile_us(percent) * 1000.0 / times[rank - 1] as f64;
            assert!((0.9999..1.01).contains(&ratio), "{percent}: {ratio}");
        }
    }
}
