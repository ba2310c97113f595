//! Generated values of all that a member sends or saves.

use std::net::{Ipv4Addr, Ipv6Addr};

use proptest::collection::{btree_set, vec};
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;

use crate::group::frames::NUMBER_MAX;
use crate::group::hello::{Hello, Readings, Standing, Wish};
use crate::group::raft::{Append, Appended, Ballot, Body, Message};
use crate::group::{Address, Base, DiskId, Entry, Header, Member, Membership, Note, Position, SavedState};
use crate::replication::ReplicationId;

fn number() -> impl Strategy<Value = u64> {
    prop_oneof![0..4_u64, 0..NUMBER_MAX, Just(NUMBER_MAX)]
}

fn disk() -> impl Strategy<Value = DiskId> {
    any::<u64>().prop_map(DiskId)
}

fn id() -> impl Strategy<Value = ReplicationId> {
    any::<[u64; 3]>().prop_map(ReplicationId::from_random)
}

fn position() -> impl Strategy<Value = Position> {
    (number(), number()).prop_map(|(epoch, offset)| Position { epoch, offset })
}

pub fn address() -> impl Strategy<Value = Address> {
    let host = prop_oneof![
        "[a-z0-9._-]{1,20}",
        any::<u32>().prop_map(|bits| Ipv4Addr::from(bits).to_string()),
        (any::<u128>(), 0..128).prop_map(|(bits, zeros)| Ipv6Addr::from(bits >> zeros).to_string()),
    ];
    (host, 1..=u16::MAX).prop_map(|(host, port)| Address { host, port })
}

fn membership() -> impl Strategy<Value = Membership> {
    let member = (disk(), address(), any::<bool>());
    vec(member.prop_map(|(disk, address, is_voter)| Member { disk, address, is_voter }), 0..5)
        .prop_map(Membership::from_iter)
}

/// Some have about the size from which entries are queued without a copy.
fn entry() -> impl Strategy<Value = Entry> {
    prop_oneof![
        vec(any::<u8>(), 1..40).prop_map(|bytes| Entry::of_effects(bytes.into())),
        (any::<u8>(), 16_383..16_387_usize)
            .prop_map(|(byte, length)| Entry::of_effects(vec![byte; length].into())),
        (number(), membership()).prop_map(|(epoch, membership)| Entry::of_note(Note { epoch, membership })),
    ]
}

prop_compose! {
    fn append()(
        start in position(), entries in vec(entry(), 0..4), commit in number(), acknowledged in number(),
        round in number(),
    ) -> Append {
        Append { start, entries, commit, acknowledged, round }
    }
}

prop_compose! {
    fn appended()(end in position(), synced in number(), round in number(), is_refused: bool) -> Appended {
        Appended { end, synced: synced.min(end.offset), round, is_refused }
    }
}

pub fn message() -> impl Strategy<Value = Message> {
    let body = prop_oneof![
        select(vec![Body::PreVote, Body::Vote, Body::Fetch, Body::TakeOver, Body::Outdated]),
        position().prop_map(Body::AskPreVote),
        position().prop_map(Body::AskVote),
        append().prop_map(Body::Append),
        appended().prop_map(Body::Appended),
        (position(), position()).prop_map(|(reported, epoch_end)| Body::Truncate { reported, epoch_end }),
    ];
    (number(), body).prop_map(|(epoch, body)| Message { epoch, body })
}

fn standing() -> impl Strategy<Value = Standing> {
    use Standing::{Busy, Damaged, Empty, Member, Replica, WithData};
    select(vec![Empty, WithData, Replica, Member, Damaged, Busy])
}

prop_compose! {
    pub fn hello()(
        (name, list) in ("[a-zA-Z0-9._-]{1,20}", btree_set(address(), 0..4)),
        (disk, run, epoch) in (disk(), number(), number()),
        (standing, wish) in (standing(), option::of(select(vec![Wish::Join, Wish::Leave]))),
        (group, predecessor) in (option::of(id()), option::of(id())),
        (address, dialled) in (option::of(address()), option::of(address())),
        (is_primary, members, (sentinel_port, other_port)) in (any::<bool>(), membership(), any::<(u16, Option<u16>)>()),
        (obstacles, parameters) in ("(no-data|behind|memory|\\+){0,5}", "([a-z-]{1,9}:[0-9]{0,4},){0,3}"),
        (base, wanted_base, forced_at, room_bytes) in any::<(u64, Option<u64>, Option<u64>, Option<u64>)>(),
        (run_id, outlived, end) in (option::of(id()), option::of(id()), option::of(position())),
        (wall_ms, monotonic_ms, echo_ms, has_primary) in any::<(Option<i64>, Option<i64>, Option<i64>, bool)>(),
    ) -> Hello {
        Hello {
            name, list, disk, run, standing, group, predecessor, epoch, is_primary, members, wish, address, dialled,
            sentinel_port, other_port, base, wanted_base, forced_at, run_id, outlived,
            obstacles: obstacles.parse().expect("any text is valid"),
            parameters: parameters.parse().expect("it is printable"),
            readings: Readings { end, wall_ms, monotonic_ms, echo_ms, has_primary, room_bytes },
        }
    }
}

prop_compose! {
    pub fn header()(
        id in id(), predecessor in option::of(id()), position in position(), membership in membership(), db: usize,
    ) -> Header {
        Header { id, predecessor, base: Base { position, membership }, db }
    }
}

prop_compose! {
    pub fn saved_state()(
        disk in disk(), group in option::of(id()), has_log: bool, is_replaced: bool, epoch in number(),
        vote in option::of(disk()), commit in number(), forced_at: Option<u64>, outlived in option::of(id()),
        created: Option<i64>, is_copy: bool,
    ) -> SavedState {
        SavedState { disk, group, has_log, is_replaced, ballot: Ballot { epoch, vote }, commit, forced_at, outlived, created, is_copy }
    }
}
