//! Adds the commands and types of a module to a running engine.

use std::rc::Rc;
use std::sync::Arc;

use seawall_base::time::Now;
use seawall_config::Config;
use seawall_config::loadable::{ModuleLine, ParameterLine};
use tracing::warn;

use super::contract::NewHost;
use super::hosted::{Hosted, LoadedModule};
use super::parameters;
use super::state::{Callbacks, WriteSnapshot};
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

/// Loads the modules of the configuration, before the data. An error stops the start. A server that has no module, and
/// may get none, gets no host.
pub fn start(engine: &mut Engine, write_snapshot: WriteSnapshot, now: Now) -> Result<(), String> {
    let host = match engine.table.new_host.as_deref().and_then(|it| it.downcast_ref::<NewHost>()) {
        Some(new_host) if engine.config.may_have_modules() => new_host(),
        _ => return refuse_modules(&engine.config),
    };
    // A module's lookups of keys count as those of a command that reads, and of one that writes.
    let lookups =
        ["get", "append"].map(|name| engine.table.find_original(name.as_bytes()).unwrap_or_default());
    engine.hosting.0 = Some(Hosted::new(Rc::new(Callbacks { host: host.clone(), write_snapshot }), lookups));
    host.start(engine, now)?;
    // Only now is it known which parameters and commands there are, so these two checks of the configuration come late.
    if let Some(line) = engine.config.loadable.unclaimed.first() {
        let why = "Bad directive: neither the server nor a loaded module has this parameter";
        return Err(line.place.error(why).to_string());
    }
    parameters::read(engine);
    match engine.config.wrong_users(&|rule| engine.table.check_rule(rule)).first() {
        Some(error) => Err(error.to_string()),
        None => Ok(()),
    }
}

/// Fails if the configuration names a module, for a server without a host. It must not start as if it had the module.
fn refuse_modules(config: &Config) -> Result<(), String> {
    match config.loadable.lines.first() {
        Some(line) => Err(line.place.error("This program can't load modules").to_string()),
        None => Ok(()),
    }
}

/// MODULE LOAD and LOADEX: loads a module while the server runs. The module must claim all of `parameters`. The error is
/// for the log.
pub fn load(engine: &mut Engine, line: ModuleLine, parameters: Vec<ParameterLine>) -> Result<(), String> {
    let host = engine.hosting.host().ok_or("This program can't load modules")?;
    engine.config.loadable.unclaimed = parameters;
    let result = host.load(engine, &line);
    engine.config.loadable.unclaimed.clear();
    result.map_err(|error| error.reason)?;
    // CONFIG REWRITE writes this line, so that the module is there after a restart.
    engine.config.loadable.lines.push(line);
    // The requests behind this one in its pipeline may name the new commands.
    engine.hosting.state().filtering.is_outdated = true;
    parameters::read(engine);
    Ok(())
}

/// Replaces the arguments of a module for MODULE LIST and CONFIG REWRITE. `None` unless it has been loaded.
pub fn set_arguments(engine: &mut Engine, name: &str, arguments: Vec<Vec<u8>>) -> Option<()> {
    let at = engine.hosting.state().modules.iter().position(|it| it.name == name)?;
    engine.config.loadable.lines.get_mut(at)?.arguments.clone_from(&arguments);
    engine.hosting.state().modules[at].arguments = arguments;
    Some(())
}

/// Fails if this server cannot have a module of this name now. `has_types` says that the module has a data type.
pub fn check(engine: &Engine, name: &str, has_types: bool) -> Result<(), String> {
    // A snapshot under way is made in slices, which cannot save the values of such a type.
    if has_types && (engine.persistence.is_saving() || engine.transfer.is_exporting()) {
        return Err(format!("The module {name} has a data type, so it can't be loaded during a snapshot"));
    }
    engine.config.module_conflict(name, has_types).map_or(Ok(()), Err)
}

/// Adds the commands and types of a module that [`check`] has allowed. All that has a place for each command grows with
/// the table: statistics, permissions, and the events of the audit log.
pub fn add(engine: &mut Engine, Registration { about, module, commands, categories }: Registration) {
    engine.table.add_loaded(module, commands, categories);
    engine.stats.commands.resize(engine.table.rows().len(), Default::default());
    engine.stats.durations.resize(engine.table.rows().len(), None);
    engine.accounts.on_new_commands(&engine.table);
    audit::on_new_commands(engine);
    warn_of(&engine.config, &about);
    if !about.types.is_empty() {
        engine.config.loadable.typed.get_or_insert(about.name);
    }
    engine.hosting.state().modules.push(about);
}

/// Logs which promises of the server no longer hold with this module.
fn warn_of(config: &Config, LoadedModule { name, types, .. }: &LoadedModule) {
    warn!(
        "The module {name} runs inside this process. It can crash it, and no limit applies to its memory or its time."
    );
    if !types.is_empty() {
        warn!(
            "The module {name} has a data type. So snapshots fork and may double the memory, and slots move only key by key."
        );
    }
    if config.trusts_module(name) {
        warn!(
            "The group trusts the module {name}. It keeps only those writes of it that the module replicates."
        );
    }
}
