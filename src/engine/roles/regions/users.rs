//! Shares the changes of users with the other regions, as definitions.
//!
//! Of two definitions with one name the later wins, but no revocation may be lost. So each region has a definition of its
//! own for each user, and a primary merges those of all regions by the rule for notes. It goes by what it finds and keeps no
//! list of changes, so neither a restart nor a failover can lose one.

use seawall_base::time::Now;

use super::figures::Figures;
use super::state::{Region, RegionState};
use crate::Engine;
use crate::changes::batch::{Origin, in_batch};
use crate::clients::access::SharedUsers;

/// The rest of the name is that of the region, a space, and that of the user. The contents are the user's note. The
/// definition without a user says that the region has begun to share.
const USER: u8 = b'u';

/// Differs when the definitions or the users of this node have changed.
fn digests(figures: Figures<'_>, users: &SharedUsers) -> Option<(u64, u64)> {
    Some((figures.store()?.definitions().digest(), users.known_digest()))
}

/// The node's task for users puts what this merges into force, and publishes it.
pub(super) fn update(engine: &mut Engine, now: Now) {
    let figures = Figures::of(engine);
    if !engine.config.shares_users() || figures.format() < 3 || figures.writer().is_none() {
        return;
    }
    if digests(figures, &engine.shared_users) != RegionState::of(engine).compared_users {
        in_batch(engine, Origin::Node, now, compare);
        RegionState::of(engine).compared_users = digests(Figures::of(engine), &engine.shared_users);
    }
}

fn compare(engine: &mut Engine) {
    let Engine { regions, shared_users, config, identity, .. } = engine;
    let Some(store) = regions.as_ref().and_then(|it| it.store.as_ref()) else { return };
    let own = [&[USER], config.region.name.as_bytes(), b" "].concat();
    let has_begun = store.definitions().get(&own).is_some();
    let notes = store.definitions().iter().filter(|(name, _)| name.first() == Some(&USER));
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
