//! Lets the state of a module talk to those of the other primaries. While it has nothing to say, nothing is sent.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::{Decoder, encode};
use seawall_engine::shards::Shard;
use seawall_engine::state::Databases;
use seawall_engine::{Engine, Failure};
use seawall_runtime::{Monotonic, Runtime};
use tracing::debug;

use super::links::{failure, keep, next, open, wait_for_commit};
use crate::shared::Shared;

const INTERVAL: Duration = Duration::from_secs(1);
const EXCHANGES_MAX: usize = 4;
const REPLY_BYTES_MAX: usize = 64 << 20;

/// Chooses with whom to talk: at once with a primary that is new or back, and else with any.
#[derive(Default)]
pub(crate) struct Gossip {
    met: BTreeSet<(String, u16)>,
    due_at: Monotonic,
    /// Each exchange under way has a clone.
    running: Rc<()>,
}

impl Gossip {
    /// Begins an exchange if one is due.
    pub fn tick<R: Runtime>(&mut self, shared: &Rc<Shared<R>>) {
        let Some(shard) = self.choose(&mut shared.engine.borrow_mut(), R::now()) else { return };
        let (shared, running) = (shared.clone(), self.running.clone());
        R::spawn(async move {
            let modules = Databases::of(&shared.engine.borrow()).modules().count();
            for module in 0..modules {
                if let Err(why) = exchange(&shared, &shard, module).await {
                    debug!("{why}");
                }
            }
            drop(running);
        });
    }

    fn choose(&mut self, engine: &mut Engine, now: Monotonic) -> Option<Shard> {
        if !may_talk(engine) || Rc::strong_count(&self.running) > EXCHANGES_MAX {
            return None;
        }
        let mut shards = engine.live_primaries();
        self.met = shards.iter().filter_map(|shard| self.met.take(&shard.address)).collect();
        let new = shards.iter().position(|shard| self.met.insert(shard.address.clone()));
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
    let (mut reply, bytes) = (None, std::cell::Cell::new(0));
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
