//! `seawall restore`: writes the data of a backup, or of an earlier time, into a directory or a deployment.
//!
//! The source is only read. All of it is checked before the target is changed.
//!
//! | file | what it does |
//! |---|---|
//! | `target` | restores into a deployment, and begins again after a failover |
//! | `to_file`, `to_servers` | write the keys |
//! | `to_aof` | writes a shorter AOF instead, if its commands need a module |
//! | `existing` | what becomes of the data that a deployment has |
//! | `room`, `confirming` | check that a deployment has room, and has kept what was sent |
//! | `modules` | keeps the data of loadable modules whole |
//! | `contents`, `selection` | check the sources, and count what is taken from them |
//! | `owners` | which source gives a slot that was moving |
//! | `timeline`, `gaps`, `common_moment` | which times can be reached, and one for all shards |
//! | `rivals`, `checksum` | whether an AOF has the data of the RDB file beside it |
//! | `data`, `replay` | give the keys of one source: from a snapshot as it is read, or after commands were applied |
//! | `survey`, `moves` | where the commands must end, and which slots are moving there |
//! | `opening`, `source`, `input` | fetch, find and read the files |
//! | `whole`, `ownership` | whether the sources are all shards that their cluster had then |
//! | `moment`, `zone` | times as people write them |

pub mod checksum;
mod common_moment;
pub mod confirming;
mod contents;
pub mod data;
mod existing;
mod gaps;
mod input;
mod modules;
mod moment;
mod moves;
mod opening;
mod owners;
mod ownership;
mod replay;
mod rivals;
pub mod room;
mod selection;
mod source;
mod survey;
mod target;
mod timeline;
mod to_aof;
mod to_file;
pub mod to_servers;
mod whole;
mod zone;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use seawall_base::text::quote::split_args;
use seawall_commands::logged::Sent;
use seawall_ha::cluster::SlotSet;

use crate::deployment::tracker::Waiting;
use crate::deployment::{Search, set_text};
use crate::rate::RateLimit;
use crate::replies::counted;
use crate::storage::directory::NewDirectory;
use crate::storage::mode::FileMode;
use crate::storage::signals::{self, Cleanup};
use crate::storage::terminal::{note, print, refuse_unless, shown};
use crate::storage::{Location, s3};
use contents::Contents;
use data::Data;
use existing::Existing;
use modules::Destination;
use survey::Goal;
use target::Target;
use to_aof::CutAof;

const UNCHANGED: &str = "Nothing was changed.";
const END_NEEDS_MODULE: &str = "Tools load no module. To undo a command or go back in time, give --before-last or --until \
    with --to, which cut the AOF. Only for its very last state, start a server with the module from a copy of the AOF.";
/// A server records that a second has begun within this time.
const RECORD_MS: i64 = 250;

/// Restores a backup, or an earlier state of an AOF, into a new directory or a running deployment
///
/// The source is never changed, so it may belong to a running server. Without --to and --into, it is only
/// checked, and the times that can be restored are printed.
#[derive(clap::Args)]
pub struct Arguments {
    /// What `seawall backup` or BACKUP has written, the directory of a server or an AOF, or an RDB file. For
    /// the directories of a cluster's nodes, name one for each shard. Also s3://BUCKET/PREFIX, and - for standard input
    #[arg(value_name = "SOURCE", required = true, value_hint = clap::ValueHint::AnyPath)]
    sources: Vec<PathBuf>,
    /// Write dump.rdb into this directory, which is empty or does not exist yet. An earlier state that needs a loadable
    /// module is written as an AOF
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath, conflicts_with = "into")]
    to: Option<PathBuf>,
    /// Send the keys to this server, or to the cluster, group or primary that it knows
    #[arg(long, value_name = "HOST:PORT")]
    into: Option<String>,
    /// Restore into a deployment that has keys, and keep or replace those that the source has too
    #[arg(long, value_name = "ACTION", requires = "into", conflicts_with = "to")]
    existing: Option<Existing>,
    /// Let the restored keys fire the triggers that the target has. Without it, a key that would fire one is refused
    #[arg(long, requires = "existing", conflicts_with = "to")]
    fire_triggers: bool,
    /// For which server dump.rdb stores the TTLs of hash fields. The default is that of the source
    #[arg(long, value_name = "SERVER", requires = "to", conflicts_with = "into")]
    dialect: Option<to_file::Dialect>,
    /// The mode of dump.rdb. By default the umask decides, but a file with shared users gets 0600
    #[arg(long, value_name = "MODE", requires = "to", conflicts_with = "into")]
    file_mode: Option<FileMode>,
    /// Restore the state at the end of this second, as in '2026-03-01 14:05:30 +01:00', '14:05' or '10 minutes
    /// ago'. Without a zone it is local time
    #[arg(long, value_name = "TIME", conflicts_with = "before_last")]
    until: Option<String>,
    /// Restore the state before the last such command, as in FLUSHALL or 'DEL user:1'
    #[arg(long, value_name = "COMMAND")]
    before_last: Option<String>,
    /// Take the command of --before-last as the AOF has it, although later entries may be effects of such a command
    #[arg(long, requires = "before_last")]
    as_logged: bool,
    /// Restore some shards of a cluster without the others
    #[arg(long)]
    allow_partial: bool,
    #[command(flatten)]
    leeway: timeline::Leeway,
    #[command(flatten)]
    selection: selection::Selection,
    #[command(flatten)]
    waiting: Waiting,
    #[command(flatten)]
    rate: RateLimit,
    #[command(flatten)]
    s3: s3::Options,
    #[command(flatten)]
    search: Search,
}

/// The chosen state, after all of it was checked.
enum State {
    Keys(Vec<Data>, Box<Contents>),
    /// Only a server with a module can compute its keys.
    Aof(Box<CutAof>),
}

pub fn run(arguments: Arguments) -> Result<ExitCode, String> {
    signals::watch();
    let (goal, locations) = (goal_of(&arguments)?, locations_of(&arguments)?);
    arguments.to.as_deref().map_or(Ok(()), NewDirectory::check)?;
    let examine = |address: &String| Target::examine(address, &arguments);
    let target = arguments.into.as_ref().map(examine).transpose()?;
    let (all, contents) = match read(&locations, &goal, &arguments) {
        Ok(State::Keys(all, contents)) => (all, contents),
        Ok(State::Aof(aof)) => return restore_aof(&aof, &arguments).map(|()| ExitCode::SUCCESS),
        Err(why) => return Err(format!("{why}\n{UNCHANGED}")),
    };
    print(&contents.text());
    if let Some(directory) = &arguments.to {
        to_file::write(
            directory,
            arguments.file_mode.unwrap_or_default(),
            arguments.dialect,
            &all,
            &contents,
        )?;
        print(&format!("Restored to {}. Start a server with this directory as its dir.", shown(directory)));
    }
    target.map_or(Ok(()), |it| it.restore(&all, &contents)).map(|()| ExitCode::SUCCESS)
}

fn restore_aof(aof: &CutAof, arguments: &Arguments) -> Result<(), String> {
    print(&format!("Checked: an AOF with {}.", counted(aof.commands, "command")));
    let Some(directory) = &arguments.to else { return Ok(()) };
    aof.write(directory, arguments.file_mode.unwrap_or_default())?;
    print(&format!(
        "Restored to {}, as an AOF. Start a server with this directory as its dir, with the module, and with \
         appendonly yes.",
        shown(directory)
    ));
    Ok(())
}

/// A shard deletes them in an earlier batch, which the AOF does not tell from a client's.
fn warn_of_deleted_documents(goal: &Goal) {
    if matches!(goal, Goal::BeforeLast(sent) if sent.name.to_ascii_lowercase().starts_with(b"ft._drop")) {
        note(
            "If the index was dropped with its documents, the shards have deleted them before this command, and they are \
             not restored. To get them, use --until with a time before the drop began.",
        );
    }
}

/// As for `cp`, the last argument may be meant as the target.
fn locations_of(arguments: &Arguments) -> Result<Vec<Location>, String> {
    let all: Vec<Location> =
        arguments.sources.iter().map(|it| Location::of(it, &arguments.s3)).collect::<Result<_, _>>()?;
    match &all[..] {
        [_, .., Location::Path(last)]
            if arguments.to.is_none() && arguments.into.is_none() && !last.exists() =>
        {
            Err(format!(
                "The source {} does not exist. A target needs --to DIR or --into HOST:PORT.",
                shown(last)
            ))
        }
        _ => Ok(all),
    }
}

fn destination_of(arguments: &Arguments) -> Destination {
    match (&arguments.into, arguments.dialect) {
        (Some(_), _) => Destination::Servers,
        (None, Some(_)) => Destination::FileWithDialect,
        (None, None) => Destination::File,
    }
}

fn goal_of(arguments: &Arguments) -> Result<Goal, String> {
    match (&arguments.until, &arguments.before_last) {
        (Some(time), _) => moment::parse_local(time).map(Goal::Until),
        (_, Some(command)) => {
            Sent::new(&split_args(command.as_bytes()).unwrap_or_default(), arguments.as_logged)
                .map(Goal::BeforeLast)
                .ok_or("--before-last needs a command, as in FLUSHALL or 'DEL \"a key\"'.".into())
        }
        (None, None) => Ok(Goal::End),
    }
}

/// Lets running servers record the end of the second that is wanted.
fn wait_for_records(goal: &Goal, sources: usize) {
    let left_ms = match goal {
        Goal::Until(second) => {
            (second + 1).saturating_mul(1000).saturating_sub(chrono::Utc::now().timestamp_millis())
                + RECORD_MS
        }
        Goal::BeforeLast(_) if sources > 1 => 1000 + RECORD_MS,
        _ => 0,
    };
    std::thread::sleep(Duration::from_millis(left_ms.try_into().unwrap_or(0)));
}

/// Reads all sources once.
fn read(locations: &[Location], goal: &Goal, arguments: &Arguments) -> Result<State, String> {
    let _cleanup = Cleanup::new(|| UNCHANGED.into());
    wait_for_records(goal, locations.len());
    let sources = Vec::from_iter(
        locations.iter().map(opening::open).collect::<Result<Vec<_>, _>>()?.into_iter().flatten(),
    );
    let mut shares = Vec::from_iter(sources.iter().map(|it| it.share.clone()));
    let mut all = timeline::choose(sources, goal, arguments.leeway)?;
    if !matches!(shares[..], [None]) {
        warn_of_deleted_documents(goal);
    }
    let contents = read_keys(&mut all, &mut shares, arguments);
    match (contents, modules::need(&all)) {
        (Ok(contents), _) => Ok(State::Keys(all, Box::new(contents))),
        (Err(why), None) => Err(why),
        (Err(why), Some(_)) if matches!(goal, Goal::End) => Err(format!("{why}\n{END_NEEDS_MODULE}")),
        (Err(_), Some(need)) => cut_aof(all, &mut shares, &need, arguments),
    }
}

/// No advice here may be to start a server from the source, which would apply the commands that are to be undone.
fn cut_aof(
    mut all: Vec<Data>,
    shares: &mut [Option<whole::Share>],
    need: &str,
    arguments: &Arguments,
) -> Result<State, String> {
    let why = format!("{need} Tools load no module, so this state can be restored only as a shorter AOF.");
    let (Some(data), []) = (all.pop(), &all[..]) else {
        return Err(format!("{why} Restore each shard by itself, with --to and --allow-partial."));
    };
    if arguments.into.is_some() || arguments.dialect.is_some() || arguments.selection.changes_data() {
        return Err(format!(
            "{why} Give --to DIR, without --into, --dialect and the options that select or change data. Then start a \
             server in DIR, and use seawall copy or seawall backup with it."
        ));
    }
    whole::lack(shares, &[&data.ownership], &[])
        .map_or(Ok(()), |why| check_whole(shares, &why, arguments))?;
    note(&why);
    CutAof::check(data).map(|aof| State::Aof(Box::new(aof)))
}

fn read_keys(
    all: &mut [Data],
    shares: &mut [Option<whole::Share>],
    arguments: &Arguments,
) -> Result<Contents, String> {
    // With several sources, only one is in memory at a time, so their commands are applied twice.
    if let [only] = all {
        only.keep_in_memory()?;
    }
    check_none_between(&owners::assign(all, shares)?, arguments)?;
    let mut contents = Contents::of(all, &arguments.selection)?;
    if arguments.dialect == Some(to_file::Dialect::Valkey) {
        contents.leave_out_indexes("Valkey would refuse the file");
    }
    contents.auxiliary = modules::check(all, &contents, destination_of(arguments))?;
    BTreeSet::from_iter(all.iter().flat_map(|it| &it.inputs).flat_map(|it| it.skipped_modules.take()))
        .iter()
        .for_each(|it| note(&input::module_text(it)));
    check_indexes(all, arguments)?;
    let lack = whole::lack(shares, &Vec::from_iter(all.iter().map(|it| &it.ownership)), &contents.owners);
    lack.map_or(Ok(()), |why| check_whole(shares, &why, arguments)).map(|()| contents)
}

/// Status 0 means all data, so a definition that cannot be read is left out only if all are.
fn check_indexes(all: &[Data], arguments: &Arguments) -> Result<(), String> {
    let lost =
        BTreeSet::from_iter(all.iter().flat_map(|it| &it.inputs).flat_map(|it| it.lost_indexes.take()));
    let are_wanted = arguments.selection.against_indexes().is_none()
        && arguments.dialect != Some(to_file::Dialect::Valkey);
    if are_wanted && !lost.is_empty() {
        let lost = Vec::from_iter(lost).join("; ");
        return Err(format!("This cannot be restored: {lost}.\n--no-indexes leaves search indexes out."));
    }
    lost.iter().for_each(|what| note(&format!("Left out: {what}.")));
    Ok(())
}

fn check_none_between(slots: &SlotSet, arguments: &Arguments) -> Result<(), String> {
    let why = format!(
        "The slots {} were moving, and no source has all their keys at that moment.",
        set_text(slots)
    );
    let advice = "Name all shards, and another second with --until. --allow-partial leaves them out.";
    if slots.is_empty() { Ok(()) } else { refuse_unless(arguments.allow_partial, &why, advice) }
}

/// One file that says nothing of a cluster is all that was named, and one node's files may be looked at by themselves.
fn check_whole(shares: &[Option<whole::Share>], why: &str, arguments: &Arguments) -> Result<(), String> {
    let has_target = arguments.to.is_some() || arguments.into.is_some();
    let is_allowed = arguments.allow_partial || matches!((shares, has_target), ([None], _) | ([_], false));
    refuse_unless(is_allowed, why, "Name one for each shard, or add --allow-partial.")
}
