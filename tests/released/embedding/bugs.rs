//! Names each injected bug of the simulator, and keeps their array in a constant of its own.

use seawall_sim::bugs::Bug;
use seawall_sim::scenario;

const ALL: [Bug; 250] = Bug::ALL;

/// Makes a match without a wildcard, which gives each of these variants its name.
macro_rules! variant_names {
    ($($variant:ident)*) => {
        fn variant_name(bug: Bug) -> &'static str {
            match bug {
                $(Bug::$variant => stringify!($variant),)*
            }
        }

        const VARIANT_NAMES: &[&str] = &[$(stringify!($variant)),*];
    };
}

variant_names! {
    ReplyBeforeWrite LostIncrement StaleRead DoublePop ForgottenMember HalfTransaction LostEntry
    SkippedDirectorySync RenameBeforeSync IgnoredSyncError ReplyBeforeSync UnwrappedTransaction LoadPastTorn
    ForgottenExpiry AcknowledgedEarly KeptName SkippedByte EarlyStream EvictingReplica ExpiringReplica
    ForgottenSelect SecondOffset PassedPause HastyStop CutScript ExecWhileLoading LateFlush TrustedRestart
    IgnoredStreams UnreadReplies VoteBeforeSave AddressesAsText SentinelsInStep ForeignHello LaterVotes
    HastyDemotion NoLease UnsavedVote AllNodesVote EmptyPrimary DoubleVote UnpausedHandover UnlockedMigration
    HiddenOpenSlots UnreplicatedDrop UnreadableVote UnsyncedAof UnsavedReplicas UnsavedPrimary UncheckedPush
    TrustedQueue TrustedWaiter KeptSubscriber KillOvertaken TwoQueues EarlyMove DroppedRest GateSkipped
    FullRing EarlyReuse ForgottenRelay VerbatimSpop UnloggedHincrby MovedWithoutTtl RandomDecay MergingRead
    VerbatimBloom VerbatimCuckoo VerbatimSeries OwnClock TimestampAsLabel HeaderOnly HalfJsonWrite
    RandomLevels SilentReplacement ShardLeftOut StaleRestore AskWhileLoading PromotedStandby FenceForGone
    KeptOldPrimary UndoneSwap LeftoverKeys RefusedDeletion LateRefusal BelievedRefusal UndoneRestore
    OldAddress VoteBeforeSync VoteByLength AckBeforeSync AckWithoutEpoch LearnerCounts ReadWithoutRound
    ReusedId ApplyEarly MemoryKeptAfterDemotion UncommittedBase FormedByMajority SecondVoteAfterDiskLoss
    EarlierEpochCommits TwoChanges CutTooFar CutNotSynced PositionApartFromData MembershipNotInBase
    NoFirstEntry ErrorBeforeCommit ErrorForDoneWrite NilBeforeDel LearnerStands BeatBehindData ReadyTooEarly
    SealBeforeSync WriteBesideHiddenKey NoRepair NoComparison ScriptAtFollower StoppedByDrill CutLogVotes
    FoundsAtOnce AddressStays ParametersIgnored ClockIgnored ShorterLogForced BaseWithoutChecksum
    TakeBeforeCommit ResumeByTimer StateNotInBase StateSurvivesRollback ServesAfterForce SealedBeforeCommit
    TakenBeforeCommit TargetDropsByTimer NoVersionCheck JobSurvivesFailover ImportSurvivesFailover
    ImportBeforeCommit NoFreeze TargetExpires FilterByFirstKey FlushDropsSealed ServesByHint ReadsAfterGive
    BlockedClientStays SuccessorForgetsTake OlderHintWins UnheardFieldExpiry UnheardRename UnheardEviction
    UnheardFlush DeadDocumentsCount EarlyMark BackfillEndsOnEachNode DeposedKeepsIndex MergeUnderQuery
    PatternAtOnce MigrationResumesByTimer MigrationReadyWithoutWaiting MigrationTrimsAtOnce
    MigrationGivenNotReplicated MigrationNoTrimAfterPromotion MigrationImportBeforeTrim NoSelect NoThrottling
    ReplicasDoNotHide BusNoFreeze BusFilterByFirstKey BusTargetExpires FlexLateFetchOverwrites
    FlexSpillEndsAfterChange FlexCompactionBySegment FlexSpillBreaksWatch FlexGatesNotPassedAgain
    FlexColdBeforeWrite FlexReuseUnderRead FlexRenameDoesNotFetch FlexForgetsSwapdb FlexFlushKeepsRecords
    FlexSpillClearsMark FlexCopyWithoutHold FlexSnapshotSkipsChecksum FlexNoGeneration FlexFailedReadIsMiss
    FlexLoaderDoesNotWait FlexPrefetchUncounted FlexNoPins FlexClosedClientKeepsPins FlexCompactsFullSegments
    FlexApplierDoesNotFetch ReplyBeforeReplicas FlexReplayTakesAllValues FlexRequestTakesAllValues
    FlexBatchDoesNotSpill FlexWriterFetchesWithoutRoom ImportFillsDisks ExportHoldsUpRewrite
    ImportWithoutSlices LagIgnoresTime BackfillIgnoresMemory FlexMemberTakesAllValues FlexWaitersPinWideRead
    FlexReadsWaitForTick LeaseFromAnswer MigrationRecordNotSynced ExpiryDoesNotInvalidate ReplicaDropsMessages
    PromotesStaleReplica OldCopyServes FollowerKeepsMembers OnlyPrimaryDelivers UntakenSlotsCount
    StalledPrimaryAcknowledges TriggerInOwnBatch TriggerAtReplica TriggerSkipsExpiry TriggerObeysMaxmemory
    TriggerAtImport SnapshotLacksUsers DeletionKeepsNoVersion UserChangeSkipsLog StreamHasPassword
    LoginBeforeLogIsApplied AuditSkipsPipelines AuditSkipsScripts RegionNoReset RegionCollectsResetsEarly
    RegionDelRemovesResets RegionMergeOnlyAdds RegionLinksRunInMerge RegionDropsRepeatedSadd
    RegionLinksSecondAdoption RegionPeerSkipsCommit RegionLookupSkipsMerge RegionSnapshotLacksStaged
    RegionWriterSurvivesPromotion RegionLoadDropsExpired RegionEvictionStaysLocal RegionFiltersByRegion
    RegionSendsBeforeCommit RegionProgressNotRelayed RegionExpiresAtOnce RegionCommitCausesMerge
    ModuleReplySkipsGate ModuleKeepsWriteAfterDemotion ModuleLockIgnoresPause ModuleCommandIsLogged
    ModuleDeadChildIsASave RoundSkipsGate RenamedBaseFillsDisk
}

#[test]
fn array_has_each_bug_in_the_order_of_the_variants() {
    assert_eq!(ALL.map(variant_name), VARIANT_NAMES);
    assert!(ALL.into_iter().enumerate().all(|(at, bug)| bug as usize == at));
}

#[test]
fn each_bug_is_found_by_its_name_and_has_a_scenario() {
    for bug in ALL {
        assert_eq!(Bug::find(bug.name()), Some(bug));
        assert!(scenario::find(bug.scenario()).is_some(), "{bug:?}");
    }
}
