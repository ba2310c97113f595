//! The Lua state of one client. The script runs as a coroutine, and stops whenever it has to wait for the world.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use mlua::chunk::ChunkMode;
use mlua::{
    Error, Function, HookTriggers, IntoLuaMulti, Lua, LuaOptions, MultiValue, StdLib, Table, Thread, Value,
    VmState,
};
use seawall_scenario::work::Script;

use super::journal::Stop;
use crate::random::Random;

/// The chunk's name. Lua would shorten a path.
const CHUNK: &str = "script";
const MEMORY_BYTES_MAX: usize = 256 << 20;
/// Lua reports after this number of instructions.
const REPORT_EVERY: u32 = 1000;
/// The most instructions between two waits, and in all.
const STRETCH_MAX: u64 = 50_000_000;
const TOTAL_MAX: u64 = 1_000_000_000;

/// Why a coroutine has stopped.
pub(super) enum Pause {
    /// It waits for what the function with this name does with these arguments.
    Waits(String, MultiValue),
    Returned(MultiValue),
}

/// How far the script has come.
#[derive(Default)]
struct Progress {
    /// The last line that it is known to have reached.
    line: Cell<usize>,
    instructions: Cell<u64>,
    instructions_at_wait: Cell<u64>,
}

/// A Lua state without access to files, the OS or real time.
pub(super) struct Machine {
    pub lua: Lua,
    script: Script,
    progress: Rc<Progress>,
}

impl Progress {
    fn mark(&self, lua: &Lua) {
        let own_line = |frame: &mlua::debug::Debug| {
            frame.current_line().filter(|_| frame.source().short_src.as_deref() == Some(CHUNK))
        };
        let line = (0..).map_while(|level| lua.inspect_stack(level, own_line)).flatten().next();
        self.line.set(line.unwrap_or(self.line.get()));
    }

    fn exceeded(&self) -> Option<String> {
        let all = self.instructions.get();
        if all - self.instructions_at_wait.get() > STRETCH_MAX {
            return Some(format!(
                "{STRETCH_MAX} instructions without a call or a sleep: is this an endless loop?"
            ));
        }
        (all > TOTAL_MAX).then(|| format!("the script has run more than {TOTAL_MAX} instructions"))
    }

    fn count(&self, lua: &Lua) -> mlua::Result<VmState> {
        self.instructions.set(self.instructions.get() + u64::from(REPORT_EVERY));
        self.mark(lua);
        self.exceeded().map_or(Ok(VmState::Continue), |why| Err(Error::runtime(why)))
    }
}

impl Machine {
    /// Runs the top level of a script. `print` gets what the script prints, and `define` adds globals before that.
    pub fn load(
        script: &Script,
        random: Random,
        print: impl Fn(&[u8]) + 'static,
        define: impl FnOnce(&Lua) -> mlua::Result<()>,
    ) -> Result<Machine, Stop> {
        let lua = Lua::new_with(StdLib::STRING | StdLib::TABLE | StdLib::MATH, LuaOptions::default());
        let lua = lua.map_err(|error| Stop::Mistake(error.to_string()))?;
        let machine = Machine { lua, script: script.clone(), progress: Rc::default() };
        let prepared = define(&machine.lua).and_then(|()| machine.prepare(random, print));
        machine.checked(prepared)?;
        machine.run_top_level()?;
        Ok(machine)
    }

    fn prepare(&self, random: Random, print: impl Fn(&[u8]) + 'static) -> mlua::Result<()> {
        let (lua, progress) = (&self.lua, self.progress.clone());
        lua.load(include_str!("prelude.lua")).set_name("=seawall").call::<()>(self.host(random, print)?)?;
        lua.set_memory_limit(MEMORY_BYTES_MAX)?;
        let often = HookTriggers::new().every_nth_instruction(REPORT_EVERY);
        lua.set_global_hook(often, move |lua, _| progress.count(lua))
    }

    /// The functions that `prelude.lua` uses.
    fn host(&self, random: Random, print: impl Fn(&[u8]) + 'static) -> mlua::Result<Table> {
        let (lua, host, random) = (&self.lua, self.lua.create_table()?, RefCell::new(random));
        let (marked, watched) = (self.progress.clone(), self.progress.clone());
        let fraction = move || (random.borrow_mut().bits() >> 11) as f64 / (1u64 << 53) as f64;
        let mark = move |lua: &Lua, ()| {
            marked.mark(lua);
            Ok(())
        };
        host.set("mark", lua.create_function(mark)?)?;
        host.set("is_stopped", lua.create_function(move |_, ()| Ok(watched.exceeded().is_some()))?)?;
        host.set("random", lua.create_function(move |_, ()| Ok(fraction()))?)?;
        let print = move |_: &Lua, text: mlua::LuaString| {
            print(&text.as_bytes());
            Ok(())
        };
        host.set("print", lua.create_function(print)?)?;
        Ok(host)
    }

    fn run_top_level(&self) -> Result<(), Stop> {
        let chunk =
            self.lua.load(&self.script.source[..]).set_name(format!("={CHUNK}")).set_mode(ChunkMode::Text);
        let thread = self.checked(chunk.into_function().and_then(|top| self.lua.create_thread(top)))?;
        match self.resume(&thread, ())? {
            Pause::Returned(_) => Ok(()),
            Pause::Waits(name, _) => Err(self.mistake(&format!("{name} works only within run and check"))),
        }
    }

    /// A global variable.
    pub fn global(&self, name: &str) -> Value {
        self.lua.globals().raw_get(name).unwrap_or(Value::Nil)
    }

    /// A coroutine for the global function with this name. `None` if there is no such function.
    pub fn thread(&self, name: &str) -> Result<Option<Thread>, Stop> {
        let function: Option<Function> = self.global(name).as_function().cloned();
        self.checked(function.map(|function| self.lua.create_thread(function)).transpose())
    }

    /// Starts a coroutine with these arguments, or gives it the results that it waits for.
    pub fn resume(&self, thread: &Thread, values: impl IntoLuaMulti) -> Result<Pause, Stop> {
        self.progress.instructions_at_wait.set(self.progress.instructions.get());
        let mut values: MultiValue = self.checked(thread.resume(values))?;
        if !thread.is_resumable() {
            return Ok(Pause::Returned(values));
        }
        let name = values.pop_front().and_then(|name| name.to_string().ok());
        Ok(Pause::Waits(name.unwrap_or_default(), values))
    }

    /// A mistake at the line that the script has reached.
    pub fn mistake(&self, what: &str) -> Stop {
        Stop::Mistake(self.placed(what))
    }

    /// Turns an error of Lua into a message with file and line.
    pub fn checked<T>(&self, result: mlua::Result<T>) -> Result<T, Stop> {
        result.map_err(|error| {
            let message = self.progress.exceeded().unwrap_or_else(|| message_of(&error));
            let what = self.take_line(&message);
            if what.starts_with("assertion failed") {
                Stop::Failed(self.placed(what))
            } else {
                self.mistake(what)
            }
        })
    }

    /// Notes the line that a message begins with, and returns the rest.
    fn take_line<'a>(&self, message: &'a str) -> &'a str {
        let split = |chunk: &str| {
            let (line, rest) = message.strip_prefix(chunk)?.strip_prefix(':')?.split_once(": ")?;
            Some((line.parse().ok()?, rest))
        };
        let own = split(CHUNK).inspect(|(line, _)| self.progress.line.set(*line));
        own.or_else(|| split("seawall")).map_or(message, |(_, rest)| rest)
    }

    fn placed(&self, what: &str) -> String {
        let what = super::journal::printable(what.as_bytes());
        match self.progress.line.get() {
            0 => format!("{}: {what}", self.script.path),
            line => format!("{}:{line}: {what}", self.script.path),
        }
    }
}

fn message_of(error: &Error) -> String {
    match error {
        Error::CallbackError { cause, .. } => message_of(cause),
        Error::MemoryError(_) => {
            format!("the script needs more than {} MiB of memory", MEMORY_BYTES_MAX >> 20)
        }
        Error::SyntaxError { message, .. } => message.clone(),
        Error::RuntimeError(message) if message.starts_with("table: ") => {
            "an error with a table as its value".into()
        }
        Error::RuntimeError(message) => message.split("\nstack traceback:").next().unwrap_or_default().into(),
        other => other.to_string(),
    }
}
