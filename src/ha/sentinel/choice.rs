//! Which replica is promoted, and why another is not.

use std::cmp::Reverse;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::address::Address;
use super::demoted::Source;
use super::group::Group;
use super::info::{Role, Upstream};
use super::link::ServerId;
use super::server::Server;

/// An older reply to INFO says too little about a replica.
const INFO_AGE_MAX: Duration = Duration::from_secs(5);
/// The tolerance when times are compared that INFO shows in whole seconds.
const ROUNDING: Duration = Duration::from_secs(2);
/// The place of a replication ID that is not known to be one of the group's.
const UNKNOWN_STREAM: usize = usize::MAX;
/// Within this time, sentinels of another group would have said that a server is their primary.
const FOREIGN_SHOWS: Duration = Duration::from_secs(6);

/// Whether a replica may be promoted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Standing {
    /// It followed the primary when that failed.
    Good,
    /// It may lack writes that others have. It is promoted only if no good one comes back.
    Doubtful(&'static str),
    /// It must not be promoted.
    Excluded(&'static str),
}

/// A replica as a candidate for promotion.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Candidate {
    /// The replica.
    pub id: ServerId,
    /// Whether it may be promoted.
    pub standing: Standing,
    /// `replica-priority`: lower ones are preferred.
    pub priority: u32,
    /// The place of its replication ID among those of the group. The latest has the lowest number.
    pub stream: usize,
    /// Its replication offset. Offsets can only be compared within one replication stream.
    pub offset: u64,
    /// The id of its process.
    pub run_id: String,
}

impl Candidate {
    fn rank(&self) -> impl Ord + use<> {
        let is_doubtful = self.standing != Standing::Good;
        let is_last_resort = is_doubtful && self.stream == UNKNOWN_STREAM;
        (is_doubtful, is_last_resort, self.priority, self.stream, Reverse(self.offset), self.run_id.clone())
    }
}

/// How long a replica has received nothing from its primary. `None` if it never has. It may notice late that
/// the primary has failed or restarted, so the silence says more than the state of the link.
fn outage(server: &Server, now: Monotonic) -> Option<Duration> {
    let silence = match server.info.upstream {
        Upstream::Up => server.info.silence.unwrap_or_default(),
        Upstream::Down(duration) => server.info.silence.unwrap_or(duration),
        Upstream::Never => return None,
    };
    Some(silence + server.said_at.map_or(Duration::ZERO, |said| now - said))
}

/// Whether a promoted replica has all that another server has of the primary's writes. That one may have become a
/// primary too, by a restart.
fn covers(promoted: &Server, other: &Server) -> bool {
    let (stream, end) = (&promoted.info.streams[1], promoted.info.stream_end);
    let is_outranked = other.has_restarted() && !promoted.has_restarted();
    match &other.info.streams {
        [own, _] if own == stream => other.info.offset <= end,
        [_, before] => before == stream && is_outranked && other.info.stream_end <= end,
    }
}

impl Group {
    /// All replicas as candidates, the best first. Excluded ones come last.
    pub(super) fn candidates(&self, now: Monotonic) -> Vec<Candidate> {
        let mut all: Vec<Candidate> =
            self.replicas().map(|(id, server)| self.candidate(id, server, now)).collect();
        // A doubt is about writes that it may lack. More of the same stream than a good replica has ends it.
        let good = all.iter().filter(|candidate| candidate.standing == Standing::Good);
        let good: Vec<_> = good.map(|good| (&self.servers[&good.id].info.streams[0], good.offset)).collect();
        for candidate in
            all.iter_mut().filter(|candidate| matches!(candidate.standing, Standing::Doubtful(_)))
        {
            let info = &self.servers[&candidate.id].info;
            let has_more =
                |(stream, offset): &(&String, u64)| **stream == info.streams[0] && *offset < info.offset;
            if info.role == Role::Replica && !info.streams[0].is_empty() && good.iter().any(has_more) {
                candidate.standing = Standing::Good;
                sometimes!("sentinel: doubtful replica has more than a good one");
            }
        }
        all.sort_by_key(|candidate| (matches!(candidate.standing, Standing::Excluded(_)), candidate.rank()));
        all
    }

    /// A replica that has been promoted already, with all that the others have. The sentinel that did it may
    /// have stopped before it could tell. Promoting another one would lose what this one has accepted since.
    pub(super) fn already_promoted(&self, now: Monotonic) -> Option<ServerId> {
        // After a start, only the replicas can tell the primary's replication ID.
        let stream = self.streams.first().or_else(|| self.last_stream(now))?;
        let mut fit = self.candidates(now);
        fit.retain(|candidate| !matches!(candidate.standing, Standing::Excluded(_)));
        let servers = || fit.iter().map(|candidate| (candidate.id, &self.servers[&candidate.id]));
        let continues =
            |server: &Server| server.info.role == Role::Primary && server.info.streams[1] == *stream;
        // A replica that restarts from its files as a primary looks promoted too. One that is down may have more.
        let (id, promoted) =
            servers().filter(|(_, it)| continues(it)).min_by_key(|(_, it)| it.has_restarted())?;
        let is_doubtful = promoted.has_restarted() && !self.replicas().all(|(_, other)| other.is_reachable());
        let has_all = servers().all(|(other, server)| other == id || covers(promoted, server));
        (!is_doubtful && has_all).then_some(id)
    }

    /// The replication ID that the primary had when it failed. It may have restarted since it last answered a
    /// sentinel, and has a new one then, which only replicas know.
    fn last_stream(&self, now: Monotonic) -> Option<&String> {
        let primary = &self.primary().address;
        let replicas = self
            .replicas()
            .filter(|(_, server)| server.is_reachable() && server.info.keys > 0 && server.follows(primary));
        let outages =
            replicas.filter_map(|(_, server)| Some((outage(server, now)?, &server.info.streams[0])));
        outages.min_by_key(|(outage, stream)| self.age_of(stream, *outage, now)).map(|(_, stream)| stream)
    }

    /// Orders the replication IDs of replicas, the latest first. How long a replica has been without the
    /// primary decides only where the primary has said nothing: some notice late that it has failed.
    fn age_of(&self, stream: &String, outage: Duration, now: Monotonic) -> impl Ord + use<> {
        let place = self.streams.iter().position(|known| known == stream);
        let said_at = self.primary().said_at;
        // A replica may have followed a former primary, and was told too late to follow the present one.
        let is_past = self.past_streams.contains(stream);
        let is_newer = place.is_none() && !is_past && said_at.is_none_or(|said| outage < now - said);
        let place = if is_newer { 0 } else { place.map_or(usize::MAX, |place| place + 1) };
        (self.is_long(outage, now), place, outage)
    }

    /// Whether a replica had lost the primary before that failed.
    fn is_long(&self, outage: Duration, now: Monotonic) -> bool {
        let failed_at = self.primary().contact.pulse.valid_at;
        outage > (now - failed_at) + ROUNDING + self.options.down_after
    }

    fn candidate(&self, id: ServerId, server: &Server, now: Monotonic) -> Candidate {
        let streams = &server.info.streams;
        let place = |wanted: &String| self.streams.iter().position(|known| known == wanted);
        let is_last = self.last_stream(now).is_some_and(|last| streams.contains(last));
        let known = streams.iter().find_map(place).map(|place| place + 1);
        let has_data = server.info.keys > 0 && self.is_fed_by_primary(server);
        let stream = is_last.then_some(0).or(known).or(has_data.then_some(UNKNOWN_STREAM - 1));
        Candidate {
            id,
            standing: self.standing(id, stream.is_some(), now),
            priority: server.info.priority,
            stream: stream.unwrap_or(UNKNOWN_STREAM),
            offset: server.info.offset,
            run_id: server.info.run_id.clone(),
        }
    }

    /// Whether a server follows the primary, or one of its replicas.
    fn is_fed_by_primary(&self, server: &Server) -> bool {
        let primary = &self.primary().address;
        let is_between = |other: &Server| other.follows(primary) && server.follows(&other.address);
        server.follows(primary) || self.replicas().any(|(_, other)| is_between(other))
    }

    fn standing(&self, id: ServerId, has_our_data: bool, now: Monotonic) -> Standing {
        let server = &self.servers[&id];
        let is_known = !self.streams.is_empty() && !server.info.streams[0].is_empty();
        let had_data = self.keys != Some(0);
        if !server.is_reachable() {
            Standing::Excluded("down")
        } else if server.is_foreign(now) {
            Standing::Excluded("belongs to another group now")
        } else if server.info.priority == 0 {
            Standing::Excluded("replica-priority is 0")
        } else if now - server.contact.pulse.valid_at > INFO_AGE_MAX
            || server.said_at.is_none_or(|said| now - said > self.info_age_max())
        {
            Standing::Excluded("no recent reply")
        } else if server.info.is_loading {
            Standing::Excluded("loading its data")
        } else if server.info.is_ending {
            Standing::Excluded("is shutting down")
        } else if self.follows_other_primary(id) {
            Standing::Excluded("follows another primary")
        } else if is_known && !has_our_data && had_data {
            self.standing_with_unknown_data(server, now)
        } else if !is_known && server.info.keys == 0 && had_data && !self.was_in_sync(server) {
            Standing::Excluded("is empty, and the primary may have had data")
        } else {
            self.doubts(server, now).map_or(Standing::Good, Standing::Doubtful)
        }
    }

    /// Whether a replica has been in sync with the primary since its own start. It is a copy then, also
    /// without keys. Its last link may have been to another server, if it was told to follow the primary since.
    fn was_in_sync(&self, server: &Server) -> bool {
        let had_link = server.info.upstream != Upstream::Never && !server.info.is_unsynced;
        had_link && server.follows(&self.primary().address)
    }

    /// Whether a replica's link to another primary is up, so that its promotion would make two. An unknown
    /// address may be another name of the group's primary: then the replication ID is the group's.
    fn follows_other_primary(&self, id: ServerId) -> bool {
        let server = &self.servers[&id];
        let is_other_stream = !self.streams.is_empty() && !self.streams.contains(&server.info.streams[0]);
        server.is_linked()
            && match self.source_of(id) {
                Source::Listed(source) => source != self.primary,
                Source::Outside => is_other_stream && self.follows_outside(server),
                Source::Nowhere | Source::Unknown => false,
            }
    }

    /// A server whose replication IDs are not the group's has nothing, or the data of another group. Or it
    /// has restarted with this group's data, which gives it a new ID. That is assumed only as a last resort.
    fn standing_with_unknown_data(&self, server: &Server, now: Monotonic) -> Standing {
        let is_ours = |(host, port): &(String, u16)| self.find(&Address::new(host, *port)).is_some();
        let has_strangers = !server.info.replicas.iter().chain(&server.info.follows).all(is_ours);
        let is_unclaimed = server.hellos.age(now).is_some_and(|age| age > FOREIGN_SHOWS);
        if server.info.keys > 0 && is_unclaimed && !has_strangers {
            Standing::Doubtful("has restarted with data of unknown age")
        } else {
            Standing::Excluded("does not have this group's data")
        }
    }

    /// While the primary is up, replicas are asked less often.
    fn info_age_max(&self) -> Duration {
        if self.primary().down_since.is_some() { INFO_AGE_MAX } else { 6 * INFO_AGE_MAX }
    }

    /// Why a replica may lack writes that others have.
    fn doubts(&self, server: &Server, now: Monotonic) -> Option<&'static str> {
        match server.info.upstream {
            Upstream::Up => None,
            Upstream::Never if self.keys == Some(0) => None,
            Upstream::Never => Some("has restarted since the primary failed"),
            Upstream::Down(duration) if self.is_long(duration, now) => {
                Some("had lost the primary before that failed")
            }
            Upstream::Down(_) => None,
        }
    }
}
