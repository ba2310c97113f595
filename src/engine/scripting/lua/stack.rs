//! Values on Lua's stack: the arguments and results of scripts, and of the commands and libraries that they call.
//!
//! mlua keeps each string and table that it passes in a table of its own and counts references to it, which
//! would cost a short script most of its time. Here values stay on the stack, and closures bound how long.
//!
//! What must hold:
//!
//! - Every function leaves the stack as high as it was, except that a [`Slot`] is filled with one value.
//! - Within a script, making a value or room for one may raise a Lua error. So nothing that needs to be dropped may be
//!   held then.
//! - Outside a script all access is raw, and only a failed allocation raises, which ends the process. So large values
//!   are made in [`Stack::protected`].
#![allow(unsafe_code)]

use std::convert::Infallible;
use std::ffi::{CStr, c_int};
use std::marker::PhantomData;

use mlua::ffi::{self, lua_State};
use mlua::{Lua, RegistryKey};

/// A lifetime that is neither shortened nor lengthened. It ties a [`Filled`] to its [`Slot`].
type Brand<'s> = PhantomData<*mut &'s ()>;

/// The stack of a Lua thread that is running Rust code.
pub(super) struct Stack<'a> {
    state: *mut lua_State,
    lua: PhantomData<&'a Lua>,
}

/// The place above the top of the stack, for which there is room.
pub(super) struct Slot<'s> {
    state: *mut lua_State,
    brand: Brand<'s>,
}

/// Proof that a [`Slot`] has got its value.
pub(super) struct Filled<'s>(Brand<'s>);

/// A table on top of the stack, to be changed.
pub(super) struct TopTable<'a>(Stack<'a>);

/// A value on the stack.
pub(super) enum Seen<'a> {
    Nil,
    Boolean(bool),
    Number(f64),
    Text(&'a [u8]),
    Table(SeenTable<'a>),
    /// `cjson.null`.
    Null,
    /// A function, a coroutine or user data, with Lua's name for its type.
    Other(&'static str),
}

/// Why a value cannot be the key of a table.
#[derive(Clone, Copy)]
pub(super) enum BadKey {
    Nil,
    NotANumber,
}

/// A table on the stack, to be read.
pub(super) struct SeenTable<'a> {
    stack: Stack<'a>,
    /// Its index, counted from the bottom.
    at: c_int,
}

impl Seen<'_> {
    /// Lua's name for its type.
    pub fn type_name(&self) -> &'static str {
        match self {
            Seen::Nil => "nil",
            Seen::Boolean(_) => "boolean",
            Seen::Number(_) => "number",
            Seen::Text(_) => "string",
            Seen::Table(_) => "table",
            Seen::Null => "userdata",
            Seen::Other(name) => name,
        }
    }

    /// The length of a string, and 0 for other values.
    #[inline]
    pub fn text_bytes(&self) -> usize {
        if let Seen::Text(text) = self { text.len() } else { 0 }
    }

    /// The value as the index of an element: a whole number from 1.
    #[inline]
    pub fn index(&self) -> Option<usize> {
        let Seen::Number(number) = *self else { return None };
        let whole = number as i64;
        (whole >= 1 && whole as f64 == number && whole != i64::MAX).then_some(whole as usize)
    }
}

impl<'a> Stack<'a> {
    /// # Safety
    /// The state must be that of a C function which is running during `'a`, or the main thread's.
    #[inline]
    pub unsafe fn of(state: *mut lua_State) -> Stack<'a> {
        Stack { state, lua: PhantomData }
    }

    /// Makes room for this many more values.
    #[inline]
    pub fn reserve(&self, values: c_int) {
        // SAFETY: the state is alive. Lua gives each C function, and the main thread, `LUA_MINSTACK` places.
        let has_room = unsafe {
            ffi::lua_gettop(self.state) + values <= ffi::LUA_MINSTACK
                || ffi::lua_checkstack(self.state, values) != 0
        };
        if !has_room {
            self.fail(c"stack overflow");
        }
    }

    /// Raises a string that begins with the script's name and line.
    #[cold]
    pub fn fail(&self, text: &CStr) -> ! {
        // SAFETY: no value is used any more. Without them there is room for the two parts.
        unsafe {
            ffi::lua_settop(self.state, 0);
            ffi::luaL_where(self.state, 1);
            ffi::lua_pushstring_(self.state, text.as_ptr());
            ffi::lua_concat(self.state, 2);
            ffi::lua_error(self.state)
        }
    }

    /// Runs `work` as a C function, and catches what Lua raises meanwhile.
    #[cold]
    pub fn protected(&mut self, mut work: &mut dyn FnMut()) {
        unsafe extern "C-unwind" fn enter(state: *mut lua_State) -> c_int {
            // SAFETY: the only argument is the address of `work`.
            unsafe { (*ffi::lua_touserdata(state, 1).cast::<&mut dyn FnMut()>())() };
            0
        }
        // SAFETY: `work` outlives the call, which leaves a value only if it has failed.
        unsafe {
            if ffi::lua_cpcall(self.state, enter, (&raw mut work).cast()) != 0 {
                ffi::lua_pop(self.state, 1);
            }
        }
    }

    /// Pushes a value that stays.
    #[inline]
    pub fn push(&self, fill: impl FnOnce(Slot<'_>) -> Filled<'_>) {
        self.reserve(1);
        self.fill(fill);
    }

    /// Pushes one value, for which there must be room.
    #[inline]
    fn fill(&self, fill: impl FnOnce(Slot<'_>) -> Filled<'_>) {
        fill(Slot { state: self.state, brand: PhantomData });
    }

    /// Replaces all values by one, the result of a C function.
    ///
    /// # Safety
    /// No argument may be used afterwards.
    #[inline]
    pub unsafe fn leave(self, fill: impl FnOnce(Slot<'_>) -> Filled<'_>) {
        // SAFETY: no value is borrowed. A C function has room for twenty values.
        unsafe { ffi::lua_settop(self.state, 0) };
        self.fill(fill);
    }

    /// The values from the bottom up: the arguments of a C function.
    #[inline]
    pub fn values(&self) -> impl ExactSizeIterator<Item = Seen<'_>> {
        // SAFETY: the indexes are those of values, which only `leave` removes.
        unsafe { (1..ffi::lua_gettop(self.state) + 1).map(|at| self.seen(at)) }
    }

    /// # Safety
    /// There must be a value at the positive index `at`, which stays while the result is used.
    #[inline]
    pub unsafe fn seen(&self, at: c_int) -> Seen<'a> {
        let state = self.state;
        // SAFETY: the value is read as the type that it has. A string lives as long as it is on the stack.
        unsafe {
            match ffi::lua_type(state, at) {
                ffi::LUA_TSTRING => {
                    let mut length = 0;
                    let text = ffi::lua_tolstring(state, at, &mut length);
                    Seen::Text(std::slice::from_raw_parts(text.cast(), length))
                }
                ffi::LUA_TNUMBER => Seen::Number(ffi::lua_tonumber(state, at)),
                ffi::LUA_TTABLE => Seen::Table(SeenTable { stack: Stack::of(state), at }),
                ffi::LUA_TBOOLEAN => Seen::Boolean(ffi::lua_toboolean(state, at) != 0),
                ffi::LUA_TNIL => Seen::Nil,
                ffi::LUA_TLIGHTUSERDATA if ffi::lua_touserdata(state, at).is_null() => Seen::Null,
                ffi::LUA_TFUNCTION => Seen::Other("function"),
                ffi::LUA_TTHREAD => Seen::Other("thread"),
                _ => Seen::Other("userdata"),
            }
        }
    }

    /// Shows the value on top, and pops it.
    ///
    /// # Safety
    /// The caller must have pushed that value.
    #[inline]
    unsafe fn pop<R>(&self, look: impl FnOnce(Seen<'_>) -> R) -> R {
        // SAFETY: the value cannot outlive `look`, and nothing else has borrowed it.
        unsafe {
            let top = ffi::lua_gettop(self.state);
            let result = look(self.seen(top));
            ffi::lua_settop(self.state, top - 1);
            result
        }
    }

    /// Changes a table of the registry. Does nothing if the key names something else.
    #[inline]
    pub fn change(&mut self, table: &RegistryKey, change: impl FnOnce(&mut TopTable<'_>)) {
        self.reserve(3);
        self.fill(|slot| slot.kept(table));
        // SAFETY: there is room for a key and a value above the table, which is popped afterwards.
        unsafe {
            if ffi::lua_type(self.state, -1) == ffi::LUA_TTABLE {
                change(&mut TopTable(Stack::of(self.state)));
            }
            ffi::lua_settop(self.state, -2);
        }
    }

    /// Calls a function with `count` arguments, and shows its first result. If it fails, what `handler` has made
    /// of the error is shown instead. `begin` runs when the arguments have been made.
    #[inline]
    pub fn call<R>(
        &mut self,
        (function, handler): (&RegistryKey, &RegistryKey),
        count: u8,
        mut argument: impl FnMut(u8, Slot<'_>) -> Filled<'_>,
        begin: impl FnOnce(),
        look: impl FnOnce(Result<Seen<'_>, Seen<'_>>) -> R,
    ) -> R {
        self.reserve(c_int::from(count) + 2);
        self.fill(|slot| slot.kept(handler));
        self.fill(|slot| slot.kept(function));
        (0..count).for_each(|at| self.fill(|slot| argument(at, slot)));
        begin();
        // SAFETY: the call catches all errors, and replaces the function and its arguments by one value. That is
        // popped, and then the handler.
        unsafe {
            let has_failed = ffi::lua_pcall(self.state, count.into(), 1, -2 - c_int::from(count)) != 0;
            let result = self.pop(|value| look(if has_failed { Err(value) } else { Ok(value) }));
            ffi::lua_settop(self.state, -2);
            result
        }
    }
}

impl<'s> Slot<'s> {
    #[inline]
    pub fn nil(self) -> Filled<'s> {
        // SAFETY: a slot has room.
        unsafe { ffi::lua_pushnil(self.state) };
        Filled(self.brand)
    }

    /// `cjson.null`.
    #[inline]
    pub fn null(self) -> Filled<'s> {
        // SAFETY: a slot has room.
        unsafe { ffi::lua_pushlightuserdata(self.state, std::ptr::null_mut()) };
        Filled(self.brand)
    }

    #[inline]
    pub fn boolean(self, truth: bool) -> Filled<'s> {
        // SAFETY: a slot has room.
        unsafe { ffi::lua_pushboolean(self.state, truth.into()) };
        Filled(self.brand)
    }

    #[inline]
    pub fn number(self, number: f64) -> Filled<'s> {
        // SAFETY: a slot has room.
        unsafe { ffi::lua_pushnumber(self.state, number) };
        Filled(self.brand)
    }

    #[inline]
    pub fn text(self, text: &[u8]) -> Filled<'s> {
        // SAFETY: a slot has room, and Lua copies the bytes.
        unsafe { ffi::lua_pushlstring_(self.state, text.as_ptr().cast(), text.len()) };
        Filled(self.brand)
    }

    /// A value of the registry.
    #[inline]
    pub fn kept(self, key: &RegistryKey) -> Filled<'s> {
        // SAFETY: a slot has room, and any number may be looked up in the registry.
        unsafe { ffi::lua_rawgeti_(self.state, ffi::LUA_REGISTRYINDEX, key.id()) };
        Filled(self.brand)
    }

    /// A new table, with memory for this many elements and other fields.
    #[inline]
    pub fn table(self, (elements, fields): (usize, u8), fill: impl FnOnce(&mut TopTable<'_>)) -> Filled<'s> {
        // SAFETY: a slot has room, and its state is that of a stack.
        let stack = unsafe {
            ffi::lua_createtable(self.state, c_int::try_from(elements).unwrap_or(0), fields.into());
            Stack::of(self.state)
        };
        stack.reserve(2);
        fill(&mut TopTable(stack));
        Filled(self.brand)
    }

    /// Makes a value and drops it again.
    pub fn discard(&mut self, fill: impl FnOnce(Slot<'_>) -> Filled<'_>) {
        // SAFETY: a slot has room, and the value that is popped is the one just pushed.
        unsafe {
            Stack::of(self.state).fill(fill);
            ffi::lua_settop(self.state, -2);
        }
    }
}

impl TopTable<'_> {
    /// Sets the element with this index. The first one is 1.
    #[inline]
    pub fn element(&mut self, at: usize, value: impl FnOnce(Slot<'_>) -> Filled<'_>) {
        self.0.fill(value);
        // SAFETY: the table is below the value, which is popped.
        unsafe { ffi::lua_rawseti_(self.0.state, -2, c_int::try_from(at).unwrap_or(c_int::MAX)) };
    }

    /// Sets a field.
    #[inline]
    pub fn field(&mut self, name: &str, value: impl FnOnce(Slot<'_>) -> Filled<'_>) {
        self.0.fill(|slot| slot.text(name.as_bytes()));
        self.0.fill(value);
        // SAFETY: the table is below the key and the value, which are popped. A string is a valid key.
        unsafe { ffi::lua_rawset(self.0.state, -3) };
    }

    /// Sets a field to an array, in which `fill` must set the elements from 1 to `count`. If the field holds
    /// such an array already, that is used again, which spares Lua's collector.
    #[inline]
    pub fn array_field(&mut self, name: &str, count: usize, fill: impl FnOnce(&mut TopTable<'_>)) {
        let (stack, state) = (&self.0, self.0.state);
        stack.reserve(4);
        stack.fill(|slot| slot.text(name.as_bytes()));
        // SAFETY: above this table are the name and the field's value, with room for two more. Both are popped.
        unsafe {
            ffi::lua_pushvalue(state, -1);
            ffi::lua_rawget_(state, -3);
            if is_array_of(state, count) {
                fill(&mut TopTable(Stack::of(state)));
                ffi::lua_settop(state, -3);
            } else {
                ffi::lua_settop(state, -2);
                stack.fill(|slot| slot.table((count, 0), fill));
                ffi::lua_rawset(state, -3);
            }
        }
    }

    /// Sets the value of any key. Does nothing for nil and NaN, which cannot be keys.
    pub fn pair(
        &mut self,
        key: impl FnOnce(Slot<'_>) -> Filled<'_>,
        value: impl FnOnce(Slot<'_>) -> Filled<'_>,
    ) {
        _ = self.pair_from(&mut (), |(), slot| key(slot), |(), slot| value(slot));
    }

    /// [`TopTable::pair`] for a key and a value that are read from one source.
    #[inline]
    pub fn pair_from<S>(
        &mut self,
        source: &mut S,
        key: impl for<'s> FnOnce(&mut S, Slot<'s>) -> Filled<'s>,
        value: impl for<'s> FnOnce(&mut S, Slot<'s>) -> Filled<'s>,
    ) -> Result<(), BadKey> {
        let state = self.0.state;
        self.0.fill(|slot| key(source, slot));
        self.0.fill(|slot| value(source, slot));
        // SAFETY: the table is below the key and the value, which are popped.
        unsafe {
            let checked = match ffi::lua_type(state, -2) {
                ffi::LUA_TNIL => Err(BadKey::Nil),
                ffi::LUA_TNUMBER if ffi::lua_tonumber(state, -2).is_nan() => Err(BadKey::NotANumber),
                _ => Ok(()),
            };
            if checked.is_ok() {
                ffi::lua_rawset(state, -3)
            } else {
                ffi::lua_settop(state, -3)
            }
            checked
        }
    }
}

/// Whether the value on top is a table without a metatable, whose keys are the numbers from 1 to `count` in this order.
///
/// # Safety
/// There must be a value on top, and room for two more.
#[inline]
unsafe fn is_array_of(state: *mut lua_State, count: usize) -> bool {
    // SAFETY: the metatable is popped if there is one, and so is each value. The last step pops the key.
    unsafe {
        if ffi::lua_type(state, -1) != ffi::LUA_TTABLE {
            return false;
        }
        if ffi::lua_getmetatable(state, -1) != 0 {
            ffi::lua_pop(state, 1);
            return false;
        }
        let (mut keys, mut are_in_order) = (0, true);
        ffi::lua_pushnil(state);
        while ffi::lua_next(state, -2) != 0 {
            ffi::lua_pop(state, 1);
            keys += 1;
            are_in_order &=
                ffi::lua_type(state, -1) == ffi::LUA_TNUMBER && ffi::lua_tonumber(state, -1) == keys as f64;
        }
        are_in_order && keys == count
    }
}

impl SeenTable<'_> {
    /// What `#` gives for the table.
    pub fn border(&self) -> usize {
        // SAFETY: the table is at this index.
        unsafe { ffi::lua_objlen(self.stack.state, self.at) }
    }

    /// The number of keys and the largest one, if all are [indexes](Seen::index).
    pub fn indexes(&self) -> Option<(usize, usize)> {
        let (mut count, mut max) = (0, 0);
        let mut add = |at: usize| (count, max) = (count + 1, max.max(at));
        self.try_each_pair(|key, _| key.index().map(&mut add).ok_or(())).ok()?;
        Some((count, max))
    }

    /// Shows the element with this index. The first one is 1.
    #[inline]
    pub fn element<R>(&self, at: usize, look: impl FnOnce(Seen<'_>) -> R) -> R {
        self.stack.reserve(1);
        // SAFETY: the table is at this index, and there is room for the element.
        unsafe {
            ffi::lua_rawgeti_(self.stack.state, self.at, c_int::try_from(at).unwrap_or(c_int::MAX));
            self.stack.pop(look)
        }
    }

    /// Shows the value of a field.
    #[inline]
    pub fn field<R>(&self, name: &str, look: impl FnOnce(Seen<'_>) -> R) -> R {
        self.stack.reserve(1);
        self.stack.fill(|slot| slot.text(name.as_bytes()));
        // SAFETY: the table is at this index, and the value replaces the name.
        unsafe {
            ffi::lua_rawget_(self.stack.state, self.at);
            self.stack.pop(look)
        }
    }

    /// Shows all keys with their values.
    #[inline]
    pub fn each_pair(&self, mut look: impl FnMut(Seen<'_>, Seen<'_>)) {
        let Ok(()) = self.try_each_pair::<Infallible>(|key, value| {
            look(key, value);
            Ok(())
        });
    }

    /// Shows the keys with their values, until `look` fails.
    #[inline]
    pub fn try_each_pair<E>(
        &self,
        mut look: impl FnMut(Seen<'_>, Seen<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let stack = &self.stack;
        stack.reserve(2);
        stack.fill(|slot| slot.nil());
        // SAFETY: the table is at this index, and nothing changes it meanwhile. Each step replaces the key on
        // top by the next key and its value. The last one only pops the key, and so does a failure.
        unsafe {
            let key = ffi::lua_gettop(stack.state);
            while ffi::lua_next(stack.state, self.at) != 0 {
                if let Err(failure) = stack.pop(|value| look(stack.seen(key), value)) {
                    return stack.pop(|_| Err(failure));
                }
            }
        }
        Ok(())
    }
}
