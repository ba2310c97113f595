//! `seawall backup`: fetches a snapshot of each shard over the network, as a replica does.
//!
//! | file | what it does |
//! |---|---|
//! | `snapshot`, `scan` | fetch the snapshot of one node, and check it |
//! | `head` | finds its shared users and triggers |
//! | `choice` | which nodes may give the snapshot of a shard |
//! | `description` | backup.json, whose presence says that the backup is complete |

pub mod choice;
pub mod description;
mod head;
mod scan;
pub mod snapshot;

use std::fs::File;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use seawall_base::text::size::human;

use crate::deployment::failover::Obstacle;
use crate::deployment::tracker::{Tracker, Waiting};
use crate::deployment::{
    Deployment, Kind, Node, SEARCH_TIMEOUT, Search, Shard, in_parallel, owners, slots_text,
};
use crate::rate::RateLimit;
use crate::replies::counted;
use crate::storage::target::{self, Target};
use crate::storage::terminal::{Progress, note, print};
use crate::storage::{Location, s3, signals, spool};
use choice::Wanted;
use description::{Description, ShardFile};

/// How often the snapshots are fetched at most, and the pause before they are fetched again.
const ATTEMPTS: u32 = 3;
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// The longest silence of a node while data are transferred. It is the default of `repl-timeout`.
pub const TRANSFER_TIMEOUT: Duration = Duration::from_secs(60);

/// Copies the data of a server, or of all shards of a cluster, into a directory, a pipe or S3
///
/// It needs no access to the servers' disks, and works with Redis and Valkey too. Each snapshot comes from a
/// primary unless you ask for replicas, and is checked while it arrives.
#[derive(clap::Args)]
pub struct Arguments {
    /// Any node: a server, a sentinel, a node of a cluster or a member of a group
    #[arg(value_name = "HOST:PORT")]
    address: String,
    /// A directory that is empty or does not exist yet, s3://BUCKET/PREFIX, or - for a tar archive on standard output
    #[arg(value_name = "TARGET", value_hint = clap::ValueHint::DirPath)]
    target: PathBuf,
    #[command(flatten)]
    wishes: choice::Wishes,
    #[command(flatten)]
    waiting: Waiting,
    #[command(flatten)]
    rate: RateLimit,
    #[command(flatten)]
    s3: s3::Options,
    #[command(flatten)]
    storing: target::Options,
    #[command(flatten)]
    search: Search,
}

pub fn run(arguments: Arguments) -> Result<ExitCode, String> {
    signals::watch();
    let location = Location::of(&arguments.target, &arguments.s3)?;
    Target::check(&location, &arguments.storing)?;
    let tracker = Tracker::begin(&arguments.address, &arguments.search, arguments.waiting)?;
    Backup { arguments, location, tracker }.run().map(|()| ExitCode::SUCCESS)
}

struct Backup {
    arguments: Arguments,
    location: Location,
    tracker: Tracker,
}

impl Backup {
    fn run(&self) -> Result<(), String> {
        let check =
            |now: &Deployment| choice::check_continues(&self.tracker.first, now, self.arguments.wishes);
        let mut found = self.tracker.first_or_wait(check)?;
        for _ in 1..ATTEMPTS {
            match self.attempt(&found) {
                Err(Obstacle::Transient(why)) => note(&format!("{why} Trying again.")),
                ended => return Ok(ended?),
            }
            std::thread::sleep(RETRY_PAUSE);
            found = self.tracker.wait(check)?;
        }
        self.attempt(&found).map_err(|obstacle| match obstacle {
            Obstacle::Transient(why) => format!("{why} There is no backup."),
            Obstacle::Final(why) => why,
        })
    }

    fn attempt(&self, found: &Deployment) -> Result<(), Obstacle> {
        let wanted = choice::wanted(found, self.arguments.wishes)?;
        wanted.iter().filter_map(Wanted::staleness).for_each(|text| note(&text));
        owners::outside_cluster(found)
            .iter()
            .for_each(|why| note(&format!("{why} The backup has only its own keys.")));
        let mut target = Target::create(&self.location, &self.arguments.storing)?;
        let description = Description::of(self.fetch_all(&wanted, &mut target)?);
        if found.kind == Kind::Cluster {
            let after = self.tracker.wait(|now| owners::agreed_shards(now).map(drop))?;
            owners::check_same_slots(found, &after).map_err(Obstacle::Transient)?;
        }
        target.write(description::NAME, description.text().as_bytes())?;
        target.publish()?;
        self.report(found, &description);
        Ok(())
    }

    /// All shards are asked at once, so that their snapshots are of nearly the same moment.
    fn fetch_all(&self, wanted: &[Wanted<'_>], target: &mut Target) -> Result<Vec<ShardFile>, Obstacle> {
        let files = wanted.iter().map(|shard| target.file(&shard.file).map(|file| (shard, file)));
        let (files, progress) = (files.collect::<Result<Vec<_>, _>>()?, Progress::new("Receiving", None));
        in_parallel(&files, |(shard, file)| self.fetch_one(shard, file, target, &progress))
            .into_iter()
            .collect()
    }

    fn fetch_one(
        &self,
        wanted: &Wanted<'_>,
        file: &File,
        target: &Target,
        progress: &Progress,
    ) -> Result<ShardFile, Obstacle> {
        for node in &wanted.nodes {
            match snapshot::fetch(
                node,
                wanted,
                &self.arguments.search.login,
                file,
                progress,
                &self.arguments.rate,
            ) {
                Ok(shard) => return Ok(shard),
                // No other node is asked, for which a snapshot is much work.
                Err(e) if spool::is_full(&e) => return Err(target.failure(e).into()),
                Err(why) if why.kind() == snapshot::UNKNOWN_TYPE => {
                    return Err(
                        format!("No snapshot from {}: {why}. There is no backup.", node.address).into()
                    );
                }
                Err(why) => note(&format!("No snapshot from {}: {why}", node.address)),
            }
        }
        Err(Obstacle::Transient(format!("No node of {} has given a snapshot.", wanted.title())))
    }

    fn report(&self, found: &Deployment, description: &Description) {
        let print = if matches!(self.location, Location::Pipe) { note } else { print };
        for shard in &description.shards {
            let (keys, size) = (counted(shard.keys, "key"), human(shard.bytes));
            let others = [(shard.shared_users, "shared user"), (shard.triggers, "trigger")];
            let others = String::from_iter(others.iter().filter_map(|it| Some(counted(it.0?, it.1) + ", ")));
            print(&format!("{}: {keys}, {others}{size}, from {}", shard.file, shard.node));
        }
        let keys = counted(description.shards.iter().map(|shard| shard.keys).sum::<u64>(), "key");
        let lack = lack_of(found, description);
        print(&format!(
            "The backup in {} {}: {keys}.",
            self.location.name(),
            lack.as_deref().unwrap_or("is complete")
        ));
        if lack.is_none() {
            tell_servers(found, &self.arguments.search);
        }
    }
}

fn lack_of(found: &Deployment, description: &Description) -> Option<String> {
    match &owners::unowned_slots(found)[..] {
        [] => description.shards.iter().any(|it| it.stale.is_some()).then(|| "may lack writes".into()),
        missing => Some(format!("lacks the slots {}", slots_text(missing))),
    }
}

/// Sets `last_backup_time` at all servers, since any may raise an alert for it. The backup is complete without that.
fn tell_servers(found: &Deployment, search: &Search) {
    let copies = |shard: &Shard| {
        let stream = owners::primary_of(found, shard).and_then(|it| it.info.get("master_replid"));
        Vec::from_iter(
            shard.servers().map(|it| &found.nodes[it]).filter(|it| it.info.get("master_replid") == stream),
        )
    };
    let ours: Vec<&Node> =
        found.shards.iter().flat_map(copies).filter(|it| it.info.get("seawall_version").is_some()).collect();
    in_parallel(&ours, |node| {
        node.open(search, SEARCH_TIMEOUT).ok()?.ask(&["REPLCONF", "backup", "complete"])
    });
}
