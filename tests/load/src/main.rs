//! Sends a load like an application's to a server on this machine, checks the replies, and prints figures
//! as JSON.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "it measures real servers")]

mod connection;
mod drive;
mod mix;
mod options;
mod resp;
mod window;

use std::io;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use seawall_random::Seeds;

use connection::Connection;
use mix::Mix;
use options::Options;
use window::Window;

const FILL_PIPELINE: u64 = 16;

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    if words.iter().any(|word| word == "--help" || word == "-h") {
        print!("{}", options::HELP);
        return ExitCode::SUCCESS;
    }
    match Options::parse(&words).map(|options| run(&options)) {
        Ok(Ok(figures)) => {
            println!("{figures}");
            ExitCode::SUCCESS
        }
        Ok(Err(error)) => fail(&error.to_string(), 1),
        Err(mistake) => fail(&format!("{mistake}. See --help"), 2),
    }
}

fn fail(why: &str, status: u8) -> ExitCode {
    eprintln!("seawall-load: {why}");
    ExitCode::from(status)
}

fn run(options: &Options) -> io::Result<String> {
    let seed = Seeds(options.seed);
    let mut mix = Mix::new(seed, options.keys, connection::load_script(options.port, mix::SCRIPT)?);
    let connections: io::Result<Vec<_>> =
        (0..options.clients).map(|_| Connection::open(options.port)).collect();
    let mut connections = connections?;
    // The most popular keys are written last, so that they are not the first to be evicted.
    drive::closed_loop(&mut connections, options.fill, FILL_PIPELINE, |left, out| mix.set(left, out))?;

    let (start, mut requests) = (Instant::now(), options.requests);
    let mut figures = Vec::new();
    if options.rate == 0 {
        drive::closed_loop(&mut connections, requests, options.pipeline, |_, out| mix.request(out))?;
    } else {
        let mut arrivals = seed.stream("arrivals", 0);
        let gap =
            || Duration::from_secs_f64(-(1.0 - mix::fraction(&mut arrivals)).ln() / options.rate as f64);
        let window = if options.has_window { Window::from_input() } else { Window::from_now_on() };
        let times = drive::open_loop(&mut connections, requests, &window, gap, |out| mix.request(out))?;
        requests = times.latencies.len() as u64;
        figures.push(format!("\"latency_us\": {}", percentiles(times.latencies)));
        figures.push(format!("\"send_delay_us\": {}", percentiles(times.send_delays)));
    }
    figures.push(format!("\"seconds\": {:.3}", start.elapsed().as_secs_f64()));
    Ok(format!("{{\"requests\": {requests}, {}}}", figures.join(", ")))
}

/// A JSON object with microseconds. A percentile is the least time that so large a share does not exceed.
fn percentiles(mut times: Vec<Duration>) -> String {
    times.sort_unstable();
    let shares = [("p50", 500), ("p90", 900), ("p99", 990), ("p99.9", 999), ("max", 1000)];
    let fields = shares.map(|(name, per_mille)| {
        let rank = (times.len() * per_mille).div_ceil(1000);
        format!("\"{name}\": {}", times[..rank].last().map_or(0, Duration::as_micros))
    });
    format!("{{{}}}", fields.join(", "))
}

#[test]
fn percentiles_are_taken_by_rank() {
    let times = (1..=2000).rev().map(Duration::from_micros).collect();
    assert_eq!(percentiles(times), r#"{"p50": 1000, "p90": 1800, "p99": 1980, "p99.9": 1998, "max": 2000}"#);
}
