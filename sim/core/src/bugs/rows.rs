//! The injected bugs that are variants of [`Bug`]. Programs match on all of those, so new bugs go into `added_rows.rs`.
//! Each has one row:
//!
//! ```text
//! /// What it does, in one line. `seawall-sim list` prints it.
//! Variant("name", "the scenario that finds it", ["part of the failure message that it causes", ...])
//!     => how it is injected;
//! ```

use seawall_engine::command::Flag;

use super::Injection::{Disk, Handlers, Line, LineNamed, LineOf, LineWithin, Setting, Switch, WithoutFlags};
use super::{Row, data, gates, log, modules, propagation, saved, strings};
use crate::variation::Feature::{Audit, Triggers, Users};

macro_rules! bugs {
    ($(
        #[doc = $about:literal]
        $variant:ident($name:literal, $scenario:literal, [$($symptom:literal),+]) => $injection:expr;
    )*) => {
        /// A bug that can be injected into a node.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum Bug {
            $(#[doc = $about] $variant,)*
        }

        impl Bug {
            /// All injected bugs.
            pub const ALL: [Bug; ROWS.len()] = [$(Bug::$variant),*];
        }

        /// The rows, in the order of the variants of [`Bug`].
        pub(super) const ROWS: &[Row] = &[$(Row {
            name: $name,
            about: $about.trim_ascii(),
            scenario: $scenario,
            symptoms: &[$($symptom),+],
            injection: $injection,
        }),*];
    };
}

bugs! {
    /// SET replies before it is applied.
    ReplyBeforeWrite("reply-before-write", "single-node", ["Not linearizable"])
        => Handlers(strings::REPLY_BEFORE_WRITE);
    /// Now and then INCR returns the new value and does not store it.
    LostIncrement("lost-increment", "single-node", ["Not linearizable"])
        => Handlers(strings::LOST_INCREMENT);
    /// For a while after an overwrite, GET may return the old value.
    StaleRead("stale-read", "single-node", ["Not linearizable"])
        => Handlers(strings::STALE_READ);
    /// Now and then LPOP returns an element and does not remove it.
    DoublePop("double-pop", "data-types", ["Not linearizable"])
        => Handlers(data::DOUBLE_POP);
    /// Now and then SADD reports a new member and does not store it.
    ForgottenMember("forgotten-member", "data-types", ["Not linearizable"])
        => Handlers(data::FORGOTTEN_MEMBER);
    /// Now and then a command of a transaction or script gets a reply, but is not applied.
    HalfTransaction("half-transaction", "data-types", ["Not linearizable"])
        => Handlers(data::HALF_TRANSACTION);
    /// Now and then a stream entry vanishes as soon as its ID was returned.
    LostEntry("lost-entry", "consumer-groups", ["lost"])
        => Handlers(data::LOST_ENTRY);
    /// The directory is not synced after a rename.
    SkippedDirectorySync("skipped-directory-sync", "durability-rdb", ["lost", "the rule snapshot"])
        => Disk(|lies| lies.directory_sync_skipped = true);
    /// A snapshot is renamed before it is synced.
    RenameBeforeSync("rename-before-sync", "durability-rdb", ["has ended", "the rule snapshot"])
        => Disk(|lies| lies.sync_reported_early = Some("temp"));
    /// A failed sync counts as successful.
    IgnoredSyncError("ignored-sync-error", "durability-rdb", ["lost", "the rule snapshot"])
        => Disk(|lies| lies.sync_errors_hidden = true);
    /// With `appendfsync always`, replies do not wait for the sync of the AOF.
    ReplyBeforeSync("reply-before-sync", "durability-always", ["lost", "the rule always", "the rule whole-aof"])
        => Disk(|lies| lies.sync_reported_early = Some(".incr"));
    /// The AOF has transactions without MULTI and EXEC.
    UnwrappedTransaction("unwrapped-transaction", "durability-everysec", ["has ended", "half a transaction"])
        => Disk(|lies| lies.forgery = Some(log::unwrap));
    /// What follows an incomplete command in the AOF is loaded, and nothing is cut off.
    LoadPastTorn("load-past-torn", "durability-everysec",
        ["half a transaction", "what cannot be there", "the rule whole-aof"])
        => Switch(|s| s.load_past_torn = true);
    /// A snapshot contains no TTLs.
    ForgottenExpiry("forgotten-expiry", "durability-rdb", ["an expiry", "the rule snapshot"])
        => Switch(|s| s.forget_expiry = true);
    /// WAIT counts replicas that have not confirmed the write.
    AcknowledgedEarly("acknowledged-early", "replication-wait", ["WAIT counts"])
        => Switch(|s| s.replication.wait_early = true);
    /// A promoted replica keeps its primary's replication ID.
    KeptName("kept-name", "replication-async", ["both write stream"])
        => Switch(|s| s.replication.keeps_old_id = true);
    /// A partial resync leaves out a byte.
    SkippedByte("skipped-byte", "replication-plain", ["cannot follow the stream", "again and again"])
        => Switch(|s| s.replication.skips_byte = true);
    /// A replica applies the stream before it has the whole snapshot.
    EarlyStream("early-stream", "replication-plain", ["holds other data"])
        => Switch(|s| s.replication.applies_early = true);
    /// A replica evicts keys.
    EvictingReplica("evicting-replica", "replication-plain", ["holds other data"])
        => Switch(|s| s.replication.evicts_as_replica = true);
    /// A replica deletes expired keys by its own clock.
    ExpiringReplica("expiring-replica", "replication-plain", ["holds other data"])
        => Switch(|s| s.replication.expires_as_replica = true);
    /// After a partial resync a replica has forgotten which database is selected.
    ForgottenSelect("forgotten-select", "replication-plain", ["holds other data"])
        => Switch(|s| s.replication.forgets_select = true);
    /// The second replication ID is valid for one byte too many.
    SecondOffset("second-offset", "replication-async", ["is said to reach"])
        => Switch(|s| s.replication.second_offset_off_by_one = true);
    /// Scripts run while writes are paused.
    PassedPause("passed-pause", "replication-stop", ["lost"])
        => WithoutFlags(gates::PASSED_PAUSE);
    /// An orderly stop does not wait for replicas.
    HastyStop("hasty-stop", "replication-stop", ["lacks what it had"])
        => Setting(|config| config.shutdown_timeout_seconds = 0);
    /// A script that has written is aborted when there are too few replicas.
    CutScript("cut-script", "replication-min-replicas", ["half a transaction", "which was refused"])
        => Handlers(gates::CUT_SCRIPT);
    /// EXEC runs queued commands while the data set is loaded.
    ExecWhileLoading("exec-while-loading", "replication-loading", ["half a transaction"])
        => WithoutFlags(gates::EXEC_WHILE_LOADING);
    /// FLUSHALL replies before the RDB file is empty.
    LateFlush("late-flush", "durability-flush", ["flushed keys are back"])
        => Handlers(gates::LATE_FLUSH);
    /// A replica that has restarted, and has no link yet, counts as one that has just lost it.
    TrustedRestart("trusted-restart", "sentinel-failover", ["is promoted with"])
        => Switch(|s| s.sentinel.trusts_restarted = true);
    /// Replication IDs are not compared when a replica is chosen.
    IgnoredStreams("ignored-streams", "sentinel-failover", ["is promoted with"])
        => Switch(|s| s.sentinel.ignores_streams = true);
    /// A sentinel does not notice that a server refuses its order.
    UnreadReplies("unread-replies", "sentinel-failover", ["has named a writable primary"])
        => Switch(|s| s.sentinel.ignores_replies = true);
    /// A vote is sent before it is on disk.
    VoteBeforeSave("vote-before-save", "sentinel-failover", ["has voted in epoch", "the rule sentinel-majority"])
        => Switch(|s| s.sentinel.votes_before_save = true);
    /// Addresses are compared as text.
    AddressesAsText("addresses-as-text", "sentinel-failover",
        ["no convergence after the last fault", "does not name node"])
        => Switch(|s| s.sentinel.compares_text = true);
    /// All sentinels start their elections at the same moment.
    SentinelsInStep("sentinels-in-step", "sentinel-failover", ["has named a writable primary"])
        => Switch(|s| s.sentinel.acts_in_step = true);
    /// A sentinel adopts what sentinels of another deployment say.
    ForeignHello("foreign-hello", "sentinel-failover", ["names a server of another deployment"])
        => Switch(|s| s.sentinel.trusts_any_hello = true);
    /// Votes of a later epoch count for an earlier failover.
    LaterVotes("later-votes", "sentinel-groups",
        ["both lead", "are both promoted", "are both the primary", "the rule sentinel-majority"])
        => Switch(|s| s.sentinel.takes_later_votes = true);
    /// A sentinel that has not heard of a promotion demotes the new primary at once.
    HastyDemotion("hasty-demotion", "sentinel-changes", ["has not failed, and is a replica again"])
        => Switch(|s| s.sentinel.demotes_at_once = true);
    /// A primary of a cluster serves without a lease.
    NoLease("no-lease", "cluster-failures", ["after its lease", "both accept writes", "the rule successor"])
        => Switch(|s| s.cluster.ignores_lease = true);
    /// A vote is sent before it is in nodes.conf.
    UnsavedVote("unsaved-vote", "cluster-failures", ["has voted in epoch"])
        => Switch(|s| s.cluster.votes_before_save = true);
    /// Replicas vote too.
    AllNodesVote("all-nodes-vote", "cluster-failures", ["has voted in epoch", "the rule node-timeout"])
        => Switch(|s| s.cluster.all_nodes_vote = true);
    /// A primary that has restarted without its data keeps its role.
    EmptyPrimary("empty-primary", "cluster-failures", ["lost"])
        => Setting(|config| config.replica_accept_empty_primary = true);
    /// A voter forgets in which epoch it has voted.
    DoubleVote("double-vote", "cluster-handovers", ["has voted in epoch"])
        => Switch(|s| s.cluster.votes_twice = true);
    /// A primary accepts writes during CLUSTER FAILOVER.
    UnpausedHandover("unpaused-handover", "cluster-handovers", ["lost"])
        => Switch(|s| s.cluster.writes_in_handover = true);
    /// Writes to a key that MIGRATE is sending go unnoticed.
    UnlockedMigration("unlocked-migration", "cluster-moves", ["lost"])
        => Switch(|s| s.cluster.migrates_unlocked = true);
    /// Replicas are not told which slots are being moved.
    HiddenOpenSlots("hidden-open-slots", "cluster-moves", ["lost"])
        => Switch(|s| s.cluster.hides_open_slots = true);
    /// The keys of a lost slot stay on the replicas.
    UnreplicatedDrop("unreplicated-drop", "cluster-membership", ["holds other data"])
        => Switch(|s| s.cluster.drops_keys_alone = true);
    /// A node cannot read the epoch of its last vote from nodes.conf.
    UnreadableVote("unreadable-vote", "cluster-limits", ["the rule nodes-conf"])
        => Disk(|lies| lies.forgery = Some(saved::misspell_vote));
    /// Primaries and replicas report as synced what they have only written.
    UnsyncedAof("unsynced-aof", "sentinel-limits",
        ["the rule always", "the rule waitaof", "the rule whole-aof", "the rule everysec"])
        => Disk(|lies| lies.sync_reported_early = Some(".incr"));
    /// The file of a sentinel does not name the replicas.
    UnsavedReplicas("unsaved-replicas", "sentinel-limits", ["the rule sentinel-conf", "the rule sentinel-majority"])
        => Disk(|lies| lies.forgery = Some(saved::without_replicas));
    /// CONFIG REWRITE does not save which primary a server follows.
    UnsavedPrimary("unsaved-primary", "sentinel-limits", ["the rule config-rewrite"])
        => Disk(|lies| lies.forgery = Some(saved::without_primary));
    /// RPUSH passes the checks for writes: pauses, read-only replicas, and `min-replicas-to-write`.
    UncheckedPush("unchecked-push", "sentinel-limits",
        ["the rule sentinel-fence", "the rule read-only"])
        => WithoutFlags(&[("rpush", &[Flag::Write])]);
    /// EXEC does not check the permissions of queued requests again.
    TrustedQueue("trusted-queue", "access-rules", ["was allowed, and"])
        => Switch(|s| s.access.trusts_queued = true);
    /// A blocked client is served although its user has lost the permission.
    TrustedWaiter("trusted-waiter", "access-rules", ["was allowed, and"])
        => Switch(|s| s.access.trusts_blocked = true);
    /// A subscriber stays although its user has lost the channel.
    KeptSubscriber("kept-subscriber", "access-rules", ["was allowed, and"])
        => Switch(|s| s.access.keeps_subscribers = true);
    /// Requests that an I/O thread has read still run after their client was killed.
    KillOvertaken("kill-overtaken", "lanes", ["after it was killed"])
        => Switch(|s| s.lanes.serves_killed = true);
    /// A reply by way of an I/O thread overtakes a message for the same client.
    TwoQueues("two-queues", "lanes", ["has overtaken", "messages"])
        => Switch(|s| s.lanes.replies_overtake = true);
    /// An I/O thread returns a connection whose requests are still under way.
    EarlyMove("early-move", "lanes", ["lost"])
        => Switch(|s| s.lanes.returns_early = true);
    /// What a socket has not taken is lost when its connection leaves an I/O thread.
    DroppedRest("dropped-rest", "lanes", ["lost"])
        => Switch(|s| s.lanes.drops_unsent = true);
    /// Replies by way of an I/O thread do not wait for the AOF.
    GateSkipped("gate-skipped", "durability-always", ["lost", "the rule always"])
        => Switch(|s| s.lanes.skips_gate = true);
    /// Requests are lost when their I/O thread has as many under way as it may.
    FullRing("full-ring", "lanes", ["lost"])
        => Switch(|s| s.lanes.drops_when_full = true);
    /// A new client gets the handle of a killed one whose connection an I/O thread still has.
    EarlyReuse("early-reuse", "lanes", ["after it was killed"])
        => Switch(|s| s.lanes.ends_early = true);
    /// While I/O threads serve clients, replies leave before replicas are sent their writes.
    ForgottenRelay("forgotten-relay", "replicas-first", ["replicas-first"])
        => Switch(|s| s.lanes.forgets_relays = true);
    /// SPOP is replicated as it came, so each replica removes other members.
    VerbatimSpop("verbatim-spop", "replication-wild", ["holds other data"])
        => Handlers(propagation::VERBATIM_SPOP);
    /// HINCRBY is replicated, but not written to the AOF.
    UnloggedHincrby("unlogged-hincrby", "replication-wild", ["holds other data"])
        => Handlers(propagation::UNLOGGED_HINCRBY);
    /// A key loses its TTL when its slot moves to another shard.
    MovedWithoutTtl("moved-without-ttl", "cluster-wild", ["holds other data"])
        => Handlers(propagation::MOVED_WITHOUT_TTL);
    /// A top-k lowers its counts by the node's random numbers.
    RandomDecay("random-decay", "replication-modules", ["holds other data"])
        => Handlers(modules::RANDOM_DECAY);
    /// A read merges the points of a t-digest.
    MergingRead("merging-read", "replication-modules", ["holds other data"])
        => Handlers(modules::MERGING_READ);
    /// A Bloom filter that an addition creates gets each replica's own parameters.
    VerbatimBloom("verbatim-bloom", "replication-modules", ["holds other data"])
        => Handlers(modules::VERBATIM_BLOOM);
    /// A cuckoo filter that an addition creates gets each replica's own parameters.
    VerbatimCuckoo("verbatim-cuckoo", "replication-modules", ["holds other data"])
        => Handlers(modules::VERBATIM_CUCKOO);
    /// A time series that TS.ADD creates gets each replica's own parameters.
    VerbatimSeries("verbatim-series", "replication-modules", ["holds other data", "cannot follow the stream"])
        => Handlers(modules::VERBATIM_SERIES);
    /// TS.INCRBY is replicated without its timestamp, so each replica takes its own clock.
    OwnClock("own-clock", "replication-modules", ["holds other data"])
        => Handlers(modules::OWN_CLOCK);
    /// The timestamp of a replicated TS.INCRBY becomes a label.
    TimestampAsLabel("timestamp-as-label", "replication-modules", ["holds other data"])
        => Handlers(modules::TIMESTAMP_AS_LABEL);
    /// Of CF.LOADCHUNK only the header is replicated.
    HeaderOnly("header-only", "replication-modules", ["holds other data"])
        => Handlers(modules::HEADER_ONLY);
    /// A JSON write that fails at a later match keeps its first change, which is not replicated.
    HalfJsonWrite("half-json-write", "replication-modules", ["holds other data"])
        => Handlers(modules::HALF_JSON_WRITE);
    /// Each node draws the levels of a vector set's graph at random.
    RandomLevels("random-levels", "replication-modules", ["holds other data"])
        => Handlers(modules::RANDOM_LEVELS);
    /// A VADD that replaces an element is not replicated.
    SilentReplacement("silent-replacement", "replication-modules", ["holds other data"])
        => Handlers(modules::SILENT_REPLACEMENT);
    /// In a cluster, a query by labels is answered from one shard.
    ShardLeftOut("shard-left-out", "cluster-modules", ["answers a query by labels"])
        => Handlers(modules::SHARD_LEFT_OUT);
    /// A primary that restarts from an old file as its own replica gets its role back.
    StaleRestore("stale-restore", "operator-sentinel", ["A reachable server had it"])
        => Switch(|s| s.sentinel.restores_stale_primary = true);
    /// A node that loads its data answers ASK for keys that it has not loaded yet.
    AskWhileLoading("ask-while-loading", "operator-cluster", ["lost"])
        => Switch(|s| s.cluster.asks_while_loading = true);
    /// Sentinels promote a server whose link to another primary is up.
    PromotedStandby("promoted-standby", "operator-sentinel", ["a healthy deployment does not serve"])
        => Switch(|s| s.sentinel.restores_standby = true);
    /// Pods that are gone for good cause a fence.
    FenceForGone("fence-for-gone", "operator-sentinel", ["a healthy deployment does not serve"])
        => Switch(|s| s.sentinel.fences_for_gone = true);
    /// After a forced failover the old primary is demoted only by a majority of the known sentinels.
    KeptOldPrimary("kept-old-primary", "operator-sentinel", ["a healthy deployment does not serve"])
        => Switch(|s| s.sentinel.demotes_only_with_majority = true);
    /// Sentinels undo a swap of roles that an operator has made.
    UndoneSwap("undone-swap", "operator-sentinel", ["the operator has swapped its role"])
        => Switch(|s| s.sentinel.undoes_role_swap = true);
    /// A replica without persistence takes over with the keys of a leftover RDB file.
    LeftoverKeys("leftover-keys", "operator-sentinel", ["A reachable server had it"])
        => Switch(|s| s.replication.protects_leftover_keys = true);
    /// A replica refuses a primary whose keys were all deleted.
    RefusedDeletion("refused-deletion", "operator-sentinel", ["A reachable server had it"])
        => Switch(|s| s.replication.refuses_emptied_primary = true);
    /// A replica that returns late takes over from a primary that had started empty.
    LateRefusal("late-refusal", "operator-sentinel", ["A reachable server had it"])
        => Switch(|s| s.replication.refuses_late = true);
    /// Sentinels consider a primary down that is refused by a replica which cannot be promoted.
    BelievedRefusal("believed-refusal", "operator-sentinel", ["a healthy deployment does not serve"])
        => Switch(|s| (s.sentinel.believes_any_refusal, s.replication.refuses_without_end) = (true, true));
    /// Replicas refuse a primary that has loaded the backup of another deployment.
    UndoneRestore("undone-restore", "operator-sentinel", ["A reachable server had it"])
        => Switch(|s| s.replication.refuses_restored_primary = true);
    /// A sentinel goes back to the address that the primary's host name had before.
    OldAddress("old-address", "operator-sentinel", ["a healthy deployment does not serve"])
        => Switch(|s| s.sentinel.gives_way_to_old_address = true);
    /// A member of a group sends its vote before it is on disk.
    VoteBeforeSync("vote-before-sync", "group", ["without a majority of saved votes"])
        => Switch(|s| s.group.votes_before_save = true);
    /// A member of a group votes for the longer log, whatever its last epoch is.
    VoteByLength("vote-by-length", "group", ["which is committed"])
        => Switch(|s| s.group.votes_by_length = true);
    /// A follower acknowledges entries that are not on its disk yet.
    AckBeforeSync("ack-before-sync", "group", ["no majority has it on disk"])
        => Switch(|s| s.group.acknowledges_before_sync = true);
    /// The acknowledgement of a follower counts although its log has diverged.
    AckWithoutEpoch("ack-without-epoch", "group", ["no majority has it on disk"])
        => Switch(|s| s.group.acknowledges_without_epoch = true);
    /// The acknowledgements of a learner count for a commit.
    LearnerCounts("learner-counts", "group-membership", ["no majority has it on disk"])
        => Switch(|s| s.group.learner_counts = true);
    /// The primary of a group answers reads without asking a majority.
    ReadWithoutRound("read-without-round", "group", ["answers a stale read", "may answer a stale read"])
        => Switch(|s| s.group.reads_without_round = true);
    /// A server that has lost its log keeps its disk ID.
    ReusedId("reused-id", "group-disks", ["no majority has it on disk", "which is committed"])
        => Switch(|s| s.group.reuses_disk_id = true);
    /// A follower applies entries that are not committed.
    ApplyEarly("apply-early", "group", ["which is not committed"])
        => Switch(|s| s.group.applies_early = true);
    /// A deposed primary keeps data whose entries were truncated.
    MemoryKeptAfterDemotion("memory-kept-after-demotion", "group", ["which is not committed"])
        => Switch(|s| s.group.keeps_memory = true);
    /// A rewrite of a group's log comes into force before its position is committed.
    UncommittedBase("uncommitted-base", "group", ["no majority has it on disk", "which is committed"])
        => Switch(|s| s.group.uncommitted_base = true);
    /// New servers form a group when they are a majority of the list.
    FormedByMajority("formed-by-majority", "group-disks", ["a second group"])
        => Switch(|s| s.group.formed_by_majority = true);
    /// A server that has lost its disk takes its earlier disk ID, and can vote and acknowledge again.
    SecondVoteAfterDiskLoss("second-vote-after-disk-loss", "group-disks", ["no majority has it on disk", "which is committed", "starts with a log", "has lost its log"])
        => Switch(|s| s.group.takes_lost_disk_id = true);
    /// The primary of a group commits entries of an earlier epoch without one of its own.
    EarlierEpochCommits("earlier-epoch-commits", "group-restarts", ["without an entry of its own epoch"])
        => Switch(|s| s.group.commits_earlier_epoch = true);
    /// A change of a group's members begins before the one before it is committed.
    TwoChanges("two-changes", "group-disks", ["two changes of the voters", "serves without a majority"])
        => Switch(|s| s.group.changes_twice = true);
    /// A member whose log has diverged drops all that it does not know to be committed.
    CutTooFar("cut-too-far", "group-restarts", ["drops committed entries"])
        => Switch(|s| s.group.truncates_to_commit = true);
    /// A member does not sync its log after it has truncated it.
    CutNotSynced("cut-not-synced", "group-restarts", ["entries that it had dropped", "its disk is sound"])
        => Switch(|s| s.group.skips_sync_of_truncation = true);
    /// A follower's snapshot has earlier data than its header says.
    PositionApartFromData("position-apart-from-data", "group-restarts", ["does not end where the first increment begins", "holds other data"])
        => Switch(|s| s.group.snapshot_is_early = true);
    /// A rewrite of a group's log keeps the members of the base before it.
    MembershipNotInBase("membership-not-in-base", "group-membership", ["has other members"])
        => Switch(|s| s.group.header_has_old_members = true);
    /// A new primary of a group serves before an entry of its epoch is committed.
    NoFirstEntry("no-first-entry", "group", ["serves before an entry"])
        => Switch(|s| s.group.serves_at_once = true);
    /// The primary of a group sends errors without asking a majority.
    ErrorBeforeCommit("error-before-commit", "group", ["no-leak"])
        => Switch(|s| s.group.errors_pass = true);
    /// A deposed primary answers requests that wait with an error, although their writes may survive.
    ErrorForDoneWrite("error-for-done-write", "group", ["own-reply", "which was refused"])
        => Switch(|s| s.group.refuses_when_deposed = true);
    /// GET hides an expired key and does not delete it.
    NilBeforeDel("nil-before-del", "group", ["an expired key is back"])
        => Handlers(strings::NIL_BEFORE_DEL);
    /// A learner stands for election.
    LearnerStands("learner-stands", "group-membership", ["stands for election without a vote"])
        => Switch(|s| s.group.learner_stands = true);
    /// A follower takes its primary for dead while a long entry arrives.
    BeatBehindData("beat-behind-data", "group", ["a long entry"])
        => Switch(|s| s.group.waits_for_whole_message = true);
    /// A replica is ready before it has finished a resync.
    ReadyTooEarly("ready-too-early", "rolling-restart", ["ready before its resync"])
        => Switch(|s| s.replication.is_ready_early = true);
    /// BACKUP SEAL is answered before the files of the backup are synced.
    SealBeforeSync("seal-before-sync", "durability-backup", ["the restart the backup is", "writes, restored after"])
        => Disk(|lies| lies.sync_reported_early = Some("backupdir"));
    /// During a pause, a write depends on an expired key that is only hidden.
    WriteBesideHiddenKey("write-beside-hidden-key", "group-wild", ["same-data", "one-log", "reference"])
        => Switch(|s| s.replication.writes_beside_hidden_keys = true);
    /// A member of a group that has given up its data gets no new base.
    NoRepair("no-repair", "group-operations", ["after a value has changed"])
        => Switch(|s| s.group.repairs_nothing = true);
    /// The members of a group do not compare their data.
    NoComparison("no-comparison", "group-operations", ["after a value has changed"])
        => Switch(|s| s.group.compares_nothing = true);
    /// A script with the flag no-writes reads at a follower.
    ScriptAtFollower("script-at-follower", "group", ["fresh-read"])
        => Switch(|s| s.group.runs_scripts_anywhere = true);
    /// A group that serves stops when it hears of a copy that was forced.
    StoppedByDrill("stopped-by-drill", "group-operations", ["no-damage", "with restore drill"])
        => Switch(|s| s.group.stops_for_successor = true);
    /// A member whose log has lost its end votes.
    CutLogVotes("cut-log-votes", "group-operations", ["commit-kept"])
        => Switch(|s| s.group.trusts_cut_log = true);
    /// A server that has lost its disk founds a group of one beside its own.
    FoundsAtOnce("founds-at-once", "group-operations", ["one-group"])
        => Switch(|s| s.group.founds_at_once = true);
    /// The recorded address of a member does not follow its disk.
    AddressStays("address-stays", "group-operations", ["group-named", "after exchanged directories"])
        => Switch(|s| s.group.keeps_addresses = true);
    /// A member whose maxmemory is too low becomes the primary.
    ParametersIgnored("parameters-ignored", "group-operations", ["nothing-lost", "with low maxmemory"])
        => Switch(|s| s.group.ignores_parameters = true);
    /// A member whose clock is wrong becomes the primary.
    ClockIgnored("clock-ignored", "group-operations", ["nothing-lost"])
        => Switch(|s| s.group.ignores_clocks = true);
    /// GROUP FORCE continues with one log although a longer one is there.
    ShorterLogForced("shorter-log-forced", "group-operations", ["nothing-lost", "write-survives"])
        => Switch(|s| s.group.forces_shorter_log = true);
    /// With rdbchecksum no, the base of a group's log has no checksum.
    BaseWithoutChecksum("base-without-checksum", "group-operations", ["same-data"])
        => Switch(|s| s.group.skips_checksum = true);
    /// A source sends TAKE before its GIVE is committed.
    TakeBeforeCommit("take-before-commit", "strong-cluster-steps", ["one-shard", "is the second owner of"])
        => Line;
    /// A source serves slots again when its TAKE has timed out.
    ResumeByTimer("resume-by-timer", "strong-cluster-steps", ["one-shard", "is the second owner of", "given-sealed", "settles"])
        => Line;
    /// The base of a shard's log lacks the state of the shard.
    StateNotInBase("state-not-in-base", "strong-cluster-steps", ["same-data", "holds other data"])
        => Line;
    /// A deposed primary keeps the state of its shard when it drops its data.
    StateSurvivesRollback("state-survives-rollback", "strong-cluster-steps", ["same-data", "holds other data"])
        => Line;
    /// A shard serves its slots after GROUP FORCE, without a repair.
    ServesAfterForce("serves-after-force", "strong-cluster-disks", ["own-slots", "runs in a shard that"])
        => Line;
    /// A target answers SEAL before it is committed.
    SealedBeforeCommit("sealed-before-commit", "strong-cluster-steps", ["given-sealed", "are neither owned"])
        => Line;
    /// A target answers TAKE before it is committed.
    TakenBeforeCommit("taken-before-commit", "strong-cluster-steps", ["given-sealed", "are neither owned"])
        => Line;
    /// A target drops a sealed import when it has lost its source.
    TargetDropsByTimer("target-drops-by-timer", "strong-cluster-steps", ["given-sealed", "are neither owned"])
        => Line;
    /// A target takes a late request of an earlier job for one of the present job.
    NoVersionCheck("no-version-check", "strong-cluster-steps", ["one-shard", "is the second owner of", "given-sealed", "are neither owned"])
        => Line;
    /// The new primary of a source gives the slots of a job that the old one has begun.
    JobSurvivesFailover("job-survives-failover", "strong-cluster-steps", ["given-sealed", "are neither owned", "moved-whole", "takes other keys"])
        => Line;
    /// An import goes on over another connection.
    ImportSurvivesFailover("import-survives-failover", "strong-cluster-steps", ["moved-whole", "takes other keys"])
        => Line;
    /// A source sends IMPORT before its BEGIN is committed.
    ImportBeforeCommit("import-before-commit", "strong-cluster-steps", ["settles", "long after healing", "slots do not move from"])
        => Line;
    /// A source accepts writes to the slots after it has sent SEAL.
    NoFreeze("no-freeze", "strong-cluster-steps", ["moved-whole", "takes other keys"])
        => Line;
    /// A target expires the keys that it imports.
    TargetExpires("target-expires", "strong-cluster-steps", ["moved-whole", "takes other keys"])
        => Line;
    /// An export chooses changes by the first key of their request.
    FilterByFirstKey("filter-by-first-key", "strong-cluster-steps", ["moved-whole", "takes other keys"])
        => Line;
    /// FLUSHALL deletes the keys of a sealed import.
    FlushDropsSealed("flush-drops-sealed", "strong-cluster-wild", ["moved-whole", "takes other keys"])
        => Line;
    /// A shard serves a slot because a hint says that it is the owner.
    ServesByHint("serves-by-hint", "strong-cluster-steps", ["own-slots", "runs in a shard that"])
        => Line;
    /// A source answers reads of slots that it has given.
    ReadsAfterGive("reads-after-give", "strong-cluster-steps", ["own-slots", "runs in a shard that"])
        => Line;
    /// A client stays blocked at the source when its slot has moved.
    BlockedClientStays("blocked-client-stays", "strong-cluster-steps", ["unblocked", "a client stays blocked on"])
        => Line;
    /// The new primary of a source does not repeat TAKE.
    SuccessorForgetsTake("successor-forgets-take", "strong-cluster-steps", ["settles", "long after healing", "slots do not move from"])
        => Line;
    /// A node keeps the first owner of a slot that it has heard of.
    OlderHintWins("older-hint-wins", "strong-cluster-steps", ["settles", "long after healing", "slots do not move from", "has wrong hints"])
        => Line;
    /// A search index keeps the fields of a hash that have expired.
    UnheardFieldExpiry("unheard-field-expiry", "replication-modules", ["exact-query", "sliced-query", "differs from a scan"])
        => Line;
    /// Search does not hear of RENAME.
    UnheardRename("unheard-rename", "replication-modules", ["exact-query", "sliced-query", "differs from a scan"])
        => LineWithin("unheard-change", &["rename", "renamenx"]);
    /// A search index keeps the keys that were evicted.
    UnheardEviction("unheard-eviction", "replication-modules", ["exact-query", "sliced-query", "differs from a scan"])
        => Line;
    /// Search does not hear of FLUSHALL and FLUSHDB.
    UnheardFlush("unheard-flush", "replication-modules", ["exact-query", "sliced-query", "differs from a scan"])
        => LineWithin("unheard-change", &["flushall", "flushdb"]);
    /// The score of a term counts deleted documents.
    DeadDocumentsCount("dead-documents-count", "replication-modules", ["exact-query", "sliced-query", "differs from a scan"])
        => Line;
    /// A replica applies a mark before it has scanned its keys.
    EarlyMark("early-mark", "replication-modules", ["same-data", "holds other data"])
        => Line;
    /// A node answers from a part of an index until its own backfill has ended.
    BackfillEndsOnEachNode("backfill-ends-on-each-node", "replication-modules", ["complete-index", "from a part"])
        => Line;
    /// A node that drops its data, as a deposed primary does, keeps its search indexes.
    DeposedKeepsIndex("deposed-keeps-index", "replication-modules", ["same-data", "holds other data"])
        => LineWithin("deposed-keeps-index", &[""]);
    /// A query loses the hits that a merge has moved meanwhile, as if they shared a bitmap.
    MergeUnderQuery("merge-under-query", "replication-modules", ["exact-query", "sliced-query", "differs from a scan"])
        => Line;
    /// A pattern is expanded in one step.
    PatternAtOnce("pattern-at-once", "replication-modules", ["slice", "exceeds its work limit"])
        => Line;
    /// A source serves its slots again if the claim is late.
    MigrationResumesByTimer("migration-resumes-by-timer", "cluster-migrations", ["lease", "write-survives", "lost"])
        => Line;
    /// The records of a handoff count as safe before the replicas have them.
    MigrationReadyWithoutWaiting("migration-ready-without-waiting", "cluster-migrations", ["another shard of its record", "kept", "after the migration", "lease", "write-survives", "lost"])
        => Line;
    /// A source deletes its keys as soon as it hears the claim.
    MigrationTrimsAtOnce("migration-trims-at-once", "cluster-migrations", ["source-keeps", "has trimmed slot", "lease", "write-survives", "lost"])
        => Line;
    /// The replicas of a source are not told that it has given its slots.
    MigrationGivenNotReplicated("migration-given-not-replicated", "cluster-migrations", ["handoff-safe", "is still failover-granted", "slot-owner", "both own slot", "lease", "write-survives", "lost"])
        => Line;
    /// The successor of a source keeps the keys that it has given.
    MigrationNoTrimAfterPromotion("migration-no-trim-after-promotion", "cluster-migrations", ["own-keys", "doubled or lost"])
        => Line;
    /// A target imports slots on top of their old keys.
    MigrationImportBeforeTrim("migration-import-before-trim", "cluster-migrations", ["kept", "after the migration"])
        => Line;
    /// The first change of an export does not select its database.
    NoSelect("no-select", "cluster-migrations", ["kept", "after the migration"])
        => Line;
    /// Writers to exported slots never wait.
    NoThrottling("no-throttling", "cluster-migrations", ["throttled", "does not keep up", "out-of-memory"])
        => Line;
    /// The replicas of a target show the keys of an import.
    ReplicasDoNotHide("replicas-do-not-hide", "cluster-migrations", ["hidden-keys", "not imported yet"])
        => Line;
    /// With the bus, a source does not pause its writes.
    BusNoFreeze("bus-no-freeze", "cluster-migrations", ["kept", "after the migration", "lease", "write-survives", "lost"])
        => LineNamed("no-freeze");
    /// With the bus, an export takes or leaves a batch by its first key.
    BusFilterByFirstKey("bus-filter-by-first-key", "cluster-migrations", ["kept", "after the migration"])
        => LineNamed("filter-by-first-key");
    /// With the bus, a target expires the keys that it imports.
    BusTargetExpires("bus-target-expires", "cluster-migrations", ["kept", "after the migration"])
        => LineNamed("target-expires");
    /// A fetch installs its value although the key was set meanwhile.
    FlexLateFetchOverwrites("flex-late-fetch-overwrites", "flex-pressure", ["flex-replies", "same-data", "flex-records"])
        => Line;
    /// A value becomes cold although it has changed during its write.
    FlexSpillEndsAfterChange("flex-spill-ends-after-change", "flex-pressure", ["flex-replies", "same-data"])
        => Line;
    /// Compaction takes a record as live if its key's record is in the same segment.
    FlexCompactionBySegment("flex-compaction-by-segment", "flex-pressure", ["flex-replies", "same-data"])
        => Line;
    /// A spill counts as a change for WATCH.
    FlexSpillBreaksWatch("flex-spill-breaks-watch", "flex-pressure", ["flex-replies"])
        => Line;
    /// A request that has waited for the disk does not pass the other gates again.
    FlexGatesNotPassedAgain("flex-gates-not-passed-again", "flex-pressure", ["admitted", "same-data"])
        => Line;
    /// A value becomes cold before its write has ended.
    FlexColdBeforeWrite("flex-cold-before-write", "flex-pressure", ["flex-replies", "same-data", "flex-records", "flex-readable"])
        => Line;
    /// A segment is used again while a read of it is under way.
    FlexReuseUnderRead("flex-reuse-under-read", "flex-pressure", ["flex-readable"])
        => Line;
    /// The gate does not fetch the keys of RENAME.
    FlexRenameDoesNotFetch("flex-rename-does-not-fetch", "flex-pressure", ["flex-blocking"])
        => Line;
    /// After SWAPDB, records are looked for in the database that now has their number.
    FlexForgetsSwapdb("flex-forgets-swapdb", "flex-pressure", ["same-data", "flex-request-ends", "converges", "flex-records", "flex-memory", "flex-idle"])
        => Line;
    /// The records of a flushed database stay live.
    FlexFlushKeepsRecords("flex-flush-keeps-records", "flex-pressure", ["flex-records"])
        => Line;
    /// A spill clears the mark of a key that a snapshot has copied.
    FlexSpillClearsMark("flex-spill-clears-mark", "flex-pressure", ["whole-aof", "same-data"])
        => Line;
    /// A snapshot's copy of a cold entry does not keep its segment.
    FlexCopyWithoutHold("flex-copy-without-hold", "flex-pressure", ["flex-readable"])
        => Line;
    /// A snapshot does not check the records that it reads.
    FlexSnapshotSkipsChecksum("flex-snapshot-skips-checksum", "flex-disk", ["whole-aof", "same-data"])
        => Line;
    /// The checksum of a record leaves out the generation of its segment.
    FlexNoGeneration("flex-no-generation", "flex-disk", ["an earlier record", "flex-replies", "same-data"])
        => Line;
    /// A server that is no cache deletes a key whose value it cannot read.
    FlexFailedReadIsMiss("flex-failed-read-is-miss", "flex-disk", ["flex-no-eviction", "same-data"])
        => Line;
    /// A load does not wait for spills.
    FlexLoaderDoesNotWait("flex-loader-does-not-wait", "flex-pressure", ["flex-memory"])
        => Line;
    /// A pipeline has any amount of values fetched ahead.
    FlexPrefetchUncounted("flex-prefetch-uncounted", "flex-pressure", ["flex-memory"])
        => Line;
    /// The values of a waiting request become cold again.
    FlexNoPins("flex-no-pins", "flex-pressure", ["flex-request-ends", "converges", "flex-idle"])
        => Line;
    /// A client that is gone keeps its pins.
    FlexClosedClientKeepsPins("flex-closed-client-keeps-pins", "flex-pressure", ["flex-pins"])
        => Line;
    /// Compaction also copies segments without dead records.
    FlexCompactsFullSegments("flex-compacts-full-segments", "flex-pressure", ["flex-idle", "converges", "work on the file that never ends"])
        => Line;
    /// A replica reads the values for applied commands blocking.
    FlexApplierDoesNotFetch("flex-applier-does-not-fetch", "flex-pressure", ["flex-blocking"])
        => Line;
    /// A reply leaves before the replicas are sent its write.
    ReplyBeforeReplicas("reply-before-replicas", "replicas-first", ["replicas-first"])
        => Line;
    /// A replica and a load take all cold values of a batch into memory together.
    FlexReplayTakesAllValues("flex-replay-takes-all-values", "flex-pressure", ["flex-memory"])
        => Line;
    /// A request has all its cold values fetched, however many there are.
    FlexRequestTakesAllValues("flex-request-takes-all-values", "flex-pressure", ["flex-memory"])
        => Line;
    /// The values that a script has changed stay in memory until it ends.
    FlexBatchDoesNotSpill("flex-batch-does-not-spill", "flex-pressure", ["flex-memory", "flex-no-eviction"])
        => Line;
    /// The values for writers are fetched while the disk takes no writes.
    FlexWriterFetchesWithoutRoom("flex-writer-fetches-without-room", "flex-pressure", ["flex-memory"])
        => Line;
    /// An import goes on until the disks of its target are full.
    ImportFillsDisks("import-fills-disks", "strong-cluster-resources", ["move-spares-clients"])
        => Line;
    /// A rewrite waits for the snapshot of a move, although the disk fills.
    ExportHoldsUpRewrite("export-holds-up-rewrite", "strong-cluster-resources", ["move-spares-clients"])
        => Line;
    /// The target of a move applies all changes that have arrived in one step.
    ImportWithoutSlices("import-without-slices", "strong-cluster-resources", ["move-spares-clients"])
        => Line;
    /// A move freezes its slots when few bytes of changes are left, however long these take.
    LagIgnoresTime("lag-ignores-time", "strong-cluster-resources", ["move-succeeds", "move-spares-clients"])
        => Line;
    /// A backfill goes on above maxmemory.
    BackfillIgnoresMemory("backfill-ignores-memory", "strong-cluster-resources", ["index-memory"])
        => Line;
    /// The members of a group take all cold values of a batch into memory together.
    FlexMemberTakesAllValues("flex-member-takes-all-values", "group", ["out-of-memory"])
        => LineNamed("flex-replay-takes-all-values");
    /// The values that an MGET has read one by one stay in memory while another request waits for them.
    FlexWaitersPinWideRead("flex-waiters-pin-wide-read", "replication-async", ["out-of-memory"])
        => Line;
    /// Reads wait for spills that begin only with the next tick.
    FlexReadsWaitForTick("flex-reads-wait-for-tick", "replication-async", ["room that nothing makes"])
        => Line;
    /// A lease counts from the answer to a PING, and not from the PING.
    LeaseFromAnswer("lease-from-answer", "cluster-failover", ["own-answers"])
        => Line;
    /// A shard tells of a handoff's record before its AOF is synced.
    MigrationRecordNotSynced("migration-record-not-synced", "cluster-migrations", ["handoff-safe"])
        => Line;
    /// Tracking clients are not told of keys that expire.
    ExpiryDoesNotInvalidate("expiry-does-not-invalidate", "replication-plain", ["invalidated"])
        => Line;
    /// The subscribers at a replica get no messages from its primary.
    ReplicaDropsMessages("replica-drops-messages", "replication-plain", ["messages"])
        => Line;
    /// Sentinels promote a replica however old its data are.
    PromotesStaleReplica("promotes-stale-replica", "sentinel-failover", ["most-data"])
        => Line;
    /// The old machines of a shard that has moved serve again when they return.
    OldCopyServes("old-copy-serves", "strong-cluster-addresses", ["one-shard", "own-answers", "copy-stops"])
        => Line;
    /// A follower keeps the members of another shard, although its log has later ones.
    FollowerKeepsMembers("follower-keeps-members", "strong-cluster-addresses", ["settles"])
        => Line;
    /// A handoff ends only when its two primaries reach each other.
    OnlyPrimaryDelivers("only-primary-delivers", "strong-cluster-addresses", ["delivered"])
        => Line;
    /// Slots count as served while their owner is heard, although it has not taken them.
    UntakenSlotsCount("untaken-slots-count", "strong-cluster-addresses", ["slots-ok"])
        => Line;
    /// A primary that was stalled takes the writes in its sockets without asking its replicas.
    StalledPrimaryAcknowledges("stalled-primary-acknowledges", "sentinel-limits", ["sent after its replacement"])
        => Line;
    /// A trigger's writes are a batch of their own.
    TriggerInOwnBatch("trigger-in-own-batch", "replication-async", ["the outbox"])
        => LineOf(Triggers);
    /// A replica runs triggers for the commands that it applies.
    TriggerAtReplica("trigger-at-replica", "replication-plain", ["the outbox", "same-data"])
        => LineOf(Triggers);
    /// A key that expires fires no trigger.
    TriggerSkipsExpiry("trigger-skips-expiry", "durability-always", ["the outbox"])
        => LineOf(Triggers);
    /// A trigger's writes are refused above maxmemory.
    TriggerObeysMaxmemory("trigger-obeys-maxmemory", "replication-wild", ["the outbox"])
        => LineOf(Triggers);
    /// The target of a slot migration runs triggers for what it imports.
    TriggerAtImport("trigger-at-import", "cluster-migrations", ["the outbox", "a trigger writes"])
        => LineOf(Triggers);
    /// A snapshot lacks the shared users.
    SnapshotLacksUsers("snapshot-lacks-users", "replication-plain", ["same-data", "the users differ", "rule snapshot"])
        => LineOf(Users);
    /// A deleted user leaves no version, so another shard brings it back.
    DeletionKeepsNoVersion("deletion-keeps-no-version", "cluster-failover", ["the deleted user"])
        => LineOf(Users);
    /// The change of a shared user is not in the group's log.
    UserChangeSkipsLog("user-change-skips-log", "group", ["same-data", "answers a login"])
        => LineOf(Users);
    /// The replication stream has ACL SETUSER as the client has sent it.
    StreamHasPassword("stream-has-password", "replication-plain", ["writes a password"])
        => LineOf(Users);
    /// A new primary answers logins before it has applied its log.
    LoginBeforeLogIsApplied("login-before-log-is-applied", "group-restarts", ["answers a login"])
        => LineOf(Users);
    /// Commands in a pipeline have no audit record.
    AuditSkipsPipelines("audit-skips-pipelines", "durability-always", ["the audit log"])
        => LineOf(Audit);
    /// The commands of scripts have no audit record.
    AuditSkipsScripts("audit-skips-scripts", "durability-always", ["the audit log"])
        => LineOf(Audit);
    /// A write that cancels a peer's increments leaves no tombstone.
    RegionNoReset("region-no-reset", "regions-single", ["region-value", "differs from the model"])
        => Line;
    /// A tombstone goes while the writer of its increments may still add to them.
    RegionCollectsResetsEarly("region-collects-resets-early", "regions-single", ["region-value"])
        => Line;
    /// DEL removes the tombstones of its key.
    RegionDelRemovesResets("region-del-removes-resets", "regions-single", ["region-value"])
        => Line;
    /// A merge removes nothing.
    RegionMergeOnlyAdds("region-merge-only-adds", "regions-single", ["region-value", "region-same"])
        => Line;
    /// Other links bring batches while a merge collects its difference.
    RegionLinksRunInMerge("region-links-run-in-merge", "regions-single", ["region-value", "region-same"])
        => Line;
    /// SADD of a member that is there is not sent to peers.
    RegionDropsRepeatedSadd("region-drops-repeated-sadd", "regions-single", ["region-value", "makes no batch"])
        => Line;
    /// Two regions link although each has brought data.
    RegionLinksSecondAdoption("region-links-second-adoption", "regions-operator", ["two adoptions"])
        => Line;
    /// A reader goes on behind a merge of its peer, although it lacks what that has brought.
    RegionPeerSkipsCommit("region-peer-skips-commit", "regions-single", ["region-causal", "region-value", "but not the earlier"])
        => Line;
    /// A command uses a key that a committed merge has not updated yet.
    RegionLookupSkipsMerge("region-lookup-skips-merge", "regions-single", ["region-value"])
        => Line;
    /// A snapshot lacks the staged parts of a merge.
    RegionSnapshotLacksStaged("region-snapshot-lacks-staged", "regions-single", ["region-value", "region-same"])
        => Line;
    /// A new primary writes under the identity of an earlier one.
    RegionWriterSurvivesPromotion("region-writer-survives-promotion", "regions-sentinel", ["does not continue its writer"])
        => Line;
    /// A server of a region drops expired keys when it loads its files.
    RegionLoadDropsExpired("region-load-drops-expired", "regions-single", ["region-value", "region-same"])
        => Line;
    /// An evicted key stays in the other regions.
    RegionEvictionStaysLocal("region-eviction-stays-local", "regions-single", ["region-value", "region-same", "same version vector"])
        => Line;
    /// A sender leaves out all batches from the reader's region, also those that the region has lost.
    RegionFiltersByRegion("region-filters-by-region", "regions-operator", ["region-value", "region-causal", "region-wait"])
        => Line;
    /// A group sends its peers batches that it has not committed.
    RegionSendsBeforeCommit("region-sends-before-commit", "regions-group", ["has rolled back"])
        => Line;
    /// A region does not pass on how far it has read the others.
    RegionProgressNotRelayed("region-progress-not-relayed", "regions-operator", ["has extended it in time", "keeps an expired key"])
        => Line;
    /// A region deletes an expired key without waiting for its peers.
    RegionExpiresAtOnce("region-expires-at-once", "regions-single", ["has extended it in time"])
        => Line;
    /// Each merge makes the peers merge, too.
    RegionCommitCausesMerge("region-commit-causes-merge", "regions-single", ["merges do not stop", "does not read from region"])
        => Line;
    /// WAIT and WAITAOF do not cover what a module's thread has written for their client.
    ModuleReplySkipsGate("module-reply-skips-gate", "loadable-replication", ["wait-count", "waitaof"])
        => Line;
    /// A former primary keeps what a module's thread has written after its demotion.
    ModuleKeepsWriteAfterDemotion("module-keeps-write-after-demotion", "loadable-replication", ["same-data"])
        => Line;
    /// Threads and timers of modules run during a pause.
    ModuleLockIgnoresPause("module-lock-ignores-pause", "loadable-replication", ["module-paused"])
        => Line;
    /// A group logs the command of a module that it does not trust, instead of its effects.
    ModuleCommandIsLogged("module-command-is-logged", "loadable-group", ["same-data"])
        => Line;
    /// A snapshot counts as complete although its child has died.
    ModuleDeadChildIsASave("module-dead-child-is-a-save", "loadable-durability", ["would not start", "starts-again"])
        => Line;
    /// The replies of a round do not wait for the AOF.
    RoundSkipsGate("round-skips-gate", "durability-always", ["lost", "the rule always"])
        => Line;
    /// A new base makes the disk count as full between its renaming and the removal of the old files.
    RenamedBaseFillsDisk("renamed-base-fills-disk", "transcripts", ["as-written"])
        => Line;
}
