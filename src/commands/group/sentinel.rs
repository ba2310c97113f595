//! What a member answers to client libraries that take it for a sentinel.

use seawall_base::protocol::reply::Reply;
use seawall_engine::command::{Command, DataUse, Flag, Group};
use seawall_engine::{Call, Failure, Flow};
use seawall_ha::group::{Address, Directory, ListedMember};

use crate::help;

const SUBCOMMAND: Command = Command {
    arity: 3,
    flags: &[Flag::NoScript, Flag::Loading, Flag::Stale, Flag::AllowBusy],
    group: Group::Sentinel,
    since: "2.8.4",
    syntax: "master-name",
    ..Command::DEFAULT
};

const GET_PRIMARY: Command = Command {
    name: "sentinel|get-master-addr-by-name",
    summary: "Tells a client where the group's primary listens.",
    handler: get_primary,
    ..SUBCOMMAND
};
const MASTER: Command = Command {
    name: "sentinel|master",
    summary: "Describes the group's primary.",
    handler: master,
    ..SUBCOMMAND
};
const MASTERS: Command =
    Command { name: "sentinel|masters", arity: 2, syntax: "", handler: masters, ..MASTER };
const REPLICAS: Command = Command {
    name: "sentinel|replicas",
    summary: "Describes the followers, if group-replica-reads is set.",
    handler: replicas,
    ..SUBCOMMAND
};

pub(super) const SENTINEL: Command = Command {
    name: "sentinel",
    arity: -2,
    data_use: DataUse::ByFlags,
    flags: &[],
    summary: "Tells clients about the group, as a sentinel would.",
    syntax: "",
    subcommands: &[
        GET_PRIMARY,
        Command { name: "sentinel|get-primary-addr-by-name", ..GET_PRIMARY },
        Command {
            name: "sentinel|help",
            summary: "Prints this help.",
            handler: help::of_container,
            ..MASTERS
        },
        MASTER,
        MASTERS,
        Command {
            name: "sentinel|myid",
            summary: "Returns the ID of this member as a sentinel.",
            handler: my_id,
            ..MASTERS
        },
        Command { name: "sentinel|primaries", ..MASTERS },
        Command { name: "sentinel|primary", ..MASTER },
        REPLICAS,
        Command {
            name: "sentinel|sentinels",
            summary: "Describes the other members.",
            handler: sentinels,
            ..SUBCOMMAND
        },
        Command { name: "sentinel|slaves", ..REPLICAS },
    ],
    ..SUBCOMMAND
};

const NO_SUCH_GROUP: Failure = Failure::fixed("ERR No such master with that name");

/// What is known about the group, unless the request names another one.
fn directory(call: &Call<'_>) -> Result<Directory, Failure> {
    let is_named = |directory: &&Directory| call.len() < 3 || call.arg(2) == directory.name.as_bytes();
    call.engine.directory.as_ref().filter(is_named).cloned().ok_or(NO_SUCH_GROUP)
}

/// During an election the request waits. An answer at once would send the client into its back-off, which takes longer.
fn waits(call: &mut Call<'_>, directory: &Directory) -> bool {
    let waits = directory.primary.is_none() && call.now.mono < directory.expected_until && call.may_block();
    if waits {
        call.session().waiting = true;
        call.then(Flow::Paused(directory.expected_until));
    }
    waits
}

fn get_primary(call: &mut Call<'_>) -> Result<(), Failure> {
    match directory(call) {
        Ok(directory) if waits(call, &directory) => {}
        Ok(Directory { primary: Some(primary), .. }) => {
            call.reply.array(2);
            call.reply.bulk(primary.host.as_bytes());
            call.reply.bulk_integer(primary.port.into());
        }
        _ => call.reply.null_array(),
    }
    Ok(())
}

fn master(call: &mut Call<'_>) -> Result<(), Failure> {
    let directory = directory(call)?;
    if !waits(call, &directory) {
        write_primary(&mut call.reply, &directory);
    }
    Ok(())
}

fn masters(call: &mut Call<'_>) -> Result<(), Failure> {
    let directory = directory(call)?;
    if !waits(call, &directory) {
        call.reply.array(1);
        write_primary(&mut call.reply, &directory);
    }
    Ok(())
}

fn write_primary(reply: &mut Reply<'_>, directory: &Directory) {
    let unknown = Address { host: "?".to_owned(), port: 0 };
    let address = directory.primary.as_ref().or(directory.last_primary.as_ref()).unwrap_or(&unknown);
    let flags = if directory.primary.is_some() { "master" } else { "s_down,o_down,master" };
    let more = [
        ("role-reported", "master".to_owned()),
        ("config-epoch", directory.epoch.to_string()),
        ("num-slaves", directory.replicas().count().to_string()),
        ("num-other-sentinels", directory.other_sentinels().count().to_string()),
        ("quorum", directory.majority.to_string()),
    ];
    let run_id = directory.members.iter().find(|it| it.address == *address).map(run_id).unwrap_or_default();
    write_server(reply, [&directory.name, &run_id, flags], address, &more);
}

fn run_id(member: &ListedMember) -> String {
    member.run_id.map(|id| id.to_string()).unwrap_or_default()
}

fn flags(member: &ListedMember, kind: &str) -> String {
    if member.is_up { kind.to_owned() } else { format!("s_down,{kind},disconnected") }
}

fn replicas(call: &mut Call<'_>) -> Result<(), Failure> {
    let directory = directory(call)?;
    call.reply.array(directory.replicas().count());
    for member in directory.replicas() {
        let primary = directory.primary.as_ref();
        let more = [
            ("role-reported", "slave".to_owned()),
            ("master-link-status", if primary.is_some() && member.is_up { "ok" } else { "err" }.to_owned()),
            ("master-host", primary.map_or("?".to_owned(), |primary| primary.host.clone())),
            ("master-port", primary.map_or(0, |primary| primary.port).to_string()),
        ];
        let (name, flags) = (member.address.to_string(), flags(member, "slave"));
        write_server(&mut call.reply, [&name, &run_id(member), &flags], &member.address, &more);
    }
    Ok(())
}

fn sentinels(call: &mut Call<'_>) -> Result<(), Failure> {
    let directory = directory(call)?;
    call.reply.array(directory.other_sentinels().count());
    for (member, address) in directory.other_sentinels() {
        let (name, id) = (member.disk.to_string(), member.disk.sentinel_id());
        write_server(&mut call.reply, [&name, &id, &flags(member, "sentinel")], address, &[]);
    }
    Ok(())
}

fn my_id(call: &mut Call<'_>) -> Result<(), Failure> {
    let id = directory(call)?.own.sentinel_id();
    call.reply.bulk(id.as_bytes());
    Ok(())
}

/// As in Redis, all values are strings.
fn write_server(
    reply: &mut Reply<'_>,
    [name, run_id, flags]: [&str; 3],
    address: &Address,
    more: &[(&str, String)],
) {
    reply.map(5 + more.len());
    reply.text_field("name", name);
    reply.text_field("ip", &address.host);
    reply.text_field("port", address.port.to_string());
    reply.text_field("runid", run_id);
    reply.text_field("flags", flags);
    more.iter().for_each(|(name, value)| reply.text_field(name, value));
}
