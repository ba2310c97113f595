//! The program `seawall-sim`: repeats one run from its seed, or sweeps many seeds.

mod cli;

use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};
use seawall_scenario::conf::CommandLine;
use seawall_scenario::recipes;

use cli::list::list;
use cli::play::{Play, play};
use cli::run::{Run, run};
use cli::serve::{Serve, serve};
use cli::shrink::{Shrink, shrink};
use cli::sweep::{Sweep, sweep};
use cli::transcript::{Transcripts, transcript};

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Runs Seawall nodes in a deterministic simulation of network, disks and time.
#[derive(Debug, Parser)]
#[command(version, propagate_version = true)]
struct Arguments {
    #[command(subcommand)]
    task: Task,
}

#[derive(Debug, Subcommand)]
enum Task {
    /// Repeat one run exactly, and print its result
    Run(Run),
    /// Run many seeds, and print the first failures with the commands that repeat them
    Sweep(Sweep),
    /// Run a scenario that can also be run against real servers (see ci/jepsen)
    #[command(args_override_self = true, after_help = recipes::list())]
    Play(Box<Play>),
    /// Offer a simulated deployment on local ports, for a program in any language
    #[command(args_override_self = true)]
    Serve(Box<Serve>),
    /// Play transcripts: requests and faults, with the replies that they must get
    Transcript(Transcripts),
    /// Turn a failing seed into a small scenario file for `play`
    Shrink(Shrink),
    /// List the scenarios with what they check, and the injected bugs with the scenarios that find them
    List,
}

/// Parses the arguments. After `play` and `serve` there may be the name of a scenario, or a file that contains one.
fn arguments() -> Result<(Arguments, CommandLine), String> {
    let (mut words, mut command): (Vec<String>, _) = (std::env::args().collect(), CommandLine::default());
    let program = Arguments::command();
    let task = words.get(1).filter(|task| *task == "play" || *task == "serve");
    if let Some(task) = task.and_then(|task| program.find_subcommand(task)) {
        command = CommandLine::read(words.split_off(2), task)?;
        words.extend(command.words.clone());
    }
    Ok((Arguments::parse_from(words), command))
}

fn main() -> ExitCode {
    let outcome = arguments().and_then(|(arguments, command)| match arguments.task {
        Task::Play(arguments) => play(&arguments, &command),
        Task::Serve(arguments) => serve(&arguments),
        Task::Run(arguments) => run(&arguments),
        Task::Sweep(arguments) => sweep(&arguments),
        Task::Shrink(arguments) => shrink(&arguments),
        Task::Transcript(arguments) => transcript(&arguments),
        Task::List => list(),
    });
    outcome.unwrap_or_else(|text| {
        eprintln!("seawall-sim: {text}");
        ExitCode::from(2)
    })
}
