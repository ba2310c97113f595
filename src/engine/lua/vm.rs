//! The Lua side of the machine: the Lua state, and the loop that executes orders.

use std::rc::Rc;

use corosensei::Yielder;
use mlua::{
    Either, Function, HookTriggers, Lua, LuaOptions, LuaString, MultiValue, StdLib, Table, Value, Variadic,
    VmState,
};

use mlua::state::{GcIncParams, GcMode};
use seawall_base::protocol::reply::Version;

use super::bridge::{self, Bridge};
use super::exchange::{Exchange, Order, Outcome, Pause, REPLICATE_ALL, Thrown};
use super::random::Random;
use super::register::Registry;
use super::{bit, call, cjson, cmsgpack, convert, globals, raise, redis, structs};

/// Above this number, keys and arguments are passed in tables, because Lua's stack is limited.
const WORDS_ON_STACK_MAX: usize = 64;
/// A garbage collection starts when memory use has reached this percentage of the use after the last one. It
/// is twice Lua's default, since scripts leave little garbage, and most of the memory to scan belongs to the
/// machine.
const GC_PAUSE_PERCENT: i32 = 400;
/// The name in Lua's registry of the function that stops a script after a slice.
const SLICE: &str = "slice";
/// The name of the chunk `prelude.lua`.
const PRELUDE: &str = "=seawall";

/// Scripts with one key and at most this many arguments reuse the tables KEYS and ARGV.
const FEW_ARGUMENTS: usize = 4;

/// How a run ended, as a number and four values:
///
/// - -1: it failed. The values are the error, the chunk's name, the line, and whether the error was counted.
/// - 0: the first value is the result.
/// - More: the result is a short plain array with this number of elements, which are the values.
type Ended = (i32, [Value; 4]);
/// An [`Ended`] as Lua returns it.
type EndedValues = (i32, Value, Value, Value, Value);

/// The means to switch from the Lua side to the driver.
pub(super) type Way = Yielder<Order, Pause>;

/// The functions of `prelude.lua` that run scripts.
struct Doors {
    /// Runs a script with one key. Takes the script, the key, the number of arguments, and up to four
    /// arguments.
    enter_few: Function,
    /// Runs a script. Takes the script, the number of keys, and all keys and arguments.
    enter: Function,
    /// Runs a script. Takes the script, a table of keys and a table of arguments.
    enter_with: Function,
    enter_function: Function,
    into_scripts: Function,
    load_library: Function,
}

struct Vm<'a> {
    lua: &'a Lua,
    exchange: &'a Exchange,
    registry: Rc<Registry>,
    doors: Doors,
}

/// Runs the Lua side from the first order to the last.
pub(super) fn live(way: &Way, exchange: &Rc<Exchange>) {
    let libraries = StdLib::STRING | StdLib::TABLE | StdLib::MATH;
    let lived = Lua::new_with(libraries, LuaOptions::default()).and_then(|lua| serve(&lua, way, exchange));
    // Only a lack of memory ends here. All other errors are handled as errors of a script.
    lived.expect("there is memory for Lua");
}

fn serve(lua: &Lua, way: &Way, exchange: &Rc<Exchange>) -> mlua::Result<()> {
    lua.set_app_data(exchange.clone());
    let (registry, random) = (Rc::new(Registry::default()), Rc::new(Random::default()));
    let bridge = Bridge { way, exchange };
    lua.scope(|scope| {
        let raw = lua.create_table()?;
        let api = lua.create_table()?;
        for (name, protected) in [("call", false), ("pcall", true)] {
            let end = scope.create_function(move |lua: &Lua, ()| call::end(lua, exchange, protected))?;
            // SAFETY: no script runs after `serve` has ended, and the bridge lives until then.
            #[allow(unsafe_code, reason = "for the same reason as in `bridge`")]
            let function = unsafe { bridge::function(lua, &bridge, end)? };
            api.raw_set(name, function)?;
        }
        let asks = |_: &Lua, words: MultiValue| call::may_call(&words, (way, exchange));
        api.raw_set("acl_check_cmd", scope.create_function(asks)?)?;
        let stop = |_: &Lua, ()| Ok(way.suspend(Pause::Slice) == Order::Kill);
        lua.set_named_registry_value(SLICE, scope.create_function(stop)?)?;
        redis::fill(lua, &api, exchange)?;
        raw.raw_set("redis", api)?;
        fill(lua, &raw, (exchange, &registry, &random))?;
        let doors = lua.load(include_str!("prelude.lua")).set_name(PRELUDE).call(raw)?;
        let (enter_few, enter, enter_with, enter_function, into_scripts, load_library) = doors;
        let doors = Doors { enter_few, enter, enter_with, enter_function, into_scripts, load_library };
        let vm = Vm { lua, exchange, registry, doors };
        lua.gc_set_mode(GcMode::Incremental(GcIncParams::default().pause(GC_PAUSE_PERCENT)));
        vm.watch(false)?;
        vm.serve(way)
    })
}

/// Passes the Rust functions that `prelude.lua` uses.
fn fill(
    lua: &Lua,
    raw: &Table,
    (exchange, registry, random): (&Rc<Exchange>, &Rc<Registry>, &Rc<Random>),
) -> mlua::Result<()> {
    raw.raw_set("take", lua.create_function(|lua, value: Value| raise::shown(lua, value))?)?;
    raw.raw_set("where", lua.create_function(|lua, ()| Ok(place(lua)))?)?;
    let generator = random.clone();
    raw.raw_set("random", lua.create_function(move |lua, a: MultiValue| generator.random(lua, &a))?)?;
    let generator = random.clone();
    raw.raw_set("randomseed", lua.create_function(move |lua, a: MultiValue| generator.randomseed(lua, &a))?)?;
    let inside = exchange.clone();
    raw.raw_set("clock", lua.create_function(move |_, ()| Ok(inside.time_us.get() as f64 / 1e6))?)?;
    let (inside, known) = (exchange.clone(), registry.clone());
    let register = move |_: &Lua, words: MultiValue| known.register(&words, &inside);
    raw.raw_set("register_function", lua.create_function(register)?)?;
    raw.raw_set("error_text", lua.create_function(|lua, text: LuaString| redis::error_text(lua, &text))?)?;
    raw.raw_set("chunk_name", lua.create_function(|lua, name: LuaString| redis::chunk_name(lua, &name))?)?;
    raw.raw_set(
        "assigns",
        lua.create_function(|_, dumped: LuaString| Ok(globals::assigns(&dumped.as_bytes())))?,
    )?;
    let concat = lua.globals().get::<Table>("table")?.get::<Function>("concat")?;
    raw.raw_set("concat", concat)?;
    raw.raw_set("bit", bit::library(lua)?)?;
    raw.raw_set("struct", structs::library(lua)?)?;
    raw.raw_set("cmsgpack", cmsgpack::library(lua)?)?;
    raw.raw_set("cjson", cjson::library(lua)?)
}

/// Finds the innermost stack frame that is neither C nor `prelude.lua`. Returns the chunk's name and the
/// line.
fn place(lua: &Lua) -> (Option<String>, Option<usize>) {
    for level in 1.. {
        let frame = lua.inspect_stack(level, |frame| {
            let source = frame.source();
            let foreign = |name: &str| source.what != "C" && name != PRELUDE && name != "=(tail call)";
            let name = source.source.as_deref().filter(|name| foreign(name))?;
            Some((name.to_owned(), frame.current_line()))
        });
        match frame {
            None => break,
            Some(Some((name, line))) => return (Some(name), line),
            Some(None) => {}
        }
    }
    (None, None)
}

impl Vm<'_> {
    fn serve(&self, way: &Way) -> mlua::Result<()> {
        let mut order = way.suspend(Pause::Idle);
        loop {
            self.exchange.slices.set(0);
            let outcome = match order {
                Order::End => return Ok(()),
                Order::Compile => Some(self.compile()?),
                Order::Run => Some(self.run()?),
                Order::Load => Some(self.load()?),
                Order::Forget(code) => {
                    self.registry.forget(code);
                    None
                }
                Order::Collect => {
                    // Twice, because the first round only finalises some objects, and the second frees them.
                    self.lua.gc_collect()?;
                    self.lua.gc_collect()?;
                    None
                }
                Order::Go | Order::Kill => None,
            };
            if self.exchange.killed.take() {
                self.watch(false)?;
            }
            *self.exchange.outcome.borrow_mut() = outcome;
            self.exchange.memory_bytes.set(self.lua.used_memory());
            order = way.suspend(Pause::Idle);
        }
    }

    /// Sets how often Lua calls the hook that can stop a script. `closely` means after each instruction, so
    /// that a script that is being killed cannot continue by catching the error.
    fn watch(&self, closely: bool) -> mlua::Result<()> {
        let every = if closely { 1 } else { self.exchange.limits.slice_instructions };
        watch(self.lua, every)
    }

    fn compile(&self) -> mlua::Result<Outcome> {
        let source = self.exchange.source.borrow();
        Ok(match self.function(&source, "@user_script")? {
            Ok(function) => {
                self.doors.into_scripts.call::<()>(&function)?;
                Outcome::Compiled(self.registry.keep(function))
            }
            Err(text) => Outcome::NotCompiled(text),
        })
    }

    /// Compiles a chunk. The inner error is Lua's message.
    fn function(&self, source: &[u8], name: &str) -> mlua::Result<Result<Function, Vec<u8>>> {
        // Skips a first line with `#!`, but keeps its newline, so that line numbers stay right.
        let body = if source.starts_with(b"#!") {
            &source[memchr::memchr(b'\n', source).unwrap_or(source.len())..]
        } else {
            source
        };
        match self.lua.load(body).set_name(name).set_mode(mlua::chunk::ChunkMode::Text).into_function() {
            Ok(function) => Ok(Ok(function)),
            Err(mlua::Error::SyntaxError { message, .. }) => Ok(Err(message.into_bytes())),
            Err(error) => Err(error),
        }
    }

    fn run(&self) -> mlua::Result<Outcome> {
        let exchange = self.exchange;
        exchange.version.set(Version::Resp2);
        exchange.replication.set(REPLICATE_ALL);
        let run = exchange.run.borrow();
        exchange.time_us.set(run.time_us);
        let Some(function) = self.registry.get(run.code) else {
            return Ok(Outcome::NotCompiled(b"no such script".to_vec()));
        };
        let version = run.version;
        // The words stay borrowed while the script runs. The next run is prepared only after this one has
        // ended.
        let ended: mlua::Result<Ended> = if run.is_function || run.words.len() > WORDS_ON_STACK_MAX {
            let door = if run.is_function { &self.doors.enter_function } else { &self.doors.enter_with };
            door.call::<EndedValues>((&*function, self.tables(&run)?)).map(gathered)
        } else {
            self.enter(&function, &run)
        };
        drop(run);
        match ended {
            Ok(ended) => self.ended(ended, version),
            Err(error) => Ok(Outcome::Thrown(escaped(&error))),
        }
    }

    fn enter(&self, function: &Function, run: &super::Run) -> mlua::Result<Ended> {
        let mut words = run.words.words().map(|word| self.word(word));
        let arguments = run.words.len() - run.keys;
        let ended: EndedValues = if run.keys == 1 && arguments <= FEW_ARGUMENTS {
            let mut next = || words.next().transpose();
            let (key, a, b, c, d) = (next()?, next()?, next()?, next()?, next()?);
            self.doors.enter_few.call((function, key, arguments, a, b, c, d))?
        } else {
            let words = words.collect::<mlua::Result<Variadic<_>>>()?;
            self.doors.enter.call((function, run.keys, words))?
        };
        Ok(gathered(ended))
    }

    /// Passes a word as `&str` if it is UTF-8, because that is the fastest way.
    fn word<'w>(&self, word: &'w [u8]) -> mlua::Result<Either<&'w str, LuaString>> {
        Ok(match std::str::from_utf8(word) {
            Ok(text) => Either::Left(text),
            Err(_) => Either::Right(self.lua.create_string(word)?),
        })
    }

    fn tables(&self, run: &super::Run) -> mlua::Result<Variadic<Table>> {
        let count = run.words.len();
        let keys = self.lua.create_table_with_capacity(run.keys, 0)?;
        let arguments = self.lua.create_table_with_capacity(count - run.keys, 0)?;
        for (i, word) in run.words.words().enumerate() {
            let table = if i < run.keys { &keys } else { &arguments };
            table.raw_push(self.lua.create_string(word)?)?;
        }
        Ok(Variadic::from(vec![keys, arguments]))
    }

    /// Writes the result as a reply, or returns the error.
    fn ended(&self, (elements, values): Ended, version: Version) -> mlua::Result<Outcome> {
        let Ok(elements) = usize::try_from(elements) else {
            return Ok(Outcome::Thrown(thrown(&values)));
        };
        let mut result = self.exchange.result.borrow_mut();
        result.clear();
        let versions = (version, self.exchange.version.get());
        let errors = match values.get(..elements) {
            Some(row) if elements > 0 => convert::write_row(&mut result, row, versions)?,
            _ => convert::write_result(&mut result, &values[0], versions)?,
        };
        Ok(Outcome::Returned(errors))
    }

    fn load(&self) -> mlua::Result<Outcome> {
        let function = match self.function(&self.exchange.source.borrow(), "@user_function")? {
            Ok(function) => function,
            Err(text) => return Ok(Outcome::NotCompiled(text)),
        };
        self.exchange.loading.set(true);
        let ended: mlua::Result<EndedValues> = self.doors.load_library.call(function);
        self.exchange.loading.set(false);
        let registered = self.registry.take_registered();
        let (elements, values) = match ended {
            Ok(ended) => gathered(ended),
            Err(error) => {
                registered.iter().for_each(|function| self.registry.forget(function.code));
                return Ok(Outcome::Thrown(escaped(&error)));
            }
        };
        if elements < 0 {
            registered.iter().for_each(|function| self.registry.forget(function.code));
            return Ok(Outcome::Thrown(thrown(&values)));
        }
        Ok(Outcome::Loaded(registered))
    }
}

/// An error that `prelude.lua` could not catch, such as one in its own error handler.
fn escaped(error: &mlua::Error) -> Thrown {
    let text = match error.downcast_ref::<raise::Raised>() {
        Some(raised) => raised.to_string(),
        None => format!("ERR {error}"),
    };
    Thrown { text: text.into_bytes(), place: None, counted: false }
}

fn gathered((elements, a, b, c, d): EndedValues) -> Ended {
    (elements, [a, b, c, d])
}

/// Makes a [`Thrown`] from the four values of a failure, see [`Ended`].
fn thrown([text, source, line, counted]: &[Value; 4]) -> Thrown {
    let bytes = |value: &Value| match value {
        Value::String(text) => text.as_bytes().to_vec(),
        _ => Vec::new(),
    };
    let source = bytes(source);
    Thrown {
        text: bytes(text),
        place: (!source.is_empty()).then(|| (source, line.as_i64().unwrap_or_default())),
        counted: matches!(counted, Value::Boolean(true)),
    }
}

fn watch(lua: &Lua, every: u32) -> mlua::Result<()> {
    let exchange = lua.app_data_ref::<Rc<Exchange>>().map(|exchange| exchange.clone());
    let hook = move |lua: &Lua, frame: &mlua::debug::Debug<'_>| match &exchange {
        // The prelude catches errors for scripts and must not be interrupted.
        Some(exchange) if frame.source().source.as_deref() != Some(PRELUDE) => look_up(lua, exchange),
        _ => Ok(VmState::Continue),
    };
    lua.set_global_hook(HookTriggers::new().every_nth_instruction(every), hook)
}

/// Called by the hook after a number of instructions. The count continues from script to script, so the first
/// call in a script does not mean that it has run for a whole slice.
fn look_up(lua: &Lua, exchange: &Exchange) -> mlua::Result<VmState> {
    if exchange.killed.get() {
        return Err(killed());
    }
    exchange.slices.set(exchange.slices.get() + 1);
    if exchange.loading.get() {
        let over = exchange.slices.get() > exchange.limits.load_slices;
        return if over { Err(raise::table("ERR FUNCTION LOAD timeout")) } else { Ok(VmState::Continue) };
    }
    if exchange.slices.get() < 2 {
        return Ok(VmState::Continue);
    }
    let stop: Function = lua.named_registry_value(SLICE)?;
    if stop.call::<bool>(())? {
        exchange.killed.set(true);
        watch(lua, 1)?;
        return Err(killed());
    }
    Ok(VmState::Continue)
}

/// The error in a killed script. As in Redis, FUNCTION KILL causes the same text.
fn killed() -> mlua::Error {
    raise::table("ERR Script killed by user with SCRIPT KILL...")
}
