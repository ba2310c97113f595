//! The tools that are subcommands of the program: `seawall cli`, `console`, `playground`, `test-server`, `doctor`,
//! `backup`, `restore`, `copy`, `cluster`, `rebalance` and `check-module`.
//!
//! They are clients and work on files. They never run in the simulator, so they use threads, sockets and
//! files directly.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "the tools are not simulated")]

mod address;
mod backup;
mod check_module;
mod cli;
mod cluster;
mod connection;
mod console;
mod copy;
mod deployment;
mod doctor;
mod flex;
mod habits;
mod indexes;
mod modules;
mod platform;
mod playground;
mod prompt;
mod rate;
mod regions;
mod replies;
mod restore;
mod rights;
mod settings;
mod storage;
mod test_server;
mod tls;
mod triggers;
mod users;

use std::ffi::OsString;
use std::process::ExitCode;

use clap::error::ErrorKind;
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};

/// The tools.
#[derive(Parser)]
#[command(name = "seawall")]
enum Tool {
    Cli(Box<cli::Arguments>),
    Console(console::Arguments),
    Playground(playground::Arguments),
    TestServer(test_server::Arguments),
    Doctor(doctor::Arguments),
    Backup(backup::Arguments),
    Restore(restore::Arguments),
    Copy(Box<copy::Arguments>),
    Cluster(cluster::Arguments),
    Rebalance(cluster::Rebalance),
    CheckModule(check_module::Arguments),
}

/// The command lines of all tools, from which help, completions and the man page are made.
pub fn command() -> clap::Command {
    with_help_on_addresses(Tool::command())
}

fn with_help_on_addresses(command: clap::Command) -> clap::Command {
    match habits::Place::of(&command) {
        Some(_) => command.after_help(habits::HELP),
        None => command.mut_subcommands(with_help_on_addresses),
    }
}

/// Whether a tool has this name.
pub fn is_tool(name: &str) -> bool {
    Tool::has_subcommand(name)
}

/// Runs the tool that the arguments name. The first argument is the program.
pub fn run(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    let ended = match parse(&arguments).unwrap_or_else(|error| exit_with(&error, &arguments)) {
        Tool::Cli(arguments) => Ok(cli::run(*arguments)),
        Tool::Console(arguments) => console::run(arguments),
        Tool::Playground(arguments) => playground::run(arguments),
        Tool::TestServer(arguments) => test_server::run(arguments),
        Tool::Doctor(arguments) => doctor::run(arguments),
        Tool::Backup(arguments) => backup::run(arguments),
        Tool::Restore(arguments) => restore::run(arguments),
        Tool::Copy(arguments) => copy::run(*arguments),
        Tool::Cluster(arguments) => Ok(cluster::run(arguments)),
        Tool::Rebalance(arguments) => Ok(cluster::run_rebalance(arguments)),
        Tool::CheckModule(arguments) => Ok(check_module::run(arguments)),
    };
    ended.unwrap_or_else(|message| {
        eprintln!("{}", habits::without_passwords(&message, &arguments));
        ExitCode::FAILURE
    })
}

fn parse(arguments: &[OsString]) -> Result<Tool, clap::Error> {
    let (command, mut words) = (command(), arguments.to_vec());
    if let Some(tool) = arguments.get(1).and_then(|name| command.find_subcommand(name)) {
        let task = arguments.get(2).and_then(|name| tool.find_subcommand(name));
        let rest = habits::rewritten(task.unwrap_or(tool), &words.split_off(2 + usize::from(task.is_some())));
        words.extend(rest.map_err(|why| clap::Error::raw(ErrorKind::InvalidValue, why + "\n"))?);
    }
    Tool::from_arg_matches(&command.try_get_matches_from(words)?)
}

/// Prints the help or the error. clap's status for an error is 2, by which the doctor reports dangers. That of
/// redis-cli is 1.
fn exit_with(error: &clap::Error, arguments: &[OsString]) -> ! {
    if !error.use_stderr() {
        error.exit();
    }
    let (text, status) = match arguments.get(1).and_then(|name| name.to_str()) {
        Some("cli") => (cli::refusal(error), 1),
        Some("doctor") => (None, doctor::CANNOT_EXAMINE.into()),
        _ => (None, error.exit_code()),
    };
    eprint!("{}", habits::without_passwords(&text.unwrap_or_else(|| error.to_string()), arguments));
    std::process::exit(status)
}
