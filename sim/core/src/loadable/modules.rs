//! The modules `mock-typed` and `mock-careless`.
//!
//! Each write is `COMMAND key element [milliseconds]`. With a time it blocks its client, if it may, and a thread commits it
//! after that time.

use std::time::Duration;

use seawall_data::dump::Opaque;
use seawall_engine::command::{Command, Flag, Group, KeySpec, Module};
use seawall_engine::host::{self, Caller, LoadedModule, Registration};
use seawall_engine::key_flags::{ACCESS, RO, RW, UPDATE};
use seawall_engine::{Call, Engine, Failure};

use super::mock::Mock;
use super::value::{TYPE, TYPE_NAME, elements_of};
use super::writes::{Done, Method, Write};

static TYPED: Module =
    Module { name: Some("mock-typed"), loaders: &[Opaque::loader(&TYPE)], ..Module::DEFAULT };
static CARELESS: Module = Module { name: Some("mock-careless"), ..Module::DEFAULT };

const OF_TYPED: Command = Command { group: Group::LOADED, module: Some(&TYPED), ..Command::DEFAULT };
const WRITE: Command = Command {
    arity: -3,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    module: Some(&CARELESS),
    ..OF_TYPED
};

const TYPED_COMMANDS: &[Command] = &[
    Command {
        name: "typed.push",
        module: Some(&TYPED),
        handler: |it| write(it, Write::push_to_value),
        ..WRITE
    },
    Command {
        name: "typed.range",
        arity: 2,
        flags: &[Flag::ReadOnly],
        keys: &[KeySpec::one(1, &[RO, ACCESS])],
        handler: range,
        ..OF_TYPED
    },
    Command { name: "typed.lease", module: Some(&TYPED), handler: |it| write(it, Write::lease), ..WRITE },
    Command { name: "typed.toggle", module: Some(&TYPED), handler: |it| write(it, Write::toggle), ..WRITE },
    Command { name: "typed.kill-next-child", arity: 1, handler: kill_next_child, ..OF_TYPED },
];
const CARELESS_COMMANDS: &[Command] = &[
    Command { name: "careless.rpush", handler: |it| write(it, Write::push_to_list), ..WRITE },
    Command { name: "careless.sadd", handler: |it| write(it, Write::add_to_set), ..WRITE },
    Command { name: "careless.lease", handler: |it| write(it, Write::lease), ..WRITE },
    Command { name: "careless.toggle", handler: |it| write(it, Write::toggle), ..WRITE },
    Command { name: "careless.zadd", handler: |it| write(it, Write::add_with_time), ..WRITE },
];

pub(super) fn load(engine: &mut Engine, path: &[u8]) -> Result<(), String> {
    let (module, commands, types): (_, _, &[_]) = match path {
        b"mock-typed" => (&TYPED, TYPED_COMMANDS, &[TYPE_NAME]),
        b"mock-careless" => (&CARELESS, CARELESS_COMMANDS, &[]),
        _ => return Err("The simulator can't run the code of a module. Remove this line".into()),
    };
    let name = module.name.unwrap_or_default();
    host::check(engine, name, !types.is_empty())?;
    let about = LoadedModule { name, path: path.to_vec(), arguments: Vec::new(), types };
    host::add(engine, Registration { about, module, commands, categories: Vec::new() });
    Ok(())
}

fn write(call: &mut Call<'_>, method: Method) -> Done {
    host::settle(call.engine);
    call.propagate_nothing();
    let write = Write { method, caller: caller_of(call), words: [0, 1, 2].map(|at| call.arg(at).to_vec()) };
    if call.len() == 3 || call.is_nested() {
        let done = method(&write, call.engine, call.now);
        host::end_callback(call.engine);
        return done.map(|()| call.reply.ok());
    }
    let delay = Duration::from_millis(call.integer(3)?.unsigned_abs());
    let (ticket, caller) =
        (host::block(call, Vec::new(), false, None), Caller { client: None, ..write.caller });
    Mock::of(call.engine).start_thread(ticket, Write { caller, ..write }, delay);
    Ok(())
}

fn caller_of(call: &Call<'_>) -> Caller {
    let module = call.engine.table().row(call.command_id()).command.module_name();
    let is_trusted = module.is_some_and(|name| call.config().trusts_module(name));
    Caller { client: Some(call.client), db: call.db_index(), is_trusted, is_admitted: true }
}

fn range(call: &mut Call<'_>) -> Done {
    let (value, reply) = call.read_module(&call.key(1))?;
    let elements = value.map_or(Some(Vec::new()), elements_of).ok_or(Failure::WRONG_TYPE)?;
    reply.array(elements.len());
    elements.iter().for_each(|element| reply.bulk(element));
    Ok(())
}

fn kill_next_child(call: &mut Call<'_>) -> Done {
    Mock::of(call.engine).kills_next_child.set(true);
    call.reply.ok();
    Ok(())
}
