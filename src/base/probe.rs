//! Points at which a simulator observes the server or makes it take a rare path.
//!
//! | macro | in production | in a simulation |
//! |---|---|---|
//! | [`sometimes!`](crate::sometimes) | nothing | counts that a branch was taken |
//! | [`tuned!`](crate::tuned) | the constant | in some runs a small value |
//! | [`buggify!`](crate::buggify) | `false` | now and then `true` |
//! | `injected!` | `false` | `true` if the run has that injected bug |
//! | `bounded!` | nothing | fails the run if an amount exceeds its bound |
//! | `worked!` | nothing | lets the work on some elements take time |
//!
//! The points do not depend on the build's profile, so a seed gives the same run in each. The server's program never
//! calls [`install`], so link-time optimisation removes them from its release build.

use std::ops::RangeInclusive;
use std::sync::OnceLock;
use std::time::Duration;

/// What a simulator does at the points. It must not call back into the server.
pub trait Probe: Sync {
    /// The code with this name was reached.
    fn meet(&self, name: &'static str);
    /// The value that replaces a constant, if any. It must stay the same while a process runs.
    fn tune(&self, name: &'static str, small: RangeInclusive<u64>) -> Option<u64>;
    /// Whether the rare branch with this name is taken now.
    fn buggify(&self, name: &'static str) -> bool;
    /// Whether the run has the injected bug with this name.
    #[doc(hidden)]
    fn is_injected(&self, _name: &'static str) -> bool {
        false
    }
    /// The amount with this name must not exceed the bound.
    #[doc(hidden)]
    fn bound(&self, _name: &'static str, _amount: usize, _bound: usize) {}
    /// The running code has touched this number of keys or elements.
    #[doc(hidden)]
    fn work(&self, _elements: usize) {}
}

static PROBE: OnceLock<&'static dyn Probe> = OnceLock::new();

/// Sets the probe of this process. Only the first call counts.
pub fn install(probe: &'static dyn Probe) {
    PROBE.get_or_init(|| probe);
}

/// The probe of this process, if it is a simulator.
#[inline]
pub fn installed() -> Option<&'static dyn Probe> {
    PROBE.get().copied()
}

/// The type of a constant that can be tuned.
pub trait Tunable: Sized {
    /// The value for a number from the range of small values. For a `Duration` that counts milliseconds.
    fn of(number: u64) -> Option<Self>;
}

macro_rules! tunable_integers {
    ($($integer:ty)*) => {$(
        impl Tunable for $integer {
            fn of(number: u64) -> Option<Self> {
                number.try_into().ok()
            }
        }
    )*};
}

tunable_integers!(u8 u16 u32 u64 usize i32 i64);

impl Tunable for Duration {
    fn of(millis: u64) -> Option<Self> {
        Some(Duration::from_millis(millis))
    }
}

/// What [`tuned!`](crate::tuned) expands to.
#[inline]
pub fn tune<T: Tunable>(name: &'static str, usual: T, small: RangeInclusive<u64>) -> T {
    installed().and_then(|probe| T::of(probe.tune(name, small)?)).unwrap_or(usual)
}

/// Names a branch that simulations must reach: `sometimes!("partial resync")`, or `sometimes!("name", condition)`.
/// The condition must have no effects, since production does not evaluate it.
#[macro_export]
macro_rules! sometimes {
    ($name:literal) => {
        $crate::sometimes!($name, true)
    };
    ($name:literal, $condition:expr) => {
        if let Some(probe) = $crate::probe::installed()
            && $condition
        {
            probe.meet($name);
        }
    };
}

/// A limit for which simulations also try small values: `tuned!(STEPS_MAX, 1..=4)`. The server must be correct with
/// each value of the range.
#[macro_export]
macro_rules! tuned {
    ($constant:path, $small:expr) => {
        $crate::probe::tune(concat!(module_path!(), "::", stringify!($constant)), $constant, $small)
    };
}

/// Whether to take a branch that is legal but rare: `if is_full || buggify!("backlog is full")`.
#[macro_export]
macro_rules! buggify {
    ($name:literal) => {
        $crate::probe::installed().is_some_and(|probe| probe.buggify($name))
    };
}

/// Whether to make a mistake that the simulator has to find, in code that no switch of the node reaches.
#[doc(hidden)]
#[macro_export]
macro_rules! injected {
    ($name:literal) => {
        $crate::probe::installed().is_some_and(|probe| probe.is_injected($name))
    };
}

/// Shows the simulator an amount that no client can see: `bounded!("work of a slice", spent, limit)`.
#[doc(hidden)]
#[macro_export]
macro_rules! bounded {
    ($name:literal, $amount:expr, $bound:expr) => {
        if let Some(probe) = $crate::probe::installed() {
            probe.bound($name, $amount, $bound);
        }
    };
}

/// Tells the simulator how many keys or elements a step of background work has touched: `worked!(removed)`.
#[doc(hidden)]
#[macro_export]
macro_rules! worked {
    ($elements:expr) => {
        if let Some(probe) = $crate::probe::installed() {
            probe.work($elements);
        }
    };
}
