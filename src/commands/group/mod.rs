//! The commands that only a member of a group has: GROUP, PROXY, and the part of SENTINEL that clients use.

mod proxy;
mod sentinel;
mod subcommands;

use seawall_engine::command::{Command, DataUse, Flag};
use seawall_engine::group::{Conversion, Data};
use seawall_engine::table::CommandTable;
use seawall_engine::{Call, Failure, Flow};
use seawall_ha::group::{self, Address};

use crate::{GROUPS, help, with_internals};
use subcommands::{INTERNAL, NO_MEMBER, SUBCOMMAND};

/// The commands that only a member has.
pub const COMMANDS: &[Command] = &[GROUP, proxy::PROXY, sentinel::SENTINEL];

/// The command table of a member.
pub fn table() -> CommandTable {
    with_internals(CommandTable::of(GROUPS.iter().flat_map(|group| group.iter()).chain(COMMANDS)))
}

const GROUP: Command = Command {
    name: "group",
    arity: -2,
    data_use: DataUse::ByFlags,
    flags: &[],
    summary: "Inspects and changes the group of this server.",
    complexity: "Depends on subcommand.",
    subcommands: &[
        Command {
            name: "group|base",
            summary: "Sends the base of the AOF to another member (internal command).",
            handler: |call| convert(call, Conversion::Base),
            ..INTERNAL
        },
        Command {
            name: "group|force",
            summary: "Continues the group with this member alone. Writes that only the others have are lost.",
            syntax: "[CONFIRM]",
            arity: -2,
            handler: force,
            ..SUBCOMMAND
        },
        Command {
            name: "group|help",
            flags: &[Flag::Loading, Flag::Stale],
            summary: "Prints this help.",
            handler: help::of_container,
            ..SUBCOMMAND
        },
        Command {
            name: "group|info",
            flags: &[Flag::Loading, Flag::Stale, Flag::AllowBusy],
            summary: "Returns the state of the group, and why it does not serve.",
            handler: info,
            ..SUBCOMMAND
        },
        Command {
            name: "group|join",
            summary: "Asks the primary to add this server. The group's data replace its own.",
            handler: |call| change(call, group::Group::join),
            ..SUBCOMMAND
        },
        Command {
            name: "group|leave",
            summary: "Asks the primary to remove this server.",
            handler: |call| change(call, group::Group::leave),
            ..SUBCOMMAND
        },
        Command {
            name: "group|link",
            summary: "Makes this connection a link between members (internal command).",
            handler: |call| convert(call, Conversion::Link),
            ..INTERNAL
        },
        Command {
            name: "group|remove",
            arity: 3,
            summary: "Removes the member at an address. Only the primary accepts it.",
            syntax: "address",
            handler: remove,
            ..SUBCOMMAND
        },
        Command {
            name: "group|resume",
            summary: "Lets a member that GROUP FORCE has replaced take part in its own group again.",
            handler: |call| change(call, group::Group::resume),
            ..SUBCOMMAND
        },
        Command {
            name: "group|skip",
            summary: "Leaves out the commands of the log that no member can apply.",
            syntax: "[CONFIRM]",
            arity: -2,
            handler: skip,
            ..SUBCOMMAND
        },
    ],
    ..SUBCOMMAND
};

fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    let mut text = call.engine.with_group(call.now, |group| group.info()).ok_or(NO_MEMBER)?;
    if let Some(Data::Failed(why)) = call.engine.group.as_ref().map(|state| &state.data) {
        text.push_str(&format!("group_data_error:{why}\r\n"));
    }
    call.reply.verbatim("txt", text.as_bytes());
    Ok(())
}

fn change(
    call: &mut Call<'_>,
    input: impl FnOnce(&mut group::Group, seawall_base::time::Monotonic) -> Result<(), &'static str>,
) -> Result<(), Failure> {
    let now = call.now;
    call.engine.with_group(now, |group| input(group, now.mono)).ok_or(NO_MEMBER)?.map_err(Failure::fixed)?;
    call.engine.ask_for_turn();
    call.reply.ok();
    Ok(())
}

fn remove(call: &mut Call<'_>) -> Result<(), Failure> {
    if !call.engine.is_serving_group() {
        return Err(Failure::fixed("ERR Send GROUP REMOVE to the primary."));
    }
    let port = call.engine.config.port_for(call.engine.config.tls.replication);
    let address = Address::parse(&String::from_utf8_lossy(call.arg(2)), port);
    let address = address.map_err(|why| Failure::new(format!("ERR {why}")))?;
    change(call, |group, now| group.remove(&address, now))
}

fn force(call: &mut Call<'_>) -> Result<(), Failure> {
    let state = call.engine.group.as_ref().ok_or(NO_MEMBER)?;
    match call.len() {
        _ if state.group.settings.keeps_only_log => {
            Err(Failure::fixed("ERR This member keeps only the log. Start it with 'group-role data' first."))
        }
        _ if !state.follows_log() => {
            Err(Failure::fixed("ERR This server has not loaded the data of a group. See GROUP INFO."))
        }
        2 => Err(Failure::fixed(
            "ERR GROUP FORCE loses acknowledged writes that only the other members have. If these still run, there \
             are two groups afterwards. If they are gone for good, send GROUP FORCE CONFIRM.",
        )),
        3 if call.arg_is(2, "confirm") => match state.group.member_with_longer_log() {
            Some(other) => Err(Failure::new(format!(
                "ERR {other} has a longer log. Send GROUP FORCE there, or stop that server to do without its writes."
            ))),
            None => change(call, group::Group::force),
        },
        _ => Err(Failure::SYNTAX),
    }
}

fn skip(call: &mut Call<'_>) -> Result<(), Failure> {
    match call.len() {
        2 => Err(Failure::fixed(
            "ERR GROUP SKIP loses the acknowledged writes that cannot be applied. A member that is down may still have \
             them. If none has, send GROUP SKIP CONFIRM.",
        )),
        3 if call.arg_is(2, "confirm") => {
            call.engine.skip_failing_commands(call.now).map(|()| call.reply.ok())
        }
        _ => Err(Failure::SYNTAX),
    }
}

fn convert(call: &mut Call<'_>, conversion: Conversion) -> Result<(), Failure> {
    let id = call.session().id;
    call.engine.group.as_mut().ok_or(NO_MEMBER)?.conversions.push((id, conversion));
    call.then(Flow::Replica);
    Ok(())
}
