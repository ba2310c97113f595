//! Records the version of the shard's members, and stops a copy of a shard that runs elsewhere.

use std::collections::BTreeSet;

use seawall_base::sometimes;
use seawall_base::time::Now;
use seawall_ha::group::Address;
use seawall_ha::shard::{Recognition, ShardState};
use tracing::warn;

use crate::session::Closing;
use crate::{Engine, Failure};

/// Why a group serves nothing while its recognition is denied.
pub(in crate::roles) const DENIED: &str =
    "another shard has heard this one at other addresses, and does not answer now";

/// What the answers of other shards mean for the primary of this group. After GROUP FORCE a repair decides instead.
pub(in crate::roles) fn recognition(engine: &Engine) -> Recognition {
    let has_to_ask =
        |state: &&ShardState| state.is_in_cluster() && state.map.shards.len() > 1 && !engine.is_forced();
    let Some(state) = engine.strong.known_state().filter(has_to_ask) else { return Recognition::Granted };
    let hints = engine.strong.hints().filter(|hints| hints.shard == state.id);
    let primary = engine.group.as_ref().and_then(|member| member.group.primary_address());
    hints.zip(primary).map_or(Recognition::Awaited, |(hints, primary)| {
        hints.answers.recognition(&primary, state.map.members_version(state.id))
    })
}

/// At the primary: begins or ends its service as the other shards answer.
pub(super) fn update_recognition(engine: &mut Engine, now: Now) {
    let next = if engine.is_serving_group() { recognition(engine) } else { return };
    if std::mem::replace(&mut engine.strong.primary.recognition, next) != next {
        if next == Recognition::Denied {
            warn!("No slot is served: {DENIED}. If this group is a copy, stop it.");
        }
        engine.check_shard();
        // An inherited export is aborted before any write.
        engine.advance_shard_jobs(now);
        engine.wake_held_back();
    }
}

/// The addresses of the group's voters.
pub(super) fn addresses(engine: &Engine) -> BTreeSet<Address> {
    let members = engine.group.as_ref().map(|member| member.group.membership()).unwrap_or_default();
    members.iter().filter(|it| it.is_voter).map(|it| it.address.clone()).collect()
}

/// At a primary that may add a record: adds that for other addresses, or for the end of this copy.
pub(super) fn record(engine: &mut Engine, has_room: bool, now: Now) {
    let Some(state) = engine.strong.state.clone().filter(|it| it.is_in_cluster()) else { return };
    let Some(hints) = engine.strong.hints.as_mut().filter(|hints| hints.shard == state.id) else { return };
    if state.map.shards.len() == 1 {
        hints.answers.skip_wait();
    }
    let known_version = hints.answers.version();
    if let Recognition::Superseded(version) = engine.strong.primary.recognition {
        sometimes!("members: copy is superseded");
        warn!("No slot is served. {}", ShardState::SUPERSEDED);
        engine.add_record(&state.superseded(version), now);
    } else if has_room && !state.needs_repair && !engine.strong.primary.is_suspect {
        state.at_addresses(addresses(engine), known_version).iter().for_each(|it| engine.add_record(it, now));
    }
}

/// SHARD RESUME.
pub fn resume(engine: &mut Engine, now: Now) -> Result<(), Failure> {
    let record = engine.own_shard()?.resumed().ok_or(Failure::fixed("ERR This shard is not superseded."))?;
    warn!("SHARD RESUME: this copy is to be the shard again. Writes that only the other copy has are lost.");
    engine.add_record(&record, now);
    update_recognition(engine, now);
    Ok(())
}

/// A shard outside its cluster gets no more messages. Libraries and proxies subscribe elsewhere after a lost connection.
pub(super) fn close_subscribers(engine: &mut Engine) {
    if engine.strong.committed.as_ref().is_some_and(|state| !state.is_in_cluster()) {
        let subscribers =
            engine.sessions.iter().filter(|(_, it)| it.subscriptions.is_some() && it.closing.is_none());
        for client in subscribers.map(|(client, _)| client).collect::<Vec<_>>() {
            let session = &mut engine.sessions[client];
            session.forwarded.iter_mut().for_each(|link| link.allow_next_link());
            let closing = if session.is_forwarded() { Closing::Now } else { Closing::AfterReply };
            engine.close_session(client, closing);
        }
    }
}
