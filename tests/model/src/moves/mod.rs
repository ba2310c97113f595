//! Explores every state of a move of slots, or of a connection through a proxy, within bounds. The decisions are made by the code of the product.
//!
//! | file | what it has |
//! |---|---|
//! | `strong` | shards that are groups |
//! | `bus` | shards of a cluster with the bus |
//! | `proxy` | one connection through a proxy |
//! | `search`, `interned` | the search, and what keeps its states small |

mod bus;
mod interned;
mod proxy;
mod search;
mod strong;

use std::cell::Cell;
use std::fmt;
use std::ops::RangeInclusive;

use seawall_base::probe::{self, Probe};

use crate::report::Report;

/// Named bounds of a search.
pub struct Configuration {
    /// Its name on the command line. Only those that end in `-large` are left out of the tests.
    pub name: &'static str,
    /// The `injected!` lines that it finds.
    pub bugs: &'static [&'static str],
    model: &'static dyn Model,
}

trait Model: fmt::Debug + Sync {
    fn explore(&self) -> Report;
}

const fn named(name: &'static str, model: &'static dyn Model) -> Configuration {
    Configuration { name, bugs: &[], model }
}

/// All configurations.
pub fn all() -> impl Iterator<Item = &'static Configuration> {
    strong::CONFIGURATIONS.iter().chain(bus::CONFIGURATIONS).chain(proxy::CONFIGURATIONS)
}

impl Configuration {
    /// Each search has a thread of its own, so that it remembers no result of another injected bug.
    pub fn check(&'static self, bug: Option<&'static str>) -> Report {
        probe::install(&Injector);
        let search = move || {
            BUG.set(bug);
            self.model.explore()
        };
        std::thread::scope(|scope| scope.spawn(search).join()).expect("no assertion of the product fails")
    }
}

impl fmt::Display for Configuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\n  {:?}", self.name, self.model)
    }
}

thread_local! {
    static BUG: Cell<Option<&'static str>> = const { Cell::new(None) };
}

struct Injector;

impl Probe for Injector {
    fn meet(&self, _: &'static str) {}

    fn tune(&self, _: &'static str, _: RangeInclusive<u64>) -> Option<u64> {
        None
    }

    fn buggify(&self, _: &'static str) -> bool {
        false
    }

    fn is_injected(&self, name: &'static str) -> bool {
        BUG.get() == Some(name)
    }
}
