//! Injected bugs, which prove that the simulator finds such bugs.
//!
//! The engine gets its command table as an argument. So most injected bugs are a table in which some handlers
//! are replaced by wrong ones. Others are a disk that behaves as if the node used it carelessly. The server's
//! own code contains only some flags, for bugs that are possible only from within ([`Faults`]).

mod data;
mod gates;
mod log;
mod strings;

use std::sync::OnceLock;

use seawall::cluster::ClusterFaults;
use seawall::commands;
use seawall::config::Config;
use seawall::engine::IoThreadFaults;
use seawall::engine::access::AccessFaults;
use seawall::engine::command::{Command, Flag, Handler};
use seawall::engine::replication::ReplicationFaults;
use seawall::engine::table::CommandTable;
use seawall::node::Faults;
use seawall::sentinel::faults::SentinelFaults;

use crate::options::Lies;

/// A bug that can be injected into a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bug {
    /// SET is answered before it is applied. Other clients see the old value for a few milliseconds.
    ReplyBeforeWrite,
    /// Now and then INCR answers the new value but does not store it.
    LostIncrement,
    /// Shortly after an overwrite, GET may answer the previous value.
    StaleRead,
    /// Now and then LPOP returns an element but leaves it in the list.
    DoublePop,
    /// Now and then SADD answers that a member was added, but does not add it.
    ForgottenMember,
    /// Now and then a command in a transaction or script is answered but not applied.
    HalfTransaction,
    /// Now and then an entry of a stream is deleted right after its ID was answered.
    LostEntry,
    /// The directory is not synced after a rename.
    SkippedDirectorySync,
    /// A snapshot gets its final name before it is synced.
    RenameBeforeSync,
    /// A failed sync is treated as a successful one.
    IgnoredSyncError,
    /// Under `appendfsync always`, replies do not wait for the sync.
    ReplyBeforeSync,
    /// Transactions are written to the AOF without MULTI and EXEC.
    UnwrappedTransaction,
    /// What follows a torn record of the AOF is loaded.
    LoadPastTorn,
    /// A snapshot contains no expiry times.
    ForgottenExpiry,
    /// WAIT counts replicas that have not acknowledged the write.
    AcknowledgedEarly,
    /// A promoted replica keeps the replication ID of its primary.
    KeptName,
    /// A partial resync leaves out one byte.
    SkippedByte,
    /// A replica applies the replication stream before it has the complete snapshot.
    EarlyStream,
    /// A replica evicts keys.
    EvictingReplica,
    /// A replica deletes expired keys by its own clock.
    ExpiringReplica,
    /// After a partial resync a replica has forgotten which database is selected.
    ForgottenSelect,
    /// The secondary replication ID is accepted for one byte more than it should be.
    SecondOffset,
    /// Scripts run while writes are paused.
    PassedPause,
    /// An orderly stop does not wait for replicas.
    HastyStop,
    /// When there are too few replicas, a script is aborted although it has already written.
    CutScript,
    /// EXEC runs the queued commands while the data set is being loaded.
    ExecWhileLoading,
    /// FLUSHALL is answered before the RDB file is empty.
    LateFlush,
    /// A sentinel takes a replica that has restarted, and has no link yet, for one that has just lost it.
    TrustedRestart,
    /// A sentinel does not compare replication IDs when it chooses a replica.
    IgnoredStreams,
    /// A sentinel does not notice that a server refuses its order.
    UnreadReplies,
    /// A sentinel sends its vote before that is on disk.
    VoteBeforeSave,
    /// A sentinel compares addresses as text.
    AddressesAsText,
    /// All sentinels start their elections at the same moment.
    SentinelsInStep,
    /// A sentinel adopts what the sentinels of another deployment say.
    ForeignHello,
    /// Votes of a later epoch count for an earlier failover.
    LaterVotes,
    /// A sentinel that has not heard of a promotion demotes the new primary at once.
    HastyDemotion,
    /// A primary of a cluster serves without a lease.
    NoLease,
    /// A vote is sent before it is in nodes.conf.
    UnsavedVote,
    /// Replicas vote too.
    AllNodesVote,
    /// A primary that has restarted without its data keeps its role.
    EmptyPrimary,
    /// A voter forgets in which epoch it has voted.
    DoubleVote,
    /// A primary accepts writes during CLUSTER FAILOVER.
    UnpausedHandover,
    /// Writes to a key that MIGRATE is sending go unnoticed.
    UnlockedMigration,
    /// Replicas are not told which slots are being moved.
    HiddenOpenSlots,
    /// The keys of a lost slot stay on the replicas.
    UnreplicatedDrop,
    /// EXEC does not check the permissions of queued requests again.
    TrustedQueue,
    /// A blocked client is served although its user has lost the permission.
    TrustedWaiter,
    /// A subscriber stays although its user has lost the channel.
    KeptSubscriber,
    /// Requests that an I/O thread has read still run after their client was killed.
    KillOvertaken,
    /// A reply in a burst overtakes a message for the same client.
    TwoQueues,
    /// An I/O thread returns a connection whose burst is under way.
    EarlyMove,
    /// What a socket has not taken is lost when its connection leaves an I/O thread.
    DroppedRest,
    /// Replies in a burst do not wait for the AOF.
    GateSkipped,
    /// A burst is lost when its I/O thread has as many under way as it may.
    FullRing,
    /// A new client gets the handle of a killed one whose connection is still in an I/O thread.
    EarlyReuse,
    /// A shutdown does not wait for what I/O threads have to send to replicas.
    ForgottenRelay,
}

/// Parts of the failure messages that injected bugs cause. Any other failure, such as a panic, does not show
/// that the bug can be found.
const SYMPTOMS: [&str; 30] = [
    "has not failed, and is a replica again",
    "Not linearizable",
    "lost",
    "has ended",
    "half a transaction",
    "an expiry",
    "what cannot be there",
    "WAIT counts",
    "both write stream",
    "again and again",
    "cannot follow the stream",
    "holds other data",
    "is said to reach",
    "flushed keys are back",
    "lacks what it had",
    "which was refused",
    "both lead",
    "are both promoted",
    "are both the primary",
    "is promoted with",
    "has voted in epoch",
    "has named a writable primary",
    "names a server of another deployment",
    "does not name node",
    "both accept writes",
    "after its lease",
    "was allowed, and",
    "has overtaken",
    "after it was killed",
    "no convergence after the last fault",
];

impl Bug {
    /// Whether this failure message is one that an injected bug causes.
    pub fn explains(why: &str) -> bool {
        SYMPTOMS.iter().any(|symptom| why.contains(symptom))
    }

    /// All injected bugs.
    pub const ALL: [Bug; 56] = [
        Bug::ReplyBeforeWrite,
        Bug::LostIncrement,
        Bug::StaleRead,
        Bug::DoublePop,
        Bug::ForgottenMember,
        Bug::HalfTransaction,
        Bug::LostEntry,
        Bug::SkippedDirectorySync,
        Bug::RenameBeforeSync,
        Bug::IgnoredSyncError,
        Bug::ReplyBeforeSync,
        Bug::UnwrappedTransaction,
        Bug::LoadPastTorn,
        Bug::ForgottenExpiry,
        Bug::AcknowledgedEarly,
        Bug::KeptName,
        Bug::SkippedByte,
        Bug::EarlyStream,
        Bug::EvictingReplica,
        Bug::ExpiringReplica,
        Bug::ForgottenSelect,
        Bug::SecondOffset,
        Bug::PassedPause,
        Bug::HastyStop,
        Bug::CutScript,
        Bug::ExecWhileLoading,
        Bug::LateFlush,
        Bug::TrustedRestart,
        Bug::IgnoredStreams,
        Bug::UnreadReplies,
        Bug::VoteBeforeSave,
        Bug::AddressesAsText,
        Bug::SentinelsInStep,
        Bug::ForeignHello,
        Bug::LaterVotes,
        Bug::HastyDemotion,
        Bug::NoLease,
        Bug::UnsavedVote,
        Bug::AllNodesVote,
        Bug::EmptyPrimary,
        Bug::DoubleVote,
        Bug::UnpausedHandover,
        Bug::UnlockedMigration,
        Bug::HiddenOpenSlots,
        Bug::UnreplicatedDrop,
        Bug::TrustedQueue,
        Bug::TrustedWaiter,
        Bug::KeptSubscriber,
        Bug::KillOvertaken,
        Bug::TwoQueues,
        Bug::EarlyMove,
        Bug::DroppedRest,
        Bug::GateSkipped,
        Bug::FullRing,
        Bug::EarlyReuse,
        Bug::ForgottenRelay,
    ];

    /// The scenario that can find it.
    pub fn scenario(self) -> &'static str {
        match self {
            Bug::ReplyBeforeWrite | Bug::LostIncrement | Bug::StaleRead => "single-node",
            Bug::DoublePop | Bug::ForgottenMember | Bug::HalfTransaction => "data-types",
            Bug::LostEntry => "consumer-groups",
            Bug::SkippedDirectorySync
            | Bug::RenameBeforeSync
            | Bug::IgnoredSyncError
            | Bug::ForgottenExpiry => "durability-rdb",
            Bug::ReplyBeforeSync => "durability-always",
            Bug::UnwrappedTransaction | Bug::LoadPastTorn => "durability-everysec",
            Bug::AcknowledgedEarly => "replication-wait",
            Bug::KeptName | Bug::SecondOffset => "replication-async",
            Bug::SkippedByte
            | Bug::EarlyStream
            | Bug::EvictingReplica
            | Bug::ExpiringReplica
            | Bug::ForgottenSelect => "replication-plain",
            Bug::ExecWhileLoading => "replication-loading",
            Bug::PassedPause | Bug::HastyStop => "replication-stop",
            Bug::CutScript => "replication-min-replicas",
            Bug::LateFlush => "durability-flush",
            Bug::TrustedRestart
            | Bug::IgnoredStreams
            | Bug::UnreadReplies
            | Bug::VoteBeforeSave
            | Bug::AddressesAsText
            | Bug::SentinelsInStep
            | Bug::ForeignHello => "sentinel-failover",
            Bug::LaterVotes => "sentinel-groups",
            Bug::HastyDemotion => "sentinel-changes",
            Bug::NoLease | Bug::UnsavedVote | Bug::AllNodesVote | Bug::EmptyPrimary => "cluster-failures",
            Bug::DoubleVote | Bug::UnpausedHandover => "cluster-handovers",
            Bug::UnlockedMigration | Bug::HiddenOpenSlots => "cluster-moves",
            Bug::UnreplicatedDrop => "cluster-membership",
            Bug::TrustedQueue | Bug::TrustedWaiter | Bug::KeptSubscriber => "access-rules",
            Bug::KillOvertaken
            | Bug::TwoQueues
            | Bug::EarlyMove
            | Bug::DroppedRest
            | Bug::FullRing
            | Bug::EarlyReuse
            | Bug::ForgottenRelay => "lanes",
            Bug::GateSkipped => "durability-always",
        }
    }

    /// Its name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Bug::ReplyBeforeWrite => "reply-before-write",
            Bug::LostIncrement => "lost-increment",
            Bug::StaleRead => "stale-read",
            Bug::DoublePop => "double-pop",
            Bug::ForgottenMember => "forgotten-member",
            Bug::HalfTransaction => "half-transaction",
            Bug::LostEntry => "lost-entry",
            Bug::SkippedDirectorySync => "skipped-directory-sync",
            Bug::RenameBeforeSync => "rename-before-sync",
            Bug::IgnoredSyncError => "ignored-sync-error",
            Bug::ReplyBeforeSync => "reply-before-sync",
            Bug::UnwrappedTransaction => "unwrapped-transaction",
            Bug::LoadPastTorn => "load-past-torn",
            Bug::ForgottenExpiry => "forgotten-expiry",
            Bug::AcknowledgedEarly => "acknowledged-early",
            Bug::KeptName => "kept-name",
            Bug::SkippedByte => "skipped-byte",
            Bug::EarlyStream => "early-stream",
            Bug::EvictingReplica => "evicting-replica",
            Bug::ExpiringReplica => "expiring-replica",
            Bug::ForgottenSelect => "forgotten-select",
            Bug::SecondOffset => "second-offset",
            Bug::PassedPause => "passed-pause",
            Bug::HastyStop => "hasty-stop",
            Bug::CutScript => "cut-script",
            Bug::ExecWhileLoading => "exec-while-loading",
            Bug::LateFlush => "late-flush",
            Bug::TrustedRestart => "trusted-restart",
            Bug::IgnoredStreams => "ignored-streams",
            Bug::UnreadReplies => "unread-replies",
            Bug::VoteBeforeSave => "vote-before-save",
            Bug::AddressesAsText => "addresses-as-text",
            Bug::SentinelsInStep => "sentinels-in-step",
            Bug::ForeignHello => "foreign-hello",
            Bug::LaterVotes => "later-votes",
            Bug::HastyDemotion => "hasty-demotion",
            Bug::NoLease => "no-lease",
            Bug::UnsavedVote => "unsaved-vote",
            Bug::AllNodesVote => "all-nodes-vote",
            Bug::EmptyPrimary => "empty-primary",
            Bug::DoubleVote => "double-vote",
            Bug::UnpausedHandover => "unpaused-handover",
            Bug::UnlockedMigration => "unlocked-migration",
            Bug::HiddenOpenSlots => "hidden-open-slots",
            Bug::UnreplicatedDrop => "unreplicated-drop",
            Bug::TrustedQueue => "trusted-queue",
            Bug::TrustedWaiter => "trusted-waiter",
            Bug::KeptSubscriber => "kept-subscriber",
            Bug::KillOvertaken => "kill-overtaken",
            Bug::TwoQueues => "two-queues",
            Bug::EarlyMove => "early-move",
            Bug::DroppedRest => "dropped-rest",
            Bug::GateSkipped => "gate-skipped",
            Bug::FullRing => "full-ring",
            Bug::EarlyReuse => "early-reuse",
            Bug::ForgottenRelay => "forgotten-relay",
        }
    }

    /// The injected bug with this name.
    pub fn find(name: &str) -> Option<Bug> {
        Bug::ALL.into_iter().find(|bug| bug.name() == name)
    }

    /// What the node's disk reports wrongly. It makes a correct node look like one that uses its disk
    /// carelessly.
    pub fn lies(self) -> Lies {
        match self {
            Bug::SkippedDirectorySync => Lies { directory_sync_skipped: true, ..Lies::default() },
            Bug::RenameBeforeSync => Lies { sync_reported_early: Some("temp"), ..Lies::default() },
            Bug::IgnoredSyncError => Lies { sync_errors_hidden: true, ..Lies::default() },
            Bug::ReplyBeforeSync => Lies { sync_reported_early: Some(".incr"), ..Lies::default() },
            Bug::UnwrappedTransaction => Lies { forgery: Some(log::unwrap), ..Lies::default() },
            _ => Lies::default(),
        }
    }

    /// The flags for bugs in the server's own code.
    pub fn faults(self) -> Faults {
        Faults {
            load_past_torn: self == Bug::LoadPastTorn,
            forget_expiry: self == Bug::ForgottenExpiry,
            simulated_scripts: true,
            lanes: IoThreadFaults {
                drops_when_full: self == Bug::FullRing,
                ends_early: self == Bug::EarlyReuse,
                serves_killed: self == Bug::KillOvertaken,
                replies_overtake: self == Bug::TwoQueues,
                returns_early: self == Bug::EarlyMove,
                drops_unsent: self == Bug::DroppedRest,
                forgets_relays: self == Bug::ForgottenRelay,
                skips_gate: self == Bug::GateSkipped,
                ..IoThreadFaults::default()
            },
            access: AccessFaults {
                trusts_queued: self == Bug::TrustedQueue,
                trusts_blocked: self == Bug::TrustedWaiter,
                keeps_subscribers: self == Bug::KeptSubscriber,
            },
            replication: ReplicationFaults {
                wait_early: self == Bug::AcknowledgedEarly,
                keeps_old_id: self == Bug::KeptName,
                skips_byte: self == Bug::SkippedByte,
                applies_early: self == Bug::EarlyStream,
                evicts_as_replica: self == Bug::EvictingReplica,
                expires_as_replica: self == Bug::ExpiringReplica,
                forgets_select: self == Bug::ForgottenSelect,
                second_offset_off_by_one: self == Bug::SecondOffset,
            },
            sentinel: SentinelFaults {
                trusts_restarted: self == Bug::TrustedRestart,
                ignores_streams: self == Bug::IgnoredStreams,
                ignores_replies: self == Bug::UnreadReplies,
                votes_before_save: self == Bug::VoteBeforeSave,
                compares_text: self == Bug::AddressesAsText,
                acts_in_step: self == Bug::SentinelsInStep,
                trusts_any_hello: self == Bug::ForeignHello,
                takes_later_votes: self == Bug::LaterVotes,
                demotes_at_once: self == Bug::HastyDemotion,
            },
            cluster: ClusterFaults {
                ignores_lease: self == Bug::NoLease,
                votes_before_save: self == Bug::UnsavedVote,
                all_nodes_vote: self == Bug::AllNodesVote,
                votes_twice: self == Bug::DoubleVote,
                writes_in_handover: self == Bug::UnpausedHandover,
                migrates_unlocked: self == Bug::UnlockedMigration,
                hides_open_slots: self == Bug::HiddenOpenSlots,
                drops_keys_alone: self == Bug::UnreplicatedDrop,
            },
        }
    }

    fn replacements(self) -> &'static [(&'static str, Handler)] {
        match self {
            Bug::ReplyBeforeWrite => strings::REPLY_BEFORE_WRITE,
            Bug::LostIncrement => strings::LOST_INCREMENT,
            Bug::StaleRead => strings::STALE_READ,
            Bug::DoublePop => data::DOUBLE_POP,
            Bug::ForgottenMember => data::FORGOTTEN_MEMBER,
            Bug::HalfTransaction => data::HALF_TRANSACTION,
            Bug::LostEntry => data::LOST_ENTRY,
            Bug::CutScript => gates::CUT_SCRIPT,
            Bug::LateFlush => gates::LATE_FLUSH,
            _ => &[],
        }
    }

    /// Flags that are removed from commands.
    fn missing_flags(self) -> &'static [(&'static str, &'static [Flag])] {
        match self {
            Bug::PassedPause => gates::PASSED_PAUSE,
            Bug::ExecWhileLoading => gates::EXEC_WHILE_LOADING,
            _ => &[],
        }
    }

    /// Changes the node's configuration.
    pub fn configure(self, config: &mut Config) {
        config.replica_accept_empty_primary |= self == Bug::EmptyPrimary;
        if self == Bug::HastyStop {
            config.shutdown_timeout_seconds = 0;
        }
    }
}

/// The command table of a node with this injected bug, or of a correct node.
pub fn table(bug: Option<Bug>) -> CommandTable {
    let Some(bug) = bug else { return commands::table() };
    // A command table needs entries that live for ever, so those of each injected bug are made only once.
    static WITH_BUGS: [OnceLock<Vec<Command>>; Bug::ALL.len()] = [const { OnceLock::new() }; Bug::ALL.len()];
    CommandTable::new(&[WITH_BUGS[bug as usize].get_or_init(|| with_bug(bug))])
}

fn with_bug(bug: Bug) -> Vec<Command> {
    let mut all: Vec<Command> = commands::GROUPS.iter().flat_map(|group| group.iter().cloned()).collect();
    for (name, handler) in bug.replacements() {
        if let Some(command) = all.iter_mut().find(|command| command.name == *name) {
            command.handler = *handler;
        }
    }
    for (name, missing) in bug.missing_flags() {
        if let Some(command) = all.iter_mut().find(|command| command.name == *name) {
            let flags = command.flags.iter().copied().filter(|flag| !missing.contains(flag));
            // The table lives as long as the program, so the leak is bounded.
            command.flags = Vec::leak(flags.collect());
        }
    }
    all
}

/// The correct handler of a command.
fn sound(name: &str) -> Handler {
    let all = commands::GROUPS.iter().flat_map(|group| group.iter());
    let found = all.into_iter().find(|command| command.name == name);
    found.expect("injected bugs name commands that exist").handler
}
