//! What a server tells all others about itself, when a link opens and a few times in each timeout. By hellos
//! servers find each other, form a group, and ask to join it. No promise rests on their being recent.

use std::collections::BTreeSet;

use super::address::Address;
use super::entry::{Epoch, Position};
use super::fields::{Fields, joined, optional, split};
use super::membership::{DiskId, Membership};
use super::obstacles::{Obstacle, Obstacles};
use super::parameters::Parameters;
use crate::replication::ReplicationId;

const HELLO: &str = "seawall-hello";

/// Whether a server could form or join a group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Standing {
    /// It has nothing that it would mind losing.
    Empty,
    /// It has data of its own.
    WithData,
    /// It follows a primary outside the group, whose data are to become the group's.
    Replica,
    /// It has the group's log.
    Member,
    /// It cannot use its files.
    Damaged,
    /// It loads its files, writes the first ones of a group, or checks that they are no copy.
    Busy,
}

const STANDINGS: [(Standing, &str); 6] = [
    (Standing::Empty, "empty"),
    (Standing::WithData, "data"),
    (Standing::Replica, "replica"),
    (Standing::Member, "member"),
    (Standing::Damaged, "damaged"),
    (Standing::Busy, "busy"),
];

/// What an operator has told a server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Wish {
    Join,
    Leave,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Hello {
    pub name: String,
    pub list: BTreeSet<Address>,
    pub disk: DiskId,
    /// A random number for each process. It tells a copy of a disk from the original.
    pub run: u64,
    pub standing: Standing,
    pub group: Option<ReplicationId>,
    pub predecessor: Option<ReplicationId>,
    pub epoch: Epoch,
    /// It is the primary, and has committed an entry.
    pub is_primary: bool,
    pub obstacles: Obstacles,
    pub parameters: Parameters,
    /// The `run_id` of its INFO.
    pub run_id: Option<ReplicationId>,
    /// It needs a base that ends at this offset or later.
    pub wanted_base: Option<u64>,
    /// The offset at which GROUP FORCE has made its group there.
    pub forced_at: Option<u64>,
    /// A successor beside which its group goes on.
    pub outlived: Option<ReplicationId>,
    /// The offset of its AOF's base.
    pub base: u64,
    pub members: Membership,
    pub wish: Option<Wish>,
    /// Its own address, if it knows that.
    pub address: Option<Address>,
    /// The address at which the sender has reached the receiver, which learns its own address that way.
    pub dialled: Option<Address>,
    pub sentinel_port: u16,
    /// Its port for the clients that differ from members in their use of TLS.
    pub other_port: Option<u16>,
    pub readings: Readings,
}

/// The part of a hello that changes all the time. A change of the rest is sent at once.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Readings {
    /// Where its log ends.
    pub end: Option<Position>,
    /// Its two clocks.
    pub wall_ms: Option<i64>,
    pub monotonic_ms: Option<i64>,
    /// The least that the receiver's monotonic clock can show meanwhile.
    pub echo_ms: Option<i64>,
    /// It hears a primary, which the receiver may not.
    pub has_primary: bool,
    /// What its disk can take before it refuses writes.
    pub room_bytes: Option<u64>,
}

impl Readings {
    fn parse(fields: &Fields<'_>) -> Readings {
        Readings {
            end: fields
                .get("end-epoch")
                .zip(fields.get("end"))
                .map(|(epoch, offset)| Position { epoch, offset }),
            wall_ms: fields.get("wall"),
            monotonic_ms: fields.get("monotonic"),
            echo_ms: fields.get("echo"),
            has_primary: fields.get("follows").unwrap_or(false),
            room_bytes: fields.get("room"),
        }
    }

    fn text(self) -> String {
        let end =
            self.end.map(|end| format!(" end-epoch={} end={}", end.epoch, end.offset)).unwrap_or_default();
        [
            end,
            optional("wall", self.wall_ms),
            optional("monotonic", self.monotonic_ms),
            optional("echo", self.echo_ms),
            optional("follows", self.has_primary.then_some(true)),
            optional("room", self.room_bytes),
        ]
        .concat()
    }
}

impl Hello {
    /// A module of another member without which this server could not apply the log.
    pub fn lacked_module<'a>(&self, of_other: &'a Parameters) -> Option<&'a str> {
        let is_lacked = |name: &&str| self.parameters.modules().all(|own| own != *name);
        of_other.modules().find(is_lacked).filter(|_| !self.obstacles.has(Obstacle::NoData))
    }

    pub fn parse(text: &[u8]) -> Option<Hello> {
        let fields = &Fields::after(HELLO, text)?;
        let standing = STANDINGS.iter().find(|(_, word)| Some(*word) == fields.text("standing"));
        Some(Hello {
            name: fields.get("name")?,
            list: split(fields.text("list")?).ok()?,
            disk: fields.get("disk")?,
            run: fields.get("run")?,
            standing: standing.map_or(Standing::Busy, |(standing, _)| *standing),
            group: fields.get("group"),
            predecessor: fields.get("predecessor"),
            epoch: fields.get("epoch")?,
            is_primary: fields.get("primary")?,
            // Members that know no other obstacles tell these two in fields of their own.
            obstacles: (fields.get::<Obstacles>("obstacles").unwrap_or_default())
                .with(Obstacle::NoData, fields.get("data") == Some(false))
                .with(Obstacle::Behind, fields.get("loading") == Some(true)),
            parameters: fields.get("parameters").unwrap_or_default(),
            run_id: fields.get("runid"),
            other_port: fields.get("other-port"),
            wanted_base: fields.get("wants"),
            forced_at: fields.get("forced"),
            outlived: fields.get("outlived"),
            readings: Readings::parse(fields),
            base: fields.get("base").unwrap_or(0),
            members: fields.get("members")?,
            wish: fields.get("joins").map(|joins| if joins { Wish::Join } else { Wish::Leave }),
            address: fields.get("address"),
            dialled: fields.get("dialled"),
            sentinel_port: fields.get("sentinel")?,
        })
    }

    pub fn text(&self) -> String {
        let Hello { name, disk, run, epoch, is_primary, members, sentinel_port, .. } = self;
        let standing =
            STANDINGS.iter().find(|(standing, _)| *standing == self.standing).map(|(_, word)| word);
        let optional = [
            optional("standing", standing),
            optional("group", self.group),
            optional("predecessor", self.predecessor),
            optional("joins", self.wish.map(|wish| wish == Wish::Join)),
            optional("address", self.address.as_ref()),
            optional("dialled", self.dialled.as_ref()),
            optional("data", self.obstacles.has(Obstacle::NoData).then_some(false)),
            optional("loading", self.obstacles.has(Obstacle::Behind).then_some(true)),
            optional("obstacles", self.obstacles.worst().and(Some(self.obstacles))),
            optional("parameters", Some(&self.parameters)),
            optional("runid", self.run_id),
            optional("other-port", self.other_port),
            optional("wants", self.wanted_base),
            optional("forced", self.forced_at),
            optional("outlived", self.outlived),
            self.readings.text(),
            optional("base", Some(self.base).filter(|base| *base > 0)),
        ];
        let (list, optional) = (joined(&self.list), optional.concat());
        format!(
            "{HELLO} name={name} list={list} disk={disk} run={run} epoch={epoch} primary={is_primary} \
             members={members} sentinel={sentinel_port}{optional}"
        )
    }
}
