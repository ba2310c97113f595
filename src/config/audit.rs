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

/// `audit-log no` would turn the log on.
pub(super) fn log_path(value: &[u8]) -> Result<(), String> {
    let is_switch = ["yes", "no", "on", "off"].iter().any(|it| value.eq_ignore_ascii_case(it.as_bytes()));
    if is_switch { Err("it must be the path of a file, or \"\" for none".into()) } else { Ok(()) }
}
