//! `seawall-sim transcript`: plays transcripts, the simulator's own or a user's.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Args;
use seawall_report::files::Files;
use seawall_sim::bugs::Bug;
use seawall_sim::events::{self, Request};
use seawall_sim::scenario::transcripts::Transcript;
use seawall_sim::scenario::{Judgement, Report, Settings};

use super::reporter::Reporter;
use super::sweep::seeds;
use super::{find_bug, stopwatch};

#[derive(Debug, Args)]
pub struct Transcripts {
    /// Files, directories, or beginnings of the paths that --list prints (default: all that it prints)
    names: Vec<String>,
    /// The seeds, as A..B (B is excluded). A transcript's first failure ends its seeds
    #[arg(long, value_parser = seeds, default_value = "0..1")]
    seeds: Range<u64>,
    /// Inject this bug into the servers (see `list`)
    #[arg(long)]
    bug: Option<String>,
    /// Print faults, roles, votes and the log of the nodes during each run
    #[arg(long)]
    log: bool,
    /// Play with fixed latencies and without small limits, so that the seed hardly matters
    #[arg(long)]
    quiet_world: bool,
    /// Play the recorded transcripts against a region without peers, apart from what that refuses
    #[arg(long)]
    as_region: bool,
    /// Play the recorded transcripts through the proxy port of a group. What that refuses goes to the data port
    #[arg(long, conflicts_with = "as_region")]
    through_proxy: bool,
    /// Print the paths of the transcripts, and play none
    #[arg(long)]
    list: bool,
    #[command(flatten)]
    files: Files,
}

pub fn transcript(arguments: &Transcripts) -> Result<ExitCode, String> {
    let mut chosen = choose(&arguments.names).map_err(|why| why.replace(char::is_control, "?"))?;
    if arguments.as_region {
        chosen = chosen.iter().filter_map(Transcript::as_region).collect();
    }
    if arguments.through_proxy {
        chosen = chosen.iter().filter_map(Transcript::through_proxy).collect();
    }
    chosen.iter_mut().for_each(|transcript| transcript.is_quiet = arguments.quiet_world);
    let bug = find_bug(&arguments.bug)?;
    check_outputs(&arguments.files)?;
    if arguments.list {
        chosen.iter().for_each(|transcript| print_line!("{}", transcript.path()));
        return Ok(ExitCode::SUCCESS);
    }
    let (mut reporter, mut failed) = (Reporter::new(&arguments.files)?, 0);
    for transcript in &chosen {
        let spent = stopwatch();
        reporter.begin(transcript.path(), &[]);
        failed += usize::from(!play(transcript, arguments, bug, &mut reporter)?);
        reporter.end(spent())?;
    }
    print_line!("{} transcripts passed, {failed} failed", chosen.len() - failed);
    Ok(ExitCode::from(u8::from(failed > 0)))
}

fn choose(names: &[String]) -> Result<Vec<Transcript>, String> {
    if names.is_empty() {
        return Ok(Transcript::built_in(""));
    }
    Ok(names.iter().map(|name| find(name)).collect::<Result<Vec<_>, _>>()?.concat())
}

fn find(name: &str) -> Result<Vec<Transcript>, String> {
    if Path::new(name).is_file() {
        return Ok(vec![Transcript::read(name)?]);
    }
    let found = Transcript::built_in(name);
    if found.is_empty() { read_directory(name) } else { Ok(found) }
}

/// The transcripts in the `.txt` files of a directory.
fn read_directory(name: &str) -> Result<Vec<Transcript>, String> {
    let paths = Path::new(name).read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    let paths: BTreeSet<_> = paths.filter(|path| path.extension().is_some_and(|it| it == "txt")).collect();
    if paths.is_empty() {
        return Err(format!("{name}: this is no file, no directory with .txt files, and no path of --list"));
    }
    paths.iter().map(|path| Transcript::read(&path.to_string_lossy())).collect()
}

/// `--junit *.txt` would write over the first file.
fn check_outputs(files: &Files) -> Result<(), String> {
    let is_transcript = |path: &&PathBuf| path.is_file() && path.extension().is_some_and(|it| it == "txt");
    let refuse =
        |path: &PathBuf| Err(format!("{}: results are not written over a .txt file", path.display()));
    files.paths().find(is_transcript).map_or(Ok(()), refuse)
}

/// Returns whether all seeds have passed.
fn play(
    transcript: &Transcript,
    arguments: &Transcripts,
    plant: Option<Bug>,
    reporter: &mut Reporter<'_>,
) -> Result<bool, String> {
    let mut traces = 0_u64;
    for seed in arguments.seeds.clone() {
        let report = run(transcript, Settings { seed, plant }, arguments.log);
        let verdict = reporter.add_transcript(transcript, &report)?;
        if report.judgement != Judgement::Passed {
            print_line!("{} seed {seed}: FAILED\n\n{verdict}\n", transcript.path());
            return Ok(false);
        }
        traces = traces.rotate_left(1) ^ report.trace_hash;
    }
    print_line!("{}: PASSED, trace {traces:016x}", transcript.path());
    Ok(true)
}

fn run(transcript: &Transcript, settings: Settings, has_log: bool) -> Report {
    if !has_log {
        return transcript.run(settings);
    }
    events::record(Request::everything().echo(|line| print_line!("{line}")), || transcript.run(settings)).0
}
