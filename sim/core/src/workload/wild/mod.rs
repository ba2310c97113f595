//! The wild client: it sends every write command with random options, to keys that the ledger does not note.
//!
//! It has no model of the commands. Its mistakes are found by comparing data: between nodes at the same offset
//! ([`crate::invariant`]), and before and after a restart or a move ([`Contents`]).
//!
//! It works in *rounds*. A round is about a few keys of one type. It prepares them, and then sends some requests:
//! plainly, as a transaction or through a script. Each write command leads a round in turn.
//!
//! | file | what it has |
//! |---|---|
//! | `catalog.rs` | the commands, from the server's own table |
//! | `values.rs` | the values of arguments |
//! | `batches.rs` | what is sent around the random requests |
//! | `modules/` | the requests for the types of modules |
//! | `round.rs` | the steps of a round |
//! | `queries.rs` | the queries at the end of a round of search |
//! | `visits.rs` | all other features on the same keys, over long connections to any server |
//! | `connection.rs` | a connection with its selected database |
//! | `contents.rs` | the comparison of data across restarts and moves |
//! | `recount.rs` | the comparison of a node's label index and counted memory with its keys |

mod batches;
mod catalog;
mod connection;
mod contents;
mod modules;
mod queries;
#[doc(hidden)]
pub mod recount;
mod round;
mod values;
mod visits;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use seawall_differential::random::Random;

pub(crate) use batches::SCRIPT as BATCH_SCRIPT;
#[doc(hidden)]
pub use catalog::kinds;
#[doc(hidden)]
pub use contents::Contents;
#[doc(hidden)]
pub use modules::PARAMETERS;
#[doc(hidden)]
pub use queries::search_at;
pub(crate) use visits::is_denied;

use super::replicated::Shared;
use crate::client::Client;
use crate::deployment::Number;
use crate::session::Way;
use crate::simulation::Simulation;
use catalog::Entry;
use connection::Connection;
use values::Values;

/// What can be left out besides the commands of a [type](kinds).
#[doc(hidden)]
pub const FEATURES: [&str; 7] =
    ["expiry", "eviction", "transactions", "scripts", "blocking", "databases", "settings"];
/// Commands without keys that leave the keys and functions of other clients alone, given the values that they get.
const HARMLESS: [&str; 4] = ["flushdb", "swapdb", "function|load", "function|delete"];

/// After so many of its rounds it visits a server.
const VISITS_PERCENT: usize = 40;

/// How a wild client works.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Options {
    /// No other client has data. So it may flush and evict everything.
    pub is_alone: bool,
    /// No other client has keys with a TTL, so it may make the server evict such keys.
    pub may_evict: bool,
    /// The longest usual pause between two rounds. The cost of the client is that of its rounds.
    pub pause_max: Duration,
    pub value_bytes_max: usize,
    /// The hash tags of its keys.
    pub tags: &'static [&'static str],
    /// [`FEATURES`] and types that it does not use.
    pub left_out: Vec<&'static str>,
    /// The share of reads. With 100 it writes nothing.
    pub read_percent: u64,
    /// The server that it stays with, whatever role that has.
    pub stays_with: Option<usize>,
    /// The nodes of its cluster have four databases.
    pub has_cluster_databases: bool,
}

impl Options {
    /// A client beside others.
    pub fn pausing(pause_max: Duration) -> Options {
        Options {
            is_alone: false,
            may_evict: false,
            pause_max,
            value_bytes_max: 2000,
            tags: &["w"],
            left_out: Vec::new(),
            read_percent: 15,
            stays_with: None,
            has_cluster_databases: false,
        }
    }

    /// Leaves out all types but those of modules.
    pub fn with_modules_only(self) -> Options {
        Options {
            left_out: kinds().into_iter().filter(|kind| modules::family(kind).is_none()).collect(),
            ..self
        }
    }

    fn has(&self, feature: &str) -> bool {
        !self.left_out.contains(&feature)
    }
}

/// Lets a scenario stop a wild client between two rounds.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct Control {
    pub is_held: Cell<bool>,
    pub is_in_round: Cell<bool>,
    /// The number of rounds whose requests were answered.
    pub rounds: Cell<u64>,
}

/// A client with two connections. The second one serves what the first one waits for.
#[doc(hidden)]
pub struct WildClient {
    options: Options,
    random: Random,
    first: Connection,
    second: Connection,
    /// The connections of its visits.
    visited: BTreeMap<Number, Client>,
    /// The commands that it may send, and the writes among them that have not led a round lately.
    entries: Vec<&'static Entry>,
    waiting: Vec<&'static Entry>,
    values: Values,
    /// The database of this round.
    db: usize,
    /// The values of `maxmemory` that it has sent without getting an answer.
    unlifted_limits: Vec<u64>,
    /// The deployment, if its engines can be read.
    shared: Option<Shared>,
}

impl WildClient {
    pub fn new(sim: &Simulation, way: &Way, options: Options) -> WildClient {
        crate::resources::judge_slices();
        let has_databases = options.has("databases") && !matches!(way, Way::Cluster { .. });
        let mut random =
            Random::new(sim.random("wild", options.stays_with.map_or(0, |node| 1 + node as u64)).bits());
        let values = Values {
            variant: random.below(1000),
            kinds: catalog::kinds().into_iter().filter(|kind| options.has(kind)).collect(),
            // Other clients use databases 0 and 1.
            databases: if has_databases || options.has_cluster_databases { &[0, 2, 3] } else { &[0] },
            swappable: if options.is_alone { &[0, 2, 3] } else { &[2, 3] },
            has_expiry: options.has("expiry"),
            value_bytes_max: options.value_bytes_max,
            ..Values::default()
        };
        WildClient {
            entries: catalog::all()
                .iter()
                .filter(|entry| is_usable(entry, &options, has_databases))
                .collect(),
            random,
            first: Connection::new(way, &options),
            second: Connection::new(way, &options),
            visited: BTreeMap::new(),
            waiting: Vec::new(),
            db: 0,
            unlifted_limits: Vec::new(),
            shared: None,
            values,
            options,
        }
    }

    /// Works until the run stops its clients.
    pub async fn work(mut self, shared: Shared, control: Rc<Control>) {
        self.shared = Some(shared.clone());
        while !shared.stop.get() {
            if !control.is_held.get() {
                control.is_in_round.set(true);
                let is_answered = self.round().await.is_some();
                self.lift_limits(&shared.deployment).await;
                if self.random.percent(VISITS_PERCENT as _) {
                    self.visit(shared.deployment.len()).await;
                }
                control.rounds.update(|rounds| rounds + u64::from(is_answered));
                control.is_in_round.set(false);
            }
            shared.pace.pause(self.next_pause()).await;
        }
    }

    /// Rounds come in bursts, with a long rest now and then.
    pub fn next_pause(&mut self) -> Duration {
        let max = match self.random.below(20) {
            0 => 8 * self.options.pause_max,
            1..8 => Duration::from_millis(2),
            _ => self.options.pause_max,
        };
        Duration::from_micros(self.random.below(max.as_micros() as usize) as u64)
    }

    /// Whether a request since the last call of this may still take effect, or may not be durable.
    pub fn take_doubt(&mut self) -> bool {
        std::mem::take(&mut self.first.is_in_doubt) | std::mem::take(&mut self.second.is_in_doubt)
    }
}

fn is_usable(entry: &Entry, options: &Options, has_databases: bool) -> bool {
    let is_safe = match entry.name() {
        _ if options.is_alone => true,
        "flushdb" | "swapdb" => has_databases,
        name => entry.has_keys() || entry.kind().is_some() || HARMLESS.contains(&name),
    };
    // MIGRATE goes to another database of the same server.
    is_safe
        && entry.kind().is_none_or(|kind| options.has(kind))
        && (has_databases || entry.name() != "migrate")
}
