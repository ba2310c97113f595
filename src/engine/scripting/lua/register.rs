//! The registry of compiled scripts and functions, and `redis.register_function`.

use std::ffi::c_int;

use mlua::{Function, Lua, RegistryKey};

use super::CodeId;
use super::exchange::{LibraryFunction, Task};
use super::frame::Frame;
use super::stack::{Seen, SeenTable};

/// Compiled scripts and functions, by their [`CodeId`].
#[derive(Default)]
pub(super) struct Registry {
    codes: Vec<Option<RegistryKey>>,
    free: Vec<CodeId>,
}

/// The arguments of `redis.register_function`.
#[derive(Default)]
struct Description {
    name: Option<Vec<u8>>,
    description: Option<Vec<u8>>,
    flags: Vec<Vec<u8>>,
    has_callback: bool,
}

impl Registry {
    /// Stores a function and returns its number.
    pub fn keep(&mut self, lua: &Lua, function: Function) -> mlua::Result<CodeId> {
        let function = lua.create_registry_value(function)?;
        let code = self.free.pop().unwrap_or_else(|| {
            self.codes.push(None);
            self.codes.len() - 1
        });
        self.codes[code] = Some(function);
        Ok(code)
    }

    /// Releases a function. Its number may be used again.
    pub fn forget(&mut self, lua: &Lua, code: CodeId) -> mlua::Result<()> {
        let Some(function) = self.codes.get_mut(code).and_then(Option::take) else { return Ok(()) };
        self.free.push(code);
        lua.remove_registry_value(function)
    }

    #[inline]
    pub fn get(&self, code: CodeId) -> Option<&RegistryKey> {
        self.codes.get(code)?.as_ref()
    }
}

/// `redis.register_function`, except that `prelude.lua` keeps the callback.
pub(super) fn register(frame: Frame<'_>) -> c_int {
    if frame.exchange.task.get() != Task::Load {
        frame.refuse("ERR redis.register_function can only be called on FUNCTION LOAD command");
    }
    let bytes = add(frame).unwrap_or_else(|text| frame.refuse(format_args!("ERR {text}")));
    if frame.try_hold(bytes) { 0 } else { frame.stop() }
}

/// Returns the memory that the function takes outside Lua. It makes no Lua value, so nothing is raised.
fn add(frame: Frame<'_>) -> Result<usize, &'static str> {
    let function = describe(frame)?.checked()?;
    let mut registered = frame.exchange.registered.borrow_mut();
    if registered.iter().any(|known| known.name == function.name) {
        return Err("Function already exists in the library");
    }
    let bytes =
        size_of_val(&function) + function.name.len() + function.description.as_ref().map_or(0, Vec::len);
    registered.push(function);
    Ok(bytes)
}

/// Whether this is a valid name for a library or function: letters, digits and underscores.
pub(super) fn is_name(name: &[u8]) -> bool {
    !name.is_empty() && name.iter().all(|byte| byte.is_ascii_alphanumeric() || *byte == b'_')
}

fn describe(frame: Frame<'_>) -> Result<Description, &'static str> {
    let mut described = Description::default();
    match (frame.count(), frame.argument(1)) {
        (1, Seen::Table(named)) => {
            named.try_each_pair(|field, value| described.set(&field, &value)).map(|()| described)
        }
        (1, _) => {
            Err("calling redis.register_function with a single argument is only applicable to Lua table \
                       (representing named arguments).")
        }
        (2, name) => describe_two(&name, &frame.argument(2)),
        _ => Err("wrong number of arguments to redis.register_function"),
    }
}

fn describe_two(name: &Seen<'_>, callback: &Seen<'_>) -> Result<Description, &'static str> {
    let name = text(name).ok_or("first argument to redis.register_function must be a string")?;
    let Seen::Other("function") = callback else {
        return Err("second argument to redis.register_function must be a function");
    };
    Ok(Description { name: Some(name), has_callback: true, ..Description::default() })
}

impl Description {
    fn set(&mut self, field: &Seen<'_>, value: &Seen<'_>) -> Result<(), &'static str> {
        let Seen::Text(field) = *field else {
            return Err("named argument key given to redis.register_function is not a string");
        };
        match (field, value) {
            (b"function_name", Seen::Text(_) | Seen::Number(_)) => self.name = text(value),
            (b"description", Seen::Text(_) | Seen::Number(_)) => self.description = text(value),
            (b"callback", Seen::Other("function")) => self.has_callback = true,
            (b"flags", Seen::Table(flags)) => self.flags = flag_names(flags, FLAGS)?,
            _ => return Err(wrong_field(field)),
        }
        Ok(())
    }

    fn checked(self) -> Result<LibraryFunction, &'static str> {
        let name = self.name.ok_or("redis.register_function must get a function name argument")?;
        if !self.has_callback {
            return Err("redis.register_function must get a callback argument");
        }
        if !is_name(&name) {
            return Err(
                "Library names can only contain letters, numbers, or underscores(_) and must be at least \
                        one character long",
            );
        }
        Ok(LibraryFunction { name, description: self.description, flags: self.flags, code: 0 })
    }
}

fn wrong_field(field: &[u8]) -> &'static str {
    match field {
        b"function_name" => "function_name argument given to redis.register_function must be a string",
        b"description" => "description argument given to redis.register_function must be a string",
        b"callback" => "callback argument given to redis.register_function must be a function",
        b"flags" => "flags argument to redis.register_function must be a table representing function flags",
        _ => "unknown argument given to redis.register_function",
    }
}

/// The flags that functions and scripts may have, in the order in which FUNCTION LIST shows them.
const FLAGS: &[&str] = &["no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"];

pub(super) fn flag_names(flags: &SeenTable<'_>, known: &[&str]) -> Result<Vec<Vec<u8>>, &'static str> {
    let mut names = Vec::new();
    let given = |flag: Seen<'_>| (!matches!(flag, Seen::Nil)).then(|| text(&flag));
    for name in (1..).map_while(|at| flags.element(at, given)) {
        let name = name
            .filter(|name| known.iter().any(|flag| flag.as_bytes() == name))
            .ok_or("unknown flag given")?;
        if !names.contains(&name) {
            names.push(name);
        }
    }
    Ok(names)
}

fn text(value: &Seen<'_>) -> Option<Vec<u8>> {
    match value {
        Seen::Text(text) => Some(text.to_vec()),
        Seen::Number(number) => Some(number.to_string().into_bytes()),
        _ => None,
    }
}
