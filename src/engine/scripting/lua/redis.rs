//! The functions of the Lua library `redis` that call no commands: log, hash, protocol version, replication.

use std::rc::Rc;

use mlua::{Lua, LuaString, MultiValue, Table, Value};
use seawall_base::protocol::reply::Version;

use super::exchange::{Exchange, REPLICATE_ALL};
use super::{callback, raise};

/// The Redis version that scripts see: the one whose features they can rely on.
const VERSION: (&str, u32) = ("8.8.0", 0x0008_0800);
const LOG_LEVELS: [&str; 4] = ["LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"];

/// Adds constants and functions that do not need the driver.
pub(super) fn fill(lua: &Lua, api: &Table, exchange: &Rc<Exchange>) -> mlua::Result<()> {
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
    api.raw_set("sha1hex", callback::new(lua, |lua, words: MultiValue| sha1hex(lua, &words))?)?;
    api.raw_set("log", callback::new(lua, |lua, words: MultiValue| log(lua, &words))?)?;
    let inside = exchange.clone();
    api.raw_set("setresp", callback::new(lua, move |_, words: MultiValue| setresp(&words, &inside))?)?;
    let inside = exchange.clone();
    api.raw_set("set_repl", callback::new(lua, move |_, words: MultiValue| set_repl(&words, &inside))?)
}

fn sha1hex(lua: &Lua, words: &MultiValue) -> mlua::Result<String> {
    if words.len() != 1 {
        return Err(raise::table("ERR wrong number of arguments"));
    }
    let text = words.front().cloned().and_then(|word| lua.coerce_string(word).transpose()).transpose()?;
    Ok(sha1_smol::Sha1::from(text.map_or_else(Vec::new, |text| text.as_bytes().to_vec())).hexdigest())
}

fn log(lua: &Lua, words: &MultiValue) -> mlua::Result<()> {
    if words.len() < 2 {
        return Err(raise::table("ERR redis.log() requires two arguments or more."));
    }
    let level = match words.front() {
        Some(Value::Integer(level)) => *level,
        Some(Value::Number(level)) => *level as i64,
        _ => return Err(raise::table("ERR First argument must be a number (log level).")),
    };
    let parts = words.iter().skip(1).filter_map(|word| lua.coerce_string(word.clone()).ok().flatten());
    let text = parts.map(|part| part.to_string_lossy()).collect::<Vec<_>>().join(" ");
    match level {
        0 => tracing::trace!("{text}"),
        1 => tracing::debug!("{text}"),
        2 => tracing::info!("{text}"),
        3 => tracing::warn!("{text}"),
        _ => return Err(raise::table("ERR Invalid log level.")),
    }
    Ok(())
}

fn setresp(words: &MultiValue, exchange: &Exchange) -> mlua::Result<()> {
    if words.len() != 1 {
        return Err(raise::table("ERR redis.setresp() requires one argument."));
    }
    let version = match words.front().and_then(real) {
        Some(2.0) => Version::Resp2,
        Some(3.0) => Version::Resp3,
        _ => return Err(raise::table("ERR RESP version must be 2 or 3.")),
    };
    exchange.version.set(version);
    Ok(())
}

fn set_repl(words: &MultiValue, exchange: &Exchange) -> mlua::Result<()> {
    if words.len() != 1 {
        return Err(raise::table("ERR redis.set_repl() requires one argument."));
    }
    let chosen = words.front().and_then(real).unwrap_or(-1.0);
    if !(0.0..=f64::from(REPLICATE_ALL)).contains(&chosen) {
        let text = "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.";
        return Err(raise::table(text));
    }
    exchange.replication.set(chosen as u8);
    Ok(())
}

/// The text of `redis.error_reply`. If it has no error code, `ERR` is put before it.
pub(super) fn error_text(lua: &Lua, text: &LuaString) -> mlua::Result<LuaString> {
    let bytes = text.as_bytes();
    let text = bytes.strip_prefix(b"-").unwrap_or(&bytes);
    let text = text.trim_ascii_end();
    if text.contains(&b' ') {
        return lua.create_string(text);
    }
    lua.create_string([b"ERR ", text].concat())
}

/// The name of a chunk as it appears in Lua's error messages.
pub(super) fn chunk_name(lua: &Lua, name: &LuaString) -> mlua::Result<LuaString> {
    let bytes = name.as_bytes();
    if let Some(plain) = bytes.strip_prefix(b"=").or(bytes.strip_prefix(b"@")) {
        return lua.create_string(plain);
    }
    let line = bytes.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let dots: &[u8] = if line.len() < bytes.len() { b"..." } else { b"" };
    lua.create_string([b"[string \"", line, dots, b"\"]"].concat())
}

/// A number, or a string that contains one.
fn real(value: &Value) -> Option<f64> {
    match value {
        Value::Integer(number) => Some(*number as f64),
        Value::Number(number) => Some(*number),
        Value::String(text) => seawall_base::text::parse_f64(&text.as_bytes()),
        _ => None,
    }
}
