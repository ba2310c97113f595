//! What the node has to do after a request.

use std::time::Duration;

use seawall_base::saves::Change;
use seawall_base::time::Monotonic;
use seawall_config::Changes;

use super::failure::Failure;
use crate::durability::persistence::SaveHead;
use crate::durability::shutdown::{Safeguards, Shutdown};
use crate::observability::big_keys::Search;
use crate::roles::migration::Migration;
use crate::roles::shards::ShardQuery;

/// What the node has to do for the client after a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Flow {
    /// Continue with the next request.
    Continue,
    /// Send the replies, then close the connection.
    Close,
    /// Close the connection at once, and drop replies that have not been sent.
    Abort,
    /// The request did not run. Keep it, and try again at this time or when the pause is lifted.
    Paused(Monotonic),
    /// There is no reply yet. The client waits until the engine writes one.
    Blocked,
    /// From now on the connection is a replica's. Send the replies so far, then what the replica has asked
    /// for (see [`Engine::replication`](crate::Engine::replication)).
    Replica,
    /// A script or the triggers of a request take long. Serve other clients, then call [`Engine::resume_script`](crate::Engine::resume_script) for this one.
    Script,
    /// Do this job and write its reply, then continue.
    Job(Job),
    /// Do this job and continue. The client wants no reply.
    SilentJob(Job),
}

/// A flow in one word, for the path that every request takes. `None` stands for [`Flow::Continue`].
pub(crate) type Stop = Option<Box<Flow>>;

impl Flow {
    #[inline]
    pub(crate) fn of(stop: Stop) -> Flow {
        stop.map_or(Flow::Continue, |flow| *flow)
    }

    #[inline]
    pub(crate) fn into_stop(self) -> Stop {
        (!matches!(self, Flow::Continue)).then(|| Box::new(self))
    }

    /// The job of a nested request. Any other flow means nothing to the request around it.
    pub(crate) fn into_job(self) -> Option<Job> {
        if let Flow::Job(job) = self { Some(job) } else { None }
    }

    /// How long the node is going to sleep. This counts as time that the command takes, although its handler
    /// has returned.
    #[inline]
    pub fn sleeps(&self) -> Duration {
        match self {
            Flow::Job(Job::Sleep(duration)) | Flow::SilentJob(Job::Sleep(duration)) => *duration,
            _ => Duration::ZERO,
        }
    }
}

/// Work that only the node can do, since it takes time or reaches outside the engine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Job {
    /// DEBUG SLEEP: stop the whole node for this time, then reply `+OK`. With a time of zero it is also the job of DEBUG CLOCK.
    Sleep(Duration),
    /// CONFIG REWRITE: read this file, pass it to `Config::rewrite`, write the result, then reply `+OK`.
    RewriteConfig(String),
    /// DEBUG CONFIG-REWRITE-FORCE-ALL: like CONFIG REWRITE, but with `Config::rewrite_all`.
    RewriteWholeConfig(String),
    /// ACL LOAD: read the ACL file and pass it to the engine, then reply `+OK` or an error.
    LoadUsers,
    /// ACL SAVE: replace the ACL file, then reply `+OK` or an error.
    SaveUsers,
    /// Let only this client wait for this time, then reply with the error.
    RefuseAfter(Duration, Failure),
    /// REPLICAOF: follow this primary, or none, then reply `+OK`.
    Follow(Option<(String, u16)>),
    /// CONFIG SET of parameters that reach outside the engine: apply them, then reply `+OK`. If that fails,
    /// undo all of it and reply with the error.
    Configure(Changes),
    /// SHUTDOWN: end the process without a reply. Reply with an error if data that has to be saved cannot be.
    Shutdown(Shutdown),
    /// [`Job::Shutdown`] with FAILOVER or SAFE.
    GuardedShutdown(Shutdown, Safeguards),
    /// SHUTDOWN ABORT: reply `+OK`, or an error if no shutdown is under way.
    AbortShutdown,
    /// DEBUG RELOAD: save and load the data, then reply `+OK` or an error.
    Reload(Reload),
    /// DEBUG LOADAOF: load the AOF, then reply `+OK` or an error.
    LoadAof,
    /// MEMORY PURGE: return freed memory to the system, then reply `+OK`.
    PurgeMemory,
    /// MEMORY BIGKEYS: walk through all keys, then reply with the largest or with an error.
    FindBigKeys(Search),
    /// Finish the client's [`LongRead`](crate::LongRead), which writes the reply.
    LongRead,
    /// Send a query to the other shards, and give their answers to the engine, which writes the reply.
    AskShards(Box<ShardQuery>),
    /// SAVE and BGSAVE: finish the save that [`Engine::begin_save`](crate::Engine::begin_save) has begun.
    Save {
        /// What comes before the entries in the file.
        head: Box<SaveHead>,
        /// Whether the client is answered at the end of the save (SAVE) or at once (BGSAVE).
        waits: bool,
    },
    /// BACKUP: do this, then reply `+OK` or an error.
    Backup(BackupJob),
    /// FLUSHALL: replace the RDB file, which still holds the data. This job writes no reply.
    SaveFlushed,
    /// Do what the sentinel has asked for. Reply with the first text once this change of its state is on disk,
    /// or with the second if it cannot be saved. A server that is no sentinel waits for its file of users instead.
    SentinelSaved(Change, [Vec<u8>; 2]),
    /// Do what the cluster's state machine has asked for. Reply with this status once the change is on disk.
    ClusterSaved(Change, String),
    /// MIGRATE: move keys to another server, then reply `+OK` or an error.
    Migrate(Box<Migration>),
    /// The jobs of a transaction. Each comes with the replies that follow its own.
    Several(Vec<(Job, Vec<u8>)>),
}

impl Job {
    /// Gives this reply when a change of users is on disk and at the primary, or when it cannot be. Programs match on all
    /// variants, so it has none of its own. It is wrapped, because bare ones in a pipeline are joined.
    pub(crate) fn after_users_are_saved(change: Change, reply: Vec<u8>) -> Job {
        Job::Several(vec![(Job::SentinelSaved(change, [reply, Vec::new()]), Vec::new())])
    }

    /// Whether it is of no use when its client has gone.
    #[doc(hidden)]
    pub fn is_long_read(&self) -> bool {
        match self {
            Job::Several(jobs) => jobs.iter().all(|(job, _)| job.is_long_read()),
            job => matches!(job, Job::LongRead | Job::AskShards(_)),
        }
    }

    /// Appends its reply, if that does not depend on how it ends. Otherwise it appends nothing, and returns false.
    pub(crate) fn append_known_reply(&self, reply: &mut Vec<u8>) -> bool {
        let Job::Several(jobs) = self else { return false };
        let is_known = jobs.iter().all(|(job, _)| *job == Job::SaveFlushed);
        jobs.iter().filter(|_| is_known).for_each(|(_, rest)| reply.extend_from_slice(rest));
        is_known
    }

    /// Combines jobs. Each comes with the position in the output at which its reply belongs, and gets what
    /// follows there.
    pub fn several(jobs: Vec<(Job, usize)>, output: &mut Vec<u8>) -> Job {
        let pieces = jobs.into_iter().rev().map(|(job, at)| (job, output.split_off(at)));
        let mut pieces: Vec<(Job, Vec<u8>)> = pieces.collect();
        pieces.reverse();
        Job::Several(pieces)
    }
}

/// The subcommands of BACKUP that the node executes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BackupJob {
    /// BACKUP START.
    Start,
    /// BACKUP SEAL.
    Seal,
    /// BACKUP ABORT.
    Abort,
    /// BACKUP CLEANUP.
    CleanUp,
}

/// The options of DEBUG RELOAD.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Reload {
    /// Loads the existing RDB file, without saving first (NOSAVE).
    pub without_save: bool,
    /// Keeps the data and adds the keys of the file (NOFLUSH).
    pub keeps_data: bool,
    /// If a key is in both, takes that of the file (MERGE). Otherwise this is an error.
    pub merges: bool,
}
