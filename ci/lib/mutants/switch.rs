//! The switch of all mutants. `ci/mutants` puts this file into its copy of `seawall-base`.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// The mutant that is switched on. Without one, the program says which it reaches.
static CHOSEN: LazyLock<Option<usize>> = LazyLock::new(|| std::env::var("SEAWALL_MUTANT").ok()?.parse().ok());
/// `MUTANTS_MAX` of main.py.
static REACHED: [AtomicU64; 4096] = [const { AtomicU64::new(0) }; 4096];

/// Whether the code makes the mistake with this number.
pub fn is_on(number: usize) -> bool {
    if CHOSEN.is_none() && (REACHED[number].fetch_add(1, Ordering::Relaxed) + 1).is_power_of_two() {
        eprintln!("reached mutant {number}");
    }
    *CHOSEN == Some(number)
}
