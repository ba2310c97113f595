//! Hints from and for other shards.
//!
//! After SHARD WATCH a connection gets frames: arrays that begin with their kind. A `report` comes at each change of the
//! shard, and as a heartbeat. A watcher skips kinds that it does not know.

use std::time::Duration;

use seawall_base::protocol::client::encode;
use seawall_base::time::Now;
use seawall_config::Config;
use seawall_ha::cluster::NodeId;
use seawall_ha::group::Directory;
use seawall_ha::shard::{Record, Report};
use tracing::warn;

use super::members;
use super::state::Watcher;
use crate::session::{Closing, SessionHandle};
use crate::{Engine, Failure};

/// How many watchers get the whole map in one round of reports. They take turns, since it grows with the cluster.
const FULL_REPORTS: usize = 8;
const UNKNOWN: &[u8] = b"-TRYAGAIN That shard is not known here at these addresses.\r\n";

#[doc(hidden)]
impl Engine {
    /// What this node tells of its shard.
    pub fn shard_report(&self) -> Option<Report> {
        Some(
            self.strong
                .hints()
                .filter(|_| !self.strong.is_superseded())?
                .report(self.knows_shard_primary(), !self.is_serving_group()),
        )
    }

    /// A member whose data are behind would tell of old slots.
    fn knows_shard_primary(&self) -> bool {
        let is_current = self.group.as_ref().is_some_and(|it| it.is_serving() || self.has_committed_data(it));
        is_current && self.directory.as_ref().is_some_and(|it| it.primary.is_some())
    }

    /// SHARD WATCH, from a member that takes this one for a member of `shard`. Returns the first frames.
    pub fn add_shard_watcher(
        &mut self,
        client: SessionHandle,
        shard: NodeId,
        (theirs, timeout): (&Report, Duration),
        now: Now,
    ) -> Result<Vec<u8>, Failure> {
        let is_asked =
            |it: &Report| (it.cluster, it.shard) == (theirs.cluster, shard) && theirs.shard != shard;
        if self.keeps_only_log() || !self.shard_report().as_ref().is_some_and(is_asked) {
            return Err(Failure::fixed("ERR This server has not the data of that shard."));
        }
        note_caller(self, theirs, now);
        // Also a caller that is refused gets the map. It shows a copy where its shard runs.
        let own = self
            .strong
            .hints()
            .map(|hints| frame(&hints.full_report(self.knows_shard_primary(), !self.is_serving_group())))
            .unwrap_or_default();
        if !self.is_known_to_primary(theirs) {
            return Ok([&own, UNKNOWN].concat());
        }
        self.strong.watchers.all.retain(|known| known.client != client);
        self.strong.watchers.all.push(Watcher { client, session_id: self.sessions[client].id, timeout });
        Ok(own)
    }

    /// What a follower hears does not reach its primary. So a shard that is new, or has moved, has to try the next member.
    fn is_known_to_primary(&self, theirs: &Report) -> bool {
        let heard = self.strong.hints().filter(|_| self.is_serving_group()).map(|hints| hints.map());
        heard
            .or(self.strong.state().map(|state| &state.map))
            .is_some_and(|map| map.knows_place(&theirs.map, theirs.shard))
    }

    /// Takes a report of another shard. Returns whether it names that shard's present primary.
    pub fn on_shard_report(&mut self, report: &Report, is_repeated: bool, now: Now) -> bool {
        let Some(hints) = self.strong.hints.as_mut().filter(|hints| hints.cluster == report.cluster) else {
            return false;
        };
        let changes = hints.changes();
        let is_present =
            if is_repeated { hints.on_repeated(report, now.mono) } else { hints.on_report(report, now.mono) };
        if hints.changes() != changes {
            self.check_shard();
        }
        members::update_recognition(self, now);
        is_present
    }

    /// Brings the hints up to date, tells the watchers, and lets the primary record what has changed.
    pub fn update_hints(&mut self, now: Now) {
        let (is_forced, timeout, other_port) =
            (self.is_forced(), self.shard_timeout(), other_port(&self.config));
        let Some(member) = &mut self.group else { return };
        member.group.other_port = other_port;
        let (Some(hints), Some(state)) = (&mut self.strong.hints, &self.strong.committed) else { return };
        if let directory @ Directory { primary: Some(_), .. } = member.group.directory() {
            hints.on_directory(&directory, (state, is_forced), timeout, now.mono);
        }
        hints.expire(timeout, now.mono);
        members::update_recognition(self, now);
        members::close_subscribers(self);
        self.tell_watchers(now);
        if self.may_add_record(now) {
            self.record_hints(now);
        }
    }

    /// The shortest `group-timeout` of this node and its watchers.
    pub fn heartbeat_timeout(&self) -> Duration {
        self.strong
            .watchers
            .all
            .iter()
            .map(|watcher| watcher.timeout)
            .fold(self.shard_timeout(), Duration::min)
    }

    fn tell_watchers(&mut self, now: Now) {
        let (Some(hints), Some(report)) = (self.strong.hints(), self.shard_report()) else { return };
        let interval = hints.heartbeat_interval(self.heartbeat_timeout());
        if self
            .strong
            .watchers
            .told
            .as_ref()
            .is_some_and(|(told, at)| *told == report && now.mono - *at < interval)
        {
            return;
        }
        let (full, short) =
            (frame(&hints.full_report(self.knows_shard_primary(), !self.is_serving_group())), frame(&report));
        self.strong.watchers.told = Some((report, now.mono));
        for (place, client) in self.watchers_in_turn().into_iter().enumerate() {
            self.send_to_watcher(client, if place < FULL_REPORTS { &full } else { &short }, now);
        }
    }

    fn watchers_in_turn(&mut self) -> Vec<SessionHandle> {
        let watchers = &mut self.strong.watchers;
        watchers
            .all
            .retain(|it| self.sessions.get(it.client).is_some_and(|session| session.id == it.session_id));
        watchers.turn = (watchers.turn + FULL_REPORTS) % watchers.all.len().max(1);
        watchers.all.iter().cycle().skip(watchers.turn).take(watchers.all.len()).map(|it| it.client).collect()
    }

    /// A watcher is like a subscriber: `timeout` does not close it, and it has the same limit on unread output.
    fn send_to_watcher(&mut self, client: SessionHandle, frame: &[u8], now: Now) {
        let limit =
            self.config.client_output_buffer_limits.of(seawall_config::ClientClass::PubSub).hard_bytes;
        let session = &mut self.sessions[client];
        session.active = now;
        match limit != 0 && (session.outbox.len() + session.traffic.output_bytes) as u64 > limit {
            true => self.close_session(client, Closing::Now),
            false => self.send(client, frame),
        }
    }

    fn record_hints(&mut self, now: Now) {
        let was_suspect = self.strong.primary.is_suspect;
        if was_suspect && self.is_forced() {
            self.add_record(&Record::Forced, now);
        }
        let has_room = self.group.as_ref().is_some_and(|state| !state.group.has_no_room());
        members::record(self, has_room, now);
        // Only recorded members stop an old copy after a restart, and only recorded shards are found after a move to
        // other addresses. So these do not wait.
        let maps =
            self.strong.state().map(|state| &state.map).zip(self.strong.hints().map(|hints| hints.map()));
        let is_urgent = maps.is_some_and(|(recorded, heard)| {
            recorded.members_versions != heard.members_versions
                || !recorded.shards.keys().eq(heard.shards.keys())
        });
        if let Some(record) = (was_suspect
            || has_room && (is_urgent || now.mono >= self.strong.primary.learns_from))
            .then(|| self.unrecorded_hints())
            .flatten()
        {
            self.strong.primary.learns_from = now.mono + self.shard_timeout();
            self.add_record(&record, now);
        }
        if let Some(obstacle) = self.strong.state().and_then(|state| state.obstacle()).filter(|_| was_suspect)
        {
            warn!("No slot is served. {obstacle}");
        }
    }

    /// The record for what the hints have and the state lacks.
    pub(super) fn unrecorded_hints(&self) -> Option<Record> {
        let (state, hints) = self.strong.state().zip(self.strong.hints())?;
        let mut map = (state.id == hints.shard && state.map != *hints.map()).then(|| hints.map().clone())?;
        map.merge(&state.map);
        (map != state.map).then_some(Record::Learn(map))
    }
}

/// Learns from a watcher where its shard is. That counts as heard only when this member's own watch works.
///
/// A copy of a shard's files must not draw its clients away. So only a primary that does not hear a shard moves it.
fn note_caller(engine: &mut Engine, theirs: &Report, now: Now) {
    let is_wanted = engine.strong.hints().is_some_and(|hints| {
        let may_move =
            engine.is_serving_group() && !theirs.is_asking || !hints.map().shards.contains_key(&theirs.shard);
        may_move && hints.status(theirs.shard).is_none() && !hints.map().removed.contains(&theirs.shard)
    });
    if is_wanted && theirs.status.as_ref().is_none_or(|status| !status.needs_repair) {
        let mut hearsay = theirs.clone();
        hearsay.heard.extend(hearsay.status.take().map(|_| theirs.shard));
        engine.on_shard_report(&hearsay, false, now);
    }
}

/// The port of this server that members do not use, if it has two.
fn other_port(config: &Config) -> Option<u16> {
    let [used, other] = [true, false].map(|is_used| config.port_for(config.tls.replication == is_used));
    Some(other).filter(|port| ![0, used].contains(port))
}

fn frame(report: &Report) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode(&mut bytes, &["report", &report.to_string()]);
    bytes
}
