//! The switch of all mutants. `ci/mutants` puts this file into its copy of `seawall-base`.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// `MUTANTS_MAX` of main.py.
type Counts = [AtomicU64; 4096];

/// The mutant that is switched on. Without one, the program says which it reaches.
static CHOSEN: LazyLock<Option<usize>> = LazyLock::new(|| std::env::var("SEAWALL_MUTANT").ok()?.parse().ok());
static REACHED: Counts = [const { AtomicU64::new(0) }; 4096];
/// How often each mutant would have given another value than the code.
static DIFFERED: Counts = [const { AtomicU64::new(0) }; 4096];

/// Whether the code makes the mistake with this number.
pub fn is_on(number: usize) -> bool {
    *CHOSEN == Some(number)
}

/// The right value, or the wrong one if the code makes the mistake with this number.
pub fn choose<T: PartialEq>(number: usize, right: T, wrong: T) -> T {
    if CHOSEN.is_none() {
        count(&REACHED, "reached", number);
        if right != wrong {
            count(&DIFFERED, "differs", number);
        }
    }
    if is_on(number) { wrong } else { right }
}

fn count(counts: &Counts, word: &str, number: usize) {
    if (counts[number].fetch_add(1, Ordering::Relaxed) + 1).is_power_of_two() {
        eprintln!("{word} mutant {number}");
    }
}
