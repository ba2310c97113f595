//! What clients and other sentinels ask most: where the primary is, and whether it is down.

use seawall_base::protocol::reply::Reply;
use seawall_base::text::number::parse_i64;
use seawall_engine::command::{Command, Flag, Group};
use seawall_engine::{Call, Failure, Flow, Job};
use seawall_ha::sentinel::{Address, HELLO_CHANNEL, NO_CHANGE, Opinion, Sentinel, Vote};

pub(super) const GET_PRIMARY: Command = Command {
    name: "sentinel|get-master-addr-by-name",
    arity: 3,
    flags: &[Flag::Admin],
    group: Group::Sentinel,
    since: "2.8.4",
    summary: "Tells a client where a group's primary listens.",
    syntax: "master-name",
    handler: get_primary,
    ..Command::DEFAULT
};

pub(super) const GET_PRIMARY_NEWER: Command = Command {
    name: "sentinel|get-primary-addr-by-name",
    since: "8.0.0",
    summary: "Valkey's name for GET-MASTER-ADDR-BY-NAME.",
    syntax: "primary-name",
    ..GET_PRIMARY
};

pub(super) const IS_DOWN: Command = Command {
    name: "sentinel|is-master-down-by-addr",
    arity: 6,
    flags: &[Flag::Admin],
    group: Group::Sentinel,
    since: "2.8.4",
    summary: "Tells another sentinel whether this one considers a primary down, and gives its vote if asked.",
    syntax: "ip port current-epoch runid",
    handler: is_down,
    ..Command::DEFAULT
};

pub(super) const IS_DOWN_NEWER: Command = Command {
    name: "sentinel|is-primary-down-by-addr",
    since: "8.0.0",
    summary: "Valkey's name for IS-MASTER-DOWN-BY-ADDR.",
    ..IS_DOWN
};

pub(super) const PUBLISH: Command = Command {
    name: "publish",
    arity: 3,
    flags: &[Flag::PubSub, Flag::Loading, Flag::Stale, Flag::Fast],
    group: Group::PubSub,
    since: "2.0.0",
    summary: "Takes a hello message from another sentinel.",
    syntax: "channel message",
    handler: publish,
    ..Command::DEFAULT
};

/// The sentinel. Its commands exist only where there is one.
pub(super) fn sentinel<'a>(call: &'a mut Call<'_>) -> Result<&'a mut Sentinel, Failure> {
    let sentinel = call.engine.sentinel.as_deref_mut();
    let sentinel = sentinel.ok_or(Failure::fixed("ERR This instance is not a sentinel"))?;
    sentinel.set_wall_clock(call.now.wall);
    Ok(sentinel)
}

fn get_primary(call: &mut Call<'_>) -> Result<(), Failure> {
    let name = String::from_utf8_lossy(call.arg(2)).into_owned();
    let sentinel = sentinel(call)?;
    let by_name = sentinel.settings().announce_hostnames;
    let address = sentinel.group(&name).map(|group| group.primary().address().clone());
    match address {
        None => call.reply.null_array(),
        Some(address) => {
            call.reply.array(2);
            call.reply.bulk(address.shown(by_name).as_bytes());
            call.reply.bulk_integer(address.port.into());
        }
    }
    Ok(())
}

fn is_down(call: &mut Call<'_>) -> Result<(), Failure> {
    let port = parse_i64(call.arg(3)).ok_or(Failure::NOT_INTEGER)?;
    let epoch = parse_i64(call.arg(4)).ok_or(Failure::NOT_INTEGER)?;
    let port = port as u16;
    let epoch = epoch.max(0) as u64;
    let [host, candidate] = [2, 5].map(|i| String::from_utf8_lossy(call.arg(i)).into_owned());
    let at = call.now.mono;
    let version = call.reply.version();
    let candidate = Some(candidate.as_str()).filter(|candidate| *candidate != "*");
    let Opinion { is_down, ballot } =
        sentinel(call)?.on_is_down(&Address::new(&host, port), epoch, candidate, at);
    let Some(ballot) = ballot else {
        answer(&mut call.reply, is_down, &Vote::default());
        return Ok(());
    };
    let mut replies = [Vec::new(), Vec::new()];
    let [given, kept] = &mut replies;
    answer(&mut Reply::new(given, version), is_down, &ballot.vote);
    answer(&mut Reply::new(kept, version), is_down, &Vote::default());
    call.then(Flow::Job(Job::SentinelSaved(ballot.change, replies)));
    Ok(())
}

fn answer(reply: &mut Reply<'_>, is_down: bool, vote: &Vote) {
    reply.array(3);
    reply.integer(is_down.into());
    reply.bulk(vote.leader.as_deref().unwrap_or("*").as_bytes());
    reply.integer(vote.epoch as i64);
}

fn publish(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.arg(1) != HELLO_CHANNEL {
        return Err(Failure::fixed("ERR Only HELLO messages are accepted by Sentinel instances."));
    }
    let message = call.arg(2);
    let at = call.now.mono;
    sentinel(call)?.on_hello(message, at);
    // 0 tells the sender that this sentinel cannot vote. Redis ignores the number.
    let reply = if sentinel(call)?.saves().failure.is_some() { b":0\r\n" } else { b":1\r\n" }.to_vec();
    // A new configuration must reach clients and servers at once.
    call.then(Flow::Job(Job::SentinelSaved(NO_CHANGE, [reply.clone(), reply])));
    Ok(())
}
