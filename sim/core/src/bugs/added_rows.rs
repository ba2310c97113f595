//! The injected bugs that have no variant of [`Bug`](super::Bug). A new bug gets its row here.

use super::Injection::{Line, LineOf};
use super::Row;
use crate::variation::Feature::{Feed, Users};

pub(super) const ADDED_ROWS: &[Row] = &[
    Row {
        name: "fields-expire-one-step-a-tick",
        about: "The search for expired fields takes one step in each tick, however many are due.",
        scenario: "large-replication",
        symptoms: &["the backlog of expiry"],
        injection: Line,
    },
    Row {
        name: "feed-in-own-batch",
        about: "The entries of the change feed are a batch of their own.",
        scenario: "replication-async",
        symptoms: &["feed-misses-nothing"],
        injection: LineOf(Feed),
    },
    Row {
        name: "snapshot-lacks-feed",
        about: "A snapshot lacks the change feed.",
        scenario: "durability-rdb",
        symptoms: &["feed-misses-nothing"],
        injection: LineOf(Feed),
    },
    Row {
        name: "feed-skips-flush",
        about: "A flush has no entry in the change feed.",
        scenario: "replication-wild",
        symptoms: &["feed-invents-nothing"],
        injection: LineOf(Feed),
    },
    Row {
        name: "feed-hides-gap",
        about: "A reader of the change feed is not told that entries were dropped.",
        scenario: "replication-plain",
        symptoms: &["feed-misses-nothing"],
        injection: LineOf(Feed),
    },
    Row {
        name: "feed-stays-at-source",
        about: "The entries of the change feed do not move with their slots.",
        scenario: "strong-cluster",
        symptoms: &["feed-misses-nothing"],
        injection: LineOf(Feed),
    },
    Row {
        name: "expiry-has-one-cursor",
        about: "Expiry visits a database only when a slow cursor has passed all keys of the others.",
        scenario: "large-replication",
        symptoms: &["the backlog of expiry"],
        injection: Line,
    },
    Row {
        name: "writers-wait-for-held-memory",
        about: "During a full resync, writers wait for the memory of values that were deleted.",
        scenario: "large-replication",
        symptoms: &["wait-reason"],
        injection: Line,
    },
    Row {
        name: "stall-waits-for-stopped-replica",
        about: "After a stall, a primary waits 15 s for a replica that refuses connections.",
        scenario: "large-sentinel",
        symptoms: &["wait-reason"],
        injection: Line,
    },
    Row {
        name: "small-values-keep-memory",
        about: "Small hashes and sorted sets give no memory back when they lose elements.",
        scenario: "large-replication",
        symptoms: &["memory-returns"],
        injection: Line,
    },
    Row {
        name: "slices-stay-short",
        about: "A slice of background work does not grow with the turns of slow commands.",
        scenario: "large-replication",
        symptoms: &["backlog-shrinks"],
        injection: Line,
    },
    Row {
        name: "revocation-is-a-write",
        about: "A node refuses a revocation while it refuses writes.",
        scenario: "replication-plain",
        symptoms: &["a revocation is refused"],
        injection: LineOf(Users),
    },
    Row {
        name: "later-user-change-wins",
        about: "Of two changes of a user that did not know of each other, the later one wins whole.",
        scenario: "cluster-failover",
        symptoms: &["a revoked password", "the deleted user"],
        injection: LineOf(Users),
    },
    Row {
        name: "users-file-is-not-written",
        about: "ACL SAVE says OK, although the file of shared users is not written.",
        scenario: "durability-rdb",
        symptoms: &["a revoked password"],
        injection: LineOf(Users),
    },
    Row {
        name: "configured-user-stays-local",
        about: "A change of a user of the configuration stays at its node.",
        scenario: "replication-plain",
        symptoms: &["a revoked password"],
        injection: LineOf(Users),
    },
    Row {
        name: "load-replaces-known-users",
        about: "A full resync replaces the users that a replica knows.",
        scenario: "replication-plain",
        symptoms: &["a revoked password", "the deleted user"],
        injection: LineOf(Users),
    },
    Row {
        name: "region-lookup-deletes-hidden-key",
        about: "A write command deletes each hidden key that it looks up, also one that it only reads.",
        scenario: "regions-wild",
        symptoms: &["region-expiry"],
        injection: Line,
    },
];
