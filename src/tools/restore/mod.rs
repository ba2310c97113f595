//! `seawall restore`: writes the data of a backup, or of an earlier time, into a directory or a deployment.
//!
//! The source is only read. All of it is checked before the target is changed.
//!
//! | file | what it does |
//! |---|---|
//! | `confirming` | checks that a deployment has kept what was sent |
//! | `to_file`, `to_servers` | write the keys |
//! | `contents` | checks the sources, and counts what they hold |
//! | `data`, `replay` | give the keys of one source: from a snapshot as it is read, or after commands were applied |
//! | `timeline`, `survey` | which times can be reached, and where the commands must end |
//! | `source`, `input` | find and read the files |
//! | `whole` | whether the sources are all shards of their cluster |
//! | `moment` | times as people write them |

pub mod confirming;
mod contents;
pub mod data;
mod input;
mod moment;
mod replay;
mod source;
mod survey;
mod timeline;
mod to_file;
pub mod to_servers;
mod whole;

use std::path::PathBuf;
use std::process::ExitCode;

use seawall_base::text::quote::split_args;

use crate::backup::SEARCH_TIMEOUT;
use crate::backup::directory::{NewDirectory, check_local};
use crate::backup::terminal::{print, shown};
use crate::deployment::{self, Search};
use contents::Contents;
use data::Data;
use survey::Goal;
use to_servers::{PARTLY, Servers};

/// Restores a backup, or an earlier state of an AOF, into a new directory or an empty deployment
///
/// The source is never changed, so it may belong to a running server. Without --to and --into, it is only
/// checked, and the times that can be restored are printed.
#[derive(clap::Args)]
pub struct Arguments {
    /// What `seawall backup` or BACKUP has written, the directory of a server or an AOF, or an RDB file. For
    /// the directories of a cluster's nodes, name one for each shard
    #[arg(value_name = "SOURCE", required = true, value_hint = clap::ValueHint::AnyPath)]
    sources: Vec<PathBuf>,
    /// Write dump.rdb into this directory, which is empty or does not exist yet
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath, conflicts_with = "into")]
    to: Option<PathBuf>,
    /// Send the keys to this server, which has none, or to the cluster, group or primary that it knows
    #[arg(long, value_name = "HOST:PORT")]
    into: Option<String>,
    /// Restore the state at the end of this second, as in '2026-03-01 14:05:30 +01:00', '14:05' or '10 minutes
    /// ago'. Without a zone it is local time
    #[arg(long, value_name = "TIME", conflicts_with = "before_last")]
    until: Option<String>,
    /// Restore the state before the last such command, as in FLUSHALL or 'DEL user:1'
    #[arg(long, value_name = "COMMAND")]
    before_last: Option<String>,
    /// Restore some shards of a cluster without the others
    #[arg(long)]
    allow_partial: bool,
    #[command(flatten)]
    search: Search,
}

pub fn run(arguments: Arguments) -> Result<ExitCode, String> {
    let goal = goal_of(&arguments)?;
    arguments.sources.iter().try_for_each(|path| check_local(path))?;
    check_last_source(&arguments)?;
    arguments.to.as_deref().map_or(Ok(()), NewDirectory::check)?;
    let find = |address: &String| deployment::find(address, &arguments.search, SEARCH_TIMEOUT);
    let target = arguments.into.as_ref().map(find).transpose()?;
    let connect =
        || target.as_ref().map(|found| Servers::connect(found, &arguments.search.login)).transpose();
    // The check of the source may take longer than a server keeps an idle connection.
    drop(connect()?);
    let (all, contents) = read(&arguments, &goal).map_err(|why| format!("{why}\nNothing was changed."))?;
    print(&contents.text());
    if let Some(directory) = &arguments.to {
        to_file::write(directory, &all, &contents)?;
        print(&format!("Restored to {}. Start a server with this directory as its dir.", shown(directory)));
    }
    if let (Some(servers), Some(address)) = (connect()?, &arguments.into) {
        servers.fill(&all, &contents)?;
        let counted = find(address).and_then(|after| confirming::check_counts(&after, &contents));
        counted.map_err(|why| format!("{why}\n{PARTLY}"))?;
        print(&format!("Restored into {address}."));
    }
    Ok(ExitCode::SUCCESS)
}

/// As for `cp`, the last argument may be meant as the target.
fn check_last_source(arguments: &Arguments) -> Result<(), String> {
    match &arguments.sources[..] {
        [_, .., last] if arguments.to.is_none() && arguments.into.is_none() && !last.exists() => {
            Err(format!(
                "The source {} does not exist. A target needs --to DIR or --into HOST:PORT.",
                shown(last)
            ))
        }
        _ => Ok(()),
    }
}

fn goal_of(arguments: &Arguments) -> Result<Goal, String> {
    match (&arguments.until, &arguments.before_last) {
        (Some(time), _) => moment::parse(time, chrono::Local::now()).map(Goal::Until),
        (_, Some(command)) => match split_args(command.as_bytes()) {
            Ok(words) if !words.is_empty() => Ok(Goal::BeforeLast(words)),
            _ => Err("--before-last needs a command, as in FLUSHALL or 'DEL \"a key\"'.".into()),
        },
        (None, None) => Ok(Goal::End),
    }
}

/// Reads all sources once.
fn read(arguments: &Arguments, goal: &Goal) -> Result<(Vec<Data>, Contents), String> {
    let paths = whole::expanded(&arguments.sources)?;
    if (arguments.to.is_some() || arguments.into.is_some()) && !arguments.allow_partial {
        whole::check(&paths)?;
    }
    let sources = paths.iter().map(|path| source::find(path)).collect::<Result<Vec<_>, _>>()?;
    let chosen = sources.into_iter().flatten().map(|source| timeline::choose(source, goal));
    let mut all = chosen.collect::<Result<Vec<Data>, _>>()?;
    // With several sources, only one is in memory at a time, so their commands are applied twice.
    if let [only] = &mut all[..] {
        only.keep_in_memory()?;
    }
    let contents = Contents::of(&all)?;
    Ok((all, contents))
}
