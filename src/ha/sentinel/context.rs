//! What all groups of a sentinel share.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};
use seawall_base::time::{Monotonic, UnixTime};

use super::address::Address;
use super::contact::Contact;
use super::effects::Effect;
use super::events::{Event, Level};
use super::faults::SentinelFaults;
use super::link::Outbox;
use super::periods::Periods;
use super::saves::{Change, Saves};
use super::scripts::Scripts;
use super::settings::Settings;
use super::tilt::Tilt;

/// The longest time between two ticks while a primary is down or being replaced.
const TICK_MAX: Duration = Duration::from_millis(100);
/// The longest time between two ticks at other times.
const CALM_TICK_MAX: Duration = Duration::from_millis(250);

/// No other sentinel can be this many epochs ahead. Without a limit, one message could use up all epochs.
const EPOCH_STEP_MAX: u64 = 1 << 44;

/// An epoch that this sentinel has begun, and when.
#[derive(PartialEq, Eq, Debug)]
struct Begun {
    epoch: u64,
    at: Monotonic,
}

/// Another sentinel. All groups share the connection to it.
#[derive(Debug)]
pub struct Peer {
    /// Its address.
    pub(super) address: Address,
    /// The connection to it.
    pub(super) contact: Contact,
    /// Whether another sentinel has moved to its address since its last hello message.
    pub(super) has_lost_address: bool,
    /// The id of the sentinel that answers at its address. Redis tells it since 6.2.
    pub(super) answers_as: Option<String>,
    /// Whether it says that it cannot save a vote.
    pub(super) cannot_vote: bool,
}

/// What all groups of a sentinel share.
#[derive(Debug)]
pub(super) struct Context {
    /// This sentinel's id: 40 hexadecimal digits.
    pub(super) id: String,
    /// The highest epoch that this sentinel knows. It never falls, so only this file changes it.
    epoch: u64,
    /// The last epoch that this sentinel has begun. Groups that fail in the same tick share it.
    begun: Option<Begun>,
    /// What the file or SENTINEL CONFIG SET have set for the whole sentinel.
    pub(super) settings: Settings,
    /// The times by which it works.
    pub(super) periods: Periods,
    /// The other sentinels, by id.
    pub(super) peers: BTreeMap<String, Peer>,
    /// What has to be done outside, and the connections.
    pub(super) out: Outbox,
    /// Which changes are on disk.
    pub(super) saves: Saves,
    /// Whether the sentinel only watches.
    pub(super) tilt: Tilt,
    /// Scripts that wait or run.
    pub(super) scripts: Scripts,
    /// The wall clock at the present input. Only reports show it; no decision depends on it.
    pub(super) wall: UnixTime,
    /// The moments at which it has to crash, as bits (see `Moment`).
    pub(super) crashes: u32,
    /// Whether there is a program at a path. The node sets it, since nothing here reads files.
    pub(super) is_executable: fn(&Path) -> bool,
    /// When the sentinel started.
    pub(super) started: Monotonic,
    /// Injected bugs. Always empty in production.
    pub(super) faults: SentinelFaults,
    /// Sentinels whose address another one has now. They are forgotten in all groups.
    pub(super) replaced: Vec<String>,
    wake_at: Monotonic,
    random: ChaCha8Rng,
}

impl Context {
    /// A sentinel that knows nothing yet.
    pub(super) fn new(id: String, settings: Settings, seed: u64, now: Monotonic) -> Context {
        Context {
            id,
            epoch: 0,
            begun: None,
            settings,
            periods: Periods::default(),
            peers: BTreeMap::new(),
            out: Outbox::default(),
            saves: Saves::default(),
            tilt: Tilt::default(),
            scripts: Scripts::default(),
            wall: UnixTime::default(),
            crashes: 0,
            is_executable: |_| true,
            started: now,
            faults: SentinelFaults::default(),
            replaced: Vec::new(),
            wake_at: now,
            random: ChaCha8Rng::seed_from_u64(seed),
        }
    }

    /// Notes that the state on disk is outdated. What depends on the change has to wait until `saves` has it.
    pub(super) fn changed(&mut self) -> Change {
        self.saves.note()
    }

    /// The highest epoch that this sentinel knows.
    pub(super) fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Raises the sentinel's epoch to this one, unless it is higher already.
    pub(super) fn raise_epoch(&mut self, epoch: u64) {
        self.epoch = self.epoch.max(epoch);
    }

    /// Begins an epoch of this sentinel that is above `floor`. The caller must save it before others learn of
    /// it.
    pub(super) fn begin_epoch(&mut self, floor: u64, now: Monotonic) -> u64 {
        if self.begun == Some(Begun { epoch: self.epoch, at: now }) && self.epoch > floor {
            return self.epoch;
        }
        self.epoch = self.epoch.max(floor).saturating_add(1);
        self.begun = Some(Begun { epoch: self.epoch, at: now });
        self.epoch
    }

    /// Whether another sentinel can have reached this epoch.
    pub(super) fn is_plausible(&self, epoch: u64) -> bool {
        epoch.saturating_sub(self.epoch) < EPOCH_STEP_MAX
    }

    /// The address that this sentinel tells others. `ip` is that of its end of a connection.
    pub(super) fn own_address(&self, ip: &str) -> Address {
        let settings = &self.settings;
        let host = if settings.announce_ip.is_empty() { ip } else { &settings.announce_ip };
        let port = if settings.announce_port == 0 { settings.port } else { settings.announce_port };
        Address::new(host, port)
    }

    /// Publishes an event that concerns no group.
    pub(super) fn tell(&mut self, level: Level, name: &'static str, text: impl Into<String>) {
        let event = Event { level, name, text: text.into(), group: None };
        self.out.effects.push(Effect::Tell(event));
    }

    /// A random time below `limit`.
    pub(super) fn random_below(&mut self, limit: Duration) -> Duration {
        let nanos = limit.as_nanos() as u64;
        Duration::from_nanos(if nanos == 0 { 0 } else { self.random.next_u64() % nanos })
    }

    /// Forgets another sentinel, and closes the connection to it.
    pub(super) fn drop_peer(&mut self, id: &str) {
        if let Some(mut peer) = self.peers.remove(id) {
            peer.contact.link.close(&mut self.out);
            self.changed();
        }
    }

    /// Asks for a tick at this time, if none comes before.
    pub(super) fn wake(&mut self, at: Monotonic) {
        self.wake_at = self.wake_at.min(at);
    }

    /// Starts counting the time to the next tick. The time differs, so that sentinels do not act in step.
    pub(super) fn begin_tick(&mut self, is_calm: bool, now: Monotonic) {
        let longest = if is_calm { CALM_TICK_MAX } else { TICK_MAX };
        let spread = if self.faults.acts_in_step { Duration::ZERO } else { self.random_below(longest / 2) };
        self.wake_at = now + longest / 2 + spread;
    }

    /// When the next tick is due.
    pub(super) fn next_tick(&self) -> Monotonic {
        self.wake_at
    }
}
