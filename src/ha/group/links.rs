//! The links of a server, and what it has heard on them.
//!
//! Each server dials all others. Requests go by the link that their sender has dialled, and answers come back on it.
//! So a link that is silent is known to be broken by the side that can open another one. While a server cannot dial a
//! member, as when a name server still has an old address, its requests go by the link that the member has dialled.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::send_queue::SendQueue;
use seawall_base::time::Monotonic;

use super::address::Address;
use super::hello::Hello;
use super::membership::DiskId;

/// The number of a link. It is never used again.
pub type LinkId = u64;

#[derive(Debug)]
pub(super) struct Link {
    /// `None` if the other side has dialled.
    pub dialled: Option<Address>,
    pub queue: SendQueue,
    pub hello: Option<Hello>,
    pub heard_at: Monotonic,
    /// When a request last came on it.
    pub used_at: Option<Monotonic>,
    /// The other side's monotonic clock in its last hello, less the own one when that arrived.
    pub echo_offset_ms: Option<i64>,
}

/// An address that is dialled.
#[derive(Debug, Default)]
pub(super) struct Destination {
    pub link: Option<LinkId>,
    pub retry_at: Monotonic,
    /// The attempts since the last hello, and why the last one has failed.
    pub failures: u32,
    pub failure: Option<String>,
    /// The disk and the process that have last answered there.
    pub last: Option<(DiskId, u64)>,
    /// The port on which it has last answered as a sentinel.
    pub sentinel_port: Option<u16>,
    /// The `other_port` of its last hello.
    pub other_port: Option<u16>,
    /// Its users or the own password have changed since the link has logged in.
    pub needs_login: bool,
    /// A second link, which only tries that, and the error that it has got.
    pub trial: Option<LinkId>,
    pub login_error: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Links {
    pub all: BTreeMap<LinkId, Link>,
    pub destinations: BTreeMap<Address, Destination>,
    /// Second processes with the disk of a member: where they run, and when they last called.
    pub copies: BTreeMap<(DiskId, Address), Monotonic>,
    last_id: LinkId,
}

impl Links {
    pub fn add(&mut self, dialled: Option<Address>, now: Monotonic) -> LinkId {
        self.last_id += 1;
        let link = Link {
            dialled,
            queue: SendQueue::default(),
            hello: None,
            heard_at: now,
            used_at: None,
            echo_offset_ms: None,
        };
        self.all.insert(self.last_id, link);
        self.last_id
    }

    /// The hello of the server that answers at an address.
    pub fn hello_at(&self, address: &Address) -> Option<&Hello> {
        self.all.get(&self.destinations.get(address)?.link?)?.hello.as_ref()
    }

    /// The last hello of each link.
    pub fn hellos(&self) -> impl Iterator<Item = &Hello> {
        self.all.values().filter_map(|link| link.hello.as_ref())
    }

    /// The servers that answer, each with the address at which it was dialled.
    pub fn answering(&self) -> impl Iterator<Item = (&Address, &Hello)> {
        self.all.values().filter_map(|link| link.dialled.as_ref().zip(link.hello.as_ref()))
    }

    /// Whether each address has answered or failed since the start.
    pub fn have_tried_all(&self) -> bool {
        self.destinations.iter().all(|(address, it)| it.failure.is_some() || self.hello_at(address).is_some())
    }

    /// The addresses at which servers have reached this one.
    pub fn own_addresses(&self) -> BTreeSet<&Address> {
        self.hellos().filter_map(|hello| hello.dialled.as_ref()).collect()
    }
}
