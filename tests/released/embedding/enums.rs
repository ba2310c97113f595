//! Matches the enums that earlier versions kept adding variants to. The compiler is the check here.
#![allow(clippy::unneeded_struct_pattern, reason = "one pattern fits variants of every form")]

use seawall::{config, engine, keyspace, sentinel};

/// Makes a match without a wildcard for each enum.
macro_rules! matches_without_wildcard {
    ($($name:path => $($variant:ident)+;)+) => {$(
        const _: () = {
            use $name as Enum;
            let _ = |value: &Enum| match value {
                $(Enum::$variant { .. } => (),)+
            };
        };
    )+};
}

matches_without_wildcard! {
    config::Apply => Nothing Listeners Tls MaxClients IoThreads Memory Logging Directory ProcessTitle Timer
        SlowLog AofPolicy OomScore;
    config::DisklessLoad => Disabled OnEmptyDb SwapDb FlushDb FlushBeforeLoad;
    config::kinds::Kind => Bool Int Clamped Memory MemoryOrPercent Octal Enum Flags Text Checked Rewritten
        Words Save BufferLimits OomScores Percentiles KeyspaceEvents ReplicaOf;
    engine::Class => Generic String List Set Hash SortedSet Expired Evicted Stream Module New KeyMiss
        Overwritten TypeChanged Array;
    engine::Job => Sleep RewriteConfig RewriteWholeConfig LoadUsers SaveUsers RefuseAfter Follow Configure
        Shutdown GuardedShutdown AbortShutdown Reload LoadAof PurgeMemory FindBigKeys LongRead AskShards Save
        Backup SaveFlushed SentinelSaved ClusterSaved Migrate Several;
    engine::Nothing => Null NullArray Partial;
    engine::command::Category => Keyspace Read Write Set SortedSet List Hash String Bitmap HyperLogLog Geo
        Stream PubSub Admin Fast Slow Blocking Dangerous Connection Transaction Scripting Named;
    engine::command::Flag => Write ReadOnly DenyOom Admin PubSub NoScript Blocking Loading Stale SkipMonitor
        SkipCommandLog Asking Fast NoAuth MovableKeys AllowBusy NoMulti NoMandatoryKeys NoAsyncLoading
        MayReplicate RunsScript Protected Unqueued RunsQueue Subscriber Restores Migrates FailsInStream;
    engine::command::Group => Bitmap Cluster Connection Generic Geo Hash HyperLogLog List PubSub Scripting
        Sentinel Server Set SortedSet Stream String Transactions Module Named;
    engine::persistence::Purpose => Dump Base Sync Backup;
    engine::shutdown::ShutdownStep => Wait SaveRole AbortSave Save CloseAof End Fail Nothing;
    keyspace::Head => Text Hash Set SortedSet List Stream Module;
    keyspace::Object => List Set SortedSet Hash Stream Module;
    keyspace::Part => Text Field Member Element Node Stream Module;
    sentinel::link::Question => Anything Login Ping Hello Id Info IsDown Follow Handover Pause Primary;
    sentinel::risks::Risk => LowQuorum HighQuorum NotAServer NoMajority NoReplica SharedId Standby
        RefusedResync TooManySentinels;
    seawall_scenario::Task => Set Append Register Counter Queue Expiry Stream Requests Lock Redlock Jobs;
    seawall_search_aggregate::Source => Given Key Field Column Items Whole MatchedTerms;
}
