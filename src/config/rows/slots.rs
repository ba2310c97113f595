//! Parameters of atomic slot migration, and the databases that a slot spans.

use crate::kinds::{I32_MAX, I64_MAX, Kind};
use crate::row::Row;

pub(crate) const ROWS: &[Row] = &[
    Row::new("cluster-accept-internal-secret", Kind::Bool, "no").looked_up().own(
        "Lets a node of Redis log in with the secret from the bus, which it needs to import slots from this node.",
    ),
    Row::new("cluster-databases", Kind::int(1, I32_MAX), "1").immutable().looked_up(),
    Row::new("cluster-slot-migration-handoff-max-lag-bytes", Kind::memory(0, I64_MAX), "1048576").looked_up(),
    Row::new("cluster-slot-migration-log-max-len", Kind::int(0, I64_MAX), "1000").looked_up(),
    Row::new("cluster-slot-migration-write-pause-timeout", Kind::int(0, I64_MAX), "10000").looked_up(),
    Row::new("slot-migration-max-bytes-per-second", Kind::memory(0, I64_MAX), "0")
        .looked_up()
        .own("Limits how fast a source sends the snapshot of slots that it exports. 0 means no limit."),
    Row::new("slot-migration-max-failover-repl-bytes", Kind::memory(-1, I64_MAX), "0").looked_up(),
];
