//! What a server knows about its group, and what it asks the node to do.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};
use seawall_base::saves::{Change, NO_CHANGE, Saves};
use seawall_base::time::Monotonic;

use super::address::Address;
use super::clocks::Clocks;
use super::comparison::{Comparing, Repair};
use super::entry::{Base, Position};
use super::faults::GroupFaults;
use super::header::Header;
use super::hello::{Hello, Wish};
use super::links::{LinkId, Links};
use super::log::Log;
use super::membership::{DiskId, Membership};
use super::obstacles::{Obstacle, Obstacles};
use super::parameters::Parameters;
use super::raft::{Ballot, Raft};
use super::saved::{STATE_FILE, SavedState};
use super::settings::Settings;
use super::space::Space;
use super::timers::Timers;
use crate::replication::ReplicationId;

/// What the node has to do. Entries for the log are taken apart, by [`Group::take_unwritten`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Effect {
    /// Open a link.
    Open(LinkId, Address),
    /// A link has something to send, or has been closed.
    Attend(LinkId),
    /// Replace group.state with this text. Then call [`Group::on_saved`].
    Save(String),
    /// Read entries from this offset. Then call [`Group::on_read`].
    Read(DiskId, u64),
    /// Drop all after this offset from the log. Then call [`Group::on_truncated`].
    Truncate(u64),
    /// Copy the snapshot of the member at this address. Then call [`Group::on_fetched`].
    Fetch(Address),
    /// Make the present data the base of a new log. Then call [`Group::on_founded`].
    Found(Header),
}

/// Where a server is in its life as a member.
///
/// ```text
/// Starting ──► New ──► Founding ──► Saving ──► Member ──► Forcing ──► Founding
///     │         └──it is listed──────▲ ▲ ▲       │ │
///     ├──it has been a member────────┘ │ │       │ └──► Ahead ──GROUP JOIN──► Saving
///     └──► Damaged ──a primary serves──┘ └───────┴────► Damaged
/// ```
#[derive(Debug)]
pub(super) enum Phase {
    /// It reads its files.
    Starting,
    /// It has never belonged to a group.
    New,
    /// It writes the first files of a group.
    Founding,
    /// It takes part with this log when group.state is on disk.
    Saving(Log),
    /// It has a core, perhaps without a log yet.
    Member,
    /// It applies its whole log, to found a group from that.
    Forcing,
    /// It cannot use its files, for this reason.
    Damaged { why: String, since: Monotonic },
    /// It has committed entries that the primary lacks, since files of other members were put back. It may have the
    /// only copy, so only an operator may let it drop them.
    Ahead,
}

/// What the engine tells about its data.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Local {
    /// It has keys or functions.
    pub has_data: bool,
    /// It is an ordinary replica of a server outside the group.
    pub is_replica: bool,
    /// It could serve soon after an election.
    pub is_current: bool,
    /// It cannot apply the log.
    pub has_failed: bool,
    /// The offset of the log up to which it has applied entries.
    pub applied: Option<u64>,
    /// It executes requests as the primary.
    #[doc(hidden)]
    pub is_serving: bool,
    /// The difference of its two clocks.
    #[doc(hidden)]
    pub wall_less_monotonic_ms: i64,
}

/// This server's part in a group.
#[derive(Debug)]
pub struct Group {
    /// Its parameters.
    pub settings: Settings,
    /// Set before each input.
    pub local: Local,
    /// Which changes of group.state are on disk.
    pub saves: Saves,
    /// Always empty in production.
    pub faults: GroupFaults,
    /// The room on its disk. The node updates it.
    #[doc(hidden)]
    pub space: Space,
    /// The `run_id` of its INFO.
    #[doc(hidden)]
    pub run_id: Option<ReplicationId>,
    /// Its port for the clients that differ from members in their use of TLS.
    #[doc(hidden)]
    pub other_port: Option<u16>,
    pub(super) state: SavedState,
    /// What group.synced has said at the start.
    pub(super) once_synced: Option<Position>,
    /// Its log ends before that, as this text says. It takes no part, but GROUP FORCE can continue with it.
    pub(super) shortfall: Option<String>,
    /// Known once the others have answered a member that has started from a copy of its directory.
    pub(super) forgotten: Option<super::put_back::Forgotten>,
    /// It is a group of one, at an address that this group lists as a voter's.
    pub(super) claimed_by: Option<ReplicationId>,
    /// The obstacles that the engine has found.
    pub(super) observed: Obstacles,
    pub(super) wrong_clock: Option<Obstacle>,
    pub(super) clocks: Clocks,
    pub(super) parameters: Parameters,
    /// The names of its loaded modules.
    #[doc(hidden)]
    pub modules: Vec<&'static str>,
    /// A digest of `masteruser` and `masterauth`.
    pub(super) login: Option<u64>,
    /// The parameters of the other members with data, also of those that are down.
    pub(super) others: BTreeMap<DiskId, Parameters>,
    /// The data have a change feed.
    pub(super) has_feed: bool,
    /// See [`Group::observe_region`].
    pub(super) region_serves: bool,
    /// The obstacles of disks that keep a primary from committing.
    pub(super) disks: Obstacles,
    pub(super) comparing: Comparing,
    pub(super) repair: Repair,
    pub(super) phase: Phase,
    /// There is one in the phases `Member` and `Forcing`.
    pub(super) raft: Option<Raft>,
    pub(super) predecessor: Option<ReplicationId>,
    /// The change that has made its disk ID and its group what they are. No hello is sent before it is on disk.
    pub(super) identity: Change,
    /// The ballot in the save that is running.
    pub(super) saving: Ballot,
    /// A snapshot that is installed, and the change that says so.
    pub(super) installed: Option<(Base, Change)>,
    pub(super) is_fetching: bool,
    /// It is known not to be a copy of a disk that is still in use.
    pub(super) is_unique: bool,
    pub(super) wish: Option<Wish>,
    pub(super) run: u64,
    pub(super) links: Links,
    pub(super) last_hello: Option<Hello>,
    pub(super) timers: Timers,
    /// What keeps it from serving, since when, and whether the log has said so.
    pub(super) problem: Option<(String, Monotonic, bool)>,
    pub(super) effects: Vec<Effect>,
    pub(super) unwritten: Vec<Bytes>,
    random: ChaCha8Rng,
}

impl Group {
    /// A server that starts. `saved` is the text of its group.state, if it has one.
    pub fn new(settings: Settings, saved: Option<&[u8]>, seed: [u8; 32], now: Monotonic) -> Group {
        let mut random = ChaCha8Rng::from_seed(seed);
        let state = saved.and_then(SavedState::parse);
        let is_damaged = saved.is_some() && state.is_none();
        let mut saves = Saves::default();
        Group {
            settings,
            local: Local::default(),
            identity: if saved.is_none() { saves.note() } else { NO_CHANGE },
            saves,
            faults: GroupFaults::default(),
            state: state
                .unwrap_or_else(|| SavedState { disk: DiskId(random.next_u64()), ..SavedState::default() }),
            phase: match is_damaged {
                true => Phase::Damaged { why: format!("{STATE_FILE} is damaged"), since: now },
                false => Phase::Starting,
            },
            space: Space::default(),
            run_id: None,
            other_port: None,
            once_synced: None,
            shortfall: None,
            forgotten: None,
            claimed_by: None,
            observed: Obstacles::default(),
            wrong_clock: None,
            clocks: Clocks::default(),
            parameters: Parameters::default(),
            modules: Vec::new(),
            login: None,
            others: BTreeMap::new(),
            has_feed: false,
            region_serves: false,
            disks: Obstacles::default(),
            comparing: Comparing::default(),
            repair: Repair::default(),
            raft: None,
            predecessor: None,
            saving: Ballot::default(),
            installed: None,
            is_fetching: false,
            is_unique: false,
            wish: None,
            run: random.next_u64(),
            links: Links::default(),
            last_hello: None,
            timers: Timers { alone_since: now, started_at: now, ..Timers::default() },
            problem: None,
            effects: Vec::new(),
            unwritten: Vec::new(),
            random,
        }
    }

    /// What the node has to do, in this order.
    pub fn take_effects(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.effects)
    }

    /// Entries to append to the AOF. They come before all of [`Group::take_effects`].
    pub fn take_unwritten(&mut self) -> Vec<Bytes> {
        std::mem::take(&mut self.unwritten)
    }

    /// Its identity.
    pub fn disk(&self) -> DiskId {
        self.state.disk
    }

    /// The ID of its group, if it belongs to one.
    pub fn id(&self) -> Option<ReplicationId> {
        self.state.group
    }

    /// The ID of the group from which GROUP FORCE has made its own.
    pub fn predecessor(&self) -> Option<ReplicationId> {
        self.predecessor
    }

    /// Whether its files are a group's, and not those of a server by itself.
    pub fn is_bound(&self) -> bool {
        self.state.group.is_some() || matches!(self.phase, Phase::Damaged { .. })
    }

    /// Whether it has never belonged to a group, and is not founding one.
    pub fn is_new(&self) -> bool {
        matches!(self.phase, Phase::New)
    }

    /// Whether it has given up its log.
    pub fn has_stopped(&self) -> bool {
        matches!(self.phase, Phase::Damaged { .. } | Phase::Ahead)
    }

    /// The header of an increment that begins at the end of the log. `None` while the log is being changed.
    pub fn header_at_end(&self, db: usize) -> Option<Header> {
        let raft = self
            .raft()
            .filter(|raft| raft.log().exists() && !raft.is_changing_files() && self.unwritten.is_empty())?;
        let (log, is_outdated) = (raft.log(), self.faults.header_has_old_members);
        let membership = if is_outdated { log.membership_at(log.base()) } else { log.membership() };
        let base = Base { position: log.end(), membership };
        Some(Header { id: self.id()?, predecessor: self.predecessor, base, db })
    }

    /// Whether its AOF is expected to be the group's log.
    pub fn has_log(&self) -> bool {
        self.state.has_log
    }

    /// Its core, while it has one.
    pub fn raft(&self) -> Option<&Raft> {
        self.raft.as_ref()
    }

    /// The members that its log names.
    pub fn membership(&self) -> Membership {
        self.raft().map(|raft| raft.log().membership()).unwrap_or_default()
    }

    /// The offset up to which entries may be applied.
    pub fn applicable(&self) -> Option<u64> {
        let raft = self.raft().filter(|raft| raft.log().exists())?;
        let is_all = matches!(self.phase, Phase::Forcing) || self.faults.applies_early;
        Some(if is_all { raft.log().end().offset } else { raft.commit() })
    }

    /// Whether a member says that it will not have the data. As the primary it only passes its log on.
    pub fn is_without_data(&self, disk: DiskId) -> bool {
        self.obstacles_of(disk).has(Obstacle::NoData)
    }

    /// Whether a member says that it would need time before it could serve.
    pub(super) fn is_loading(&self, disk: DiskId) -> bool {
        self.obstacles_of(disk).has(Obstacle::Behind)
    }

    pub(super) fn takes_part(&self) -> bool {
        matches!(self.phase, Phase::Member) && self.is_unique && !self.doubts_its_log()
    }

    /// Whether its log lacks entries that it has acknowledged, or may lack them.
    pub(super) fn doubts_its_log(&self) -> bool {
        self.shortfall.is_some() || self.is_unconfirmed_copy()
    }

    pub(super) fn random(&mut self) -> u64 {
        self.random.next_u64()
    }

    /// A random time between `least` and twice that.
    pub(super) fn jittered(&mut self, least: Duration) -> Duration {
        least + least * (self.random() % 1000) as u32 / 1000
    }
}
