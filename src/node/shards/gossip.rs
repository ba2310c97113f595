//! Lets the states of modules and the shared users talk to those of the other primaries. While a state has nothing
//! to say, it sends nothing.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use seawall_base::hash_slot::SLOT_COUNT;
use seawall_base::protocol::client::{Decoder, encode};
use seawall_engine::access::SharedUsers;
use seawall_engine::shards::Shard;
use seawall_engine::state::Databases;
use seawall_engine::{Engine, Failure};
use seawall_runtime::{Monotonic, Runtime};
use tracing::{debug, warn};

use super::links::{failure, keep, next, open, wait_for_commit};
use crate::shared::Shared;
use crate::users::{self, Contact};

const INTERVAL: Duration = Duration::from_secs(1);
const WARNING_INTERVAL: Duration = Duration::from_secs(60);
const EXCHANGES_MAX: usize = 4;
const REPLY_BYTES_MAX: usize = 64 << 20;

/// The exchanges of a primary with those of the other shards.
#[derive(Default)]
pub(crate) struct Gossip {
    of_states: Partners,
    of_users: Partners,
    /// The changes of users at this node when the last round through all primaries began.
    told_changes: u64,
    warned_at: Rc<Cell<Option<Monotonic>>>,
    agreed: Rc<RefCell<Agreed>>,
}

/// Until the cluster is formed: the primaries with which an exchange of users has succeeded, each with
/// [`SharedUsers::departures`] at that time.
type Agreed = BTreeMap<(String, u16), u64>;

impl Gossip {
    /// Begins the exchanges that are due.
    pub fn tick<R: Runtime>(&mut self, shared: &Rc<Shared<R>>) {
        if may_talk(&shared.engine.borrow()) {
            self.exchange_states(shared);
        }
        if has_users_to_tell(&shared.engine.borrow()) {
            self.exchange_users(shared);
            self.check_formed(&mut shared.engine.borrow_mut());
        }
    }

    fn exchange_states<R: Runtime>(&mut self, shared: &Rc<Shared<R>>) {
        let Some(shard) = self.of_states.choose(&mut shared.engine.borrow_mut(), R::now()) else { return };
        let modules = Databases::of(&shared.engine.borrow()).modules().count();
        let (shared, running) = (shared.clone(), self.of_states.running.clone());
        R::spawn(async move {
            for module in 0..modules {
                exchange(&shared, &shard, module).await.unwrap_or_else(|why| debug!("{why}"));
            }
            drop(running);
        });
    }

    /// After a change at this node all primaries count as new, so that a revocation reaches them soon.
    fn exchange_users<R: Runtime>(&mut self, shared: &Rc<Shared<R>>) {
        let changes = SharedUsers::of(&shared.engine.borrow()).own_changes;
        if self.of_users.has_met_all && std::mem::replace(&mut self.told_changes, changes) != changes {
            self.of_users.met.clear();
        }
        let Some(shard) = self.of_users.choose(&mut shared.engine.borrow_mut(), R::now()) else { return };
        let (shared, running, warned_at) =
            (shared.clone(), self.of_users.running.clone(), self.warned_at.clone());
        let agreed = self.agreed.clone();
        R::spawn(async move {
            let contact = Contact::of_shard(&shared.engine.borrow(), &shard);
            match users::exchange(&shared, &contact).await {
                Ok(()) => {
                    _ = agreed
                        .borrow_mut()
                        .insert(shard.address, shared.engine.borrow().shared_users.departures())
                }
                // A node without slots is about to join.
                Err(why) if why.code() == "TRYAGAIN" && shard.slots.is_empty() => {}
                Err(why) => warn_rarely(&warned_at, &shard, &why, R::now()),
            }
            drop(running);
        });
    }

    fn check_formed(&self, engine: &mut Engine) {
        let (mut agreed, users) = (self.agreed.borrow_mut(), &engine.shared_users);
        let own = engine.routes().map_or(0, |routes| routes.slots().len());
        if users.is_formed() || own == 0 {
            return agreed.clear();
        }
        let has_agreed = |shard: &Shard| agreed.get(&shard.address) == Some(&users.departures());
        let others: usize =
            engine.live_primaries().into_iter().filter(has_agreed).map(|it| it.slots.len()).sum();
        if own + others == usize::from(SLOT_COUNT) {
            engine.shared_users.on_formed();
        }
    }
}

fn warn_rarely(warned_at: &Cell<Option<Monotonic>>, shard: &Shard, why: &Failure, now: Monotonic) {
    if warned_at.get().is_none_or(|at| now >= at + WARNING_INTERVAL) {
        warned_at.set(Some(now));
        warn!(
            "Can't exchange the shared users with {}:{}, and will try again: {why}",
            shard.address.0, shard.address.1
        );
    }
}

/// A primary without users talks too, since it may lack the password with which the others log in here.
fn has_users_to_tell(engine: &Engine) -> bool {
    let is_primary = || engine.routes().is_some_and(|routes| routes.is_primary());
    engine.config.shares_users() && is_primary() && engine.persistence.loading().is_none()
}

/// Chooses with whom to talk: at once with a primary that is new or back, and else with any.
#[derive(Default)]
struct Partners {
    met: BTreeSet<(String, u16)>,
    has_met_all: bool,
    due_at: Monotonic,
    /// Each exchange under way has a clone.
    running: Rc<()>,
}

impl Partners {
    fn choose(&mut self, engine: &mut Engine, now: Monotonic) -> Option<Shard> {
        if Rc::strong_count(&self.running) > EXCHANGES_MAX {
            return None;
        }
        let mut shards = engine.live_primaries();
        self.met = shards.iter().filter_map(|shard| self.met.take(&shard.address)).collect();
        let new = shards.iter().position(|shard| self.met.insert(shard.address.clone()));
        self.has_met_all = self.met.len() == shards.len() || new.is_none();
        let any = || (now >= self.due_at).then(|| engine.random() as usize)?.checked_rem(shards.len());
        let chosen = new.or_else(any)?;
        self.due_at = now + INTERVAL;
        Some(shards.swap_remove(chosen))
    }
}

/// A primary without slots only listens: clients that flush a cluster leave it out.
fn may_talk(engine: &Engine) -> bool {
    let has_slots = engine.routes().is_some_and(|routes| routes.owns_slots());
    engine.has_state() && has_slots && engine.persistence.loading().is_none()
}

async fn exchange<R: Runtime>(shared: &Rc<Shared<R>>, shard: &Shard, module: usize) -> Result<(), Failure> {
    let (mut reply, bytes) = (None, Cell::new(0));
    let count = |part: &[u8]| {
        bytes.update(|bytes| bytes + part.len());
        if bytes.get() > REPLY_BYTES_MAX { Err(Failure::OVER_BUDGET) } else { Ok(()) }
    };
    loop {
        let words = Some(shared.engine.borrow())
            .filter(|it| !it.holds_messages())
            .and_then(|it| Databases::of(&it).modules().nth(module)?.gossip(reply.as_ref()));
        let Some(words) = words else { return Ok(()) };
        wait_for_commit(shared).await?;
        let (mut connection, mut request) = (open(shared, shard, 0).await?, Vec::new());
        encode(&mut request, &words);
        connection.send(&request).await.map_err(|why| failure(shard, &why))?;
        reply = Some(next(shared, shard, &mut connection, &mut Decoder::default(), &count).await?);
        keep(shared, shard, 0, connection);
    }
}
