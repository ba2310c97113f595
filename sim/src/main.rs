//! The program `seawall-sim`: tests a user's program under faults, repeats one run from its seed, or sweeps many seeds.

mod cli;
#[cfg(target_env = "gnu")]
#[path = "../../src/glibc.rs"]
mod glibc;

use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};
use seawall_scenario::conf::CommandLine;
use seawall_scenario::recipes;
use seawall_sim::serve::program::{SUPERVISE, supervise};

use cli::list::list;
use cli::play::{Play, play};
use cli::run::{Run, run};
use cli::serve::{Serve, serve};
use cli::shrink::{Shrink, shrink};
use cli::sweep::{Sweep, sweep};
use cli::test::{Test, test};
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
    /// Run your program under each kind of failure, and say what that has done to it
    #[command(args_override_self = true, after_help = cli::test::AFTER_HELP)]
    Test(Box<Test>),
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
    /// Make a failing run smaller: within its scenario, or as a scenario file for `play`
    Shrink(Shrink),
    /// List the scenarios with what they check, and the injected bugs with the scenarios that find them
    List,
}

/// Parses the arguments. After `play`, `serve` and `test` there may be the name of a scenario, or a file that contains one.
fn arguments(mut words: Vec<String>) -> Result<(Arguments, CommandLine), String> {
    let (program, mut command) = (Arguments::command(), CommandLine::default());
    let tested = words.iter().position(|word| word == "--").map(|at| words.split_off(at)).unwrap_or_default();
    let task = words
        .get(1)
        .filter(|task| *task == "play" || *task == "serve" || *task == "test" && !tested.is_empty());
    if let Some(task) = task.and_then(|task| program.find_subcommand(task)) {
        command = CommandLine::read(words.split_off(2), task)?;
        words.extend(command.words.clone());
    }
    Ok((Arguments::parse_from([words, tested].concat()), command))
}

fn execute(words: Vec<String>) -> Result<ExitCode, String> {
    if let [_, task, program, arguments @ ..] = &words[..]
        && task == SUPERVISE
    {
        return Ok(supervise(program, arguments).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS));
    }
    let (arguments, command) = arguments(words)?;
    match arguments.task {
        Task::Test(arguments) => test(&arguments, &command),
        Task::Play(arguments) => play(&arguments, &command),
        Task::Serve(arguments) => serve(&arguments, &command),
        Task::Run(arguments) => run(&arguments),
        Task::Sweep(arguments) => sweep(&arguments),
        Task::Shrink(arguments) => shrink(&arguments),
        Task::Transcript(arguments) => transcript(&arguments),
        Task::List => list(),
    }
}

fn main() -> ExitCode {
    let words = std::env::args_os()
        .map(|word| word.into_string().map_err(|_| "an argument is not in UTF-8".to_owned()));
    words.collect::<Result<_, _>>().and_then(execute).unwrap_or_else(|text| {
        eprintln!("seawall-sim: {text}");
        ExitCode::from(2)
    })
}
