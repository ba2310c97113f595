//! Figures about the process and its configuration.

use super::Unit::{Count, Days, Microseconds, Milliseconds, PerSecond, Seconds};
use super::row::{Row, flag, gauge, never, own, state, text};
use super::{Family, Field, Kind, Member, Unit, View};
use crate::SEAWALL_VERSION;

const DAY_SECONDS: u64 = 24 * 60 * 60;
/// The access clock of an entry has 24 bits. It counts seconds.
const LRU_CLOCK_MASK: i64 = 0xff_ffff;

pub(super) const ROWS: &[Row] = &[
    text("redis_version", |view| view.config.redis_version.as_str().into()),
    text("redis_git_sha1", |_| "00000000".into()),
    text("redis_git_dirty", never),
    text("redis_build_id", never),
    own(
        "Seawall's version. `redis_version` is that of the Redis that it behaves like.",
        text("seawall_version", |_| SEAWALL_VERSION.into()),
    ),
    state("redis_mode", |view| if view.is_forwarded { "standalone" } else { view.engine.mode() }.into()),
    text("os", |view| (&view.engine.identity.os).into()),
    text("arch_bits", |_| usize::BITS.into()),
    text("monotonic_clock", |_| "POSIX clock_gettime".into()),
    text("multiplexing_api", |_| if cfg!(target_os = "linux") { "epoll" } else { "kqueue" }.into()),
    text("atomicvar_api", |_| "c11-builtin".into()),
    text("gcc_version", |_| "0.0.0".into()),
    text("process_id", |view| view.engine.identity.process_id.into()),
    text("process_supervised", |view| view.config.supervised.name().into()),
    text("run_id", |view| (&view.engine.identity.run_id).into()),
    text("tcp_port", |view| view.config.main_port().into()),
    gauge("server_time_usec", Microseconds, |view| view.now.wall.0.into()),
    gauge("uptime_in_seconds", Seconds, |view| uptime_seconds(view).into()),
    gauge("uptime_in_days", Days, |view| (uptime_seconds(view) / DAY_SECONDS).into()),
    gauge("hz", PerSecond, |view| view.config.hz.into()),
    gauge("configured_hz", PerSecond, |view| view.config.hz.into()),
    gauge("lru_clock", Seconds, |view| (view.now.wall.seconds() & LRU_CLOCK_MASK).into()),
    text("executable", |view| (&view.engine.identity.executable).into()),
    text("config_file", |view| (&view.engine.identity.config_file).into()),
    flag("io_threads_active", |view| (view.engine.io_threads.active > 0).into()),
    own(
        "The threads that serve clients now, including the main thread.",
        gauge("io_threads_in_use", Count, |view| (view.engine.io_threads.active + 1).into()),
    ),
    own(
        "The limit on the threads that serve clients, including the main thread.",
        gauge("io_threads_max", Count, |view| (view.engine.io_threads.max + 1).into()),
    ),
    gauge("shutdown_in_milliseconds", Milliseconds, |view| {
        view.engine.shutdown.time_left(view.now.mono).map(|left| left.as_millis()).into()
    }),
    own(
        "1 while a primary that is shutting down asks its sentinels for a failover. Absent otherwise.",
        gauge("shutdown_failover_requested", Count, |view| {
            view.engine.shutdown.asks_sentinels().then_some(1u64).into()
        }),
    ),
    own(
        "1 while a server that is shutting down writes its files for the last time. Absent otherwise.",
        gauge("shutdown_last_write", Count, |view| {
            view.engine.shutdown.has_begun_last_write().then_some(1u64).into()
        }),
    ),
    Row::Each(Family {
        prefix: "listener",
        label: "listener",
        fields: &[Field { name: "", kind: Kind::Text, unit: Unit::None }],
        read: listeners,
    }),
];

fn uptime_seconds(view: &View<'_>) -> u64 {
    (view.now.mono - view.engine.identity.started.mono).as_secs()
}

fn listeners<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let config = view.config;
    let mut listeners = Vec::new();
    let bind = config.bind.iter().map(|address| format!(",bind={address}")).collect::<String>();
    if config.port != 0 {
        listeners.push(format!("name=tcp{bind},port={}", config.port));
    }
    if !config.unixsocket.is_empty() {
        listeners.push(format!("name=unix,bind={}", config.unixsocket));
    }
    if config.tls.port != 0 {
        listeners.push(format!("name=tls{bind},port={}", config.tls.port));
    }
    let numbered = listeners.into_iter().enumerate();
    numbered
        .map(|(number, listener)| Member { label: number.to_string().into(), values: vec![listener.into()] })
        .collect()
}
