//! Parameters of RDB files and the AOF.
use crate::checks::{append_dir_name, append_file_name, dump_file_name, preload_file};
use crate::kinds::{I32_MAX, I32_MIN, I64_MAX, Kind};
use crate::row::{Apply, Row, Substitute, field};
use crate::values::RdbCompatibility;

/// The name of a codec also compresses an RDB file as a whole: see `Config::file_codec`.
const COMPRESSIONS: &[Substitute] = &[
    Substitute { given: "lzf", used: "yes", warning: None },
    Substitute { given: "lz4", used: "yes", warning: None },
    Substitute { given: "zstd", used: "yes", warning: None },
];

pub(super) const ROWS: &[Row] = &[
    Row::new("aof-checksum", Kind::Bool, "yes").field(field!(aof_checksum)).own(
        "Writes checksums into the AOF, so that a start notices damage. They stand in comment lines, \
             which Redis 7 and Valkey ignore.",
    ),
    Row::new("aof-disable-auto-gc", Kind::Bool, "no").field(field!(aof_disable_auto_gc)),
    Row::new("aof-history-seconds", Kind::int(0, I32_MAX), "0").field(field!(aof_history_seconds)).own(
        "Keeps the files that rewrites of the AOF replace for this time, and writes timestamps. \
             `seawall restore` can then restore any second of it.",
    ),
    Row::new("aof-load-corrupt-tail-max-size", Kind::int(0, I64_MAX), "0"),
    Row::new("aof-load-truncated", Kind::Bool, "yes").field(field!(aof_load_truncated)),
    Row::new("aof-skip-failing-commands", Kind::Bool, "no").field(field!(aof_skip_failing_commands)).own(
        "Lets the server start although commands in its AOF cannot be applied. It skips them, except \
             for a SELECT.",
    ),
    Row::new("propagate-module-keys", Kind::Bool, "yes").field(field!(propagate_module_keys)).own(
        "Gives replicas and the AOF the expiry times that a loaded module sets, and the keys that it creates or deletes \
             without replicating that.",
    ),
    Row::new("rdb-skip-module-data", Kind::Bool, "no").field(field!(rdb_skip_module_data)).own(
        "Lets the server load a snapshot in which a module that is missing now has saved data beside the keys. Those are lost.",
    ),
    Row::new("aof-rewrite-incremental-fsync", Kind::Bool, "yes").field(field!(aof_rewrite_incremental_fsync)),
    Row::new("aof-timestamp-enabled", Kind::Bool, "no").field(field!(aof_timestamp_enabled)),
    Row::new("aof-use-rdb-preamble", Kind::Bool, "yes").field(field!(aof_use_rdb_preamble)),
    Row::new("aof_rewrite_cpulist", Kind::Text, "").aliases(&["aof-rewrite-cpulist"]).immutable().moot(),
    Row::new("appenddirname", Kind::Checked(append_dir_name), "appendonlydir")
        .immutable()
        .field(field!(appenddirname)),
    Row::new("appendfilename", Kind::Checked(append_file_name), "appendonly.aof")
        .immutable()
        .field(field!(appendfilename)),
    Row::new("appendfsync", Kind::Enum(&["everysec", "always", "no"]), "everysec")
        .field(field!(appendfsync))
        .apply(Apply::AofPolicy),
    Row::new("appendonly", Kind::Bool, "no").field(field!(appendonly)).apply(Apply::AofPolicy),
    Row::new("auto-aof-rewrite-min-size", Kind::memory(0, I64_MAX), "67108864")
        .field(field!(auto_aof_rewrite_min_size_bytes))
        .apply(Apply::AofPolicy),
    Row::new("auto-aof-rewrite-percentage", Kind::int(0, I32_MAX), "100")
        .field(field!(auto_aof_rewrite_percentage))
        .apply(Apply::AofPolicy),
    Row::new("backup-sealed-ttl", Kind::int(0, I64_MAX), "0").field(field!(backup_sealed_ttl_seconds)),
    Row::new("backupdirname", Kind::Text, "backupdir").immutable().field(field!(backupdirname)),
    Row::new("bgsave-default-method", Kind::Enum(&["fork", "forkless"]), "fork").unlisted().moot(),
    Row::new("forkless-infrastructure-enabled", Kind::Bool, "no").immutable().unlisted().moot(),
    Row::new("forkless-policy", Kind::Enum(&["require-fork", "prefer-forkless"]), "require-fork").unlisted().moot(),
    Row::new("data-file-mode", Kind::Octal { max: 0o777 }, "0").field(field!(data_file_mode)).own(
        "The permissions of new RDB files, AOF files and backups, in octal. With 0 they are 600 if the files can have the \
         password hashes of shared users, and otherwise follow the umask, as in Redis.",
    ),
    Row::new("preload-file", Kind::Checked(preload_file), "").immutable().field(field!(preload_file)),
    Row::new("bgsave_cpulist", Kind::Text, "").aliases(&["bgsave-cpulist"]).immutable().moot(),
    Row::new("dbfilename", Kind::Checked(dump_file_name), "dump.rdb").protected().field(field!(dbfilename)),
    Row::new("no-appendfsync-on-rewrite", Kind::Bool, "no")
        .field(field!(no_appendfsync_on_rewrite))
        .apply(Apply::AofPolicy),
    Row::new("rdb-compatibility", Kind::Enum(RdbCompatibility::NAMES), "redis-7.0")
        .field(field!(rdb_compatibility))
        .own("The server for which RDB files, the base of the AOF and DUMP payloads are written."),
    Row::new("rdb-del-sync-files", Kind::Bool, "no"),
    Row::new("rdb-save-incremental-fsync", Kind::Bool, "yes").field(field!(rdb_save_incremental_fsync)),
    Row::new("rdb-version-check", Kind::Enum(&["strict", "relaxed"]), "strict").unlisted().moot(),
    Row::new("rdbchecksum", Kind::Bool, "yes").immutable().field(field!(rdbchecksum)),
    Row::new("rdbcompression", Kind::Bool, "yes").field(field!(rdbcompression)).substitutes(COMPRESSIONS),
    Row::new("sanitize-dump-payload", Kind::Enum(&["no", "yes", "clients"]), "no").moot(),
    Row::new("save", Kind::Save, "3600 1 300 100 60 10000").field(field!(save)),
    Row::new("stop-writes-on-bgsave-error", Kind::Bool, "yes").field(field!(stop_writes_on_bgsave_error)),
    Row::new("rdb-key-save-delay", Kind::int(I32_MIN, I32_MAX), "0")
        .field(field!(rdb_key_save_delay_us))
        .unlisted(),
];
