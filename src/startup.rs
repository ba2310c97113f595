//! What happens before a node serves: reading the configuration, leaving the terminal, the pid file, the first lines of the log.

pub mod dry_run;
mod files;
pub mod invocation;
mod loading;
mod logging;
mod otel;
mod sentinel;
mod spelling;
mod valid_form;

use std::path::{Path, PathBuf};

use tracing::{info, warn};

use seawall::config::arguments::Sources;
use seawall::config::{Apply, Config, Endpoint, OomScoreAdj, Supervised};
use seawall::dump::Limits;
use seawall::engine::{Identity, REDIS_VERSION, Shutdown};
use seawall::persistence::rdb::{Check, Report};
use seawall::runtime::tokio::Tokio;
use seawall::runtime::tokio::oom::{self, OomScores, set_oom_scores};
use seawall::runtime::tokio::supervisor::{Supervisor, supervised_by};
use seawall::runtime::tokio::{allocator, host};
use seawall::runtime::{File, OpenMode, Runtime};
use seawall::types::HashKey;

pub use loading::Loaded;

/// How much of a file is read at once where it is checked.
const CHECK_CHUNK_BYTES: usize = 1 << 20;

/// What `shutdown-on-sigterm` or `shutdown-on-sigint` asks for.
pub fn on_signal(config: &Config, signal: &str) -> Shutdown {
    let name = if signal == "SIGINT" { "shutdown-on-sigint" } else { "shutdown-on-sigterm" };
    let wanted = config.get(&[name.as_bytes()]);
    let words = wanted.first().map_or(&b""[..], |(_, words)| words);
    let has = |word: &str| words.split(|byte| *byte == b' ').any(|given| given == word.as_bytes());
    let save = (has("save") || has("nosave")).then(|| has("save"));
    Shutdown { save, now: has("now"), force: has("force") }
}

/// A panic is a mistake of this program: it must not go on with data that it may have half changed.
pub fn die_on_panic() {
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        tracing::error!("=== SEAWALL BUG REPORT: {panic} ===");
        report(panic);
        host::abort();
    }));
}

/// `seawall --version`. In the form of Redis, `v=` has the version that Seawall is compatible with, and `sha=` follows it.
pub fn version_line(is_as_redis: bool) -> String {
    match is_as_redis {
        true => format!(
            "Redis server v={REDIS_VERSION} sha=00000000:0 malloc=jemalloc bits=64 build=0 seawall={}",
            env!("CARGO_PKG_VERSION")
        ),
        false => format!(
            "Seawall server v={} redis={REDIS_VERSION} malloc=jemalloc bits=64",
            env!("CARGO_PKG_VERSION")
        ),
    }
}

/// `seawall --check-rdb FILE`. The error is a text for the operator.
pub fn check_rdb(name: &str) -> Result<Report, String> {
    let unreadable = |e| format!("Cannot read {name}: {e}");
    let file = Tokio::open(Path::new(name), OpenMode::Read).map_err(unreadable)?;
    let limits = Limits::of(&Config::default(), HashKey::new(Tokio::random(), Tokio::random()))
        .with_types(seawall::commands::table().loaders().with_unknown());
    let length = file.length().map_err(unreadable)?;
    let mut check = Check::new(limits, length, Tokio::wall_clock().millis());
    let (mut buffer, mut offset) = (vec![0; CHECK_CHUNK_BYTES], 0);
    loop {
        let count = file.read_at(&mut buffer, offset).map_err(unreadable)?;
        offset += count as u64;
        if count == 0 || !check.feed(&buffer[..count]) {
            return Ok(check.finish());
        }
    }
}

/// Reads file, standard input and options, in this order. The error is a text for the operator.
pub fn load(sources: &Sources) -> Result<Loaded, String> {
    let (loaded, mistakes) = loading::load(sources, open_writable, 1)?;
    mistakes.into_iter().next().map_or(Ok(loaded), Err)
}

/// Creates the file if there is none.
fn open_writable(file: &Path) -> std::io::Result<()> {
    Tokio::open(file, OpenMode::ReadWrite).map(drop)
}

/// Working directory, background, log. The error is a text for the operator.
pub fn prepare_process(config: &mut Config) -> Result<(), String> {
    check_platform(config)?;
    enter_first_directory(config)?;
    let file = logging::file(config, open_writable)?;
    files::keep_tls_pipes(config)?;
    // Only now, since a process in the background cannot show what is wrong.
    let supervisor = supervisor(config.supervised).found();
    if config.daemonize && supervisor == Supervisor::Nobody {
        host::daemonize().map_err(|e| format!("Can't daemonize: {e}"))?;
    }
    supervised_by(supervisor);
    logging::start(file, config);
    if config.get(&[b"disable-thp"]).first().is_some_and(|(_, value)| value == b"yes") {
        allocator::avoid_huge_pages();
    }
    if let Err(e) = set_oom_scores(oom_scores(config)) {
        warn!("Unable to write oom_score_adj: {e}");
    }
    Ok(())
}

/// Refuses a parameter that cannot work on this system.
fn check_platform(config: &Config) -> Result<(), String> {
    match oom::UNSUPPORTED {
        Some(reason) if oom_scores(config).is_some() => Err(reason.into()),
        _ => Ok(()),
    }
}

fn enter_first_directory(config: &mut Config) -> Result<(), String> {
    if config.dir.is_empty() {
        config.dir = ".".to_owned();
    }
    enter_directory(config).map_err(|e| {
        let reason = format!("Can't chdir to '{}': {}", config.dir, host::reason(&e));
        config.refusal("dir", reason + ". Create the directory, or set another one")
    })
}

/// The first lines of the log.
pub fn announce(loaded: &Loaded) {
    info!("oO0OoO0OoO0Oo Seawall is starting oO0OoO0OoO0Oo");
    let (version, pid) = (env!("CARGO_PKG_VERSION"), host::process_id());
    info!("Seawall version={version}, redis={REDIS_VERSION}, bits=64, pid={pid}, just started");
    match loaded.config_file.as_str() {
        "" if loaded.is_default => warn!(
            "Warning: no config file specified, using the default config. In order to specify a config file use \
             seawall /path/to/redis.conf"
        ),
        "" => info!("Configuration loaded"),
        file => info!("Configuration loaded from {file}"),
    }
    for warning in &loaded.warnings {
        warn!("{warning}");
    }
    if let Ok(collector) = Endpoint::parse(&loaded.config.trace_environment.endpoint) {
        info!(
            "Traces go to {}, as the environment says. 'otlp-endpoint \"\"' turns them off.",
            collector.authority
        );
    }
    let (mode, port) = mode_and_port(&loaded.config);
    info!("Running mode={mode}, port={port}.");
    if loaded.config.always_show_logo {
        for line in banner(port, pid) {
            info!("{line}");
        }
    }
}

fn mode_and_port(config: &Config) -> (&'static str, u16) {
    match (config.proxy.is_sidecar(), config.proxy.port) {
        (true, 0) => ("sidecar", config.proxy.tls_port),
        (true, port) => ("sidecar", port),
        (false, _) => (config.mode(), config.main_port()),
    }
}

/// `PID: ` and the number are what test harnesses of Redis wait for.
fn banner(port: u16, pid: u32) -> [String; 4] {
    [
        r"  ~~   ~~   ~~   ~~".to_owned(),
        format!(r" ~  ~ ~  ~ ~  ~ ~  ~     Port: {port}"),
        format!(r"|__|__|__|__|__|__|__|    PID: {pid}"),
        format!(r"|_|__|__|__|__|__|__|_|   Seawall {}", env!("CARGO_PKG_VERSION")),
    ]
}

/// Who supervises, as `supervised` says.
pub fn supervisor(configured: Supervised) -> Supervisor {
    match configured {
        Supervised::No => Supervisor::Nobody,
        Supervised::Auto => Supervisor::Auto,
        Supervised::Systemd => Supervisor::Systemd,
        Supervised::Upstart => Supervisor::Upstart,
    }
}

/// As Redis: there is a pid file if one is named or the process runs in the background.
pub fn pid_file(config: &Config) -> Option<PathBuf> {
    const IN_BACKGROUND: &str = "/var/run/seawall.pid";
    match config.pidfile.as_str() {
        "" => config.daemonize.then(|| IN_BACKGROUND.into()),
        path => Some(path.into()),
    }
}

/// Writes it; false if that is not possible.
pub fn write_pid_file(path: &Path) -> bool {
    let text = format!("{}\n", host::process_id());
    let written = Tokio::open(path, OpenMode::ReadWrite).and_then(|file| {
        file.set_length(0)?;
        file.append(text.as_bytes())
    });
    if let Err(e) = &written {
        warn!("Failed to write PID file {}: {e}", path.display());
    }
    written.is_ok()
}

/// Removes it when the node has ended.
pub fn remove_pid_file(path: &Path) {
    info!("Removing the pid file.");
    // It may have been removed already.
    let _ = Tokio::remove(path);
}

/// What the node knows of its process.
pub fn identity(config_file: &str) -> Identity {
    let executable = host::executable();
    Identity {
        process_id: host::process_id(),
        executable,
        config_file: config_file.to_owned(),
        os: host::os_name(),
        system_memory_bytes: host::system_memory_bytes(),
        memory_limit_bytes: host::memory_limit_bytes(),
        ..Identity::default()
    }
}

/// `proc-title-template` filled in: what `ps` shows.
fn process_title(config: &Config, config_file: &str) -> String {
    let first = config.bind.first().map_or("*", |address| address.trim_start_matches('-'));
    let (mode, port) = mode_and_port(config);
    let listens = match (port, config.unixsocket.as_str()) {
        (0, path) => path.to_owned(),
        (port, _) => format!("{first}:{port}"),
    };
    let values = [
        ("{title}", "seawall".to_owned()),
        ("{listen-addr}", listens),
        ("{server-mode}", if mode == "standalone" { String::new() } else { format!("[{mode}]") }),
        ("{port}", config.port.to_string()),
        ("{tls-port}", config.tls.port.to_string()),
        ("{unixsocket}", config.unixsocket.clone()),
        ("{config-file}", config_file.to_owned()),
    ];
    let fill = |title: String, (name, value): &(&str, String)| title.replace(name, value);
    values.iter().fold(config.proc_title_template.clone(), fill).trim_end().to_owned()
}

/// Shows what this process is, if `set-proc-title` allows it.
pub fn set_process_title(config: &Config, config_file: &str) {
    if config.set_proc_title
        && let Err(e) = host::set_process_title(&process_title(config, config_file))
    {
        tracing::debug!("Can't set the process title: {e}");
    }
}

/// Raises the limit of open files for `maxclients`. Returns how many clients the limit allows.
pub fn allow_clients(config: &Config) -> u32 {
    /// A client of a proxy has a link to each shard that it uses.
    const LINKS_WANTED: u32 = 16;
    let (wanted, threads) = (config.maxclients, config.extra_threads_max(Tokio::cores()));
    if !config.proxy.is_enabled() {
        return host::allow_clients(wanted, threads);
    }
    // It needs its own socket and one link. A member may also have the other end of a link.
    let sockets_min = if config.proxy.is_sidecar() { 2 } else { 3 };
    wanted.min(host::allow_clients(wanted.saturating_mul(2 + LINKS_WANTED), threads) / sockets_min).max(1)
}

/// Puts a change by CONFIG SET into force where it concerns the process. An error: what the client is told.
pub fn apply_change(apply: Apply, config: &mut Config, config_file: &str) -> Result<(), String> {
    match apply {
        Apply::ProcessTitle | Apply::Listeners => set_process_title(config, config_file),
        Apply::Logging => logging::apply(config),
        Apply::Directory => enter_directory(config).map_err(|e| host::reason(&e))?,
        Apply::MaxClients => {
            let served = allow_clients(config);
            if served < config.maxclients {
                return Err(format!(
                    "The operating system is not able to handle the specified number of clients, try with {served}"
                ));
            }
        }
        Apply::IoThreads => {
            let served = allow_clients(config);
            if served < config.maxclients {
                return Err(format!(
                    "The limit of open files is too low for these threads and maxclients, try with maxclients {served}"
                ));
            }
        }
        Apply::OomScore => {
            check_platform(config)?;
            set_oom_scores(oom_scores(config)).map_err(|e| {
                warn!("Unable to write oom_score_adj: {e}");
                "Failed to set current oom_score_adj. Check server logs."
            })?;
        }
        _ => {}
    }
    Ok(())
}

/// What `oom-score-adj` asks for. The third score is for processes that save, of which there are none here.
fn oom_scores(config: &Config) -> Option<OomScores> {
    let [primary, replica, _] = config.oom_score_adj_values.0;
    let is_relative = match config.oom_score_adj {
        OomScoreAdj::No => return None,
        OomScoreAdj::Yes | OomScoreAdj::Relative => true,
        OomScoreAdj::Absolute => false,
    };
    Some(OomScores { primary, replica, is_relative })
}

/// Changes to the directory that `dir` names, and makes `dir` absolute.
fn enter_directory(config: &mut Config) -> std::io::Result<()> {
    host::change_directory(Path::new(&config.dir))?;
    config.dir = host::current_directory()?.display().to_string();
    Ok(())
}
