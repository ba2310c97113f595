//! Arguments → configuration → a node on tokio.

mod check;
#[cfg(target_env = "gnu")]
mod glibc;
mod startup;

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use tracing::{error, info, warn};

use seawall::commands;
use seawall::config::Config;
use seawall::config::arguments::{self, Startup};
use seawall::node::{Faults, Node, NodeOptions};
use seawall::runtime::tokio::allocator::Allocator;
use seawall::runtime::tokio::{Tokio, for_tests, host};
use seawall::runtime::{File, Runtime};

use startup::invocation::{self, Invocation};

/// Redis's allocator: its size classes are those that the accounting of memory assumes.
#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

/// Under these names the program is `seawall cli`.
const CLIENT_NAMES: [&str; 3] = ["redis-cli", "valkey-cli", "seawall-cli"];

fn main() -> ExitCode {
    startup::die_on_panic();
    seawall::types::listpack::enable_lean_form();
    let words: Vec<Vec<u8>> = std::env::args_os().map(|word| word.into_encoded_bytes()).collect();
    let program = words.first().map_or("seawall".into(), |word| String::from_utf8_lossy(word).into_owned());
    if CLIENT_NAMES.contains(&program.rsplit('/').next().unwrap_or_default()) {
        return seawall_tools::run(
            ["seawall".into(), "cli".into()].into_iter().chain(std::env::args_os().skip(1)),
        );
    }
    let invocation = Invocation::of(&program, words.iter().skip(1).map(Vec::as_slice).collect());
    if invocation.is_tool() {
        return seawall_tools::run(std::env::args_os());
    }
    if invocation.is_for_tests
        && let Err(e) = for_tests::begin()
    {
        return complain(&format!("Can't start a thread: {e}"));
    }
    match arguments::parse(&invocation.arguments) {
        Ok(Startup::Version) => {
            let format = std::env::var("SEAWALL_VERSION_FORMAT").ok();
            print(&startup::version_line(invocation::wants_version_of_redis(&program, format.as_deref())))
        }
        Ok(Startup::CheckRdb(file)) => match startup::check_rdb(&file) {
            Ok(report) => print_verdict(&report.to_string(), report.is_sound()),
            Err(text) => complain(&text),
        },
        Ok(Startup::Help) => print(&invocation::help(&program)),
        Ok(Startup::CheckAof(wanted)) if wanted.fix && invocation.is_link => check_aof_and_ask(&wanted),
        Ok(Startup::CheckAof(wanted)) => check_aof(&wanted),
        Ok(Startup::Run(mut sources)) => {
            sources.is_sentinel |= arguments::is_sentinel(&program);
            let ended = match invocation.checks_config {
                true => startup::dry_run::check(&sources).map(|text| print(&text)),
                false => {
                    seawall::types::listpack::name_sweep::enable();
                    startup::load(&sources).map(serve)
                }
            };
            ended.unwrap_or_else(|text| complain(&text))
        }
        Err(text) => complain(&format!("{text}\n\n{}", invocation::help(&program))),
    }
}

/// redis-check-aof asks before it cuts a file, and scripts answer it.
fn check_aof_and_ask(wanted: &arguments::CheckAof) -> ExitCode {
    if check_aof(&arguments::CheckAof { fix: false, until: None, ..wanted.clone() }) == ExitCode::SUCCESS {
        return if wanted.until.is_some() { check_aof(wanted) } else { ExitCode::SUCCESS };
    }
    let _ = write!(std::io::stdout(), "--fix will cut off what is damaged. Continue? [y/N]: ");
    let (_, mut answer) = (std::io::stdout().flush(), String::new());
    match std::io::stdin().read_line(&mut answer) {
        Ok(_) if answer.starts_with(['y', 'Y']) => check_aof(wanted),
        _ => complain("Aborting..."),
    }
}

fn check_aof(wanted: &arguments::CheckAof) -> ExitCode {
    let cut: check::Cut = |file, length, copy, directory| {
        Tokio::run(async move {
            copy.sync().await?;
            Tokio::sync_directory(&directory).await?;
            file.set_length(length)?;
            file.sync().await.map(drop)
        })?
    };
    let checked = check::aof(wanted, cut).map(|outcome| (outcome.text, outcome.is_valid));
    match checked {
        Ok((text, is_sound)) => print_verdict(&text, is_sound),
        Err(text) => complain(&text),
    }
}

fn print(text: &str) -> ExitCode {
    // A reader that has gone away needs no text.
    let _ = writeln!(std::io::stdout(), "{}", text.trim_end());
    ExitCode::SUCCESS
}

fn print_verdict(text: &str, is_sound: bool) -> ExitCode {
    let printed = print(text);
    if is_sound { printed } else { ExitCode::FAILURE }
}

fn complain(text: &str) -> ExitCode {
    let _ = writeln!(std::io::stderr(), "{}", text.trim_end());
    ExitCode::FAILURE
}

/// Runs the node until it is told to end.
fn serve(mut loaded: startup::Loaded) -> ExitCode {
    if let Err(text) = startup::prepare_process(&mut loaded.config) {
        return complain(&text);
    }
    startup::announce(&loaded);
    let mut config = loaded.config;
    fit_maxclients(&mut config);
    let pid_file = startup::pid_file(&config);
    let log_is_file = !config.logfile.is_empty();
    let config_file = loaded.config_file.clone();
    startup::set_process_title(&config, &config_file);
    // The kernel would close the sockets of a killed member later, and so delay the election.
    if !config.group.is_enabled() {
        seawall::runtime::tokio::combine_system_calls();
    }
    let hooks = config.may_have_modules().then_some(seawall_loadable::SLEEP_HOOKS);
    let options = NodeOptions {
        identity: startup::identity(&loaded.config_file),
        table: commands::table_for(&config).with_host(seawall_loadable::new_host),
        host: Box::new(move |apply, config| startup::apply_change(apply, config, &config_file)),
        config,
        faults: Faults::default(),
    };
    let ended = Tokio::run_with_hooks(hooks, run_node(options, pid_file));
    seawall_loadable::shut_down((!matches!(ended, Ok(Ok(())))).into());
    match ended {
        Ok(Ok(())) => {
            info!("Seawall is now ready to exit, bye bye...");
            ExitCode::SUCCESS
        }
        Ok(Err(e)) | Err(e) => {
            error!("{e}");
            if log_is_file {
                // An operator who starts the program by hand looks here.
                return complain(&e.to_string());
            }
            ExitCode::FAILURE
        }
    }
}

/// Raises the limit of open files, and lowers `maxclients` if that is not enough.
fn fit_maxclients(config: &mut Config) {
    let (wanted, threads) = (config.maxclients, config.extra_threads_max(Tokio::cores()));
    config.maxclients = startup::allow_clients(config);
    if config.maxclients < wanted {
        let cause = if threads > 0 {
            " I/O threads need some too; io-threads 1 leaves those to clients."
        } else {
            ""
        };
        warn!(
            "You requested maxclients of {wanted} but the limit of open files allows only {}.{cause}",
            config.maxclients
        );
    }
}

async fn run_node(options: NodeOptions, pid_file: Option<PathBuf>) -> std::io::Result<()> {
    let node = Node::<Tokio>::start(options)?;
    for_tests::tell_listening();
    // Only now: a node that already holds our addresses keeps its file.
    let pid_file = pid_file.filter(|path| startup::write_pid_file(path));
    let ended = end_of(&node).await;
    // A script may start the next server as soon as the pid file is gone. The end of the process would release the lock
    // only after the kernel has freed all memory, which can take seconds.
    if ended.is_ok() {
        node.unlock_aof();
    }
    if let Some(path) = pid_file {
        startup::remove_pid_file(&path);
    }
    // The end of the process frees all memory at once. Freed key by key, millions of them take seconds.
    std::mem::forget(node);
    ended
}

/// Waits until a client or a signal ends the node. A signal does not, if something has to be saved and cannot be; a second one does.
async fn end_of(node: &Node<Tokio>) -> std::io::Result<()> {
    loop {
        let signal = tokio::select! {
            biased;
            ended = node.stopped() => return ended,
            signal = host::termination() => signal?,
        };
        info!("Received {signal} scheduling shutdown...");
        let how = node.inspect(|engine| startup::on_signal(&engine.config, signal));
        if !node.on_signal(signal == "SIGINT", how) {
            return Err(std::io::Error::other("You insist... exiting now."));
        }
    }
}
