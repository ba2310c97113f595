//! The Lua side of the machine: the Lua state, and the loop that executes orders.

use std::ops::Range;

use mlua::{Function, Lua, LuaOptions, RegistryKey, StdLib, Table};
use seawall_base::protocol::reply::Version;

use super::exchange::{
    Exchange, KEPT_BYTES_MAX, Limits, OldForm, Order, Outcome, Pause, REPLICATE_ALL, Run, Task, Thrown, Way,
};
use super::frame::{self, Frame};
use super::register::{self, Registry};
use super::stack::{Filled, Seen, Slot, TopTable};
use super::{
    CodeId, base, bit, cjson, cmsgpack, heap, random, redis, result, strings, structs, tables, trigger,
};

/// The text of an error that ends a script is cut to this length, since it is copied several times.
const ERROR_BYTES_MAX: usize = 1 << 20;
/// Up to this number, making a run's keys and arguments needs little memory beside their bytes.
const UNPROTECTED_WORDS_MAX: usize = 16_384;

/// What `prelude.lua` returns.
struct Prelude {
    /// The table with the globals of scripts.
    script_globals: RegistryKey,
    /// The handler for errors that end a run. It makes what [`thrown`] reads.
    report: RegistryKey,
    compile_script: RegistryKey,
    load_library: RegistryKey,
    /// Returns the functions that one of these two has made.
    take_made: Function,
}

struct Vm<'a> {
    lua: &'a Lua,
    /// The main thread, outside of any call.
    main: Frame<'a>,
    registry: Registry,
    prelude: Prelude,
}

/// Runs the Lua side from the first order to the last.
pub(super) fn live(way: &Way, exchange: &Exchange) {
    exchange.way.set(way);
    exchange.heap.is_simulated.set(exchange.limits == Limits::simulated());
    let libraries = StdLib::STRING | StdLib::TABLE | StdLib::MATH;
    let lived = Lua::new_with(libraries, LuaOptions::default()).and_then(|lua| serve(&lua, way, exchange));
    // Only a lack of memory outside of scripts ends here.
    lived.expect("there is memory for Lua");
}

fn serve(lua: &Lua, way: &Way, exchange: &Exchange) -> mlua::Result<()> {
    let mut state = std::ptr::null_mut();
    // SAFETY: the closure gets the main thread, which outlives this function, as does the exchange. That begins with
    // its heap. The frame is used only while no coroutine runs.
    #[allow(unsafe_code, reason = "mlua's allocator ends the process if memory is lacking")]
    let (_installed, main) = unsafe {
        lua.exec_raw::<()>((), |main| state = main)?;
        (heap::install(std::ptr::from_ref(exchange).cast(), state, lua.used_memory()), Frame::of(state))
    };
    replace_functions(lua)?;
    let returned = lua.load(include_str!("prelude.lua")).set_name(base::PRELUDE).call(libraries(lua)?)?;
    let (script_globals, report, compile_script, load_library, take_made) = returned;
    let prelude = Prelude { script_globals, report, compile_script, load_library, take_made };
    main.set_hook();
    Vm { lua, main, registry: Registry::default(), prelude }.serve(way)
}

/// Puts our functions into Lua's own libraries.
fn replace_functions(lua: &Lua) -> mlua::Result<()> {
    let all = [
        ("_G", base::GLOBALS),
        ("_G", tables::GLOBALS),
        ("coroutine", base::COROUTINES),
        ("math", random::FUNCTIONS),
        ("string", strings::FUNCTIONS),
        ("table", tables::FUNCTIONS),
    ];
    all.iter().try_for_each(|(name, functions)| frame::replace(lua, &lua.globals().get(*name)?, functions))
}

/// The argument of `prelude.lua`.
fn libraries(lua: &Lua) -> mlua::Result<Table> {
    let raw = frame::library(lua, base::HELPERS)?;
    frame::replace(
        lua,
        &raw,
        &[
            ("register", register::register),
            ("register_trigger", trigger::register),
            ("error_text", redis::error_text),
            ("new_cjson", cjson::new),
        ],
    )?;
    raw.raw_set("redis", redis::library(lua)?)?;
    raw.raw_set("bit", frame::library(lua, bit::FUNCTIONS)?)?;
    raw.raw_set("struct", frame::library(lua, structs::FUNCTIONS)?)?;
    raw.raw_set("cmsgpack", cmsgpack::library(lua)?)?;
    Ok(raw)
}

impl Vm<'_> {
    fn serve(&mut self, way: &Way) -> mlua::Result<()> {
        loop {
            let outcome = match way.suspend(Pause::Idle) {
                Order::End => return Ok(()),
                Order::Compile => Some(self.compile()?),
                Order::Run => Some(self.run()),
                Order::Load => Some(self.load()?),
                Order::Forget(code) => self.registry.forget(self.lua, code).map(|()| None)?,
                Order::Collect => {
                    self.collect();
                    None
                }
                Order::Go | Order::Kill => None,
            };
            *self.main.exchange.outcome.borrow_mut() = outcome;
        }
    }

    /// Frees all garbage, and what the last script has left in KEYS and ARGV.
    fn collect(&self) {
        let heap = &self.main.exchange.heap;
        self.main.stack().protected(&mut || {
            self.set_globals(&Run::default());
            heap.shrink(|| self.main.collect());
        });
        heap.reset();
    }

    #[inline]
    fn begin(&self, task: Task) {
        let exchange = self.main.exchange;
        exchange.task.set(task);
        exchange.heap.begin();
        exchange.pace.begin();
    }

    /// Ends a task. If it was stopped, that error replaces its outcome.
    #[inline]
    fn end(&self, outcome: &mut Outcome) {
        self.main.exchange.task.set(Task::None);
        if self.main.exchange.heap.needs_reset.get() {
            self.reset(outcome);
        }
    }

    #[cold]
    fn reset(&self, outcome: &mut Outcome) {
        let exchange = self.main.exchange;
        exchange.heap.may_refuse.set(false);
        if let Some(text) = exchange.stop_text() {
            _ = (
                exchange.stopped.take(),
                exchange.request.take(),
                exchange.reply.take(),
                exchange.result.take(),
            );
            exchange.heap.reset();
            self.collect();
            let place = if let Outcome::Thrown(thrown) = outcome { thrown.place.take() } else { None };
            *outcome = Outcome::Thrown(Thrown { text: text.into(), place, counted: false });
        }
        exchange.heap.reset();
    }

    fn compile(&mut self) -> mlua::Result<Outcome> {
        Ok(self.make(Task::Compile)?.map_or_else(|failure| failure, |codes| Outcome::Compiled(codes[0])))
    }

    fn load(&mut self) -> mlua::Result<Outcome> {
        let made = self.make(Task::Load)?;
        random::add_library(self.main.exchange, made.as_deref().unwrap_or_default());
        let mut functions = self.main.exchange.registered.take();
        let mut triggers = self.main.exchange.registered_triggers.borrow_mut();
        let callbacks = functions.iter_mut().chain(triggers.iter_mut().map(|trigger| &mut trigger.callback));
        callbacks.zip(made.iter().flatten()).for_each(|(function, code)| function.code = *code);
        Ok(made.err().unwrap_or(Outcome::Loaded(functions)))
    }

    /// Compiles a script or loads a library, and keeps the functions. They enter Lua's registry only afterwards,
    /// because a table can lose entries if memory is refused while it grows.
    fn make(&mut self, task: Task) -> mlua::Result<Result<Vec<CodeId>, Outcome>> {
        let Prelude { report, compile_script, load_library, take_made, .. } = &self.prelude;
        let called = (if task == Task::Load { load_library } else { compile_script }, report);
        let mut outcome = self.main.stack().call(called, 0, |_, slot| slot.nil(), || self.begin(task), made);
        self.main.exchange.heap.may_refuse.set(false);
        self.end(&mut outcome);
        let functions: Table = take_made.call(())?;
        if !matches!(outcome, Outcome::Loaded(_)) {
            return Ok(Err(outcome));
        }
        let keep = |function: mlua::Result<Function>| self.registry.keep(self.lua, function?);
        functions.sequence_values().map(keep).collect::<mlua::Result<_>>().map(Ok)
    }

    fn run(&self) -> Outcome {
        let exchange = self.main.exchange;
        exchange.version.set(Version::Resp2);
        exchange.replication.set(REPLICATE_ALL);
        // The words stay borrowed while the script runs. The next run is prepared only after this one has ended.
        let run = exchange.run.borrow();
        let mut outcome =
            if run.words.buffer().len() <= KEPT_BYTES_MAX && run.words.len() <= UNPROTECTED_WORDS_MAX {
                self.call(&run)
            } else {
                drop(run);
                self.call_with_large_words()
            };
        self.end(&mut outcome);
        outcome
    }

    #[cold]
    fn call_with_large_words(&self) -> Outcome {
        let run = self.main.exchange.run.borrow();
        let mut outcome = Outcome::Thrown(thrown(Seen::Text(b"too many arguments for a script")));
        self.main.stack().protected(&mut || outcome = self.call(&run));
        drop(run);
        self.main.exchange.run.borrow_mut().words = Default::default();
        outcome
    }

    #[inline(always)]
    fn call(&self, run: &Run) -> Outcome {
        let Some(function) = self.registry.get(run.code) else {
            return Outcome::NotCompiled(b"no such script".to_vec());
        };
        if let Some(given) = self.main.exchange.trigger_run.get() {
            return self.call_trigger(function, run, given);
        }
        if !run.is_function {
            self.set_globals(run);
        }
        self.main.stack().call(
            (function, &self.prelude.report),
            if run.is_function { 2 } else { 0 },
            |at, slot| words(slot, run, if at == 0 { 0..run.keys } else { run.keys..run.words.len() }),
            || self.begin(Task::Run),
            |ended| outcome(ended, run, self.main),
        )
    }

    #[inline(never)]
    fn call_trigger(&self, callback: &RegistryKey, run: &Run, given: (usize, Option<OldForm>)) -> Outcome {
        self.main.stack().call(
            (callback, &self.prelude.report),
            3 + u8::from(given.1.is_some()) + u8::from(matches!(given.1, Some(OldForm::Fields))),
            |at, slot| trigger::argument(at, slot, run, given),
            || self.begin(Task::Run),
            |ended| outcome(ended, run, self.main),
        )
    }

    #[inline(always)]
    fn set_globals(&self, run: &Run) {
        let (keys, others) = (0..run.keys, run.keys..run.words.len());
        self.main.stack().change(&self.prelude.script_globals, |globals| {
            globals.array_field("KEYS", keys.len(), |table| set_words(table, run, keys.clone()));
            globals.array_field("ARGV", others.len(), |table| set_words(table, run, others.clone()));
        });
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
#[inline]
fn outcome(ended: Result<Seen<'_>, Seen<'_>>, run: &Run, main: Frame<'_>) -> Outcome {
    main.exchange.heap.may_refuse.set(false);
    match ended {
        Ok(value) => Outcome::Returned(result::write(main, value, run.version)),
        Err(report) => Outcome::Thrown(thrown(report)),
    }
}

/// Reads how `compile_script` or `load_library` has ended. Success is a library without functions.
fn made(ended: Result<Seen<'_>, Seen<'_>>) -> Outcome {
    match ended {
        Ok(Seen::Text(message)) => Outcome::NotCompiled(shortened(message)),
        Ok(_) => Outcome::Loaded(Vec::new()),
        Err(report) => Outcome::Thrown(thrown(report)),
    }
}

fn shortened(text: &[u8]) -> Vec<u8> {
    text[..text.len().min(ERROR_BYTES_MAX)].to_vec()
}

/// Reads what `report` in `prelude.lua` has returned. If that has failed too, Lua gives a text.
#[cold]
fn thrown(report: Seen<'_>) -> Thrown {
    let bytes = |value: Seen<'_>| if let Seen::Text(text) = value { shortened(text) } else { Vec::new() };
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
