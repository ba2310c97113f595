//! Plays transcripts: requests with the replies that they must get. They judge what no model of the simulator knows.
//!
//! | folder | its replies are | played by |
//! |---|---|---|
//! | `tests/transcripts/` | recorded from Redis and Valkey | `local` |
//! | `sim/transcripts/` | what the manual says of a deployment under faults | `deployed`, with `commands` for the faults |
//!
//! `pairs` uses the same deployments, and starts two activities at once in them.

mod as_region;
mod commands;
mod deployed;
mod file_commands;
mod layout;
mod local;
mod mistakes;
pub(super) mod pairs;
mod socket;
mod sources;
pub(super) mod starts;
mod through_proxy;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use seawall_checker::History;
use seawall_transcript::{Identity, Recording, Script, Servers};

use super::harness::{self, Judged};
use super::{Judgement, Report, Scenario, Settings};
use crate::bugs::Bug;
use crate::events::{Rule, printable};
use crate::options::Options;
use crate::probe;
use crate::simulation::Simulation;
use layout::Layout;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "transcripts",
    about: "One in twenty of the transcripts, with I/O threads and small limits. Each reply is as recorded from real \
        servers, or as the manual says of a deployment under faults.",
    run: run_part,
};

const AS_WRITTEN: Rule = Rule::new("as-written", "The servers reply as the transcript says.");

/// The path and the text of each transcript, in a program that may be installed without its sources.
const EMBEDDED: &[(&str, &str)] = &include!(concat!(env!("OUT_DIR"), "/transcripts.rs"));
const PROJECT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
/// The text of each transcript of the project, by its path.
static BUILT_IN: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| match EMBEDDED {
    [] => sources::read(PROJECT.as_ref()).unwrap_or_else(|error| {
        panic!(
            "this build reads transcripts from {PROJECT}, and only a release build has them inside: {error}"
        )
    }),
    all => all.iter().map(|(path, text)| (path.to_string(), text.to_string())).collect(),
});
/// The time that each segment, sync and lookup takes in a quiet world.
const QUIET_LATENCY: Range<Duration> = Duration::from_micros(1000)..Duration::from_micros(1001);
/// This many successive seeds play each transcript once.
const PARTS: usize = 20;
/// The transcripts below `tests/transcripts/` that need a real machine.
const LEFT_OUT: &[&str] = &[
    // Their values are too large for tiny slices, and compressed sizes depend on the real size of a block.
    "bloom/budget.txt",
    "bloom/compression.txt",
    "bloom/payload-limits.txt",
    "cuckoo/repeated.txt",
    "maxmemory/budget.txt",
    "maxmemory/reserve.txt",
    // Simulated scripts take another time.
    "maxmemory/long-script.txt",
    "scripting/busy.txt",
    "scripting/turns.txt",
    // The program does these things, and the simulator runs only the node.
    "sentinel/scripts.txt",
    "server/config-in-force.txt",
    "server/shutdown.txt",
    // Its long reply would take too many of the simulator's tiny slices.
    "cluster/time-series.txt",
];
/// Their replies show what small limits change: how a value is stored, and how many documents a query waits for.
const NEED_REAL_LIMITS: &[&str] = &["array/cursor.txt", "search/small-index-among-other-keys.txt"];

/// A transcript that the simulator can play. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Transcript {
    path: Arc<str>,
    script: Arc<Script>,
    layout: Option<Arc<Layout>>,
    /// Whether it is played with fixed latencies, and without small limits.
    #[doc(hidden)]
    pub is_quiet: bool,
    main: Main,
}

/// What the main server of a recorded transcript is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Main {
    Plain,
    /// A region without peers.
    Region,
    /// The only member of a group, whose clients use its proxy port.
    Proxied,
}

impl Transcript {
    /// The transcripts of the project whose paths begin with this text.
    pub fn built_in(start: &str) -> Vec<Transcript> {
        playable().filter(|(path, _)| path.starts_with(start)).map(parse_built_in).collect()
    }

    /// Reads a file. An error names it, with the line and the cause.
    pub fn read(path: &str) -> Result<Transcript, String> {
        let text = seawall_base::text::lines::plain(&seawall_scenario::conf::read_text(path.as_ref())?);
        let text = text.ok_or_else(|| format!("{path}: the text is neither UTF-8 nor UTF-16"))?;
        let transcript = Transcript::parse(path, &mistakes::tidy(&text))?;
        mistakes::check(&transcript.script, transcript.layout.as_deref())
            .map_err(|why| format!("{path}:{why}"))?;
        Ok(transcript)
    }

    /// Parses the text of the file with this path.
    fn parse(path: &str, text: &str) -> Result<Transcript, String> {
        let script = Script::parse(text).map_err(|error| format!("{path}:{error}"))?;
        let layout = Layout::of(&script).map_err(|error| format!("{path}: {error}"))?;
        if script.steps.is_empty() {
            return Err(format!("{path}: there is no request"));
        }
        Ok(Transcript {
            path: path.into(),
            script: Arc::new(script),
            layout: layout.map(Arc::new),
            is_quiet: false,
            main: Main::Plain,
        })
    }

    /// What a region without peers must pass of it, if anything.
    #[doc(hidden)]
    pub fn as_region(&self) -> Option<Transcript> {
        let script = Arc::new(as_region::permitted(&self.path, &self.script)?);
        Some(Transcript { script, main: Main::Region, ..self.clone() })
    }

    /// What a proxy port must pass of it, if anything.
    #[doc(hidden)]
    pub fn through_proxy(&self) -> Option<Transcript> {
        let script = Arc::new(through_proxy::permitted(&self.path, &self.script)?);
        Some(Transcript { script, main: Main::Proxied, ..self.clone() })
    }

    fn identity(&self) -> Identity {
        if self.main == Main::Proxied { Identity::group() } else { Identity::ours() }
    }

    /// The path of its file.
    pub fn path(&self) -> &str {
        &self.path
    }

    /// Plays it in a world of its own.
    pub fn run(&self, settings: Settings) -> Report {
        let transcript = self.clone();
        let simulate = async |sim, bug| (transcript.play(sim, bug).await, ());
        harness::run_in(self.world(), SCENARIO.name, settings, simulate, |()| {
            Judged::of_history(Judgement::Passed, History::new())
        })
    }

    fn world(&self) -> Options {
        let mut options = Options::default();
        if self.is_quiet {
            (options.network.link.latency, options.disk.sync_latency) = (QUIET_LATENCY, QUIET_LATENCY);
        }
        options
    }

    async fn play(self, sim: Simulation, bug: Option<Bug>) -> Result<(), String> {
        if self.is_quiet || NEED_REAL_LIMITS.iter().any(|name| self.path.ends_with(name)) {
            probe::keep_limits();
        }
        if self.is_quiet {
            sim.change_lookups(|lookups| lookups.latency = QUIET_LATENCY);
        }
        match self.layout.clone() {
            _ if !self.script.is_for(&self.identity()) => Ok(()),
            Some(layout) => deployed::play(sim, bug, &self, &layout).await,
            None => local::play(sim, bug, self).await,
        }
    }

    fn folder(&self) -> Option<&str> {
        self.path.rsplit('/').nth(1)
    }
}

fn playable() -> impl Iterator<Item = (&'static String, &'static String)> {
    let is_left_out =
        |path: &str| path.strip_prefix("tests/transcripts/").is_some_and(|it| LEFT_OUT.contains(&it));
    BUILT_IN.iter().filter(move |(path, _)| !is_left_out(path))
}

fn parse_built_in((path, text): (&String, &String)) -> Transcript {
    Transcript::parse(path, text).unwrap_or_else(|error| panic!("{error}"))
}

/// Plays the part that the seed's remainder chooses, until a transcript fails.
fn run_part(settings: Settings) -> Report {
    let part = playable().skip((settings.seed % PARTS as u64) as usize).step_by(PARTS).map(parse_built_in);
    until_failure(
        "transcripts",
        part.map(|transcript| (transcript.run(settings), transcript.path.to_string())),
    )
}

/// Adds up the reports of named runs, up to the first that does not pass.
fn until_failure(kind: &str, runs: impl Iterator<Item = (Report, String)>) -> Report {
    let mut total: Option<Report> = None;
    for (before, (mut report, name)) in runs.enumerate() {
        report.summary = format!("{} {kind}, the last {name}", before + 1);
        if total.insert(add(total.clone(), report)).judgement != Judgement::Passed {
            break;
        }
    }
    total.expect("each part has a run")
}

/// The report of a run, with the trace, time and coverage of earlier ones added.
fn add(earlier: Option<Report>, mut last: Report) -> Report {
    let Some(earlier) = earlier else { return last };
    last.trace_hash ^= earlier.trace_hash.rotate_left(1);
    last.trace_entries += earlier.trace_entries;
    last.virtual_time += earlier.virtual_time;
    earlier.coverage.into_iter().for_each(|(name, count)| *last.coverage.entry(name).or_default() += count);
    last
}

/// Plays a transcript against its running servers.
async fn check_replies(transcript: &Transcript, servers: &impl Servers) -> Result<(), String> {
    let played =
        seawall_transcript::play(&transcript.script, servers, &transcript.identity(), &Recording::Off).await;
    let lines = |why: String| why.lines().map(|line| printable(line) + "\n").collect::<String>();
    played.verdict(&transcript.path).map_err(|why| AS_WRITTEN.broken(lines(why)).into())
}
