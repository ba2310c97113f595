//! Runs seeds on several threads.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc;

/// Calls `run` for each seed, on several threads. Calls `take` with the results in the order of the seeds,
/// until it returns `false`.
#[allow(clippy::disallowed_methods, reason = "the command line tool itself is not simulated")]
pub fn run_all<T: Send>(
    seeds: &Range<u64>,
    jobs: Option<u64>,
    run: impl Fn(u64) -> T + Sync,
    mut take: impl FnMut(u64, T) -> Result<bool, String>,
) -> Result<(), String> {
    let processors = || std::thread::available_parallelism().map_or(1, |count| count.get() as u64);
    let jobs = jobs.unwrap_or_else(processors).max(1);
    let next = AtomicU64::new(seeds.start);
    let (sender, receiver) = mpsc::channel();
    std::thread::scope(|scope| {
        for _ in 0..jobs {
            let (sender, next, run) = (sender.clone(), &next, &run);
            scope.spawn(move || {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    // Sending fails when the receiver has seen enough and is gone.
                    if seed >= seeds.end || sender.send((seed, run(seed))).is_err() {
                        break;
                    }
                }
            });
        }
        drop(sender);
        let mut early = std::collections::BTreeMap::new();
        let mut take_next = |seed| {
            while !early.contains_key(&seed) {
                let (seed, result) = receiver.recv().map_err(|_| "a run has ended without a report")?;
                early.insert(seed, result);
            }
            early.remove(&seed).map_or(Ok(false), |result| take(seed - seeds.start, result))
        };
        let outcome = seeds.clone().try_for_each(|seed| match take_next(seed) {
            Ok(true) => Ok(()),
            Ok(false) => Err(None),
            Err(trouble) => Err(Some(trouble)),
        });
        // Makes the threads start no further run.
        next.store(seeds.end, Ordering::Relaxed);
        outcome.or_else(|trouble: Option<String>| trouble.map_or(Ok(()), Err))
    })
}
