//! Parameters of the process, its logs and its latency measurements.
use crate::checks::title_template;
use crate::kinds::{I32_MAX, I32_MIN, I64_MAX, Kind, SHUTDOWN};
use crate::row::{Apply, Row, field};
use crate::values::{LogLevel, Supervised};

/// The version of Redis whose commands Seawall has.
pub const REDIS_VERSION: &str = "8.8.0";

/// Clients parse it, and it stands in a line of INFO.
fn version(text: &[u8]) -> Result<(), String> {
    let parts: Vec<&[u8]> = text.split(|byte| *byte == b'.').collect();
    let is_number = |part: &&[u8]| (1..=3).contains(&part.len()) && part.iter().all(u8::is_ascii_digit);
    let is_version = parts.len() == 3 && parts.iter().all(is_number);
    is_version.then_some(()).ok_or_else(|| "argument must be three numbers, such as 7.2.4".to_owned())
}

pub(super) const ROWS: &[Row] = &[
    Row::new("always-show-logo", Kind::Bool, "no").immutable().field(field!(always_show_logo)),
    Row::new("availability-zone", Kind::Text, "").unlisted(),
    Row::new("bio_cpulist", Kind::Text, "").aliases(&["bio-cpulist"]).immutable().moot(),
    Row::new("busy-reply-threshold", Kind::int(0, I64_MAX), "5000")
        .aliases(&["lua-time-limit"])
        .field(field!(busy_reply_threshold_ms)),
    Row::new("commandlog-large-reply-max-len", Kind::int(0, I64_MAX), "128")
        .field(field!(commandlog_large_reply_max_len)),
    Row::new("commandlog-large-request-max-len", Kind::int(0, I64_MAX), "128")
        .field(field!(commandlog_large_request_max_len)),
    Row::new("commandlog-reply-larger-than", Kind::memory(-1, I64_MAX), "1048576")
        .field(field!(commandlog_reply_larger_than_bytes)),
    Row::new("commandlog-request-larger-than", Kind::memory(-1, I64_MAX), "1048576")
        .field(field!(commandlog_request_larger_than_bytes)),
    Row::new("crash-log-enabled", Kind::Bool, "yes"),
    Row::new("crash-memcheck-enabled", Kind::Bool, "yes"),
    Row::new("daemonize", Kind::Bool, "no").immutable().field(field!(daemonize)),
    Row::new("databases", Kind::int(1, I32_MAX), "16").immutable().field(field!(databases)),
    Row::new("dir", Kind::Text, "").protected().field(field!(dir)).apply(Apply::Directory),
    Row::new("dynamic-hz", Kind::Bool, "yes").field(field!(dynamic_hz)).moot(),
    Row::new("extended-redis-compatibility", Kind::Bool, "no").unlisted().moot(),
    Row::new("hash-seed", Kind::Text, "").immutable().unlisted().moot(),
    Row::new("hide-user-data-from-log", Kind::Bool, "no").field(field!(hide_user_data_from_log)),
    Row::new("hz", Kind::Clamped { min: 1, max: 500 }, "10").field(field!(hz)).apply(Apply::Timer),
    Row::new("ignore-warnings", Kind::Text, "").moot(),
    Row::new("key-memory-histograms", Kind::Bool, "no"),
    Row::new("latency-monitor-threshold", Kind::int(0, I64_MAX), "0")
        .field(field!(latency_monitor_threshold_ms)),
    Row::new("latency-tracking", Kind::Bool, "yes").field(field!(latency_tracking)),
    Row::new("latency-tracking-info-percentiles", Kind::Percentiles, "50 99 99.9")
        .field(field!(latency_tracking_info_percentiles)),
    Row::new("locale-collate", Kind::Text, ""),
    Row::new("log-format", Kind::Enum(&["legacy", "logfmt", "json"]), "legacy")
        .looked_up()
        .apply(Apply::Logging),
    Row::new("log-timestamp-format", Kind::Enum(&["legacy", "iso8601", "milliseconds"]), "legacy")
        .looked_up()
        .apply(Apply::Logging),
    Row::new("logfile", Kind::Text, "").immutable().field(field!(logfile)),
    Row::new("loglevel", Kind::Enum(LogLevel::NAMES), "notice").field(field!(loglevel)).apply(Apply::Logging),
    Row::new("lookahead", Kind::int(1, I32_MAX), "16").moot(),
    Row::new("notify-keyspace-events", Kind::KeyspaceEvents, "").field(field!(notify_keyspace_events)),
    Row::new("pidfile", Kind::Text, "").immutable().field(field!(pidfile)),
    Row::new("proc-title-template", Kind::Checked(title_template), "{title} {listen-addr} {server-mode}")
        .field(field!(proc_title_template))
        .apply(Apply::ProcessTitle),
    Row::new("propagation-error-behavior", Kind::Enum(&["ignore", "panic", "panic-on-replicas"]), "ignore"),
    Row::new("server_cpulist", Kind::Text, "").aliases(&["server-cpulist"]).immutable().moot(),
    Row::new("set-proc-title", Kind::Bool, "yes").immutable().field(field!(set_proc_title)),
    Row::new("shutdown-on-sigint", Kind::Flags(SHUTDOWN), "default").looked_up(),
    Row::new("shutdown-on-sigterm", Kind::Flags(SHUTDOWN), "default").looked_up(),
    Row::new("shutdown-timeout", Kind::int(0, I32_MAX), "10").field(field!(shutdown_timeout_seconds)),
    Row::new("off-cpu-tracking", Kind::Bool, "yes").unlisted(),
    Row::new("slowlog-entry-max-argc", Kind::int(2, I32_MAX), "32").field(field!(slowlog_entry_max_argc)),
    Row::new("slowlog-entry-max-string-len", Kind::memory(1, I64_MAX), "128")
        .field(field!(slowlog_entry_max_string_bytes)),
    Row::new("slowlog-log-slower-than", Kind::int(-1, I64_MAX), "10000")
        .later_names(&["commandlog-execution-slower-than"])
        .field(field!(slowlog_log_slower_than_us)),
    Row::new("slowlog-max-len", Kind::int(0, I64_MAX), "128")
        .later_names(&["commandlog-slow-execution-max-len"])
        .field(field!(slowlog_max_len))
        .apply(Apply::SlowLog),
    Row::new("supervised", Kind::Enum(Supervised::NAMES), "no").immutable().field(field!(supervised)),
    Row::new("syslog-enabled", Kind::Bool, "no").immutable(),
    Row::new(
        "syslog-facility",
        Kind::Enum(&["user", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7"]),
        "local0",
    )
    .immutable(),
    Row::new("syslog-ident", Kind::Text, "redis").immutable(),
    Row::new("redis-version", Kind::Checked(version), REDIS_VERSION).field(field!(redis_version)).own(
        "The version of Redis that HELLO and INFO report. Client libraries choose their features by it.",
    ),
    Row::new("vset-force-single-threaded-execution", Kind::Bool, "no").moot(),
    Row::new("key-load-delay", Kind::int(I32_MIN, I32_MAX), "0").field(field!(key_load_delay_us)).unlisted(),
    Row::new("loading-process-events-interval-bytes", Kind::memory(1024, I32_MAX), "2097152").unlisted(),
    Row::new("lua-enable-deprecated-api", Kind::Bool, "no").immutable().unlisted().moot(),
    Row::new("use-exit-on-panic", Kind::Bool, "no").immutable().unlisted().moot(),
    Row::new("watchdog-period", Kind::int(0, I32_MAX), "0").unlisted(),
    Row::new("hotkeys-sampling-percentage", Kind::int(1, 100), "1").unlisted(),
    Row::new("hotkeys-top-k", Kind::int(0, I32_MAX), "0").unlisted(),
    Row::new("hotkeys-window-seconds", Kind::int(1, I32_MAX), "1").unlisted(),
    Row::new("debug-context", Kind::Text, "").unlisted().moot(),
    Row::new("enable-debug-assert", Kind::Bool, "no").immutable().unlisted().moot(),
    Row::new("lua-enable-insecure-api", Kind::Bool, "no").protected().unlisted().moot(),
    Row::new("trigger-max-instructions", Kind::int(1000, I32_MAX), "1000000").field(field!(trigger_max_instructions))
        .own("The Lua instructions after which a trigger is stopped. Each command that it calls counts as 100."),
];
