//! One replica as its primary sees it.
//!
//! ```text
//! Greeting ──PSYNC, partial resync──────────────────────────────────► Streaming
//!    └──PSYNC, full resync──► Waiting ──snapshot begins──► Loading ──all of it sent──► Streaming
//! ```
//!
//! - *Waiting*: it waits for a snapshot to begin, alone or with other replicas.
//! - *Loading*: it is sent the snapshot. Writes from the snapshot's offset on stay in the backlog.
//! - *Streaming*: it is sent the backlog, once it is *online*.
//!
//! It is online after a partial resync, after a snapshot of known length, or after its first REPLCONF ACK.
//! The last is for snapshots that end with a mark: nothing may follow the mark until the replica has found
//! it.
//!
//! What the replica says about itself is public. Its progress changes only through the methods here.

mod stage;
#[cfg(test)]
mod tests;

use std::net::SocketAddr;
use std::time::Duration;

use seawall_base::codec::Codec;
use seawall_base::time::Monotonic;

pub(super) use self::stage::Readiness;
use self::stage::Socket;
pub use self::stage::{Loading, Stage, Streaming};
use super::marks::Marks;
use super::unread::Needs;

/// While loading, a replica sends a newline each second. After this time of silence it counts as stuck.
const SILENCE_MAX: Duration = Duration::from_secs(5);

/// What a replica supports (REPLCONF capa).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Capabilities {
    /// It accepts a snapshot of unknown length, which ends with a mark (`eof`).
    pub eof: bool,
    /// It accepts a new replication ID with `+CONTINUE` (`psync2`).
    pub psync2: bool,
    /// It has keys of this primary, and refuses its snapshot if that has lost them (`refusal`). This is Seawall's own.
    pub refusal: bool,
    /// It can load a library with triggers (`triggers`). This is Seawall's own.
    pub triggers: bool,
    /// It can keep a change feed (`feed`). This is Seawall's own.
    #[doc(hidden)]
    pub feed: bool,
    /// It has `acl-shared`, and follows changes of the users of its configuration (`shared-users`).
    #[doc(hidden)]
    pub shared_users: bool,
    /// It has named the active-active region of this server (REPLCONF region).
    #[doc(hidden)]
    pub region: bool,
    /// It can apply the second format of regions (`region-format-2`).
    #[doc(hidden)]
    pub region_format_2: bool,
    /// It can apply the third (`region-format-3`).
    pub region_format_3: bool,
    /// For each of `Codec::ALL`, whether it wants its link compressed with that (`lz4`, `zstd`).
    #[doc(hidden)]
    pub codecs: [bool; Codec::ALL.len()],
}

impl Capabilities {
    /// The latest format of regions that it can apply.
    pub fn region_format(&self) -> u8 {
        1 + u8::from(self.region_format_2) + u8::from(self.region_format_3)
    }
}

impl Capabilities {
    /// Whether it takes this codec.
    #[doc(hidden)]
    pub fn takes(&self, codec: Codec) -> bool {
        self.codecs[codec as usize]
    }
}

/// The strongest codec, up to the `allowed` one, that all these replicas take.
#[doc(hidden)]
pub fn common_codec<'a>(
    allowed: Option<Codec>,
    replicas: impl Iterator<Item = &'a Replica> + Clone,
) -> Option<Codec> {
    let is_taken = |codec: &Codec| replicas.clone().all(|it| it.capabilities.takes(*codec));
    Codec::ALL.into_iter().filter(|it| Some(*it) <= allowed).rfind(is_taken)
}

/// How the replication stream is compressed for a replica.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct Compression {
    /// The codec.
    pub codec: Codec,
    /// The bytes of the stream that were sent.
    pub uncompressed_bytes: u64,
    /// The bytes that the socket has taken for them.
    pub compressed_bytes: u64,
}

/// Which parts of the data a snapshot for this replica contains (REPLCONF rdb-filter-only).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Parts {
    /// The keys.
    pub data: bool,
    /// The libraries of functions.
    pub functions: bool,
    /// The newest RDB version that the replica is known to read.
    pub reads: u16,
    /// Whether it needs the shortest form of the lengths in a listpack. `None` for Redis 8, which does not say.
    pub short_back_lengths: Option<bool>,
}

impl Parts {
    /// Keys and functions. Version 10 is that of Redis 7.0, the oldest release that is served. It is assumed
    /// until the replica names another.
    pub const ALL: Parts = Parts { data: true, functions: true, reads: 10, short_back_lengths: Some(false) };

    /// Whether the snapshot contains keys and functions.
    pub fn is_all(self) -> bool {
        self.data && self.functions
    }
}

/// A replica's link, as its primary sees it.
#[derive(Clone, Debug)]
pub struct Replica {
    /// What it said in REPLCONF capa.
    pub capabilities: Capabilities,
    /// The port on which it listens (REPLCONF listening-port), or 0 if it did not say.
    pub port: u16,
    /// The address that it announces (REPLCONF ip-address), or empty.
    pub announced_ip: Vec<u8>,
    /// It wants a snapshot and nothing after it (REPLCONF rdb-only). It never counts as a copy.
    pub only_snapshot: bool,
    /// It loads from the socket, which compression would delay (REPLCONF rdb-no-compress).
    #[doc(hidden)]
    pub wants_uncompressed: bool,
    /// It has said that its `replica-priority` is 0, so no sentinel promotes it. Writers do not wait for it.
    #[doc(hidden)]
    pub is_never_promoted: bool,
    /// `None` if it gets the replication stream as it is.
    #[doc(hidden)]
    pub compression: Option<Compression>,
    /// What its snapshot contains.
    pub parts: Parts,
    /// The RDB version that its snapshot needs, if the replica is not known to read it.
    pub must_read: Option<Needs>,
    /// It asked with SYNC. It knows no offsets and sends no acknowledgements.
    pub is_old: bool,
    /// The address of its connection, if it came over the network.
    peer: Option<SocketAddr>,
    stage: Stage,
    reports: Reports,
    /// When it last sent something, or began a stage in which it has to.
    heard_at: Monotonic,
    /// What it had been sent when another link came from the same address. The replica may have given up
    /// this one.
    outdated_at: Option<u64>,
}

/// What a replica has reported since its PSYNC. It may do so in any stage, and may name any offset. So the
/// offsets never fall, but can be beyond what was sent.
#[derive(Clone, Debug, Default)]
struct Reports {
    acked: u64,
    synced: u64,
    /// At which times which offsets had been written here.
    written: Marks<Monotonic>,
    /// It has everything that had been written at this time.
    has_until: Option<Monotonic>,
}

/// Changes of the stage.
impl Replica {
    /// A replica that has just sent its first REPLCONF, PSYNC or SYNC.
    pub fn new(peer: Option<SocketAddr>, now: Monotonic) -> Replica {
        Replica {
            capabilities: Capabilities::default(),
            port: 0,
            announced_ip: Vec::new(),
            only_snapshot: false,
            wants_uncompressed: false,
            is_never_promoted: false,
            compression: None,
            parts: Parts::ALL,
            must_read: None,
            is_old: false,
            peer,
            stage: Stage::Greeting,
            reports: Reports::default(),
            heard_at: now,
            outdated_at: None,
        }
    }

    /// It gets a partial resync from this offset.
    pub fn begin_partial_resync(&mut self, from: u64, now: Monotonic) {
        debug_assert!(!self.has_asked(), "a link has one PSYNC");
        self.stage = Stage::Streaming(Streaming::new(from, Readiness::Acknowledged, Socket::new(now)));
        self.reports = Reports { acked: from, ..Reports::default() };
        self.heard_at = now;
    }

    /// It may have skipped a command at this offset, so what it has named in its PSYNC counts only up to there.
    pub fn count_up_to(&mut self, offset: u64) {
        self.reports.acked = self.reports.acked.min(offset);
    }

    /// It gets a full resync, and waits for a snapshot to begin.
    pub fn begin_full_resync(&mut self, now: Monotonic) {
        debug_assert!(!self.has_asked(), "a link has one PSYNC");
        self.stage = Stage::Waiting { since: now };
        self.reports = Reports::default();
        self.heard_at = now;
    }

    /// Its snapshot begins, taken at this offset.
    pub fn begin_snapshot(&mut self, offset: u64, now: Monotonic) {
        debug_assert!(matches!(self.stage, Stage::Waiting { .. }), "only a waiting replica gets a snapshot");
        self.stage = Stage::Loading(Loading { offset, sent_permille: 0, socket: Socket::new(now) });
    }

    /// The whole snapshot has been sent. `length_known`: the replica knows its length, so the stream may
    /// follow at once.
    pub fn end_snapshot(&mut self, length_known: bool, now: Monotonic) {
        debug_assert!(matches!(self.stage, Stage::Loading(_)), "only a snapshot that has begun can end");
        let Stage::Loading(loading) = self.stage else { return };
        let readiness = if length_known { Readiness::Online } else { Readiness::AwaitingAck { since: now } };
        let socket = Socket { has_all: loading.socket.has_all, ..Socket::new(now) };
        self.stage = Stage::Streaming(Streaming::new(loading.offset, readiness, socket));
        self.heard_at = now;
    }
}

/// Progress within a stage.
impl Replica {
    /// Measures its pace, and notes the offset that has been written. Call it several times a second.
    pub fn on_tick(&mut self, written: u64, now: Monotonic) {
        if let Stage::Loading(Loading { socket, .. }) | Stage::Streaming(Streaming { socket, .. }) =
            &mut self.stage
        {
            socket.pace.tick(socket.has_all, now);
        }
        self.note_written(written, now);
    }

    /// Notes how much has been written by now. Call it before each [`Replica::on_ack`].
    pub fn note_written(&mut self, offset: u64, now: Monotonic) {
        self.reports.written.note(offset, now);
    }

    /// It has sent something. While it loads a snapshot, newlines show that it is alive.
    pub fn on_input(&mut self, now: Monotonic) {
        self.heard_at = now;
    }

    /// The replica acknowledges an offset (REPLCONF ACK). `synced` is the offset on its disk (FACK), if it
    /// sent one.
    pub fn on_ack(&mut self, acked: u64, synced: Option<u64>, now: Monotonic) {
        let reports = &mut self.reports;
        reports.acked = reports.acked.max(acked);
        reports.synced = reports.synced.max(synced.unwrap_or(0));
        reports.has_until = reports.written.reached(reports.acked);
        self.heard_at = now;
        // A replica that has given up a link reads nothing more from it.
        self.outdated_at = self.outdated_at.filter(|sent| reports.acked <= *sent);
        if let Stage::Streaming(streaming) = &mut self.stage {
            streaming.readiness = Readiness::Acknowledged;
        }
    }

    /// Its socket has taken `bytes` more of the snapshot, and has `permille` thousandths of it now.
    /// `has_all`: there is nothing more to send at the moment.
    pub fn on_snapshot_sent(&mut self, bytes: u64, permille: u32, has_all: bool) {
        if let Stage::Loading(loading) = &mut self.stage {
            loading.sent_permille = permille;
            loading.socket.pace.took(bytes);
            loading.socket.has_all = has_all;
        }
    }

    /// Its socket has taken this many bytes of the stream.
    pub fn on_sent(&mut self, bytes: u64) {
        debug_assert!(self.is_online(), "the replica would take the stream for a part of its snapshot");
        if let Stage::Streaming(streaming) = &mut self.stage {
            streaming.sent += bytes;
            streaming.sent_behind += bytes;
            streaming.socket.pace.took(bytes);
        }
    }

    /// Notes whether its socket has taken all of the stream that there is.
    pub fn note_rest(&mut self, has_all: bool) {
        let Stage::Streaming(streaming) = &mut self.stage else { return };
        streaming.socket.has_all = has_all;
        if has_all {
            streaming.sent_behind = 0;
        }
    }

    /// Another link came from the address at which this replica listens.
    pub fn note_other_link(&mut self) {
        self.outdated_at = Some(self.sent());
    }
}

/// Questions about the replica.
impl Replica {
    /// Where it is between its first REPLCONF and the replication stream.
    pub fn stage(&self) -> &Stage {
        &self.stage
    }

    /// Whether it has sent PSYNC or SYNC.
    pub fn has_asked(&self) -> bool {
        !matches!(self.stage, Stage::Greeting)
    }

    /// Whether it needs no snapshot, or has been sent all of it.
    pub fn is_streaming(&self) -> bool {
        matches!(self.stage, Stage::Streaming(_))
    }

    /// Whether it may be sent the replication stream.
    pub fn is_online(&self) -> bool {
        matches!(self.readiness(), Some(Readiness::Online | Readiness::Acknowledged))
    }

    /// Whether [`Replica::acked`] comes from the replica: it has asked for a partial resync, or sent an
    /// acknowledgement after its snapshot. Such a replica is online.
    pub fn has_acknowledged(&self) -> bool {
        self.readiness() == Some(Readiness::Acknowledged)
    }

    fn readiness(&self) -> Option<Readiness> {
        match &self.stage {
            Stage::Streaming(streaming) => Some(streaming.readiness),
            _ => None,
        }
    }

    /// The highest offset that it has acknowledged.
    pub fn acked(&self) -> u64 {
        self.reports.acked
    }

    /// The highest offset that it has reported to be on its disk.
    pub fn synced(&self) -> u64 {
        self.reports.synced
    }

    /// The offset up to which its socket has taken the stream, or that of its snapshot. Otherwise 0.
    pub fn sent(&self) -> u64 {
        self.needs_from().unwrap_or(0)
    }

    /// The offset from which on it still needs the stream.
    pub fn needs_from(&self) -> Option<u64> {
        match &self.stage {
            Stage::Greeting | Stage::Waiting { .. } => None,
            Stage::Loading(loading) => (!self.only_snapshot).then_some(loading.offset),
            Stage::Streaming(streaming) => Some(streaming.sent),
        }
    }

    /// The lowest offset from which it can ask for a partial resync if its link breaks.
    pub fn has_at_least(&self) -> u64 {
        match &self.stage {
            Stage::Streaming(streaming) => self.acked().min(streaming.sent).max(streaming.began),
            _ => self.sent(),
        }
    }

    /// Whether it makes progress. While it loads a snapshot that it has received, the only sign of that is
    /// that it still sends something.
    pub fn is_moving(&self, now: Monotonic) -> bool {
        match &self.stage {
            Stage::Greeting | Stage::Waiting { .. } => true,
            Stage::Loading(loading) => loading.socket.pace.is_moving(),
            Stage::Streaming(_) if !self.is_online() => now - self.heard_at <= SILENCE_MAX,
            Stage::Streaming(streaming) => streaming.socket.pace.is_moving(),
        }
    }

    /// How long it has been silent, in stages in which it should send or take something (`repl-timeout`).
    pub fn silent_for(&self, now: Monotonic) -> Duration {
        match &self.stage {
            Stage::Streaming(_) if !self.is_old => now - self.heard_at,
            Stage::Loading(loading) => loading.socket.pace.stuck_for(now),
            _ => Duration::ZERO,
        }
    }

    /// Whole seconds since it last sent something, as INFO shows them. 0 unless it streams.
    pub fn lag_seconds(&self, now: Monotonic) -> u64 {
        if self.is_streaming() { (now - self.heard_at).as_secs() } else { 0 }
    }

    /// The age of the oldest write that it may lack, at most. `None` until it has acknowledged enough to
    /// tell.
    pub fn behind_for(&self, now: Monotonic) -> Option<Duration> {
        self.reports.has_until.map(|until| now - until)
    }

    /// The address that it announces, or else that of its connection.
    pub fn address(&self) -> String {
        match &self.announced_ip[..] {
            [] => self.peer.map_or(String::new(), |peer| peer.ip().to_string()),
            announced => String::from_utf8_lossy(announced).into_owned(),
        }
    }

    /// Whether it listens at this address and port.
    pub fn is_at(&self, host: &str, port: u16) -> bool {
        self.port == port && self.address() == host
    }

    /// Whether it counts as a copy of its own. A replica that has reconnected must not count twice while its
    /// primary still holds the old link.
    pub fn is_another(&self) -> bool {
        self.outdated_at.is_none()
    }
}
