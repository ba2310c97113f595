//! `--rate-limit`: spreads a transfer over time, so that a live server keeps its capacity for clients.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use seawall_base::text::size::parse_size;

/// A transfer goes in steps of this length. After a pause it may make up for one of them.
const STEP: Duration = Duration::from_millis(100);

/// Clones share one limit.
#[derive(clap::Args, Clone, Default)]
pub struct RateLimit {
    /// The most bytes of data each second, over all shards, as in 20mb
    #[arg(long = "rate-limit", value_name = "SIZE", value_parser = parse)]
    bytes_per_second: Option<u64>,
    /// When the limit allows more than the bytes so far.
    #[arg(skip)]
    free_at: Arc<Mutex<Option<Instant>>>,
}

impl RateLimit {
    /// Sleeps for as long as these bytes take.
    pub fn pace(&self, bytes: usize) {
        let Some(rate) = self.bytes_per_second else { return };
        let (mut free_at, now) =
            (self.free_at.lock().unwrap_or_else(PoisonError::into_inner), Instant::now());
        let start = free_at.filter(|at| *at + STEP >= now).unwrap_or(now);
        let end = *free_at.insert(start + Duration::from_secs_f64(bytes as f64 / rate as f64));
        drop(free_at);
        std::thread::sleep(end.saturating_duration_since(now));
    }

    /// How many bytes to transfer between two calls of [`RateLimit::pace`].
    pub fn step_bytes(&self, most: usize) -> usize {
        self.bytes_per_second
            .map_or(most, |rate| ((rate as f64 * STEP.as_secs_f64()) as usize).clamp(1, most))
    }
}

fn parse(text: &str) -> Result<u64, &'static str> {
    let rate = parse_size(text.trim_end_matches("/s").replace([' ', 'i'], "").as_bytes());
    rate.filter(|it| *it > 0).ok_or("give a whole number of bytes above 0, as in 500kb or 20mb")
}
