//! Broken deployments, each with the names of its findings. Dangers come first, and have a mark. A case without
//! names is near a broken one, but sound.

use super::sound::{
    FOLLOWS, Model, PASSWORD, cluster, group, replicas, sentinel, sentinels, single, strong_cluster,
};
use crate::doctor::survey::Probe;

type Cases = Vec<(&'static str, Model)>;

pub fn all() -> Cases {
    [
        service(),
        links(),
        rights(),
        replication(),
        placement(),
        of_sentinels(),
        of_cluster(),
        of_group(),
        proxies(),
        of_strong_cluster(),
        disk(),
        capacity(),
        flex(),
        access(),
        search(),
        shared_users(),
        triggers(),
        modules(),
        audit(),
        regions(),
    ]
    .concat()
}

fn link_down(model: Model) -> Model {
    model.with(1, "link_status:up", "link_status:down").with(0, "state=online", "state=wait_bgsave")
}

fn replication() -> Cases {
    vec![
        ("no-replica", single()),
        ("replica-differs! no-replica", replicas().with(1, "[tls]", "[differs]\nit has no keys\n[tls]")),
        ("no-answer", replicas().silent(1)),
        ("no-answer", replicas().silent(0)),
        ("no-primary! no-answer link-down", link_down(replicas()).silent(0)),
        ("no-primary! link-down", link_down(sentinel()).with(0, "role:master", FOLLOWS)),
        ("two-primaries!", sentinel().with(1, FOLLOWS, "role:master")),
        ("no-replica link-down", link_down(replicas())),
        ("no-replica! link-down", link_down(sentinel())),
        ("no-replica!", cluster().with(1, "port=6379,state", "port=0,state")),
        ("no-candidate!", sentinel().with(1, "priority:100", "priority:0")),
        ("no-candidate!", cluster().with(4, "myself,slave", "myself,slave,nofailover")),
        ("", replicas().with(1, "priority:100", "priority:0")),
    ]
}

fn service() -> Cases {
    let full =
        |policy| replicas().with(0, "used_memory:5", "used_memory:11").everywhere("noeviction", policy);
    let safety = |lines: &str| replicas().with(0, "[tls]", &format!("[safety]\n{lines}\n[tls]"));
    let unsaved = replicas().with(0, "status:ok", "status:err");
    let small = || {
        sentinel()
            .with(1, "maxmemory:1000000000", "maxmemory:400000000")
            .everywhere("noeviction", "allkeys-lru")
    };
    let compressing = |model: Model, place| {
        let figures = "[compression]\ncompression_enabled:1\ncompression_saved_bytes:600000000\n[tls]";
        model.with(place, "[tls]", figures)
    };
    let barred = || {
        small().with_second_replica().with(5, "noeviction", "allkeys-lru").with(
            1,
            "priority:100",
            "priority:0",
        )
    };
    let clients = |count: u32| sentinel().saying(0, &format!("maxclients:100\nconnected_clients:{count}"));
    vec![
        ("writes-fail! no-spare-replica", replicas().needing(3).saying(0, "min_slaves_good_slaves:1")),
        ("writes-fail! memory-full!", full("noeviction")),
        ("writes-fail! memory-full!", full("volatile-lru").saying(0, "db0:keys=9,expires=0")),
        ("", full("volatile-lru").saying(0, "db0:keys=9,expires=0\ndb3:keys=9,expires=9")),
        ("", full("noeviction").saying(0, "mem_not_counted_for_evict:600000000")),
        ("writes-fail!", full("allkeys-lru")),
        ("writes-fail!", group().saying(0, "paused_reason:client_pause\npaused_timeout_milliseconds:9000")),
        ("writes-fail!", replicas().saying(0, "master_failover_state:waiting-for-sync")),
        ("writes-fail!", replicas().probed(Probe::TimedOut)),
        ("writes-fail!", cluster().probed(Probe::Refused("NOREPLICAS".into())).denying("CONFIG GET")),
        ("writes-fail!", safety("accepts_writes:0\nwrites_delayed_fence:1")),
        ("writes-fail!", safety("accepts_writes:1\nunsynced_seconds:9.000")),
        ("work-behind", safety("background_backlog_seconds_expiry:75.000")),
        ("", safety("background_backlog_seconds_expiry:5.000\nbackground_backlog_seconds_snapshot:75.000")),
        ("", safety("accepts_writes:1\nwrites_delayed_migration:1\nunsynced_seconds:0.900")),
        (
            "writes-fail! failed-save!",
            unsaved.with(0, "[config]", "[config]\nstop-writes-on-bgsave-error=yes"),
        ),
        ("no-spare-replica!", sentinel().with_second_replica().needing(2)),
        ("no-spare-replica!", sentinel().with(1, "to-write=0", "to-write=1")),
        ("no-spare-replica!", group().needing(2)),
        ("", sentinel().with_second_replica().needing(1)),
        ("small-replica!", small()),
        ("small-replica!", compressing(sentinel(), 0)),
        ("", compressing(compressing(sentinel(), 0), 1)),
        ("no-replica", compressing(single(), 0).with(0, "compression_enabled:1", "compression_enabled:0")),
        ("", barred()),
        ("small-replica", barred().with(1, "[config]", "[config]\nreplica-ignore-maxmemory=no")),
        ("small-replica!", clients(50).saying(1, "maxclients:40")),
        ("many-clients", clients(95)),
        ("many-clients!", clients(99).saying(0, "connected_slaves:1")),
    ]
}

/// The replica has lost its link 20 s ago, with 1000 keys at the offset 700 of the stream `old`.
fn links() -> Cases {
    const REPLICA: &str =
        "master_replid:old\nmaster_repl_offset:700\nmaster_link_down_since_seconds:20\ndb0:keys=1000";
    const LOST: &str = "primary-lacks-data! no-replica";
    const KEPT: &str = "no-replica link-down";
    let beside =
        |primary: &str| link_down(replicas()).saying(1, REPLICA).saying(0, &primary.replace(' ', "\n"));
    let restarted = |more: &str| beside(&format!("master_replid:new uptime_in_seconds:15 {more}"));
    vec![
        (LOST, link_down(replicas()).saying(1, "master_sync_refused:it has restarted without data")),
        (LOST, restarted("")),
        (LOST, restarted("db0:keys=2000")),
        (LOST, restarted("db0:keys=1000 master_replid2:old second_repl_offset:700")),
        (LOST, beside("master_replid:new uptime_in_seconds:9000 db0:keys=10")),
        (KEPT, restarted("db0:keys=10 master_replid2:old second_repl_offset:701")),
        (KEPT, restarted("db0:keys=1000").with(0, "aof_enabled:0", "aof_enabled:1")),
        (KEPT, restarted("").with(1, "db0:keys=1000", "")),
        (KEPT, beside("master_replid:old db0:keys=10")),
        (KEPT, beside("master_replid:new uptime_in_seconds:9000 db0:keys=2000")),
        ("no-replica! replica-behind!", sentinel().behind(1)),
        ("replica-behind", sentinel().with_second_replica().behind(1)),
        ("no-replica! no-answer", sentinel().with(0, "state=online", "state=online,lag=30").silent(1)),
    ]
}

fn rights() -> Cases {
    let copying =
        |model: Model, rules| model.with_user("copier", rules).everywhere("masteruser=", "masteruser=copier");
    vec![
        ("", copying(sentinel(), "-@all +psync +replconf +ping")),
        ("", copying(sentinel(), "-@all (-@all +@admin)")),
        ("replication-rights!", copying(sentinel(), "-@all +replconf +ping")),
        ("replication-rights!", copying(cluster(), "+@all -@dangerous")),
        ("replication-rights!", copying(group(), "-@all +psync +replconf +ping")),
        ("", copying(group(), "-@all +group|link +group|base")),
        ("replication-rights", replicas().everywhere("+@all", "+@all -psync")),
        ("", sentinel().watched_by("&* -@all +ping +info +multi +exec +slaveof +config|rewrite +client")),
        ("sentinel-rights!", sentinel().watched_by("&* +@all -slaveof -replicaof").of_seawall()),
        ("sentinel-rights!", sentinel().watched_by("&* +@all -config")),
        ("sentinel-rights", sentinel().watched_by("&* +@all -config").of_seawall()),
        ("sentinel-rights!", sentinel().with_user("watcher", "&__sentinel__:hello +@all -@admin")),
        ("sentinel-rights!", sentinel().everywhere("+@all", "+@all -slaveof")),
        ("hello-rights", sentinel().with_user("app", "&* +@all -@admin")),
        ("", sentinel().with_user("app", "&* +@all -@admin").of_seawall()),
        ("", sentinel().with_user("app", "&app:* +@all -@admin")),
        ("renamed-command", sentinel().denying("SLAVEOF")),
    ]
}

fn moved(model: Model, from: &str, to: &str) -> Model {
    let ((host, port), (new_host, new_port)) = (from.split_once(':').unwrap(), to.split_once(':').unwrap());
    let listed = [format!("{host} port={port}"), format!("{new_host} port={new_port}")];
    let model = model.everywhere(from, to);
    if port == "26379" { model.everywhere(&listed[0], &listed[1]) } else { model }
}

fn placement() -> Cases {
    let one_shard = cluster()
        .everywhere(" 5461-10922", "")
        .everywhere(" 10923-16383", "")
        .everywhere("0-5460", "0-16383");
    vec![
        ("shard-on-one-host", replicas().everywhere("10.0.0.", "127.0.0.")),
        ("shard-on-one-host!", moved(cluster(), "10.0.0.4:6379", "10.0.0.1:6380")),
        ("", moved(cluster(), "10.0.0.4:6379", "10.0.0.2:6380")),
        ("majority-on-one-host!", moved(cluster(), "10.0.0.2:6379", "10.0.0.1:6380")),
        ("majority-on-one-host!", moved(sentinel(), "10.0.0.3:26379", "10.0.0.1:26380")),
        ("majority-on-one-host!", moved(sentinels(4), "10.0.0.3:26379", "10.0.0.1:26380")),
        ("", moved(sentinels(5), "10.0.0.3:26379", "10.0.0.1:26380")),
        ("majority-on-one-host!", moved(group(), "10.0.0.3:6379", "10.0.0.2:6380")),
        ("few-voters!", sentinels(2)),
        ("few-voters!", one_shard),
        ("few-voters!", group().everywhere("member2:", "none:")),
        ("timeouts-differ", sentinel().with(3, "milliseconds=5000", "milliseconds=30000")),
        ("timeouts-differ", cluster().with(5, "timeout=15000", "timeout=1000")),
        ("timeouts-differ", group().with(2, "timeout=2000", "timeout=500")),
        ("", replicas().with(1, "timeout=15000", "timeout=1000")),
    ]
}

fn dead(model: Model, host: usize) -> Model {
    let entry = format!("{host} port=26379 flags=");
    model.everywhere(&entry, &format!("{entry}s_down,")).silent(host + 1)
}

fn of_sentinels() -> Cases {
    vec![
        ("quorum", sentinel().everywhere("quorum=2", "quorum=1")),
        ("quorum!", sentinel().with(3, "quorum=2", "quorum=3")),
        ("quorum!", sentinel().with(3, "quorum=2", "quorum=4")),
        ("no-answer dead-sentinel", dead(sentinel(), 3)),
        ("dead-sentinel! no-answer", dead(dead(sentinels(4), 3), 4)),
        ("unknown-sentinel", sentinels(4).with(2, "ip=10.0.0.3 port=26379 flags=sentinel\n", "")),
        (
            "sentinels-disagree!",
            sentinel().with(
                4,
                "1 port=6379 flags=master quorum=2 config-epoch=5",
                "2 port=6379 quorum=2 config-epoch=4",
            ),
        ),
        ("sentinel-cut-off!", sentinel().with(2, "flags=master", "flags=s_down,master")),
        ("sentinel-cut-off", sentinel().with(2, "flags=slave", "flags=s_down,slave")),
        ("", sentinel().refusing(4)),
    ]
}

fn of_cluster() -> Cases {
    vec![
        ("cluster-down!", cluster().with(1, "state:ok", "state:fail")),
        ("unowned-slots!", cluster().everywhere("0-5460", "1-5460")),
        ("owners-differ!", cluster().with(4, "0-5460", "0-5461").with(4, "5461-10922", "5462-10922")),
        ("open-slots", cluster().with(0, "0-5460", "0-5460 [7->-id2]")),
        ("open-slots", cluster().with(1, "5461-10922", "5461-10922 [7-<-id1]")),
        ("failed-node", cluster().with(0, "16379 slave id2", "16379 slave,fail? id2")),
        ("no-answer failed-node", cluster().everywhere("16379 slave id2", "16379 slave,fail id2").silent(4)),
        ("wrong-address!", cluster().everywhere("id5 10.0.0.5", "id5 10.0.0.6")),
    ]
}

fn of_strong_cluster() -> Cases {
    let given = strong_cluster().with(0, "job:none", "job:given\nshard_job_partner:s1\nshard_job_slots:7-7");
    let lasting =
        |time| given.clone().with(0, "[tls]", &format!("[safety]\nslot_handoff_seconds:{time}\n[tls]"));
    let alone = group().everywhere("[info]", "[shard]\nshard_state:none\n[info]\ncluster_enabled:1");
    vec![
        ("no-shard!", alone),
        ("needs-repair!", strong_cluster().with(3, "shard_state:ok", "shard_state:needs-repair")),
        ("needs-repair!", strong_cluster().everywhere("8192-16383", "8192-16000")),
        ("shard-unheard", strong_cluster().with(1, "1.1:6379@0 master", "1.1:6379@0 master,fail")),
        ("", strong_cluster().with(1, "connected 8192-16383", "connected 7 8192-16383")),
        ("", given.clone()),
        ("", lasting("1.9")),
        ("stuck-move!", lasting("2.1")),
        ("stuck-move!", lasting("0.1\n[cluster]\ncluster_slots_fail:1")),
        ("two-primaries!", strong_cluster().with(3, "shard_state:ok", "shard_state:unconfirmed")),
        ("two-primaries!", strong_cluster().with(0, "id3 10.0.1.1", "id3 10.0.9.1")),
        ("superseded!", strong_cluster().with(3, "shard_state:ok", "shard_state:superseded")),
        ("stuck-move! no-answer", given.silent(3)),
    ]
}

fn of_group() -> Cases {
    let electing = group().with(0, "role:master\ngroup_state:primary", "role:slave\ngroup_state:electing");
    let logs = group()
        .everywhere("2:6379,voter", "2:6379,data=no,voter")
        .everywhere("3:6379,voter", "3:6379,data=no,voter");
    vec![
        (
            "member-down! no-answer",
            group().everywhere("3:6379,voter=yes,link=up", "3:6379,voter=yes,link=down").silent(2),
        ),
        (
            "member-down",
            group().with(0, "member0:", "member3:address=10.0.0.4:6379,voter=no,link=up\nmember0:"),
        ),
        ("member-problem", group().with(1, "group_epoch", "group_warning:Change the list.\ngroup_epoch")),
        ("no-primary! no-answer member-problem", electing.silent(1).silent(2)),
        ("no-answer", group().silent(0)),
        ("no-replica!", logs),
    ]
}

/// A group with two sidecars.
pub fn with_sidecars() -> Model {
    group().everywhere("[tls]", "[safety]\nproxy_registered:2\nproxy_links:7\nproxy_reply_bytes:100\n[tls]")
}

fn proxies() -> Cases {
    const PORT: &str = "[safety]\nproxy_clients:0\nproxy_has_primary:1";
    let with_ports = || with_sidecars().everywhere("[safety]", PORT);
    let as_member =
        |rules: &str| with_ports().with_user("member", rules).everywhere("masteruser=", "masteruser=member");
    vec![
        ("", with_sidecars()),
        ("", with_ports()),
        ("proxy-no-primary!", with_ports().with(1, "has_primary:1", "has_primary:0")),
        ("", as_member("+group|link +group|base +proxy")),
        ("proxy-rights!", as_member("+group|link +group|base")),
        ("proxy-unsupported!", with_sidecars().with(2, "[safety]", "[none]")),
        ("proxy-unsupported!", with_ports().with(2, "[safety]", "[none]")),
        ("", with_sidecars().everywhere("registered:2", "registered:0").with(2, "[safety]", "[none]")),
        ("proxy-missing", with_ports().with(2, PORT, "[safety]")),
        ("proxy-table-full", with_sidecars().everywhere("reply_bytes:100", "reply_bytes:200000000")),
        ("proxy-table-full", with_sidecars().everywhere("registered:2", "registered:6000")),
    ]
}

fn disk() -> Cases {
    let unsaved = |model: Model, place| model.with(place, "save=3600 1", "save=");
    vec![
        ("no-persistence!", unsaved(replicas(), 0)),
        ("no-persistence", unsaved(replicas(), 0).everywhere("noeviction", "allkeys-lru")),
        ("no-persistence", unsaved(sentinel(), 1)),
        ("", unsaved(replicas(), 1)),
        ("", unsaved(replicas(), 0).with(0, "aof_enabled:0", "aof_enabled:1")),
        ("failed-save!", replicas().saying(0, "aof_files_lost:1")),
        ("failed-save!", replicas().with(1, "status:ok", "status:err")),
        ("failed-save!", replicas().with(0, "aof_enabled:0", "aof_last_write_status:err")),
        ("old-backup", replicas().everywhere("time:1799990000", "time:1799800000")),
        ("", replicas().with(0, "time:1799990000", "time:1799800000")),
    ]
}

fn capacity() -> Cases {
    let busy =
        |bytes_per_second| replicas().everywhere("size:1048576", "size:130000000").writing(bytes_per_second);
    let large = |model: Model| {
        model.everywhere("000000000\n", "000000000000\n").with(
            0,
            "used_memory:500000000",
            "used_memory:5200000000",
        )
    };
    vec![
        ("small-backlog", replicas().writing(18_000)),
        ("", replicas().writing(17_000)),
        ("small-replica-buffer", large(busy(2_000_000))),
        ("small-replica-buffer", large(busy(2_000_000)).with(0, "268435456 67108864", "150000000 0")),
        ("", large(busy(2_000_000)).with(0, "268435456 67108864", "0 0")),
        ("", busy(2_000_000)),
        ("no-maxmemory", replicas().with(1, "maxmemory:1000000000", "maxmemory:0")),
        ("no-maxmemory", replicas().with(1, "maxmemory:1000000000", "maxmemory:4000000000")),
        ("memory-full", replicas().with(0, "used_memory:5", "used_memory:9")),
        ("", replicas().with(0, "used_memory:5", "used_memory:9").everywhere("noeviction", "allkeys-lru")),
    ]
}

fn flex() -> Cases {
    const INFO: &str = "flex_status:ok\nflex_live_bytes:5000000000\nflex_max_storage_bytes:10000000000\n\
                        flex_unspillable_bytes:200000000\nflex_errors:0";
    let both = || replicas().saying(0, INFO).saying(1, INFO);
    let full = || both().with(0, "flex_status:ok", "flex_status:full");
    vec![
        ("", both().everywhere("used_memory:50", "used_memory:101")),
        ("", both().with(1, "maxmemory:10", "maxmemory:4")),
        ("flex-full", both().with(0, "live_bytes:50", "live_bytes:75")),
        ("flex-full!", full()),
        ("flex-full", full().everywhere("noeviction", "allkeys-lru")),
        ("", full().with(0, "live_bytes:5", "live_bytes:8").everywhere("noeviction", "allkeys-lru")),
        ("flex-full! memory-full", full().with(0, "used_memory:5", "used_memory:9")),
        ("flex-errors", both().with(1, "flex_errors:0", "flex_errors:1")),
        ("flex-errors!", both().with(1, "flex_status:ok", "flex_status:failing")),
        ("flex-memory", both().everywhere("unspillable_bytes:2", "unspillable_bytes:7")),
        ("small-replica", replicas().saying(0, INFO)),
        ("small-replica flex-full", both().with(1, "storage_bytes:10", "storage_bytes:4")),
        ("small-replica memory-full flex-memory", both().with(1, "maxmemory:10", "maxmemory:1")),
        ("small-replica-buffer", both().everywhere("size:1048576", "size:130000000").writing(2_000_000)),
    ]
}

fn access() -> Cases {
    let open = || replicas().everywhere(PASSWORD, "nopass");
    let local = || single().everywhere(PASSWORD, "nopass").everywhere("10.0.0.", "127.0.0.");
    let expiring = |seconds: &str| replicas().with(0, "seconds:9000000", &format!("seconds:{seconds}"));
    vec![
        ("no-password", open()),
        ("no-password!", open().everywhere("10.0.0.", "192.0.2.")),
        ("no-password!", open().everywhere("10.0.0.", "192.0.2.").denying("CONFIG GET").denying("ACL LIST")),
        ("no-password! no-replica", local().with(0, "mode=yes", "mode=no")),
        ("no-replica", local().with(0, "mode=yes", "mode=no").with(0, "* -::*", "127.0.0.1 -::1")),
        ("no-replica", local()),
        ("", open().everywhere("\nport=6379", "\nport=0\ntls-auth-clients=yes")),
        ("masterauth!", sentinel().with(0, "masterauth=secret", "masterauth=")),
        ("masterauth!", sentinel().with(0, "masterauth=secret", "masterauth=").denying("ACL LIST")),
        ("masterauth!", group().with(0, "masterauth=secret", "masterauth=old")),
        ("masterauth", replicas().with(0, "masteruser=", "masteruser=gone")),
        ("parameters-differ", cluster().with(5, "noeviction", "allkeys-lru")),
        ("users-differ", cluster().with(5, "[users]", "[users]\nuser app on nopass ~* +get")),
        ("users-differ", replicas().with(1, "+@all", "+@all -flushall")),
        ("", replicas().with(1, "+@all", "alldbs +@all").with(1, "7.2.4", "9.1.0")),
        ("login-refused", replicas().refusing(1)),
        ("certificate", expiring("2000000")),
        ("certificate!", expiring("500000")),
        ("certificate!", expiring("-5")),
    ]
}

fn search() -> Cases {
    let indexed = |model: Model| model.everywhere("[tls]", "[export]\nFT.CREATE books SCHEMA a TAG\n[tls]");
    vec![
        ("", indexed(cluster())),
        ("indexing-failures", indexed(replicas()).with(0, "[tls]", "[failing]\nbooks\n[tls]")),
        ("indexes-differ", indexed(group()).with(2, "[export]", "[none]")),
        ("indexes-differ", indexed(sentinel()).with(1, "a TAG", "a TAG\nFT.ALIASADD library books")),
        ("indexes-differ", indexed(cluster()).with(1, "a TAG", "a TEXT").with(4, "a TAG", "a TEXT")),
        ("no-replica link-down", link_down(indexed(replicas())).with(1, "a TAG", "a TEXT")),
    ]
}

/// Each server gets the shared user `app`.
pub fn sharing(model: Model) -> Model {
    let safety = "[safety]\nshared_users:1\nshared_users_digest:aa\nshared_users_shadowed:0";
    model.everywhere("[users]", &format!("{safety}\n[shared]\napp\n[users]\nuser app on {PASSWORD} +@all"))
}

fn shared_users() -> Cases {
    let without = |model: Model, at| {
        model.with(at, "[safety]", "[none]").with(at, "[shared]", "[none]").with(at, "user app", "")
    };
    let changed = |model, at| sharing(model).with(at, "digest:aa", "digest:bb").with(at, "app on", "app off");
    vec![
        ("", sharing(strong_cluster())),
        ("users-differ acl-shared-differs", without(sharing(replicas()), 1)),
        ("", without(sharing(group()), 2).with(2, "role:data", "role:log")),
        ("shared-users-differ", changed(cluster(), 2)),
        ("no-replica link-down", link_down(changed(replicas(), 1))),
        ("users-differ", sharing(group()).with(1, "[users]", "[users]\nuser local on")),
        ("shadowed-users", sharing(group()).with(1, "shadowed:0", "shadowed:1")),
        ("shared-link-user!", sharing(group()).everywhere("masteruser=", "masteruser=app")),
        ("acl-sync-rights", sharing(cluster()).everywhere("+@all", "+@all -acl|sync")),
        ("", sharing(group()).everywhere("+@all", "+@all -acl|sync")),
        ("", cluster().everywhere("+@all", "+@all -acl|sync")),
    ]
}

fn triggers() -> Cases {
    let replies =
        "[safety]\ntriggers:1\ntrigger_failures_total:0\n[triggers]\nname=a failures=0 code=1\n[tls]";
    let loaded = || cluster().everywhere("[tls]", replies);
    vec![
        ("", loaded()),
        ("trigger-failures", loaded().with(1, "failures=0", "failures=1")),
        ("trigger-failures", loaded().with(1, "total:0", "total:1").denying("FUNCTION LIST")),
        ("triggers-differ", loaded().with(1, "code=1", "code=2")),
        ("triggers-differ", loaded().with(0, "[triggers]", "[none]")),
        ("triggers-with-eviction", loaded().everywhere("noeviction", "allkeys-lru")),
    ]
}

fn modules() -> Cases {
    const LINES: &str = "module:name=graph,ver=42201,api=1\nmodule:name=other,ver=3\nloaded_modules:graph\n";
    let loaded = |model: Model| model.everywhere("maxmemory:", &format!("{LINES}maxmemory:"));
    let trusted =
        || loaded(group()).everywhere("[tls]", "[falkordb]\nCMD_INFO:0\nEFFECTS_THRESHOLD:0\n[tls]");
    vec![
        ("loaded-modules", trusted()),
        // Redis has the module, and does not list it as loaded.
        ("loaded-modules", loaded(replicas()).with(1, "loaded_modules:graph\n", "")),
        ("loaded-modules modules-differ", loaded(cluster()).with(4, "42201", "41603")),
        ("modules-differ! loaded-modules", loaded(replicas()).with(0, LINES, "")),
        ("falkordb-in-group! loaded-modules", trusted().everywhere("42201", "41603")),
        ("falkordb-in-group! loaded-modules", trusted().with(1, "CMD_INFO:0", "CMD_INFO:1")),
        ("falkordb-in-group! loaded-modules", trusted().with(2, "THRESHOLD:0", "THRESHOLD:300")),
    ]
}

fn audit() -> Cases {
    let audited =
        |model: Model| model.everywhere("[tls]", "[safety]\naudit_status:ok\naudit_dropped:0\n[tls]");
    vec![
        ("", audited(group())),
        ("audit-fails", audited(group()).with(1, "audit_status:ok", "audit_status:err")),
        ("audit-dropped", audited(group()).with(1, "dropped:0", "dropped:7")),
        ("audit-missing", audited(group()).with(1, "[safety]", "[none]")),
        ("audit-missing", audited(sentinel())),
        ("no-answer", audited(replicas()).silent(1)),
    ]
}

fn regions() -> Cases {
    let region = || {
        replicas()
            .everywhere("[config]", "region:eu\nregion_writers:2\n[config]\nregion-peer=us a:1 b:1, ap c:1")
            .saying(
                0,
                "peer0:name=us,state=streaming,lag_ms=90,unconfirmed_ms=40,clock_offset_ms=-3,last_error=",
            )
    };
    vec![
        ("", region()),
        ("", region().with(0, "streaming", "merging")),
        ("region-link-down", region().with(0, "streaming,lag_ms=90", "connecting,lag_ms=90000")),
        ("region-link-down!", region().with(0, "streaming", "refused")),
        ("region-behind", region().with(0, "streaming,lag_ms=90", "paused,lag_ms=90000")),
        ("region-behind", region().with(0, "ms=40", "ms=40000")),
        ("region-unlinked", region().with(0, "streaming", "unlinked")),
        ("region-unlinked region-behind", region().with(0, "streaming,lag_ms=90", "unlinked,lag_ms=90000")),
        ("region-removed", region().with(0, "streaming,lag_ms=90", "removed,lag_ms=90000")),
        ("", region().saying(0, "region_format:2").saying(0, "region_problem:")),
        ("region-format", region().saying(0, "region_format:1")),
        ("region-link-down", region().saying(0, "region_format:1").with(0, "streaming", "connecting")),
        ("region-problem!", region().saying(0, "region_problem:no room\nregion_members:0\nregion_format:1")),
        ("region-clock", region().with(0, "ms=-3", "ms=-3000")),
        ("", region().with(1, "us a:1 b:1, ap c:1", "ap c:1, us b:1 a:1")),
        ("region-differs!", region().with(1, ", ap c:1", "")),
        ("region-differs", region().with(1, ", ap c:1", ", ap c:1, sa d:1")),
        ("region-differs!", region().with(1, "region:eu", "")),
        ("", region().with(0, "region:eu", "")),
        ("region-writers", region().everywhere("writers:2", "writers:32768")),
        ("region-writers!", region().everywhere("writers:2", "writers:65535")),
    ]
}
