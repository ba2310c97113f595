//! Describes the servers of a group as candidates, between which `selection.rs` decides.

use std::time::Duration;

use seawall_base::time::Monotonic;

use super::address::Address;
use super::demoted::Source;
use super::group::Group;
use super::info::{Role, Upstream, is_id};
use super::link::ServerId;
use super::selection::{self, CUT_OFF, Data, InRedis, Named, Plan, Presence, STALE, Situation};
pub use super::selection::{Candidate, Standing};
use super::server::Server;

/// How long a server counts as one that has just come back.
const HEALING: Duration = Duration::from_millis(1500);
/// An older reply to INFO says too little about a replica.
const INFO_AGE_MAX: Duration = Duration::from_secs(5);
/// The tolerance when times are compared that INFO shows in whole seconds.
const ROUNDING: Duration = Duration::from_secs(2);
/// The place of a replication ID that is not known to be one of the group's.
const UNKNOWN_STREAM: usize = usize::MAX;
/// Within this time, sentinels of another group would have said that a server is their primary.
const FOREIGN_SHOWS: Duration = Duration::from_secs(6);
/// Redis excludes a replica whose link broke this many times `down-after-milliseconds` before the primary was down.
const STALE_FACTOR: u32 = 10;
/// The time from the begin of a failover in Redis to its selection.
const ELECTION: Duration = Duration::from_secs(1);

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

/// The replication ID that a primary has got by a restart stands for no promotion, and is left out.
fn history(server: &Server) -> Vec<(String, u64)> {
    let info = &server.info;
    let all = info.streams.clone().into_iter().zip([info.offset, info.stream_end]);
    let all = all.skip(usize::from(info.role == Role::Primary && server.has_restarted()));
    all.filter(|(id, _)| is_id(id)).collect()
}

impl Group {
    /// What is to be done about the primary. A reply to INFO counts if it is younger than `age_max`.
    pub(super) fn plan(&self, waited: Duration, age_max: Duration, now: Monotonic) -> Plan {
        let named = self.candidate(self.primary, age_max, now);
        let situation = Situation {
            named: self.state_of_primary(now),
            waited,
            may_drop_writes: self.options.promote_stale,
        };
        selection::plan(situation, &named, &self.sorted_replicas(&named, age_max, now))
    }

    /// Whether a selection would end without a primary, by the last replies to INFO.
    pub(super) fn would_give_up(&self, now: Monotonic) -> bool {
        self.plan(selection::GRACE_PERIOD, INFO_AGE_MAX, now) == Plan::GiveUp
    }

    /// All replicas as candidates, the best first. Excluded ones come last.
    pub(super) fn candidates(&self, now: Monotonic) -> Vec<Candidate> {
        self.sorted_replicas(&self.candidate(self.primary, INFO_AGE_MAX, now), INFO_AGE_MAX, now)
    }

    fn sorted_replicas(&self, named: &Candidate, age_max: Duration, now: Monotonic) -> Vec<Candidate> {
        let mut all: Vec<_> = self.replicas().map(|(id, _)| self.candidate(id, age_max, now)).collect();
        selection::sort(&mut all, named);
        all
    }

    /// The replication ID that the primary had when it failed. It may have restarted since it last answered a
    /// sentinel, and has a new one then, which only replicas know.
    fn last_stream(&self, now: Monotonic) -> Option<&String> {
        let primary = &self.primary().address;
        let replicas = self
            .replicas()
            .filter(|(_, server)| server.is_reachable() && server.info.keys > 0 && server.follows(primary));
        let replicas = replicas.filter(|(_, server)| !self.has_foreign_stream(server));
        let outages =
            replicas.filter_map(|(_, server)| Some((outage(server, now)?, &server.info.streams[0])));
        outages.min_by_key(|(outage, stream)| self.age_of(stream, *outage, now)).map(|(_, stream)| stream)
    }

    /// Whether a replica has an unknown replication ID from another server than the primary that it follows now.
    fn has_foreign_stream(&self, server: &Server) -> bool {
        let stream = &server.info.streams[0];
        server.brought_stream.as_ref() == Some(stream)
            && !self.streams.is_empty()
            && !self.streams.contains(stream)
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

    fn candidate(&self, id: ServerId, age_max: Duration, now: Monotonic) -> Candidate {
        let server = &self.servers[&id];
        let (data, stream) = self.data_of(server, now);
        let presence = self.presence(id, data, age_max, now);
        let excluded = self.exclusion(id, data, presence, now).map(Standing::Excluded);
        let in_redis = self.in_redis(id, now);
        // A refusal shows that the primary has less, however old the data of the replica are.
        let is_stale = in_redis == InRedis::Stale && data != Data::Kept;
        Candidate {
            id,
            standing: excluded
                .or(is_stale.then_some(STALE))
                .or_else(|| self.doubt(id, data, now).map(Standing::Doubtful))
                .unwrap_or(Standing::Good),
            priority: server.info.priority,
            stream,
            offset: server.info.offset,
            run_id: server.info.run_id.clone(),
            data,
            history: history(server),
            presence,
            is_primary: server.info.role == Role::Primary,
            is_linked: server.is_linked(),
            has_restarted: server.has_restarted() && server.info.run_id != self.led_by,
            in_redis,
            has_own_aof: id == self.primary && server.info.has_aof && data != Data::Empty,
        }
    }

    fn in_redis(&self, id: ServerId, now: Monotonic) -> InRedis {
        match &self.servers[&id] {
            _ if id == self.primary || self.options.promote_stale => InRedis::Promotable,
            server if self.is_stale(server, now) && !seawall_base::injected!("promotes-stale-replica") => {
                InRedis::Stale
            }
            server if self.is_late(server) => InRedis::Late,
            _ => InRedis::Promotable,
        }
    }

    /// Redis's rule. It does not apply to a replica that has restarted, which does not know when it last had a link.
    fn is_stale(&self, server: &Server, now: Monotonic) -> bool {
        let since = |at: Option<Monotonic>| at.map_or(Duration::ZERO, |at| now - at);
        let allowed = self.options.down_after.saturating_mul(STALE_FACTOR);
        matches!(server.info.upstream, Upstream::Down(time)
            if time.saturating_add(since(server.said_at)) > allowed.saturating_add(since(self.primary().down_since)))
    }

    /// Whether a server has come back since Redis would last have selected a replica.
    fn is_late(&self, server: &Server) -> bool {
        let back_at = server.back_at.max(server.restarted_at);
        self.redis_tried_at.is_some_and(|tried| back_at > Some(tried + ELECTION))
    }

    /// The kind of a server's data, and the place of their replication ID. Servers that share an ID have the same kind.
    fn data_of(&self, server: &Server, now: Monotonic) -> (Data, usize) {
        let streams = &server.info.streams;
        let is_alike = |it: &&Server| {
            std::ptr::eq(*it, server) || it.info.streams.iter().any(|id| is_id(id) && streams.contains(id))
        };
        let alike = || self.replicas_and_primary().filter(is_alike);
        let is_last = self.last_stream(now).is_some_and(|last| streams.contains(last));
        let known = streams.iter().find_map(|own| self.streams.iter().position(|known| known == own));
        let is_copy = |it: &Server| match it.info.keys {
            0 => (self.streams.is_empty() || streams[0].is_empty()) && self.was_in_sync(it),
            _ => self.is_fed_by_primary(it),
        };
        let place = is_last.then_some(0).or(known.map(|place| place + 1));
        match place.or_else(|| alike().any(is_copy).then_some(UNKNOWN_STREAM - 1)) {
            _ if alike().any(|it| self.refuses_primary(it) && it.info.streams[0] == streams[0]) => {
                (Data::Kept, 0)
            }
            Some(place) => (Data::Known, place),
            None if alike().any(|it| it.info.keys > 0) => (Data::Unknown, UNKNOWN_STREAM),
            None => (Data::Empty, UNKNOWN_STREAM),
        }
    }

    fn presence(&self, id: ServerId, data: Data, age_max: Duration, now: Monotonic) -> Presence {
        let server = &self.servers[&id];
        // Not the age of the subscription, which is renewed again and again while no hello arrives.
        let is_new = server.contact.link.age(now).is_some_and(|age| age <= FOREIGN_SHOWS);
        if !self.answers(id) || id == self.primary && self.state_of_primary(now) == Named::Failed {
            Presence::Down
        } else if server.info.is_loading || data == Data::Unknown && !self.streams.is_empty() && is_new {
            Presence::Starting
        } else if server.said_at.is_none_or(|said| now - said > age_max) {
            Presence::Silent
        } else if server.back_at.is_some_and(|at| now - at < HEALING) {
            Presence::Returned
        } else {
            Presence::Here
        }
    }

    /// Whether a server follows the primary, or one of its replicas.
    fn is_fed_by_primary(&self, server: &Server) -> bool {
        let primary = &self.primary().address;
        let is_between = |other: &Server| other.follows(primary) && server.follows(&other.address);
        server.follows(primary) || self.replicas().any(|(_, other)| is_between(other))
    }

    /// Why a server must not be promoted.
    fn exclusion(
        &self,
        id: ServerId,
        data: Data,
        presence: Presence,
        now: Monotonic,
    ) -> Option<&'static str> {
        let (server, is_replica) = (&self.servers[&id], id != self.primary);
        // While the primary is up, replicas are asked less often.
        let age_max = if self.primary().down_since.is_some() { INFO_AGE_MAX } else { 6 * INFO_AGE_MAX };
        let is_late =
            now - server.contact.pulse.valid_at > INFO_AGE_MAX || !server.has_said_within(age_max, now);
        let has_strangers =
            server.info.replicas.iter().any(|(host, port)| self.find(&Address::new(host, *port)).is_none());
        let has_other_ties = has_strangers || data == Data::Unknown && self.follows_outside(server);
        let may_be_foreign = is_replica && data > Data::Known && !self.streams.is_empty() && has_other_ties;
        let reasons = [
            (presence == Presence::Down, "down"),
            (server.is_foreign(now), "belongs to another group now"),
            (is_replica && server.info.priority == 0, "replica-priority is 0"),
            (is_late, "no recent reply"),
            (server.info.is_loading, "loading its data"),
            (server.info.is_ending, "is shutting down"),
            (is_replica && self.follows_other_primary(id), "follows another primary"),
            (may_be_foreign || presence == Presence::Starting, "does not have this group's data"),
        ];
        reasons.into_iter().find_map(|(applies, reason)| applies.then_some(reason))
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

    /// Why a server may lack writes that others have.
    fn doubt(&self, id: ServerId, data: Data, now: Monotonic) -> Option<&'static str> {
        let info = &self.servers[&id].info;
        match (data, info.upstream) {
            (Data::Kept, _) => None,
            (Data::Known, _) if id == self.primary && info.run_id == self.led_by => None,
            (_, Upstream::Never) if self.keys == Some(0) && info.keys == 0 => None,
            (Data::Empty, _) => Some("is empty, and the primary may have had data"),
            (Data::Unknown, _) if !self.streams.is_empty() => Some("has restarted with data of unknown age"),
            (_, Upstream::Never) => Some("has restarted since the primary failed"),
            (_, Upstream::Down(time)) if self.is_long(time, now) => Some(CUT_OFF),
            _ => None,
        }
    }
}
