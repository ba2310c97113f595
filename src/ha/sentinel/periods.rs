//! The times by which a sentinel works. SENTINEL DEBUG shows and changes them.

use std::time::Duration;

/// Gives each period its field, its name in SENTINEL DEBUG, and its default in milliseconds.
macro_rules! periods {
    ($($(#[$doc:meta])* $field:ident $name:literal $default:literal;)*) => {
        /// The times by which a sentinel works.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub struct Periods {
            $($(#[$doc])* pub $field: Duration,)*
        }

        impl Default for Periods {
            fn default() -> Self {
                Periods { $($field: Duration::from_millis($default),)* }
            }
        }

        impl Periods {
            /// All periods with their names, in the order of SENTINEL DEBUG.
            pub fn all(&self) -> Vec<(&'static str, Duration)> {
                vec![$(($name, self.$field)),*]
            }

            /// The period with this name.
            pub fn named(&mut self, name: &str) -> Option<&mut Duration> {
                match name.to_ascii_lowercase().as_str() {
                    $($name => Some(&mut self.$field),)*
                    _ => None,
                }
            }
        }
    };
}

periods! {
    /// The time between two INFO requests to a server.
    info "info-period" 10_000;
    /// The time between two PINGs. A shorter `down-after-milliseconds` shortens it.
    ping "ping-period" 1_000;
    /// The time between two questions to another sentinel whether a primary is down.
    ask "ask-period" 1_000;
    /// The time between two hello messages to a server.
    publish "publish-period" 2_000;
    /// `down-after-milliseconds` of a new group.
    default_down_after "default-down-after" 30_000;
    /// `failover-timeout` of a new group.
    default_failover_timeout "default-failover-timeout" 180_000;
    /// The longest time between two ticks. After a longer one, the sentinel is in TILT mode.
    tilt_trigger "tilt-trigger" 2_000;
    /// How long TILT mode lasts.
    tilt "tilt-period" 30_000;
    /// How long a replica may take to follow the new primary before the next one is told to.
    replica_reconfiguration "slave-reconf-timeout" 10_000;
    /// The least age of a connection that is closed because it seems dead.
    min_link_reconnect "min-link-reconnect-period" 15_000;
    /// How long a sentinel waits for votes.
    election "election-timeout" 10_000;
    /// How long a script may run.
    script_max_runtime "script-max-runtime" 60_000;
    /// The wait before a failed script runs again. It doubles each time.
    script_retry_delay "script-retry-delay" 30_000;
}
