//! Arguments and results of `redis.call`. The switch to the driver is in [`bridge`](super::bridge).

use mlua::{Lua, MultiValue, Value};
use seawall_base::protocol::request::OwnedRequest;
use seawall_base::text::DoubleText;

use super::exchange::{Exchange, Pause};
use super::raise;
use super::vm::Way;

/// Raises the driver's reply, which is an error. `protected` means `redis.pcall`, which returns it instead.
pub(super) fn end(lua: &Lua, exchange: &Exchange, protected: bool) -> mlua::Result<Value> {
    // Lua may raise while it makes a table, and a guard would then stay borrowed for good.
    let (reply, is_counted) = (exchange.reply.borrow().clone(), !exchange.is_refused.take());
    let line = reply.strip_prefix(b"-").unwrap_or(&reply);
    let text = line.strip_suffix(b"\r\n").unwrap_or(line);
    match (protected, is_counted) {
        (true, _) => Ok(Value::Table(raise::error_table(lua, text, is_counted)?)),
        (false, true) => Err(raise::counted(text)),
        (false, false) => Err(raise::table(text)),
    }
}

/// `redis.acl_check_cmd`.
pub(super) fn may_call(words: &MultiValue, (way, exchange): (&Way, &Exchange)) -> mlua::Result<Option<bool>> {
    fill(&mut exchange.request.borrow_mut(), words).map_err(raise::table)?;
    way.suspend(Pause::Ask);
    match exchange.answer.get() {
        Some(allowed) => Ok(Some(allowed)),
        None => Err(raise::table("ERR Invalid command passed to redis.acl_check_cmd()")),
    }
}

/// The error for a call without arguments.
pub(super) const NO_WORDS: &str = "ERR Please specify at least one argument for this redis lib call";
/// The error for an argument that is neither a string nor a number.
pub(super) const NO_WORD: &str = "ERR Lua redis lib command arguments must be strings or integers";
/// The smallest integer. Redis writes it as a double.
const LEAST_INTEGER_TEXT: &[u8] = b"-9223372036854776000";

/// Writes the arguments of a call as a request.
fn fill(request: &mut OwnedRequest, words: &MultiValue) -> Result<(), &'static str> {
    request.clear();
    if words.is_empty() {
        return Err(NO_WORDS);
    }
    for word in words.iter() {
        match word {
            Value::String(text) => request.push(&text.as_bytes()),
            Value::Integer(number) => push_number(request, *number as f64),
            Value::Number(number) => push_number(request, *number),
            _ => return Err(NO_WORD),
        }
    }
    Ok(())
}

/// Adds a number as an argument of a command, in Redis's format. It is that of other doubles, but zero has no
/// sign.
pub(super) fn push_number(request: &mut OwnedRequest, number: f64) {
    let integer = number as i64;
    if number == i64::MIN as f64 {
        request.push(LEAST_INTEGER_TEXT);
    } else if integer as f64 == number && integer != i64::MAX {
        request.push(itoa::Buffer::new().format(integer).as_bytes());
    } else {
        request.push(&DoubleText::of(number));
    }
}
