//! `seawall backup`: fetches a snapshot of each shard over the network, as a replica does.
//!
//! | file | what it does |
//! |---|---|
//! | `choice` | which nodes may give the snapshot of a shard |
//! | `history` | whether a node still has what was there when the backup began |
//! | `snapshot` | fetches one, and checks it while it arrives |
//! | `description` | backup.json, whose presence says that the backup is complete |
//! | `directory`, `terminal` | the target directory, results and progress; `seawall restore` uses them too |

pub mod choice;
pub mod description;
pub mod directory;
pub mod history;
pub mod snapshot;
pub mod terminal;

use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use seawall_base::text::size::human;

use crate::deployment::{self, Deployment, Kind, Search, in_parallel};
use crate::replies::counted;
use choice::Wanted;
use description::{Description, ShardFile};
use directory::NewDirectory;
use terminal::{Progress, note, print, shown};

/// The longest wait for a node that is asked what it is.
pub const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest silence of a node while data are transferred. It is the default of `repl-timeout`.
pub const TRANSFER_TIMEOUT: Duration = Duration::from_secs(60);

/// Copies the data of a server, or of all shards of a cluster, into a directory
///
/// It needs no access to the servers' disks, and works with Redis and Valkey too. Each snapshot comes from a
/// replica if one is up to date, and is checked while it arrives.
#[derive(clap::Args)]
pub struct Arguments {
    /// Any node: a server, a sentinel, a node of a cluster or a member of a group
    #[arg(value_name = "HOST:PORT")]
    address: String,
    /// A directory that is empty, or does not exist yet
    #[arg(value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    directory: PathBuf,
    #[command(flatten)]
    wishes: choice::Wishes,
    #[command(flatten)]
    search: Search,
}

pub fn run(arguments: Arguments) -> Result<ExitCode, String> {
    NewDirectory::check(&arguments.directory)?;
    let found = deployment::find(&arguments.address, &arguments.search, SEARCH_TIMEOUT)?;
    let wanted = choice::wanted(&found, arguments.wishes)?;
    wanted.iter().filter_map(Wanted::staleness).for_each(|text| note(&text));
    let directory = NewDirectory::create(&arguments.directory)?;
    let shards = fetch_all(&wanted, &arguments.search, &directory)?;
    if found.kind == Kind::Cluster {
        choice::check_same_slots(&found, &find_again(&arguments, &shards)?)?;
    }
    let description = Description::of(shards);
    directory.write(description::NAME, description.text().as_bytes())?;
    directory.publish()?;
    report(&description, &arguments);
    Ok(ExitCode::SUCCESS)
}

/// The node that the operator has named may have failed meanwhile.
fn find_again(arguments: &Arguments, shards: &[ShardFile]) -> Result<Deployment, String> {
    let find = |address: &str| deployment::find(address, &arguments.search, SEARCH_TIMEOUT);
    find(&arguments.address).or_else(|why| shards.iter().find_map(|shard| find(&shard.node).ok()).ok_or(why))
}

/// All shards are asked at once, so that their snapshots are of nearly the same moment.
fn fetch_all(
    wanted: &[Wanted<'_>],
    search: &Search,
    directory: &NewDirectory,
) -> Result<Vec<ShardFile>, String> {
    let progress = Progress::new("Receiving", None);
    in_parallel(wanted, |shard| fetch_one(shard, search, directory, &progress)).into_iter().collect()
}

fn fetch_one(
    wanted: &Wanted<'_>,
    search: &Search,
    directory: &NewDirectory,
    progress: &Progress,
) -> Result<ShardFile, String> {
    let file = directory.file(&wanted.file)?;
    for node in &wanted.nodes {
        match snapshot::fetch(node, wanted, &search.login, &file, progress) {
            Ok(shard) => return Ok(shard),
            Err(e) if is_full(&e) => return Err(directory.failure(e)),
            Err(why) => note(&format!("No snapshot from {}: {why}", node.address)),
        }
    }
    Err(format!("No node of {} has given a snapshot. There is no backup.", wanted.title()))
}

/// Then no other node is asked, for which a snapshot is much work.
fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded | ErrorKind::FileTooLarge)
}

fn report(description: &Description, arguments: &Arguments) {
    for shard in &description.shards {
        let (keys, size) = (counted(shard.keys, "key"), human(shard.bytes));
        print(&format!("{}: {keys}, {size}, from {}", shard.file, shard.node));
    }
    let keys = counted(description.shards.iter().map(|shard| shard.keys).sum::<u64>(), "key");
    print(&format!("The backup in {} is complete: {keys}.", shown(&arguments.directory)));
}
