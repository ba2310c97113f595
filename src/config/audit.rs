//! The typed fields of the parameters of the audit log.

/// Fields have the names of redis.conf without `audit-`.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct AuditSettings {
    /// The path of the file; empty for none.
    pub log: String,
    /// The names of the events that are recorded.
    pub events: Vec<String>,
    /// The users whose reads and writes are recorded; empty for all.
    pub users: Vec<String>,
}
