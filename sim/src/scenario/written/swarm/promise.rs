//! Derives from a configuration what a deployment promises about lost writes (docs/promises.md).

use std::time::Duration;

use seawall_config::{AppendFsync, Config};

use crate::deployment::config_of;

/// A primary knows the age of a replica's data in whole seconds, and looks at it once in a tick.
const LAG_MARGIN: Duration = Duration::from_millis(1200);

/// What the loss meter may demand. The promises of WAIT, WAITAOF and orderly failovers hold in any configuration.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Promise {
    /// The `persistence` of a scenario file that promises as much: what a node has after a crash.
    pub persistence: &'static str,
    /// Whether a node keeps what it has reported as synced (P7).
    pub has_aof: bool,
    /// How far back the lost writes of a primary may reach (P5).
    pub window_max: Option<Duration>,
}

impl Promise {
    /// The promise of these lines of redis.conf, if each primary has this number of replicas.
    pub fn of(lines: &[String], topology: &str, replicas: u64) -> Promise {
        let config = config_of(Config::default(), lines.join("\n").as_bytes());
        let persistence = match config.appendfsync {
            _ if !config.appendonly => "default",
            AppendFsync::Always if !config.no_appendfsync_on_rewrite => "always",
            _ => "everysec",
        };
        // Whichever replica is promoted has then confirmed the primary's data lately.
        let counts_all = topology == "replicated" && u64::from(config.min_replicas_to_write) == replicas;
        let window = Duration::from_secs(config.min_replicas_max_lag_seconds as u64) + LAG_MARGIN;
        Promise { persistence, has_aof: config.appendonly, window_max: counts_all.then_some(window) }
    }
}
