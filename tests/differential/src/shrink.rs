//! Finds the shortest sequence of requests that still shows a difference.

use crate::case::{Case, Difference, Pair};

/// Most attempts to shorten a sequence.
const RUNS_MAX: usize = 600;

/// Removes steps, first halves and then smaller parts, as long as a difference with the same signature
/// remains.
pub fn shrink(case: &Case, difference: Difference, pair: &mut Pair) -> Result<(Case, Difference), String> {
    let signature = difference.signature();
    let mut best = (case.clone(), difference);
    best.0.steps.truncate(best.1.step + 1);
    let (mut runs, mut width) = (0, best.0.steps.len() / 2);
    while width > 0 {
        let mut start = 0;
        while start < best.0.steps.len() && runs < RUNS_MAX {
            let mut shorter = best.0.clone();
            shorter.steps.drain(start..(start + width).min(best.0.steps.len()));
            runs += 1;
            match shorter.run(pair)? {
                Some(found) if found.signature() == signature => best = (shorter, found),
                _ => start += width,
            }
        }
        width /= 2;
    }
    Ok(best)
}
