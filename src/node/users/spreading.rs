//! Begins exchanges at a replica or a follower. While its stream has all that it knows, it sends nothing.
//!
//! The primaries of a cluster choose their partners in `shards/gossip.rs`.

use std::rc::Rc;
use std::time::Duration;

use seawall_engine::{Engine, Failure};
use seawall_runtime::{Monotonic, Runtime};
use tracing::warn;

use super::exchange::exchange;
use super::peers::{self, Contact};
use super::tasks::Exchanges;
use crate::shared::Shared;

const INTERVAL: Duration = Duration::from_secs(1);
/// Each refused attempt is an entry in the other node's ACL LOG.
const INTERVAL_AFTER_REFUSAL: Duration = Duration::from_secs(10);
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// A member without a primary may lack the very password with which that logs in here. One without data applies no log.
fn has_reason(engine: &Engine, now: Monotonic) -> bool {
    let lacks_log = |state: &seawall_engine::group::GroupState| {
        engine.keeps_only_log() || !peers::has_link(engine) && now >= state.group.primary_expected_until()
    };
    let has_news = engine.shared_users.has_unpublished() && engine.persistence.loading().is_none();
    engine.replication.is_replica() && (has_news || engine.group.as_deref().is_some_and(lacks_log))
}

/// A change at this node is sent at once.
pub(super) fn begin_due<R: Runtime>(shared: &Rc<Shared<R>>) {
    let (engine, mut all, now) = (shared.engine.borrow(), shared.users.exchanges.borrow_mut(), R::now());
    let partners = if has_reason(&engine, now) { peers::partners(&engine) } else { Vec::new() };
    all.retain(|address, it| it.is_running || partners.iter().any(|partner| partner.address == *address));
    for partner in partners {
        let (state, changes) =
            (all.entry(partner.address.clone()).or_default(), engine.shared_users.own_changes);
        if !state.is_running && (now >= state.due_at || state.told_changes != changes) {
            (state.is_running, state.told_changes, state.failure) = (true, changes, None);
            R::spawn(run(shared.clone(), partner));
        }
    }
}

async fn run<R: Runtime>(shared: Rc<Shared<R>>, partner: Contact) {
    let result = exchange(&shared, &partner).await;
    shared.users.exchanges.borrow_mut().entry(partner.address.clone()).or_default().end(
        &partner,
        result,
        R::now(),
    );
    shared.state_saved.notify_waiters();
}

impl Exchanges {
    fn end(&mut self, partner: &Contact, result: Result<(), Failure>, now: Monotonic) {
        let refusal =
            result.as_ref().err().filter(|why| !matches!(why.code(), "IOERR" | "BUSY" | "TRYAGAIN"));
        if let Some(why) = refusal.filter(|_| self.warned_at.is_none_or(|at| now >= at + WARNING_INTERVAL)) {
            self.warned_at = Some(now);
            warn!("Can't exchange the shared users with {}, and will try again: {why}", partner.name());
        }
        self.due_at = now + if refusal.is_some() { INTERVAL_AFTER_REFUSAL } else { INTERVAL };
        (self.is_running, self.failure) = (false, refusal.cloned());
    }
}

/// Why this node's primary has refused its last changes, if it has.
pub(super) fn refusal_of_primary<R: Runtime>(shared: &Shared<R>) -> Option<Failure> {
    let (engine, all) = (shared.engine.borrow(), shared.users.exchanges.borrow());
    let state = all.get(&peers::primary(&engine)?.address)?;
    state.failure.clone().filter(|_| state.told_changes == engine.shared_users.own_changes)
}
