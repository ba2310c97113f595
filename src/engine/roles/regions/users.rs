//! Shares the changes of users with the other regions, as definitions.
//!
//! Of two definitions with one name the later wins, but no revocation may be lost. So each region has a definition of its
//! own for each user, and a primary merges those of all regions by the rule for notes. It goes by what it finds and keeps no
//! list of changes, so neither a restart nor a failover can lose one.
//!
//! A region that joins a deployment with changes of its own stays *apart*: it neither sends nor takes users. Otherwise a
//! server that was used elsewhere would rewrite the users of all regions.

use seawall_base::time::Now;
use tracing::warn;

use super::figures::Figures;
use super::state::{Region, RegionState};
use crate::Engine;
use crate::changes::batch::{Origin, in_batch};
use crate::clients::access::SharedUsers;

/// The rest of the name is that of the region, a space, and that of the user. The contents are the user's note. The
/// definition without a user says that the region has begun to share.
const USER: u8 = b'u';
/// The contents of the definition without a user, while its region stays apart.
const APART: &[u8] = b"apart";

/// Differs when the definitions or the users of this node have changed.
fn digests(figures: Figures<'_>, users: &SharedUsers) -> Option<(u64, u64)> {
    Some((figures.store()?.definitions().digest(), users.known_digest()))
}

/// The node's task for users puts what this merges into force, and publishes it.
pub(super) fn update(engine: &mut Engine, now: Now) {
    let figures = Figures::of(engine);
    // Until it has met its peers, a region cannot know whether it joins them.
    let has_met = figures.store().is_some_and(|store| store.vector.deployment().is_some());
    if !engine.config.shares_users() || figures.format() < 3 || figures.writer().is_none() || !has_met {
        return;
    }
    if digests(figures, &engine.shared_users) != RegionState::of(engine).compared_users {
        in_batch(engine, Origin::Node, now, compare);
        RegionState::of(engine).compared_users = digests(Figures::of(engine), &engine.shared_users);
    }
}

fn compare(engine: &mut Engine) {
    let Engine { regions, shared_users, config, identity, keyspace, .. } = engine;
    let Some((state, store)) = regions.as_ref().and_then(|it| Some((it, it.store.as_ref()?))) else { return };
    let own = [&[USER], config.region.name.as_bytes(), b" "].concat();
    let beginning = store.definitions().get(&own).map(|it| &it.contents[..]);
    let notes = || store.definitions().iter().filter(|(name, _)| name.first() == Some(&USER));
    let joins = || {
        let has_users = notes().any(|(_, it)| !it.contents.is_empty() && it.contents != APART);
        state.has_begun_metadata && !state.has_written_keys && (has_users || !keyspace.is_empty())
    };
    if shared_users.has_changes() && beginning.map_or_else(joins, |it| it == APART) {
        if state.compared_users.is_none() {
            warn!(
                "This region has joined its peers with changes of users of its own, so it exchanges no users with them, \
                 and gets none of their revocations. To share their users, empty it and remove its files of users."
            );
        }
        if beginning.is_none()
            && let Some(mut region) = Region::of(engine)
            && region.open_batch()
            && let RegionState { store: Some(store), batch, .. } = &mut *region.state
        {
            store.define(batch, &own, APART, true);
        }
        return;
    }
    let (has_begun, notes) = (beginning.is_some_and(<[u8]>::is_empty), notes());
    let unshared =
        shared_users.merge_regions(config, notes.map(|(_, it)| (&it.contents[..], it.stamp.time > 0)));
    if unshared.is_empty() && has_begun {
        return;
    }
    // The change of a user may come before the peers have agreed on the format.
    let started_ms = identity.started.wall.millis().max(0) as u64;
    if let Some(mut region) = Region::of(engine)
        && region.open_batch()
        && let RegionState { store: Some(store), batch, .. } = &mut *region.state
    {
        if !has_begun {
            store.define(batch, &own, b"", true);
        }
        for user in unshared {
            let is_new = has_begun || user.unix_ms >= started_ms;
            store.define(batch, &[&own[..], &user.name].concat(), &user.text, is_new);
        }
    }
}
