//! Opens a module's library, runs its OnLoad, and adds what it has declared to the engine.

use std::error::Error;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::sync::Mutex;

use libloading::os::unix::{Library, RTLD_LOCAL, RTLD_NOW};
use seawall_config::ConfigError;
use seawall_config::loadable::ModuleLine;
use seawall_data::dump::Opaque;
use seawall_engine::Engine;
use seawall_engine::command::Module as Declared;
use seawall_engine::host::{self, LoadedModule, Registration};
use seawall_runtime::tokio::log;

use crate::api::administration::configuring::Progress;
use crate::api::administration::filters;
use crate::api::{commands, events, running, types, values};
use crate::context::{CommandFunction, Context};
use crate::ffi::{ERR, locked};
use crate::module::Module;
use crate::process;
use crate::scope::Scope;
use crate::text::Held;

static LOADED: Mutex<Vec<&Module>> = Mutex::new(Vec::new());

pub fn named(name: &str) -> Option<&'static Module> {
    locked(&LOADED).iter().copied().find(|it| it.name() == name)
}

/// With `owns_all`, a parameter that the module does not claim is an error.
pub fn load(engine: &mut Engine, line: &ModuleLine, owns_all: bool) -> Result<(), ConfigError> {
    name_in_crashes(engine, Some(&line.path.escape_ascii().to_string()));
    let result = open_and_add(engine, line, owns_all);
    name_in_crashes(engine, None);
    result
}

/// The module that is being loaded has no name yet.
fn name_in_crashes(engine: &Engine, path: Option<&str>) {
    let names = Vec::from_iter(engine.hosting.loaded().iter().map(|it| it.name).chain(path));
    log::tell_modules(names.join(", "), running::command_name);
}

fn open_and_add(engine: &mut Engine, line: &ModuleLine, owns_all: bool) -> Result<(), ConfigError> {
    let (on_load, module) = open(&line.path).map_err(|reason| line.place.error(reason))?;
    let started = start(engine, module, on_load, &line.arguments);
    let started = match Progress::take() {
        Progress { mistake: Some((place, reason)), .. } => {
            Err(place.as_ref().unwrap_or(&line.place).error(reason))
        }
        progress => started
            .and_then(|()| check_parameters(engine, progress.is_complete(module), owns_all))
            .map_err(|it| line.place.error(it)),
    };
    let _ = module.has_started.set(started.is_ok());
    filters::refresh(engine);
    started.inspect_err(|_| drop(commands::take_declared())).map(|()| add(engine, module, line))
}

fn check_parameters(engine: &Engine, have_values: bool, owns_all: bool) -> Result<(), String> {
    match engine.config.loadable.unclaimed.first().filter(|_| owns_all) {
        _ if !have_values => {
            Err("The module has registered parameters, but has not called LoadConfigs after that".into())
        }
        Some(line) => Err(format!("The module has no parameter {}", line.name)),
        None => Ok(()),
    }
}

fn add(engine: &mut Engine, module: &'static Module, ModuleLine { path, arguments, .. }: &ModuleLine) {
    let (commands, categories) = commands::take_declared();
    let (declared, types) =
        (declare(module), Vec::from_iter(types::of(module).map(|it| it.value_type.name)).leak());
    let about =
        LoadedModule { name: module.name(), path: path.to_vec(), arguments: arguments.to_vec(), types };
    tracing::info!("Module '{}' loaded from {}", module.name(), String::from_utf8_lossy(path));
    let commands = running::install(engine, declared, &commands);
    host::add(engine, Registration { about, module: declared, commands, categories });
    locked(&LOADED).push(module);
    after_load(engine, module);
}

/// The library stays open even if the module fails, since it may have started threads.
fn open(path: &[u8]) -> Result<(CommandFunction, &'static Module), String> {
    // SAFETY: the operator has chosen to run this code.
    let library = unsafe { Library::open(Some(OsStr::from_bytes(path)), RTLD_NOW | RTLD_LOCAL) };
    let library = Box::leak(Box::new(
        library.map_err(|e| format!("Can't load the module: {}", e.source().unwrap_or(&e)))?,
    ));
    // SAFETY: the API gives these names this type.
    let find = |name| unsafe { library.get::<CommandFunction>(name) }.ok().map(|symbol| *symbol);
    let found = [("RedisModule_OnLoad", false), ("ValkeyModule_OnLoad", true)]
        .into_iter()
        .find_map(|(name, is_for_valkey)| Some((find(name)?, Module::new(is_for_valkey))));
    found.ok_or(
        "This library is no module: it exports neither RedisModule_OnLoad nor ValkeyModule_OnLoad".into(),
    )
}

fn start(
    engine: &mut Engine,
    module: &'static Module,
    on_load: CommandFunction,
    arguments: &[Vec<u8>],
) -> Result<(), String> {
    // Modules keep pointers into their arguments.
    let arguments = Vec::from_iter(arguments.iter().map(Held::new)).leak();
    let status = Context::run(engine, Scope::of(Some(module), false), 0, |it| {
        on_load(it, arguments.as_ptr(), arguments.len() as _)
    });
    let cause = commands::take_mistake().unwrap_or("Its own lines in the log may say why".into());
    if status == ERR || module.identity.get().is_none() {
        return Err(format!("The module's initialization has failed. {cause}"));
    }
    host::check(engine, module.name(), types::of(module).next().is_some())
}

fn declare(module: &'static Module) -> &'static Declared {
    let loaders = Vec::from_iter(types::of(module).map(|it| Opaque::loader(&it.value_type))).leak();
    let version = module.identity.get().map_or(0, |(_, version)| i64::from(*version));
    Box::leak(Box::new(Declared {
        name: Some(module.name()),
        version,
        loaders,
        on_arrival: values::on_arrival,
    }))
}

fn after_load(engine: &mut Engine, module: &'static Module) {
    if host::has_types(&engine.config) {
        process::prepare_for_forks();
    }
    events::on_module_loaded(engine, module);
}
