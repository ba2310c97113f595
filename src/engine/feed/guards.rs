//! What a full feed refuses, and what a feed excludes.
//!
//! Entries would be lost without a trace if a server without the feed took over, or if keys moved without their entries.
//! So of a feed and each such arrangement, the later one is refused.

use seawall_base::protocol::request::Request;
use seawall_base::sometimes;
use seawall_config::{FeedPolicy, FeedSettings};
use seawall_ha::replication::Replica;

use super::entry::NAME;
use super::state::Feed;
use crate::clients::session::{Closing, SessionHandle};
use crate::command::{Command, Group};
use crate::request::gates::{Admission, Candidate, Verdict};
use crate::roles::replication::Replication;
use crate::scripting::script::running::Running;
use crate::{Call, Engine, Failure, Routes};

const FULL: Failure = Failure::fixed(
    "OOM command not allowed when the change feed is full. Let a consumer group acknowledge its entries, trim it, or raise 'change-feed-max-bytes'.",
);

impl Feed {
    /// Whether a command means the feed by this key. The feed is in no hash slot: each shard serves its own.
    pub(crate) fn is_named(&self, settings: &FeedSettings, command: &Command, key: &[u8]) -> bool {
        self.is_on(settings) && command.group == Group::Stream && key == NAME
    }

    /// Whether a request has the name of the feed in the place of all its keys.
    pub(crate) fn is_only_subject(&self, command: &'static Command, request: Request<'_>) -> bool {
        self.is_used && command.group == Group::Stream && command.keys_of(request).all(|(key, _)| key == NAME)
    }

    /// The first of the keys for which a client waits, apart from the feed.
    pub(crate) fn first_key<'k>(&self, settings: &FeedSettings, keys: &'k [Vec<u8>]) -> Option<&'k [u8]> {
        keys.iter().map(Vec::as_slice).find(|key| *key != NAME || !self.is_on(settings))
    }
}

/// Whether the gate [`has_room`] may refuse a request.
#[inline(always)]
pub(crate) fn may_refuse(engine: &Engine, _: SessionHandle) -> bool {
    engine.config.feed.policy == FeedPolicy::RefuseWrites
}

/// The gate that refuses writes while the feed is full.
#[inline(always)]
pub(crate) fn has_room(admission: &Admission<'_>) -> Verdict {
    let &Admission { engine, client, request, prepared, intent, now, .. } = admission;
    let is_refused = may_refuse(engine, client)
        && lacks_room(engine, Candidate { client, request, prepared, intent, now });
    if is_refused { Verdict::Refuse(FULL) } else { Verdict::Pass }
}

/// [`has_room`] for a command of a script. A script or transaction that has written may finish.
#[inline]
pub(crate) fn has_room_in_script(
    engine: &Engine,
    _: &Running,
    candidate: Candidate<'_>,
) -> Result<(), Failure> {
    let may_finish = engine.scripts.batch_has_written || engine.triggers.is_running() || engine.is_applying();
    if may_refuse(engine, candidate.client) && !may_finish && lacks_room(engine, candidate) {
        Err(FULL)
    } else {
        Ok(())
    }
}

/// Whether a request would add to a full feed. Scripts and triggers can reach the feed's keys by way of others, so at
/// twice the limit all writes of keys count.
#[cold]
fn lacks_room(engine: &Engine, candidate: Candidate<'_>) -> bool {
    let (Admission { session, row, request, intent, .. }, settings) =
        (candidate.at(engine), &engine.config.feed);
    let Some(rules) = engine.feed.rules(settings) else { return false };
    if !intent.writes() || !engine.feed.is_full(settings) {
        return false;
    }
    sometimes!("feed: it is full");
    let is_far_beyond =
        engine.feed.figures(settings).is_some_and(|it| it.bytes as u64 / 2 > settings.max_bytes);
    engine
        .all_keys(session, row, request)
        .any(|(key, _)| key != NAME && (is_far_beyond || rules.wants_key(key)))
}

/// A tool that fetches only a snapshot takes over nothing.
fn takes_feed(replica: &Replica) -> bool {
    replica.capabilities.feed || replica.only_snapshot
}

fn unable_replicas(replication: &Replication) -> impl Iterator<Item = (SessionHandle, &Replica)> {
    replication.served().filter(|(_, replica)| !takes_feed(replica))
}

/// A replica cannot refuse the feed of its primary, so it drops those of its own replicas that cannot keep it.
pub(super) fn drop_unable_replicas(engine: &mut Engine) {
    for client in Vec::from_iter(unable_replicas(&engine.replication).map(|(client, _)| client)) {
        tracing::warn!("A replica is disconnected, since it can't keep a change feed.");
        engine.close_session(client, Closing::Now);
    }
}

#[doc(hidden)]
impl Call<'_> {
    /// Why the deployment cannot take the feed that `change-feed` now asks for.
    pub fn obstacle_to_feed(&self) -> Option<String> {
        let engine = &*self.engine;
        if engine.feed.stored.is_some() || !engine.config.feed.rules.has_keys() {
            return None;
        }
        let why = match unable_replicas(&engine.replication).next() {
            Some((_, it)) => {
                &format!("the replica {}:{} is Redis, Valkey or an older Seawall", it.address(), it.port)
            }
            None if engine.group.as_ref().is_some_and(|it| it.group.has_member_without_feed()) => {
                "a member of this group is too old for a change feed"
            }
            None if engine.routes().is_some_and(Routes::has_open_slots) => "a slot is moving key by key",
            None if engine.transfer.has_foreign_target() => {
                "slots are moving to a server without a change feed"
            }
            None => return None,
        };
        Some(why.to_owned())
    }

    /// Fails if the client asks for the replication stream, and could not keep the feed.
    pub fn check_replica_takes_feed(&self) -> Result<(), Failure> {
        let Engine { feed, config, replication, .. } = &*self.engine;
        if !feed.is_on(&config.feed) || replication.replicas.get(&self.client).is_some_and(takes_feed) {
            return Ok(());
        }
        // After this code a replica keeps its data, logs the text, and asks again later.
        Err(Failure::fixed("NOMASTERLINK This server has a change feed, which this replica can't keep"))
    }

    /// Fails if no slot may begin to move key by key.
    pub fn check_no_feed_for_open_slot(&self) -> Result<(), Failure> {
        if !self.engine.feed.is_on(&self.engine.config.feed) || self.is_applying() {
            return Ok(());
        }
        Err(Failure::fixed(
            "ERR A slot can't move key by key while there is a change feed. Use CLUSTER MIGRATESLOTS, or 'seawall cluster'",
        ))
    }
}
