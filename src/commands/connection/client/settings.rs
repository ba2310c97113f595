//! CLIENT subcommands with which a connection reads and changes its own settings.

use seawall_engine::command::Command;
use seawall_engine::observation::spans::Parent;
use seawall_engine::session::ReplyMode;
use seawall_engine::{Call, Failure};

use super::subcommand::{ADMINISTRATIVE, SUBCOMMAND};

/// The error for a client name with characters that would break the output of CLIENT LIST.
pub(in crate::connection) const NAME_REFUSED: Failure =
    Failure::fixed("ERR Client names cannot contain spaces, newlines or special characters.");

/// Whether a text can be shown in CLIENT LIST: printable ASCII without spaces.
pub(in crate::connection) fn is_plain(text: &[u8]) -> bool {
    text.iter().all(|byte| (b'!'..=b'~').contains(byte))
}

pub(super) const ID: Command = Command {
    name: "client|id",
    arity: 2,
    since: "5.0.0",
    summary: "Returns the ID of this connection.",
    handler: id,
    ..SUBCOMMAND
};

fn id(call: &mut Call<'_>) -> Result<(), Failure> {
    let id = call.session().client_id();
    call.reply.integer(id as i64);
    Ok(())
}

pub(super) const GETNAME: Command = Command {
    name: "client|getname",
    arity: 2,
    since: "2.6.9",
    summary: "Returns the connection's name, as set by CLIENT SETNAME or HELLO.",
    handler: getname,
    ..SUBCOMMAND
};

fn getname(call: &mut Call<'_>) -> Result<(), Failure> {
    let name = &call.engine.sessions[call.client].name;
    if name.is_empty() {
        call.reply.null()
    } else {
        call.reply.bulk(name)
    }
    Ok(())
}

pub(super) const SETNAME: Command = Command {
    name: "client|setname",
    arity: 3,
    since: "2.6.9",
    summary: "Sets the name of this connection.",
    syntax: "connection-name",
    tips: &["request_policy:all_nodes", "response_policy:all_succeeded"],
    handler: setname,
    ..SUBCOMMAND
};

fn setname(call: &mut Call<'_>) -> Result<(), Failure> {
    let name = call.arg(2);
    if !is_plain(name) {
        return Err(NAME_REFUSED);
    }
    // The usual ACL user of sentinels may not send CLIENT SETINFO.
    if name == seawall_ha::sentinel::hello::LIBRARY_NAME {
        call.session().library_name = name.to_vec();
    }
    call.session().name = name.to_vec();
    call.reply.ok();
    Ok(())
}

pub(super) const SETINFO: Command = Command {
    name: "client|setinfo",
    arity: 4,
    since: "7.2.0",
    summary: "Sets the name or version of the client library for this connection.",
    syntax: "<LIB-NAME libname | LIB-VER libver>",
    tips: &["request_policy:all_nodes", "response_policy:all_succeeded"],
    handler: setinfo,
    ..SUBCOMMAND
};

fn setinfo(call: &mut Call<'_>) -> Result<(), Failure> {
    let (option, value) = (call.arg(2), call.arg(3));
    let (is_name, shown) = (call.arg_is(2, "lib-name"), String::from_utf8_lossy(option));
    if !is_name && !call.arg_is(2, "lib-ver") {
        return Err(Failure::new(format!("ERR Unrecognized option '{shown}'")));
    }
    if !is_plain(value) {
        let text = format!("ERR {shown} cannot contain spaces, newlines or special characters.");
        return Err(Failure::new(text));
    }
    let session = call.session();
    let field = if is_name { &mut session.library_name } else { &mut session.library_version };
    *field = value.to_vec();
    call.reply.ok();
    Ok(())
}

pub(super) const NO_EVICT: Command = Command {
    name: "client|no-evict",
    arity: 3,
    since: "7.0.0",
    summary: "Sets whether this connection is exempt from client eviction (maxmemory-clients).",
    syntax: "<ON | OFF>",
    handler: no_evict,
    ..ADMINISTRATIVE
};

fn no_evict(call: &mut Call<'_>) -> Result<(), Failure> {
    call.session().no_evict = on_or_off(call)?;
    call.reply.ok();
    Ok(())
}

pub(super) const NO_TOUCH: Command = Command {
    name: "client|no-touch",
    arity: 3,
    since: "7.2.0",
    summary: "Sets whether this connection's commands leave the LRU and LFU data of keys unchanged.",
    syntax: "<ON | OFF>",
    handler: no_touch,
    ..SUBCOMMAND
};

fn no_touch(call: &mut Call<'_>) -> Result<(), Failure> {
    call.session().no_touch = on_or_off(call)?;
    call.reply.ok();
    Ok(())
}

fn on_or_off(call: &Call<'_>) -> Result<bool, Failure> {
    match () {
        () if call.arg_is(2, "on") => Ok(true),
        () if call.arg_is(2, "off") => Ok(false),
        () => Err(Failure::SYNTAX),
    }
}

pub(super) const REPLY: Command = Command {
    name: "client|reply",
    arity: 3,
    since: "3.2.0",
    summary: "Turns the replies to this connection on or off, or skips the next one.",
    syntax: "<ON | OFF | SKIP>",
    handler: reply,
    ..SUBCOMMAND
};

/// The engine discards the replies of a connection that has turned them off. So the client sees this OK only
/// after CLIENT REPLY ON.
fn reply(call: &mut Call<'_>) -> Result<(), Failure> {
    let mode = if call.arg_is(2, "on") {
        ReplyMode::On
    } else if call.arg_is(2, "off") {
        ReplyMode::Off
    } else if call.arg_is(2, "skip") {
        ReplyMode::SkipNext
    } else {
        return Err(Failure::SYNTAX);
    };
    let session = call.session();
    if !(mode == ReplyMode::SkipNext && session.reply_mode == ReplyMode::Off) {
        session.reply_mode = mode;
    }
    call.reply.ok();
    Ok(())
}

pub(super) const TRACEPARENT: Command = Command {
    name: "client|traceparent",
    arity: 3,
    since: "7.2.0",
    summary: "Makes the span of the connection's next request a part of the client's trace.",
    syntax: "traceparent",
    handler: traceparent,
    ..SUBCOMMAND
};

fn traceparent(call: &mut Call<'_>) -> Result<(), Failure> {
    let malformed =
        Failure::fixed("ERR The value must have the form 00-TRACE_ID-SPAN_ID-FLAGS of W3C's traceparent");
    let parent = Parent::parse(call.arg(2)).ok_or(malformed)?;
    call.engine.set_trace_parent(call.client, parent);
    call.reply.ok();
    Ok(())
}
