//! Adds the commands and types of a module to a running engine.

use std::rc::Rc;
use std::sync::Arc;

use seawall_base::time::Now;
use seawall_config::loadable::{ModuleLine, ParameterLine};
use tracing::warn;

use super::contract::NewHost;
use super::parameters;
use super::state::{Callbacks, Hosted, LoadedModule, WriteSnapshot, host};
use crate::Engine;
use crate::command::table::CommandTable;
use crate::command::{Command, Module};
use crate::observability::audit;

/// What a module has declared while it was loaded.
#[allow(missing_docs)]
pub struct Registration {
    pub about: LoadedModule,
    pub module: &'static Module,
    /// Each has the group [`Group::LOADED`](crate::command::Group::LOADED).
    pub commands: &'static [Command],
    pub categories: Vec<&'static str>,
}

impl CommandTable {
    /// Lets its engine load modules.
    #[doc(hidden)]
    pub fn with_host(mut self, new_host: NewHost) -> CommandTable {
        self.new_host = Some(Arc::new(new_host));
        self
    }
}

/// Loads the modules of the configuration. A server that has none, and may get none, gets no host.
pub fn start(engine: &mut Engine, write_snapshot: WriteSnapshot, now: Now) -> Result<(), String> {
    let new_host = engine.table.new_host.as_deref().and_then(|it| it.downcast_ref::<NewHost>());
    let Some(new_host) = new_host.filter(|_| engine.config.may_have_modules()) else {
        let line = engine.config.loadable.lines.first();
        return line
            .map_or(Ok(()), |line| Err(line.place.error("This program can't load modules").to_string()));
    };
    let (host, lookups) = (
        new_host(),
        ["get", "append"].map(|name| engine.table.find_original(name.as_bytes()).unwrap_or_default()),
    );
    engine.hosted = Some(Hosted::new(Rc::new(Callbacks { host: host.clone(), write_snapshot }), lookups));
    host.start(engine, now)?;
    if let Some(line) = engine.config.loadable.unclaimed.first() {
        return Err(line
            .place
            .error("Bad directive: neither the server nor a loaded module has this parameter")
            .to_string());
    }
    parameters::read(engine);
    let wrong = engine.config.wrong_users(&|rule| engine.table.check_rule(rule));
    wrong.first().map_or(Ok(()), |error| Err(error.to_string()))
}

/// Loads a module while the server runs. The error is for the log.
pub fn load(engine: &mut Engine, line: ModuleLine, parameters: Vec<ParameterLine>) -> Result<(), String> {
    let host = host(engine).ok_or("This program can't load modules")?;
    engine.config.loadable.unclaimed = parameters;
    let result = host.load(engine, &line);
    engine.config.loadable.unclaimed.clear();
    result.map_err(|error| error.reason)?;
    engine.config.loadable.lines.push(line);
    Hosted::of(engine).filtering.is_outdated = true;
    parameters::read(engine);
    Ok(())
}

/// Replaces the arguments of a module for MODULE LIST and CONFIG REWRITE. `None` unless it has been loaded.
pub fn set_arguments(engine: &mut Engine, name: &str, arguments: Vec<Vec<u8>>) -> Option<()> {
    let at = Hosted::of(engine).modules.iter().position(|it| it.name == name)?;
    engine.config.loadable.lines.get_mut(at)?.arguments.clone_from(&arguments);
    Hosted::of(engine).modules[at].arguments = arguments;
    Some(())
}

/// Whether this server can have a module.
pub fn check(engine: &Engine, name: &str, has_types: bool) -> Result<(), String> {
    if has_types && (engine.persistence.is_saving() || engine.transfer.is_exporting()) {
        return Err(format!("The module {name} has a data type, so it can't be loaded during a snapshot"));
    }
    engine.config.module_conflict(name, has_types).map_or(Ok(()), Err)
}

/// Adds a module that [`check`] has allowed.
pub fn add(engine: &mut Engine, Registration { about, module, commands, categories }: Registration) {
    engine.table.add_loaded(module, commands, categories);
    engine.stats.commands.resize(engine.table.rows().len(), Default::default());
    engine.stats.durations.resize(engine.table.rows().len(), None);
    engine.accounts.on_new_commands(&engine.table);
    audit::on_new_commands(engine);
    warn_of(engine, &about);
    if !about.types.is_empty() {
        engine.config.loadable.typed.get_or_insert(about.name);
    }
    Hosted::of(engine).modules.push(about);
}

fn warn_of(engine: &Engine, LoadedModule { name, types, .. }: &LoadedModule) {
    warn!(
        "The module {name} runs inside this process. It can crash it, and no limit applies to its memory or its time."
    );
    if !types.is_empty() {
        warn!(
            "The module {name} has a data type. So snapshots fork and may double the memory, and slots move only key by key."
        );
    }
    if engine.config.trusts_module(name) {
        warn!(
            "The group trusts the module {name}. It keeps only those writes of it that the module replicates."
        );
    }
}
