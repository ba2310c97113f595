//! Errors that Rust functions raise in Lua.
//!
//! Lua gets an error from a Rust function as an opaque value. Before a script can see it (in pcall, xpcall or
//! coroutine.resume, or when the script ends), it is replaced with what Redis would have raised: a string, or
//! a table with the field `err`.

use mlua::{Error, Lua, Value};

/// The field that marks an error table whose failure has been counted. Scripts can see it, so it has Redis's
/// name.
pub(super) const COUNTED: &str = "ignore_error_stats_update";

/// An error that a script has not seen yet.
#[derive(Debug)]
pub(super) enum Raised {
    /// Becomes a string.
    Text(Vec<u8>),
    /// Becomes a table with the field `err`.
    Table(Vec<u8>),
    /// Becomes a table with the field `err`. A command has failed, and INFO's errorstats has counted it
    /// already.
    Counted(Vec<u8>),
}

impl std::fmt::Display for Raised {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (Raised::Text(text) | Raised::Table(text) | Raised::Counted(text)) = self;
        f.write_str(&String::from_utf8_lossy(text))
    }
}

impl std::error::Error for Raised {}

/// An error that scripts see as a table.
pub(super) fn table(text: impl Into<Vec<u8>>) -> Error {
    Error::external(Raised::Table(text.into()))
}

/// The error of a failed command, as `redis.call` raises it.
pub(super) fn counted(text: impl Into<Vec<u8>>) -> Error {
    Error::external(Raised::Counted(text.into()))
}

/// An error string as it is.
pub(super) fn text(text: impl Into<Vec<u8>>) -> Error {
    Error::external(Raised::Text(text.into()))
}

/// An error of Lua that mlua has caught, as Lua had raised it.
pub(super) fn without_traceback(error: Error) -> Error {
    match error {
        Error::RuntimeError(whole) => text(whole.lines().next().unwrap_or_default()),
        other => other,
    }
}

/// An error string that begins with the script's name and the line that called the Rust function.
pub(super) fn here(lua: &Lua, text: impl AsRef<[u8]>) -> Error {
    let place = lua.inspect_stack(1, |frame| {
        let line = frame.current_line()?;
        Some(format!("{}:{line}: ", frame.source().short_src?))
    });
    let mut whole = place.flatten().unwrap_or_default().into_bytes();
    whole.extend_from_slice(text.as_ref());
    Error::external(Raised::Text(whole))
}

/// Lua's standard error for a bad argument.
pub(super) fn argument(lua: &Lua, at: usize, function: &str, what: &str) -> Error {
    here(lua, format!("bad argument #{at} to '{function}' ({what})"))
}

/// Converts an error value to what Redis would have raised. Other values stay as they are.
pub(super) fn shown(lua: &Lua, value: Value) -> mlua::Result<Value> {
    let Value::Error(error) = value else { return Ok(value) };
    match error.downcast_ref::<Raised>() {
        Some(Raised::Text(text)) => Ok(Value::String(lua.create_string(text)?)),
        Some(Raised::Table(text)) => Ok(Value::Table(error_table(lua, text, false)?)),
        Some(Raised::Counted(text)) => Ok(Value::Table(error_table(lua, text, true)?)),
        None => Ok(Value::String(lua.create_string(error.to_string())?)),
    }
}

/// Makes `{err = text}`, with a mark if the failure has been counted already.
pub(super) fn error_table(lua: &Lua, text: &[u8], is_counted: bool) -> mlua::Result<mlua::Table> {
    let table = lua.create_table_with_capacity(0, 2)?;
    table.raw_set("err", lua.create_string(text)?)?;
    if is_counted {
        table.raw_set(COUNTED, true)?;
    }
    Ok(table)
}
