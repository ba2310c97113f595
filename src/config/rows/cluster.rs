//! Parameters of Cluster.
use crate::checks::host_name;
use crate::cluster::{BUS_PROTECTION, SlotStats};
use crate::kinds::{I32_MAX, I64_MAX, Kind, U32_MAX};
use crate::row::{Row, Substitute, field};
use crate::values::EndpointType;

const IF_EMPTY: &[Substitute] = &[Substitute {
    given: "if-empty",
    used: "no",
    warning: Some("has a value that is not supported yet, and acts as 'no'"),
}];

pub(super) const ROWS: &[Row] = &[
    Row::new("cluster-allow-pubsubshard-when-down", Kind::Bool, "yes")
        .field(field!(cluster.allow_pubsubshard_when_down)),
    Row::new("cluster-allow-reads-when-down", Kind::Bool, "no").field(field!(cluster.allow_reads_when_down)),
    Row::new("cluster-allow-replica-migration", Kind::Bool, "yes")
        .field(field!(cluster.allow_replica_migration)),
    Row::new("cluster-announce-bus-port", Kind::int(0, 65_535), "0").field(field!(cluster.announce_bus_port)),
    Row::new("cluster-announce-client-ipv4", Kind::Text, "").unlisted(),
    Row::new("cluster-announce-client-ipv6", Kind::Text, "").unlisted(),
    Row::new("cluster-announce-client-port", Kind::int(0, 65_535), "0").unlisted(),
    Row::new("cluster-announce-client-tls-port", Kind::int(0, 65_535), "0").unlisted(),
    Row::new("cluster-announce-hostname", Kind::Checked(host_name), "")
        .field(field!(cluster.announce_hostname)),
    Row::new("cluster-announce-human-nodename", Kind::Text, "").field(field!(cluster.announce_nodename)),
    Row::new("cluster-announce-ip", Kind::Text, "").field(field!(cluster.announce_ip)),
    Row::new("cluster-announce-port", Kind::int(0, 65_535), "0").field(field!(cluster.announce_port)),
    Row::new("cluster-announce-tls-port", Kind::int(0, 65_535), "0").field(field!(cluster.announce_tls_port)),
    Row::new("cluster-blacklist-ttl", Kind::int(0, U32_MAX), "60")
        .field(field!(cluster.blacklist_ttl_seconds)),
    Row::new(BUS_PROTECTION, Kind::Bool, "no").field(field!(cluster.bus_port_protected_mode)),
    Row::new("cluster-compatibility-sample-ratio", Kind::int(0, 100), "0"),
    Row::new("cluster-config-file", Kind::Text, "nodes.conf").immutable().field(field!(cluster.config_file)),
    Row::new("cluster-config-save-behavior", Kind::Enum(&["sync", "best-effort"]), "sync").unlisted(),
    Row::new("cluster-enabled", Kind::Bool, "no").immutable().field(field!(cluster.enabled)),
    Row::new("cluster-link-sendbuf-limit", Kind::memory(0, u64::MAX), "0")
        .field(field!(cluster.link_sendbuf_limit_bytes)),
    Row::new("cluster-manual-failover-timeout", Kind::int(1, I32_MAX), "5000")
        .field(field!(cluster.manual_failover_timeout_ms)),
    Row::new("cluster-migration-barrier", Kind::int(0, I32_MAX), "1")
        .field(field!(cluster.migration_barrier)),
    Row::new("cluster-no-lease", Kind::Bool, "no").field(field!(cluster_no_lease)).own(
        "With `yes`, a primary that is cut off has no lease and no fence. It serves for longer, and loses writes as in Redis.",
    ),
    Row::new("cluster-node-timeout", Kind::int(0, I64_MAX), "15000").field(field!(cluster.node_timeout_ms)),
    Row::new("cluster-port", Kind::int(0, 65_535), "0").immutable().field(field!(cluster.port)),
    Row::new("cluster-preferred-endpoint-type", Kind::Enum(EndpointType::NAMES), "ip")
        .field(field!(cluster.preferred_endpoint_type)),
    Row::new("cluster-replica-no-failover", Kind::Bool, "no")
        .aliases(&["cluster-slave-no-failover"])
        .field(field!(cluster.replica_no_failover))
        .substitutes(IF_EMPTY),
    Row::new("cluster-replica-priority", Kind::int(0, U32_MAX), "0").unlisted(),
    Row::new("cluster-replica-validity-factor", Kind::int(0, I32_MAX), "10")
        .aliases(&["cluster-slave-validity-factor"])
        .field(field!(cluster.replica_validity_factor)),
    Row::new("cluster-require-full-coverage", Kind::Bool, "yes").field(field!(cluster.require_full_coverage)),
    Row::new("cluster-slot-stats-enabled", Kind::Flags(SlotStats::NAMES), "no")
        .field(field!(cluster.slot_stats)),
    Row::new("cluster-message-gossip-perc", Kind::int(1, 100), "10").unlisted(),
    Row::new("cluster-ping-interval", Kind::int(0, I64_MAX), "0").unlisted(),
    Row::new("cluster-slot-migration-max-archived-tasks", Kind::int(1, I32_MAX), "32").unlisted(),
    Row::new("cluster-slot-migration-sync-buffer-drain-timeout", Kind::int(0, I64_MAX), "60000").unlisted(),
];
