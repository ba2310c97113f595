//! The Lua side of the machine: the Lua state, and the loop that executes orders.

use std::ops::Range;
use std::rc::Rc;

use corosensei::Yielder;
use mlua::state::{GcIncParams, GcMode};
use mlua::{
    Function, HookTriggers, Lua, LuaOptions, LuaString, MultiValue, RegistryKey, StdLib, Table, Value,
    VmState,
};
use seawall_base::protocol::reply::Version;

use super::bridge::{self, Bridge};
use super::exchange::{Exchange, Order, Outcome, Pause, REPLICATE_ALL, Run, Thrown};
use super::random::Random;
use super::register::Registry;
use super::stack::{Filled, Seen, Slot, Stack, TopTable};
use super::{bit, call, callback, cjson, cmsgpack, convert, globals, raise, redis, structs, unpack};

/// A garbage collection starts when memory use has reached this percentage of the use after the last one. It
/// is twice Lua's default, since scripts leave little garbage, and most of the memory to scan belongs to the
/// machine.
const GC_PAUSE_PERCENT: i32 = 400;
/// The name of the chunk `prelude.lua`.
const PRELUDE: &str = "=seawall";

/// The means to switch from the Lua side to the driver.
pub(super) type Way = Yielder<Order, Pause>;

/// What `prelude.lua` returns.
struct Prelude {
    /// The table with the globals of scripts.
    script_globals: RegistryKey,
    /// The handler for errors that end a run. It makes what [`thrown`] reads.
    report: RegistryKey,
    into_scripts: Function,
    load_library: RegistryKey,
}

struct Vm<'a> {
    lua: &'a Lua,
    stack: Stack<'a>,
    exchange: &'a Exchange,
    registry: Rc<Registry>,
    prelude: Prelude,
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
    lua.set_app_data(std::ptr::from_ref(way));
    let (registry, random) = (Rc::new(Registry::default()), Rc::new(Random::default()));
    let bridge = Bridge { way, exchange };
    lua.scope(|scope| {
        let raw = lua.create_table()?;
        let api = lua.create_table()?;
        for (name, protected) in [("call", false), ("pcall", true)] {
            let end = scope.create_function(move |lua: &Lua, ()| call::end(lua, exchange, protected))?;
            let end = callback::guarded(lua, end)?;
            // SAFETY: no script runs after `serve` has ended, and the bridge lives until then.
            #[allow(unsafe_code, reason = "for the same reason as in `bridge`")]
            let function = unsafe { bridge::function(lua, &bridge, end)? };
            api.raw_set(name, function)?;
        }
        let asks = |_: &Lua, words: MultiValue| call::may_call(&words, (way, exchange));
        api.raw_set("acl_check_cmd", callback::guarded(lua, scope.create_function(asks)?)?)?;
        redis::fill(lua, &api, exchange)?;
        raw.raw_set("redis", api)?;
        fill(lua, &raw, (exchange, &registry, &random))?;
        let returned = lua.load(include_str!("prelude.lua")).set_name(PRELUDE).call(raw)?;
        let (script_globals, report, into_scripts, load_library) = returned;
        let prelude = Prelude { script_globals, report, into_scripts, load_library };
        // SAFETY: only the loop of `Vm::serve` uses it, between two orders' calls of Lua.
        #[allow(unsafe_code, reason = "for the same reason as in `stack`")]
        let stack = unsafe { Stack::main(lua)? };
        let mut vm = Vm { lua, stack, exchange, registry, prelude };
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
    raw.raw_set("take", callback::new(lua, |lua, value: Value| raise::shown(lua, value))?)?;
    raw.raw_set("where", callback::new(lua, |lua, ()| Ok(place(lua)))?)?;
    let generator = random.clone();
    raw.raw_set("random", callback::new(lua, move |lua, a: MultiValue| generator.random(lua, &a))?)?;
    let generator = random.clone();
    raw.raw_set("randomseed", callback::new(lua, move |lua, a: MultiValue| generator.randomseed(lua, &a))?)?;
    let inside = exchange.clone();
    raw.raw_set("clock", callback::new(lua, move |_, ()| Ok(inside.time_us.get() as f64 / 1e6))?)?;
    let (inside, known) = (exchange.clone(), registry.clone());
    let register = move |lua: &Lua, words: MultiValue| known.register(lua, &words, &inside);
    raw.raw_set("register_function", callback::new(lua, register)?)?;
    raw.raw_set("error_text", callback::new(lua, |lua, text: LuaString| redis::error_text(lua, &text))?)?;
    raw.raw_set("chunk_name", callback::new(lua, |lua, name: LuaString| redis::chunk_name(lua, &name))?)?;
    raw.raw_set(
        "assigns",
        callback::new(lua, |_, dumped: LuaString| Ok(globals::assigns(&dumped.as_bytes())))?,
    )?;
    let concat = lua.globals().get::<Table>("table")?.get::<Function>("concat")?;
    raw.raw_set("concat", concat)?;
    raw.raw_set("unpack", unpack::function(lua)?)?;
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
    fn serve(&mut self, way: &Way) -> mlua::Result<()> {
        let mut order = way.suspend(Pause::Idle);
        loop {
            self.exchange.slices.set(0);
            let outcome = match order {
                Order::End => return Ok(()),
                Order::Compile => Some(self.compile()?),
                Order::Run => Some(self.run()),
                Order::Load => Some(self.load()?),
                Order::Forget(code) => {
                    self.registry.forget(self.lua, code)?;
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
                self.prelude.into_scripts.call::<()>(&function)?;
                Outcome::Compiled(self.registry.keep(self.lua, function)?)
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

    fn run(&mut self) -> Outcome {
        let exchange = self.exchange;
        exchange.version.set(Version::Resp2);
        exchange.replication.set(REPLICATE_ALL);
        // The words stay borrowed while the script runs. The next run is prepared only after this one has
        // ended.
        let run = exchange.run.borrow();
        exchange.time_us.set(run.time_us);
        let Some(function) = self.registry.get(run.code) else {
            return Outcome::NotCompiled(b"no such script".to_vec());
        };
        let (keys, others) = (0..run.keys, run.keys..run.words.len());
        if !run.is_function {
            self.stack.change(&self.prelude.script_globals, |globals| {
                globals.array_field("KEYS", keys.len(), |table| set_words(table, &run, keys.clone()));
                globals.array_field("ARGV", others.len(), |table| set_words(table, &run, others.clone()));
            });
        }
        let (called, count) = ((&*function, &self.prelude.report), if run.is_function { 2 } else { 0 });
        self.stack.call(
            called,
            count,
            |at, slot| words(slot, &run, if at == 0 { keys.clone() } else { others.clone() }),
            |ended| outcome(ended, &run, exchange),
        )
    }

    fn load(&mut self) -> mlua::Result<Outcome> {
        let library = match self.function(&self.exchange.source.borrow(), "@user_function")? {
            Ok(function) => self.lua.create_registry_value(function)?,
            Err(text) => return Ok(Outcome::NotCompiled(text)),
        };
        self.exchange.loading.set(true);
        let failure = |ended: Result<Seen<'_>, Seen<'_>>| match ended {
            Ok(Seen::Nil) => None,
            Ok(report) | Err(report) => Some(thrown(report)),
        };
        let called = (&self.prelude.load_library, &self.prelude.report);
        let failure = self.stack.call(called, 1, |_, slot| slot.kept(&library), failure);
        self.exchange.loading.set(false);
        self.lua.remove_registry_value(library)?;
        let registered = self.registry.take_registered();
        let Some(failure) = failure else { return Ok(Outcome::Loaded(registered)) };
        registered.iter().try_for_each(|function| self.registry.forget(self.lua, function.code))?;
        Ok(Outcome::Thrown(failure))
    }
}

/// A new table with some words of a run.
fn words<'s>(slot: Slot<'s>, run: &Run, range: Range<usize>) -> Filled<'s> {
    slot.table((range.len(), 0), |table| set_words(table, run, range))
}

/// Makes some words of a run the elements of a table.
fn set_words(table: &mut TopTable<'_>, run: &Run, range: Range<usize>) {
    for (at, word) in (1..range.len() + 1).zip(run.words.words().skip(range.start)) {
        table.element(at, |slot| slot.text(word));
    }
}

/// Writes the result of a run as a reply, or reads the report of its error.
fn outcome(ended: Result<Seen<'_>, Seen<'_>>, run: &Run, exchange: &Exchange) -> Outcome {
    let mut result = exchange.result.borrow_mut();
    result.clear();
    match ended {
        Ok(value) => Outcome::Returned(convert::write_result(
            &mut result,
            value,
            (run.version, exchange.version.get()),
        )),
        Err(report) => Outcome::Thrown(thrown(report)),
    }
}

/// Reads what `report` in `prelude.lua` has returned. If that has failed too, Lua gives a text.
#[cold]
fn thrown(report: Seen<'_>) -> Thrown {
    let bytes = |value: Seen<'_>| if let Seen::Text(text) = value { text.to_vec() } else { Vec::new() };
    let Seen::Table(report) = report else {
        return Thrown { text: [b"ERR ".to_vec(), bytes(report)].concat(), place: None, counted: false };
    };
    let source = report.element(2, bytes);
    let line = report.element(3, |line| if let Seen::Number(line) = line { line as i64 } else { 0 });
    Thrown {
        text: report.element(1, bytes),
        place: (!source.is_empty()).then_some((source, line)),
        counted: report.element(4, |mark| matches!(mark, Seen::Boolean(true))),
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
///
/// The hook runs at any depth of calls, so it must not call Lua or make Lua values (see [`callback`]).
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
    if end_slice(lua) == Order::Kill {
        exchange.killed.set(true);
        watch(lua, 1)?;
        return Err(killed());
    }
    Ok(VmState::Continue)
}

/// Switches to the driver at the end of a slice, and returns its order.
fn end_slice(lua: &Lua) -> Order {
    let Some(way) = lua.app_data_ref::<*const Way>().map(|way| *way) else { return Order::Go };
    // SAFETY: `serve` has stored the address, and the way outlives the Lua state.
    #[allow(unsafe_code, reason = "mlua's hook cannot borrow")]
    let way = unsafe { &*way };
    way.suspend(Pause::Slice)
}

/// The error in a killed script. As in Redis, FUNCTION KILL causes the same text.
fn killed() -> mlua::Error {
    raise::table("ERR Script killed by user with SCRIPT KILL...")
}
