//! ACL: users and their permissions.

mod changes;
mod views;

use seawall_engine::command::{Command, DataUse, Flag, Group};
use seawall_engine::{Call, Failure};

use super::config::ON_ALL_NODES;
use crate::help;

pub(super) const ACL: Command = Command {
    name: "acl",
    data_use: DataUse::ByFlags,
    summary: "Groups the commands for users and their permissions.",
    complexity: "Depends on subcommand.",
    arity: -2,
    flags: &[],
    subcommands: &[
        CAT, DELUSER, DRYRUN, GENPASS, GETUSER, HELP, LIST, LOAD, LOG, SAVE, SETUSER, SYNC, USERS, WHOAMI,
    ],
    ..SUBCOMMAND
};

/// Common fields of most subcommands.
const SUBCOMMAND: Command = Command {
    arity: 2,
    flags: &[Flag::NoScript, Flag::Loading, Flag::Stale],
    group: Group::Server,
    since: "6.0.0",
    ..Command::DEFAULT
};

/// Common fields of the subcommands that read or change users.
const ADMINISTRATIVE: Command =
    Command { flags: &[Flag::Admin, Flag::NoScript, Flag::Loading, Flag::Stale], ..SUBCOMMAND };

const CAT: Command = Command {
    name: "acl|cat",
    arity: -2,
    summary: "Returns the command categories, or the commands of one category.",
    complexity: "O(1) for categories, O(N) for the N commands",
    syntax: "[category]",
    handler: cat,
    ..SUBCOMMAND
};

fn cat(call: &mut Call<'_>) -> Result<(), Failure> {
    match call.len() {
        2 => {
            let table = call.engine.table();
            call.reply.array(table.categories().count());
            table.categories().for_each(|(_, name)| call.reply.bulk(name.as_bytes()));
        }
        3 => {
            let wanted = call.arg(2);
            let unknown = || Failure::new([b"ERR Unknown category '", wanted, b"'"].concat());
            let category = call.engine.table().category(wanted).ok_or_else(unknown)?;
            let table = call.engine.table();
            let commands = table.names().map(|(_, id)| table.row(id).command);
            let all = commands.flat_map(|command| std::iter::once(command).chain(command.subcommands));
            let listed: Vec<_> = all.filter(|command| command.is_in(category)).collect();
            call.reply.array(listed.len());
            listed.into_iter().for_each(|command| call.reply.bulk(command.name.as_bytes()));
        }
        _ => return Err(Failure::subcommand("acl", call.arg(1))),
    }
    Ok(())
}

const GENPASS: Command = Command {
    name: "acl|genpass",
    arity: -2,
    summary: "Returns a random password.",
    syntax: "[bits]",
    handler: genpass,
    ..SUBCOMMAND
};

/// The length of a password in bits: the default, and the maximum that a client may ask for.
const PASSWORD_BITS: i64 = 256;
const PASSWORD_BITS_MAX: i64 = 4096;

fn genpass(call: &mut Call<'_>) -> Result<(), Failure> {
    let bits = if call.len() > 2 { call.integer(2)? } else { PASSWORD_BITS };
    if call.len() > 3 || !(1..=PASSWORD_BITS_MAX).contains(&bits) {
        return Err(Failure::fixed(
            "ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096",
        ));
    }
    let digits = (bits as usize).div_ceil(4);
    let words = digits.div_ceil(16);
    let text: String = (0..words).map(|_| format!("{:016x}", call.engine.secret_random())).collect();
    call.reply.bulk(&text.as_bytes()[..digits]);
    Ok(())
}

const GETUSER: Command = Command {
    name: "acl|getuser",
    arity: 3,
    summary: "Returns the rules of a user.",
    syntax: "username",
    handler: views::getuser,
    ..ADMINISTRATIVE
};

const HELP: Command = Command {
    name: "acl|help",
    flags: &[Flag::Loading, Flag::Stale],
    summary: "Prints this help.",
    handler: help::of_container,
    ..SUBCOMMAND
};

const LIST: Command = Command {
    name: "acl|list",
    summary: "Returns the rules of all users, in the format of the ACL file.",
    complexity: "O(N), where N is the number of users",
    handler: views::list,
    ..ADMINISTRATIVE
};

const LOAD: Command = Command {
    name: "acl|load",
    summary: "Reloads the users from the ACL file.",
    complexity: "O(N), where N is the number of users",
    handler: changes::load,
    ..ADMINISTRATIVE
};

const SAVE: Command = Command {
    name: "acl|save",
    summary: "Writes the users to the ACL file.",
    complexity: "O(N), where N is the number of users",
    tips: ON_ALL_NODES,
    handler: changes::save,
    ..ADMINISTRATIVE
};

const USERS: Command = Command {
    name: "acl|users",
    summary: "Returns the names of all users.",
    complexity: "O(N), where N is the number of users",
    handler: views::users,
    ..ADMINISTRATIVE
};

const WHOAMI: Command = Command {
    name: "acl|whoami",
    summary: "Returns the username of this connection.",
    handler: views::whoami,
    ..SUBCOMMAND
};

const SETUSER: Command = Command {
    name: "acl|setuser",
    arity: -3,
    summary: "Applies rules to a user, which is created if it does not exist.",
    complexity: "O(N), where N is the number of rules",
    syntax: "username [rule [rule ...]]",
    tips: ON_ALL_NODES,
    handler: changes::setuser,
    ..ADMINISTRATIVE
};

const DELUSER: Command = Command {
    name: "acl|deluser",
    arity: -3,
    summary: "Removes users, and closes their connections.",
    complexity: "O(N), where N is the number of connections",
    syntax: "username [username ...]",
    tips: ON_ALL_NODES,
    handler: changes::deluser,
    ..ADMINISTRATIVE
};

const SYNC: Command = Command {
    name: "acl|sync",
    arity: -4,
    since: "8.8.0",
    summary: "With STATUS, returns which nodes have the changes of a user. Nodes exchange users with the other forms.",
    complexity: "O(N), where N is the number of rules",
    syntax: "<STATUS username | CHECK digest | GET username [username ...] | LIST bucket [bucket ...] | HAS user | MERGE user [user ...]>",
    handler: changes::sync,
    ..ADMINISTRATIVE
};

const DRYRUN: Command = Command {
    name: "acl|dryrun",
    arity: -4,
    since: "7.0.0",
    summary: "Says whether a user may run a request, without running it.",
    syntax: "username command [arg [arg ...]]",
    handler: views::dryrun,
    ..ADMINISTRATIVE
};

const LOG: Command = Command {
    name: "acl|log",
    arity: -2,
    summary: "Returns or forgets the latest requests and logins that were denied.",
    complexity: "O(N), where N is the number of entries",
    syntax: "[count | RESET]",
    handler: views::log,
    ..ADMINISTRATIVE
};
