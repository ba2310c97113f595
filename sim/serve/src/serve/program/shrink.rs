//! Makes a schedule smaller: first it leaves out steps, then it makes the others earlier and shorter.

use crate::serve::Step;

/// Each try runs the real program.
const TRIES_MAX: usize = 30;

/// The smallest schedule that was found to fail, and whether the search has come to its end.
pub fn shrink<E>(
    mut steps: Vec<Step>,
    mut fails: impl FnMut(&[Step]) -> Result<bool, E>,
) -> Result<(Vec<Step>, bool), E> {
    let mut tried = Vec::new();
    while let Some(candidate) = candidates(&steps).into_iter().find(|it| !tried.contains(it)) {
        if tried.len() == TRIES_MAX {
            return Ok((steps, false));
        }
        if fails(&candidate)? {
            steps.clone_from(&candidate);
        }
        tried.push(candidate);
    }
    Ok((steps, true))
}

fn candidates(steps: &[Step]) -> Vec<Vec<Step>> {
    let replaced = |at: usize, count: usize, by: &[Step]| {
        [&steps[..at], by, &steps[steps.len().min(at + count)..]].concat()
    };
    let counts =
        std::iter::successors(Some(steps.len() / 2), |count| Some(count / 2)).take_while(|count| *count > 0);
    let fewer =
        counts.flat_map(|count| (0..steps.len()).step_by(count).map(move |at| replaced(at, count, &[])));
    let simpler = steps
        .iter()
        .enumerate()
        .flat_map(|(at, step)| step.simpler().into_iter().map(move |it| replaced(at, 1, &[it])));
    fewer.chain(simpler).collect()
}
