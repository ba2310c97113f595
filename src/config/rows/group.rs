//! Parameters of strong mode.

use crate::kinds::Kind;
use crate::row::{Row, field};
use crate::values::GroupRole;

pub(super) const ROWS: &[Row] = &[
    Row::new("group", Kind::Words, "").immutable().field(field!(group.words)).own(
        "The name of a group, and the servers that form it, each as `HOST` or `HOST:PORT`. It turns strong mode on.",
    ),
    Row::new("group-replica-reads", Kind::Bool, "no").field(field!(group.replica_reads)).own(
        "Followers serve reads without READONLY, and SENTINEL REPLICAS lists them. Such reads may be stale.",
    ),
    Row::new("group-trust-module", Kind::Words, "").revised(crate::kinds::as_names).immutable().field(field!(group.trusted_modules)).own(
        "The log gets what these modules replicate, instead of the effects of their calls. A module with a data type needs it. Several lines add up.",
    ),
    Row::new("group-role", Kind::Enum(GroupRole::NAMES), "data")
        .immutable()
        .field(field!(group.role))
        .own("With `log`, a member has the group's log on disk and a vote, but no data in memory."),
    Row::new("group-sentinel-pass", Kind::Text, "")
        .immutable()
        .secret()
        .field(field!(group.sentinel_pass))
        .own("The password of the port on which a member answers as a sentinel."),
    Row::new("group-sentinel-port", Kind::int(0, 65_535), "0")
        .immutable()
        .field(field!(group.sentinel_port))
        .own("The port on which a member answers as a sentinel. 0 means its port plus 20000."),
    Row::new("group-timeout", Kind::int(100, 3_600_000), "2000")
        .immutable()
        .field(field!(group.timeout_ms))
        .own("A member that is silent for this many milliseconds counts as failed."),
];
