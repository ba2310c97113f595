//! What other modules may read of a sentinel's state. They change it only through the methods of `Sentinel`.
//!
//! Times are those of `Sentinel::time`, unless a method says otherwise.

use seawall_base::time::Monotonic;

use super::Sentinel;
use super::address::Address;
use super::contact::Contact;
use super::context::Peer;
use super::group::{Answer, Group, Member, Options, Vote};
use super::info::Info;
use super::link::ServerId;
use super::periods::Periods;
use super::report::Report;
use super::saves::Saves;
use super::scripts::Scripts;
use super::server::{Progress, Server};
use super::settings::Settings;
use super::stage::Failover;
use super::tilt::Tilt;

impl Sentinel {
    /// Its id: 40 hexadecimal digits.
    pub fn id(&self) -> &str {
        &self.context.id
    }

    /// The highest epoch that it knows.
    pub fn epoch(&self) -> u64 {
        self.context.epoch()
    }

    /// What the file or SENTINEL CONFIG SET have set for the whole sentinel.
    pub fn settings(&self) -> &Settings {
        &self.context.settings
    }

    /// The times by which it works.
    pub fn periods(&self) -> &Periods {
        &self.context.periods
    }

    /// Which changes are on disk.
    pub fn saves(&self) -> &Saves {
        &self.context.saves
    }

    /// Whether it only watches, and how often it has.
    pub fn tilt(&self) -> &Tilt {
        &self.context.tilt
    }

    /// Scripts that wait or run.
    pub fn scripts(&self) -> &Scripts {
        &self.context.scripts
    }

    /// The moments at which it has to crash, as bits: see [`Moment`](super::Moment).
    pub fn crash_flags(&self) -> u32 {
        self.context.crashes
    }

    /// Its groups, in the order of their names.
    pub fn groups(&self) -> impl ExactSizeIterator<Item = &Group> {
        self.groups.values()
    }

    /// The group with this name.
    pub fn group(&self, name: &str) -> Option<&Group> {
        self.groups.get(name)
    }

    /// The other sentinel with this id.
    pub fn peer(&self, id: &str) -> Option<&Peer> {
        self.context.peers.get(id)
    }
}

impl Group {
    /// The name under which it is monitored.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// What the file or SENTINEL SET have set.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// The epoch of the failover that has made the present primary one.
    pub fn config_epoch(&self) -> u64 {
        self.config_epoch
    }

    /// This sentinel's last vote. It may not be on disk yet.
    pub fn vote(&self) -> &Vote {
        &self.vote
    }

    /// The id of the primary.
    pub fn primary_id(&self) -> ServerId {
        self.primary
    }

    /// The primary and all replicas, in the order in which they became known. A server that is only being
    /// examined does not belong to the group.
    pub fn servers(&self) -> impl Iterator<Item = (ServerId, &Server)> {
        let claimed = self.claim.as_ref().map(|claim| claim.id);
        self.servers.iter().map(|(id, server)| (*id, &**server)).filter(move |(id, _)| Some(*id) != claimed)
    }

    /// The other sentinels that monitor this group, with their ids.
    pub fn members(&self) -> impl ExactSizeIterator<Item = (&str, &Member)> {
        self.members.iter().map(|(id, member)| (id.as_str(), member))
    }

    /// Whether the sentinel with this id is one of them.
    pub fn has_member(&self, id: &str) -> bool {
        self.members.contains_key(id)
    }

    /// Since when enough sentinels consider the primary down.
    pub fn down_since(&self) -> Option<Monotonic> {
        self.down_since
    }

    /// The failover that this sentinel does or wants to do.
    pub fn failover(&self) -> Option<&Failover> {
        self.failover.as_ref()
    }

    /// The number of keys that the primary had last. `None` if that is unknown.
    pub fn keys(&self) -> Option<u64> {
        self.keys
    }

    /// What was decided about failures of the primary, the latest first.
    pub fn reports(&self) -> impl Iterator<Item = &Report> {
        self.reports.all()
    }
}

impl Server {
    /// Where it can be reached.
    pub fn address(&self) -> &Address {
        &self.address
    }

    /// The connection for commands.
    pub fn contact(&self) -> &Contact {
        &self.contact
    }

    /// The last reply to INFO. All fields have defaults until there is one.
    pub fn info(&self) -> &Info {
        &self.info
    }

    /// The last reply to INFO, as it came.
    pub fn info_text(&self) -> &[u8] {
        &self.text
    }

    /// When the last reply to INFO arrived.
    pub fn said_at(&self) -> Option<Monotonic> {
        self.said_at
    }

    /// Since when it has reported its role.
    pub fn role_since(&self) -> Monotonic {
        self.role_since
    }

    /// Since when this sentinel has considered it down.
    pub fn down_since(&self) -> Option<Monotonic> {
        self.down_since
    }

    /// How far it has come in following the primary that this sentinel has promoted.
    pub(super) fn progress(&self) -> Option<Progress> {
        self.reconfiguration.map(|reconfiguration| reconfiguration.progress)
    }
}

impl Member {
    /// When its last hello message for this group arrived.
    pub fn heard_at(&self) -> Monotonic {
        self.heard_at
    }

    /// Since when this sentinel has considered it down.
    pub fn down_since(&self) -> Option<Monotonic> {
        self.down_since
    }

    /// Its last answer about the primary, if that is not too old.
    pub fn answer(&self) -> Option<&Answer> {
        self.answer.as_ref()
    }
}

impl Peer {
    /// Where it can be reached.
    pub fn address(&self) -> &Address {
        &self.address
    }

    /// Whether it says that it cannot save a vote.
    #[doc(hidden)]
    pub fn cannot_vote(&self) -> bool {
        self.cannot_vote
    }

    /// The connection to it.
    pub fn contact(&self) -> &Contact {
        &self.contact
    }
}

impl Contact {
    /// The number of requests without a reply.
    pub fn pending(&self) -> usize {
        self.link.pending()
    }

    /// Since when there has been no valid reply to PING although there should have been one.
    pub fn silent_since(&self) -> Option<Monotonic> {
        self.pulse.silent_since()
    }

    /// When the last reply to PING arrived, valid or not.
    pub fn answered_at(&self) -> Monotonic {
        self.pulse.answered_at
    }

    /// When the last valid reply to PING arrived.
    pub fn valid_at(&self) -> Monotonic {
        self.pulse.valid_at
    }
}

impl Tilt {
    /// When the last late tick was, in the node's time. `None` outside of TILT mode.
    pub fn since(&self) -> Option<Monotonic> {
        self.since
    }

    /// How often TILT mode has begun.
    pub fn total(&self) -> u64 {
        self.total
    }
}
