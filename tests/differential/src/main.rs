//! Sends random commands to Seawall and to a real server, and compares them.
//!
//! The grammar is the real server's COMMAND DOCS. Every case starts with empty servers and sends a sequence
//! of requests. The replies are compared one by one, then all data. A difference is reduced to the shortest
//! sequence that shows it, and printed as a transcript. The same seed gives the same sequences.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "a tool with sockets, processes and clocks"
)]

mod case;
mod compare;
mod generate;
mod known;
#[path = "../../support/ports.rs"]
mod ports;
mod report;
mod server;
mod shrink;
mod values;

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Parser;
use seawall_differential::grammar::{self, Grammar};
use seawall_differential::random::Random;

use case::{Case, Pair};
use generate::Generator;
use server::{Server, Words};

/// Reference servers. The first one that is installed is used.
const PEERS: &[&str] =
    &["redis88-server", "redis8-server", "valkey9-server", "redis-server", "valkey-server"];

/// Sends random commands to Seawall and to a real server, and compares them.
#[derive(Parser)]
struct Options {
    /// Duration of the test in seconds.
    seconds: u64,
    /// The seed of the random commands.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The server to test.
    #[arg(long, default_value = "target/release/seawall")]
    ours: String,
    /// The reference server. Default: the first installed one of redis8-server, valkey9-server, redis-server
    /// and valkey-server.
    #[arg(long)]
    theirs: Option<String>,
    /// Test only commands of these groups, or with these names.
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// Use neither transactions nor scripts.
    #[arg(long)]
    plain: bool,
    /// Number of requests in a case.
    #[arg(long, default_value_t = 60)]
    length: usize,
    /// Stop after this many differences with different causes.
    #[arg(long, default_value_t = 20)]
    differences: usize,
}

fn main() -> ExitCode {
    match run(&Options::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(reason) => {
            eprintln!("{reason}");
            ExitCode::from(2)
        }
    }
}

fn start(options: &Options) -> Result<Pair, String> {
    let peer = options.theirs.clone().or_else(|| {
        PEERS.iter().find(|program| server::exists(program)).map(|program| (*program).to_owned())
    });
    let peer = peer.ok_or("no real server is found: install redis-server, or name one with --theirs")?;
    Ok(Pair { ours: Server::start(&options.ours)?, theirs: Server::start(&peer)? })
}

fn command(words: &[&str]) -> Words {
    words.iter().map(|word| word.as_bytes().to_vec()).collect()
}

/// The grammar, and the commands that both servers have.
fn forms(options: &Options, pair: &mut Pair) -> Result<(Grammar, Vec<grammar::Form>), String> {
    let docs = pair.theirs.ask(&[command(&["COMMAND", "DOCS"])])?.remove(0);
    let grammar = Grammar::read(&docs);
    let mut forms = Vec::new();
    let wanted = |form: &grammar::Form| {
        options.only.is_empty() || options.only.contains(&form.group) || options.only.contains(&form.name[0])
    };
    for form in grammar.forms.iter().filter(|form| generate::is_tried(form) && wanted(form)) {
        let info = pair.ours.ask(&[command(&["COMMAND", "INFO", &form.name.join("|")])])?;
        let known =
            info[0].as_values().is_some_and(|infos| infos.iter().any(|info| info.as_values().is_some()));
        if known {
            forms.push(form.clone());
        } else {
            println!("not known to ours: {}", form.name.join(" "));
        }
    }
    if forms.is_empty() { Err("no command is left to try".to_owned()) } else { Ok((grammar, forms)) }
}

/// Runs the test. Returns whether there was no difference.
fn run(options: &Options) -> Result<bool, String> {
    let mut pair = start(options)?;
    let (grammar, forms) = forms(options, &mut pair)?;
    let mut generator = Generator::new(&grammar, forms);
    let mut random = Random::new(options.seed);
    let end = Instant::now() + Duration::from_secs(options.seconds);
    let (mut cases, mut found) = (0_u64, BTreeMap::new());
    while Instant::now() < end && found.len() < options.differences {
        let case = Case::make(&mut generator, &mut random, options.length, options.plain);
        cases += 1;
        match case.run(&mut pair) {
            Ok(None) => {}
            Ok(Some(difference)) => {
                let count = found.entry(difference.signature()).or_insert(0_u64);
                *count += 1;
                if *count == 1 {
                    let (case, difference) = shrink::shrink(&case, difference, &mut pair)?;
                    println!("--- {}\n{}\n", difference.signature(), report::transcript(&case, &difference));
                }
            }
            Err(reason) => {
                println!("--- {reason}{}", if pair.ours.lives() { "" } else { " (ours has died)" });
                case.steps.iter().for_each(|step| println!("> {}", report::quoted(&step.words)));
                *found.entry(reason).or_insert(0) += 1;
                pair = start(options)?;
            }
        }
    }
    conclude(options, &generator, &grammar, cases, &found);
    Ok(found.is_empty())
}

fn conclude(
    options: &Options,
    generator: &Generator,
    grammar: &Grammar,
    cases: u64,
    found: &BTreeMap<String, u64>,
) {
    let (requests, choices) = (generator.made.iter().sum::<u64>(), report::choices(generator));
    let untried = report::untried(generator, grammar);
    println!(
        "seed {}: {cases} cases, {requests} requests of {} commands, {} of {choices} arguments and options given",
        options.seed,
        generator.forms.len(),
        choices - untried.len().min(choices),
    );
    if !untried.is_empty() {
        println!("never given: {}", untried.join(", "));
    }
    for (signature, count) in found {
        println!("{count:6} x {signature}");
    }
    println!("{}", if found.is_empty() { "no difference" } else { "DIFFERENT" });
}
