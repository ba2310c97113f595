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

use std::net::SocketAddr;
use std::time::Duration;

use seawall_base::time::Monotonic;

use super::flow_control::Pace;
use super::marks::Marks;
use super::unread::Needs;

/// While loading, a replica sends a newline each second. After this time of silence it counts as stuck.
const SILENCE_MAX: Duration = Duration::from_secs(5);

/// The state of a replica's link, from its first REPLCONF to the replication stream.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stage {
    /// It has sent REPLCONF, but not yet PSYNC or SYNC.
    Greeting,
    /// It waits for a snapshot to begin.
    Waiting {
        /// When it asked for the full resync.
        since: Monotonic,
    },
    /// It is sent a snapshot.
    Loading {
        /// The offset at which the snapshot was taken.
        offset: u64,
    },
    /// It is sent the replication stream.
    Streaming,
}

/// What a replica supports (REPLCONF capa).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Capabilities {
    /// It accepts a snapshot of unknown length, which ends with a mark (`eof`).
    pub eof: bool,
    /// It accepts a new replication ID with `+CONTINUE` (`psync2`).
    pub psync2: bool,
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
}

impl Parts {
    /// Keys and functions. Version 10 is that of Redis 7.0, the oldest release that is served. It is assumed
    /// until the replica names another.
    pub const ALL: Parts = Parts { data: true, functions: true, reads: 10 };

    /// Whether the snapshot contains keys and functions.
    pub fn is_all(self) -> bool {
        self.data && self.functions
    }
}

/// A replica's link, as its primary sees it.
///
/// Invariants: `acked` and `synced` never fall while it streams. `acked` is not beyond `sent`, unless the
/// replica reports a wrong offset.
#[derive(Clone, Debug)]
pub struct Replica {
    /// Where it is between its first REPLCONF and the replication stream.
    pub stage: Stage,
    /// What it said in REPLCONF capa.
    pub capabilities: Capabilities,
    /// The port on which it listens (REPLCONF listening-port), or 0 if it did not say.
    pub port: u16,
    /// The address that it announces (REPLCONF ip-address), or empty.
    pub announced_ip: Vec<u8>,
    /// It wants a snapshot and nothing after it (REPLCONF rdb-only). It never counts as a copy.
    pub only_snapshot: bool,
    /// What its snapshot contains.
    pub parts: Parts,
    /// The RDB version that its snapshot needs, if the replica is not known to read it.
    pub must_read: Option<Needs>,
    /// It asked with SYNC. It knows no offsets and sends no acknowledgements.
    pub is_old: bool,
    /// The offset up to which its socket has taken the stream.
    pub sent: u64,
    /// The offset from which it was first sent the stream.
    began: u64,
    /// The last offset that it acknowledged.
    pub acked: u64,
    /// The last offset that it reported to be on its disk.
    pub synced: u64,
    /// The time of its last acknowledgement, or of another sign of life while it loads.
    pub acked_at: Monotonic,
    /// At which times which offsets had been written here.
    written: Marks<Monotonic>,
    /// It has everything that had been written at this time.
    has_until: Option<Monotonic>,
    /// It may be sent the replication stream. The module explains when.
    pub is_online: bool,
    /// `acked` comes from the replica: it sent an acknowledgement, or asked for a partial resync.
    pub has_said: bool,
    /// How much of its snapshot has been sent, in thousandths.
    pub loaded_permille: u32,
    /// When its whole snapshot had been sent.
    pub loaded_at: Monotonic,
    /// The value of `sent` when another link came from the same address. The replica may have given up this
    /// one.
    outdated_at: Option<u64>,
    /// Its socket has taken all that there is to send at the moment.
    pub has_all: bool,
    /// Bytes of the stream that its socket has taken since `has_all` was last true.
    pub sent_behind: u64,
    /// How fast its socket takes what there is to send.
    pub pace: Pace,
    /// The address of its connection, if it came over the network.
    pub peer: Option<SocketAddr>,
}

impl Replica {
    /// A replica that has just sent its first REPLCONF, PSYNC or SYNC.
    pub fn new(peer: Option<SocketAddr>, now: Monotonic) -> Replica {
        Replica {
            stage: Stage::Greeting,
            capabilities: Capabilities::default(),
            port: 0,
            announced_ip: Vec::new(),
            only_snapshot: false,
            parts: Parts::ALL,
            must_read: None,
            is_old: false,
            sent: 0,
            began: 0,
            acked: 0,
            synced: 0,
            acked_at: now,
            written: Marks::default(),
            has_until: None,
            is_online: false,
            has_said: false,
            loaded_permille: 0,
            loaded_at: now,
            outdated_at: None,
            has_all: true,
            sent_behind: 0,
            pace: Pace::new(now),
            peer,
        }
    }

    /// Notes how much has been written by now. Call it several times a second, and before each
    /// [`Replica::on_ack`].
    pub fn note_written(&mut self, offset: u64, now: Monotonic) {
        self.written.note(offset, now);
    }

    /// The replica acknowledges an offset (REPLCONF ACK). `synced` is the offset on its disk (FACK), if it
    /// sent one.
    pub fn on_ack(&mut self, acked: u64, synced: Option<u64>, now: Monotonic) {
        self.acked = self.acked.max(acked);
        self.synced = self.synced.max(synced.unwrap_or(0));
        self.acked_at = now;
        self.has_until = self.written.reached(self.acked);
        // A replica that has given up a link reads nothing more from it.
        self.outdated_at = self.outdated_at.filter(|sent| self.acked <= *sent);
        self.is_online |= self.stage == Stage::Streaming;
        self.has_said |= self.stage == Stage::Streaming;
    }

    /// It gets a partial resync from this offset.
    pub fn goes_on(&mut self, from: u64, now: Monotonic) {
        (self.stage, self.is_online, self.has_said) = (Stage::Streaming, true, true);
        (self.sent, self.began, self.acked, self.acked_at) = (from, from, from, now);
        (self.written, self.has_until) = (Marks::default(), None);
        self.pace = Pace::new(now);
    }

    /// It gets a full resync, and waits for a snapshot to begin.
    pub fn begins_anew(&mut self, now: Monotonic) {
        (self.stage, self.is_online, self.has_said) = (Stage::Waiting { since: now }, false, false);
        (self.acked, self.synced, self.acked_at) = (0, 0, now);
        (self.written, self.has_until) = (Marks::default(), None);
    }

    /// Its snapshot begins, taken at this offset.
    pub fn loads(&mut self, offset: u64, now: Monotonic) {
        (self.stage, self.loaded_permille) = (Stage::Loading { offset }, 0);
        (self.sent, self.began) = (offset, offset);
        self.pace = Pace::new(now);
    }

    /// The whole snapshot has been sent. `length_known`: the replica knows its length, so the stream may
    /// follow at once.
    pub fn has_loaded(&mut self, length_known: bool, now: Monotonic) {
        (self.stage, self.acked_at, self.loaded_at) = (Stage::Streaming, now, now);
        self.is_online = length_known;
        self.pace = Pace::new(now);
    }

    /// Its socket has taken this many bytes of the stream.
    pub fn on_sent(&mut self, bytes: u64) {
        self.sent += bytes;
        self.sent_behind += bytes;
        self.pace.took(bytes);
    }

    /// Notes whether its socket has taken all that there is to send.
    pub fn note_rest(&mut self, has_all: bool) {
        self.has_all = has_all;
        if has_all {
            self.sent_behind = 0;
        }
    }

    /// Whether it makes progress. While it loads a snapshot that it has received, the only sign of that is
    /// that it still sends something.
    pub fn is_moving(&self, now: Monotonic) -> bool {
        if self.stage == Stage::Streaming && !self.is_online {
            return now - self.acked_at <= SILENCE_MAX;
        }
        self.pace.is_moving()
    }

    /// The lowest offset from which it can ask for a partial resync if its link breaks.
    pub fn has_at_least(&self) -> u64 {
        self.acked.min(self.sent).max(self.began)
    }

    /// The offset from which on it still needs the stream.
    pub fn needs_from(&self) -> Option<u64> {
        match self.stage {
            Stage::Greeting | Stage::Waiting { .. } => None,
            Stage::Loading { offset } => Some(offset),
            Stage::Streaming => Some(self.sent),
        }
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

    /// Another link came from the address at which this replica listens.
    pub fn note_other_link(&mut self) {
        self.outdated_at = Some(self.sent);
    }

    /// Whether it counts as a copy of its own. A replica that has reconnected must not count twice while its
    /// primary still holds the old link.
    pub fn is_another(&self) -> bool {
        self.outdated_at.is_none()
    }

    /// Whole seconds since [`Replica::acked_at`].
    pub fn lag_seconds(&self, now: Monotonic) -> u64 {
        (now - self.acked_at).as_secs()
    }

    /// The age of the oldest write that it may lack, at most. `None` until it has acknowledged enough to
    /// tell.
    pub fn behind_for(&self, now: Monotonic) -> Option<Duration> {
        self.has_until.map(|until| now - until)
    }
}
