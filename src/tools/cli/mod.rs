//! `seawall cli`: a client with the options, the output and the exit statuses of redis-cli.
//!
//! | files | job |
//! |---|---|
//! | `lines`, `request`, `scan`, `pipe` | the modes: the prompt and scripts, one command, `--scan`, `--pipe` |
//! | `big_keys`, `stat`, `latency`, `rdb` | the modes of the options with these names |
//! | `shards` | takes a scan to each shard of a cluster |
//! | `client`, `link` | send a command and print its replies; the connection |
//! | `options`, `outcome` | the command line; output and errors |
//! | `state`, `format` | what commands have made of a connection; replies as text. They are pure |

mod big_keys;
mod client;
mod format;
mod latency;
mod lines;
mod link;
mod options;
mod outcome;
mod pipe;
mod rdb;
mod request;
mod scan;
mod shards;
mod stat;
mod state;

use std::process::ExitCode;

use crate::address;
use crate::prompt::read_password;
use client::{Client, Source};
pub use options::{Arguments, refusal};
use outcome::{Outcome, Stop, note, print, unreadable};
use state::{State, Words};

/// Scripts filter this line out, so it has the words of redis-cli.
const AUTH_WARNING: &str =
    "Warning: Using a password with '-a' or '-u' option on the command line interface may not be safe.";
/// What a shell reports for a program that SIGPIPE has ended.
const OUTPUT_CLOSED: u8 = 141;

pub fn run(arguments: Arguments) -> ExitCode {
    match run_mode(arguments).inspect_err(Stop::report) {
        Ok(true) => ExitCode::SUCCESS,
        Err(Stop::OutputClosed) => OUTPUT_CLOSED.into(),
        Ok(false) | Err(_) => ExitCode::FAILURE,
    }
}

/// Returns whether it counts as a success.
fn run_mode(mut options: Arguments) -> Outcome<bool> {
    if options.version {
        return print(concat!("seawall-cli ", env!("CARGO_PKG_VERSION"), "\n")).map(|()| true);
    }
    let state = first_state(&mut options)?;
    let mut client = Client::new(&options, state);
    match &options {
        Arguments { pipe: true, .. } => return pipe::run(client.prepared_link()?, options.pipe_timeout),
        Arguments { scan: true, .. } => scan::run(&mut client)?,
        Arguments { stat: true, .. } => stat::run(&mut client)?,
        Arguments { rdb: Some(path), file_mode, .. } => {
            rdb::run(&client, path, file_mode.unwrap_or_default())?
        }
        _ if options.latency || options.latency_history => latency::run(&mut client)?,
        _ if options.bigkeys || options.measures_memory() => big_keys::run(&mut client)?,
        Arguments { eval: None, command, .. } if command.is_empty() => lines::run(&mut client)?,
        _ => lines::run_command(&mut client, &request::of(&options)?, options.repeat)?,
    }
    Ok(!(options.fails_on_error && client.has_error && client.source == Source::Script))
}

/// Also applies the URL to the options of the login.
fn first_state(options: &mut Arguments) -> Outcome<State> {
    let [url, host, port, socket] =
        [&options.url, &options.host, &options.port, &options.socket].map(Option::as_deref);
    let named = address::of_options(url, host, port, socket).map_err(Stop::Failed)?;
    named.apply(&mut options.login);
    if options.login.password.is_some() && !options.no_auth_warning {
        note(AUTH_WARNING);
    }
    let database = options.database.or(named.database).unwrap_or(0);
    Ok(State::new(named.address, credentials(options)?, database, options.wants_resp3()))
}

/// As for redis-cli, a user without a password is no login.
fn credentials(options: &Arguments) -> Outcome<Words> {
    let password = match options.askpass {
        true => Some(read_password("Please input password: ").map_err(unreadable)?),
        false => options.login.secret(),
    };
    let Some(password) = password else { return Ok(Words::new()) };
    Ok(options.login.user.clone().into_iter().chain([password]).map(Vec::from).collect())
}
