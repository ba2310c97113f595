//! Parameters that do nothing unless another one is set.

use super::rows;
use super::store::Config;

struct Prerequisite {
    of: &'static [&'static str],
    is_met: fn(&Config) -> bool,
    warning: &'static str,
}

const PREREQUISITES: [Prerequisite; 14] = [
    Prerequisite {
        of: &["proxy-timeout"],
        is_met: |config| config.proxy.is_enabled(),
        warning: "has no effect without 'proxy-port' or 'proxy-tls-port'",
    },
    Prerequisite {
        of: &[
            "region-edit-max-bytes",
            "region-id-counters",
            "region-peer",
            "region-peer-timeout",
            "region-pubsub",
        ],
        is_met: |config| config.region.is_enabled(),
        warning: "has no effect without 'region'",
    },
    Prerequisite {
        of: &["audit-events", "audit-users"],
        is_met: |config| !config.audit.log.is_empty(),
        warning: "has no effect without 'audit-log'",
    },
    Prerequisite {
        of: &["audit-users"],
        is_met: |config| !config.audit.users.iter().any(|name| name.contains(',')),
        warning: "takes a comma as part of a name. Put spaces between the names",
    },
    Prerequisite {
        of: &["flex-all-cold", "flex-hot-threshold", "flex-max-storage", "flex-storage-path", "flex-threads"],
        is_met: |config| config.flex().is_some(),
        warning: "has no effect without 'enable-flex yes'",
    },
    Prerequisite {
        of: &["value-compression-all", "value-compression-idle-time"],
        is_met: |config| config.value_compression.enabled,
        warning: "has no effect without 'value-compression yes'",
    },
    Prerequisite {
        of: &["cluster-databases"],
        is_met: |config| !config.is_strong_cluster(),
        warning: "has no effect with 'group': a strong cluster has one database",
    },
    Prerequisite {
        of: &["aof-history-seconds", "aof-timestamp-enabled", "appendfsync"],
        is_met: |config| config.appendonly,
        warning: "has no effect without 'appendonly yes'",
    },
    Prerequisite {
        of: &["maxmemory-policy"],
        is_met: |config| config.maxmemory_bytes > 0 || config.flex().is_some(),
        warning: "evicts nothing without 'maxmemory'",
    },
    Prerequisite {
        of: &["min-replicas-to-write"],
        is_met: |config| config.min_replicas_max_lag_seconds > 0,
        warning: "has no effect with 'min-replicas-max-lag 0'",
    },
    Prerequisite {
        of: &["masteruser"],
        is_met: |config| config.is_changed("masterauth"),
        warning: "has no effect without 'masterauth'",
    },
    Prerequisite {
        of: &["http-bind", "http-hosts", "http-tls"],
        is_met: |config| config.http.port != 0,
        warning: "has no effect without 'http-port'",
    },
    Prerequisite {
        of: &["trace-keys", "trace-slower-than"],
        is_met: |config| !config.trace_endpoint().is_empty(),
        warning: "has no effect without 'otlp-endpoint'",
    },
    Prerequisite {
        of: &[
            "group-replica-reads",
            "group-role",
            "group-sentinel-pass",
            "group-sentinel-port",
            "group-timeout",
        ],
        is_met: |config| config.group.is_enabled(),
        warning: "has no effect without 'group'",
    },
];

impl Config {
    /// The parameters that are set while their prerequisite is not, each with its warning.
    pub(super) fn unmet_prerequisites(&self) -> Vec<(&'static str, &'static str)> {
        let unmet = PREREQUISITES.iter().filter(|it| !(it.is_met)(self));
        let all = unmet.flat_map(|it| it.of.iter().map(|name| (*name, it.warning)));
        all.filter(|(name, _)| self.is_changed(name)).collect()
    }

    fn is_changed(&self, name: &str) -> bool {
        rows::find(name.as_bytes()).is_some_and(|(row, _)| self.show(row) != row.default.as_bytes())
    }
}
