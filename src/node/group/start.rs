//! Reads group.state, and opens the port on which a member answers as a sentinel.
//!
//! That port has an engine of its own, without data. So it answers while the member loads, runs a script or has no
//! majority, and its clients can reach nothing else.

use std::io;
use std::path::PathBuf;
use std::rc::Rc;

use seawall_config::Config;
use seawall_engine::Engine;
use seawall_engine::table::CommandTable;
use seawall_ha::group::{Group, GroupFaults, STATE_FILE, Settings};
use seawall_runtime::{File, OpenMode, Runtime};
use tracing::info;

use crate::clock::now;
use crate::config_file::remove_leftovers;
use crate::listeners::{self, Listeners};
use crate::shared::Shared;

/// The commands on the sentinel's port.
const SENTINEL_COMMANDS: [&str; 14] = [
    "auth",
    "client",
    "command",
    "hello",
    "info",
    "ping",
    "psubscribe",
    "punsubscribe",
    "quit",
    "reset",
    "role",
    "sentinel",
    "subscribe",
    "unsubscribe",
];

/// Serves the clients of some listeners.
pub(super) type Accept<R> = fn(&Rc<Shared<R>>, Listeners<R>);

/// What a member holds as long as it runs.
pub(crate) struct Resources<R: Runtime> {
    /// CONFIG SET may change `dir`, and the file must stay with the AOF.
    pub(super) state_path: PathBuf,
    listeners: Listeners<R>,
}

/// Gives the engine its group, if it has one. Call it before the data are loaded.
pub(crate) fn load<R: Runtime>(engine: &mut Engine, faults: GroupFaults) -> io::Result<Option<Resources<R>>> {
    let state_path = engine.config.in_directory(STATE_FILE);
    if !engine.config.group.is_enabled() {
        return refuse_member::<R>(&engine.config, state_path).map(|()| None);
    }
    let settings =
        Settings::of(&engine.config).map_err(|why| io::Error::new(io::ErrorKind::InvalidInput, why))?;
    let listeners = listen::<R>(&engine.config, settings.sentinel_port)?;
    let saved = match R::read_file(&state_path) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => None,
        read => Some(read.map_err(|e| io::Error::new(e.kind(), format!("Can't read {STATE_FILE}: {e}")))?),
    };
    remove_leftovers::<R>(&state_path);
    let mut group =
        Group::new(settings, saved.as_deref(), std::array::from_fn(|_| R::random() as u8), R::now());
    group.faults = faults;
    if saved.is_some() {
        group.on_state_file_read(R::open(&state_path, OpenMode::Read)?.created_at().map(|at| at.0));
    }
    info!(
        "This server is to be a member of the group {}, with the disk ID {}.",
        group.settings.name,
        group.disk()
    );
    engine.start_group(group, now::<R>());
    Ok(Some(Resources { state_path, listeners }))
}

/// Checks what [`load`] does, without a listener. Returns the port on which a member answers as a sentinel.
pub(crate) fn dry_run<R: Runtime>(config: &Config) -> io::Result<Option<u16>> {
    if !config.group.is_enabled() {
        return refuse_member::<R>(config, config.in_directory(STATE_FILE)).map(|()| None);
    }
    let settings = Settings::of(config).map_err(|why| io::Error::new(io::ErrorKind::InvalidInput, why))?;
    Ok(Some(settings.sentinel_port))
}

/// What a server by itself appends would look like entries of the group if it became a member again.
fn refuse_member<R: Runtime>(config: &Config, state_path: PathBuf) -> io::Result<()> {
    if !config.appendonly || config.sentinel.is_some() || R::open(&state_path, OpenMode::Read).is_err() {
        return Ok(());
    }
    Err(io::Error::other(format!(
        "This directory belongs to a member of a group, and the parameter 'group' is missing. Add it. To use the \
         data without the group, remove {}.",
        state_path.display()
    )))
}

fn listen<R: Runtime>(config: &Config, port: u16) -> io::Result<Listeners<R>> {
    let opened = listeners::open_tcp::<R>(&listeners::addresses_at::<R>(config, port)?, config.tcp_backlog)
        .map_err(|e| {
        io::Error::new(e.kind(), format!("{e} (sentinel port of the group, see group-sentinel-port)"))
    })?;
    let (tcp, tls) = if config.tls.replication { (Vec::new(), opened) } else { (opened, Vec::new()) };
    Ok(Listeners { tcp, tls, unix: None })
}

impl<R: Runtime> Resources<R> {
    /// Starts to answer as a sentinel. Returns the state of that service, and the path of group.state.
    pub(super) fn start_sentinel(
        self,
        shared: &Shared<R>,
        accept_from: Accept<R>,
    ) -> (Rc<Shared<R>>, PathBuf) {
        let engine = sentinel_engine::<R>(&shared.engine.borrow());
        let sentinel =
            Rc::new(Shared::new(engine, Box::new(|_, _| Ok(())), shared.faults, shared.tls.clone()));
        accept_from(&sentinel, self.listeners);
        (sentinel, self.state_path)
    }
}

fn sentinel_engine<R: Runtime>(member: &Engine) -> Engine {
    let mut config = Config::of_sentinel();
    config.port = member.group.as_ref().map_or(config.port, |state| state.group.settings.sentinel_port);
    config.protected_mode = member.config.protected_mode && member.accounts.is_open();
    (config.requirepass, config.maxclients) =
        (member.config.group.sentinel_pass.clone(), member.config.maxclients);
    let commands = member.table().rows().iter().map(|row| row.command);
    let table = CommandTable::of(commands.filter(|command| SENTINEL_COMMANDS.contains(&command.name)));
    Engine::new(config, table, member.identity.clone(), R::random())
}
