//! The time span that all charts of a page share, and its division into bins and ticks.

use std::time::Duration;

/// Width of a chart in its own units, whatever the screen.
pub const WIDTH: u32 = 10_000;
/// Most bins in a chart.
const BINS_MAX: f64 = 160.0;
/// Most labels on the time axis.
const TICKS_MAX: f64 = 6.0;

/// The time that a chart shows.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Span {
    /// The first moment. All other times count from it.
    start: Duration,
    end_s: f64,
    /// The length of a bin, in seconds.
    pub bin_s: f64,
}

impl Span {
    /// A span from 0 to `end`; at least one millisecond.
    pub fn new(end: Duration) -> Span {
        Span::between(Duration::ZERO, end)
    }

    /// A span between two moments; at least one millisecond.
    pub fn between(start: Duration, end: Duration) -> Span {
        let end_s = end.saturating_sub(start).as_secs_f64().max(0.001);
        Span { start, end_s, bin_s: round_step(end_s / BINS_MAX) }
    }

    /// The horizontal position of a moment, in units of [`WIDTH`].
    pub fn x(&self, at: Duration) -> u32 {
        self.x_s(at.saturating_sub(self.start).as_secs_f64())
    }

    fn x_s(&self, at_s: f64) -> u32 {
        (at_s / self.end_s * f64::from(WIDTH)).clamp(0.0, f64::from(WIDTH)).round() as u32
    }

    /// Number of bins. The last one may be somewhat shorter or longer than the others.
    pub fn bins(&self) -> usize {
        (self.end_s / self.bin_s).round().max(1.0) as usize
    }

    /// The bin that contains a moment.
    pub fn bin(&self, at: Duration) -> usize {
        ((at.saturating_sub(self.start).as_secs_f64() / self.bin_s) as usize).min(self.bins() - 1)
    }

    /// The horizontal positions where a bin begins and ends.
    pub fn edges(&self, bin: usize) -> (u32, u32) {
        let from_s = bin as f64 * self.bin_s;
        (self.x_s(from_s), self.x_s(from_s + self.lasts_s(bin)))
    }

    /// The length of this bin, in seconds.
    pub fn lasts_s(&self, bin: usize) -> f64 {
        if bin + 1 < self.bins() { self.bin_s } else { self.end_s - bin as f64 * self.bin_s }
    }

    /// The time when a bin begins, as text.
    pub fn name(&self, bin: usize) -> String {
        seconds(self.start.as_secs_f64() + bin as f64 * self.bin_s)
    }

    /// Positions and labels for the time axis.
    pub fn ticks(&self) -> Vec<(u32, String)> {
        let (step, start_s) = (round_step(self.end_s / TICKS_MAX).max(0.001), self.start.as_secs_f64());
        let ticks = (start_s / step).ceil() as u64..=((start_s + self.end_s) / step) as u64;
        ticks.map(|tick| tick as f64 * step).map(|at_s| (self.x_s(at_s - start_s), seconds(at_s))).collect()
    }
}

/// A time as text, such as `12 s` or `0.5 s`.
pub fn seconds(time_s: f64) -> String {
    format!("{} s", (time_s * 1000.0).round() / 1000.0)
}

/// The smallest number of the form 1, 2 or 5 times a power of ten that is at least `least`.
pub fn round_step(least: f64) -> f64 {
    let power = 10_f64.powf(least.log10().floor());
    [1.0, 2.0, 5.0].map(|digit| digit * power).into_iter().find(|step| *step >= least).unwrap_or(10.0 * power)
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: Duration = Duration::from_secs(1);

    #[test]
    fn moments_are_where_they_belong_and_never_outside() {
        let span = Span::new(40 * S);
        assert_eq!([0, 10, 40, 50].map(|at| span.x(at * S)), [0, WIDTH / 4, WIDTH, WIDTH]);
        assert_eq!((span.bin_s, span.bins(), span.bin(41 * S)), (0.5, 80, 79));
        assert_eq!(span.edges(20), (WIDTH / 4, WIDTH / 4 + WIDTH / 80));
    }

    #[test]
    fn a_later_span_has_labels_at_round_times() {
        let span = Span::between(15 * S, 55 * S);
        assert_eq!([0, 25, 60].map(|at| span.x(at * S)), [0, WIDTH / 4, WIDTH]);
        assert_eq!(span.ticks()[0], (WIDTH / 8, "20 s".to_owned()));
    }

    #[test]
    fn bins_and_labels_stay_few_however_long_it_took() {
        for end in [Duration::ZERO, S / 1000, S / 3, 7 * S, 61 * S, 100_000 * S] {
            let span = Span::new(end);
            assert!(span.bins() <= 160 && span.ticks().len() <= 7, "{end:?}");
            assert!(span.lasts_s(span.bins() - 1) > span.bin_s / 3.0, "{end:?}");
        }
        let labels: Vec<String> = Span::new(40 * S).ticks().into_iter().map(|(_, label)| label).collect();
        assert_eq!(labels, ["0 s", "10 s", "20 s", "30 s", "40 s"]);
    }
}
