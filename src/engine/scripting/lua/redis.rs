//! The Lua library `redis`.

use std::ffi::c_int;

use mlua::{Lua, Table};
use seawall_base::protocol::reply::Version;

use super::call;
use super::exchange::REPLICATE_ALL;
use super::frame::{self, Frame, Native};
use super::stack::Seen;

/// A longer message is cut in the log.
const LOGGED_BYTES_MAX: usize = 64 << 10;
/// The Redis version that scripts see: the one whose features they can rely on.
const VERSION: (&str, u32) = ("8.8.0", 0x0008_0800);
const LOG_LEVELS: [&str; 4] = ["LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"];

const FUNCTIONS: &[(&str, Native)] = &[
    ("call", call::call::<false>),
    ("pcall", call::call::<true>),
    ("acl_check_cmd", call::may_call),
    ("sha1hex", sha1hex),
    ("log", log),
    ("setresp", setresp),
    ("set_repl", set_repl),
];

/// Makes the library's table.
pub(super) fn library(lua: &Lua) -> mlua::Result<Table> {
    let api = frame::library(lua, FUNCTIONS)?;
    for (level, name) in LOG_LEVELS.into_iter().enumerate() {
        api.raw_set(name, level)?;
    }
    for (name, value) in [
        ("REPL_NONE", 0),
        ("REPL_AOF", 1),
        ("REPL_SLAVE", 2),
        ("REPL_REPLICA", 2),
        ("REPL_ALL", REPLICATE_ALL),
    ] {
        api.raw_set(name, value)?;
    }
    api.raw_set("REDIS_VERSION", VERSION.0)?;
    api.raw_set("REDIS_VERSION_NUM", VERSION.1)?;
    Ok(api)
}

fn sha1hex(frame: Frame<'_>) -> c_int {
    if frame.count() != 1 {
        frame.refuse("ERR wrong number of arguments");
    }
    let text = frame.as_text(1).unwrap_or_default();
    frame.spend(text.len());
    let digits = |byte: u8| [byte >> 4, byte & 15].map(|digit| b"0123456789abcdef"[usize::from(digit)]);
    frame.push_text(sha1_smol::Sha1::from(text).digest().bytes().map(digits).as_flattened())
}

fn log(frame: Frame<'_>) -> c_int {
    let count = frame.count();
    let level = match frame.argument(1) {
        _ if count < 2 => frame.refuse("ERR redis.log() requires two arguments or more."),
        Seen::Number(level) if (0..4).contains(&(level as i64)) => level as u8,
        Seen::Number(_) => frame.refuse("ERR Invalid log level."),
        _ => frame.refuse("ERR First argument must be a number (log level)."),
    };
    frame.with_buffer(|text| {
        let spaced = (2..=count).filter_map(|at| frame.as_text(at)).flat_map(|part| b" ".iter().chain(part));
        spaced.skip(1).take(LOGGED_BYTES_MAX).for_each(|byte| text.push(*byte));
        write_log(level, &String::from_utf8_lossy(text));
    });
    0
}

fn write_log(level: u8, text: &str) {
    match level {
        0 => tracing::trace!("{text}"),
        1 => tracing::debug!("{text}"),
        2 => tracing::info!("{text}"),
        _ => tracing::warn!("{text}"),
    }
}

fn setresp(frame: Frame<'_>) -> c_int {
    frame.exchange.version.set(match only_number(frame, "setresp") {
        Some(2.0) => Version::Resp2,
        Some(3.0) => Version::Resp3,
        _ => frame.refuse("ERR RESP version must be 2 or 3."),
    });
    0
}

fn set_repl(frame: Frame<'_>) -> c_int {
    let chosen = only_number(frame, "set_repl").unwrap_or(-1.0);
    if !(0.0..=f64::from(REPLICATE_ALL)).contains(&chosen) {
        frame.refuse("ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    }
    frame.exchange.replication.set(chosen as u8);
    0
}

/// The text of `redis.error_reply`. If it has no error code, `ERR` is put before it.
pub(super) fn error_text(frame: Frame<'_>) -> c_int {
    let text = frame.text(1);
    let text = text.strip_prefix(b"-").unwrap_or(text).trim_ascii_end();
    if text.contains(&b' ') {
        return frame.push_text(text);
    }
    frame.push_written(|out| [b"ERR ", text].iter().for_each(|part| out.extend_from_slice(part)))
}

/// The only argument, if it is a number or a string that contains one.
fn only_number(frame: Frame<'_>, function: &str) -> Option<f64> {
    match frame.argument(1) {
        _ if frame.count() != 1 => {
            frame.refuse(format_args!("ERR redis.{function}() requires one argument."))
        }
        Seen::Number(number) => Some(number),
        Seen::Text(text) => seawall_base::text::parse_f64(text),
        _ => None,
    }
}
