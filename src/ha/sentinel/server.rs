//! What a sentinel knows of a server.

use std::net::IpAddr;
use std::time::Duration;

use seawall_base::time::Monotonic;

use super::address::Address;
use super::contact::Contact;
use super::info::{Info, Role, Upstream};
use super::link::Link;
use super::pulse::Busy;

/// How far a replica has come in following a new primary.
#[deprecated(note = "use `Progress`")]
pub type Turning = Progress;

/// Sentinels of another group tell of its primary every 2 s. After this time, they have stopped.
const FOREIGN_LASTS: Duration = Duration::from_secs(10);

/// How far a replica has come in following a new primary.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Progress {
    /// It was told to.
    Sent,
    /// It names the new primary, and has no link to it yet.
    Syncing,
    /// It follows.
    Done,
}

/// The reconfiguration of a replica after a promotion.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reconfiguration {
    /// How far it has come.
    pub progress: Progress,
    /// When it came that far.
    pub since: Monotonic,
}

/// A server of a group: its primary or a replica.
#[derive(Debug)]
pub struct Server {
    /// Its address.
    pub(super) address: Address,
    /// The connection for commands.
    pub(super) contact: Contact,
    /// The connection on which hello messages arrive.
    pub(super) hellos: Link,
    /// When a hello message last arrived through it.
    pub(super) heard_at: Monotonic,
    /// When a hello message was last sent through it. `None` if one is due at once.
    pub(super) published_at: Option<Monotonic>,
    /// The last reply to INFO, as it came.
    pub(super) text: Vec<u8>,
    /// The last reply to INFO. All fields have defaults until there is one.
    pub(super) info: Info,
    /// When that reply arrived.
    pub(super) said_at: Option<Monotonic>,
    /// When the last INFO was sent. `None` if one is due at once.
    pub(super) asked_at: Option<Monotonic>,
    /// Since when it has reported its role.
    pub(super) role_since: Monotonic,
    /// Since when it has reported the primary that it follows.
    pub(super) follows_since: Monotonic,
    /// The replication ID that it has brought along from before it followed that primary.
    pub(super) brought_stream: Option<String>,
    /// Since when it has been starting: it has a new process that has not answered PONG yet.
    pub(super) rebooting_since: Option<Monotonic>,
    /// When it was last seen to have a new process.
    pub(super) restarted_at: Option<Monotonic>,
    /// Whether a script keeps it from answering.
    pub(super) busy: Busy,
    /// Since when it has been considered down.
    pub(super) down_since: Option<Monotonic>,
    /// When it last stopped being considered down.
    pub(super) back_at: Option<Monotonic>,
    /// When it was last heard that it is the primary of another group. Its address has a new owner then.
    pub(super) foreign_at: Option<Monotonic>,
    /// RESET has removed it, but it may come back as a primary. It is not shown until it does.
    pub(super) is_dropped: bool,
    /// How far it has come in following a new primary, and since when.
    pub(super) reconfiguration: Option<Reconfiguration>,
    /// The primary that it was last told to follow; `None` within for none. Kept until the outcome is known.
    pub(super) told: Option<Option<Address>>,
    /// Whether it was the primary when the group got its present one, and has not been seen as a replica
    /// since.
    pub(super) is_replaced: bool,
    /// When it was last told to follow another primary, or none.
    pub(super) told_at: Option<Monotonic>,
    /// Until then, it may delay writes because this sentinel has told it to.
    pub(super) paused_until: Option<Monotonic>,
}

impl Server {
    /// A server that has not been asked yet.
    pub(super) fn new(address: Address, role: Role, now: Monotonic) -> Server {
        Server {
            address,
            contact: Contact::new(now),
            hellos: Link::default(),
            heard_at: now,
            published_at: Some(now),
            text: Vec::new(),
            info: Info { role, priority: 100, is_announced: true, has_config_file: true, ..Info::default() },
            said_at: None,
            asked_at: None,
            role_since: now,
            follows_since: now,
            brought_stream: None,
            rebooting_since: None,
            restarted_at: None,
            busy: Busy::No,
            down_since: None,
            back_at: None,
            foreign_at: None,
            is_dropped: false,
            reconfiguration: None,
            told: None,
            is_replaced: false,
            told_at: None,
            paused_until: None,
        }
    }

    /// Whether it belongs to another group now. It must not get orders from this one.
    pub(super) fn is_foreign(&self, now: Monotonic) -> bool {
        self.foreign_at.is_some_and(|at| now - at < FOREIGN_LASTS)
    }

    /// Whether it can be asked now, and answers.
    pub fn is_reachable(&self) -> bool {
        self.contact.link.is_open() && self.down_since.is_none()
    }

    /// Whether all its data are from before its start: it has restarted as a primary, or is a replica that has had no
    /// link yet.
    pub(super) fn has_restarted(&self) -> bool {
        match self.info.role {
            Role::Primary => self.restarted_at == Some(self.role_since),
            Role::Replica => self.info.upstream == Upstream::Never,
        }
    }

    /// Whether it may delay writes because this sentinel has told it to. PUBLISH would wait too, and with it
    /// all that is sent later on the same connection.
    pub(super) fn is_paused(&self, now: Monotonic) -> bool {
        self.paused_until.is_some_and(|until| now < until)
    }

    /// Whether it has answered INFO on the present connection. An older reply may be from before a restart.
    pub(super) fn has_reported(&self, now: Monotonic) -> bool {
        let age = self.contact.link.age(now);
        self.said_at.is_some_and(|said| age.is_some_and(|age| now - said <= age))
    }

    /// Whether its last reply to INFO is younger than this.
    pub(super) fn has_said_within(&self, age: Duration, now: Monotonic) -> bool {
        self.said_at.is_some_and(|said| now - said < age)
    }

    /// Whether it reports that it follows this primary.
    pub(super) fn follows(&self, primary: &Address) -> bool {
        let named = self.info.follows.as_ref().map(|(host, port)| Address::new(host, *port));
        self.info.role == Role::Replica && named.is_some_and(|named| named.is_same(primary))
    }

    /// Pods often start as replicas of their own loopback address.
    pub(super) fn follows_own_loopback(&self) -> bool {
        let is_loopback =
            |host: &str| host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        self.info.follows.as_ref().is_some_and(|(host, port)| *port == self.address.port && is_loopback(host))
    }

    /// Whether its link to its primary is up.
    pub(super) fn is_linked(&self) -> bool {
        self.info.role == Role::Replica && self.info.upstream == Upstream::Up
    }
}
