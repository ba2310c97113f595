//! The program behind `ci/jepsen`: tests real servers under faults. The library describes how.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "a tool with files and a clock")]

use std::io::{self, IsTerminal, Write};
use std::process::{Command, ExitCode};
use std::time::{Duration, Instant};

use clap::{CommandFactory, Parser};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use seawall_jepsen::client;
use seawall_jepsen::comparison::Comparison;
use seawall_jepsen::deployment::{PORT, SENTINEL_PORT};
use seawall_jepsen::options::Options;
use seawall_jepsen::page::{self, About, Section};
use seawall_jepsen::run::Run;
use seawall_jepsen::series::{Series, ToolSeries};
use seawall_jepsen::verdict::Verdict;
use seawall_jepsen::{namespaces, report};
use seawall_report::files::Files;
use seawall_report::page::command;
use seawall_report::results::{Failure, Problem, Results, Suite};
use seawall_scenario::conf::CommandLine;

/// Exit status if a requirement is missing or an option makes no sense.
const LACKING: u8 = 2;

#[derive(Parser)]
#[command(name = "jepsen")]
struct Arguments {
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    files: Files,
}

/// All that is kept of a run.
struct Finished {
    verdict: Verdict,
    /// The promise that it was judged by, if it came so far.
    promise: Option<&'static str>,
    /// The explanation of its loss or its broken promise.
    explained: Option<Failure>,
    result: Value,
    section: Section,
}

fn main() -> ExitCode {
    if std::env::args().nth(1).is_some_and(|first| first == "--compare") {
        let comparison = Comparison::parse_from(std::env::args().skip(1));
        let lacking = comparison.lacking();
        return if lacking.is_empty() { ExitCode::from(comparison.run()) } else { refuse(&lacking) };
    }
    if std::env::args().nth(1).is_some_and(|first| first == "--group") {
        let series = Series::parse_from(std::env::args().skip(1));
        let lacking = series.lacking();
        return if lacking.is_empty() { ExitCode::from(series.run()) } else { refuse(&lacking) };
    }
    if std::env::args().nth(1).is_some_and(|first| first == "--tools") {
        let series = ToolSeries::parse_from(std::env::args().skip(1));
        let lacking = series.lacking();
        return if lacking.is_empty() { ExitCode::from(series.run()) } else { refuse(&lacking) };
    }
    let (Arguments { options, files }, understood) = match arguments() {
        Ok(read) => read,
        Err(mistake) => return refuse(&[mistake]),
    };
    let mut lacking = namespaces::lacking(&options.programs(), &options.devices());
    lacking.extend(options.check().and_then(|()| files.prepare()).err());
    if !lacking.is_empty() {
        return refuse(&lacking);
    }
    match namespaces::enter() {
        Ok(Some(status)) => status,
        Ok(None) => {
            print!("{understood}");
            run_all(&options, &files)
        }
        Err(e) => {
            eprintln!("error: can't create namespaces: {e}");
            ExitCode::from(LACKING)
        }
    }
}

fn refuse(lacking: &[String]) -> ExitCode {
    lacking.iter().for_each(|what| eprintln!("error: {what}"));
    ExitCode::from(LACKING)
}

/// Parses the command line. Its first word may name a scenario or a file that holds one.
/// Also returns the text that says how the user's files were understood.
fn arguments() -> Result<(Arguments, String), String> {
    let mut words = std::env::args();
    let program = words.next().into_iter();
    let typed = CommandLine::read(words.collect(), &Arguments::command())?;
    let Arguments { options, files } = Arguments::parse_from(program.chain(typed.words.clone()));
    let (options, understood) = options.with_files(&typed)?;
    Ok((Arguments { options, files }, understood))
}

/// Runs all seeds. The exit status is that of the worst run: broken is worse than inconclusive.
fn run_all(options: &Options, files: &Files) -> ExitCode {
    log_in(options);
    let about = about(options);
    let (mut results, mut sections, mut statuses) = (Vec::new(), Vec::new(), Vec::new());
    let (mut suite, began) = (Suite { name: about.topology.clone(), ..Suite::default() }, Instant::now());
    for seed in options.seed..options.seed + options.runs {
        let run = run_seed(options, seed).unwrap_or_else(|why| not_judged(seed, why));
        add_run(&mut suite, seed, &run, &about);
        suite.took = began.elapsed();
        statuses.push(run.verdict.exit_status());
        results.push(run.result);
        sections.push(run.section);
        let saved =
            save(options, &about, &results, &sections).map_err(|e| format!("{}: {e}", options.out.display()));
        if let Err(why) = saved.and_then(|()| save_files(files, &about, &suite, &sections)) {
            return refuse(&[why]);
        }
    }
    if results.len() > 1 {
        summarize(&results);
    }
    ExitCode::from(if statuses.contains(&1) { 1 } else { statuses.into_iter().max().unwrap_or_default() })
}

fn not_judged(seed: u64, why: String) -> Finished {
    println!("INCONCLUSIVE: {why}");
    let (result, section) =
        (json!({ "seed": seed, "verdict": "inconclusive", "why": [&why] }), page::failed(seed, &why));
    Finished { verdict: Verdict::Inconclusive(vec![why]), promise: None, explained: None, result, section }
}

fn add_run(suite: &mut Suite, seed: u64, run: &Finished, about: &About) {
    suite.promises.extend(run.promise.filter(|id| id.starts_with('P')).map(str::to_owned));
    let (Verdict::Broken(why) | Verdict::Inconclusive(why)) = &run.verdict else { return suite.passed += 1 };
    let words = Files::without_options(about.command.clone());
    let replay = format!("{} --seed {seed} --runs 1", command("ci/jepsen", &words));
    let failure =
        matches!(run.verdict, Verdict::Broken(_)).then(|| run.explained.clone().unwrap_or_default());
    suite.problems.push(Problem { seed, text: why.join("\n"), replay, failure });
}

/// Writes the files that options have named.
fn save_files(files: &Files, about: &About, suite: &Suite, sections: &[Section]) -> Result<(), String> {
    files.save_page(|| page::page(about, sections))?;
    files.save_results(|| Results {
        program: "seawall-jepsen".into(),
        commit: Some(about.server.clone()),
        suites: vec![suite.clone()],
    })
}

/// Sets the passwords with which clients and the harness log in to servers and sentinels.
fn log_in(options: &Options) {
    let passwords = options.passwords();
    for (port, password) in [(PORT, passwords.server), (SENTINEL_PORT, passwords.sentinel)] {
        if let Some(password) = password {
            client::log_in_with(port, password);
        }
    }
}

fn run_seed(options: &Options, seed: u64) -> Result<Finished, String> {
    let plan = options.plan(seed)?;
    if plan.home.exists() {
        std::fs::remove_dir_all(&plan.home).map_err(|e| format!("{}: {e}", plan.home.display()))?;
    }
    let (workload, load, strikes) = (options.workload(), options.load(), options.scenario.strikes(seed));
    let heal_max = Duration::from_secs(options.heal_max);
    let run = Run {
        plan: &plan,
        workload: &*workload,
        load: &load,
        strikes: &strikes,
        heal_max,
        kept: options.scenario.kept(),
        tell: &tell,
    };
    println!("{}, {}, seed {seed}", version(&plan.server), options.deployment());
    let outcomes = options.tools.execute(&run, &options.scenario, options.topology()?);
    clear();
    let ((outcomes, tool), promise) = (outcomes?, options.promise(&strikes));
    let verdict = Verdict::of(&promise, &outcomes.account, &outcomes.record.faults, outcomes.stalled);
    let verdict = tool.iter().fold(verdict, |of_servers, tool| tool.verdict(of_servers));
    tool.iter().for_each(|tool| println!("{tool}"));
    println!("{}", report::text(&promise, &outcomes, &verdict));
    if matches!(verdict, Verdict::Broken(_)) {
        // The next run uses the same directory.
        let kept = plan.home.with_file_name(format!("nodes-{seed}"));
        let moved =
            std::fs::remove_dir_all(&kept).or(Ok(())).and_then(|()| std::fs::rename(&plan.home, &kept));
        moved.map_err(|e: io::Error| format!("{}: {e}", kept.display()))?;
        println!("the servers' logs and data: {}\n", kept.display());
    }
    let operations = options.out.join("operations.tsv");
    std::fs::write(&operations, report::operations(&outcomes.record.operations))
        .map_err(|e| format!("{}: {e}", operations.display()))?;
    let history = outcomes.account.consistency.as_ref().map(|consistency| &consistency.history);
    if let Some(history) = history.filter(|history| !history.is_empty()) {
        let path = options.out.join("history.edn");
        std::fs::write(&path, history).map_err(|e| format!("{}: {e}", path.display()))?;
    }
    let mut result = report::json(seed, &promise, &outcomes, &verdict);
    if let Some(tool) = tool {
        result["tool"] = json!(tool);
    }
    Ok(Finished {
        promise: Some(promise.id),
        explained: page::explain(&promise, &outcomes, &verdict),
        result,
        section: page::section(seed, &promise, &outcomes, &verdict),
        verdict,
    })
}

/// Shows progress on one line that is overwritten. If the output is not a terminal, prints one line in ten.
fn tell(line: &str) {
    if io::stdout().is_terminal() {
        print!("\r\x1b[K{line:.150}");
        let _ = io::stdout().flush();
    } else if line.trim_start().split(' ').next().is_some_and(|second| second.ends_with('0')) {
        println!("{line}");
    }
}

fn clear() {
    if io::stdout().is_terminal() {
        print!("\r\x1b[K");
    }
}

fn version(server: &str) -> String {
    let said = Command::new(server).arg("--version").output();
    let said = said.map(|output| String::from_utf8_lossy(&output.stdout).trim().to_owned());
    said.ok().filter(|said| !said.is_empty()).unwrap_or_else(|| server.to_owned())
}

fn about(options: &Options) -> About {
    let server = options.program();
    let program = namespaces::find(&server).and_then(|path| std::fs::read(path).ok());
    let digest = program.map(Sha256::digest).unwrap_or_default();
    About {
        command: std::env::args().skip(1).collect(),
        server: version(&server),
        topology: options.deployment(),
        sha256: digest.iter().map(|byte| format!("{byte:02x}")).collect(),
    }
}

fn save(options: &Options, about: &About, runs: &[Value], sections: &[Section]) -> io::Result<()> {
    let About { command, server, sha256, .. } = about;
    // A run that failed early has not created the directory.
    std::fs::create_dir_all(&options.out)?;
    let all = json!({ "command": command, "server": server, "sha256": sha256, "runs": runs });
    std::fs::write(options.out.join("results.json"), format!("{all:#}\n"))?;
    std::fs::write(options.out.join("report.html"), page::page(about, sections))
}

fn summarize(results: &[Value]) {
    let number = |result: &Value, name: &str| result[name].as_u64().unwrap_or_default();
    println!("{:>6} {:>12} {:>8} {:>8}  promise", "seed", "acknowledged", "lost", "percent");
    for result in results {
        println!(
            "{:>6} {:>12} {:>8} {:>7.2}%  {}",
            number(result, "seed"),
            number(result, "acknowledged"),
            number(result, "lost"),
            result["lost_percent"].as_f64().unwrap_or_default(),
            result["verdict"].as_str().unwrap_or_default(),
        );
    }
    let with_loss = results.iter().filter(|result| number(result, "lost") > 0).count();
    println!("{with_loss} of {} runs lost acknowledged writes", results.len());
}
