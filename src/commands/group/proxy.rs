//! PROXY: what a proxy sends to the members of a group.

use std::net::SocketAddr;

use seawall_base::address::Address;
use seawall_engine::command::{Command, DataUse, Flag};
use seawall_engine::proxy::{self, Attachment, Credentials};
use seawall_engine::{Call, Failure};

use super::subcommands::{INTERNAL, NO_MEMBER, SUBCOMMAND};
use crate::help;

/// The range of `proxy-timeout`.
const TIMEOUTS_MS: std::ops::RangeInclusive<u64> = 1000..=86_400_000;
/// More than any connection reaches, and little enough to add to.
const POSITION_MAX: u64 = 1 << 62;

pub(super) const PROXY: Command = Command {
    name: "proxy",
    arity: -2,
    data_use: DataUse::ByFlags,
    flags: &[],
    summary: "Groups the commands that proxies send to the members of a group.",
    complexity: "Depends on subcommand.",
    subcommands: &[
        Command {
            name: "proxy|attach",
            arity: -9,
            summary: "Makes this connection the link of a proxy's client (internal command).",
            syntax: "proxy:integer token connection:integer received:integer address local-address tls:integer [name [name ...]]",
            handler: attach,
            ..INTERNAL
        },
        Command {
            name: "proxy|help",
            flags: &[Flag::Loading, Flag::Stale],
            summary: "Prints this help.",
            handler: help::of_container,
            ..SUBCOMMAND
        },
        Command {
            name: "proxy|register",
            arity: 3,
            summary: "Logs a new proxy, and returns its number and its token (internal command).",
            syntax: "milliseconds:integer",
            handler: register,
            ..INTERNAL
        },
        Command {
            name: "proxy|renew",
            arity: 5,
            summary: "Keeps a proxy registered, and releases the replies that it has got (internal command).",
            syntax: "proxy:integer token acknowledgements",
            handler: renew,
            ..INTERNAL
        },
        Command {
            name: "proxy|slots",
            summary: "Returns the shards of a strong cluster, with their slots and members (internal command).",
            handler: slots,
            ..INTERNAL
        },
        Command {
            name: "proxy|watch",
            arity: -2,
            syntax: "[IDENTITY]",
            summary: "Returns the primary and the members of this group (internal command).",
            handler: watch,
            ..INTERNAL
        },
    ],
    ..SUBCOMMAND
};

fn watch(call: &mut Call<'_>) -> Result<(), Failure> {
    call.engine.group.as_ref().ok_or(NO_MEMBER)?;
    let wants_identity = match call.len() {
        2 => false,
        3 if call.arg_is(2, "identity") => true,
        _ => return Err(Failure::SYNTAX),
    };
    let mut report = proxy::report(call.engine)?;
    // An older proxy could not read it.
    report.identity.take_if(|_| !wants_identity);
    call.reply.simple(&report.text());
    Ok(())
}

fn slots(call: &mut Call<'_>) -> Result<(), Failure> {
    let map =
        proxy::slot_map(call.engine).ok_or(Failure::fixed("ERR This member is in no strong cluster"))?;
    call.reply.bulk(map.text().as_bytes());
    Ok(())
}

fn register(call: &mut Call<'_>) -> Result<(), Failure> {
    let timeout_ms =
        Some(number(call, 2)?).filter(|it| TIMEOUTS_MS.contains(it)).ok_or(Failure::NOT_INTEGER)?;
    let (number, token) = proxy::register(call.engine, timeout_ms, call.now.mono)?;
    call.reply.simple(&format!("{number} {token}"));
    Ok(())
}

fn renew(call: &mut Call<'_>) -> Result<(), Failure> {
    let (credentials, list) = (credentials(call)?, call.arg(4));
    let is_taken = proxy::renew(call.engine, credentials, list, call.now.mono)?;
    call.reply.integer(is_taken.into());
    Ok(())
}

fn attach(call: &mut Call<'_>) -> Result<(), Failure> {
    let attachment = Attachment {
        credentials: credentials(call)?,
        connection: number(call, 4)?,
        received: number(call, 5)?,
        peer: address(call, 6)?,
        local: address(call, 7)?,
        is_encrypted: number(call, 8)? != 0,
        names: call.request.iter_from(9).map(<[u8]>::to_vec).collect(),
    };
    proxy::attach(call, attachment)
}

fn credentials<'a>(call: &Call<'a>) -> Result<Credentials<'a>, Failure> {
    Ok(Credentials { proxy: number(call, 2)?, token: call.arg(3) })
}

fn number(call: &Call<'_>, at: usize) -> Result<u64, Failure> {
    u64::try_from(call.integer(at)?).ok().filter(|it| *it <= POSITION_MAX).ok_or(Failure::NOT_INTEGER)
}

fn address(call: &Call<'_>, at: usize) -> Result<Address, Failure> {
    let parsed = std::str::from_utf8(call.arg(at)).ok().and_then(|text| text.parse::<SocketAddr>().ok());
    parsed.map(Address::Ip).ok_or(Failure::fixed("ERR Invalid address"))
}
